// A PUBLISH entry's columns (wire/entry.fbs) as plain spans. The builder fills them, the view reads them, and the
// writer writes them. Outside wire/, they are for loops over thousands of events, which a call for each field would
// slow down. Values only: no thread rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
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

/// The bodies of the events [first, end), back to back in one zstd frame.
struct BodyFrame {
  std::uint32_t first = 0;
  std::uint32_t end = 0;
  std::uint32_t plain_bytes = 0;
  std::string_view bytes;
};

/// The sizes of bodies, and how they are stored. Some may be in frames, so only PublishView::body() reads them.
struct BodyColumn {
  BodyColumn() = default;
  BodyColumn(BlobColumn plain) : ends(plain.ends), unframed(plain.blob) {}

  std::span<const std::uint32_t> ends;  ///< as if no body were in a frame
  std::string_view unframed;
  std::span<const std::uint32_t> frame_first_event;
  std::span<const std::uint32_t> frame_end_event;
  BlobColumn frames;

  /// The size of all bodies before this one. `n` may be the number of events.
  [[nodiscard]] std::uint32_t begin(std::uint32_t n) const { return n == 0 ? 0 : ends[n - 1]; }
  [[nodiscard]] std::uint32_t size(std::uint32_t n) const { return ends[n] - begin(n); }
  [[nodiscard]] std::uint32_t plain_bytes() const { return ends.empty() ? 0 : ends.back(); }
  [[nodiscard]] std::uint32_t framed_bytes() const {
    return plain_bytes() - static_cast<std::uint32_t>(unframed.size());
  }
  [[nodiscard]] std::uint32_t frame_count() const { return static_cast<std::uint32_t>(frame_first_event.size()); }
  [[nodiscard]] BodyFrame frame(std::uint32_t number) const {
    const std::uint32_t first = frame_first_event[number];
    const std::uint32_t end = frame_end_event[number];
    return {.first = first, .end = end, .plain_bytes = begin(end) - begin(first), .bytes = frames.at(number)};
  }
  /// The number of the frame that has this event, or else of the next frame; frame_count() if none follows.
  [[nodiscard]] std::uint32_t frame_from(std::uint32_t ordinal) const {
    return static_cast<std::uint32_t>(std::ranges::upper_bound(frame_end_event, ordinal) - frame_end_event.begin());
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

  BodyColumn body;
  BlobColumn digest;  ///< of kDigestBytes, or empty
  static constexpr std::size_t kDigestBytes = 16;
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
  [[nodiscard]] std::uint32_t frame_count() const { return body.frame_count(); }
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

class FramedBodies;

/// The data that copies of a PublishView share.
struct PublishView::State {
  raft::Bytes data;
  std::uint64_t time_ms = 0;
  PublishColumns columns;
  std::shared_ptr<const FramedBodies> framed = nullptr;  ///< null: there are no frames
};

}  // namespace weir::wire
