#include "broker/core/history/packer/pack_room.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

/// A log file goes only with the last of its packs. If those are this many times smaller, the reserve holds them all.
constexpr std::uint64_t kLoggedPerPackedByte = 4;
/// A pack that is rewritten without a few events may grow a little.
constexpr std::uint64_t kPackGrowthBytes = std::uint64_t{16} << 10U;

}  // namespace

bool has_room_for_pack(const storage::LogStore& log, const PackInputs& inputs, std::uint64_t bytes) {
  if (log.space(bytes) == storage::DiskSpace::enough) { return true; }
  std::uint64_t completed = 0;
  for (const storage::LogFile& file : log.log_files()) {
    if (file.end > inputs.packed_to.next() && file.end <= inputs.last_index.next()) { completed += file.bytes; }
  }
  const std::uint64_t freed = inputs.pack_bytes + std::max(completed, inputs.logged_bytes / kLoggedPerPackedByte);
  return bytes <= freed + kPackGrowthBytes + log.spare_bytes();
}

}  // namespace weir::broker
