#include "broker/core/state/tables/topics/event_index.hpp"

#include <algorithm>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

// Numbers of rows and topics have 32 bits.
constexpr std::size_t kRowsMax = ~std::uint32_t{0};
constexpr std::uint64_t kTopicsMax = ~std::uint32_t{0};
// As many parts as one entry may have. Copying them takes a millisecond at most.
constexpr std::size_t kPartsAtOnce = std::size_t{1} << 16U;
// A row gets a ByteMark if it ends so far from the last one. One for each row would make small rows a third larger.
constexpr std::uint64_t kBytesPerMark = std::uint64_t{64} << 10U;

}  // namespace

const TopicPart* EntryRow::part_of(TopicId topic) const {
  const auto part = std::ranges::lower_bound(topics, topic, {}, &TopicPart::topic);
  return part != topics.end() && part->topic == topic ? &*part : nullptr;
}

std::string_view EventIndex::defect_of(const EntryRow& row) const {
  const std::uint64_t position = row.first_position.value;
  const bool goes_on_there =
      position == added_to_ + 1 || (rows_.empty() && position > added_to_ && position <= last_position_ + 1);
  if (!goes_on_there) { return "position"; }
  if (!rows_.empty() && row.log_index.value <= rows_.back().log_index) { return "log_index"; }
  if (!rows_.empty() && row.time_ms < rows_.back().time_ms) { return "time_ms"; }
  std::uint64_t count = 0;
  for (const TopicPart& part : row.topics) {
    if (part.topic.value >= kTopicsMax || part.count == 0) { return "topic"; }
    if (!goes_on(part)) { return "offset"; }
    if (part.last >= row.stored_count || part.last + 1 < part.count) { return "last"; }
    count += part.count;
  }
  if (row.stored_count == 0 || count != row.stored_count) { return "stored_count"; }
  return rows_.count() < kRowsMax ? "" : "row count";
}

/// Whether the part begins where the topic's last one ended. The first old part only has to end by the topic's end.
bool EventIndex::goes_on(const TopicPart& part) const {
  const Topic* known = topic(part.topic);
  const std::uint64_t offset = part.first_offset.value;
  if (known != nullptr && !known->parts.empty()) { return offset == known->added_to; }
  const std::uint64_t next = next_offset(part.topic).value;
  return offset == next || offset + part.count <= next;
}

void EventIndex::add(const EntryRow& row) {
  const std::string_view defect = defect_of(row);
  WEIR_CHECK(defect.empty(), defect, row.log_index, row.first_position, row.time_ms, last_position_, added_to_);

  const auto number = static_cast<std::uint32_t>(rows_.size());
  Row compact{row.log_index.value, row.first_position.value, row.time_ms, kSeveralTopics, 0};
  if (row.topics.size() == 1) {
    compact.topic = static_cast<std::uint32_t>(row.topics.front().topic.value);
    compact.part = add_part(row.topics.front());
  } else {
    compact.part = static_cast<std::uint32_t>(several_.size());
    several_.push_back({static_cast<std::uint32_t>(row.topics.size()), 0, 0});
    std::vector<TopicPart> sorted;
    if (!std::ranges::is_sorted(row.topics, {}, &TopicPart::topic)) {
      sorted = row.topics;
      std::ranges::sort(sorted, {}, &TopicPart::topic);
    }
    for (const TopicPart& part : sorted.empty() ? row.topics : sorted) {
      several_.push_back({static_cast<std::uint32_t>(part.topic.value), add_part(part), part.last});
    }
  }
  if (!row.skipped.empty()) {
    skipped_runs_.push_back({number, static_cast<std::uint32_t>(row.skipped.size()), skipped_.size()});
  }
  for (const std::uint32_t ordinal : row.skipped) { skipped_.push_back(ordinal); }
  rows_.push_back(compact);
  const std::uint64_t bytes_before = body_bytes_;
  for (const TopicPart& part : row.topics) { body_bytes_ += part.bytes; }
  if (byte_marks_.empty() || body_bytes_ - byte_marks_.back().bytes_before >= kBytesPerMark) {
    byte_marks_.push_back({row.log_index.value, bytes_before});
  }
  added_to_ = row.first_position.value + row.stored_count - 1;
  last_position_ = std::max(last_position_, added_to_);
}

