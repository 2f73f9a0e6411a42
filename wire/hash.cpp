// The hashes that the headers of entries and wire/event.hpp declare.

// Compiled in: the library would keep its streaming state on the heap, and every event is hashed.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <array>
#include <cstring>
#include <initializer_list>

#include "values/checksum.hpp"
#include "values/little_endian.hpp"
#include "wire/config_entry.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/event.hpp"
#include "wire/publish_entry.hpp"

namespace weir::wire {
namespace {

/// Enough for ids, keys and small bodies: one call over a copy is several times faster than streaming.
constexpr std::size_t kShortBytes = 1024;

Hash128 to_hash128(XXH128_hash_t hash) {
  return {hash.high64, hash.low64};
}

/// 128-bit XXH3 of the parts, each after its length as u32 little endian, so that different parts never look alike.
Hash128 hash_prefixed(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const auto part : parts) { size += sizeof(std::uint32_t) + part.size(); }
  if (size <= kShortBytes) {
    std::array<char, kShortBytes> buffer;
    std::size_t at = 0;
    for (const auto part : parts) {
      little_endian::store(buffer.data() + at, static_cast<std::uint32_t>(part.size()));
      at += sizeof(std::uint32_t);
      if (!part.empty()) { std::memcpy(buffer.data() + at, part.data(), part.size()); }
      at += part.size();
    }
    return to_hash128(XXH3_128bits(buffer.data(), size));
  }
  XXH3_state_t state;
  XXH3_128bits_reset(&state);
  for (const auto part : parts) {
    std::array<char, sizeof(std::uint32_t)> length;
    little_endian::store(length.data(), static_cast<std::uint32_t>(part.size()));
    XXH3_128bits_update(&state, length.data(), length.size());
    XXH3_128bits_update(&state, part.data(), part.size());
  }
  return to_hash128(XXH3_128bits_digest(&state));
}

}  // namespace

Hash128 id_hash(std::string_view topic, std::string_view source, std::string_view id) {
  return hash_prefixed({topic, source, id});
}

Hash128 content_digest(const EventView& event) {
  // The default content type counts as none.
  const auto type = event.content_type == "application/octet-stream" ? std::string_view{} : event.content_type;
  return hash_prefixed({event.key, type, event.body});
}

namespace {

/// Such entries have no checksum either.
bool has_no_data(raft::Command command) {
  return command == raft::Command::noop || command == raft::Command::hollow;
}

}  // namespace

std::uint64_t entry_checksum(raft::Command command, std::string_view data) {
  if (has_no_data(command)) { return 0; }
  return xxh3(data, static_cast<std::uint64_t>(command));
}

bool checksum_holds(const raft::Entry& entry) {
  if (has_no_data(entry.command) && !entry.data.empty()) { return false; }
  return entry.checksum == entry_checksum(entry.command, entry.data.view());
}

std::uint64_t request_number(std::uint64_t boot_nonce, std::uint64_t number) {
  const auto hash = XXH3_64bits_withSeed(&number, sizeof number, boot_nonce);
  return hash == 0 ? 1 : hash;
}

raft::NodeId node_id(std::string_view name) {
  const auto hash = XXH3_64bits(name.data(), name.size());
  return raft::NodeId{hash == 0 ? 1 : hash};
}

}  // namespace weir::wire
