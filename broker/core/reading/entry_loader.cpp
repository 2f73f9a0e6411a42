#include "broker/core/reading/entry_loader.hpp"

#include <memory>
#include <ranges>

namespace weir::broker {
namespace {

/// The disk counts frames as they are stored. What they add to one range must not push all else out of the cache.
constexpr std::size_t kExpandedBytesMax = 4 * kFetchBytes;

/// The first entries, at least one.
[[nodiscard]] std::expected<std::vector<DecodedEntryPtr>, storage::Error> decode_fetched(
    const std::vector<raft::Entry>& entries) {
  std::vector<DecodedEntryPtr> all;
  std::size_t expanded = 0;
  for (std::size_t number = 0; number < entries.size() && expanded < kExpandedBytesMax; ++number) {
    auto decoded = decode_verified(entries[number]);
    if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
    expanded += (*decoded)->memory_bytes() - (*decoded)->stored_bytes();
    all.push_back(*std::move(decoded));
  }
  return all;
}

}  // namespace

void EntryLoader::fetch(FetchPlan plan, Done done) {
  if (plan.is_small_rest) { return load_ranges(plan.ranges, std::move(done)); }
  pace_.ask([this, token = scope_.token(), ranges = std::move(plan.ranges), done = std::move(done)]() mutable {
    token.is_cancelled() ? done(std::unexpected(ReadError::stopping)) : load_ranges(ranges, std::move(done));
  });
}

void EntryLoader::load_ranges(const std::vector<LogRange>& ranges, Done done) {
  struct Loading {
    std::vector<RangeRead> reads;
    std::size_t left = 0;
    Done done;
  };
  const auto loading = std::make_shared<Loading>(
      Loading{.reads = std::vector<RangeRead>(ranges.size()), .left = ranges.size(), .done = std::move(done)});
  for (std::size_t number = 0; number < ranges.size(); ++number) {
    const LogRange& range = ranges[number];
    disk_.read(range.first, range.last, range.bytes_max,
               [this, token = scope_.token(), loading, number, first = range.first](Entries entries) {
                 loading->reads[number] = {.first = first, .entries = std::move(entries)};
                 if (--loading->left > 0) { return; }
                 if (token.is_cancelled()) { return loading->done(std::unexpected(ReadError::stopping)); }
                 loading->done(cache_all(loading->reads));
               });
  }
}

/// Goes backwards, so that the entry that is needed first is the last to leave the cache.
std::expected<DecodedEntryPtr, ReadError> EntryLoader::cache_all(const std::vector<RangeRead>& reads) {
  DecodedEntryPtr first;
  for (const RangeRead& read : reads | std::views::reverse) {
    auto cached = cache_range(read);
    if (!cached) {
      damaged_(cached.error());
      return std::unexpected(ReadError::damaged);
    }
    first = *std::move(cached);
  }
  return first;
}

std::expected<DecodedEntryPtr, storage::Error> EntryLoader::cache_range(const RangeRead& read) {
  const auto& [index, entries] = read;
  if (!entries && entries.error().code == storage::Errc::gone && index < state_.first_needed()) { return nullptr; }
  if (!entries || entries->empty()) { return std::unexpected(entries ? missing_entry(index) : entries.error()); }
  const auto decoded = decode_fetched(*entries);
  if (!decoded) { return std::unexpected(decoded.error()); }
  std::size_t bytes = 0;
  for (const DecodedEntryPtr& entry : *decoded | std::views::reverse) {
    bytes += entry->data_bytes;
    // There may be many hollow entries, and nobody looks for more than the one that was asked for.
    if (entry->command != raft::Command::hollow || entry->index == index) { cache_.put(entry); }
  }
  const DecodedEntryPtr& first = decoded->front();
  pace_.fetched(bytes);
  if (first->command == raft::Command::hollow && state_.retains(index)) {
    return std::unexpected(unexpectedly_hollow(index));
  }
  return first;
}

}  // namespace weir::broker
