// Requests out, responses in, and what to say when neither goes.
#include "net/channel.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "net/notification.h"
#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

constexpr Duration kPauseMin = std::chrono::milliseconds(10);
constexpr Duration kPauseMax = std::chrono::milliseconds(500);
/// How often a token is asked for, while requests are sent.
constexpr Duration kTokenPause = std::chrono::seconds(5);

}  // namespace

Channel::Channel(EventLoop* loop, ConnectionGroup* group, Address address, Options options)
    : loop_(loop),
      group_(group),
      address_(std::move(address)),
      options_(std::move(options)),
      random_(options_.seed),
      pause_(kPauseMin) {}

std::uint64_t Channel::Call(wire::RequestView request, Completion done) {
  RF_CHECK(loop_->on_thread());
  if (closed_) {
    FailLater(std::move(done), {Code::kCancelled, "the client is shut down"});
    return 0;
  }
  if (state_ == State::kUp && IsMisdirected()) {  // It is about to be given up.
    FailLater(std::move(done), Misdirected());
    return 0;
  }
  if (calls_.size() >= options_.in_flight_max || backlog_.size() >= options_.outbox_bytes_max) {
    FailLater(std::move(done), {Code::kOverloaded, "too many requests to " + address_.ToString() +
                                                       " wait for an answer; send fewer at once"});
    return 0;
  }
  if (state_ == State::kIdle) {
    const MonotonicTime now = loop_->Now();
    if (now < dial_again_) {
      Status error = last_error_;
      error.set_retry_after(std::chrono::ceil<std::chrono::milliseconds>(dial_again_ - now));
      FailLater(std::move(done), std::move(error));
      return 0;
    }
    Dial();
  }

  if (state_ == State::kUp && token_asked_at_ != kNever) RenewToken();
  OneCall call;
  call.form = request.form();
  if (state_ == State::kUp) call.begin = connection_->appended_bytes();
  const std::uint64_t number = calls_.Insert(std::move(call));
  Sent sent = Sent::kQueued;
  if (state_ == State::kUp) {
    sent = request.point() != nullptr
               ? connection_->Send(number, *request.point())
               : connection_->Send(wire::FrameType::kRequest, number, *request.message());
  } else {
    calls_.Find(number)->begin = backlog_.size();
    if (!wire::AppendFrame(&backlog_, wire::FrameType::kRequest, number, request.ToMessage())) {
      sent = Sent::kTooLarge;
    }
  }
  if (sent == Sent::kQueued) {
    calls_.Find(number)->done = std::move(done);
    return number;
  }
  calls_.Take(number);
  if (sent == Sent::kTooLarge) {
    FailLater(std::move(done), {Code::kTooLarge,
                                "the request is over the limit of a frame; send less "
                                "at once"});
  } else {
    FailLater(std::move(done),
              {Code::kOverloaded, address_.ToString() + " does not take requests as fast as they "
                                                        "come; send fewer at once"});
  }
  return 0;
}

void Channel::FailLater(Completion done, Status why) {
  loop_->Post([done = std::move(done), why = std::move(why)] { done(why); });
}

bool Channel::Cancel(std::uint64_t call) {
  return calls_.Take(call).has_value();
}

// In the words of the handshake, which finds the same where the node was expected before.
Status Channel::Misdirected() const {
  return {Code::kUnavailable, address_.ToString() + ": dialed node " +
                                  std::to_string(expected_.value()) + " and reached node " +
                                  std::to_string(remote_->node.node.value()) +
                                  "; check the names and addresses"};
}

void Channel::Expect(NodeId node) {
  expected_ = node;
  if (state_ != State::kUp || !IsMisdirected()) return;
  // Not at once: calls would end inside whatever has learned of the node.
  loop_->Post([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || self->state_ != State::kUp || !self->IsMisdirected()) return;
    self->BreakOff(self->Misdirected());
  });
}

