#include "tests/sim/mutants/hints.hpp"

#include <fstream>
#include <sstream>

namespace weir::sim {

std::expected<Hints, std::string> read_hints(const std::string& path) {
  std::ifstream file(path);
  if (!file) { return std::unexpected("cannot read " + path); }
  Hints hints;
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line.starts_with('#')) { continue; }
    std::istringstream words(line);
    std::string name;
    std::uint64_t seed = 0;
    std::string with_text;
    std::string without_text;
    words >> name >> seed >> with_text >> without_text;
    const auto with = Features::parse(with_text);
    const auto without = Features::parse(without_text);
    if (!words || !with || !without) { return std::unexpected(line.insert(0, "no hint, or an unknown feature: ")); }
    hints[name] = {.seed = seed, .with = *with, .without = *without};
  }
  return hints;
}

std::expected<void, std::string> write_hints(const Hints& hints, const std::string& path) {
  std::ofstream file(path);
  file << "# mistake, seed, features with, features without (tests/sim/mutants/README.md#hints)\n";
  for (const auto& [name, hint] : hints) {
    file << name << ' ' << hint.seed << ' ' << hint.with.text() << ' ' << hint.without.text() << '\n';
  }
  if (!file.flush()) { return std::unexpected("cannot write " + path); }
  return {};
}

}  // namespace weir::sim
