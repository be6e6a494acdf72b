// What each request needs the right for: the one place where that is asked.
#pragma once

#include <chrono>

#include "auth/access.h"
#include "auth/identity.h"
#include "base/time.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "wire/point_request.h"

namespace ringfort::node {

/// By what the cluster grants and by what he has shown. kUnauthenticated when the time of who asks
/// is over; kPermissionDenied. What may not be known is not said.
Status CheckRights(const auth::Access& access, const auth::Identity& who,
                   const proto::Request& request, std::chrono::system_clock::time_point now);
/// Whether that is ok for this request.
bool IsAllowed(const auth::Access& access, const auth::Identity& who,
               const wire::PointRequest& point, std::chrono::system_clock::time_point now);

/// For what changes the cluster without the meta group. kUnavailable where that was last heard more
/// than 10 s ago: `who` may have lost his right since. `who` is null where nobody is asked.
Status CheckGrantsAreFresh(const auth::Identity* who, MonotonicTime meta_heard_at,
                           MonotonicTime now);

}  // namespace ringfort::node
