#include "clients/cli/help.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "values/typed.hpp"

namespace weir::cli {
namespace {

struct HelpGroup {
  std::string_view heading;  ///< begins with "Commands", by which packaging/facts.py knows it
  std::string_view commands;
};

constexpr std::array kHelpGroups{
    HelpGroup{.heading = "Commands for running brokers", .commands = "dev serve config"},
    HelpGroup{.heading = "Commands for events", .commands = "pub sub get event key id push mirror"},
    HelpGroup{.heading = "Commands for topics and groups", .commands = "topic group apply txn"},
    HelpGroup{.heading = "Commands for operating a cluster",
              .commands = "cluster connection health doctor purge raft bench"},
    HelpGroup{.heading = "Commands for access", .commands = "token revocation certificate secret"},
    HelpGroup{.heading = "Commands for backup and recovery", .commands = "backup restore recover give-up storage"},
};
constexpr std::string_view kHelpForTheRest = "Commands for other purposes";

/// CLI11's own groups are in the order in which commands were added, and the broker adds its commands first.
class GroupedHelp final : public CLI::Formatter {
 public:
  [[nodiscard]] std::string make_subcommands(const CLI::App* root, CLI::AppFormatMode /*mode*/) const override {
    // A command without a group is hidden.
    auto rest = root->get_subcommands([](const CLI::App* command) { return !command->get_group().empty(); });
    std::string out;
    for (const HelpGroup& group : kHelpGroups) {
      std::vector<const CLI::App*> listed;
      for (const std::string& name : values::split_list(group.commands)) {
        const auto found = std::ranges::find_if(rest, [&name](const CLI::App* one) { return one->get_name() == name; });
        if (found == rest.end()) { continue; }
        listed.push_back(*found);
        rest.erase(found);
      }
      out += section(group.heading, listed);
    }
    return out + section(kHelpForTheRest, rest);
  }

 private:
  [[nodiscard]] std::string section(std::string_view heading, const std::vector<const CLI::App*>& commands) const {
    if (commands.empty()) { return {}; }
    std::string out = '\n' + std::string(heading) + ":\n";
    for (const CLI::App* command : commands) { out += make_subcommand(command); }
    return out;
  }
};

}  // namespace

void group_commands_in_help(CLI::App& root) {
  root.formatter(std::make_shared<GroupedHelp>());
}

}  // namespace weir::cli
