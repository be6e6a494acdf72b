// What an operator grants to names. Pure, as changes.h.
#pragma once

#include "auth/identity.h"
#include "meta/changes.h"
#include "meta/state.h"
#include "ringfort/meta.pb.h"
#include "ringfort/status.h"

namespace ringfort::meta {

/// kInvalidArgument, kNotFound and kTooLarge as auth/access.h says; kConditionFailed where nobody
/// is granted to operate the cluster any more, and `asker` would lose that right, too; kUnsupported
/// below features::kAccess. `asker` is null where nobody proves who he is.
Result<Change> ChangeAccess(const State& state, const proto::ChangeAccess& request,
                            const auth::Identity* asker = nullptr);

}  // namespace ringfort::meta
