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

/// The value of the header by which a standby finds its copy of the source's event.
[[nodiscard]] std::string origin_text(std::string_view epoch, std::uint64_t position);
/// Of an event as JSON; empty if it has none of that name.
[[nodiscard]] std::string header_of(std::string_view event, std::string_view name);

/// A standby's copies also have their origin and their `ttl` in headers.
enum class CopyKind : std::uint8_t { plain = 1, standby = 2 };

/// Returns the copy as an element of a batch, with the headers `created` and `weir-mirrored-from`. Returns nothing if
/// the event has been in the cluster of `target_epoch` before, as copying it would close a loop. Without `partition`,
/// the target chooses one.
[[nodiscard]] std::optional<std::string> mirrored_event(const client::ReceivedEvent& event,
                                                        std::string_view target_epoch, CopyKind kind,
                                                        std::optional<std::uint32_t> partition = {});

/// Such a copy, which leaves its topic open.
[[nodiscard]] std::string without_closing(std::string_view copy);
/// A standby's copy as a new event, which has no id and starts its `ttl` again. Nothing if it had none.
[[nodiscard]] std::optional<std::string> with_ttl_renewed(const client::ReceivedEvent& copy);

}  // namespace weir::cli
