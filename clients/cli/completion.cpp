#include "clients/cli/completion.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {
namespace {

/// completion.bash, which reads the tables below.
constexpr std::string_view kScript =
#include "clients/cli/completion_bash.inc"
    ;

/// An associative array of bash whose values are lists of words.
class BashTable {
 public:
  explicit BashTable(std::string name) : name_(std::move(name)) {}

  void add(const std::string& key, const std::vector<std::string>& words) {
    if (!words.empty()) { rows_ += "  ['" + key + "']='" + CLI::detail::join(words, " ") + "'\n"; }
  }
  [[nodiscard]] std::string text() const { return "declare -gA _weir_" + name_ + "=(\n" + rows_ + ")\n"; }

 private:
  std::string name_;
  std::string rows_;
};

struct CompletionTables {
  BashTable words{"words"};
  BashTable options{"options"};
  BashTable listings{"listings"};
  BashTable choices{"choices"};
};

/// The key of what is typed behind `path`.
std::string followed_by(const std::string& path, const std::string& word) {
  return path + ' ' + word;
}

/// All values of an option, if its help lists them: as `TEXT:{a,b}`, or for a setting as `Values: a, b or c`.
std::vector<std::string> choices_of(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  if (const auto brace = type.find('{'); brace != std::string::npos) {
    return CLI::detail::split(type.substr(brace + 1, type.find('}') - brace - 1), ',');
  }
  constexpr std::string_view kValues = "Values: ";
  const std::string& help = option.get_description();
  const auto values = help.rfind(kValues);
  if (values == std::string::npos) { return {}; }
  std::string list = CLI::detail::find_and_replace(help.substr(values + kValues.size()), " or ", ",");
  list = CLI::detail::find_and_replace(std::move(list), ", ", ",");
  return list.contains(',') && !list.contains(' ') ? CLI::detail::split(list, ',') : std::vector<std::string>{};
}

/// The command that lists values for the first argument of `verb`. Empty if none does, or if it names something new.
std::vector<std::string> listing_of(const CLI::App& verb) {
  const auto arguments = verb.get_options([](const CLI::Option* option) { return option->get_positional(); });
  if (arguments.empty() || verb.get_name() == "create" || verb.get_name() == "add") { return {}; }
  const std::string kind = arguments.front()->get_name(true);
  if (kind == "TOPIC" || kind == "PATTERN") { return {"topic", "ls"}; }
  if (kind == "GROUP") { return {"group", "ls"}; }
  const std::string& parent = verb.get_parent()->get_name();
  if (parent == "cluster") { return {"cluster", "status"}; }
  if (parent == "token") { return {"token", "ls"}; }
  return {};
}

/// Adds the options of one command, which is typed as `path`.
void add_options_to(CompletionTables& tables, const CLI::App& verb, const std::string& path) {
  std::vector<std::string> names;
  for (const CLI::Option* option : verb.get_options()) {
    if (option->get_group().empty()) { continue; }  // hidden
    const auto add = [&](const std::string& name) {
      names.push_back(name);
      tables.choices.add(followed_by(path, name), choices_of(*option));
    };
    for (const std::string& name : option->get_snames()) { add("-" + name); }
    for (const std::string& name : option->get_lnames()) { add("--" + name); }
  }
  tables.options.add(path, names);
}

std::string bash_completion(const CLI::App& root) {
  CompletionTables tables;
  std::vector<std::pair<const CLI::App*, std::string>> open{{&root, "weir"}};
  while (!open.empty()) {
    const auto [verb, path] = std::move(open.back());
    open.pop_back();
    std::vector<std::string> words;
    for (const CLI::App* below : verb->get_subcommands([](const CLI::App* one) { return !one->get_group().empty(); })) {
      words.push_back(below->get_name());
      open.emplace_back(below, followed_by(path, below->get_name()));
    }
    tables.words.add(path, words);
    tables.listings.add(path, listing_of(*verb));
    add_options_to(tables, *verb, path);
  }
  return tables.words.text() + tables.options.text() + tables.listings.text() + tables.choices.text() + '\n' +
         std::string(kScript);
}

}  // namespace

void add_completion(CLI::App& root) {
  auto* verb = root.add_subcommand("completion", "Print completions for a shell: source <(weir completion bash)");
  verb->add_option("SHELL", "The shell that reads them")->required()->check(CLI::IsMember({"bash"}));
  verb->callback([&root] { print_data(bash_completion(root)); });
}

}  // namespace weir::cli
