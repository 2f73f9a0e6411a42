#include "broker/core/state/tables/ids/forever_ids.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "broker/core/state/tables/ids/concealed_id.hpp"
#include "broker/core/state/tables/topics/grow_vector.hpp"
#include "raft/check.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// Texts are stored in blocks. Their size doubles from the first to the last size.
constexpr std::size_t kTextBlockFirst = 256;
constexpr std::size_t kTextBlockLast = std::size_t{64} << 10U;

[[nodiscard]] std::uint64_t digest_of(TopicId topic, const EventId& id, const ForeverRow& row) {
  const std::uint64_t place = topic.value | (std::uint64_t{row.partition} << 32U);
  const std::array<std::uint64_t, 8> numbers{place,       row.log_index.value, row.offset.value, row.position.value,
                                             row.time_ms, row.content.high,    row.content.low,  id.source.size()};
  std::array<char, sizeof numbers> bytes;
  std::memcpy(bytes.data(), numbers.data(), sizeof numbers);
  const std::array parts{std::string_view(bytes.data(), bytes.size()), id.source, id.id};
  return xxh3(parts);
}

/// A row counts the same whether it is concealed or not.
[[nodiscard]] std::size_t counted_bytes(const EventId& id) {
  return ConcealedId::is_one(id) ? ForeverIds::bytes_of({}) + ConcealedId::size_of(id) : ForeverIds::bytes_of(id);
}

/// Either may be concealed.
[[nodiscard]] bool is_same_id(std::uint64_t hash, const EventId& one, const EventId& other) {
  if (one.id.empty() == other.id.empty()) { return one.id == other.id && one.source == other.source; }
  const auto [concealed, plain] = one.id.empty() ? std::pair(one, other) : std::pair(other, one);
  return ConcealedId(hash, plain).view().source == concealed.source;
}

}  // namespace

/// The rows of one topic. Uses linear hashing: each new row splits one home, so that the table is never moved as a
/// whole.
class ForeverIds::Table {
 public:
  [[nodiscard]] std::optional<std::size_t> number_of(std::uint64_t hash, const EventId& id) const {
    for (std::uint32_t at = first_of(hash); at != 0; at = rows_[at - 1].next) {
      if (rows_[at - 1].hash == hash && is_same_id(hash, rows_[at - 1].id(), id)) { return at - 1; }
    }
    return std::nullopt;
  }

  void conceal(std::size_t number) {
    Slot& slot = rows_[number];
    const ConcealedId concealed(slot.hash, slot.id());
    const EventId id = concealed.view();
    slot.text = keep(id);
    slot.source_size = static_cast<std::uint16_t>(id.source.size());
    slot.id_size = static_cast<std::uint16_t>(id.id.size());
  }

  void add(std::uint64_t hash, const EventId& id, const ForeverRow& row) {
    WEIR_CHECK(rows_.size() < UINT32_MAX && id.source.size() <= UINT16_MAX && id.id.size() <= UINT16_MAX);
    split();
    rows_.push_back({.row = row,
                     .text = keep(id),
                     .hash = hash,
                     .next = 0,
                     .source_size = static_cast<std::uint16_t>(id.source.size()),
                     .id_size = static_cast<std::uint16_t>(id.id.size())});
    link(static_cast<std::uint32_t>(rows_.size()));
    bytes_ += counted_bytes(id);
  }

