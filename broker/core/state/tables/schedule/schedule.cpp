#include "broker/core/state/tables/schedule/schedule.hpp"

#include <algorithm>

#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kSavedRowBytesMin = 7 * 8 + 4 + 4 + 2;
constexpr std::size_t kCancellationBytes = 4 + 8;
/// Bits in the saved size of the payload.
constexpr std::uint32_t kKeyFollows = 1U << 31U;
constexpr std::uint32_t kIsTimed = 1U << 30U;

void save_scheduled(ImageWriter& image, const Schedule::Row& row) {
  const auto& [position, event] = row;
  for (const std::uint64_t each : {position.value, event.due_ms, event.number.value, event.offset.value,
                                   event.stored_ms, event.content.high, event.content.low}) {
    image.number(each);
  }
  image.number(event.topic);
  const bool has_key = event.key != wire::Hash128{};
  image.number(event.payload_bytes | (has_key ? kKeyFollows : 0) | (event.is_timed ? kIsTimed : 0));
  image.sized_text(event.name);
  if (!has_key) { return; }
  image.number(event.key.high);
  image.number(event.key.low);
}

[[nodiscard]] std::string mebibytes(std::uint64_t bytes) {
  return std::to_string(bytes >> 20U) + " MiB";
}

}  // namespace

std::string Schedule::name_of(const EventId& id) {
  std::string name;
  name.reserve(sizeof(std::uint16_t) + id.source.size() + id.id.size());
  little_endian::append(name, static_cast<std::uint16_t>(id.source.size()));
  name.append(id.source).append(id.id);
  return name;
}

EventId Schedule::id_in(std::string_view name) {
  const std::size_t source_size = little_endian::take<std::uint16_t>(name);
  return {.source = name.substr(0, source_size), .id = name.substr(std::min(source_size, name.size()))};
}

ScheduleBytes Schedule::bytes_of(const ScheduledEvent& event) {
  const std::size_t id_bytes = event.name.empty() ? 0 : event.name.size() - sizeof(std::uint16_t);
  return {.memory = kRowBytes + id_bytes + (event.key == wire::Hash128{} ? 0 : kKeyBytes),
          .payload = event.payload_bytes};
}

bool Schedule::is_cancelled(const Row& row) const {
  return cancelled_ != 0 && row.first <= shares_.at(row.second.topic).cancelled_to;
}

const Schedule::Row* Schedule::find(Position position) const {
  const auto row = rows_.find(position);
  return row == rows_.end() || is_cancelled(*row) ? nullptr : &*row;
}

const Schedule::Row* Schedule::find(TopicId topic, const EventId& id) const {
  if (!shares_.contains(static_cast<std::uint32_t>(topic.value))) { return nullptr; }
  const std::string name = name_of(id);
  const std::uint64_t hash = xxh3(name, topic.value);
  for (auto place = ids_.lower_bound({hash, Position{}}); place != ids_.end() && place->first == hash; ++place) {
    const Row* const row = find(place->second);
    if (row != nullptr && row->second.topic == topic.value && row->second.name == name) { return row; }
  }
  return nullptr;
}

const Schedule::Row* Schedule::find(wire::Hash128 key) const {
  auto place = keys_.upper_bound({key, Position{kNumberLimit}});
  if (place == keys_.begin() || (--place)->first.first != key) { return nullptr; }
  return is_cancelled(*place->second) ? nullptr : place->second;
}

Schedule::Rows::const_iterator Schedule::next_of(TopicId topic, Position after) const {
  const auto share = shares_.find(static_cast<std::uint32_t>(topic.value));
  const auto next = share == shares_.end() ? std::nullopt : share->second.positions.first_after(after);
  return next ? rows_.find(*next) : rows_.end();
}

std::size_t Schedule::count_of(TopicId topic) const {
  const auto share = shares_.find(static_cast<std::uint32_t>(topic.value));
  return share == shares_.end() ? 0 : share->second.rows - share->second.cancelled;
}

std::uint64_t Schedule::payload_of(TopicId topic) const {
  const auto share = shares_.find(static_cast<std::uint32_t>(topic.value));
  return share == shares_.end() ? 0 : share->second.payload;
}

std::optional<wire::Refused> Schedule::refuse(ScheduleBytes more) const {
  const bool lacks_memory = bytes_.memory + more.memory > bytes_max_.memory;
  if (!lacks_memory && bytes_.payload + more.payload <= bytes_max_.payload) { return std::nullopt; }
  const std::string limit = lacks_memory ? mebibytes(bytes_max_.memory) + " of memory that they may take"
                                         : mebibytes(bytes_max_.payload) + " that their payloads may have";
  wire::Refused refused = wire::refusal(
      wire::RefusalKind::quota, std::to_string(rows_.size()) + " delayed events are waiting, and fill the " + limit +
                                    "; nothing was scheduled: wait until some are due, cancel some by their ids, "
                                    "or remove their topic");
  refused.names_no_event = true;
  return refused;
}

