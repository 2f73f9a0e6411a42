#include "broker/core/members/level_gate.hpp"

#include <algorithm>

namespace weir::broker {

LevelAllowed level_allowed(const wire::ConfigEntry& config, const wire::Hello& self, const Peers& peers) {
  LevelAllowed allowed{.level = self.level, .held_back = {}};
  const auto hold_back = [&allowed](const std::string& node, wire::Level level, std::string why) {
    allowed.level = std::min(allowed.level, level);
    allowed.held_back.push_back({.node = node, .why = std::move(why), .level = level});
  };
  for (const auto& member : config.members) {
    const auto peer = peers.find(member.node);
    const bool is_self = member.name == self.node;
    if (!is_self && peer == peers.end()) {
      if (wire::kLevelServed < self.level) {
        hold_back(member.name, wire::kLevelServed, "is not connected, so its level is unknown");
      }
      continue;
    }
    const wire::Hello& hello = is_self ? self : peer->second;
    if (hello.level < self.level) {
      hold_back(member.name, hello.level, "runs an older weir, which knows level " + to_string(hello.level));
    }
    if (hello.level_max != wire::Level{} && hello.level_max < self.level) {
      hold_back(member.name, hello.level_max, "has cluster.hold_level set to " + to_string(hello.level_max));
    }
  }
  return allowed;
}

std::vector<HeldBack> below_served(std::vector<HeldBack> held_back) {
  std::erase_if(held_back, [](const HeldBack& each) { return each.level >= wire::kLevelServed; });
  return held_back;
}

std::string to_text(const std::vector<HeldBack>& held_back) {
  std::string text;
  for (const auto& each : held_back) { text += (text.empty() ? "" : ", ") + each.node + " (" + each.why + ")"; }
  return text;
}

}  // namespace weir::broker