std::uint64_t EventIndex::body_bytes_after(raft::Index index) const {
  const std::size_t mark =
      byte_marks_.first_where([index](const ByteMark& each) { return each.log_index > index.value; });
  return mark == byte_marks_.size() ? 0 : body_bytes_ - byte_marks_[mark].bytes_before;
}

void EventIndex::resume(Position last_position) {
  WEIR_CHECK(rows_.empty() && last_position_ == 0);
  last_position_ = last_position.value;
}

void EventIndex::resume_forgotten(const TopicPart& part) {
  if (topic(part.topic) != nullptr) { return; }
  with_parts(part.topic).next_offset = part.first_offset.value;
  forget(part.topic);
}

bool EventIndex::is_whole() const {
  for (auto id = topics_.first_from({}); id; id = topics_.first_from(id->next())) {
    if (const Topic& each = *topics_[*id]; !each.parts.empty() && each.added_to != each.next_offset) { return false; }
  }
  return rows_.empty() || added_to_ == last_position_;
}

void EventIndex::forget(TopicId id) {
  idle_.erase(id);
  if (topic(id) == nullptr) { return; }
  topics_[id]->is_forgotten = true;
  ++forgotten_count_;
}

void EventIndex::drop_before(raft::Index index, std::size_t rows_max, std::size_t parts_max) {
  const std::size_t first = rows_.first();
  const std::size_t end = std::min(rows_.size(), first + rows_max);
  std::size_t number = first;
  for (std::size_t parts = 0; number < end && rows_[number].log_index < index.value && parts < parts_max; ++number) {
    parts += part_count(number);
    drop_parts(rows_[number]);
  }
  rows_.drop_before(number);
  byte_marks_.drop_before(
      byte_marks_.first_where([index](const ByteMark& each) { return each.log_index >= index.value; }));
  const std::size_t run =
      skipped_runs_.first_where([&](const SkippedRun& skipped) { return widen(skipped.row, first) >= number; });
  if (run == skipped_runs_.first()) { return; }
  skipped_.drop_before(run < skipped_runs_.size() ? skipped_runs_[run].first : skipped_.size());
  skipped_runs_.drop_before(run);
}

void EventIndex::drop_parts(const Row& row) {
  const auto drop = [this](PartRef ref) {
    const TopicId id{ref.topic};
    Topic& topic = *topics_[id];
    const std::size_t behind = widen(ref.part, topic.parts.first()) + 1;
    if (topic.kept_from < behind) {
      topic.kept_bytes -= topic.parts[behind - 1].bytes;
      keep_from(topic, behind);
    }
    topic.parts.drop_before(behind);
    if (!topic.parts.empty()) { return; }
    forgotten_count_ -= topic.is_forgotten ? 1 : 0;
    if (!topic.is_forgotten) { idle_.set(id, topic.next_offset); }
    topics_.erase(id);
  };
  if (row.topic != kSeveralTopics) {
    drop({row.topic, row.part, 0});
    return;
  }
  const std::size_t list = list_of(row);
  const std::size_t end = list + 1 + several_[list].topic;
  for (std::size_t entry = list + 1; entry < end; ++entry) { drop(several_[entry]); }
  several_.drop_before(end);
}

std::optional<raft::Index> EventIndex::first_index() const {
  return rows_.empty() ? std::nullopt : std::optional(raft::Index{rows_[rows_.first()].log_index});
}

std::optional<raft::Index> EventIndex::first_kept() const {
  return kept_rows_.empty() ? std::nullopt : std::optional(raft::Index{rows_[kept_rows_.begin()->first].log_index});
}

/// The only function that changes which part of a topic is its oldest kept one.
void EventIndex::keep_from(Topic& topic, std::size_t part) {
  if (topic.kept_from < topic.parts.size()) {
    const auto before = kept_rows_.find(row_of(topic.parts[topic.kept_from]));
    if (--before->second == 0) { kept_rows_.erase(before); }
  }
  topic.kept_from = part;
  if (part < topic.parts.size()) { ++kept_rows_[row_of(topic.parts[part])]; }
}

