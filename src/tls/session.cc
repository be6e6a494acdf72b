#include "tls/session.h"

#include <openssl/err.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace ringfort::tls {
namespace {

/// Of what one side holds while nothing comes.
constexpr std::size_t kKeptBytes = std::size_t{8} << 10;
/// Around what is written in one record, at most.
constexpr std::size_t kRecordBytes = 256;
/// The other side may change its key so often, and once more for each MiB that it has sent. RFC
/// 8446 (section 5.5) asks for it after millions of records.
constexpr std::uint64_t kKeyUpdatesFree = 8;

}  // namespace

// OpenSSL's own memory BIO overwrites with zeros what it is about to write, and all of it when it
// is reset: two more passes over a large value.
const BIO_METHOD* Session::MemoryMethod() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made =
        BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "a session's memory");
    RF_CHECK(made != nullptr);
    BIO_meth_set_create(made, [](BIO* bio) {
      BIO_set_init(bio, 1);
      return 1;
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      static_cast<Memory*>(BIO_get_data(bio))->out.append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_read(made, [](BIO* bio, char* to, int size) {
      Memory& memory = *static_cast<Memory*>(BIO_get_data(bio));
      BIO_clear_retry_flags(bio);
      const std::size_t bytes =
          std::min(memory.in.size() - memory.taken, static_cast<std::size_t>(size));
      if (bytes == 0) {
        BIO_set_retry_read(bio);
        return -1;
      }
      memory.in.copy(to, bytes, memory.taken);
      memory.taken += bytes;
      return static_cast<int>(bytes);
    });
    BIO_meth_set_ctrl(made,
                      [](BIO* /*bio*/, int what, long /*number*/, void* /*pointer*/) {  // NOLINT
                        return what == BIO_CTRL_FLUSH ? 1L : 0L;
                      });
    return made;
  }();
  return method;
}

Session::Session(const Credentials& credentials, Side side, std::uint64_t key_bytes)
    : ssl_(credentials.NewSession()), key_bytes_(key_bytes) {
  BIO* const memory = BIO_new(MemoryMethod());
  RF_CHECK(memory != nullptr);
  BIO_set_data(memory, &memory_);
  SSL_set_bio(ssl_.get(), memory, memory);  // Whose it is now.
  SSL_set_msg_callback_arg(ssl_.get(), this);
  SSL_set_msg_callback(ssl_.get(), [](int is_sent, int /*version*/, int type, const void* message,
                                      std::size_t size, SSL* /*ssl*/, void* session) {
    if (is_sent != 0 || type != SSL3_RT_HANDSHAKE || size == 0) return;
    if (*static_cast<const unsigned char*>(message) != SSL3_MT_KEY_UPDATE) return;
    static_cast<Session*>(session)->OnKeyUpdate();
  });
  // Who dials has few connections: its 34 KiB of buffers need not be made anew for each record.
  if (side == Side::kDials) SSL_clear_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  side == Side::kDials ? SSL_set_connect_state(ssl_.get()) : SSL_set_accept_state(ssl_.get());
}

// Each takes 27 bytes and 10 us, and gives no frame by which its sender could be held back.
void Session::OnKeyUpdate() {
  if (++key_updates_ <= kKeyUpdatesFree + (read_bytes_ >> 20)) return;
  why_ = "it changes its key again and again";
  memory_.taken = memory_.in.size();
}

Session::Progress Session::Shake() {
  ERR_clear_error();  // What the application has left on this thread is not of this session.
  const int done = SSL_do_handshake(ssl_.get());
  if (done == 1) return Progress::kDone;
  if (SSL_get_error(ssl_.get(), done) == SSL_ERROR_WANT_READ) return Progress::kNeedsMore;
  why_ = WhyFailed(ssl_.get(), LastError());
  return Progress::kFailed;
}

void Session::Receive(std::span<const char> encrypted) {
  memory_.in.erase(0, memory_.taken);
  memory_.taken = 0;
  memory_.in.append(encrypted.data(), encrypted.size());
}

std::size_t Session::Read(std::span<char> room) {
  std::size_t bytes = 0;
  // To hear from OpenSSL that it has nothing costs as much as a small record.
  while (bytes < room.size() &&
         (memory_.taken < memory_.in.size() || SSL_pending(ssl_.get()) > 0)) {
    std::size_t more = 0;
    if (SSL_read_ex(ssl_.get(), room.data() + bytes, room.size() - bytes, &more) == 1) {
      bytes += more;
      continue;
    }
    // Not by SSL_get_error, which tells of any error that the application has left on this thread.
    if (SSL_want_read(ssl_.get())) break;
    ended_ = SSL_get_error(ssl_.get(), 0) == SSL_ERROR_ZERO_RETURN;
    if (!ended_) why_ = LastError();
    break;
  }
  read_bytes_ += bytes;
  // Thousands of clients have nothing to say most of the time.
  if (memory_.taken == memory_.in.size() && memory_.in.capacity() > kKeptBytes) {
    std::string().swap(memory_.in);
    memory_.taken = 0;
  }
  return bytes;
}

void Session::Write(std::string_view plain) {
  if (plain.empty()) return;
  memory_.out.reserve(memory_.out.size() + plain.size() + plain.size() / 64 + kRecordBytes);
  // The write then begins with the message that says so.
  if (written_with_key_ >= key_bytes_ &&
      SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1) {
    written_with_key_ = 0;
  }
  written_with_key_ += plain.size();
  std::size_t written = 0;
  // After the handshake nothing but memory stands in its way; and after a failure nobody listens.
  if (SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &written) != 1) why_ = LastError();
}

void Session::TakeOutgoing(std::string* bytes) {
  bytes->swap(memory_.out);
  memory_.out.clear();
  if (memory_.out.capacity() > kKeptBytes) std::string().swap(memory_.out);
}

}  // namespace ringfort::tls
