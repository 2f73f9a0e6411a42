// The format of a backup: what GET /v1/backup sends, a backup file holds and `weir restore` reads (wire/README.md has
// the layout). It consists of frames. Each checksum covers all frames before it as well, so that changed bits, missing
// frames and a missing end are noticed.
//
// Thread rule: a writer or reader is used by one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "raft/message.hpp"
#include "wire/error.hpp"

namespace weir::wire {

/// Limit for one frame, which holds a piece of a snapshot, or entries. The largest entry fits, with its header.
inline constexpr std::size_t kBackupFrameBytesMax = std::size_t{17} << 20U;

/// Describes a backup. All values are as of `index`.
struct BackupHead {
  std::string cluster_id;
  std::string epoch;
  std::string node;           ///< the node that wrote the backup
  raft::Index index;          ///< the last entry in the backup
  raft::Term term;            ///< of that entry
  std::uint64_t time_ms = 0;  ///< log time
  Position position;
  std::uint64_t events = 0;  ///< retained ones
  std::uint64_t topics = 0;
  std::uint64_t ids = 0;     ///< remembered ones
  std::uint64_t digest = 0;  ///< of the node's state
  friend bool operator==(const BackupHead&, const BackupHead&) = default;
};
/// The next bytes of the snapshot.
struct BackupPiece {
  std::string_view bytes;  ///< points into the reader; valid until its next call
};
/// Contiguous entries. They follow the snapshot; without one, they begin at index 1.
using BackupEntries = std::vector<raft::Entry>;
/// The next bytes of a whole pack that replaces an evicted one of the snapshot. Packs follow the entries.
struct BackupPack {
  std::uint64_t number = 0;
  std::uint64_t size = 0;  ///< of the pack
  std::string_view bytes;  ///< as in BackupPiece
  bool is_last = false;    ///< of this pack
};
/// The backup is complete.
struct BackupEnd {};
using BackupPart = std::variant<BackupHead, raft::Snapshot, BackupPiece, BackupEntries, BackupPack, BackupEnd>;

/// Entries as backups and the bucket's log have them.
[[nodiscard]] std::string encode_entries(std::span<const raft::Entry> entries);
/// Checks that there are some, that they are contiguous, and their checksums.
[[nodiscard]] std::expected<std::vector<raft::Entry>, Error> decode_entries(std::string_view bytes);

class BackupWriter {
 public:
  [[nodiscard]] std::string head(const BackupHead& head);
  [[nodiscard]] std::string snapshot(const raft::Snapshot& snapshot);
  /// At most kBackupFrameBytesMax bytes.
  [[nodiscard]] std::string piece(std::string_view bytes);
  [[nodiscard]] std::string entries(std::span<const raft::Entry> entries);
  /// The next bytes of a pack of `size` bytes; at most 16 MiB.
  [[nodiscard]] std::string pack(std::uint64_t number, std::uint64_t size, std::string_view bytes);
  [[nodiscard]] std::string end();

 private:
  [[nodiscard]] std::string frame(std::uint32_t kind, std::string_view payload);
  std::uint64_t checksum_ = 0;  ///< of the previous frame
};

/// Takes bytes in portions of any size and returns verified parts. Refuses parts in an order that no backup has.
class BackupReader {
 public:
  void feed(std::string_view bytes);
  /// Returns nullopt if more bytes are needed. Do not call it after an error or after the end.
  [[nodiscard]] std::expected<std::optional<BackupPart>, Error> next();
  /// Call this after the last byte. The error says that the end is missing, or that bytes follow it.
  [[nodiscard]] std::expected<void, Error> finish() const;

  [[nodiscard]] const std::optional<BackupHead>& head() const { return head_; }
  [[nodiscard]] bool ended() const { return ended_; }
  /// The last index received so far, to show progress.
  [[nodiscard]] raft::Index reached() const { return reached_; }

 private:
  using Part = std::expected<BackupPart, Error>;
  [[nodiscard]] Part take(std::uint32_t kind, std::string_view payload);
  [[nodiscard]] Part take_head(std::string_view payload);
  [[nodiscard]] Part take_snapshot(std::string_view payload);
  [[nodiscard]] Part take_piece(std::string_view payload);
  [[nodiscard]] Part take_entries(std::string_view payload);
  [[nodiscard]] Part take_pack(std::string_view payload);
  [[nodiscard]] Part take_end(std::string_view payload);

  std::string bytes_;
  std::size_t taken_ = 0;
  std::uint64_t checksum_ = 0;  ///< of the previous frame
  std::optional<BackupHead> head_;
  std::uint64_t pack_ = 0;  ///< the number of the last one
  std::uint64_t pack_left_ = 0;
  std::uint64_t snapshot_left_ = 0;
  raft::Index reached_;  ///< the last entry received
  raft::Term term_;      ///< of that entry
  bool begun_ = false;   ///< a snapshot or entries have been received
  bool ended_ = false;
};

}  // namespace weir::wire