EventIndex::Topic& EventIndex::with_parts(TopicId id) {
  if (const auto& known = topics_[id]) { return *known; }
  topics_.set(id, std::make_unique<Topic>(Topic{.parts = {}, .next_offset = idle_.erase(id)}));
  return *topics_[id];
}

void EventIndex::make_room(TopicId id) {
  with_parts(id).parts.make_room();
}

std::uint32_t EventIndex::add_part(const TopicPart& part) {
  Topic& topic = with_parts(part.topic);
  const std::uint64_t offset = part.first_offset.value;
  topic.parts.push_back({static_cast<std::uint32_t>(offset >> 32U), static_cast<std::uint32_t>(offset),
                         static_cast<std::uint32_t>(rows_.size()), part.bytes});
  if (topic.kept_from + 1 == topic.parts.size()) { ++kept_rows_[rows_.size()]; }
  topic.kept_bytes += part.bytes;
  topic.added_to = offset + part.count;
  topic.next_offset = std::max(topic.next_offset, topic.added_to);
  return static_cast<std::uint32_t>(topic.parts.size() - 1);
}

Position EventIndex::last_position() const {
  return Position{last_position_};
}

std::size_t EventIndex::row_count() const {
  return rows_.count();
}

const EventIndex::Topic* EventIndex::topic(TopicId id) const {
  return topics_[id].get();
}

Offset EventIndex::next_offset(TopicId id) const {
  const Topic* found = topic(id);
  return Offset{found == nullptr ? idle_[id] : found->next_offset};
}

std::uint64_t EventIndex::part_end(const Topic& topic, std::size_t part) {
  return part + 1 == topic.parts.size() ? topic.next_offset : topic.parts[part + 1].first_offset();
}

std::uint64_t EventIndex::kept_bytes(TopicId id) const {
  const Topic* found = topic(id);
  return found == nullptr ? 0 : found->kept_bytes;
}

Offset EventIndex::first_offset_within(TopicId id, std::uint64_t bytes) const {
  constexpr std::size_t kPartsPassed = 4096;
  const Topic* found = topic(id);
  if (found == nullptr) { return next_offset(id); }
  std::uint64_t left = found->kept_bytes;
  std::size_t part = std::max(found->kept_from, found->parts.first());
  const std::size_t end = std::min(found->parts.size(), part + kPartsPassed);
  for (; part < end && left > bytes; ++part) { left -= found->parts[part].bytes; }
  return Offset{part < found->parts.size() ? found->parts[part].first_offset() : found->next_offset};
}

std::size_t EventIndex::part_from(const Topic& topic, Offset offset) {
  if (offset.value >= topic.next_offset) { return topic.parts.size(); }
  const std::size_t after =
      topic.parts.first_where([&](const Part& part) { return part.first_offset() > offset.value; });
  return after == topic.parts.first() ? after : after - 1;
}

std::uint64_t EventIndex::bytes_from(TopicId id, Offset first_offset) const {
  const Topic* found = topic(id);
  if (found == nullptr) { return 0; }
  const GrowVector<Part>& parts = found->parts;
  const std::size_t kept = std::max(part_from(*found, first_offset), found->kept_from);
  const auto bytes_of = [&parts](std::size_t from, std::size_t to) {
    std::uint64_t bytes = 0;
    for (std::size_t part = from; part < to; ++part) { bytes += parts[part].bytes; }
    return bytes;
  };
  const bool most_go = kept - found->kept_from > parts.size() - kept;
  return most_go ? bytes_of(kept, parts.size()) : found->kept_bytes - bytes_of(found->kept_from, kept);
}

void EventIndex::raise_floor(TopicId id, Offset first_offset) {
  if (!topics_[id]) { return; }
  Topic& topic = *topics_[id];
  const std::size_t kept = part_from(topic, first_offset);
  if (kept <= topic.kept_from) { return; }
  topic.kept_bytes = bytes_from(id, first_offset);
  keep_from(topic, kept);
}

