// One TCP connection that carries frames: reads them in batches, writes them in batches.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "auth/identity.h"
#include "base/byte_budget.h"
#include "base/io_vector.h"
#include "base/time.h"
#include "net/address.h"
#include "net/asio.h"
#include "net/crowd.h"
#include "net/frame_reader.h"
#include "net/outbox.h"
#include "net/tcp_progress.h"
#include "ringfort/limits.h"
#include "ringfort/status.h"
#include "tls/credentials.h"
#include "wire/frame.h"

namespace ringfort::net {

class ConnectionGroup;
class EventLoop;
class Handshakes;

/// Bytes that connections moved; shared by as many as like.
struct Traffic {
  std::atomic<std::uint64_t> bytes_in{0};
  std::atomic<std::uint64_t> bytes_out{0};
};

/// Why a connection ended.
struct CloseReason {
  enum class Kind : std::uint8_t {
    kOwner,        ///< This side wanted it: Close() or SayGoodbye().
    kEnded,        ///< The other side closed in order.
    kBroken,       ///< Reset, or no answer to what was sent.
    kRefused,      ///< Dialing: the host is there and nobody listens on the port.
    kUnreachable,  ///< Dialing: anything else, resolving included.
    kTimedOut,     ///< The deadline that was set passed.
    kStuck,        ///< A frame that was begun did not end (Options::stuck_max).
    kMalformed,    ///< The other side sent what is no frame.
    kOversized,    ///< The other side announced a frame over the limit.
    kUntrusted,    ///< No TLS came to be: the other side does not speak it, or is not believed.
  };
  Kind kind = Kind::kOwner;
  Status status;
};

/// For who has TLS, and may do without (Trust::unproved_peers): whether the dial after one that has
/// failed is plain.
inline bool IsNextDialPlain(bool was_plain, const CloseReason& reason) {
  using Kind = CloseReason::Kind;
  // Something else than a hello was answered: the two do not speak alike.
  if (reason.kind == Kind::kUntrusted || reason.kind == Kind::kMalformed ||
      reason.kind == Kind::kEnded || reason.kind == Kind::kBroken) {
    return !was_plain;
  }
  return was_plain && reason.status.code() != Code::kUnauthenticated;
}

/// Belongs to one loop; begins there by Adopt(), Dial() or another's MoveTo(), and calls its
/// handler there. Send(), Close() and SayGoodbye() are thread-safe, the rest is for the loop.
///
/// What is sent in one turn of the loop leaves in one system call at the end of the turn; while a
/// write is under way, all that is sent meanwhile makes the next one. Another loop that sends wakes
/// this one once, at the end of its own turn (decision 0084).
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  /// On the connection's loop.
  class Handler {
   public:
    virtual ~Handler() = default;
    /// The first call: the connection is up.
    virtual void OnOpen(const std::shared_ptr<Connection>& connection) = 0;
    /// All whole frames that have arrived; one at a time until set_handshake_done(). Their payloads
    /// are good until the call returns, or until Resume() when Pause() was called in it.
    virtual void OnFrames(std::span<const wire::Frame> frames) = 0;
    /// There is no memory for a frame that has begun to arrive: what comes of it is thrown away.
    virtual void OnPassedOver(std::uint64_t /*request_id*/) {}
    /// With Options::watch_progress: bytes wait, and the other machine acknowledges nothing. Again
    /// every few tens of milliseconds while that is so.
    virtual void OnStalled() {}
    /// Whether they take what the other side has proved to the handler: a token.
    [[nodiscard]] virtual bool IsTakenBy(const tls::Credentials& /*credentials*/) const {
      return true;
    }
    /// The last call, exactly once, also for a dial that failed; from inside Close() or
    /// SayGoodbye() when they are called on the loop.
    virtual void OnClosed(const CloseReason& reason) = 0;
  };

