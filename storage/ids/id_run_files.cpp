#include "storage/ids/id_run_files.hpp"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>

#include "raft/check.hpp"
#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/file.hpp"
#include "storage/folder.hpp"
#include "storage/ids/id_buckets.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kSuffix = ".wid";
constexpr std::size_t kDigits = 20;
/// The fewest ids in a run, if there are as many. They take 40 MiB while the run is made.
constexpr std::size_t kIdsOfRun = std::size_t{1} << 20U;

struct Range {
  raft::Index first;
  raft::Index last;
};

std::optional<raft::Index> index_in(std::string_view digits) {
  std::uint64_t number = 0;
  const auto [end, code] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return code == std::errc() && end == digits.data() + digits.size() ? std::optional(raft::Index{number})
                                                                     : std::nullopt;
}

std::optional<Range> range_of(std::string_view name, std::string_view chain) {
  if (name.size() != chain.size() + 2 * (1 + kDigits) + kSuffix.size() || !name.starts_with(chain) ||
      !name.ends_with(kSuffix)) {
    return std::nullopt;
  }
  const auto first = index_in(name.substr(chain.size() + 1, kDigits));
  const auto last = index_in(name.substr(chain.size() + kDigits + 2, kDigits));
  return first && last ? std::optional(Range{*first, *last}) : std::nullopt;
}

/// Of the runs that begin with the same entry, the longest comes first: the others were merged into it.
std::expected<std::vector<Range>, Error> ranges_in(const std::string& generation, std::string_view chain) {
  std::vector<Range> ranges;
  std::error_code code;
  for (fs::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    if (const auto range = range_of(it->path().filename().string(), chain)) { ranges.push_back(*range); }
  }
  if (code) { return failure_code(generation, "list the folder", code); }
  std::ranges::sort(ranges, [](const Range& one, const Range& other) {
    return one.first != other.first ? one.first < other.first : one.last > other.last;
  });
  return ranges;
}

/// Removes the files whose names begin like this.
void remove_begun(const std::string& generation, const std::string& begun) {
  std::error_code code;
  for (fs::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    if (it->path().filename().string().starts_with(begun)) { static_cast<void>(unlink(it->path().c_str())); }
  }
}

/// Runs up to this size share a class, so a merged one is written again with the next small ones. Each further class
/// would add filters to every look-up. A full pack has fewer keys, and four have more.
constexpr std::uint64_t kSmallRunIds = std::uint64_t{1} << 18U;

/// Runs of about the same size have the same number.
unsigned size_class(std::uint64_t size) {
  unsigned number = 0;
  for (; size > kSmallRunIds; size /= IdRunFiles::kFanIn) { ++number; }
  return number;
}

/// The first of the runs to merge into one; the end if there are none.
IdRuns::const_iterator first_to_merge(const IdRuns& runs) {
  const auto class_of = [](const auto& run) { return size_class(run->size()); };
  std::set<unsigned, std::greater<>> classes;
  for (const auto& run : runs) { classes.insert(class_of(run)); }
  for (const unsigned size : classes) {
    const auto begin =
        std::find_if(runs.rbegin(), runs.rend(), [&](const auto& run) { return class_of(run) > size; }).base();
    if (std::ranges::count(begin, runs.end(), size, class_of) >= IdRunFiles::kFanIn) { return begin; }
  }
  return runs.end();
}

}  // namespace

std::string IdRunFiles::path_of(raft::Index first, raft::Index last) const {
  return generation_ + "/" + id_run_file_name(first, last, chain_);
}

