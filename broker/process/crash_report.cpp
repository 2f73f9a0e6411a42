#include "broker/process/crash_report.hpp"

#include <elf.h>
#include <execinfo.h>
#include <link.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "values/hex.hpp"
#include "values/signal_stack.hpp"
#include "values/version.hpp"

namespace weir::broker {
namespace {

constexpr std::array<std::pair<int, std::string_view>, 5> kCrashSignals{
    {{SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"}, {SIGILL, "SIGILL"}, {SIGFPE, "SIGFPE"}, {SIGABRT, "SIGABRT"}}};
constexpr std::size_t kCrashFramesMax = 64;
/// Nobody may be reading stderr, and the process must end all the same.
constexpr unsigned kCrashReportSeconds = 2;

/// Made beforehand, as a signal handler must not allocate.
std::array<char, 256> crashed_build{};

[[nodiscard]] std::string build_id_in(std::string_view notes) {
  const auto padded = [](std::size_t size) { return (size + 3) & ~std::size_t{3}; };
  for (ElfW(Nhdr) note{}; notes.size() >= sizeof note;) {
    std::memcpy(&note, notes.data(), sizeof note);
    const std::size_t value_at = sizeof note + padded(note.n_namesz);
    if (value_at + padded(note.n_descsz) > notes.size()) { break; }
    if (note.n_type == NT_GNU_BUILD_ID) { return values::encode_hex(notes.substr(value_at, note.n_descsz)); }
    notes.remove_prefix(value_at + padded(note.n_descsz));
  }
  return {};
}

[[nodiscard]] std::string own_build_id() {
  std::string id;
  const auto look_at_program = [](dl_phdr_info* program, std::size_t /*size*/, void* result) {
    std::string& found = *static_cast<std::string*>(result);
    for (const auto& part : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
      if (part.p_type != PT_NOTE || !found.empty()) { continue; }
      // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
      found = build_id_in({reinterpret_cast<const char*>(program->dlpi_addr + part.p_vaddr), part.p_memsz});
    }
    return 1;  // the libraries follow
  };
  ::dl_iterate_phdr(look_at_program, &id);
  return id.empty() ? "unknown" : id;
}

void write_last_words(std::string_view text) {
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
}

/// With the exit code by which shells and container engines report a signal.
extern "C" void exit_as_if_killed(int signal) {
  constexpr int kKilledBySignal = 128;
  std::_Exit(kKilledBySignal + signal);
}

/// Linux drops the signals that process 1 of a container does not handle, so default actions are not enough.
extern "C" void report_crash(int signal) {
  std::signal(SIGALRM, exit_as_if_killed);
  ::alarm(kCrashReportSeconds);
  write_last_words("weir: crashed with ");
  for (const auto& [number, name] : kCrashSignals) {
    if (number == signal) { write_last_words(name); }
  }
  write_last_words(crashed_build.data());
  std::array<void*, kCrashFramesMax> frames{};
  ::backtrace_symbols_fd(frames.data(), ::backtrace(frames.data(), kCrashFramesMax), STDERR_FILENO);
  if (::getpid() == 1) { exit_as_if_killed(signal); }
  ::raise(signal);
}

}  // namespace

void report_crashes() {
  const std::string build =
      "; version " + std::string(values::version()) + ", build id " + own_build_id() + "; trace:\n";
  build.copy(crashed_build.data(), crashed_build.size() - 1);
  values::SignalStack::give_to_this_thread();
  // The first call loads a library.
  void* frame = nullptr;
  ::backtrace(&frame, 1);
  for (const auto& [number, name] : kCrashSignals) {
    struct sigaction action{};
    if (::sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) { continue; }
    action.sa_handler = report_crash;
    action.sa_flags = static_cast<int>(SA_RESETHAND | SA_ONSTACK);
    ::sigaction(number, &action, nullptr);
  }
}

}  // namespace weir::broker