  struct Options {
    OutboxBound outbox = {};
    /// Where the memory for reading begins, and what is kept between frames.
    std::size_t read_buffer_bytes = std::size_t{64} << 10;
    /// May be null.
    Traffic* traffic = nullptr;
    /// Whether the handler is told of what OnStalled says. Costs nothing while no bytes wait.
    bool watch_progress = false;
    /// Of its ProgressWatch.
    int patience = 1;
    /// Of what is dialed: the most bytes in a segment of TCP, both ways. 0: as the kernel likes.
    int segment_bytes_max = 0;
    /// What is read beyond read_buffer_bytes and what waits to be written takes of it; a frame for
    /// which there is no room is passed over. May be null; outlives the connection's life.
    ByteBudget* memory = nullptr;
    /// How many clients are connected: in a crowd it keeps only small buffers (net/crowd.h). May be
    /// null; outlives the connection's life.
    const std::atomic<std::uint64_t>* clients = nullptr;
    /// How long the other side may take no byte of what waits for it, or send none of a frame that
    /// it has begun; and three times as long for the whole frame. Zero: for ever.
    Duration stuck_max{0};
    /// While the group is larger, a side that has not said who it is gets no time to read a
    /// Goodbye.
    std::size_t strangers_linger_up_to = SIZE_MAX;
    /// For TLS; null: plain bytes. Who dials this side may speak plainly all the same, to hear in
    /// words why that is not taken: encrypted() tells.
    std::shared_ptr<const tls::Credentials> credentials = nullptr;
    /// Of what is accepted with TLS; null: handshakes begin at once, on the loop. Outlives the
    /// connection's life.
    Handshakes* handshakes = nullptr;
  };

  /// `loop` and `group` outlive the connection's life, which ends before group->Shutdown() returns;
  /// the object itself may be kept longer.
  Connection(EventLoop* loop, ConnectionGroup* group, std::shared_ptr<Handler> handler,
             const Options& options);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Takes an accepted socket of this loop. OnOpen is called inside.
  void Adopt(Tcp::socket socket);
  /// Connects within `timeout`, name resolution included, and waits no longer than `answer_max` for
  /// one SYN to be answered. OnOpen or OnClosed comes later, never inside.
  void Dial(Address address, Duration timeout, Duration answer_max);
  /// Inside OnFrames, of one that was accepted and has written all: closes this one, and gives its
  /// socket, its TLS and what it has read ahead to a new one on `loop`. `handler` is the new one's;
  /// it gets OnOpen unless the group is shut down first. The other side sees nothing of it.
  void MoveTo(EventLoop* loop, std::shared_ptr<Handler> handler);

  /// Calls go to `handler` from now on. Inside a call of the present one, or while paused.
  void set_handler(std::shared_ptr<Handler> handler) { handler_ = std::move(handler); }
  /// The other side has said who it is: frames may now be large, and come in batches. Clears the
  /// deadline.
  void set_handshake_done();
  /// The other side is one of us: Options::memory, clients and stuck_max no longer hold for it.
  void set_trusted();
  /// The other side is that client, as EventLoop::PostFor names it. Where there are many, it is
  /// read and written in that client's turn [node.peers-first]. Before any other thread sends.
  void set_client(const void* asker) { asker_ = asker; }
  /// From now on it carries heartbeats: small frames at a steady pace, whose sender misses their
  /// answers by himself. Their progress is looked at less often.
  void set_carries_heartbeats() { carries_heartbeats_ = true; }
  /// The connection closes with kTimedOut and `status` unless the deadline is cleared first.
  void SetDeadline(Duration timeout, Status status);
  void ClearDeadline();

  Sent Send(wire::FrameType type, std::uint64_t request_id,
            const google::protobuf::MessageLite& message);
  Sent Send(wire::FrameType type, std::uint64_t request_id, ByteRope payload);
  Sent Send(std::uint64_t request_id, const wire::PointRequest& point);
  Sent Send(std::uint64_t request_id, const wire::GotEntry& got);
  /// As Outbox::AppendReserved.
  Sent SendReserved(wire::FrameType type, std::uint64_t request_id,
                    const google::protobuf::MessageLite& message);
  /// Frames that wire::AppendFrame made.
  Sent SendEncoded(std::string_view frames);

  /// Promises a Flush before this task ends: what is sent until then needs no end of the turn.
  void Cork();
  /// Writes what was sent now, not at the end of the turn.
  void Flush() { StartWrite(); }

  /// Of one that is trusted and never paused; not inside OnFrames. Hands over what has arrived,
  /// inside the call. From now on fewer than env::kPolledBytesMax wait for the next Poll, and wake
  /// no thread. The end of the connection does, and what waits then is dropped.
  void Poll();
  /// What has arrived, and what will, is handed over unasked again.
  void EndPolling();
  /// Inside OnFrames: reads no more until Resume(), which must come, and may come from any thread.
  void Pause() { paused_ = true; }
  void Resume();

