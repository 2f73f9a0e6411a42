#include "broker/app/serve_command.hpp"

#include <CLI/CLI.hpp>
#include <boost/system/system_error.hpp>
#include <cstdio>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "broker/app/app.hpp"
#include "broker/app/copy_commands.hpp"
#include "broker/config/config.hpp"
#include "broker/config/config_reference.hpp"
#include "broker/config/config_show.hpp"
#include "broker/process/process.hpp"
#include "storage/inspect.hpp"

namespace weir::broker {
namespace {

/// The options of CLI11 by flag. They live as long as the parser.
using Options = std::map<std::string, CLI::Option*, std::less<>>;

[[nodiscard]] std::string help_text(const Setting& setting) {
  std::string text(setting.text.help);
  text += "\nIn the file: " + std::string(setting.key) + ". Values: " + values_text(setting);
  std::erase(text, '`');
  return text;
}

[[nodiscard]] std::shared_ptr<Options> add_settings(CLI::App& command) {
  auto options = std::make_shared<Options>();
  options->emplace("config", command.add_option("--config", "TOML file with settings; also WEIR_CONFIG"));
  for (const Setting& setting : settings()) {
    const std::string flag(setting.flag);
    const std::string help = help_text(setting);  // const: CLI11 would take it for a variable to set
    CLI::Option* option = setting.shape == SettingShape::toggle ? command.add_flag("--" + flag, help)
                                                                : command.add_option("--" + flag, help);
    if (setting.shape == SettingShape::list) { option->take_all(); }
    option->group(std::string(setting.section));
    options->emplace(flag, option);
  }
  return options;
}

[[nodiscard]] ConfigSources sources(const Options& options) {
  std::map<std::string, std::string, std::less<>> flags;
  for (const auto& [flag, option] : options) {
    const bool is_list = option->get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll;
    for (const std::string& value : option->results()) {
      std::string& text = flags[flag];
      if (!is_list) { text.clear(); }
      text += text.empty() ? value : ',' + value;
    }
  }
  return sources_of(std::move(flags));
}

[[nodiscard]] LoadedConfig load(const ConfigSources& sources) {
  auto loaded = load_config(sources);
  if (!loaded) { fail_on_input(loaded.error()); }
  return std::move(*loaded);
}

[[nodiscard]] int run_serve(ConfigSources given) {
  const auto fail_for_now = [](const std::exception& failure) {
    static_cast<void>(std::fputs(("weir: " + std::string(failure.what()) + "\n").c_str(), stderr));
    return 1;
  };
  try {
    LoadedConfig loaded = load(given);
    return run_broker({std::move(loaded), std::move(given)});
  } catch (const TransientFailure& failure) {
    return fail_for_now(failure);
  } catch (const boost::system::system_error& failure) {
    if (values::reason_of_errno(failure.code().value()) != values::Reason::system_failure) { throw; }
    return fail_for_now(failure);
  }
}

void print_settings(const LoadedConfig& loaded, const std::string& format) {
  for (const std::string& remark : loaded.config.remarks) {
    static_cast<void>(std::fputs(("weir: " + remark + "\n").c_str(), stderr));
  }
  const std::string text = format == "json" ? settings_json(loaded) : settings_table(loaded);
  static_cast<void>(std::fputs(text.c_str(), stdout));
  static_cast<void>(std::fflush(stdout));
}

using Inspection = std::expected<void, storage::Error> (*)(const std::string&, const storage::LinePrinter&);

/// Adds a command that looks into a data folder that no node uses. Its exit code is 1 if the folder is damaged.
void add_inspection(CLI::App& parent, const char* name, const char* help, Inspection inspect,
                    const std::function<void(int exit_code)>& report) {
  CLI::App* command = parent.add_subcommand(name, help);
  const CLI::Option* data = command->add_option("--data", "Folder of the node's log; default: as for 'weir serve'");
  command->callback([data, inspect, report] {
    const auto done = inspect(offline_config({data}).data, [](const std::string& line) {
      static_cast<void>(std::fputs((line + "\n").c_str(), stdout));
    });
    static_cast<void>(std::fflush(stdout));
    if (done) { return; }
    if (is_usage(done.error())) { throw std::runtime_error(done.error().text); }
    static_cast<void>(std::fputs((done.error().text + "\n").c_str(), stderr));
    report(1);
  });
}

}  // namespace

void add_server_commands(CLI::App& root, const std::function<void(int exit_code)>& report) {
  CLI::App* serve = root.add_subcommand("serve", "Run one broker");
  serve->callback([options = add_settings(*serve), report] { report(run_serve(sources(*options))); });

  CLI::App* config = root.add_subcommand("config", "The broker's settings");
  config->require_subcommand(1);
  CLI::App* show = config->add_subcommand("show", "Each setting in force and where it came from");
  const auto format = std::make_shared<std::string>("table");
  show->add_option("-o,--output", *format, "Output format")->check(CLI::IsMember({"table", "json"}));
  show->callback([options = add_settings(*show), format] { print_settings(load(sources(*options)), *format); });

  config->add_subcommand("reference", "All settings as a page of Markdown: docs/configuration.md")->callback([] {
    static_cast<void>(std::fputs(config_reference().c_str(), stdout));
    static_cast<void>(std::fflush(stdout));
  });

  add_copy_commands(root, report);
  CLI::App* look = root.add_subcommand("storage", "Look into the data folder of a node that is stopped");
  look->require_subcommand(1);
  add_inspection(*look, "check", "Verify every byte; exit 1 and the file's name if one is damaged",
                 storage::check_folder, report);
  add_inspection(*look, "dump", "Every row of every file", storage::dump_folder, report);
}

}  // namespace weir::broker