std::optional<PlacedPart> EventIndex::part_at(TopicId id, Offset offset) const {
  const Topic* found = topic(id);
  if (found == nullptr || offset.value >= found->next_offset) { return std::nullopt; }
  const std::size_t after =
      found->parts.first_where([&](const Part& part) { return part.first_offset() > offset.value; });
  if (after == found->parts.first()) { return std::nullopt; }
  return placed(id, after - 1);
}

std::optional<PlacedPart> EventIndex::next_part(TopicId id, Position after) const {
  const Topic* found = topic(id);
  if (found == nullptr) { return std::nullopt; }
  const std::size_t from = row_at(after.next());
  const std::size_t part = std::max(
      found->kept_from, found->parts.first_where([&](const Part& candidate) { return row_of(candidate) >= from; }));
  return part < found->parts.size() ? std::optional(placed(id, part)) : std::nullopt;
}

PlacedPart EventIndex::placed(TopicId id, std::size_t part) const {
  const std::size_t number = row_of(topics_[id]->parts[part]);
  const Row& row = rows_[number];
  const auto topic = static_cast<std::uint32_t>(id.value);
  return {raft::Index{row.log_index}, Position{row.first_position}, row.time_ms,
          topic_part({topic, static_cast<std::uint32_t>(part), last_in(number, topic)}), row.topic != kSeveralTopics};
}

const EventIndex::PartRef& EventIndex::ref_in(const Row& row, std::uint32_t topic) const {
  std::size_t low = list_of(row) + 1;
  for (std::size_t high = low + several_[low - 1].topic; low + 1 < high;) {
    const std::size_t middle = low + (high - low) / 2;
    (several_[middle].topic <= topic ? low : high) = middle;
  }
  return several_[low];
}

std::uint32_t EventIndex::last_in(std::size_t number, std::uint32_t topic) const {
  const Row& row = rows_[number];
  return row.topic != kSeveralTopics
             ? static_cast<std::uint32_t>(first_position(number + 1).value - row.first_position - 1)
             : ref_in(row, topic).last;
}

std::optional<PlacedPart> EventIndex::part_in(raft::Index log_index, TopicId id) const {
  const std::size_t number = row_in(log_index);
  if (number == rows_.size()) { return std::nullopt; }
  const Row& row = rows_[number];
  const PartRef ref =
      row.topic != kSeveralTopics ? PartRef{row.topic, row.part, 0} : ref_in(row, static_cast<std::uint32_t>(id.value));
  if (ref.topic != id.value) { return std::nullopt; }
  return placed(id, widen(ref.part, topics_[id]->parts.first()));
}

Position EventIndex::first_position(std::size_t row) const {
  return Position{row < rows_.size() ? rows_[row].first_position : last_position_ + 1};
}

std::size_t EventIndex::part_count(std::size_t row) const {
  return rows_[row].topic != kSeveralTopics ? 1 : several_[list_of(rows_[row])].topic;
}

TopicId EventIndex::topic_of(std::size_t row, std::size_t part) const {
  const Row& compact = rows_[row];
  return TopicId{compact.topic != kSeveralTopics ? compact.topic : several_[list_of(compact) + 1 + part].topic};
}

TopicPart EventIndex::part_of(std::size_t row, std::size_t part) const {
  const Row& compact = rows_[row];
  return compact.topic != kSeveralTopics ? topic_part({compact.topic, compact.part, last_in(row, compact.topic)})
                                         : topic_part(several_[list_of(compact) + 1 + part]);
}

TopicPart EventIndex::topic_part(PartRef ref) const {
  const Topic& topic = *topics_[TopicId{ref.topic}];
  const std::size_t part = widen(ref.part, topic.parts.first());
  const std::uint64_t first = topic.parts[part].first_offset();
  return {TopicId{ref.topic}, Offset{first}, static_cast<std::uint32_t>(part_end(topic, part) - first),
          topic.parts[part].bytes, ref.last};
}

