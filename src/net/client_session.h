// The requests of one client's connection: when they are taken.
#pragma once

#include <functional>
#include <memory>

#include "auth/identity.h"
#include "net/connection.h"
#include "net/places.h"
#include "net/server.h"

namespace ringfort::net {

/// The handler of a connection whose hello was a client's, on its loop. `who` is null where nobody
/// has to say who he is. `unchecked`: the cluster that the client named while the node was in none;
/// else empty. `shared` outlives the connection's life.
std::shared_ptr<Connection::Handler> MakeClientSession(
    ListenerShared* shared, std::shared_ptr<Connection> connection, std::shared_ptr<Place> place,
    Place::Kind kind, std::shared_ptr<const auth::Identity> who, ClusterId unchecked);

/// Null: nobody has to say who he is.
using Judged = Result<std::shared_ptr<const auth::Identity>>;

/// JudgeClient on the thread that checks signatures. `then` is called on the connection's loop. The
/// caller has paused the connection, and `then` resumes it: the listener waits for that.
void JudgeClientOffLoop(ListenerShared* shared, std::shared_ptr<Connection> connection,
                        proto::Hello hello, std::function<void(Judged)> then);

}  // namespace ringfort::net
