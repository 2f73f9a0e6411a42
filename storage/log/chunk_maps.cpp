#include "storage/log/chunk_maps.hpp"

#include <algorithm>
#include <iterator>

#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

/// A piece ends with the record that reaches this size. Hashing it takes less than a microsecond.
constexpr std::size_t kPieceBytesMin = std::size_t{4} << 10U;

}  // namespace

void ChunkMaps::add(const ChunkView& chunk) {
  const Key key{chunk.header().segment_id, chunk.header().first_index};
  if (map_of(key, chunk.checksum()) != nullptr) { return; }
  const std::string_view body = chunk.body();
  Map map{.checksum = chunk.checksum(), .body_size = body.size()};
  std::size_t begin = 0;
  std::size_t end = 0;
  for (raft::Index index = chunk.header().first_index; index <= chunk.last_index(); index = index.next()) {
    end += record_size(record_at(body, end).data.size());
    if (end - begin < kPieceBytesMin && index < chunk.last_index()) { continue; }
    map.pieces.push_back({.last = index, .checksum = xxh3(body.substr(begin, end - begin)), .end = end});
    begin = end;
  }
  const std::scoped_lock lock(mutex_);
  if (maps_.insert_or_assign(key, std::make_shared<const Map>(std::move(map))).second) { order_.push_back(key); }
  for (; order_.size() > chunks_max_; order_.pop_front()) { maps_.erase(order_.front()); }
}

std::shared_ptr<const ChunkMaps::Map> ChunkMaps::map_of(const Key& key, std::uint64_t checksum) const {
  const std::scoped_lock lock(mutex_);
  const auto found = maps_.find(key);
  return found != maps_.end() && found->second->checksum == checksum ? found->second : nullptr;
}

std::optional<Records> ChunkMaps::find(std::uint64_t segment_id, raft::Index chunk_first, std::string_view value,
                                       raft::Index first, raft::Index last, const Load& load) const {
  if (value.size() < kChunkHeaderSize || first < chunk_first || last < first) { return std::nullopt; }
  if (load && !load(value.substr(0, kChunkHeaderSize))) { return std::nullopt; }
  const auto map = map_of({segment_id, chunk_first}, load_u64(value, 0));
  const std::string_view body = value.substr(kChunkHeaderSize);
  if (map == nullptr || body.size() < map->body_size || first > map->pieces.back().last) { return std::nullopt; }
  const auto from = std::ranges::lower_bound(map->pieces, first, {}, &Piece::last);
  const auto to = std::ranges::lower_bound(map->pieces, std::min(last, map->pieces.back().last), {}, &Piece::last);
  const Piece before = from == map->pieces.begin() ? Piece{.last = chunk_first.prev()} : *std::prev(from);
  if (2 * (to->end - before.end) > map->body_size) { return std::nullopt; }
  const std::string_view pieces = body.substr(before.end, to->end - before.end);
  if (load && !load(pieces)) { return std::nullopt; }
  std::size_t begin = before.end;
  for (auto piece = from; piece <= to; begin = piece++->end) {
    if (xxh3(body.substr(begin, piece->end - begin)) != piece->checksum) { return std::nullopt; }
  }
  return Records{.first = before.last.next(), .last = to->last, .bytes = pieces};
}

}  // namespace weir::storage
