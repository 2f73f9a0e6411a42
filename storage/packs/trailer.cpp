#include "storage/packs/trailer.hpp"

#include <utility>

#include "storage/row_format.hpp"

namespace weir::storage::packs {
namespace {

constexpr std::uint16_t kCodecZstd = 1;
constexpr std::size_t kTrailerFixedSize = 64;
constexpr std::size_t kSectionSize = 64;

std::unexpected<Error> too_new(const std::string& what) {
  return std::unexpected(
      Error{Errc::version, "the pack has " + what + ", which this build does not know; run a newer weir"});
}

void store_section(char* out, const Section& section) {
  store(out, std::to_underlying(section.kind));
  store(out + 8, section.begin);
  store(out + 16, section.end);
  store(out + 24, section.row_count);
  store(out + 32, section.digest);
  store(out + 40, section.index.place);
  store(out + 48, static_cast<std::uint32_t>(section.index.stored_size));
  store(out + 52, static_cast<std::uint32_t>(section.index.raw_size));
  store(out + 56, section.index.checksum);
}

Section load_section(const char* in) {
  return {.kind = static_cast<SectionKind>(load<std::uint32_t>(in)),
          .begin = load<std::uint64_t>(in + 8),
          .end = load<std::uint64_t>(in + 16),
          .row_count = load<std::uint64_t>(in + 24),
          .digest = load<std::uint64_t>(in + 32),
          .index = {.place = load<std::uint64_t>(in + 40),
                    .stored_size = load<std::uint32_t>(in + 48),
                    .raw_size = load<std::uint32_t>(in + 52),
                    .checksum = load<std::uint64_t>(in + 56)}};
}

/// The known sections come first, and all together fill the file up to `end`.
std::expected<void, Error> check_sections(const Trailer& trailer, std::uint64_t end) {
  const std::vector<Section>& sections = trailer.sections;
  const std::uint32_t known =
      std::to_underlying(trailer.version == PackVersion::rows ? SectionKind::ids : SectionKind::id_directory);
  std::uint64_t next = 0;
  for (std::size_t number = 0; number < sections.size(); ++number) {
    const Section& section = sections[number];
    const std::uint32_t kind = std::to_underlying(section.kind);
    if (kind > known && kind < kRequiredSections) { return too_new("section " + std::to_string(kind)); }
    const bool is_in_order = number < known ? kind == number + 1 : kind >= kRequiredSections;
    if (!is_in_order || section.begin != next || section.end < next) {
      return damaged("the pack's sections are out of order");
    }
    next = section.end;
  }
  if (sections.size() < known || next != end) { return damaged("the pack's sections do not fill it"); }
  return {};
}

}  // namespace

std::uint64_t Trailer::content_digest() const {
  std::string content;
  for (const Section& each : sections) {
    if (each.kind == SectionKind::directory || each.kind == SectionKind::id_directory) { continue; }
    little_endian::append(content, std::to_underlying(each.kind));
    little_endian::append(content, each.row_count);
    little_endian::append(content, each.digest);
  }
  return xxh3(content);
}

std::uint64_t Trailer::id_count() const {
  const std::uint64_t sorted = section(SectionKind::ids).row_count;
  if (version == PackVersion::rows) { return sorted; }
  return sorted + section(SectionKind::event_ids).row_count + section(SectionKind::loose_ids).row_count;
}

std::string encode_trailer(const Trailer& trailer) {
  const PackName& name = trailer.name;
  std::string out(kTrailerFixedSize + trailer.sections.size() * kSectionSize, '\0');
  store(out.data() + 16, std::to_underlying(trailer.version));
  store(out.data() + 18, kCodecZstd);
  store(out.data() + 24, name.number);
  store(out.data() + 32, name.first_index.value);
  store(out.data() + 40, name.last_index.value);
  store(out.data() + 48, trailer.content_digest());
  store(out.data() + 56, static_cast<std::uint16_t>(trailer.sections.size()));
  for (std::size_t number = 0; number < trailer.sections.size(); ++number) {
    store_section(out.data() + kTrailerFixedSize + number * kSectionSize, trailer.sections[number]);
  }
  seal(out, Magic::pack);
  return out;
}

std::expected<Trailer, Error> decode_trailer(std::string_view bytes, std::uint64_t place) {
  if (auto ok = check_prefix(bytes, Magic::pack, kTrailerFixedSize, "the pack's trailer"); !ok) {
    return std::unexpected(std::move(ok.error()));
  }
  const auto version = static_cast<PackVersion>(load<std::uint16_t>(bytes.data() + 16));
  if (version != PackVersion::rows && version != PackVersion::spans) {
    return too_new("version " + std::to_string(std::to_underlying(version)));
  }
  if (const auto codec = load<std::uint16_t>(bytes.data() + 18); codec != kCodecZstd) {
    return too_new("codec " + std::to_string(codec));
  }
  if (const auto key = load<std::uint32_t>(bytes.data() + 20); key != 0) {
    return too_new("encryption key " + std::to_string(key));
  }
  const std::size_t sections_end = kTrailerFixedSize + load<std::uint16_t>(bytes.data() + 56) * kSectionSize;
  if (bytes.size() != sections_end) { return damaged("the pack's trailer has a wrong size"); }
  Trailer trailer{.name = {.number = load_u64(bytes, 24),
                           .first_index = raft::Index{load_u64(bytes, 32)},
                           .last_index = raft::Index{load_u64(bytes, 40)}},
                  .sections = {},
                  .version = version};
  for (std::size_t at = kTrailerFixedSize; at < sections_end; at += kSectionSize) {
    trailer.sections.push_back(load_section(bytes.data() + at));
  }
  if (auto ok = check_sections(trailer, place); !ok) { return std::unexpected(std::move(ok.error())); }
  if (trailer.content_digest() != load_u64(bytes, 48)) {
    return damaged("the pack's digest is not that of its sections");
  }
  return trailer;
}

}  // namespace weir::storage::packs
