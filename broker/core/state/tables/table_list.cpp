#include "broker/core/state/tables/table_list.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

using SavedPart = TablesSaving::Part;

struct RestoreTarget {
  Tables& tables;
  BuiltHistory& built;
  Position last_position;
};

/// How a table, or a part of one, is saved, restored and compared.
struct Section {
  std::uint16_t since = kVersionOfFirstLevel;  ///< the first version of the saved state that has it
  void (*save)(const Tables&, const BuiltHistory&, ImageWriter&) = nullptr;
  /// Null if it is small enough to be saved at once.
  SavedPart (*begin_saving)(Tables&, const BuiltHistory&) = nullptr;
  bool (*restore)(ImageReader&, const RestoreTarget&) = nullptr;
  /// Tells its numbers from others in the digest, and orders them. Members compare the result: it must never change.
  std::uint64_t tag = 0;
  void (*digest)(const Tables&, std::uint64_t tag, std::string&) = nullptr;
};

void put_numbers(std::string& out, std::initializer_list<std::uint64_t> numbers) {
  for (const std::uint64_t number : numbers) { little_endian::append(out, number); }
}

[[nodiscard]] SavedPart part_of(RowSaving rows) {
  const std::size_t bytes = rows.bytes();
  return {.bytes = bytes, .go_on = [rows = std::move(rows)](Tables&, std::size_t& looks, ImageWriter& image) mutable {
            return rows.go_on(looks, image);
          }};
}

void save_at_once(RowSaving rows, ImageWriter& image) {
  std::size_t looks = SIZE_MAX;
  static_cast<void>(rows.go_on(looks, image));
}

template <class Table>
[[nodiscard]] bool has_content(const Table& table) {
  if constexpr (requires { table.empty(); }) {
    return !table.empty();
  } else {
    return table.digest() != 0;
  }
}

/// The row of an ordinary table, which has the functions of SavedTable.
template <auto kTable>
[[nodiscard]] constexpr Section table(std::uint16_t since, std::uint64_t tag) {
  return {.since = since,
          .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { (tables.*kTable).save(image); },
          .begin_saving = [](Tables& tables, const BuiltHistory&) -> SavedPart {
            (tables.*kTable).begin_saving();
            return {.bytes = (tables.*kTable).saved_bytes(),
                    .go_on = [](Tables& now, std::size_t& looks, ImageWriter& to) {
                      return (now.*kTable).go_on_saving(looks, to);
                    }};
          },
          .restore =
              [](ImageReader& image, const RestoreTarget& to) {
                if constexpr (requires { (to.tables.*kTable).restore(image); }) {
                  return (to.tables.*kTable).restore(image);
                } else {
                  // Its rows name topics by number.
                  const Topics& topics = to.tables.topics;
                  return (to.tables.*kTable).restore(image, topics.size() + topics.forgotten().count());
                }
              },
          .tag = tag,
          .digest =
              [](const Tables& tables, std::uint64_t own_tag, std::string& out) {
                if (has_content(tables.*kTable)) { put_numbers(out, {own_tag, (tables.*kTable).digest()}); }
              }};
}

// --- sections whose released format or digest is not the ordinary one

constexpr Section kTopicsSection{
    .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { tables.topics.save(image); },
    .begin_saving = [](Tables& tables, const BuiltHistory&) -> SavedPart {
      ImageWriter count;
      tables.topics.begin_saving(count);
      return {.bytes = tables.topics.saved_bytes_max(),
              .go_on = [head = std::string(count.content())](Tables& now, std::size_t& looks, ImageWriter& to) mutable {
                to.text(std::exchange(head, {}));
                return now.topics.go_on_saving(looks, to);
              }};
    },
    .restore = [](ImageReader& image,
                  const RestoreTarget& to) { return to.tables.topics.restore(image, to.last_position); },
    .digest =
        [](const Tables& tables, std::uint64_t /*tag*/, std::string& out) {
          if (tables.topics.settings_digest() != 0) { put_numbers(out, {tables.topics.settings_digest()}); }
          const ForgottenTopics& forgotten = tables.topics.forgotten();
          if (forgotten.count() != 0) { put_numbers(out, {forgotten.count(), forgotten.to().value}); }
        }};

/// Only the count and digest of the ids that outlive their events. The ids themselves are in the deltas.
constexpr Section kForeverIdsSection{
    .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { tables.ids.save(image); },
    .restore =
        [](ImageReader& image, const RestoreTarget& to) {
          to.tables.ids.restore(image);
          return true;
        },
    .tag = 7,
    .digest =
        [](const Tables& tables, std::uint64_t tag, std::string& out) {
          const ForeverIds& ids = tables.ids.forever();
          if (ids.size() != 0) { put_numbers(out, {tag, ids.size(), ids.digest()}); }
        }};

