// Writes to stdout and stderr, whose reader may be stuck. It takes no lock, so a writer that waits holds up no other.
// Any thread.
#pragma once

#include <functional>
#include <string_view>

namespace weir::broker {

/// Waits for room while `goes_on` returns true. False: the text is lost, or a part of it.
[[nodiscard]] bool write_while(int descriptor, std::string_view text, const std::function<bool()>& goes_on);

/// For a line that is not worth a longer wait. One that cannot be written (full disk, closed pipe) is lost.
void write_briefly(int descriptor, std::string_view text);

}  // namespace weir::broker
