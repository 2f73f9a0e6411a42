// The settings of retention. The rest of the table is in config_settings.cpp.
#include <array>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"

namespace weir::broker {
namespace {

[[nodiscard]] std::expected<std::uint64_t, std::string> retained_size_of(std::string_view text) {
  return values::parse_size(text, values::kSizeMax);
}

[[nodiscard]] std::expected<std::uint64_t, std::string> events_of(std::string_view text) {
  return values::parse_count(text, 1, kNumberLimit - 1);
}

constexpr std::array kRetention = row::section(
    "Retention",
    std::array{
        row::other(
            "retention.age", "retention-age",
            {.help = "Events older than this are deleted",
             .values = "`off`, or an age such as `60s`, `1h30m` or `7d`, up to 100 years",
             .advice = "The three retention settings apply to topics without settings of their own, and the "
                       "strictest decides. While members differ, the leader uses the values that delete least."},
            [](Config& c, std::string_view t) { return row::set_limit(c.node.retention.age_ms, t, values::parse_age); },
            [](const Config& c) { return row::show_limit(c.node.retention.age_ms, values::show_age); }),
        row::other(
            "retention.bytes", "retention-bytes",
            {.help = "Each topic keeps this many bytes of event bodies; the oldest events are deleted first",
             .values = "`off`, or `64` to `1024GiB`"},
            [](Config& c, std::string_view t) { return row::set_limit(c.node.retention.bytes, t, retained_size_of); },
            [](const Config& c) { return row::show_limit(c.node.retention.bytes, values::show_size); }),
        row::other(
            "retention.count", "retention-count",
            {.help = "Each topic keeps this many events; the oldest are deleted first",
             .values = "`off`, or a number from `1` on"},
            [](Config& c, std::string_view t) { return row::set_limit(c.node.retention.count, t, events_of); },
            [](const Config& c) {
              return row::show_limit(c.node.retention.count, [](std::uint64_t n) { return std::to_string(n); });
            }),
        row::toggle<[](auto& c) -> auto& { return c.node.retention.is_paused; }>(
            "retention.paused", "retention-paused", SettingShape::toggle,
            {.help = "Nothing is removed automatically: no event by retention or compaction, no idle topic, and no key "
                     "whose `ttl` is over",
             .advice = "For the first start after a restore. One member that has it pauses the cluster. The disk fills "
                       "up meanwhile, and a purge may have to wait."}),
        row::other(
            "expire.remember", "expire-remember",
            {.help = "How long an expired topic keeps its offsets. Then its name is forgotten, and costs no memory",
             .values = "An age such as `60s`, `1h` or `7d`",
             .advice = "Until then, gaps are exact. Afterwards the name begins again at offset 0. While members "
                       "differ, the leader uses the longest time."},
            [](Config& c, std::string_view t) {
              return row::assign(c.node.retention.remember_ms, values::parse_age(t));
            },
            [](const Config& c) { return values::show_age(c.node.retention.remember_ms); }),
    });

}  // namespace

std::vector<Setting> retention_settings() {
  return {kRetention.begin(), kRetention.end()};
}

}  // namespace weir::broker
