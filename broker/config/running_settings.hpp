// The settings of a broker that runs. On SIGHUP their sources are read again, and those that can change do; for the
// others the log says that they need a restart.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "broker/config/config.hpp"
#include "values/input_error.hpp"

namespace weir::broker {

/// Whether this setting takes effect on SIGHUP.
[[nodiscard]] bool changes_on_signal(std::string_view key);

class RunningSettings {
 public:
  /// `loaded` is what `sources` said at the start.
  RunningSettings(LoadedConfig loaded, ConfigSources sources)
      : loaded_(std::move(loaded)), sources_(std::move(sources)) {}

  /// The settings in force. Main thread.
  [[nodiscard]] const Config& config() const { return loaded_.config; }

  using Read = std::expected<LoadedConfig, values::InputError>;
  /// Reads the sources again, and changes nothing. Any thread: nothing in this process changes its environment.
  [[nodiscard]] Read read() const { return load_config(sources_); }
  /// Takes over what can change, and logs what has changed. Returns false if there was an error: then nothing changes.
  /// Main thread.
  bool take(const Read& read, const Log& log);

 private:
  LoadedConfig loaded_;
  const ConfigSources sources_;
};

}  // namespace weir::broker
