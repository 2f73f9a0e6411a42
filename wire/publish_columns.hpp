// A PUBLISH entry's columns (wire/entry.fbs) as plain spans. The builder fills them, the view reads them, and the
// writer writes them. Outside wire/, they are for loops over thousands of events, which a call for each field would
// slow down. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "values/reason.hpp"
#include "wire/publish_entry.hpp"

namespace weir::wire {

/// Values back to back; value n ends at ends[n]. No ends: every value is empty.
struct BlobColumn {
  std::span<const std::uint32_t> ends;
  std::string_view blob;

  [[nodiscard]] bool present() const { return !ends.empty(); }
  /// Requires n < the number of rows.
  [[nodiscard]] std::string_view at(std::uint32_t n) const {
    if (ends.empty()) { return {}; }
    const std::uint32_t begin = n == 0 ? 0 : ends[n - 1];
    return blob.substr(begin, ends[n] - begin);
  }
};

/// Numbers of names in a dictionary. No numbers: every number is 0.
struct NameColumn {
  std::vector<std::string_view> names;
  std::span<const std::uint32_t> numbers;

  [[nodiscard]] std::uint32_t number(std::uint32_t n) const { return numbers.empty() ? 0 : numbers[n]; }
  /// Empty if there are no names at all.
  [[nodiscard]] std::string_view at(std::uint32_t n) const {
    return names.empty() ? std::string_view{} : names[number(n)];
  }
};

struct PublishColumns {
  std::span<const std::uint32_t> request_end;
  BlobColumn request_id;
  std::span<const std::uint64_t> request_number;  ///< only read from entries; write_publish() takes its own as argument

  BlobColumn body;
  NameColumn topic;
  BlobColumn id;
  BlobColumn source;
  BlobColumn key;
  NameColumn content_type;

  std::span<const std::uint32_t> header_event;
  NameColumn header_name;
  BlobColumn header_value;

  std::span<const std::uint32_t> expectation_request;
  std::vector<std::string_view> expectation_topics;
  std::span<const std::uint64_t> expectation_next;

  std::span<const std::uint32_t> commit_request;
  std::vector<std::string_view> commit_groups;
  std::span<const std::uint64_t> commit_lease;
  std::span<const std::uint64_t> commit_position;

  std::span<const std::uint32_t> take_event;
  std::span<const std::uint64_t> take_position;

  std::span<const std::uint32_t> differing_event;
  std::span<const std::uint32_t> placed_event;

  std::span<const std::uint32_t> producer_request;
  std::span<const std::uint64_t> producer_id;
  std::span<const std::uint64_t> producer_sequence;  ///< epoch * kSequenceLimit + sequence
  std::span<const std::uint32_t> following_request;

  std::span<const std::uint32_t> copy_request;
  std::span<const std::uint64_t> copy_terms;  ///< of the two bits below
  static constexpr std::uint64_t kStoresDuplicates = 1;
  static constexpr std::uint64_t kPassesQuotas = 2;

  std::span<const std::uint32_t> principal_request;
  std::span<const std::uint64_t> principal;

  [[nodiscard]] std::uint32_t event_count() const { return static_cast<std::uint32_t>(body.ends.size()); }
  [[nodiscard]] std::uint32_t request_count() const { return static_cast<std::uint32_t>(request_end.size()); }
  [[nodiscard]] std::uint32_t header_count() const { return static_cast<std::uint32_t>(header_event.size()); }
  /// See kHeaderNameBytesMax.
  [[nodiscard]] std::size_t header_name_bytes() const {
    std::size_t bytes = 0;
    for (std::uint32_t row = 0; row < header_count(); ++row) { bytes += header_name.at(row).size(); }
    return bytes;
  }
};

struct BrokenRule {
  const char* text = nullptr;  ///< null: all rules hold
  values::Reason reason = values::Reason::none;
};
/// The first rule of the format that the columns break. BlobColumn::at and NameColumn::at are safe only if
/// no rule is broken; the verifier's approval is not enough.
[[nodiscard]] BrokenRule broken_rule(const PublishColumns& columns);

/// The most bytes that write_publish produces from these parts.
[[nodiscard]] std::size_t written_bytes_max(std::span<const PublishColumns* const> parts);

/// Builds one FlatBuffer with the rows of all parts, in order. Requires parts without broken rules. `request_numbers`:
/// one for each request, or none.
[[nodiscard]] raft::Bytes write_publish(std::span<const PublishColumns* const> parts, std::uint64_t time_ms,
                                        std::span<const std::uint64_t> request_numbers = {});

/// The data that copies of a PublishView share.
struct PublishView::State {
  raft::Bytes data;
  std::uint64_t time_ms = 0;
  PublishColumns columns;
};

}  // namespace weir::wire
