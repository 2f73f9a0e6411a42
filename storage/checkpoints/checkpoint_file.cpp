#include "storage/checkpoints/checkpoint_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <system_error>

#include "raft/check.hpp"
#include "storage/file.hpp"
#include "storage/folder.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kHeadSize = 96;
constexpr std::string_view kPrefix = "checkpoint-";
constexpr std::string_view kSuffix = ".wck";
constexpr const char* kBegunName = "checkpoint.new";

/// Stripping a state copies the delta. That pays if the state has this size, and is this part of the file at least.
constexpr std::uint64_t kStrippedBytesMin = std::uint64_t{16} << 10U;
constexpr std::uint64_t kStrippedPartMin = 8;
/// How many states one call strips. A save adds one file, so a backlog shrinks, and no save waits for all of it.
constexpr int kStrippedAtOnce = 8;

constexpr const char* kCheckpointWayOut =
    "; the node must not run without it: move the whole data folder away and start again, the node then joins as a "
    "new member and copies from its peers (a cluster of one: restore a backup)";

struct Head {
  CheckpointRecord record;
  raft::Entry config;  ///< without its data
  std::uint64_t config_bytes = 0;
  std::uint64_t delta_bytes = 0;
  std::uint64_t body_checksum = 0;
};

std::string encode_head(const Head& head) {
  std::string out(kHeadSize, '\0');
  store(out.data() + 16, head.record.index.value);
  store(out.data() + 24, head.record.term.value);
  store(out.data() + 32, head.record.previous.value);
  store(out.data() + 40, head.config.index.value);
  store(out.data() + 48, head.config.term.value);
  store(out.data() + 56, head.config.checksum);
  store(out.data() + 64, head.config_bytes);
  store(out.data() + 72, head.record.state_bytes);
  store(out.data() + 80, head.delta_bytes);
  store(out.data() + 88, head.body_checksum);
  seal(out, Magic::checkpoint);
  return out;
}

std::expected<Head, Error> decode_head(std::string_view bytes) {
  if (auto ok = check_prefix(bytes, Magic::checkpoint, kHeadSize, "the checkpoint's head"); !ok) {
    return std::unexpected(std::move(ok.error()));
  }
  Head head;
  head.record.index = raft::Index{load_u64(bytes, 16)};
  head.record.term = raft::Term{load_u64(bytes, 24)};
  head.record.previous = raft::Index{load_u64(bytes, 32)};
  head.config.index = raft::Index{load_u64(bytes, 40)};
  head.config.term = raft::Term{load_u64(bytes, 48)};
  head.config.command = raft::Command::config;
  head.config.checksum = load_u64(bytes, 56);
  head.config_bytes = load_u64(bytes, 64);
  head.record.state_bytes = load_u64(bytes, 72);
  head.delta_bytes = load_u64(bytes, 80);
  head.body_checksum = load_u64(bytes, 88);
  return head;
}

std::unexpected<Error> in_checkpoint(const std::string& path, Error error) {
  return in_file(path, std::move(error), kCheckpointWayOut);
}

/// Reads the head, and checks that the file has the size that the head says.
std::expected<Head, Error> read_head(const File& file) {
  const auto size = file.size();
  if (!size) { return std::unexpected(size.error()); }
  std::array<char, kHeadSize> bytes{};
  if (auto read = file.read_at(0, bytes); !read) { return in_checkpoint(file.path(), std::move(read.error())); }
  auto head = decode_head({bytes.data(), bytes.size()});
  if (!head) { return in_checkpoint(file.path(), std::move(head.error())); }
  // Each size is compared with the file's before they are added up, so the sum cannot wrap.
  const bool fits = head->config_bytes <= *size && head->record.state_bytes <= *size && head->delta_bytes <= *size &&
                    kHeadSize + head->config_bytes + head->record.state_bytes + head->delta_bytes == *size;
  if (!fits) { return in_checkpoint(file.path(), {Errc::damaged, "does not have the size that its head says"}); }
  head->record.file_bytes = *size;
  return head;
}

/// The checksum of each of config, state and delta is seeded with the one before.
std::uint64_t checksum_of_body(std::string_view config, std::string_view state, std::span<const raft::Bytes> delta) {
  Xxh3 whole(xxh3(state, xxh3(config)));
  for (const raft::Bytes& part : delta) { whole.add(part.view()); }
  return whole.value();
}

