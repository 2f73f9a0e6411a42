// Prepares the process before a broker starts: file descriptors, scheduling, signals. Main thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>

#include "storage/error.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

/// A start has failed although the settings may be correct, so it may succeed later: a disk error, a port in use, an
/// address that the machine does not have yet. The exit code is 1, after which service managers restart the broker.
class TransientFailure : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Ends a start. A file that the disk does not return is no wrong setting, and throws TransientFailure.
[[noreturn]] void fail_on_input(const values::InputError& error);

/// A crash leaves no core dump: the memory holds tokens, keys and events. Applies to this process and its children. Who
/// needs a dump raises the limit of the running process: `prlimit --core=unlimited --pid PID`.
void forbid_core_dumps();

/// Opens descriptors 0 to 2 if they are closed. Otherwise a data file could get the number of stdout or stderr, and log
/// lines would be written into it. Throws std::runtime_error.
void fill_standard_descriptors();

/// Raises the soft limit for file descriptors to the hard limit. Returns the limit that now applies.
[[nodiscard]] std::size_t raise_descriptor_limit();

/// For `--http HOST:0`: other members are told the port before the HTTP server runs. Throws TransientFailure.
[[nodiscard]] std::uint16_t free_port(const std::string& host);

/// True if the caller must change something (a path, an owner, the folder) and the disk is fine: exit code 2, not 1.
[[nodiscard]] bool is_usage(const storage::Error& error);

/// How the broker treats SIGHUP.
enum class Hangup {
  nothing,    ///< ignored, as nohup requires
  to_stop,    ///< the terminal in which the broker runs was closed
  to_reload,  ///< sent by a service manager: settings, certificates and secrets are read again
};

/// Call before the store is opened, which may take minutes. Process 1 of a container has no default actions, so a stop
/// signal would be lost. Until the app handles signals, a stop signal ends the process at once. That is safe: the
/// broker has not served anybody yet, and the store survives worse.
[[nodiscard]] Hangup take_signals();

[[nodiscard]] bool asks_to_stop(int signal, Hangup hangup);

}  // namespace weir::broker
