// weir_mutants: switches on one deliberate mistake after the other, and runs seeds until the simulator notices it.
//
//   weir_mutants [--seeds MAX] [--seconds VIRTUAL] [--jobs N] [--hints FILE [--update]] [NAME...]
//
// Prints a line for each mistake as soon as its search ends. If one of the core's WEIR_CHECKs stops the process before
// a checker has objected, a few more seeds look for a checker, and both are printed. Exits with 1 if a mistake survives
// all seeds. Without a mistake the same seeds must hold: see `make sim`. --update stores each seed that has caught a
// mistake in the file of hints.
#include <algorithm>
#include <charconv>
#include <cstdio>
#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/child_runs.hpp"
#include "tests/sim/mutants/hints.hpp"
#include "tests/sim/mutants/mutants.hpp"

namespace weir::sim {
namespace {

/// Once the core has stopped itself, this many seeds are tried to find a checker that notices the mistake as well.
constexpr std::uint64_t kSeedsForChecker = 5;
/// Later seeds have the features that they draw, in case the hint is wrong.
constexpr std::uint64_t kSeedsWithHint = 200;

struct Options {
  std::uint64_t seeds = 1'000;
  std::uint64_t seconds = 0;
  std::uint64_t jobs = 2;
  std::string hints;
  bool updates_hints = false;
  std::vector<std::string_view> names;
};

struct Catch {
  std::uint64_t seed = 0;  ///< 0 = not caught
  std::uint64_t tries = 0;
  std::string by = {};
};

/// For one mistake: first the seed of its hint, then 1, 2, 3, ...
struct Search {
  MutantRow row;
  Hint hint;
  std::uint64_t tries = 0;
  double processor_seconds = 0;
  Catch checker = {};
  Catch core = {};

  [[nodiscard]] const Catch& best() const { return checker.seed != 0 ? checker : core; }
  [[nodiscard]] bool is_over(const Options& options) const {
    const bool has_only_core = core.seed != 0 && (core.seed == hint.seed || tries >= core.tries + kSeedsForChecker);
    return checker.seed != 0 || has_only_core || tries >= options.seeds;
  }
  [[nodiscard]] std::uint64_t next_seed() const {
    if (hint.seed == 0 || tries >= hint.seed) { return tries + 1; }
    return tries == 0 ? hint.seed : tries;
  }
};

[[nodiscard]] bool parse_options(int count, char** arguments, Options& options) {
  for (int i = 1; i < count; ++i) {
    const std::string_view name = arguments[i];
    std::uint64_t* number = name == "--seeds"     ? &options.seeds
                            : name == "--seconds" ? &options.seconds
                            : name == "--jobs"    ? &options.jobs
                                                  : nullptr;
    if (!name.starts_with("--")) {
      options.names.push_back(name);
    } else if (name == "--update") {
      options.updates_hints = true;
    } else if (name == "--hints" && i + 1 < count) {
      options.hints = arguments[++i];
    } else if (number != nullptr && i + 1 < count) {
      const std::string_view text = arguments[++i];
      const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
      if (error != std::errc() || end != text.data() + text.size() || *number == 0) { return false; }
    } else {
      return false;
    }
  }
  return !options.updates_hints || (!options.hints.empty() && options.seconds == 0);
}

[[nodiscard]] Settings next_settings(const Search& search, const Options& options) {
  Settings settings{.seed = search.next_seed(), .mistake = search.row.mistake};
  if (settings.seed <= kSeedsWithHint) {
    settings.with = search.hint.with;
    settings.without = search.hint.without;
  }
  if (options.seconds > 0) {
    settings.whole_us = options.seconds * kSecond;
    settings.faults_us = settings.whole_us * 3 / 4;
    settings.events = settings.events * options.seconds / 60;
  }
  return settings;
}

void note_ending(Search& search, const ChildRuns::Ending& ending) {
  ++search.tries;
  search.processor_seconds += ending.processor_seconds;
  Catch& caught = ending.has_aborted ? search.core : search.checker;
  if (caught.seed == 0 && !ending.result.violation.empty()) {
    caught = {.seed = ending.result.seed, .tries = search.tries, .by = ending.result.violation};
  }
}

void print_search(const Search& search) {
  const auto seed_text = [](const Catch& caught) { return caught.seed == 0 ? "-" : std::to_string(caught.seed); };
  std::printf("| %s | %s | %llu | %.1f | %s | %s | %s |\n", std::string(search.row.name).c_str(),
              std::string(search.row.what).c_str(), static_cast<unsigned long long>(search.tries),
              search.processor_seconds, seed_text(search.checker).c_str(), seed_text(search.core).c_str(),
              search.best().seed == 0 ? "SURVIVES" : search.best().by.c_str());
  std::fflush(stdout);
}

/// Each job searches for one mistake at a time, so that the same seeds are found with any number of jobs.
void run_searches(std::vector<Search>& searches, const Options& options,
                  const std::function<void(const Search&)>& ended) {
  ChildRuns children;
  const auto try_next = [&](std::size_t number) {
    children.start(next_settings(searches[number], options), number, [&] { switch_on(searches[number].row.name); });
  };
  for (std::size_t begun = 0; begun < searches.size() || children.running() > 0;) {
    if (begun < searches.size() && children.running() < options.jobs) {
      try_next(begun++);
      continue;
    }
    const ChildRuns::Ending ending = children.wait();
    Search& search = searches[ending.tag];
    note_ending(search, ending);
    search.is_over(options) ? ended(search) : try_next(ending.tag);
  }
}

[[nodiscard]] int refuse_to_run(const std::string& why) {
  std::fprintf(stderr, "%s\n", why.c_str());
  return 2;
}

[[nodiscard]] int run_mutants(const Options& options) {
  auto hints = options.hints.empty() ? Hints() : read_hints(options.hints);
  if (!hints) { return refuse_to_run(hints.error()); }
  Hints known;  // without those of mistakes that no longer exist
  std::vector<Search> searches;
  for (const MutantRow& row : mutant_rows()) {
    const Hint& hint = known[std::string(row.name)] = (*hints)[std::string(row.name)];
    if (options.names.empty() || std::ranges::find(options.names, row.name) != options.names.end()) {
      searches.push_back({.row = row, .hint = hint});
    }
  }
  if (!options.names.empty() && searches.size() != options.names.size()) {
    return refuse_to_run("a name is unknown or stands twice");
  }
  std::printf(
      "| mistake | what | seeds | processor seconds | seen by a checker in | core stopped in | what was seen |\n");
  std::printf("|---|---|---|---|---|---|---|\n");
  int survivors = 0;
  std::expected<void, std::string> stored;
  run_searches(searches, options, [&](const Search& search) {
    print_search(search);
    survivors += search.best().seed == 0 ? 1 : 0;
    known[std::string(search.row.name)].seed = search.best().seed;
    if (options.updates_hints) { stored = write_hints(known, options.hints); }
  });
  std::printf("%zu mistakes, %d survive\n", searches.size(), survivors);
  if (!stored) { return refuse_to_run(stored.error()); }
  return survivors == 0 ? 0 : 1;
}

}  // namespace
}  // namespace weir::sim

int main(int count, char** arguments) {
  weir::sim::Options options;
  if (!weir::sim::parse_options(count, arguments, options)) {
    return weir::sim::refuse_to_run(
        "weir_mutants [--seeds MAX] [--seconds VIRTUAL] [--jobs N] [--hints FILE [--update]] [NAME...]\n"
        "--update cannot be combined with --seconds");
  }
  return weir::sim::run_mutants(options);
}
