#include "wire/level_entry.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/rules.hpp"

namespace weir::wire {

raft::Bytes encode(const LevelEntry& entry) {
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(fbs::CreateLevelEntry(builder, entry.time_ms, static_cast<std::uint16_t>(entry.level)));
  return release(builder);
}

std::expected<LevelEntry, Error> decode_level(const raft::Bytes& data) {
  if (data.size() > kEntryBytesMax) {
    return std::unexpected(Error{Errc::too_large, "LEVEL entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto* table = verified<fbs::LevelEntry>(bytes.view(), VerifyLimits{.depth = 1, .tables = 1});
  if (table == nullptr) { return malformed("LEVEL entry: not a FlatBuffer of this schema"); }
  Rules rules("LEVEL entry");
  rules.that(table->time_ms().has_value(), "time: present");
  rules.number(table->time_ms().value_or(0), "time: below 2^62");
  rules.that(table->level() > 0, "level: not 0");
  if (!rules.hold()) { return rules.error(); }
  const LevelEntry entry{.time_ms = *table->time_ms(), .level = Level{table->level()}};
  if (entry.level > kLevelKnown) {
    return malformed("the cluster is at feature level " + to_string(entry.level) + ", and this weir knows only level " +
                     to_string(kLevelKnown) + "; upgrade this node");
  }
  return entry;
}

}  // namespace weir::wire
