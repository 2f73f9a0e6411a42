// The settings of packs. The rest of the table is in config_settings.cpp.
#include <array>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"

namespace weir::broker {
namespace {

row::Parsed set_pack_log_bytes(Config& config, std::string_view text) {
  config.node.packs.log_bytes = 0;
  if (values::word(text) == "auto") { return {}; }
  const auto bytes = values::parse_size(text, values::kSizeMax);
  if (!bytes) { return std::unexpected("must be auto, or " + bytes.error()); }
  if (*bytes < storage::LmdbLogStore::kSegmentBytesMin) {
    return std::unexpected("must be at least " + values::show_size(storage::LmdbLogStore::kSegmentBytesMin) + ", not " +
                           values::quoted(text));
  }
  config.node.packs.log_bytes = *bytes;
  return {};
}

constexpr std::array kPacks = row::section(
    "Packs",
    std::array{
        row::other(
            "pack.after", "pack-after",
            {.help = "Once the oldest event in the log has this age, those that are at least half as old move into "
                     "compressed packs",
             .values = "An age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "The leader decides what is packed, merged and erased."},
            [](Config& c, std::string_view t) { return row::assign(c.node.packs.after_ms, values::parse_age(t)); },
            [](const Config& c) { return values::show_age(c.node.packs.after_ms); }),
        row::other("pack.log_bytes", "pack-log-bytes",
                   {.help = "Beyond this size of the unpacked log, its oldest events are packed whatever their age. At "
                            "four times this size plus one log file, publishes are answered with 503 `overloaded`",
                    .values = "`auto`, or `256KiB` to `1024GiB`",
                    .preset = "`auto`",
                    .advice = "`auto` is 1 GiB, or four log files if `disk.segment_bytes` is `auto` and that is less. "
                              "Raise it to absorb longer bursts; the log then takes more disk and memory."},
                   set_pack_log_bytes,
                   [](const Config& c) {
                     return c.node.packs.log_bytes == 0 ? std::string("auto")
                                                        : values::show_size(c.node.packs.log_bytes);
                   }),
        row::other(
            "pack.erase_within", "pack-erase-within",
            {.help = "Events that retention or a removal has ended are gone from all disks within this time",
             .values = "An age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "Each erasure rewrites the packs that hold such events, so a shorter time costs more disk "
                       "writes."},
            [](Config& c, std::string_view t) {
              return row::assign(c.node.packs.erase_within_ms, values::parse_age(t));
            },
            [](const Config& c) { return values::show_age(c.node.packs.erase_within_ms); }),
        row::toggle<[](auto& c) -> auto& { return c.node.packs.merges; }>(
            "pack.merge", "pack-merge", SettingShape::value,
            {.help = "Whether small packs are merged into larger ones",
             .advice = "Without merging, the number of packs grows with time instead of with the bytes kept. Packs "
                       "with removed events are rewritten either way."}),
        row::bytes<[](auto& c) -> auto& { return c.node.packs.cache_bytes; }>(
            "pack.cache_bytes", "pack-cache-bytes",
            {.help = "Recently read events from packs that are kept in memory for readers",
             .preset = "an eighth of `limits.memory`, at most 96 MiB",
             .advice = "Raise it if many consumers read different parts of the history at the same time."}),
        row::other(
            "compact.tombstones", "compact-tombstones",
            {.help = "How long a compacted topic keeps the tombstone of a deleted key",
             .values = "An age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "A reader that is away for longer may get a `gap`, and must then load the state again."},
            [](Config& c, std::string_view t) { return row::assign(c.node.packs.tombstones_ms, values::parse_age(t)); },
            [](const Config& c) { return values::show_age(c.node.packs.tombstones_ms); }),
        row::bytes<[](auto& c) -> auto& { return c.node.packs.key_bytes; }>(
            "compact.key_bytes", "compact-key-bytes",
            {.help = "Memory for the keys of the topics that are read with `from=state` or `/v1/keys`. A state that "
                     "does not fit gets 507. The leader takes as much again while it compacts",
             .preset = "an eighth of `limits.memory`, at most 512 MiB",
             .advice = "A key takes about 150 bytes, and those of its topic's name and its own."}),
    });

}  // namespace

std::vector<Setting> pack_settings() {
  return {kPacks.begin(), kPacks.end()};
}

}  // namespace weir::broker
