#include "broker/config/running_settings.hpp"

#include <algorithm>
#include <array>

namespace weir::broker {
namespace {

/// All of these are read each time that they are needed, and by nothing in the core. What is missing here is in force
/// from the start on, in the core, the kernel or the budget for memory.
constexpr std::array<std::string_view, 18> kChangeable = {
    "http.origins",
    "limits.subscriptions",
    "limits.event_bytes",
    "limits.batch_bytes",
    "limits.batch_events",
    "limits.id_bytes",
    "limits.json_depth",
    "limits.header_bytes",
    "limits.headers",
    "limits.request_line_bytes",
    "limits.publish_timeout_ms",
    "limits.body_timeout_ms",
    "limits.idle_timeout_ms",
    "limits.heartbeat_ms",
    "limits.handshake_timeout_ms",
    "limits.ping_timeout_ms",
    "drain_timeout_ms",
    "log.level",
};

/// What follows from another setting changes together with that one.
[[nodiscard]] bool is_given(const EffectiveSetting& setting) {
  return !setting.origin.starts_with("default");
}

}  // namespace

bool changes_on_signal(std::string_view key) {
  return std::ranges::find(kChangeable, key) != kChangeable.end();
}

bool RunningSettings::take(const Read& read, const Log& log) {
  if (!read) {
    log.error("the settings cannot be used; nothing has changed", {{"why", read.error().text}});
    return false;
  }
  for (std::size_t i = 0; i < loaded_.settings.size(); ++i) {
    EffectiveSetting& in_force = loaded_.settings[i];
    const EffectiveSetting& found = read->settings[i];
    const bool differs = in_force.value != found.value && (is_given(in_force) || is_given(found));
    if (!differs) { continue; }
    if (!changes_on_signal(found.key) || !settings()[i].set(loaded_.config, found.value)) {
      log.warn("a changed setting needs a restart", {{"setting", found.key}, {"origin", found.origin}});
      continue;
    }
    log.info("a setting has changed", {{"setting", found.key}, {"value", found.value}, {"origin", found.origin}});
    in_force = found;
  }
  // A file with another name needs a restart, like any changed setting.
  Config& config = loaded_.config;
  if (read->config.tokens.admin_file == config.tokens.admin_file && read->config.admin != config.admin) {
    config.admin = read->config.admin;
    log.info("the admin token has changed", {{"name", config.admin->name}, {"file", config.tokens.admin_file}});
  }
  return true;
}

}  // namespace weir::broker