constexpr Section kLevelsSection{
    .since = kVersionWithLevels,
    .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { tables.levels.save(image); },
    .restore =
        [](ImageReader& image, const RestoreTarget& to) {
          to.tables.levels.restore(image);
          return to.tables.levels.level() <= wire::kLevelKnown;
        }};

/// The ranges of groups. Their size and digest are part of those of the groups.
constexpr Section kDeliveriesSection{
    .since = kVersionWithDeliveries,
    .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { tables.groups.save_deliveries(image); },
    .begin_saving = [](Tables& tables, const BuiltHistory&) -> SavedPart {
      tables.groups.begin_saving_deliveries();
      return {.go_on = [](Tables& now, std::size_t& looks, ImageWriter& to) {
        return now.groups.go_on_saving_deliveries(looks, to);
      }};
    },
    .restore = [](ImageReader& image, const RestoreTarget& to) { return to.tables.groups.restore_deliveries(image); }};

constexpr Section kScheduleSection = [] {
  Section section = table<&Tables::schedule>(kVersionWithPacks, 13);
  section.digest = [](const Tables& tables, std::uint64_t tag, std::string& out) {
    if (!tables.schedule.rows().empty()) { put_numbers(out, {tag, tables.schedule.digest(), tables.schedule.size()}); }
  };
  return section;
}();

constexpr Section kPackedClaimsSection{.since = kVersionWithPacks,
                                       .save = [](const Tables& tables, const BuiltHistory&,
                                                  ImageWriter& image) { image.number(tables.ids.claims_before_ms()); },
                                       .restore =
                                           [](ImageReader& image, const RestoreTarget& to) {
                                             to.tables.ids.forget_claims_before_ms(image.u64());
                                             return true;
                                           }};

constexpr Section kPacksSection{
    .since = kVersionWithPacks,
    .save = [](const Tables& tables, const BuiltHistory&,
               ImageWriter& image) { save_at_once(tables.packs.begin_saving(), image); },
    .begin_saving = [](Tables& tables, const BuiltHistory&) { return part_of(tables.packs.begin_saving()); },
    .restore = [](ImageReader& image, const RestoreTarget& to) { return to.tables.packs.restore(image); },
    .tag = 12,
    .digest =
        [](const Tables& tables, std::uint64_t tag, std::string& out) {
          const std::uint64_t digest = tables.packs.digest();
          if (digest != 0) { put_numbers(out, {tag, digest, tables.ids.claims_before_ms()}); }
        }};

/// Not replicated, so it has no digest.
constexpr Section kBuiltSection{
    .since = kVersionWithPacks,
    .save = [](const Tables&, const BuiltHistory& built,
               ImageWriter& image) { save_at_once(built.begin_saving(), image); },
    .begin_saving = [](Tables&, const BuiltHistory& built) { return part_of(built.begin_saving()); },
    .restore = [](ImageReader& image, const RestoreTarget& to) { return to.built.restore(image, to.tables.packs); }};

/// The topics' earlier rules, and the defaults of patterns.
constexpr Section kRulesSection{
    .since = kVersionWithPacks,
    .save = [](const Tables& tables, const BuiltHistory&,
               ImageWriter& image) { save_at_once(tables.topics.begin_saving_rules(), image); },
    .begin_saving = [](Tables& tables, const BuiltHistory&) { return part_of(tables.topics.begin_saving_rules()); },
    .restore = [](ImageReader& image, const RestoreTarget& to) { return to.tables.topics.restore_rules(image); }};

constexpr Section kUploadBoundSection{.since = kVersionOfLevel6,
                                      .save =
                                          [](const Tables& tables, const BuiltHistory&, ImageWriter& image) {
                                            image.number(tables.upload_bound.term.value);
                                            image.number(tables.upload_bound.last.value);
                                          },
                                      .restore =
                                          [](ImageReader& image, const RestoreTarget& to) {
                                            to.tables.upload_bound = {.term = raft::Term{image.u64()},
                                                                      .last = raft::Index{image.u64()}};
                                            return true;
                                          },
                                      .tag = 27,
                                      .digest =
                                          [](const Tables& tables, std::uint64_t tag, std::string& out) {
                                            const UploadBound& bound = tables.upload_bound;
                                            if (bound.term != raft::Term{}) {
                                              put_numbers(out, {tag, bound.term.value, bound.last.value});
                                            }
                                          }};

