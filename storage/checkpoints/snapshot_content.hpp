// The content of a snapshot that one LmdbLogStore sends to another: a list of files, then the files one after the
// other. It is cut into blocks that each have a checksum, so that a piece can begin and end anywhere and a wrong bit is
// noticed in its block (storage/README.md has the bytes).
//
// Thread rule: a SnapshotSource is used by one thread at a time; the rest are pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoints/checkpoint_file.hpp"
#include "storage/current_files.hpp"
#include "storage/file.hpp"
#include "storage/log/segment.hpp"
#include "storage/packs/pack_files.hpp"
#include "values/checksum.hpp"

namespace weir::storage {

inline constexpr std::uint64_t kBlockBytes = std::uint64_t{64} << 10U;  ///< content of a block, without the checksum
inline constexpr std::uint64_t kBlockChecksumBytes = 8;

/// The files of a snapshot. Their bytes come in this order: packs, checkpoints, segments.
struct SnapshotManifest {
  struct CheckpointPart {
    raft::Index index;
    std::uint64_t bytes = 0;
    friend bool operator==(const CheckpointPart&, const CheckpointPart&) = default;
  };
  struct SegmentPart {
    SegmentRecord record;
    std::uint64_t bytes = 0;
    friend bool operator==(const SegmentPart&, const SegmentPart&) = default;
  };
  raft::Index index;  ///< the last entry that the snapshot covers: the index of its newest checkpoint
  raft::Term term;
  std::vector<CheckpointPart> checkpoints;  ///< oldest first
  /// The segments up to `index`, as in state.mdb; the last file may hold more. Empty if the log begins after `index`.
  std::vector<SegmentPart> segments;
  std::vector<PackRecord> packs{};  ///< ascending by number; `copy` is not sent, and decoded as 0

  [[nodiscard]] std::uint64_t file_bytes() const;  ///< of all files
  friend bool operator==(const SnapshotManifest&, const SnapshotManifest&) = default;
};

[[nodiscard]] std::string encode_manifest(const SnapshotManifest& manifest);
[[nodiscard]] std::expected<SnapshotManifest, Error> decode_manifest(std::string_view bytes);
/// The size of the manifest that begins with `bytes`; nullopt if they are too few to tell, 0 if it is no manifest.
[[nodiscard]] std::optional<std::uint64_t> manifest_bytes(std::string_view bytes);

/// Converts the size of content to the size with checksums, and back (nullopt: no content has that size).
[[nodiscard]] std::uint64_t framed_bytes(std::uint64_t content_bytes);
[[nodiscard]] std::optional<std::uint64_t> content_bytes(std::uint64_t framed_bytes);
/// The checksum of block `number` of snapshot `snapshot_number`. A block from another place does not match.
[[nodiscard]] std::uint64_t block_checksum(std::string_view block, std::uint64_t number, std::uint64_t snapshot_number);

/// A snapshot that can be sent. Its files stay readable while this object lives, even if they are dropped. It has
/// one of them open at a time.
class SnapshotSource {
 public:
  /// Uses the newest checkpoint that ends before the active segment, and all packs; nullptr if there is no such
  /// checkpoint. `gone` if its file has been removed meanwhile. Requires that no other generation is switched to.
  /// `only`: the numbers of the packs to take, ascending.
  [[nodiscard]] static std::expected<std::unique_ptr<SnapshotSource>, Error> make(
      const CurrentFiles& files, std::uint64_t incarnation, std::optional<std::span<const std::uint64_t>> only = {});

  [[nodiscard]] const raft::Snapshot& snapshot() const { return snapshot_; }
  /// At most bytes_max bytes from `offset` on. Requires offset <= snapshot().size and bytes_max > 0. A pack that is
  /// damaged or cannot be read gives `gone`, and is suspected (PackFiles::suspect).
  [[nodiscard]] std::expected<raft::Bytes, Error> read(std::uint64_t offset, std::size_t bytes_max);
  /// Whether the store has dropped or replaced one of its files, or one of its packs.
  [[nodiscard]] bool has_dropped_file() const;
  [[nodiscard]] bool has_dropped_pack() const;
  /// Whether read() has failed because of a pack.
  [[nodiscard]] bool has_bad_pack() const { return has_bad_pack_; }

 private:
  /// The beginning of a file, as bytes [begin, end) of the content.
  struct Part {
    std::shared_ptr<const SharedFile> file;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    const DiskPack* pack = nullptr;  ///< if it is one; `file` holds it
  };
  SnapshotSource() = default;
  void add_file(std::shared_ptr<const SharedFile> file, std::uint64_t size, const DiskPack* pack = nullptr);
  [[nodiscard]] std::expected<void, Error> read_content(std::uint64_t offset, std::span<char> out);
  [[nodiscard]] std::expected<void, Error> read_part(const Part& part, std::uint64_t offset, std::span<char> out);
  [[nodiscard]] std::expected<void, Error> read_pack(const Part& part, std::uint64_t offset, std::span<char> out);
  /// How many files begin before this place in the content.
  [[nodiscard]] std::ptrdiff_t files_before(std::uint64_t offset) const;

  raft::Snapshot snapshot_;
  std::string list_;  ///< the encoded manifest, with which the content begins
  std::vector<Part> parts_;
  std::shared_ptr<PackFiles> pack_files_;
  std::optional<File> open_;  ///< the file that was read last
  std::uint64_t content_bytes_ = 0;
  // Each pack is compared with its checksum when it is first read from front to back.
  std::uint64_t hashed_to_ = 0;           ///< in the content
  Xxh3 hash_;                             ///< of the pack's bytes before that
  const DiskPack* wrong_pack_ = nullptr;  ///< its end is withheld
  bool has_bad_pack_ = false;
};

}  // namespace weir::storage
