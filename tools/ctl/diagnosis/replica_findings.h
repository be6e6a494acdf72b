// What doctor finds wrong with replicas by what the nodes say: suspect, damaged, unequal, crowded.
#pragma once

#include <vector>

#include "tools/ctl/diagnosis/findings.h"
#include "tools/survey/survey.h"

namespace ringfort::ctl {

std::vector<Finding> ReplicaFindings(const survey::Survey& survey, bool meta_serves);

}  // namespace ringfort::ctl