  /// Rows are numbered in the order in which they were added.
  [[nodiscard]] EventId id(std::size_t number) const { return rows_[number].id(); }
  [[nodiscard]] const ForeverRow& row(std::size_t number) const { return rows_[number].row; }
  [[nodiscard]] std::size_t size() const { return rows_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  void add_to_digest(std::uint64_t row) { digest_ ^= row; }

 private:
  struct Slot {
    ForeverRow row;
    const char* text;    ///< source, then id
    std::uint64_t hash;  ///< half of the id's hash
    std::uint32_t next;  ///< the next row of the same home: its number plus one; 0 = none
    std::uint16_t source_size;
    std::uint16_t id_size;
    [[nodiscard]] EventId id() const { return {.source = {text, source_size}, .id = {text + source_size, id_size}}; }
  };

  [[nodiscard]] std::uint32_t first_of(std::uint64_t hash) const { return homes_.empty() ? 0 : homes_[home_of(hash)]; }

  /// Finds the home for a hash. A home that was not split in this round yet still has the rows of two.
  [[nodiscard]] std::size_t home_of(std::uint64_t hash) const {
    const std::size_t round = std::bit_floor(homes_.size());
    const std::size_t home = hash & (2 * round - 1);
    return home < homes_.size() ? home : home & (round - 1);
  }

  void split() {
    if (homes_.empty()) {
      homes_.push_back(0);
      return;
    }
    const std::size_t shared = homes_.size() - std::bit_floor(homes_.size());
    homes_.push_back(0);
    std::uint32_t at = std::exchange(homes_[shared], 0);
    while (at != 0) {
      const std::uint32_t next = rows_[at - 1].next;
      link(at);
      at = next;
    }
  }

  void link(std::uint32_t number) {
    Slot& slot = rows_[number - 1];
    slot.next = std::exchange(homes_[home_of(slot.hash)], number);
  }

  const char* keep(const EventId& id) {
    const std::size_t size = id.source.size() + id.id.size();
    if (size > text_left_) {
      text_block_ = std::clamp(2 * text_block_, kTextBlockFirst, kTextBlockLast);
      text_left_ = std::max(text_block_, size);
      texts_.push_back(std::make_unique_for_overwrite<char[]>(text_left_));
      text_end_ = texts_.back().get();
    }
    char* const text = text_end_;
    id.source.copy(text, id.source.size());
    id.id.copy(text + id.source.size(), id.id.size());
    text_end_ += size;
    text_left_ -= size;
    return text;
  }

  GrowVector<Slot> rows_;
  GrowVector<std::uint32_t> homes_;  ///< as many as rows: the number of the first row in each home, plus one; 0 = none
  std::vector<std::unique_ptr<char[]>> texts_;
  char* text_end_ = nullptr;
  std::size_t text_left_ = 0;  ///< bytes that are free after text_end_
  std::size_t text_block_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t digest_ = 0;
};

ForeverIds::ForeverIds(std::size_t bytes_max) : bytes_max_(bytes_max) {}
ForeverIds::~ForeverIds() = default;
ForeverIds::ForeverIds(ForeverIds&&) noexcept = default;
ForeverIds& ForeverIds::operator=(ForeverIds&&) noexcept = default;

std::optional<ForeverRow> ForeverIds::find(TopicId topic, storage::IdHash hash, const EventId& id) const {
  const auto table = tables_.find(topic);
  const auto number = table == tables_.end() ? std::nullopt : table->second->number_of(hash.low, id);
  return number ? std::optional(table->second->row(*number)) : std::nullopt;
}

void ForeverIds::add(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row) {
  auto& table = tables_[topic];
  if (table == nullptr) { table = std::make_unique<Table>(); }
  const std::uint64_t digest = digest_of(topic, id, row);
  table->add(hash.low, id, row);
  table->add_to_digest(digest);
  digest_ ^= digest;
  bytes_ += counted_bytes(id);
  ++size_;
}

void ForeverIds::restore(TopicId topic, storage::IdHash hash, const EventId& id, const ForeverRow& row) {
  if (ConcealedId::is_one(id)) { hash.low = ConcealedId::hash_of(id); }
  if (!find(topic, hash, id)) { add(topic, hash, id, row); }
}

bool ForeverIds::resume_concealing(std::size_t budget) {
  if (!concealing_) { return true; }
  Walk& walk = *concealing_;
  for (auto each = tables_.lower_bound(TopicId{walk.topic}); each != tables_.end(); ++each) {
    if (each->first.value != walk.topic) { walk = {.topic = each->first.value}; }
    for (Table& table = *each->second; walk.row < table.size(); ++walk.row, --budget) {
      if (budget == 0) { return false; }
      const std::uint64_t before = digest_of(each->first, table.id(walk.row), table.row(walk.row));
      table.conceal(walk.row);
      const std::uint64_t difference = before ^ digest_of(each->first, table.id(walk.row), table.row(walk.row));
      table.add_to_digest(difference);
      digest_ ^= difference;
    }
  }
  concealing_.reset();
  return true;
}

void ForeverIds::clear(TopicId topic) {
  if (!tables_.contains(topic)) { return; }
  const auto table = std::move(tables_.extract(topic).mapped());
  digest_ ^= table->digest();
  bytes_ -= table->bytes();
  size_ -= table->size();
}

bool ForeverIds::visit(Walk& walk, std::size_t bytes, const Visit& found) const {
  std::size_t met = 0;
  for (auto each = tables_.lower_bound(TopicId{walk.topic}); each != tables_.end(); ++each) {
    if (each->first.value != walk.topic) { walk = {.topic = each->first.value}; }
    for (const auto& table = each->second; walk.row < table->size(); ++walk.row) {
      if (met >= bytes) { return false; }
      const EventId id = table->id(walk.row);
      found(each->first, id, table->row(walk.row));
      met += counted_bytes(id);
    }
  }
  return true;
}

}  // namespace weir::broker
