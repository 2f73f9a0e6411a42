#include "broker/config/shared_settings.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "raft/check.hpp"
#include "values/checksum.hpp"

namespace weir::broker {
namespace {

/// `digest`: the value may be long, and is not for everybody who can ask /readyz.
enum class StatedAs : std::uint8_t { value = 1, digest = 2 };

struct SharedRow {
  std::string_view key;
  StatedAs stated = StatedAs::value;
};

/// With different values, the cluster behaves differently depending on who leads, or on whom a client asks. None of
/// them changes on SIGHUP, so a hello stays true. Secrets are left out: they differ while they are rotated.
constexpr auto kSharedRows = std::to_array<SharedRow>({
    {"topics.auto_create"},
    {"digest.every_entries"},
    {"kafka.partitions"},
    {"kafka.transaction_timeout_max_ms"},
    {"jwt.issuer", StatedAs::digest},
    {"jwt.audience", StatedAs::digest},
    {"jwt.require", StatedAs::digest},
    {"jwt.types", StatedAs::digest},
    {"jwt.leeway"},
    {"jwt.allow", StatedAs::digest},
    {"jwt.allow_max", StatedAs::digest},
    {"jwt.rate"},
    {"jwt.burst"},
    {"jwt.byte_rate"},
    {"retention.age"},
    {"retention.bytes"},
    {"retention.count"},
    {"retention.paused"},
    {"expire.remember"},
    {"pack.after"},
    {"pack.log_bytes"},
    {"pack.erase_within"},
    {"pack.merge"},
    {"compact.tombstones"},
    {"bucket.url", StatedAs::digest},
    {"bucket.tail_every"},
    {"bucket.delete_after"},
    {"bucket.read_only"},
    {"raft.election_timeout_min_ms"},
    {"raft.election_timeout_max_ms"},
    {"raft.heartbeat_ms"},
});

[[nodiscard]] std::string stated_value(const SharedRow& row, std::string value) {
  if (row.stated == StatedAs::digest && !value.empty()) {
    return "#" + std::to_string(static_cast<std::uint32_t>(xxh3(value)));
  }
  std::erase(value, ' ');
  return value;
}

}  // namespace

bool must_be_equal(std::string_view key) {
  return std::ranges::find(kSharedRows, key, &SharedRow::key) != kSharedRows.end();
}

wire::SharedSettings shared_settings_of(std::span<const EffectiveSetting> in_force) {
  wire::SharedSettings shared;
  for (const EffectiveSetting& setting : in_force) {
    const auto row = std::ranges::find(kSharedRows, std::string_view(setting.key), &SharedRow::key);
    if (row != kSharedRows.end()) { shared[setting.key] = stated_value(*row, setting.value); }
  }
  WEIR_CHECK(shared.size() == kSharedRows.size());
  return shared;
}

}  // namespace weir::broker