std::uint64_t size_of(std::span<const raft::Bytes> parts) {
  std::uint64_t size = 0;
  for (const raft::Bytes& part : parts) { size += part.size(); }
  return size;
}

std::expected<void, Error> write_begun(const std::string& path, const Checkpoint& checkpoint, const Head& head) {
  auto file = File::open(path, O_WRONLY | O_CREAT | O_TRUNC, "create the file");
  if (!file) { return std::unexpected(std::move(file.error())); }
  std::vector<raft::Bytes> parts{raft::Bytes::own(encode_head(head)), checkpoint.config.data, checkpoint.state};
  parts.insert(parts.end(), checkpoint.delta.begin(), checkpoint.delta.end());
  std::uint64_t offset = 0;
  for (const raft::Bytes& part : parts) {
    if (auto written = file->write_in_pieces(offset, part.view()); !written) { return written; }
    offset += part.size();
  }
  return file->sync();
}

std::optional<raft::Index> index_of_name(std::string_view name) {
  constexpr std::size_t kDigits = 20;
  if (!name.starts_with(kPrefix) || !name.ends_with(kSuffix)) { return std::nullopt; }
  name = name.substr(kPrefix.size(), name.size() - kPrefix.size() - kSuffix.size());
  if (name.size() != kDigits || !std::ranges::all_of(name, [](char c) { return c >= '0' && c <= '9'; })) {
    return std::nullopt;
  }
  return raft::Index{std::stoull(std::string(name))};
}

std::expected<CheckpointRecord, Error> read_record(const std::string& path, raft::Index index) {
  auto file = File::open(path, O_RDONLY);
  if (!file) { return std::unexpected(std::move(file.error())); }
  auto head = read_head(*file);
  if (!head) { return std::unexpected(std::move(head.error())); }
  if (head->record.index != index) {
    return in_checkpoint(path, {Errc::damaged, "covers another entry than its name says"});
  }
  return head->record;
}

/// Follows the checkpoints back from the newest, as far as they are needed; returns the oldest first. A file that is
/// skipped belongs to a save that failed after the rename, so that the next save continued an older checkpoint. If such
/// a file is the newest, it counts: it was flushed before the rename, and what it covers was durable before.
std::expected<std::vector<CheckpointRecord>, Error> follow(const std::string& generation,
                                                           const std::vector<raft::Index>& indexes,
                                                           raft::Index first_index, raft::Index active_first) {
  const auto path_of = [&generation](raft::Index index) { return generation + "/" + checkpoint_file_name(index); };
  std::vector<CheckpointRecord> records;
  raft::Index next = indexes.empty() ? raft::Index{} : indexes.back();
  while (next != raft::Index{}) {
    if (!std::ranges::binary_search(indexes, next)) {
      if (next < first_index) { break; }
      return in_checkpoint(
          path_of(records.back().index),
          {Errc::damaged, "continues the checkpoint of entry " + std::to_string(next.value) + ", which is missing"});
    }
    auto record = read_record(path_of(next), next);
    if (!record) { return std::unexpected(std::move(record.error())); }
    if (record->previous >= next) {
      return in_checkpoint(path_of(next), {Errc::damaged, "claims to continue a later checkpoint"});
    }
    records.push_back(*record);
    next = record->previous;
    // Of the checkpoints that end before the log begins, only the newest can be needed: to be sent.
    if (next < first_index && record->index < active_first) { break; }
  }
  std::ranges::reverse(records);
  return records;
}

}  // namespace

raft::Index sendable_index(const std::vector<CheckpointRecord>& checkpoints, raft::Index active_first) {
  const auto after = std::ranges::lower_bound(checkpoints, active_first, {}, &CheckpointRecord::index);
  return after == checkpoints.begin() ? raft::Index{} : std::prev(after)->index;
}

std::string checkpoint_file_name(raft::Index index) {
  return std::string(kPrefix) + digits_of(index) + std::string(kSuffix);
}

std::expected<std::vector<raft::Index>, Error> checkpoints_in(const std::string& generation) {
  std::vector<raft::Index> indexes;
  std::error_code code;
  for (fs::directory_iterator it(generation, code), end; !code && it != end; it.increment(code)) {
    if (const auto index = index_of_name(it->path().filename().string())) { indexes.push_back(*index); }
  }
  if (code) { return failure_code(generation, "list the folder", code); }
  std::ranges::sort(indexes);
  return indexes;
}