  /// Closes unless these credentials take the certificate and the token that the other side has
  /// shown, or shows in a handshake that is yet to end. Looks after `wait`.
  void Recheck(std::shared_ptr<const tls::Credentials> credentials, Duration wait = Duration(0));
  /// The same if Options::credentials are not the keyring's any more. Right after Adopt or Dial:
  /// until then, a Recheck of its group did not find it.
  void RecheckIfOutdated(const tls::Keyring& keyring);
  /// As Recheck at once, of one that is encrypted().
  void CloseUnlessTakenBy(const tls::Credentials& credentials);
  /// Closes; what was not written is dropped.
  void Close(Status why);
  /// Writes what waits and then a Goodbye with `why`, and closes once the other side has, or after
  /// half a second: closing earlier would make the kernel throw the Goodbye away.
  void SayGoodbye(Status why);
  /// The same for what the other side did wrong; OnClosed gets `reason`.
  void SayGoodbye(CloseReason reason);

  [[nodiscard]] bool closed() const { return life_ >= Life::kLingering; }
  [[nodiscard]] bool encrypted() const { return encrypted_; }
  /// Whose certificate the other side has shown; none: it has shown none.
  [[nodiscard]] const std::optional<auth::Identity>& shown() const { return shown_; }
  /// HOST:PORT of the other side; "an unknown address" when it was gone at once.
  [[nodiscard]] const std::string& remote() const { return remote_; }
  [[nodiscard]] EventLoop* loop() const { return loop_; }
  /// How many bytes were ever sent into this connection. Thread-safe.
  [[nodiscard]] std::uint64_t appended_bytes() const;
  /// How many of them the socket may have taken, or takes though the connection is closed: what
  /// lies behind has certainly not left. On the loop.
  [[nodiscard]] std::uint64_t taken_bytes() const;
  /// How many bytes were read. On the loop.
  [[nodiscard]] std::uint64_t received_bytes() const { return frames_.received_bytes(); }
  /// TCP sends again, and the other machine has acknowledged nothing for so long. On the loop.
  [[nodiscard]] bool IsUnheardFor(Duration time) const;
  /// How many bytes the socket has yet to take. Thread-safe.
  [[nodiscard]] std::uint64_t waiting_bytes() const;

 private:
  enum class Life : std::uint8_t {
    kNew,
    kDialing,
    kOpen,
    /// The handler has had OnClosed; but a Goodbye is on its way, and the other side has not closed
    /// yet.
    kLingering,
    kClosed,
  };
  /// What lives on the loop's context, and must not outlive it as this object may.
  struct Io;

  bool Begin();
  /// Of an accepted socket. False: the group is shut down, and the handler has heard it.
  bool BeginWith(Tcp::socket socket);
  /// Names what is waited for: the name, the machine or the process.
  [[nodiscard]] Status WhyDialIsLate() const;
  void SetSocketOptions();
  asio::awaitable<void> DialAndRead(std::shared_ptr<Connection> self, Address address,
                                    Duration answer_max);
  asio::awaitable<void> ReadAll(std::shared_ptr<Connection> self, bool is_secured);
  /// The TLS handshake, if there is to be one. False: the connection has ended.
  asio::awaitable<bool> Secure(bool dialed);
  [[nodiscard]] asio::awaitable<bool> SpeaksPlainly();
  /// False: the connection has ended.
  asio::awaitable<bool> WaitForTurn();
  /// Plain bytes of what the socket has, without a wait. `error` is empty, and may be set.
  std::size_t TakeArrived(std::span<char> room, ErrorCode* error);
  /// So many of them are in the room of frames_.
  void OnRead(std::size_t bytes);
  /// Fewer bytes in the socket do not wake the loop (SO_RCVLOWAT).
  void SetLowWaterMark(int bytes);
  /// What the socket has, without a wait. Sets `error` only where there is one.
  std::size_t Receive(std::span<char> room, ErrorCode* error);
  /// What the socket has, for the session to decrypt.
  ErrorCode TakeEncrypted();
  std::size_t Decrypt(std::span<char> room, ErrorCode* error);
  asio::awaitable<void> ReadLoop();
  /// Hands over the whole frames that are here. False: there is none; malformed input closes.
  bool Deliver();
  asio::awaitable<void> WaitUntilResumed();
  /// Goes on inside a task of EventLoop::PostFor, so that what it does next counts for its slice.
  asio::awaitable<void> WaitForOtherClients();

