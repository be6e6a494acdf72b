// What doctor finds wrong with replicas by what the nodes say: suspect, damaged, unequal, crowded.
#pragma once

#include <vector>

#include "tools/ctl/diagnosis/findings.h"
#include "tools/survey/survey.h"

namespace ringfort::ctl {

/// By the mean of a node's last heartbeats: one stall keeps that high for about a second.
bool SomePeerIsSlow(const survey::Survey& survey);

std::vector<Finding> ReplicaFindings(const survey::Survey& survey, bool meta_serves);

}  // namespace ringfort::ctl
