#include "broker/core/features/archive/archive_format.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "broker/core/history/objects/listing.hpp"
#include "storage/bucket/sealed_object.hpp"
#include "values/little_endian.hpp"
#include "wire/backup_stream.hpp"

namespace weir::broker {
namespace {

constexpr std::string_view kManifestMagic = "WMAN";
constexpr std::uint16_t kManifestVersion = 1;
enum class ManifestCopy : std::uint8_t { none = 0, stored = 1, left_out = 2 };
/// Whether there is a digest, and the digest.
constexpr std::size_t kTailHeadBytes = 2 * sizeof(std::uint64_t);

}  // namespace

std::uint64_t StateManifest::bytes() const {
  return std::reduce(part_bytes.begin(), part_bytes.end());
}

/// While the pack that replaces others has no copy, a member may still have to build it from their objects.
bool StateManifest::is_obsolete(const PackKey& key, const std::string& text, raft::Index index) const {
  if (key.number > index.value) { return false; }
  const auto pack =
      std::ranges::lower_bound(packs, key.first_index, {}, [](const Pack& each) { return each.row.last_index; });
  if (pack == packs.end() || pack->row.first_index > key.first_index) { return true; }
  if (!pack->stored) { return false; }
  return pack->row.number != key.number || (key.begun < pack->stored->stored_at && text != pack->stored->copy.key);
}

std::string encode(const StateManifest& manifest) {
  ImageWriter image;
  image.number(manifest.erased_to.value);
  image.number(static_cast<std::uint32_t>(manifest.part_bytes.size()));
  for (const std::uint64_t bytes : manifest.part_bytes) { image.number(bytes); }
  image.number(static_cast<std::uint32_t>(manifest.packs.size()));
  for (const StateManifest::Pack& pack : manifest.packs) {
    pack.row.save(image);
    const ManifestCopy with_copy = pack.is_left_out ? ManifestCopy::left_out : ManifestCopy::stored;
    image.number(std::to_underlying(pack.stored ? with_copy : ManifestCopy::none));
    if (pack.stored) { pack.stored->save(image); }
  }
  return image.finish(kManifestMagic, kManifestVersion);
}

BucketResult<StateManifest> read_manifest(storage::ObjectStore& bucket, const storage::ObjectInfo& object) {
  const auto content = storage::get_sealed(bucket, object);
  if (!content) { return std::unexpected(content.error()); }
  auto image = ImageReader::open(content->view(), kManifestMagic);
  if (!image) { return storage::bad_object(object.key, image.error()); }
  StateManifest manifest{.part_bytes = {}, .erased_to = raft::Index{image->u64()}, .packs = {}};
  manifest.part_bytes.resize(image->count(sizeof(std::uint64_t)));
  for (std::uint64_t& bytes : manifest.part_bytes) { bytes = image->u64(); }
  manifest.packs.resize(image->count(PackRow::kSavedBytes + 1));
  for (StateManifest::Pack& pack : manifest.packs) {
    pack.row = PackRow::restore(*image);
    const auto copy = static_cast<ManifestCopy>(image->u8());
    pack.is_left_out = copy == ManifestCopy::left_out;
    if (copy != ManifestCopy::none) { pack.stored = StoredPack::restore(*image); }
  }
  if (!image->whole() || image->version() != kManifestVersion) {
    return storage::bad_object(object.key, "it is no manifest of this version of weir");
  }
  return manifest;
}

BucketResult<std::vector<ListedState>> list_states(storage::ObjectStore& bucket, const ObjectKeys& keys) {
  std::vector<ListedState> states;
  const auto listed = for_each_object(bucket, keys.manifests(), [&](const storage::ObjectInfo& object) {
    if (const auto key = keys.manifest(object.key)) { states.push_back({.key = *key, .manifest = object}); }
  });
  if (!listed) { return std::unexpected(listed.error()); }
  std::ranges::sort(states, {},
                    [](const ListedState& each) { return std::pair(each.key.state.index, each.key.finished_ms); });
  return states;
}

BucketResult<bool> has_all_parts(storage::ObjectStore& bucket, const ObjectKeys& keys, const StateKey& state,
                                 const StateManifest& manifest) {
  ObjectSizes parts;
  for (const std::uint64_t bytes : manifest.part_bytes) { parts.emplace(keys.of(state, parts.size()), bytes); }
  const auto missing = missing_objects(bucket, keys.parts(), std::move(parts));
  if (!missing) { return std::unexpected(missing.error()); }
  return missing->empty();
}

std::string encode(const TailContent& tail) {
  std::string content;
  little_endian::append(content, std::uint64_t{tail.digest ? 1U : 0U});
  little_endian::append(content, tail.digest.value_or(0));
  return content + wire::encode_entries(tail.entries);
}

BucketResult<TailContent> read_tail(storage::ObjectStore& bucket, const storage::ObjectInfo& object) {
  const auto content = storage::get_sealed(bucket, object);
  if (!content) { return std::unexpected(content.error()); }
  std::string_view rest = content->view();
  if (rest.size() < kTailHeadBytes) { return storage::bad_object(object.key, "it is too short"); }
  const bool has_digest = little_endian::take<std::uint64_t>(rest) != 0;
  const auto digest = little_endian::take<std::uint64_t>(rest);
  auto entries = wire::decode_entries(rest);
  if (!entries) { return storage::bad_object(object.key, entries.error().text); }
  return TailContent{.entries = *std::move(entries), .digest = has_digest ? std::optional(digest) : std::nullopt};
}

BucketResult<TailChain> list_tails(storage::ObjectStore& bucket, const ObjectKeys& keys, raft::Index after) {
  std::vector<std::pair<TailKey, storage::ObjectInfo>> tails;
  const auto listed = for_each_object(bucket, keys.tails(), [&](const storage::ObjectInfo& object) {
    if (const auto key = keys.tail(object.key); key && key->last > after) { tails.emplace_back(*key, object); }
  });
  if (!listed) { return std::unexpected(listed.error()); }
  std::ranges::sort(tails, {}, [](const auto& each) { return std::pair(each.first.first, each.first.last); });
  TailChain chain{.objects = {}, .last = after};
  for (auto& [key, object] : tails) {
    chain.has_gap = key.first > chain.last.next();
    if (chain.has_gap) { break; }
    if (key.last <= chain.last) { continue; }
    chain.objects.push_back(std::move(object));
    chain.last = key.last;
  }
  return chain;
}

}  // namespace weir::broker