std::expected<Checkpoint, Error> read_checkpoint(const std::string& path) {
  auto file = File::open(path, O_RDONLY);
  if (!file) { return std::unexpected(std::move(file.error())); }
  auto head = read_head(*file);
  if (!head) { return std::unexpected(std::move(head.error())); }
  // A start reads gigabytes of deltas. So the buffer is neither filled with zeros before nor copied afterwards.
  const std::uint64_t size = head->record.file_bytes - kHeadSize;
  const std::shared_ptr<char[]> buffer = std::make_shared_for_overwrite<char[]>(size);
  if (auto read = file->read_at(kHeadSize, {buffer.get(), size}); !read) {
    return in_checkpoint(path, std::move(read.error()));
  }
  const raft::Bytes body(buffer, {buffer.get(), size});
  const raft::Bytes state = body.slice(head->config_bytes, head->record.state_bytes);
  std::vector<raft::Bytes> delta{body.slice(head->config_bytes + head->record.state_bytes, head->delta_bytes)};
  // The CONFIG entry may be kept for long, and must not keep the rest.
  head->config.data = raft::Bytes::copy_of(body.slice(0, head->config_bytes).view());
  if (checksum_of_body(head->config.data.view(), state.view(), delta) != head->body_checksum) {
    return in_checkpoint(path, {Errc::damaged, "does not match its checksum"});
  }
  return Checkpoint{.index = head->record.index,
                    .term = head->record.term,
                    .config = std::move(head->config),
                    .state = state,
                    .delta = std::move(delta)};
}

std::expected<std::vector<CheckpointRecord>, Error> CheckpointFiles::find(const std::string& generation,
                                                                          raft::Index first_index,
                                                                          raft::Index active_first) {
  static_cast<void>(unlink((generation + "/" + kBegunName).c_str()));
  const auto indexes = checkpoints_in(generation);
  if (!indexes) { return std::unexpected(indexes.error()); }
  auto records = follow(generation, *indexes, first_index, active_first);
  if (!records) { return records; }
  const raft::Index needed = std::min(sendable_index(*records, active_first), first_index);
  std::erase_if(*records, [needed](const CheckpointRecord& record) { return record.index < needed; });
  const raft::Index sendable = sendable_index(*records, active_first);
  for (const CheckpointRecord& record : *records) {
    if (record.index < sendable || record.state_bytes > 0) { continue; }
    return in_checkpoint(generation + "/" + checkpoint_file_name(record.index),
                         {Errc::damaged, "has no state, so newer checkpoints are missing"});
  }
  for (const raft::Index index : *indexes) {
    if (std::ranges::binary_search(*records, index, {}, &CheckpointRecord::index)) { continue; }
    const std::string path = generation + "/" + checkpoint_file_name(index);
    if (unlink(path.c_str()) != 0) { return failure_errno(path, "remove what an earlier start left"); }
  }
  return records;
}

CheckpointFiles::CheckpointFiles(std::string generation, std::vector<CheckpointRecord> records)
    : generation_(std::move(generation)), records_(std::move(records)) {
  for (CheckpointRecord& record : records_) { record.file = std::make_shared<SharedFile>(path_of(record.index)); }
}

std::vector<CheckpointRecord> CheckpointFiles::records() const {
  const std::scoped_lock lock(mutex_);
  return records_;
}

bool CheckpointFiles::has(raft::Index index) const {
  const std::scoped_lock lock(mutex_);
  return std::ranges::binary_search(records_, index, {}, &CheckpointRecord::index);
}

raft::Index CheckpointFiles::sendable(raft::Index active_first) const {
  const std::scoped_lock lock(mutex_);
  return sendable_index(records_, active_first);
}

std::expected<CheckpointRecord, Error> CheckpointFiles::write(const Checkpoint& checkpoint,
                                                              raft::Index previous) const {
  Head head{
      .record = {.index = checkpoint.index,
                 .term = checkpoint.term,
                 .previous = previous,
                 .state_bytes = checkpoint.state.size()},
      .config = checkpoint.config,
      .config_bytes = checkpoint.config.data.size(),
      .delta_bytes = size_of(checkpoint.delta),
      .body_checksum = checksum_of_body(checkpoint.config.data.view(), checkpoint.state.view(), checkpoint.delta)};
  head.record.file_bytes = kHeadSize + head.config_bytes + head.record.state_bytes + head.delta_bytes;
  const std::string begun = generation_ + "/" + kBegunName;
  const std::string path = path_of(checkpoint.index);
  if (auto written = write_begun(begun, checkpoint, head); !written) {
    static_cast<void>(unlink(begun.c_str()));
    return std::unexpected(std::move(written.error()));
  }
  if (std::rename(begun.c_str(), path.c_str()) != 0) { return failure_errno(path, "put in place"); }
  return head.record;
}

