// How many headers an event may store, and how large. Pure: no thread rule.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "broker/service/limits.hpp"
#include "values/event_marks.hpp"
#include "values/input_error.hpp"
#include "values/mirror_headers.hpp"
#include "values/stored_header.hpp"

namespace weir::broker {

/// Holds a CloudEvent's `datacontenttype` where the stored content type does not show it, as for an event without data.
inline constexpr std::string_view kDataContentTypeHeader = "ce-datacontenttype";

/// Stored headers are strings, so this one lists what had another form: `count=integer,urgent=boolean,data=binary`.
/// It is a header because deduplication ignores those: an event is the same with it and without.
inline constexpr std::string_view kCloudTypesHeader = "weir-ce-types";

/// A mirror adds the first four to an event, a Kafka fetch the fifth, and a dead letter the others. One of each takes
/// no room, so that every event can be copied.
inline constexpr auto kAddedHeaders = std::to_array<std::string_view>(
    {values::kMirrorCreatedHeader, values::kMirrorRouteHeader, values::kMirrorOriginHeader, values::kMirrorTtlHeader,
     "content-type", kLetterGroup, kLetterTopic, kLetterPartition, kLetterOffset, kLetterId, kLetterSource,
     kLetterDeliveries, kLetterReason});

/// Checks the number of headers and their total size. `headers`: pairs, or wire::Header. What the broker notes of a
/// CloudEvent or a Kafka record takes no room from the event's attributes, and has a limit of its own. Marks take none.
std::expected<void, values::InputError> check_header_room(const auto& headers) {
  constexpr std::size_t kNotesMax = 4;
  std::size_t count = 0;
  std::size_t bytes = 0;
  std::size_t note_bytes = 0;
  std::size_t notes = 0;
  std::array<bool, kAddedHeaders.size()> is_taken{};
  for (const auto& [name, value] : headers) {
    if (values::is_mark(name)) { continue; }
    const auto added = static_cast<std::size_t>(std::ranges::find(kAddedHeaders, name) - kAddedHeaders.begin());
    if (added < is_taken.size() && value.size() <= values::kMirrorHeaderBytesMax &&
        !std::exchange(is_taken.at(added), true)) {
      continue;
    }
    const bool is_note = name == kCloudTypesHeader || name == kDataContentTypeHeader ||
                         name == values::kCreatedHeader || name == values::kEmptyKeyHeader;
    (is_note ? note_bytes : bytes) += values::read_header_name(name).name.size() + value.size();
    ++(is_note ? notes : count);
  }
  if (std::max(bytes, note_bytes) <= kKeptHeaderBytesMax && count <= kKeptHeadersMax &&
      count + notes <= kKeptHeadersMax + kNotesMax) {
    return {};
  }
  return std::unexpected(values::over_limit("an event stores at most " + std::to_string(kKeptHeadersMax) +
                                            " headers, together " + std::to_string(kKeptHeaderBytesMax) + " bytes"));
}

}  // namespace weir::broker
