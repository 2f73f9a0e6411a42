// weir_sim: runs simulations and prints their results.
//
//   weir_sim [--seed N] [--seeds COUNT] [--with FEATURE,...] [--without FEATURE,...] [--events N] [--seconds N]
//            [--jobs N] [--mistake N] [--verbose]
//
// Each seed first prints the features and parameters that it has drawn; --with and --without override the features.
// A run stores at least --events events and lasts at least --seconds virtual seconds, three quarters of them with
// faults. Exits with 1 if an invariant did not hold, and prints the seed; with --verbose, it prints the whole run. Also
// exits with 1 if some kind of fault never happened in 100 or more seeds. --mistake builds one of the mistakes of
// settings.hpp into the harness. With --jobs, that many seeds run at a time, each in a process of its own.
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>

#include "tests/sim/child_runs.hpp"

namespace {

/// From this many seeds on, every kind of fault must have happened.
constexpr std::uint64_t kSeedsForCoverage = 100;

struct Options {
  weir::sim::Settings settings;
  std::uint64_t seeds = 1;
  std::uint64_t jobs = 0;  ///< 0 = all in this process
};

[[nodiscard]] bool parse_number(std::string_view text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

[[nodiscard]] bool parse(int count, char** arguments, Options& options) {
  for (int i = 1; i < count; ++i) {
    const std::string_view name = arguments[i];
    if (name == "--verbose") {
      options.settings.verbosity = weir::sim::Verbosity::lines;
      continue;
    }
    if (i + 1 == count) { return false; }
    const std::string_view value = arguments[++i];
    if (name == "--with" || name == "--without") {
      const auto features = weir::sim::Features::parse(value);
      if (!features) { return false; }
      (name == "--with" ? options.settings.with : options.settings.without) = *features;
      continue;
    }
    std::uint64_t number = 0;
    if (!parse_number(value, number)) { return false; }
    if (name == "--seed") {
      options.settings.seed = number;
    } else if (name == "--seeds") {
      options.seeds = number;
    } else if (name == "--jobs") {
      options.jobs = number;
    } else if (name == "--events") {
      options.settings.events = number;
    } else if (name == "--seconds") {
      options.settings.whole_us = number * weir::sim::kSecond;
      options.settings.faults_us = options.settings.whole_us * 3 / 4;
    } else if (name == "--mistake") {
      options.settings.mistake = static_cast<weir::sim::Mistake>(number);
    } else {
      return false;
    }
  }
  return true;
}

void print(const weir::sim::Result& result) {
  std::printf("seed %llu hash %016llx tasks %llu virtual %.1f s events %zu: %s\n",
              static_cast<unsigned long long>(result.seed), static_cast<unsigned long long>(result.hash),
              static_cast<unsigned long long>(result.tasks), static_cast<double>(result.virtual_us) / 1e6,
              result.events, result.violation.empty() ? "ok" : result.violation.c_str());
  std::fflush(stdout);
}

void run_seeds(const Options& options, const std::function<void(const weir::sim::Result&)>& ended) {
  weir::sim::ChildRuns children;
  weir::sim::Settings settings = options.settings;
  for (std::uint64_t i = 0; i < options.seeds; ++i, ++settings.seed) {
    if (options.jobs > 0 && children.running() == options.jobs) { ended(children.wait().result); }
    weir::sim::Simulation simulation(settings);
    std::printf("seed %llu %s\n", static_cast<unsigned long long>(settings.seed), simulation.setup().c_str());
    std::fflush(stdout);
    options.jobs > 0 ? children.start(settings) : ended(simulation.run());
  }
  while (children.running() > 0) { ended(children.wait().result); }
}

}  // namespace

int main(int count, char** arguments) {
  Options options;
  if (!parse(count, arguments, options)) {
    std::fprintf(stderr,
                 "weir_sim [--seed N] [--seeds COUNT] [--with FEATURE,...] [--without FEATURE,...] [--events N] "
                 "[--seconds N] [--jobs N] [--mistake N] [--verbose]\n");
    return 2;
  }
  // A broken invariant aborts, and the last lines of the trace must not be lost with the buffer.
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  const auto began = std::chrono::steady_clock::now();
  weir::sim::Coverage coverage;
  std::uint64_t tasks = 0;
  std::size_t events = 0;
  std::uint64_t failed = 0;
  run_seeds(options, [&](const weir::sim::Result& result) {
    print(result);
    coverage += result.coverage;
    tasks += result.tasks;
    events += result.events;
    failed += result.violation.empty() ? 0 : 1;
  });
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  std::printf("coverage: %s\n", coverage.text().c_str());
  std::printf("%llu seeds, %llu failed, %.1f s: %.0f stored events/s, %.0f simulated steps/s\n",
              static_cast<unsigned long long>(options.seeds), static_cast<unsigned long long>(failed), took.count(),
              static_cast<double>(events) / took.count(), static_cast<double>(tasks) / took.count());
  const bool must_cover = options.seeds >= kSeedsForCoverage && options.settings.without.empty();
  const std::string missing = must_cover ? coverage.missing() : std::string();
  if (!missing.empty()) { std::printf("never happened: %s\n", missing.c_str()); }
  return failed == 0 && missing.empty() ? 0 : 1;
}
