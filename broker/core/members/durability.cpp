#include "broker/core/members/durability.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace weir::broker {
namespace {

struct VolatilityRow {
  Volatility volatility;
  std::string_view key;
  std::string_view cause;
};

constexpr auto kVolatilityRows = std::to_array<VolatilityRow>({
    {Volatility::no_fsync, "volatile.no_fsync", "disk.durability is os, so nothing is fsynced; remove that setting"},
    {Volatility::in_memory, "volatile.in_memory", "the data directory is in memory (tmpfs); put it on a disk"},
});

}  // namespace

void state_volatility(wire::SharedSettings& stated, Volatility volatility) {
  stated[std::string(std::ranges::find(kVolatilityRows, volatility, &VolatilityRow::volatility)->key)] = "true";
}

std::optional<Volatility> volatility_in(const wire::SharedSettings& stated) {
  for (const VolatilityRow& row : kVolatilityRows) {
    if (stated.contains(std::string(row.key))) { return row.volatility; }
  }
  return std::nullopt;
}

std::vector<std::string> volatility_warnings(const VolatileVoters& voters) {
  std::vector<std::string> warnings;
  for (const VolatilityRow& row : kVolatilityRows) {
    std::string names;
    for (const auto& [name, volatility] : voters) {
      if (volatility == row.volatility) { names.append(names.empty() ? "" : ", ").append(name); }
    }
    if (names.empty()) { continue; }
    warnings.push_back("a power cut loses acknowledged events on " + names + ": " + std::string(row.cause));
  }
  return warnings;
}

}  // namespace weir::broker
