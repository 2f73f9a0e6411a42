// The blocks of packs that were decompressed last, for readers that each want a small part of the same ones. A block is
// known by its checksum, so the cache holds no file. Its owner bounds it. One thread at a time, never the core strand.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <variant>

#include "storage/packs/pack_reader.hpp"

namespace weir::broker {

class DecodedBlocks {
 public:
  /// A block of a directory, with its rows.
  using Directory = std::shared_ptr<const storage::packs::Rows<storage::packs::Slice>>;
  using Block = std::variant<std::monostate, Directory, raft::Bytes>;

  /// Null if there is no such block. Valid until the next change.
  template <class Kind>
  [[nodiscard]] const Kind* find(std::uint64_t pack, const storage::packs::BlockHandle& handle) {
    const auto found = places_.find({pack, handle.place, handle.checksum});
    if (found == places_.end()) { return nullptr; }
    blocks_.splice(blocks_.begin(), blocks_, found->second);
    return std::get_if<Kind>(&found->second->block);
  }

  /// Keeps a block from its second offer on. A lone reader would fill the cache with blocks that nobody else wants.
  void offer(std::uint64_t pack, const storage::packs::BlockHandle& handle, Block block) {
    const Key key{pack, handle.place, handle.checksum};
    const auto seen = places_.find(key);
    if (seen == places_.end()) {
      blocks_.push_front({.key = key, .block = {}, .bytes = kOverheadBytes});
      places_.emplace(key, blocks_.begin());
      bytes_ += kOverheadBytes;
      return;
    }
    const auto* const directory = std::get_if<Directory>(&block);
    const auto* const events = std::get_if<raft::Bytes>(&block);
    const std::size_t rows = directory == nullptr ? 0 : (*directory)->rows.capacity();
    const std::size_t raw_size = events == nullptr ? handle.raw_size : events->size();
    const std::size_t bytes = kOverheadBytes + raw_size + rows * sizeof(storage::packs::Slice);
    Kept& kept = *seen->second;
    kept.block = std::move(block);
    bytes_ += bytes - std::exchange(kept.bytes, bytes);
  }

  /// Requires bytes() > 0.
  void drop_oldest() {
    bytes_ -= blocks_.back().bytes;
    places_.erase(blocks_.back().key);
    blocks_.pop_back();
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Key {
    std::uint64_t pack = 0;
    std::uint64_t place = 0;
    std::uint64_t checksum = 0;
    friend std::strong_ordering operator<=>(const Key&, const Key&) = default;
  };
  struct Kept {
    Key key;
    Block block;  ///< empty after one offer
    std::size_t bytes = 0;
  };
  static constexpr std::size_t kOverheadBytes = 256;

  std::list<Kept> blocks_;  ///< most recently used first
  std::map<Key, std::list<Kept>::iterator> places_;
  std::size_t bytes_ = 0;
};

}  // namespace weir::broker
