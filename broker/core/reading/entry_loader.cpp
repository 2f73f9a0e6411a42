#include "broker/core/reading/entry_loader.hpp"

#include <memory>
#include <ranges>

namespace weir::broker {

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
  DecodedEntryPtr first;
  std::size_t bytes = 0;
  for (const auto& entry : *entries | std::views::reverse) {
    bytes += entry.data.size();
    auto decoded = decode_verified(entry);
    if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
    first = *std::move(decoded);
    // There may be many hollow entries, and nobody looks for more than the one that was asked for.
    if (first->command != raft::Command::hollow || first->index == index) { cache_.put(first); }
  }
  pace_.fetched(bytes);
  if (first->command == raft::Command::hollow && state_.retains(index)) {
    return std::unexpected(unexpectedly_hollow(index));
  }
  return first;
}

}  // namespace weir::broker