void Schedule::add(Position position, ScheduledEvent event) {
  saving_.before_adding(position);
  const Row& row = *rows_.emplace_hint(rows_.end(), position, std::move(event));
  const ScheduledEvent& added = row.second;
  queue_.emplace(std::pair(added.due_ms, added.number), &row);
  if (!added.is_timed) { untimed_.emplace(std::pair(added.due_ms, added.number), &row); }
  if (!added.name.empty()) { ids_.emplace(xxh3(added.name, added.topic), position); }
  if (added.key != wire::Hash128{}) { keys_.emplace(std::pair(added.key, added.number), &row); }
  Share& share = shares_[added.topic];
  ++share.rows;
  share.positions.insert(position);
  share.payload += position > share.cancelled_to ? added.payload_bytes : 0;
  bytes_.memory += bytes_of(added).memory;
  bytes_.payload += added.payload_bytes;
  ImageWriter saved;
  save_scheduled(saved, row);
  totals_.add(saved.content());
}

ScheduledEvent Schedule::take(Position position) {
  ScheduledEvent event = take_to_move(position);
  ended_.push_back({.due_ms = event.due_ms, .number = event.number, .topic = event.topic});
  return event;
}

ScheduledEvent Schedule::take_to_move(Position position) {
  const auto row = rows_.find(position);
  WEIR_CHECK(row != rows_.end(), position);
  const ScheduledEvent& event = row->second;
  ImageWriter saved;
  save_scheduled(saved, *row);
  saving_.before_change(position, [&saved](ImageWriter& image) { image.text(saved.content()); });
  saving_.removed(position);
  totals_.take_out(saved.content());
  bytes_.memory -= bytes_of(event).memory;
  bytes_.payload -= event.payload_bytes;
  Share& share = shares_.at(event.topic);
  if (is_cancelled(*row)) {
    --cancelled_;
    --share.cancelled;
  } else {
    share.payload -= event.payload_bytes;
  }
  share.positions.erase(position);
  if (--share.rows == 0) { shares_.erase(event.topic); }
  if (!event.name.empty()) { ids_.erase({xxh3(event.name, event.topic), position}); }
  keys_.erase({event.key, event.number});
  queue_.erase({event.due_ms, event.number});
  untimed_.erase({event.due_ms, event.number});
  return std::move(rows_.extract(row).mapped());
}

void Schedule::cancel(TopicId topic, Position last) {
  const auto found = shares_.find(static_cast<std::uint32_t>(topic.value));
  if (found == shares_.end()) { return; }
  Share& share = found->second;
  cancelled_ += share.rows - std::exchange(share.cancelled, share.rows);
  share.cancelled_to = last;
  share.payload = 0;
}

void Schedule::drop_cancelled(std::size_t looks) {
  auto row = cancelled_ == 0 ? rows_.end() : rows_.lower_bound(next_to_drop_);
  for (; looks > 0 && cancelled_ > 0; --looks) {
    if (row == rows_.end()) { row = rows_.begin(); }
    const Row& seen = *row++;
    next_to_drop_ = seen.first.next();
    if (is_cancelled(seen)) { take(seen.first); }
  }
  if (cancelled_ == 0) { next_to_drop_ = {}; }
}

// --- checkpoints

std::string Schedule::cancellations() const {
  ImageWriter topics;
  std::uint32_t count = 0;
  for (auto share = shares_.begin(); cancelled_ != 0 && share != shares_.end(); ++share) {
    if (share->second.cancelled == 0) { continue; }
    topics.number(share->first);
    topics.number(share->second.cancelled_to.value);
    ++count;
  }
  std::string saved;
  little_endian::append(saved, next_to_drop_.value);
  little_endian::append(saved, count);
  saved += topics.content();
  return saved;
}

std::size_t Schedule::saved_bytes() const {
  return totals_.bytes() + (std::min(cancelled_, shares_.size()) * kCancellationBytes) + 8 + 4 + 4;
}

void Schedule::save(ImageWriter& image) const {
  image.text(cancellations());
  image.number(static_cast<std::uint32_t>(rows_.size()));
  for (const Row& row : rows_) { save_scheduled(image, row); }
}

bool Schedule::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return saving_.go_on(rows_, looks, image, [](ImageWriter& to, const Row& row) {
    save_scheduled(to, row);
    return std::size_t{1};
  });
}

bool Schedule::restore(ImageReader& image, std::size_t topic_count) {
  next_to_drop_ = Position{image.u64()};
  for (std::uint32_t left = image.count(kCancellationBytes); left > 0; --left) {
    Share& share = shares_[image.u32()];
    share.cancelled_to = Position{image.u64()};
  }
  for (std::uint32_t left = image.count(kSavedRowBytesMin); left > 0; --left) {
    Position position;
    ScheduledEvent event;
    for (std::uint64_t* const each : {&position.value, &event.due_ms, &event.number.value, &event.offset.value,
                                      &event.stored_ms, &event.content.high, &event.content.low}) {
      *each = image.u64();
    }
    event.topic = image.u32();
    event.payload_bytes = image.u32();
    event.name = image.text(image.u16());
    if ((event.payload_bytes & kKeyFollows) != 0) { event.key = {.high = image.u64(), .low = image.u64()}; }
    event.is_timed = (event.payload_bytes & kIsTimed) != 0;
    event.payload_bytes &= ~(kKeyFollows | kIsTimed);
    const bool is_next = rows_.empty() || rows_.rbegin()->first < position;
    if (!is_next || event.topic >= topic_count || event.name.size() == 1) { return false; }
    if (Share& share = shares_[event.topic]; position <= share.cancelled_to) {
      ++share.cancelled;
      ++cancelled_;
    }
    add(position, std::move(event));
  }
  return queue_.size() == rows_.size();
}

}  // namespace weir::broker
