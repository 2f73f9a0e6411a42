// An event as the model keeps it. Values only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "values/event_marks.hpp"
#include "wire/event.hpp"

namespace weir::sim {

/// Partition k of the topic T is named T$k, and the first one T. A run has fewer than ten.
[[nodiscard]] inline std::uint16_t partition_in(std::string_view name) {
  return static_cast<std::uint16_t>(name.size() > 2 && name[name.size() - 2] == '$' ? name.back() - '0' : 0);
}
[[nodiscard]] inline std::string_view topic_in(std::string_view name) {
  return name.substr(0, name.size() - (partition_in(name) == 0 ? 0 : 2));
}
[[nodiscard]] inline std::string partition_name(const std::string& topic, std::size_t number) {
  return number == 0 ? topic : topic + "$" + std::to_string(number);
}

[[nodiscard]] inline bool has_header_named(const wire::EventView& event, std::string_view name) {
  return std::ranges::find(event.headers, name, &wire::Header::name) != event.headers.end();
}

/// 0 if it has none.
[[nodiscard]] inline std::uint64_t ttl_of(const wire::EventView& event) {
  const auto mark = std::ranges::find(event.headers, values::kTtlMark, &wire::Header::name);
  return mark == event.headers.end() ? 0 : values::ttl_ms_of(mark->value).value_or(0);
}

/// The one header by which removals select.
inline constexpr std::string_view kSubjectHeader = "subject";

[[nodiscard]] inline std::string subject_of(const wire::EventView& event) {
  const auto header = std::ranges::find(event.headers, kSubjectHeader, &wire::Header::name);
  return header == event.headers.end() ? std::string() : std::string(header->value);
}

struct ModelEvent {
  std::string topic;  ///< with its partition
  std::string source;
  std::string id;
  std::string key;
  std::string body;
  std::uint64_t offset = 0;
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  raft::Index log_index;
  std::optional<raft::Index> removed_by = {};  ///< the first entry that took it from readers, in whatever way
  std::optional<raft::Index> trimmed_by = {};  ///< the entry whose floor passed it; until then it keeps its id
  std::optional<raft::Index> omitted_by = {};  ///< packs that are ordered from this entry on leave it out
  std::optional<raft::Index> deleted_by = {};  ///< the entry that asked for a floor behind it (DeleteRecords)
  std::uint64_t envelope = 0;                  ///< the position of the copy that waited for its delay or its commit
  bool is_tombstone = false;
  bool is_record = false;  ///< of a Kafka client
  bool has_empty_key = false;
  bool has_ttl = false;
  std::string subject = {};
  std::uint64_t metadata = 0;   ///< what a quota may count besides its body, by the level at which it was stored
  bool is_under_quota = false;  ///< it was stored under one, so that counts without a recount
  std::uint64_t original = 0;   ///< of a dead letter, or of its replayed copy: the position of the event that died
  bool is_compacted = false;    ///< that is what has removed it
  bool is_withdrawn = false;    ///< or a client has: DELETE /v1/events
  bool is_undone = false;       ///< withdrawn from a topic that was not compacted, so it has replaced nothing
  bool is_named_late = false;   ///< a removal was applied after a merge had left it out
  bool is_needed = true;        ///< a reader that misses it must be told

  /// Returns whether it had been removed when this entry was applied.
  [[nodiscard]] bool is_gone(raft::Index as_of) const { return removed_by && *removed_by <= as_of; }
  [[nodiscard]] bool is_trimmed(raft::Index as_of) const { return trimmed_by && *trimmed_by <= as_of; }
  [[nodiscard]] bool is_omitted(raft::Index as_of) const { return omitted_by && *omitted_by <= as_of; }
  /// Whether it may be the cause of a gap. A withdrawn event alone never is.
  [[nodiscard]] bool is_lost(raft::Index as_of) const { return is_trimmed(as_of) || (is_compacted && is_gone(as_of)); }
  [[nodiscard]] bool is_retained(raft::Index as_of) const { return log_index <= as_of && !is_gone(as_of); }
};

}  // namespace weir::sim
