#include "broker/process/process.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <csignal>
#include <cstdlib>
#include <stdexcept>
#include <string_view>

namespace weir::broker {
namespace {

/// Nearly every system allows this many. Used if the system does not report a limit.
constexpr std::size_t kDescriptorsUsual = 512;

/// Calls only functions that are safe in a signal handler.
extern "C" void leave_at_once(int /*signal*/) {
  constexpr std::string_view kWords = "weir: told to stop before it had started\n";
  if (::write(STDERR_FILENO, kWords.data(), kWords.size()) < 0) { std::_Exit(0); }
  std::_Exit(0);
}

bool is_ignored(int signal) {
  struct sigaction action{};
  return ::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

}  // namespace

void forbid_core_dumps() {
  // Programs that the kernel pipes dumps to, such as systemd-coredump, get them whatever the limit. One byte is the
  // exception: then the kernel starts no program, and a file of one byte is too small to be written.
  constexpr rlim_t kNoDumpAtAll = 1;
  rlimit limit{};
  if (::getrlimit(RLIMIT_CORE, &limit) != 0) { return; }
  limit.rlim_cur = std::min(kNoDumpAtAll, limit.rlim_max);
  static_cast<void>(::setrlimit(RLIMIT_CORE, &limit));
}

void fill_standard_descriptors() {
  for (int fd = 0; fd <= 2; ++fd) {
    if (::fcntl(fd, F_GETFD) == -1 && ::open("/dev/null", O_RDWR) == -1) {
      throw std::runtime_error("standard input, output or error is closed and /dev/null cannot be opened");
    }
  }
}

std::size_t raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) { return kDescriptorsUsual; }
  limit.rlim_cur = limit.rlim_max;
  static_cast<void>(::setrlimit(RLIMIT_NOFILE, &limit));
  static_cast<void>(::getrlimit(RLIMIT_NOFILE, &limit));
  return limit.rlim_cur;
}

std::uint16_t free_port(const std::string& host) {
  namespace asio = boost::asio;
  asio::io_context context;
  boost::system::error_code code;
  const asio::ip::tcp::endpoint any(asio::ip::make_address(host, code), 0);
  asio::ip::tcp::acceptor acceptor(context);
  if (!code) { acceptor.open(any.protocol(), code); }
  if (!code) { acceptor.bind(any, code); }
  if (code) { throw TransientFailure("no free port on " + host + ": " + code.message()); }
  return acceptor.local_endpoint(code).port();
}

void fail_on_input(const values::InputError& error) {
  if (error.reason == values::Reason::system_failure) { throw TransientFailure(error.text); }
  throw std::runtime_error(error.text);
}

bool is_usage(const storage::Error& error) {
  return error.code == storage::Errc::setup || error.code == storage::Errc::in_use ||
         error.code == storage::Errc::mismatch;
}

Hangup take_signals() {
  Hangup hangup = ::isatty(STDIN_FILENO) == 1 ? Hangup::to_stop : Hangup::to_reload;
  if (is_ignored(SIGHUP)) { hangup = Hangup::nothing; }
  for (const int signal : {SIGTERM, SIGINT, SIGQUIT}) { std::signal(signal, leave_at_once); }
  for (const int signal : {SIGUSR1, SIGUSR2}) { std::signal(signal, SIG_IGN); }
  if (hangup != Hangup::nothing) { std::signal(SIGHUP, hangup == Hangup::to_stop ? leave_at_once : SIG_IGN); }
  return hangup;
}

bool asks_to_stop(int signal, Hangup hangup) {
  if (signal == SIGHUP) { return hangup == Hangup::to_stop; }
  return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

}  // namespace weir::broker