std::expected<std::shared_ptr<IdRunFiles>, Error> IdRunFiles::find(const std::string& generation,
                                                                   raft::Index first_needed, raft::Index last_covered,
                                                                   std::string_view chain) {
  auto files = std::make_shared<IdRunFiles>(generation, chain);
  remove_begun(generation, fs::path(files->begun_).filename().string());
  const auto ranges = ranges_in(generation, chain);
  if (!ranges) { return std::unexpected(ranges.error()); }
  bool is_chain = true;
  for (const Range& range : *ranges) {
    const std::string path = files->path_of(range.first, range.last);
    const bool follows = files->runs_.empty() ? range.first <= std::max(first_needed, raft::Index{1})
                                              : files->covered().next() == range.first;
    is_chain = is_chain && range.last <= last_covered;
    std::expected<std::shared_ptr<const IdRun>, Error> run = nullptr;
    if (is_chain && follows) { run = open_id_run(path); }
    if (!run && run.error().code != Errc::damaged && run.error().code != Errc::version) {
      return std::unexpected(run.error());
    }
    const bool is_its_name = run && *run && (*run)->first_index() == range.first && (*run)->last_index() == range.last;
    if (is_its_name) {
      files->runs_.push_back(*std::move(run));
      continue;
    }
    // The run is damaged, part of the one before, or after a gap. Removed runs are made again.
    if (range.first > files->covered()) { is_chain = false; }
    if (unlink(path.c_str()) != 0) { return failure_errno(path, "remove what cannot be used"); }
  }
  return files;
}

IdRuns IdRunFiles::runs() const {
  const std::scoped_lock lock(mutex_);
  return runs_;
}

raft::Index IdRunFiles::covered() const {
  const std::scoped_lock lock(mutex_);
  return runs_.empty() ? raft::Index{} : runs_.back()->last_index();
}

void IdRunFiles::publish(IdRuns runs) {
  const std::scoped_lock lock(mutex_);
  runs_.swap(runs);
}

std::expected<std::shared_ptr<const IdRun>, Error> IdRunFiles::put_in_place(const std::string& written,
                                                                            raft::Index first, raft::Index last) {
  const std::string path = path_of(first, last);
  if (std::rename(written.c_str(), path.c_str()) != 0) { return failure_errno(path, "put in place"); }
  const auto synced = sync_folder(generation_);
  auto run = synced ? open_id_run(path) : std::unexpected(synced.error());
  // Its ids go into another run, which may have another name.
  if (!run) { static_cast<void>(unlink(path.c_str())); }
  return run;
}

std::expected<void, Error> IdRunFiles::take_ids(const CheckpointFiles& checkpoints, raft::Index up_to,
                                                const IdsOf& ids_of, raft::Index first_needed) {
  const std::scoped_lock lock(taking_mutex_);
  forget_before(first_needed);
  forget_damaged();
  std::vector<KeyedPlace> ids;
  for (const CheckpointRecord& record : checkpoints.records()) {
    if (record.index <= covered() || record.index > up_to) { continue; }
    const auto checkpoint = checkpoints.read(record.index);
    // Another thread drops the front of the log, and with it the checkpoints that cover nothing else.
    if (!checkpoint && !checkpoints.has(record.index)) { continue; }
    if (!checkpoint) { return std::unexpected(checkpoint.error()); }
    if (auto read = ids_of(*checkpoint, ids); !read) {
      return std::unexpected(Error{Errc::version, checkpoints.path_of(record.index) + ": " + read.error()});
    }
    if (ids.size() < kIdsOfRun && record.index != up_to) { continue; }
    if (auto added = add(record.index, IdBuckets(ids), first_needed); !added) { return added; }
    ids.clear();
  }
  merge(first_needed);
  return {};
}

std::expected<void, Error> IdRunFiles::add(raft::Index last, const IdBuckets& ids, raft::Index first_needed) {
  if (auto added = append(last, write_id_run(begun_, covered().next(), last, ids)); !added) { return added; }
  if (runs().size() >= kRunsMax) { merge(first_needed); }
  return {};
}

std::expected<void, Error> IdRunFiles::add_merged(raft::Index last, const IdRuns& parts) {
  return append(last, merge_id_runs(begun_, covered().next(), last, parts, raft::Index{}));
}

std::expected<void, Error> IdRunFiles::append(raft::Index last, std::expected<void, Error> written) {
  if (!written) {
    static_cast<void>(unlink(begun_.c_str()));
    merges_.clear();  // their files may be in the way
    return written;
  }
  auto run = put_in_place(begun_, covered().next(), last);
  if (!run) { return std::unexpected(std::move(run.error())); }
  IdRuns more = runs();
  more.push_back(*std::move(run));
  publish(std::move(more));
  return {};
}

