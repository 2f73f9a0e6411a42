#include "broker/core/history/shelf/open_pack.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// What an event takes in a block besides its body.
constexpr std::uint64_t kRowBytesGuess = 32;

[[nodiscard]] std::unexpected<PackError> missed(WantedBlocks wanted) {
  return std::unexpected(PackError{.error = {storage::Errc::evicted, "the events are in the object " + wanted.key},
                                   .wanted = std::make_shared<const WantedBlocks>(std::move(wanted))});
}

}  // namespace

storage::Error other_content() {
  return {storage::Errc::damaged, "the file has another content than was built"};
}

PackResult<OpenPack> OpenPack::open(const BuiltPack& pack, DecodedBlocks* shared) {
  auto reader = open_built(pack);
  if (!reader) { return std::unexpected(std::move(reader.error())); }
  auto directory = reader->directory();
  if (!directory) { return failed_in(pack.file, std::move(directory.error())); }
  return OpenPack(pack.file, *std::move(reader), *std::move(directory), shared);
}

PackResult<storage::packs::PackReader> open_built(const BuiltPack& pack) {
  auto reader = storage::open_pack(pack.file);
  if (!reader) { return failed_in(pack.file, std::move(reader.error())); }
  if (reader->trailer().content_digest() != pack.facts.content_digest) { return failed_in(pack.file, other_content()); }
  return *std::move(reader);
}

PackResult<DecodedBlocks::Directory> OpenPack::directory_block(std::size_t number) const {
  const storage::packs::BlockHandle& handle = directory_.handle(number);
  if (shared_ != nullptr) {
    if (const auto* const known = shared_->find<DecodedBlocks::Directory>(file_->number(), handle)) { return *known; }
  }
  auto rows = directory_.block(number);
  if (!rows) { return failed_in(file_, std::move(rows.error())); }
  auto block = std::make_shared<const Slices>(*std::move(rows));
  if (shared_ != nullptr) { shared_->offer(file_->number(), handle, block); }
  return block;
}

template <class Wanted>
PackResult<void> OpenPack::add_slices(std::string_view name, Name kind, Wanted wanted, Slices& found) const {
  const auto is_named = [name, kind](const Slice& slice) {
    if (kind == Name::prefix) { return slice.topic.starts_with(name); }
    return (kind == Name::topic ? values::whole_topic(slice.topic) : slice.topic) == name;
  };
  for (std::size_t number = directory_.block_from(name); number < directory_.block_count(); ++number) {
    const auto read = directory_block(number);
    if (!read) { return std::unexpected(read.error()); }
    const DecodedBlocks::Directory& block = *read;
    const std::size_t before = found.rows.size();
    auto slice = std::ranges::lower_bound(block->rows, name, {}, &Slice::topic);
    for (; slice != block->rows.end() && is_named(*slice); ++slice) {
      if (wanted(slice->topic)) { found.rows.push_back(*slice); }
    }
    if (found.rows.size() > before) { found.blocks.push_back(block->blocks.front()); }
    if (slice != block->rows.end()) { break; }
  }
  return {};
}

PackResult<OpenPack::Slices> OpenPack::slices(const Selector& selector) const {
  Slices found;
  for (auto pattern = selector.patterns.begin(); pattern != selector.patterns.end(); ++pattern) {
    const auto is_wanted = [&selector, pattern](std::string_view topic) {
      const auto matches = [topic](const Pattern& one) { return one.matches(topic); };
      return matches(*pattern) && values::whole_topic(topic) != selector.except &&
             std::none_of(selector.patterns.begin(), pattern, matches);
    };
    const Name named = pattern->is_partition() ? Name::partition : Name::topic;
    auto added = add_slices(pattern->prefix(), pattern->is_topic() ? named : Name::prefix, is_wanted, found);
    if (!added) { return std::unexpected(std::move(added.error())); }
  }
  return found;
}

PackResult<OpenPack::Slices> OpenPack::slices_of(std::string_view topic) const {
  Slices found;
  auto added = add_slices(topic, Name::partition, [](std::string_view) { return true; }, found);
  return added ? PackResult<Slices>(std::move(found)) : std::unexpected(std::move(added.error()));
}

PackResult<OpenPack::Slices> OpenPack::all_slices() const {
  Slices found;
  auto added = add_slices({}, Name::prefix, [](std::string_view) { return true; }, found);
  return added ? PackResult<Slices>(std::move(found)) : std::unexpected(std::move(added.error()));
}

WantedBlocks OpenPack::blocks_of(std::span<const Slice> slices) const {
  WantedBlocks wanted{.pack = file_->number(), .key = eviction()->key, .file = file_->fetched(), .blocks = {}};
  for (const Slice& slice : slices) {
    if (wanted.blocks.empty() || wanted.blocks.back() != slice.block) { wanted.blocks.push_back(slice.block); }
  }
  std::ranges::sort(wanted.blocks, {}, &storage::packs::BlockHandle::place);
  wanted.blocks.erase(std::ranges::unique(wanted.blocks).begin(), wanted.blocks.end());
  return wanted;
}

PackResult<void> OpenPack::need(std::span<const Slice> slices) {
  if (!eviction()) { return {}; }
  WantedBlocks wanted = blocks_of(slices);
  for (const storage::packs::BlockHandle& block : wanted.blocks) {
    auto& held = needed_[block.place];
    if (held == nullptr) { held = wanted.file->find(block.place); }
    if (held == nullptr) { return missed(std::move(wanted)); }
  }
  return {};
}

PackResult<raft::Bytes> OpenPack::event_block(const Slice& slice) {
  if (shared_ != nullptr) {
    if (const auto* const known = shared_->find<raft::Bytes>(file_->number(), slice.block)) { return *known; }
  }
  if (auto needed = need({&slice, 1}); !needed) { return std::unexpected(std::move(needed.error())); }
  auto stored = eviction() ? std::string() : reader_.stored_event_block(slice.block);
  if (!stored) { return failed_in(file_, std::move(stored.error())); }
  auto block = reader_.decompress_events(slice, eviction() ? *needed_.at(slice.block.place) : *stored);
  if (!block) { return failed_in(file_, std::move(block.error())); }
  decompressed_bytes_ += block->size();
  // The readers of a topic that fills its blocks share windows.
  const bool has_others = 2 * (slice.body_bytes + slice.count * kRowBytesGuess) < slice.block.raw_size;
  if (shared_ != nullptr && has_others) { shared_->offer(file_->number(), slice.block, *block); }
  return *std::move(block);
}

PackResult<std::span<const OpenPack::Event>> OpenPack::events(const Slice& slice) {
  if (handle_ != slice.block) {
    auto block = event_block(slice);
    if (!block) { return std::unexpected(std::move(block.error())); }
    block_ = storage::packs::EventRows(*std::move(block), slice.id_block.raw_size);
    handle_ = slice.block;
  }
  auto events = storage::packs::events_in(block_, slice);
  if (!events) { return failed_in(file_, std::move(events.error())); }
  return *events;
}

}  // namespace weir::broker
