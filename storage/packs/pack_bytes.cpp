#include "storage/packs/pack_bytes.hpp"

#include <algorithm>
#include <cstddef>

#include "storage/row_format.hpp"

namespace weir::storage::packs {

void PackBytes::append(raft::Bytes piece) {
  ends_.push_back(size() + piece.size());
  pieces_.push_back(std::move(piece));
}

std::vector<std::string_view> PackBytes::parts(std::uint64_t offset, std::uint64_t size_max) const {
  std::vector<std::string_view> found;
  auto number = static_cast<std::size_t>(std::ranges::upper_bound(ends_, offset) - ends_.begin());
  for (; number < pieces_.size() && size_max > 0; ++number) {
    const std::string_view piece = pieces_[number].view();
    found.push_back(piece.substr(piece.size() - (ends_[number] - offset), size_max));
    offset += found.back().size();
    size_max -= found.back().size();
  }
  return found;
}

std::expected<void, Error> PackBytes::read_at(std::uint64_t offset, std::span<char> out) const {
  if (offset > size() || out.size() > size() - offset) { return damaged("the file is cut off"); }
  for (const std::string_view part : parts(offset, out.size())) {
    out = out.subspan(part.copy(out.data(), part.size()));
  }
  return {};
}

bool PackBytes::has_at(std::uint64_t offset, std::string_view bytes) const {
  for (const std::string_view part : parts(offset, bytes.size())) {
    if (!bytes.starts_with(part)) { return false; }
    bytes.remove_prefix(part.size());
  }
  return bytes.empty();
}

}  // namespace weir::storage::packs