std::expected<void, Error> CheckpointFiles::save(const Checkpoint& checkpoint) {
  WEIR_CHECK(!checkpoint.state.empty(), checkpoint.index);
  const auto known = records();
  const raft::Index previous = known.empty() ? raft::Index{} : known.back().index;
  WEIR_CHECK(previous < checkpoint.index, previous, checkpoint.index);
  auto record = write(checkpoint, previous);
  if (!record) { return std::unexpected(std::move(record.error())); }
  auto synced = sync_folder(generation_);
  record->file = std::make_shared<SharedFile>(path_of(checkpoint.index));
  const std::scoped_lock lock(mutex_);
  std::erase_if(skipped_, [&](const CheckpointRecord& each) { return each.index == checkpoint.index; });
  (synced ? records_ : skipped_).push_back(*std::move(record));
  return synced;
}

std::vector<CheckpointRecord> CheckpointFiles::with_old_state(raft::Index active_first) const {
  std::vector<CheckpointRecord> old = records();
  const raft::Index sendable = sendable_index(old, active_first);
  std::erase_if(old, [sendable](const auto& record) { return record.index >= sendable || record.state_bytes == 0; });
  return old;
}

// The checkpoint before the one that can be sent keeps its state too: it takes over if the newest file is lost.
void CheckpointFiles::strip_states(raft::Index after, raft::Index active_first) {
  const std::vector<CheckpointRecord> known = records();
  const raft::Index first_kept = sendable_index(known, sendable_index(known, active_first));
  int left = kStrippedAtOnce;
  for (const CheckpointRecord& record : known) {
    if (record.index >= first_kept || left == 0) { return; }
    const bool pays = record.state_bytes >= std::max(kStrippedBytesMin, record.file_bytes / kStrippedPartMin);
    if (record.index <= after || !pays) { continue; }
    --left;
    // The next call tries again, and the scrub reports damage.
    [[maybe_unused]] const auto stripped = strip_state(record);
  }
}

// The old file is verified as it is read, so damaged bytes never get a fresh checksum. `record` keeps it from being
// unlinked before the rename, if it is forgotten meanwhile.
std::expected<void, Error> CheckpointFiles::strip_state(const CheckpointRecord& record) {
  WEIR_CHECK(record.index < records().back().index, record.index);
  auto checkpoint = read_checkpoint(record.file->path());
  if (!checkpoint) { return std::unexpected(std::move(checkpoint.error())); }
  checkpoint->state = {};
  const auto stripped = write(*checkpoint, record.previous);
  if (!stripped) { return std::unexpected(stripped.error()); }
  {
    const std::scoped_lock lock(mutex_);
    const auto kept = std::ranges::lower_bound(records_, record.index, {}, &CheckpointRecord::index);
    if (kept != records_.end() && kept->index == record.index) {
      kept->file_bytes = stripped->file_bytes;
      kept->state_bytes = 0;
    }
  }
  return sync_folder(generation_);
}

std::expected<Checkpoint, Error> CheckpointFiles::read(raft::Index index) const {
  if (!has(index)) {
    return std::unexpected(
        Error{Errc::gone, "the checkpoint of entry " + std::to_string(index.value) + " is not kept"});
  }
  return read_checkpoint(path_of(index));
}

std::vector<CheckpointRecord> CheckpointFiles::forget(raft::Index first_index, raft::Index active_first) {
  const std::scoped_lock lock(mutex_);
  const raft::Index needed = std::min(sendable_index(records_, active_first), first_index);
  const auto kept = std::ranges::lower_bound(records_, needed, {}, &CheckpointRecord::index);
  std::vector<CheckpointRecord> forgotten(records_.begin(), kept);
  records_.erase(records_.begin(), kept);
  WEIR_CHECK(forgotten.empty() ||
                 (forgotten.back().index < first_index && sendable_index(records_, active_first) != raft::Index{}),
             first_index, active_first);
  const auto is_passed = [this](const CheckpointRecord& record) {
    return !records_.empty() && record.index < records_.back().index;
  };
  std::ranges::copy_if(skipped_, std::back_inserter(forgotten), is_passed);
  std::erase_if(skipped_, is_passed);
  return forgotten;
}

}  // namespace weir::storage
