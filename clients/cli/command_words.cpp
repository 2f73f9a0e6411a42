#include "clients/cli/command_words.hpp"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <array>
#include <numeric>
#include <string_view>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"

namespace weir::cli {
namespace {

/// Those of add_shared_options. Each takes a value.
constexpr auto kSharedOptions =
    std::to_array<std::string_view>({"--server", "--ca", "--token-file", "--timeout", "--output", "-o"});

/// The options and arguments that take a name. Keys, ids and payloads may be anything.
constexpr auto kNamingOptions =
    std::to_array<std::string_view>({"NAME", "SUBJECT", "TOPIC", "PATTERN", "GROUP", "ID", "--group", "--topic",
                                     "--dead-letter", "--name", "--principal", "--tenant"});

/// What other tools call weir's commands. The words of a row stand for each other.
constexpr auto kSynonyms = std::to_array<std::string_view>({
    "pub publish produce send",
    "sub subscribe consume tail",
    "get read",
    "ls list",
    "rm remove delete del",
    "create add new",
    "info show describe status",
    "set update edit alter",
    "serve server start run",
    "txn transaction transactions",
    "revocation ban revoke",
    "group consumer consumers",
    "topic stream streams",
});

std::vector<const CLI::App*> commands_of(const CLI::App& parent) {
  return parent.get_subcommands([](const CLI::App* /*command*/) { return true; });
}

std::string path_of(const CLI::App& command) {
  std::string path = command.get_name();
  for (const CLI::App* above = command.get_parent(); above != nullptr; above = above->get_parent()) {
    path.insert(0, above->get_name() + " ");
  }
  return path;
}

/// Levenshtein's distance.
std::size_t edits_between(std::string_view one, std::string_view other) {
  std::vector<std::size_t> row(other.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (const char letter : one) {
    std::size_t diagonal = row[0]++;
    for (std::size_t i = 1; i < row.size(); ++i) {
      const std::size_t replaced = diagonal + (letter == other[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

bool is_synonym(const std::string& word, const std::string& name) {
  return std::ranges::any_of(kSynonyms, [&](std::string_view row) {
    const auto words = values::split_list(row);
    return std::ranges::count(words, word) > 0 && std::ranges::count(words, name) > 0;
  });
}

bool is_misspelling(const std::string& word, const std::string& name) {
  const bool is_beginning = word.size() >= 3 && name.starts_with(word);
  return is_beginning || edits_between(word, name) <= (name.size() < 6 ? 1U : 2U);
}

/// Synonyms, else misspellings, else commands of this name one level down, as `cluster status` is for `status`.
std::vector<std::string> suggestions_for(const CLI::App& parent, const std::string& word) {
  std::array<std::vector<std::string>, 3> by_likelihood;
  for (const CLI::App* command : commands_of(parent)) {
    if (command->get_group().empty()) { continue; }  // hidden
    if (is_synonym(word, command->get_name())) { by_likelihood[0].push_back(path_of(*command)); }
    if (is_misspelling(word, command->get_name())) { by_likelihood[1].push_back(path_of(*command)); }
    for (const CLI::App* below : commands_of(*command)) {
      if (below->get_name() == word && !below->get_group().empty()) { by_likelihood[2].push_back(path_of(*below)); }
    }
  }
  for (const std::vector<std::string>& found : by_likelihood) {
    if (!found.empty()) { return found; }
  }
  return {};
}

std::string unknown_command(const CLI::App& parent, const std::string& word) {
  const std::vector<std::string> meant = suggestions_for(parent, values::lower(word));
  return "there is no command '" + escape(word) + "'; " +
         (meant.empty() ? "--help lists them" : "did you mean '" + CLI::detail::join(meant, "' or '") + "'?");
}

}  // namespace

std::expected<std::vector<std::string>, std::string> arrange_words(const CLI::App& root,
                                                                   const std::vector<std::string>& typed) {
  std::vector<std::string> words;
  std::vector<std::string> options;
  bool wants_help = false;
  const CLI::App* command = &root;
  auto word = typed.begin();
  for (; word != typed.end() && command->get_require_subcommand_min() > 0; ++word) {
    const std::string name = word->substr(0, word->find('='));
    const std::vector<const CLI::App*> below = commands_of(*command);
    const auto found = std::ranges::find_if(below, [&word](const CLI::App* one) { return one->get_name() == *word; });
    if (found != below.end()) {
      command = *found;
      words.push_back(*word);
    } else if (*word == "help") {
      wants_help = true;
    } else if (std::ranges::count(kSharedOptions, name) > 0) {
      options.push_back(*word);
      if (name != *word) { continue; }
      if (++word == typed.end()) { return std::unexpected(name + " needs a value"); }
      options.push_back(*word);
    } else if (command->get_option_no_throw(name) != nullptr) {
      break;
    } else {
      return std::unexpected(unknown_command(*command, *word));
    }
  }
  words.insert(words.end(), options.begin(), options.end());
  if (wants_help) { words.emplace_back("--help"); }
  words.insert(words.end(), word, typed.end());
  return words;
}

void refuse_credentials_as_names(CLI::App& command) {
  const auto check = [](const std::string& name) {
    return std::string(values::is_credential(name) ? values::kCredentialAsName : "");
  };
  for (CLI::Option* const option : command.get_options()) {
    if (std::ranges::count(kNamingOptions, option->get_name()) > 0) { option->check(check, "", ""); }
  }
  for (CLI::App* const below : command.get_subcommands([](CLI::App* /*each*/) { return true; })) {
    refuse_credentials_as_names(*below);
  }
}

std::string without_secrets(std::string message, const std::vector<std::string>& typed) {
  /// Shorter words are more likely slips than secrets.
  constexpr std::size_t kWordBytesMin = 16;
  for (const std::string& word : typed) {
    const std::size_t flag_end = word.find_first_not_of("abcdefghijklmnopqrstuvwxyz-");
    if (word.starts_with("--") && flag_end == std::string::npos) { continue; }
    const std::string value = word.starts_with("--") && word[flag_end] == '=' ? word.substr(flag_end + 1) : word;
    const std::size_t at = value.size() < kWordBytesMin ? std::string::npos : message.find(value);
    if (at != std::string::npos) { message.replace(at, value.size(), values::shown_file_name(value)); }
  }
  return message;
}

}  // namespace weir::cli
