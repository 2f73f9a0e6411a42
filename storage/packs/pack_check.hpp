// Verifies a whole pack, one block at a time: its content after it was written or received, its checksums for a scrub.
// Thread rule: as PackReader; a PackCheck is used by one thread at a time.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <utility>

#include "storage/error.hpp"
#include "storage/packs/pack_bytes.hpp"
#include "storage/packs/pack_reader.hpp"

namespace weir::storage::packs {

/// Reads every byte of the sections that this build knows. Checks checksums, the order of all rows, that the directory
/// lists exactly the events, and the digests that make up the content digest. An evicted pack has no
/// events to check. Errors as PackReader.
[[nodiscard]] std::expected<void, Error> check_pack(const PackReader& pack);

/// check_pack in steps, for a thread that has other work as well.
class PackCheck {
 public:
  /// Reads the trailer and the indexes. damaged if the pack has another number.
  [[nodiscard]] static std::expected<PackCheck, Error> begin(ReadAt read_at, std::uint64_t file_size,
                                                             std::uint64_t number);
  [[nodiscard]] static std::expected<PackCheck, Error> begin(const PackReader& pack,
                                                             CopiedFrames copied = CopiedFrames::decompress);
  PackCheck(PackCheck&&) noexcept;
  PackCheck& operator=(PackCheck&&) noexcept;
  ~PackCheck();

  [[nodiscard]] bool is_done() const;
  /// Reads at most one block. Requires !is_done(), and that no step has failed.
  [[nodiscard]] std::expected<void, Error> step();
  /// Takes all steps that are left.
  [[nodiscard]] std::expected<void, Error> finish();

 private:
  class Walk;
  explicit PackCheck(std::unique_ptr<Walk> walk);
  std::unique_ptr<Walk> walk_;
};

/// check_pack for a file that should be the pack `number`.
[[nodiscard]] std::expected<void, Error> check_pack(ReadAt read_at, std::uint64_t file_size, std::uint64_t number);

/// Follows the checksums from the trailer to every block, and decompresses only directories, indexes, and blocks with
/// copied frames. That finds any byte that has changed since the pack was built.
[[nodiscard]] std::expected<void, Error> check_checksums(ReadAt read_at, std::uint64_t file_size, std::uint64_t number);

/// The bytes of a pack, which have passed check_pack. So the check need not run on the thread that writes them.
class CheckedPack {
 public:
  [[nodiscard]] static std::expected<CheckedPack, Error> of(std::uint64_t number, PackBytes bytes,
                                                            CopiedFrames copied = CopiedFrames::decompress);

  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] const PackBytes& bytes() const { return bytes_; }

 private:
  CheckedPack(std::uint64_t number, PackBytes bytes) : number_(number), bytes_(std::move(bytes)) {}

  std::uint64_t number_;
  PackBytes bytes_;
};

}  // namespace weir::storage::packs
