// ringfortd: one storage node.
#include <glog/logging.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/descriptors.h"
#include "server/bring_back.h"
#include "server/descriptors.h"
#include "server/log_lines.h"
#include "server/recover.h"
#include "server/server.h"
#include "server/server_flags.h"
#include "server/signals.h"
#include "tools/dashboard/dashboard.h"

namespace ringfort::server {
namespace {

/// What remains to be done once nobody is waited for any more.
constexpr std::chrono::seconds kEndMax{8};

int Fail(const Status& status, int exit_code) {
  WriteLastWords("error: ringfortd: " + status.message() + "\n");
  return exit_code;
}

// Threads are started in many places, RocksDB among them, and none can go on without its own.
void ExplainLackOfThreads() {
  static const std::terminate_handler before = std::get_terminate();
  std::set_terminate([] {
    try {
      if (const std::exception_ptr thrown = std::current_exception()) {
        std::rethrow_exception(thrown);
      }
    } catch (const std::system_error& error) {
      if (error.code() == std::errc::resource_unavailable_try_again) {
        ::_exit(Fail({Code::kUnavailable,
                      "cannot start a thread (raise `ulimit -u`, TasksMax of systemd or the pids "
                      "limit of the container; see that memory is left for its stack)"},
                     1));
      }
    } catch (...) {  // NOLINT(bugprone-empty-catch): the handler of before names it
    }
    before();
  });
}

// Ends the process `limit` after `asked` is ready.
void WatchStop(std::future<void> asked, std::chrono::nanoseconds limit) {
  std::thread([asked = std::move(asked), limit] {
    asked.wait();
    std::this_thread::sleep_for(limit);
    LOG(ERROR) << "the stop took too long; ending at once";
    LogLines::Flush();
    ::_exit(1);
  }).detach();
}

// No node is started.
int ChangeStopped(const ServerFlags& flags) {
  RaiseDescriptorLimit();  // Each segment of the log is opened.
  const Result<std::string> done =
      flags.recover_cluster   ? RecoverCluster(flags.data_dir, flags.dry_run)
      : flags.bring_back != 0 ? BringBack(flags.data_dir, flags.bring_back, flags.dry_run)
                              : AcceptOldCopies(flags.data_dir, flags.dry_run);
  if (!done.ok()) return Fail(done.status(), 1);
  std::fputs(done->c_str(), stdout);
  return 0;
}

int Main(int argc, char** argv) {
  OpenStandardDescriptors();
  ExplainLackOfThreads();
  // What is stored is nobody else's business, whatever the shell says.
  ::umask(0077);
  Signals::Block();
  google::InitGoogleLogging(argv[0]);
  LogLines log(STDERR_FILENO);
  Signals signals({.say = [](const std::string& line) { LOG(INFO) << line; },
                   .end =
                       [](int exit_code) {
                         LogLines::Flush();
                         ::_exit(exit_code);
                       },
                   .reopen_log = LogLines::Reopen});
  auto flags = ParseServerFlags(argc, argv);
  if (!flags.ok()) return Fail(flags.status(), 2);
  if (flags->log_json) log.WriteJson(flags->node.value());
  FLAGS_minloglevel = flags->log_level;
  if (!flags->log_file.empty()) {
    if (const Status opened = log.WriteTo(flags->log_file); !opened.ok()) {
      return Fail({opened.code(), "--log_file: " + opened.message()}, 1);
    }
  }
  if (flags->recover_cluster || flags->bring_back != 0 || flags->accept_old_copies) {
    signals.SetExitCodeBeforeRunning(1);  // What was asked is not done.
    return ChangeStopped(*flags);
  }
  // A node that was removed ends as if it were told to.
  auto server = Server::Start(
      *flags, {.on_removed = [&signals] { signals.AskToStop("its removal from the cluster"); },
               .dropped_log_lines = [&log] { return log.dropped(); },
               .make_pages =
                   [](ClientOptions client, bool local) {
                     return std::make_unique<dashboard::Dashboard>(std::move(client), local);
                   }});
  if (!server.ok()) {
    LOG_IF(ERROR, !flags->log_file.empty())
        << "the node does not start: " << server.status().message();
    LogLines::Flush();
    return Fail(server.status(), 1);
  }
  std::promise<void> stop_asked;
  WatchStop(stop_asked.get_future(), flags->stop_timeout + kEndMax);  // While there are threads.
  std::function<void()> reload;
  if (!flags->tls.empty()) reload = [&server] { (*server)->ReloadCredentials(); };
  const std::string asked_by = signals.WaitUntilAsked(reload);  // Before the line gets its time.
  LOG(INFO) << "stopping on " << asked_by;
  stop_asked.set_value();
  server->reset();
  LOG(INFO) << "stopped";
  return 0;
}

}  // namespace
}  // namespace ringfort::server

int main(int argc, char** argv) {
  return ringfort::server::Main(argc, argv);
}
