#include "wire/backup_stream.hpp"

#include <array>
#include <utility>

#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/level.hpp"

namespace weir::wire {
namespace {

constexpr std::uint32_t kHead = 1;
constexpr std::uint32_t kSnapshot = 2;
constexpr std::uint32_t kPiece = 3;
constexpr std::uint32_t kEntries = 4;
constexpr std::uint32_t kEnd = 5;
constexpr std::uint32_t kPack = 6;

/// Readable as text. The next byte is the version.
constexpr std::string_view kMagic = "WEIRBAK";
constexpr char kVersion = 1;
constexpr std::size_t kFrameHeadBytes = 16;
constexpr std::size_t kFileNameBytesMax = 255;
/// A restore holds a pack in memory. This is several times the largest.
constexpr std::uint64_t kPackBytesMax = std::uint64_t{1} << 30U;

std::unexpected<Error> bad_backup(std::string text) {
  return std::unexpected(Error{Errc::malformed, "the backup " + std::move(text)});
}

void put_text(std::string& out, std::string_view text) {
  little_endian::append(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

void put_entry(std::string& out, const raft::Entry& entry) {
  little_endian::append(out, entry.index.value);
  little_endian::append(out, entry.term.value);
  little_endian::append(out, static_cast<std::uint64_t>(entry.command));
  little_endian::append(out, entry.checksum);
  put_text(out, entry.data.view());
}

/// Numbers and texts, one after the other. After the first that is missing, everything reads as 0 or empty.
class Fields {
 public:
  explicit Fields(std::string_view rest) : rest_(rest) {}

  template <class T>
  T number() {
    if (rest_.size() < sizeof(T)) { return broken<T>(); }
    return little_endian::take<T>(rest_);
  }
  std::uint64_t u64() { return number<std::uint64_t>(); }
  std::string_view text() {
    const auto size = number<std::uint32_t>();
    if (size > rest_.size()) { return broken<std::string_view>(); }
    const std::string_view text = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return text;
  }
  raft::Entry entry() {
    raft::Entry entry;
    entry.index = raft::Index{u64()};
    entry.term = raft::Term{u64()};
    const std::uint64_t command = u64();
    whole_ = whole_ && command <= 255;
    entry.command = static_cast<raft::Command>(command);
    entry.checksum = u64();
    entry.data = raft::Bytes::copy_of(text());
    return entry;
  }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }
  /// Whether nothing that was asked for was missing.
  [[nodiscard]] bool whole() const { return whole_; }

 private:
  template <class T>
  T broken() {
    whole_ = false;
    rest_ = {};
    return {};
  }
  std::string_view rest_;
  bool whole_ = true;
};

std::uint64_t frame_checksum(std::uint64_t before, std::uint32_t kind, std::string_view payload) {
  std::string prefix;
  little_endian::append(prefix, before);
  little_endian::append(prefix, kind);
  const std::array<std::string_view, 2> parts{prefix, payload};
  return xxh3(parts);
}

}  // namespace

std::string encode_entries(std::span<const raft::Entry> entries) {
  std::string bytes;
  for (const raft::Entry& entry : entries) { put_entry(bytes, entry); }
  return bytes;
}

std::expected<std::vector<raft::Entry>, Error> decode_entries(std::string_view bytes) {
  std::vector<raft::Entry> entries;
  Fields fields(bytes);
  while (!fields.at_end()) {
    raft::Entry entry = fields.entry();
    const bool follows =
        entries.empty() || (entry.index == entries.back().index.next() && entry.term >= entries.back().term);
    if (!fields.whole() || !follows || entry.term == raft::Term{}) {
      return bad_backup("has an entry that does not follow the one before it");
    }
    if (!checksum_holds(entry)) {
      return std::unexpected(Error{Errc::bad_checksum, "the backup's entry " + std::to_string(entry.index.value) +
                                                           " does not match its checksum; take another backup"});
    }
    entries.push_back(std::move(entry));
  }
  if (entries.empty()) { return bad_backup("has a frame without entries"); }
  return entries;
}

std::string BackupWriter::frame(std::uint32_t kind, std::string_view payload) {
  WEIR_CHECK(payload.size() <= kBackupFrameBytesMax, payload.size());
  checksum_ = frame_checksum(checksum_, kind, payload);
  std::string out;
  out.reserve(kFrameHeadBytes + payload.size());
  little_endian::append(out, static_cast<std::uint32_t>(payload.size()));
  little_endian::append(out, kind);
  little_endian::append(out, checksum_);
  out += payload;
  return out;
}

std::string BackupWriter::head(const BackupHead& head) {
  std::string payload;
  for (const std::string_view text :
       {std::string_view(head.cluster_id), std::string_view(head.epoch), std::string_view(head.node)}) {
    put_text(payload, text);
  }
  for (const std::uint64_t number : {head.index.value, head.term.value, head.time_ms, head.position.value, head.events,
                                     head.topics, head.ids, head.digest}) {
    little_endian::append(payload, number);
  }
  return std::string(kMagic) + kVersion + frame(kHead, payload);
}

std::string BackupWriter::snapshot(const raft::Snapshot& snapshot) {
  std::string payload;
  for (const std::uint64_t number : {snapshot.index.value, snapshot.term.value, snapshot.number, snapshot.size}) {
    little_endian::append(payload, number);
  }
  put_entry(payload, snapshot.config);
  return frame(kSnapshot, payload);
}

std::string BackupWriter::piece(std::string_view bytes) {
  return frame(kPiece, bytes);
}

std::string BackupWriter::entries(std::span<const raft::Entry> entries) {
  return frame(kEntries, encode_entries(entries));
}

std::string BackupWriter::pack(std::uint64_t number, std::uint64_t size, std::string_view bytes) {
  std::string payload;
  little_endian::append(payload, number);
  little_endian::append(payload, size);
  put_text(payload, bytes);
  return frame(kPack, payload);
}

std::string BackupWriter::end() {
  return frame(kEnd, {});
}

void BackupReader::feed(std::string_view bytes) {
  bytes_.erase(0, std::exchange(taken_, 0));
  bytes_ += bytes;
}

std::expected<std::optional<BackupPart>, Error> BackupReader::next() {
  std::string_view rest = std::string_view(bytes_).substr(taken_);
  const bool at_begin = !head_;
  if (at_begin) {
    const std::string_view start = rest.substr(0, kMagic.size());
    if (start != kMagic.substr(0, start.size())) {
      return bad_backup("does not begin with WEIRBAK: this is another file");
    }
    if (rest.size() <= kMagic.size()) { return std::nullopt; }
    if (rest[kMagic.size()] != kVersion) {
      return std::unexpected(Error{Errc::bad_version, "the backup has format version " +
                                                          std::to_string(int{rest[kMagic.size()]}) +
                                                          ", this build knows version 1; use a newer weir"});
    }
    rest.remove_prefix(kMagic.size() + 1);
  }
  Fields fields(rest.substr(0, kFrameHeadBytes));
  const auto size = fields.number<std::uint32_t>();
  const auto kind = fields.number<std::uint32_t>();
  const auto checksum = fields.u64();
  if (!fields.whole()) { return std::nullopt; }
  if (size > kBackupFrameBytesMax) { return bad_backup("has a frame longer than any backup has: it was changed"); }
  if (rest.size() - kFrameHeadBytes < size) { return std::nullopt; }
  const std::string_view payload = rest.substr(kFrameHeadBytes, size);
  if (frame_checksum(checksum_, kind, payload) != checksum) {
    return std::unexpected(Error{Errc::bad_checksum,
                                 "the backup does not match its checksum: bytes were changed or "
                                 "lost; do not use it, take another one"});
  }
  auto part = take(kind, payload);
  if (!part) { return std::unexpected(std::move(part.error())); }
  checksum_ = checksum;
  taken_ += kFrameHeadBytes + size + (at_begin ? kMagic.size() + 1 : 0);
  return *std::move(part);
}

std::expected<void, Error> BackupReader::finish() const {
  if (!ended_) {
    return std::unexpected(
        Error{Errc::truncated, "the backup has no end: it was cut off; do not use it, take another one"});
  }
  if (taken_ != bytes_.size()) { return bad_backup("has more bytes after its end"); }
  return {};
}

BackupReader::Part BackupReader::take(std::uint32_t kind, std::string_view payload) {
  if (ended_) { return bad_backup("has more bytes after its end"); }
  if (head_.has_value() == (kind == kHead)) { return bad_backup("does not have exactly one head, at its beginning"); }
  switch (kind) {
    case kHead:
      return take_head(payload);
    case kSnapshot:
      return take_snapshot(payload);
    case kPiece:
      return take_piece(payload);
    case kEntries:
      return take_entries(payload);
    case kPack:
      return take_pack(payload);
    case kEnd:
      return take_end(payload);
    default:
      return std::unexpected(
          Error{Errc::unknown_type, "the backup has a frame of kind " + std::to_string(kind) + "; use a newer weir"});
  }
}

BackupReader::Part BackupReader::take_head(std::string_view payload) {
  Fields fields(payload);
  BackupHead head;
  head.cluster_id = fields.text();
  head.epoch = fields.text();
  head.node = fields.text();
  head.index = raft::Index{fields.u64()};
  head.term = raft::Term{fields.u64()};
  head.time_ms = fields.u64();
  head.position = Position{fields.u64()};
  head.events = fields.u64();
  head.topics = fields.u64();
  head.ids = fields.u64();
  head.digest = fields.u64();
  const bool fits = fields.whole() && fields.at_end() && head.index != raft::Index{} && head.term != raft::Term{} &&
                    head.cluster_id.size() <= kFileNameBytesMax && head.epoch.size() <= kFileNameBytesMax &&
                    head.node.size() <= kFileNameBytesMax;
  if (!fits) { return bad_backup("has an invalid head"); }
  head_ = head;
  return head;
}

BackupReader::Part BackupReader::take_snapshot(std::string_view payload) {
  Fields fields(payload);
  raft::Snapshot snapshot;
  snapshot.index = raft::Index{fields.u64()};
  snapshot.term = raft::Term{fields.u64()};
  snapshot.number = fields.u64();
  snapshot.size = fields.u64();
  snapshot.config = fields.entry();
  const bool fits = fields.whole() && fields.at_end() && !begun_ && snapshot.index != raft::Index{} &&
                    snapshot.index <= head_->index && snapshot.term <= head_->term && snapshot.size > 0 &&
                    snapshot.config.command == raft::Command::config && snapshot.config.index <= snapshot.index &&
                    checksum_holds(snapshot.config);
  if (!fits) { return bad_backup("has an invalid or misplaced snapshot"); }
  begun_ = true;
  snapshot_left_ = snapshot.size;
  reached_ = snapshot.index;
  term_ = snapshot.term;
  return snapshot;
}

BackupReader::Part BackupReader::take_piece(std::string_view payload) {
  if (payload.empty() || payload.size() > snapshot_left_) { return bad_backup("has an empty or extra snapshot piece"); }
  snapshot_left_ -= payload.size();
  return BackupPiece{payload};
}

BackupReader::Part BackupReader::take_entries(std::string_view payload) {
  if (snapshot_left_ > 0) { return bad_backup("has entries before its snapshot is complete"); }
  begun_ = true;
  auto entries = decode_entries(payload);
  if (!entries) { return std::unexpected(std::move(entries.error())); }
  const raft::Entry& first = entries->front();
  const raft::Entry& last = entries->back();
  if (first.index != reached_.next() || last.index > head_->index || first.term < term_ || last.term > head_->term) {
    return bad_backup("has an entry that does not follow the one before it");
  }
  reached_ = last.index;
  term_ = last.term;
  return *std::move(entries);
}

BackupReader::Part BackupReader::take_pack(std::string_view payload) {
  Fields fields(payload);
  BackupPack piece{.number = fields.u64(), .size = fields.u64(), .bytes = fields.text()};
  const bool follows = pack_left_ == 0 ? piece.number > pack_ : piece.number == pack_;
  if (pack_left_ == 0) { pack_left_ = piece.size; }
  const bool fits = fields.whole() && fields.at_end() && follows && snapshot_left_ == 0 && reached_ == head_->index &&
                    piece.size <= kPackBytesMax && !piece.bytes.empty() && piece.bytes.size() <= pack_left_;
  if (!fits) { return bad_backup("has an invalid or misplaced pack"); }
  pack_ = piece.number;
  pack_left_ -= piece.bytes.size();
  piece.is_last = pack_left_ == 0;
  return piece;
}

BackupReader::Part BackupReader::take_end(std::string_view payload) {
  if (!payload.empty() || snapshot_left_ > 0 || pack_left_ > 0 || reached_ != head_->index || term_ != head_->term) {
    return bad_backup("ends before it is complete");
  }
  ended_ = true;
  return BackupEnd{};
}

}  // namespace weir::wire
