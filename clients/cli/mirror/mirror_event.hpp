// Turns an event of one cluster into the event that a mirror publishes to another. Pure: no thread rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/event.hpp"

namespace weir::cli {

/// The part of a cursor that identifies its cluster.
[[nodiscard]] std::string_view epoch_of_cursor(std::string_view cursor);

/// Returns the copy as an element of a batch, with the headers `created` and `weir-mirrored-from`. Returns nothing if
/// the event has been in the cluster of `target_epoch` before, as copying it would close a loop. Without `partition`,
/// the target chooses one.
[[nodiscard]] std::optional<std::string> mirrored_event(const client::ReceivedEvent& event,
                                                        std::string_view target_epoch,
                                                        std::optional<std::uint32_t> partition = {});

/// Such a copy, which leaves its topic open.
[[nodiscard]] std::string without_closing(std::string_view copy);

}  // namespace weir::cli
