// The commands `weir restore` and `weir recover` (docs/api.md), for data folders that no node uses. Main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>

#include "broker/app/restore.hpp"
#include "broker/config/config.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace weir::broker {

/// The data folder, the node's name and the size of its files, as `weir serve` would use them: from these flags if they
/// are given, else from the environment and the settings file. Throws std::runtime_error.
[[nodiscard]] Config offline_config(std::initializer_list<const CLI::Option*> flags);

/// `report` receives the exit code, as in add_server_commands().
void add_copy_commands(CLI::App& root, const std::function<void(int exit_code)>& report);

/// `weir give-up PACK --data FOLDER`, with `--yes` if `how` is Recover::go. Returns the exit code. Throws
/// std::runtime_error if the call is wrong.
[[nodiscard]] int give_up_offline(const std::string& folder, std::uint64_t pack, Recover how);

}  // namespace weir::broker
