#include "tests/sim/child_runs.hpp"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <type_traits>
#include <utility>

#include "raft/check.hpp"

namespace weir::sim {
namespace {

static_assert(std::is_trivially_copyable_v<Figures>);

void write_result(const Result& result, std::FILE* file) {
  WEIR_CHECK(std::fwrite(static_cast<const Figures*>(&result), sizeof(Figures), 1, file) == 1);
  WEIR_CHECK(std::fputs(result.violation.c_str(), file) >= 0 && std::fflush(file) == 0);
}

[[nodiscard]] std::string rest_of_file(std::FILE* file) {
  std::string text;
  for (int letter = std::fgetc(file); letter != EOF; letter = std::fgetc(file)) { text += static_cast<char>(letter); }
  return text;
}

[[nodiscard]] Result read_result(std::FILE* file) {
  Figures figures;
  WEIR_CHECK(std::fseek(file, 0, SEEK_SET) == 0 && std::fread(&figures, sizeof figures, 1, file) == 1);
  return {figures, rest_of_file(file)};
}

[[nodiscard]] std::string last_words(std::FILE* errors, int status) {
  WEIR_CHECK(std::fseek(errors, 0, SEEK_SET) == 0);
  std::string said = rest_of_file(errors);
  said.erase(0, std::min(said.find_first_not_of("=\n"), said.size()));  // a sanitizer begins with a rule
  return said.empty() ? "the process has ended with status " + std::to_string(status) : said.substr(0, said.find('\n'));
}

[[nodiscard]] double seconds_in(const timeval& time) {
  return static_cast<double>(time.tv_sec) + (static_cast<double>(time.tv_usec) / 1e6);
}

}  // namespace

void ChildRuns::start(const Settings& settings, std::size_t tag, const std::function<void()>& prepare) {
  Child child{.tag = tag, .seed = settings.seed, .result = File(std::tmpfile()), .errors = File(std::tmpfile())};
  WEIR_CHECK(child.result != nullptr && child.errors != nullptr);
  static_cast<void>(std::fflush(stdout));  // or the child would print it again
  const pid_t pid = fork();
  WEIR_CHECK(pid >= 0);
  if (pid > 0) {
    children_.emplace(pid, std::move(child));
    return;
  }
  WEIR_CHECK(dup2(fileno(child.errors.get()), STDERR_FILENO) >= 0);
  if (prepare) { prepare(); }
  Simulation simulation(settings);
  write_result(simulation.run(), child.result.get());
  static_cast<void>(std::fflush(stdout));
  std::_Exit(0);
}

ChildRuns::Ending ChildRuns::wait() {
  int status = 0;
  rusage usage{};
  const auto ended = children_.extract(wait4(-1, &status, 0, &usage));
  WEIR_CHECK(!ended.empty());
  const Child& child = ended.mapped();
  const bool has_aborted = status != 0;
  return {.tag = child.tag,
          .has_aborted = has_aborted,
          .result = has_aborted ? Result{Figures{.seed = child.seed}, last_words(child.errors.get(), status)}
                                : read_result(child.result.get()),
          .processor_seconds = seconds_in(usage.ru_utime) + seconds_in(usage.ru_stime)};
}

}  // namespace weir::sim