/// Their digest is part of that of the groups.
constexpr Section kLossDatesSection{
    .since = kVersionOfLevel6,
    .save = [](const Tables& tables, const BuiltHistory&, ImageWriter& image) { tables.groups.save_loss_dates(image); },
    .restore = [](ImageReader& image, const RestoreTarget& to) { return to.tables.groups.restore_loss_dates(image); }};

/// How far the broker's own retention has come, which claims follow.
constexpr Section kAgedSection{.since = kVersionOfLevel9,
                               .save = [](const Tables& tables, const BuiltHistory&,
                                          ImageWriter& image) { image.number(tables.topics.aged_before_ms()); },
                               .restore =
                                   [](ImageReader& image, const RestoreTarget& to) {
                                     to.tables.topics.age_before(image.u64());
                                     return true;
                                   },
                               .tag = 50,
                               .digest =
                                   [](const Tables& tables, std::uint64_t tag, std::string& out) {
                                     if (tables.topics.aged_before_ms() != 0) {
                                       put_numbers(out, {tag, tables.topics.aged_before_ms()});
                                     }
                                   }};

/// It follows from the entry that raised the level, so it has no digest.
constexpr Section kWholeUsageSection{
    .since = kVersionOfLevel10,
    .save = [](const Tables& tables, const BuiltHistory&,
               ImageWriter& image) { image.number(tables.header_sizes.whole_after().value); },
    .restore =
        [](ImageReader& image, const RestoreTarget& to) {
          to.tables.header_sizes.count_whole_after(Position{image.u64()});
          return true;
        }};

// --- the list

constexpr std::array kSections{
#define WEIR_TABLE(Class, member, section, lifecycle) section,
#define WEIR_SECTION(section) section,
#include "broker/core/state/tables/tables.inc"
#undef WEIR_SECTION
#undef WEIR_TABLE
};

constexpr auto kSectionsByTag = [] {
  auto sections = kSections;
  std::ranges::sort(sections, {}, &Section::tag);
  return sections;
}();

/// From version 11 on, it stands before the section.
[[nodiscard]] std::uint16_t place_of(const Section& section) {
  return static_cast<std::uint16_t>(1 + (&section - kSections.data()));
}

}  // namespace

std::uint16_t saved_version(const Tables& tables) {
  return tables.levels.level() >= wire::Level::saved_state_14 ? kVersionOfLevel10 : kVersionOfLevel9;
}

void save_tables(const Tables& tables, const BuiltHistory& built, ImageWriter& image) {
  for (const Section& section : kSections) {
    if (section.since > saved_version(tables)) { continue; }
    image.number(place_of(section));
    section.save(tables, built, image);
  }
}

TablesSaving::TablesSaving(Tables& tables, const BuiltHistory& built) {
  for (const Section& section : kSections) {
    if (section.since > saved_version(tables)) { continue; }
    parts_.push_back({.go_on = [place = place_of(section)](Tables&, std::size_t&, ImageWriter& image) {
      image.number(place);
      return true;
    }});
    if (section.begin_saving != nullptr) {
      parts_.push_back(section.begin_saving(tables, built));
    } else {
      ImageWriter whole;
      section.save(tables, built, whole);
      RowSaving rows;
      rows.add(whole);
      parts_.push_back(part_of(std::move(rows)));
    }
    bytes_ += parts_.back().bytes;
  }
}

bool TablesSaving::go_on(Tables& tables, std::size_t looks, ImageWriter& image) {
  while (!parts_.empty() && parts_.front().go_on(tables, looks, image)) { parts_.pop_front(); }
  return parts_.empty();
}

bool restore_tables(ImageReader& image, Position last_position, Tables& tables, BuiltHistory& built) {
  const RestoreTarget to{.tables = tables, .built = built, .last_position = last_position};
  if (image.version() < kVersionOfLevel7) {
    return std::ranges::all_of(kSections, [&](const Section& section) {
      return section.since > image.version() || section.restore(image, to);
    });
  }
  for (std::size_t last = 0; !image.at_end();) {
    const std::size_t place = image.u16();
    if (place <= std::exchange(last, place) || place > kSections.size() || !kSections[place - 1].restore(image, to)) {
      return false;
    }
  }
  return true;
}

void digest_tables(const Tables& tables, std::string& numbers) {
  for (const Section& section : kSectionsByTag) {
    if (section.digest != nullptr) { section.digest(tables, section.tag, numbers); }
  }
}

}  // namespace weir::broker
