#include "tests/sim/sim_snapshot.hpp"

#include <algorithm>
#include <utility>

#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kNumberBytes = 8;

void put(std::string& out, std::uint64_t number) {
  little_endian::append(out, number);
}

void put(std::string& out, const raft::Bytes& bytes) {
  put(out, bytes.size());
  out.append(bytes.view());
}

void put(std::string& out, const raft::Entry& entry) {
  put(out, entry.index.value);
  put(out, entry.term.value);
  put(out, static_cast<std::uint64_t>(entry.command));
  put(out, entry.checksum);
  put(out, entry.data);
}

/// Reads only what encode() wrote: the checksum is verified first.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}

  std::uint64_t number() { return little_endian::take<std::uint64_t>(bytes_); }
  raft::Bytes bytes() {
    const std::uint64_t size = number();
    auto bytes = raft::Bytes::copy_of(bytes_.substr(0, size));
    bytes_.remove_prefix(size);
    return bytes;
  }
  raft::Entry entry() {
    raft::Entry entry;
    entry.index = raft::Index{number()};
    entry.term = raft::Term{number()};
    entry.command = static_cast<raft::Command>(number());
    entry.checksum = number();
    entry.data = bytes();
    return entry;
  }

 private:
  std::string_view bytes_;
};

}  // namespace

std::string encode(const SnapshotContent& content) {
  std::string out;
  put(out, content.checkpoints.size());
  for (const storage::Checkpoint& checkpoint : content.checkpoints) {
    put(out, checkpoint.index.value);
    put(out, checkpoint.term.value);
    put(out, checkpoint.config);
    put(out, checkpoint.state);
    put(out, checkpoint.delta.size());
    for (const raft::Bytes& part : checkpoint.delta) { put(out, part); }
  }
  put(out, content.first_index.value);
  put(out, content.prev_term.value);
  put(out, content.entries.size());
  for (const raft::Entry& entry : content.entries) { put(out, entry); }
  put(out, content.packs.size());
  for (const auto& [number, file] : content.packs) {
    put(out, number);
    put(out, file->size());
    out += file->bytes();
  }
  put(out, xxh3(out));
  return out;
}

std::optional<SnapshotContent> decode(std::string_view bytes, const raft::Snapshot& snapshot) {
  if (bytes.size() < kNumberBytes) { return std::nullopt; }
  const auto covered = bytes.substr(0, bytes.size() - kNumberBytes);
  if (Reader(bytes.substr(covered.size())).number() != xxh3(covered)) { return std::nullopt; }
  Reader reader(covered);
  SnapshotContent content;
  for (std::uint64_t left = reader.number(); left > 0; --left) {
    storage::Checkpoint checkpoint;
    checkpoint.index = raft::Index{reader.number()};
    checkpoint.term = raft::Term{reader.number()};
    checkpoint.config = reader.entry();
    checkpoint.state = reader.bytes();
    for (std::uint64_t parts = reader.number(); parts > 0; --parts) { checkpoint.delta.push_back(reader.bytes()); }
    content.checkpoints.push_back(std::move(checkpoint));
  }
  content.first_index = raft::Index{reader.number()};
  content.prev_term = raft::Term{reader.number()};
  for (std::uint64_t left = reader.number(); left > 0; --left) { content.entries.push_back(reader.entry()); }
  for (std::uint64_t left = reader.number(); left > 0; --left) {
    const std::uint64_t number = reader.number();
    content.packs[number] = std::make_shared<MemoryPackFile>(number, std::string(reader.bytes().view()));
  }
  const bool fits = !content.checkpoints.empty() && content.checkpoints.back().index == snapshot.index &&
                    content.checkpoints.back().term == snapshot.term &&
                    content.checkpoints.back().config == snapshot.config && content.last_index() == snapshot.index;
  return fits ? std::optional(std::move(content)) : std::nullopt;
}

bool is_intact(std::string_view bytes, const raft::Snapshot& snapshot) {
  const auto content = decode(bytes, snapshot);
  return content &&
         std::ranges::all_of(content->packs, [](const auto& pack) { return pack.second->check().has_value(); });
}

}  // namespace weir::sim
