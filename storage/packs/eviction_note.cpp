#include "storage/packs/eviction_note.hpp"

#include <utility>

#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

constexpr std::uint16_t kNoteVersion = 1;
constexpr std::size_t kNoteFixedSize = kPrefixSize + sizeof(std::uint64_t);

}  // namespace

std::string evicted_file(std::string rest, std::string_view key, std::uint64_t body_bytes) {
  std::string note(kPrefixSize, '\0');
  little_endian::append(note, body_bytes);
  note += key;
  seal(note, Magic::eviction, kNoteVersion);
  rest += note;
  little_endian::append(rest, static_cast<std::uint32_t>(note.size()) | kNoteFlag);
  return rest;
}

std::expected<EvictionNote, Error> decode_note(std::string_view bytes, std::uint64_t place) {
  if (auto ok = check_prefix(bytes, Magic::eviction, kNoteFixedSize + 1, "the note of an evicted pack", kNoteVersion);
      !ok) {
    return std::unexpected(std::move(ok.error()));
  }
  const std::uint64_t body_bytes = load_u64(bytes, kPrefixSize);
  if (body_bytes >= kNumberLimit) { return damaged("the note of an evicted pack has a wrong size"); }
  return EvictionNote{.key = std::string(bytes.substr(kNoteFixedSize)), .body_bytes = body_bytes, .rest_bytes = place};
}

}  // namespace weir::storage::packs