void Channel::BreakOffIfUnheardFor(Duration time) {
  if (state_ != State::kUp || !connection_->IsUnheardFor(time)) return;
  loop_->Post([connection = connection_, address = address_.ToString()] {
    connection->Close(
        {Code::kUnavailable, address + " acknowledges nothing on this connection; check that the "
                                       "machine is up and that no firewall is in between"});
  });
}

void Channel::Close(const Status& why) {
  RF_CHECK(loop_->on_thread());
  closed_ = true;
  const std::shared_ptr<Connection> connection = connection_;
  if (connection != nullptr) connection->Close(why);
}

void Channel::Dial() {
  state_ = State::kDialing;
  goodbye_ = Status::Ok();
  Connection::Options options;
  options.outbox.bytes_max = options_.outbox_bytes_max;
  if (options_.keyring != nullptr && !plainly_) options.credentials = options_.keyring->Fresh();
  connection_ = std::make_shared<Connection>(loop_, group_, shared_from_this(), options);
  connection_->Dial(address_, options_.connect_timeout, options_.connect_timeout);
}

proto::Hello Channel::MakeHello() {
  proto::Hello hello = MakeClientHello(options_.cluster_name, options_.cluster_id);
  // Not to a client of the same authority that listens here: it could show the token as its own.
  const std::optional<auth::Identity>& shown = connection_->shown();
  if (options_.token == nullptr || !shown || shown->node() == NodeId()) return hello;
  token_asked_at_ = loop_->Now();
  WakeBatch::Flush();  // What follows is the service's code.
  token_ = options_.token();
  hello.set_token(token_);
  return hello;
}

void Channel::RenewToken() {
  if (loop_->Now() - token_asked_at_ < kTokenPause) return;
  const std::string before = token_;
  const proto::Hello hello = MakeHello();
  if (token_ != before) static_cast<void>(connection_->Send(wire::FrameType::kHello, 0, hello));
}

void Channel::OnOpen(const std::shared_ptr<Connection>& connection) {
  connection->SetDeadline(
      options_.connect_timeout,
      {Code::kUnavailable, address_.ToString() + " accepts connections but does not answer a "
                                                 "hello; check what runs there"});
  const proto::Hello hello = MakeHello();
  if (connection->encrypted()) {
    const Status own = CheckOwnCluster(*connection, options_.keyring->current()->own(), hello);
    // Who has met his cluster before is not refused: its nodes have moved, and he asks for the map.
    const bool knows_it = options_.cluster_id != ClusterId() || !options_.cluster_name.empty();
    if (!own.ok())
      return BreakOff({knows_it ? Code::kWrongCluster : own.code(),
                       address_.ToString() + ": " + own.message()});
  }
  // The outbox is empty, so the hello is always taken.
  static_cast<void>(connection->Send(wire::FrameType::kHello, 0, hello));
}

void Channel::OnFrames(std::span<const wire::Frame> frames) {
  const std::shared_ptr<Connection> connection = connection_;
  const WakeBatch callers;
  for (const wire::Frame& frame : frames) {
    if (connection->closed()) return;
    if (frame.type == wire::FrameType::kResponse && state_ == State::kUp) {
      TakeResponse(frame);
    } else if (frame.type == wire::FrameType::kHelloReply && state_ == State::kDialing) {
      TakeReply(frame);
    } else if (frame.type == wire::FrameType::kGoodbye) {
      TakeGoodbye(frame);
    } else {
      BreakOff({Code::kUnavailable, address_.ToString() + " sent a frame of type " +
                                        std::string(wire::FrameTypeName(frame.type)) +
                                        " where none belongs; use programs of one release"});
    }
  }
}

