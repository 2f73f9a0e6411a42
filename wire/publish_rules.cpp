// Rules for a PUBLISH entry that the FlatBuffers verifier does not check.
#include <algorithm>
#include <array>
#include <optional>

#include "wire/dictionary.hpp"
#include "wire/entry_limits.hpp"
#include "wire/publish_columns.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

using Numbers = std::span<const std::uint32_t>;

/// Whether the numbers never fall. There is no early exit, so that the compiler can use vector instructions.
bool ascending(Numbers numbers) {
  std::uint32_t falls = 0;
  for (std::size_t n = 1; n < numbers.size(); ++n) { falls |= static_cast<std::uint32_t>(numbers[n] < numbers[n - 1]); }
  return falls == 0;
}

bool blob_holds(const BlobColumn& column) {
  return ascending(column.ends) && column.ends.back() == column.blob.size();
}

bool optional_blob_holds(const BlobColumn& column, std::size_t rows) {
  if (!column.present()) { return column.blob.empty(); }
  return column.ends.size() == rows && blob_holds(column);
}

/// Requires ends that never fall. Returns the plain size of all frames, unless they break a rule.
std::optional<std::uint32_t> bytes_in_frames(const BodyColumn& body) {
  const std::size_t rows = body.frame_first_event.size();
  if (body.frame_end_event.size() != rows || body.frames.ends.size() != rows ||
      !optional_blob_holds(body.frames, rows) || (rows > 0 && body.plain_bytes() > kMergedBytesMax)) {
    return std::nullopt;
  }
  std::uint32_t bytes = 0;
  std::uint32_t passed = 0;
  for (std::uint32_t number = 0; number < rows; ++number) {
    const std::uint32_t first = body.frame_first_event[number];
    const std::uint32_t end = body.frame_end_event[number];
    if (first < passed || end <= first || end > body.ends.size()) { return std::nullopt; }
    const BodyFrame frame = body.frame(number);
    if (frame.plain_bytes == 0 || frame.bytes.empty()) { return std::nullopt; }
    bytes += frame.plain_bytes;
    passed = end;
  }
  return bytes;
}

bool digests_hold(const BlobColumn& digest, std::size_t rows) {
  if (!optional_blob_holds(digest, rows)) { return false; }
  std::uint32_t begin = 0;
  for (const auto end : digest.ends) {
    if (end != begin && end - begin != PublishColumns::kDigestBytes) { return false; }
    begin = end;
  }
  return true;
}

/// Whether every number is in range, every name is used, and names are in order of first use: a number that is higher
/// than all before it must be the next one.
bool in_order_of_use(Numbers numbers, std::size_t name_count) {
  std::size_t met = 0;
  for (const auto number : numbers) {
    if (number > met) { return false; }
    met += static_cast<std::size_t>(number == met);
  }
  return met == name_count;
}

bool names_hold(const NameColumn& column, std::size_t rows) {
  if (!distinct(column.names)) { return false; }
  if (column.numbers.empty()) { return column.names.size() <= 1; }
  return column.numbers.size() == rows && in_order_of_use(column.numbers, column.names.size());
}

bool sized(const std::vector<std::string_view>& names, std::size_t min, std::size_t max) {
  return std::ranges::all_of(names, [=](auto name) { return name.size() >= min && name.size() <= max; });
}

bool requests_hold(const PublishColumns& columns) {
  const Numbers ends = columns.request_end;
  if (ends.empty() || ends.front() == 0 || ends.back() != columns.event_count()) { return false; }
  return std::ranges::adjacent_find(ends, std::greater_equal{}) == ends.end();
}

bool ids_hold(const BlobColumn& id) {
  std::uint32_t longest = 0;
  std::uint32_t begin = 0;
  for (const auto end : id.ends) {
    longest = std::max(longest, end - begin);
    begin = end;
  }
  return longest <= kIdBytesMax;
}

bool headers_hold(const PublishColumns& columns) {
  const std::size_t rows = columns.header_event.size();
  if (rows == 0) {
    return columns.header_name.names.empty() && columns.header_name.numbers.empty() &&
           !columns.header_value.present() && columns.header_value.blob.empty();
  }
  return ascending(columns.header_event) && columns.header_event.back() < columns.event_count() &&
         columns.header_name.numbers.size() == rows && names_hold(columns.header_name, rows) &&
         columns.header_value.present() && optional_blob_holds(columns.header_value, rows);
}

bool expectations_hold(const PublishColumns& columns) {
  const std::size_t rows = columns.expectation_request.size();
  if (columns.expectation_topics.size() != rows || columns.expectation_next.size() != rows) { return false; }
  if (rows == 0) { return true; }
  return ascending(columns.expectation_request) && columns.expectation_request.back() < columns.request_count() &&
         sized(columns.expectation_topics, 1, kTopicBytesMax) &&
         std::ranges::all_of(columns.expectation_next, [](auto next) { return next < kNumberLimit; });
}

bool commits_hold(const PublishColumns& columns) {
  const std::size_t rows = columns.commit_request.size();
  if (columns.commit_groups.size() != rows || columns.commit_lease.size() != rows ||
      columns.commit_position.size() != rows) {
    return false;
  }
  if (rows == 0) { return true; }
  const auto in_range = [](auto number) { return number < kNumberLimit; };
  return ascending(columns.commit_request) && columns.commit_request.back() < columns.request_count() &&
         sized(columns.commit_groups, 1, kGroupBytesMax) && std::ranges::all_of(columns.commit_lease, in_range) &&
         std::ranges::all_of(columns.commit_position, in_range);
}