  /// Has `append()` add to the outbox, unless that is shut, and sees to it that it is written.
  template <typename Append>
  Sent Queue(const Append& append);
  /// Queues a flush if none is on its way. With mutex_.
  void WakeWriter();
  /// The same at the end of the turn of `sender`, on which it is called. With mutex_.
  void WakeWriterAfter(EventLoop* sender);
  void StartWrite();
  /// What is in unsent_.
  void Write();
  /// Gives the socket what it takes of unsent_ at once. would_block: it is full now.
  ErrorCode SendPiece();
  /// Goes on in a later task, after SendPiece has returned that.
  void WriteLater(ErrorCode sent);
  void OnWritable(ErrorCode error);
  /// Nothing waits and nothing is being written. With mutex_.
  void TrimWriter();
  /// The next piece of Io::unencrypted into unsent_; false: there is none.
  bool EncryptNext();
  void OnWritten(ErrorCode error);
  /// Looks from time to time, until no byte waits, whether the other machine acknowledges.
  void WatchProgress();
  void LookAtProgress();
  /// Looks from time to time, until nothing is under way, whether the other side is stuck.
  void WatchStuck();
  void LookAtStuck();
  /// What is here while it is paused are frames in the handler's hands.
  [[nodiscard]] bool HasBegunFrame() const {
    return frames_.passes_over() || (frames_.has_begun() && !paused_);
  }

  [[nodiscard]] bool IsInCrowd() const {
    return options_.clients != nullptr && !trusted_ && IsCrowd(*options_.clients);
  }

  /// As closed(), for other threads.
  [[nodiscard]] bool IsShut() const;
  void CloseNow(CloseReason reason);
  void CloseGently(CloseReason reason);
  /// Calls OnClosed, once, and shuts the outbox.
  void EndLife(const CloseReason& reason, bool farewell);
  void Lingered();
  void ShutSocket();
  /// Lets the socket go when neither reading nor writing needs it any more.
  void LetGo();
  [[nodiscard]] CloseReason NoTls(const std::string& why) const;
  CloseReason ReasonFor(ErrorCode error) const;

  EventLoop* const loop_;
  ConnectionGroup* const group_;
  const Options options_;

  // Of the loop's thread.
  std::shared_ptr<Handler> handler_;
  /// From Begin until nothing needs it any more.
  std::unique_ptr<Io> io_;
  std::string remote_ = "an unknown address";
  Life life_ = Life::kNew;
  bool reading_ = false;
  bool writing_ = false;
  bool paused_ = false;
  bool handshake_done_ = false;
  bool trusted_ = false;
  /// Of a client. Other threads read it, too.
  std::optional<const void*> asker_;
  bool carries_heartbeats_ = false;
  bool is_polled_ = false;
  /// A TLS handshake is under way: nothing else is written.
  bool securing_ = false;
  bool encrypted_ = false;
  std::optional<auth::Identity> shown_;
  /// Of the newest Recheck, until its wait or the handshake has ended.
  std::shared_ptr<const tls::Credentials> rechecks_by_;
  Status deadline_status_;
  /// Changes whenever the deadline is set or cleared.
  std::uint64_t deadline_number_ = 0;
  ProgressWatch progress_;
  FrameReader frames_;
  /// When a byte last came of a frame that has begun, and when that began; when one was last taken
  /// of what is written.
  MonotonicTime read_at_;
  MonotonicTime frame_began_at_;
  MonotonicTime written_at_;
  /// As TcpState::acknowledged_bytes, at the last look for a side that is stuck.
  std::uint64_t acknowledged_bytes_ = 0;
  /// On their way to the socket.
  std::vector<ByteRope> chunks_;
  /// What is left of them; with TLS, of Io::encrypted.
  IoVector unsent_;

  mutable std::mutex mutex_;
  // With mutex_.
  Outbox outbox_;
  bool outbox_shut_ = false;
  /// A flush is posted or promised, or a write is under way, which will see what is appended.
  bool writer_awake_ = false;
  /// Other loops that will wake the writer. Each for itself: one that hangs holds up no other.
  std::vector<EventLoop*> wakers_;
};

}  // namespace ringfort::net