IdRunFiles::Merge::~Merge() {
  static_cast<void>(unlink(path.c_str()));
}

void IdRunFiles::merge(raft::Index first_needed) {
  const IdRuns all = runs();
  if (all.empty()) { return; }
  const std::uint64_t ids = std::max(merge_step_ids_, std::uint64_t{kFanIn} * all.back()->size());
  for (auto each = merges_.begin(); each != merges_.end();) {
    each = go_on(*each, ids, first_needed) == Merging::goes_on ? std::next(each) : merges_.erase(each);
  }
  while (Merge* const next = next_merge()) {
    const Merging merging = go_on(*next, ids, first_needed);
    if (merging != Merging::goes_on) { merges_.pop_back(); }
    if (merging == Merging::failed) { return; }
  }
}

IdRunFiles::Merge* IdRunFiles::next_merge() {
  IdRuns parts = runs();
  if (!merges_.empty()) {
    const raft::Index taken = merges_.back().parts.back()->last_index();
    std::erase_if(parts, [taken](const auto& run) { return run->last_index() <= taken; });
  }
  parts.erase(parts.cbegin(), first_to_merge(parts));
  if (parts.empty()) { return nullptr; }
  std::string path = begun_ + "-" + digits_of(parts.front()->first_index());
  return &merges_.emplace_back(std::move(parts), std::move(path));
}

IdRunFiles::Merging IdRunFiles::go_on(Merge& merge, std::uint64_t ids, raft::Index first_needed) {
  const raft::Index first = merge.parts.front()->first_index();
  const raft::Index last = merge.parts.back()->last_index();
  if (!merge.step) {
    auto begun = begin_merge(merge.path, first, last, merge.parts, first_needed);
    if (!begun) { return Merging::failed; }
    merge.step = *std::move(begun);
  }
  const auto is_complete = merge.step(ids);
  if (!is_complete || !*is_complete) { return is_complete ? Merging::goes_on : Merging::failed; }
  auto run = put_in_place(merge.path, first, last);
  if (!run) { return Merging::failed; }
  WEIR_CHECK((*run)->first_index() == first && (*run)->last_index() == last, (*run)->first_index(),
             (*run)->last_index());
  IdRuns all = runs();
  const auto parts = std::ranges::search(all, merge.parts);
  WEIR_CHECK(!parts.empty(), first, last);
  parts.front() = *std::move(run);
  all.erase(std::next(parts.begin()), parts.end());
  publish(std::move(all));
  // Look-ups that are under way have these files open.
  for (const auto& part : merge.parts) {
    static_cast<void>(unlink(path_of(part->first_index(), part->last_index()).c_str()));
  }
  return Merging::complete;
}

void IdRunFiles::forget_before(raft::Index index) {
  const IdRuns all = runs();
  const auto needed = std::ranges::find_if(all, [index](const auto& run) { return run->last_index() >= index; });
  keep({needed, all.end()});
}

void IdRunFiles::try_forget_before(raft::Index index) {
  if (const std::unique_lock lock(taking_mutex_, std::try_to_lock); lock) { forget_before(index); }
}

void IdRunFiles::forget_behind(raft::Index index) {
  const IdRuns all = runs();
  keep({all.begin(), std::ranges::find_if(all, [index](const auto& run) { return run->last_index() > index; })});
}

void IdRunFiles::forget_damaged() {
  const IdRuns all = runs();
  keep({all.begin(), std::ranges::find_if(all, [](const auto& run) { return run->is_damaged(); })});
}

std::expected<void, Error> IdRunFiles::clear() {
  keep({});
  return sync_folder(generation_);
}

void IdRunFiles::keep(IdRuns kept) {
  const IdRuns all = runs();
  if (kept.size() == all.size()) { return; }
  merges_.remove_if([&kept](const Merge& merge) { return std::ranges::search(kept, merge.parts).empty(); });
  publish(kept);
  for (const auto& run : all) {
    if (std::ranges::find(kept, run) == kept.end()) {
      static_cast<void>(unlink(path_of(run->first_index(), run->last_index()).c_str()));
    }
  }
}

}  // namespace weir::storage
