#include "broker/core/state/tables/ids/concealed_id.hpp"

#include <string_view>

#include "storage/packs/id_digest.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kConcealedSizeAt = sizeof(std::uint64_t) + sizeof(storage::packs::IdDigest);

}  // namespace

ConcealedId::ConcealedId(std::uint64_t hash, const EventId& id) {
  const storage::packs::IdDigest digest = storage::packs::id_digest({}, id.source, id.id);
  little_endian::append(source_, hash);
  source_.append(digest.data(), digest.size());
  little_endian::append(source_, static_cast<std::uint32_t>(id.source.size() + id.id.size()));
}

bool ConcealedId::is_one(const EventId& id) {
  return id.id.empty() && id.source.size() == kConcealedSizeAt + sizeof(std::uint32_t);
}

std::uint64_t ConcealedId::hash_of(const EventId& concealed) {
  std::string_view rest = concealed.source;
  return little_endian::take<std::uint64_t>(rest);
}

std::size_t ConcealedId::size_of(const EventId& concealed) {
  std::string_view rest = concealed.source.substr(kConcealedSizeAt);
  return little_endian::take<std::uint32_t>(rest);
}

}  // namespace weir::broker
