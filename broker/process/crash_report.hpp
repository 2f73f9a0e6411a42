// The last words of a broker that dies of a signal, for a bug report (docs/operating.md#reporting-a-bug).
#pragma once

namespace weir::broker {

/// From now on, a crash writes the signal, the version, the build id and a stack trace to stderr, and then ends the
/// process by that signal; process 1 exits with 128 plus its number. Handlers that are set already, such as a
/// sanitizer's, stay. Call it before any thread starts. Each further thread needs a values::SignalStack.
void report_crashes();

}  // namespace weir::broker