// The number of the row that holds `position`, or of the oldest if that one was dropped; rows_.size() beyond the last.
std::size_t EventIndex::row_at(Position position) const {
  if (position.value > last_position_) { return rows_.size(); }
  const std::size_t after = rows_.first_where([&](const Row& row) { return row.first_position > position.value; });
  return after == rows_.first() ? after : after - 1;
}

std::optional<EntryRow> EventIndex::row(std::size_t number) const {
  if (number >= rows_.size()) { return std::nullopt; }
  EntryRow row = head(number);
  const std::size_t parts = part_count(number);
  row.topics.reserve(parts);
  for (std::size_t part = 0; part < parts; ++part) { row.topics.push_back(part_of(number, part)); }
  return row;
}

EntryRow EventIndex::head(std::size_t number) const {
  const Row& compact = rows_[number];
  EntryRow row;
  row.log_index = raft::Index{compact.log_index};
  row.first_position = Position{compact.first_position};
  row.stored_count = static_cast<std::uint32_t>(first_position(number + 1).value - compact.first_position);
  row.time_ms = compact.time_ms;
  const auto row_with = [this](const SkippedRun& run) { return widen(run.row, rows_.first()); };
  const std::size_t run =
      skipped_runs_.first_where([&](const SkippedRun& skipped) { return row_with(skipped) >= number; });
  if (run < skipped_runs_.size() && row_with(skipped_runs_[run]) == number) {
    for (std::uint32_t k = 0; k < skipped_runs_[run].count; ++k) {
      row.skipped.push_back(skipped_[skipped_runs_[run].first + k]);
    }
  }
  return row;
}

std::optional<EntryRow> EventIndex::find_head(Position position) const {
  const std::size_t number = row_at(position);
  if (number == rows_.size() || rows_[number].first_position > position.value) { return std::nullopt; }
  return head(number);
}

std::optional<EntryRow> EventIndex::find(Position position) const {
  const std::size_t number = row_at(position);
  if (number == rows_.size() || rows_[number].first_position > position.value) { return std::nullopt; }
  return row(number);
}

std::optional<raft::Index> EventIndex::index_of(Position position) const {
  const std::size_t number = row_at(position);
  if (number == rows_.size() || rows_[number].first_position > position.value) { return std::nullopt; }
  return raft::Index{rows_[number].log_index};
}

std::optional<EntryRow> EventIndex::find(raft::Index log_index) const {
  return row(row_in(log_index));
}

std::size_t EventIndex::row_in(raft::Index log_index) const {
  const std::size_t number = rows_.first_where([&](const Row& row) { return row.log_index >= log_index.value; });
  return number < rows_.size() && rows_[number].log_index == log_index.value ? number : rows_.size();
}

std::optional<std::uint64_t> EventIndex::time_of(raft::Index log_index) const {
  const std::size_t number = row_in(log_index);
  return number < rows_.size() ? std::optional(rows_[number].time_ms) : std::nullopt;
}

std::vector<EntryRow> EventIndex::rows(raft::Index first, raft::Index end, std::size_t rows_max) const {
  std::vector<EntryRow> found;
  std::size_t number = rows_.first_where([&](const Row& row) { return row.log_index >= first.value; });
  std::size_t parts = 0;
  for (; number < rows_.size() && rows_[number].log_index < end.value && found.size() < rows_max; ++number) {
    parts += part_count(number);
    if (parts > kPartsAtOnce && !found.empty()) { break; }
    found.push_back(*row(number));
  }
  return found;
}

Position EventIndex::position_before(raft::Index index) const {
  const std::size_t number = rows_.first_where([&](const Row& row) { return row.log_index >= index.value; });
  return Position{number < rows_.size() ? rows_[number].first_position - 1 : last_position_};
}

Position EventIndex::first_at(std::uint64_t time_ms) const {
  const std::size_t number = rows_.first_where([&](const Row& row) { return row.time_ms >= time_ms; });
  return Position{number < rows_.size() ? rows_[number].first_position : last_position_ + 1};
}

}  // namespace weir::broker
