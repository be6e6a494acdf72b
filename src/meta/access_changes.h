// What an operator grants to names. Pure, as changes.h.
#pragma once

#include "meta/changes.h"
#include "meta/state.h"
#include "ringfort/meta.pb.h"
#include "ringfort/status.h"

namespace ringfort::meta {

/// kInvalidArgument, kNotFound and kTooLarge as auth/access.h says; kConditionFailed where nobody
/// is granted to operate the cluster any more, and `asker` may lose that right, too; kUnsupported
/// below features::kAccess.
Result<Change> ChangeAccess(const State& state, const proto::ChangeAccess& request,
                            const std::string& asker = "");

}  // namespace ringfort::meta