void Channel::TakeReply(const wire::Frame& frame) {
  proto::HelloReply reply;
  if (!reply.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    BreakOff({Code::kUnavailable, address_.ToString() +
                                      " sent a hello that cannot be read; use programs of one "
                                      "release"});
    return;
  }
  Result<RemoteIdentity> remote =
      CheckHelloReply(reply, options_.cluster_name, options_.cluster_id, expected_);
  Status status = remote.status();
  if (status.ok()) {
    status = CheckShownNode(*connection_, remote->cluster_name, remote->node.node);
  }
  if (!status.ok()) {
    BreakOff({status.code(), address_.ToString() + ": " + status.message()});
    return;
  }
  remote_ = *std::move(remote);
  state_ = State::kUp;
  first_way_ = Status::Ok();
  pause_ = kPauseMin;
  connection_->set_handshake_done();
  // The hello alone has been sent, so the backlog begins where the connection's bytes end now. It
  // is no longer than the outbox is wide, and the outbox is empty: the hello was answered.
  const std::uint64_t begin = connection_->appended_bytes();
  calls_.ForEach([begin](OneCall& call) { call.begin += begin; });
  if (!backlog_.empty()) static_cast<void>(connection_->SendEncoded(backlog_));
  backlog_.clear();
  backlog_.shrink_to_fit();
}

void Channel::TakeResponse(const wire::Frame& frame) {
  const OneCall* const asked = calls_.Find(frame.request_id);
  const auto form = asked == nullptr ? wire::RequestView::Form::kMessage : asked->form;
  wire::Answer answer{proto::Response()};
  if (!wire::ReadAnswer(frame.payload, form, &answer)) {
    BreakOff({Code::kUnavailable, address_.ToString() +
                                      " sent a response that cannot be read; use programs of one "
                                      "release"});
    return;
  }
  // The node may have had no key for the last token when that came: it is shown again.
  if (answer->error().code() == static_cast<std::uint32_t>(Code::kUnauthenticated)) token_.clear();
  // None: the call was cancelled meanwhile.
  std::optional<OneCall> call = calls_.Take(frame.request_id);
  if (call) call->done(std::move(answer));
}

void Channel::TakeGoodbye(const wire::Frame& frame) {
  proto::Goodbye goodbye;
  Status why(Code::kUnavailable, "it closes the connection");
  if (goodbye.ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()))) {
    why = wire::DecodeStatus(goodbye.error());
  }
  // A node that is shutting down cancels its work; to us that is one node that cannot be had.
  // And a connection outlives the certificate that it has shown: only a new one can be refused.
  const bool is_passing = why.code() == Code::kCancelled ||
                          (why.code() == Code::kUnauthenticated && state_ == State::kUp);
  const Code code = is_passing ? Code::kUnavailable : why.code();
  Status told(code, address_.ToString() + " says: " + why.message());
  BreakOff(told.set_retry_after(why.retry_after()));
}

void Channel::BreakOff(Status why) {
  goodbye_ = why;
  connection_->Close(std::move(why));
}

void Channel::OnClosed(const CloseReason& reason) {
  Status error = goodbye_.ok() ? reason.status : goodbye_;
  const bool was_up = state_ == State::kUp;
  if (!was_up && options_.may_be_plain && IsNextDialPlain(plainly_, reason) != plainly_) {
    plainly_ = !plainly_;
    // No call has left yet, and who asks only once would never come to the other way.
    if (!closed_ && first_way_.ok()) {
      first_way_ = std::move(error);
      return Dial();
    }
    // That a node wants TLS is no news for who has just been refused with it.
    if (!plainly_ && !first_way_.ok()) error = first_way_;
  }
  first_way_ = Status::Ok();
  const std::uint64_t taken = was_up ? connection_->taken_bytes() : 0;
  connection_ = nullptr;
  token_asked_at_ = kNever;
  state_ = State::kIdle;
  backlog_.clear();
  last_error_ = error;
  // A connection that was up may be dialed again at once; a dial that failed waits.
  Duration pause(0);
  if (!was_up) {
    pause = pause_ / 2 + Duration(random_.Below(static_cast<std::uint64_t>((pause_ / 2).count())));
    pause_ = std::min(2 * pause_, kPauseMax);
  }
  dial_again_ = loop_->Now() + std::max<Duration>(pause, error.retry_after());
  for (OneCall& call : calls_.TakeAll()) {
    Status failed = error;
    failed.set_effect(was_up && call.begin < taken ? Effect::kUnknown : Effect::kNotApplied);
    call.done(std::move(failed));
  }
}

}  // namespace ringfort::net
