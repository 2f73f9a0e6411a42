// Finds the command among the words of a command line, before they are parsed. Pure: no thread rule.
#pragma once

#include <expected>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace weir::cli {

/// Returns the words in the order that the parser expects: shared options such as --server move behind the command, and
/// `help COMMAND` becomes `COMMAND --help`. If a word names no command, the error suggests the ones that may be meant.
[[nodiscard]] std::expected<std::vector<std::string>, std::string> arrange_words(const CLI::App& root,
                                                                                 const std::vector<std::string>& typed);

/// Makes this command, and all below it, refuse a token in place of a name before anything is sent.
void refuse_credentials_as_names(CLI::App& command);

/// Hides what may be a secret in a complaint about unexpected words: `--token TOKEN`, or a key that a shell has split.
[[nodiscard]] std::string without_secrets(std::string message, const std::vector<std::string>& typed);

}  // namespace weir::cli