bool are_events(Numbers ordinals, const PublishColumns& columns) {
  return ordinals.empty() || (std::ranges::adjacent_find(ordinals, std::greater_equal{}) == ordinals.end() &&
                              ordinals.back() < columns.event_count());
}

bool takes_hold(const PublishColumns& columns) {
  return columns.take_position.size() == columns.take_event.size() && are_events(columns.take_event, columns) &&
         std::ranges::all_of(columns.take_position, [](auto position) { return position < kNumberLimit; });
}

bool producers_hold(const PublishColumns& columns) {
  const Numbers requests = columns.producer_request;
  const Numbers following = columns.following_request;
  return columns.producer_id.size() == requests.size() && columns.producer_sequence.size() == requests.size() &&
         std::ranges::adjacent_find(requests, std::greater_equal{}) == requests.end() &&
         (requests.empty() || requests.back() < columns.request_count()) &&
         std::ranges::adjacent_find(following, std::greater_equal{}) == following.end() &&
         std::ranges::includes(requests, following) &&
         std::ranges::all_of(columns.producer_id, [](auto id) { return id < kNumberLimit; }) &&
         std::ranges::all_of(columns.producer_sequence, [](auto both) { return both < kEpochLimit * kSequenceLimit; });
}

/// Each request at most once, in their order.
bool are_requests(Numbers requests, const PublishColumns& columns) {
  return std::ranges::adjacent_find(requests, std::greater_equal{}) == requests.end() &&
         (requests.empty() || requests.back() < columns.request_count());
}

bool copies_hold(const PublishColumns& columns) {
  constexpr std::uint64_t kAllTerms = PublishColumns::kStoresDuplicates | PublishColumns::kPassesQuotas;
  return columns.copy_terms.size() == columns.copy_request.size() && are_requests(columns.copy_request, columns) &&
         std::ranges::all_of(columns.copy_terms, [](auto terms) { return terms <= kAllTerms; });
}

bool principals_hold(const PublishColumns& columns) {
  return columns.principal.size() == columns.principal_request.size() &&
         are_requests(columns.principal_request, columns);
}

}  // namespace

bool is_well_formed(const EventView& event) {
  return !event.topic.empty() && event.topic.size() <= kTopicBytesMax && event.id.size() <= kIdBytesMax;
}

BrokenRule broken_rule(const PublishColumns& columns) {
  const std::size_t events = columns.event_count();
  if (events == 0) { return {"an entry has at least one event"}; }
  constexpr const char* kEndsOfBodies = "ends of bodies never fall, and the last is the size of all";
  if (!ascending(columns.body.ends)) { return {kEndsOfBodies}; }
  const auto framed_bytes = bytes_in_frames(columns.body);
  if (!framed_bytes) { return {"frames: each has bodies of its own, in the order of events, and 16 MiB hold all"}; }
  if (columns.body.plain_bytes() != *framed_bytes + columns.body.unframed.size()) { return {kEndsOfBodies}; }
  if (!digests_hold(columns.digest, events)) { return {"digests: 16 bytes or none per event, or no column"}; }
  if (!requests_hold(columns)) { return {"every request has events, and together they have all"}; }
  if (columns.topic.names.empty() || columns.topic.names.size() > events) { return {"every topic has an event"}; }
  if (!sized(columns.topic.names, 1, kTopicBytesMax)) { return {"a topic's name has 1 to 255 bytes"}; }
  if (!names_hold(columns.topic, events)) {
    return {"topics are distinct, in order of first use, one number per event"};
  }
  for (const auto* column : std::array{&columns.id, &columns.source, &columns.key}) {
    if (!optional_blob_holds(*column, events)) { return {"id, source and key: one value per event, or no column"}; }
  }
  if (!ids_hold(columns.id)) { return {"an event's id has at most 256 bytes", values::Reason::field_limit}; }
  if (columns.content_type.names.size() > events || !names_hold(columns.content_type, events)) {
    return {"content types are distinct, in order of first use, one number per event"};
  }
  if (!headers_hold(columns)) { return {"headers: one event, name and value per row, in the order of events"}; }
  if (!optional_blob_holds(columns.request_id, columns.request_end.size())) { return {"request ids: one per request"}; }
  if (!ids_hold(columns.request_id)) { return {"a request's id has at most 256 bytes", values::Reason::field_limit}; }
  if (!columns.request_number.empty() && columns.request_number.size() != columns.request_end.size()) {
    return {"request numbers: one per request, or none"};
  }
  if (!expectations_hold(columns)) { return {"expectations: one request, topic and offset below 2^62 per row"}; }
  if (!commits_hold(columns)) { return {"commits: one request, group, lease and position below 2^62 per row"}; }
  if (!takes_hold(columns)) { return {"takes: one event and position below 2^62 per row, in the order of events"}; }
  if (!are_events(columns.differing_event, columns)) { return {"events that may differ: each once, in their order"}; }
  if (!are_events(columns.placed_event, columns)) { return {"placed events: each once, in their order"}; }
  if (!producers_hold(columns)) { return {"producers: one request, id, epoch and sequence per row, each in range"}; }
  if (!copies_hold(columns)) { return {"copies: one request and known terms per row"}; }
  if (!principals_hold(columns)) { return {"principals: one request and one digest per row"}; }
  return {};
}

}  // namespace weir::wire
