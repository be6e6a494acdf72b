// One of the two links that this node dials to one peer, kept up.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "env/transport.h"
#include "net/event_loop.h"
#include "net/handshake.h"
#include "net/peer_dial.h"
#include "net/peer_places.h"
#include "net/tcp_progress.h"

namespace ringfort::net {

/// What a lane tells whoever keeps the links. On the control loop.
class PeerLaneOwner {
 public:
  virtual ~PeerLaneOwner() = default;
  [[nodiscard]] virtual LocalIdentity Local() const = 0;
  [[nodiscard]] virtual const Trust& trust() const = 0;
  /// For a dial to the node; grows with every call.
  [[nodiscard]] virtual env::DialNumber NextDial(NodeId node) = 0;
  /// The peer has answered the hello of `dial`, which carries the lane from now on. Not ok: it is
  /// not to be talked to.
  virtual Status OnLaneUp(env::Lane lane, const PeerDial& dial) = 0;
  virtual void OnLaneDown(NodeId node, env::Lane lane) = 0;
  /// Nobody listens at `address`.
  virtual void OnLaneRefused(NodeId node, const Address& address) = 0;
  /// The peer says that this node's directory is an old copy.
  virtual void OnLaneOldCopy(NodeId node, const std::string& why) = 0;
  /// The peer says that another process of this node is up, from another data directory.
  virtual void OnLaneTwin(NodeId node, const std::string& why) = 0;
  virtual void OnLaneEvent(const std::string& line) = 0;
};

/// Keeps one connection that carries what is sent, and dials another when that one ends, or looks
/// dead. In the second case it carries on until the peer has answered on the fresh one: a slow peer
/// loses nothing by it.
///
/// A SYN that nobody answers is given up after 250 ms, and so is a hello that the peer's machine
/// does not acknowledge: in both cases the kernel would ask again after pauses that double. Beside
/// those, one dial waits 2 s, for a far peer. A connection whose hello was acknowledged, and not
/// answered, is to a process that hangs: it is kept, and one more is dialed every second, for the
/// answer may have been lost. Once an older hello is answered, the newest gets as long, and a
/// second.
///
/// Of the control loop, on which it is made, used and stopped. `owner`, `loop` and `group` outlive
/// it.
class PeerLane final : private PeerDialOwner, public std::enable_shared_from_this<PeerLane> {
 public:
  PeerLane(EventLoop* loop, ConnectionGroup* group, PeerLaneOwner* owner, NodeId node,
           std::shared_ptr<PeerPlaces> places, env::Lane lane, OutboxBound outbox,
           std::uint64_t seed);

  void Start() { Dial(); }
  /// Ends for good: no call to the owner comes after this.
  void Stop();
  /// The peer shows signs of life: if the lane is in a pause, or waits for an answer to a SYN, it
  /// dials now.
  void Hurry();
  /// The connection may be dead: see env::Transport.
  void Redial();
  /// The map names another place than before: a connection to elsewhere is doubted. The new place
  /// is tried if the peer no longer answers at the old one.
  void OnPlanned();

 private:
  [[nodiscard]] LocalIdentity Local() const override { return owner_->Local(); }
  [[nodiscard]] const Trust& trust() const override { return owner_->trust(); }
  void OnDialOpen(PeerDial* dial) override;
  void OnDialAnswered(PeerDial* dial) override;
  void OnDialStalled(PeerDial* dial) override;
  void OnDialOldCopy(const std::string& why) override { owner_->OnLaneOldCopy(node_, why); }
  void OnDialTwin(const std::string& why) override { owner_->OnLaneTwin(node_, why); }
  void OnDialEnded(PeerDial* dial, const CloseReason& reason) override;

  void Dial();
  void Start(PeerDial::Target target, std::shared_ptr<PeerDial>* dial);
  /// Unless a dial is under way, or none is wanted.
  void DialAfter(Duration pause);
  /// Lets the newest of those that were asked carry the lane, if it has answered.
  void Adopt();
  void Suspect();
  void AbandonAttempts(const Status& why);
  void Report(const Address& address, const CloseReason& reason);
  /// The next pause, with jitter: between half and all of a length that doubles each time.
  Duration NextPause();

  EventLoop* const loop_;
  ConnectionGroup* const group_;
  PeerLaneOwner* const owner_;
  const NodeId node_;
  const std::shared_ptr<PeerPlaces> places_;
  const env::Lane lane_;
  const OutboxBound outbox_;
  Random random_;

  bool stopped_ = false;
  /// Carries what is sent; null: nothing does.
  std::shared_ptr<PeerDial> link_;
  /// It looks dead: another is to take its place.
  bool suspect_ = false;
  StallsInARow stalls_;
  /// Of the last connection that was adopted; said once.
  bool has_small_segments_ = false;
  /// Its SYN is not answered yet.
  std::shared_ptr<PeerDial> connecting_;
  /// The same, beside a row of those: it waits as long as a far peer needs.
  std::shared_ptr<PeerDial> patient_;
  /// It goes through the places by itself.
  std::size_t patient_turn_ = 0;
  /// Connected, and not adopted: mostly waiting for an answer. The newest is the last.
  std::vector<std::shared_ptr<PeerDial>> asked_;
  /// Until then Hurry adds none to those.
  MonotonicTime may_ask_again_at_ = kNever;
  /// When the next is dialed.
  env::TimerId timer_ = 0;
  Duration pause_;
  /// The other side was reached and refused: hurrying does not help.
  bool rejected_ = false;
  /// With Trust::unproved_peers: the next dial does without TLS, since the last one with it failed.
  bool plainly_ = false;
  /// What was reported since the lane was up, so that a lasting fault is one line for each place.
  std::set<std::string> reported_;
};

}  // namespace ringfort::net
