#include "clients/cli/cluster/backup.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "clients/cli/base/output_file.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/text.hpp"
#include "wire/backup_stream.hpp"

namespace weir::cli {
namespace {

using client::errc;
using client::Result;
using Written = std::expected<void, std::string>;

/// A broker that sends nothing for this long has stopped, or finds no majority that confirms the end of its log.
constexpr std::chrono::seconds kSilenceMax{60};
constexpr std::chrono::seconds kProgressEvery{1};

std::string failure_text(const std::string& what) {
  return what + ": " + std::system_category().message(errno);
}

/// The destination of the backup: stdout, or FILE.part, which is renamed to FILE at the end.
class Target {
 public:
  explicit Target(std::string file) : file_(std::move(file)) {}
  ~Target() {
    if (descriptor_ < 0 || to_stdout()) { return; }
    ::close(descriptor_);
    if (!kept_) { ::unlink(part().c_str()); }
  }
  Target(const Target&) = delete;
  Target& operator=(const Target&) = delete;

  [[nodiscard]] bool to_stdout() const { return file_ == "-"; }

  /// Mode 0600, because payloads may be confidential.
  [[nodiscard]] Written open() {
    descriptor_ = to_stdout() ? STDOUT_FILENO
                              : ::open(part().c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (descriptor_ < 0) { return std::unexpected(failure_text(part())); }
    return {};
  }

  [[nodiscard]] Written write(std::string_view bytes) const {
    return write_all(descriptor_, to_stdout() ? "standard output" : part(), bytes);
  }

  /// Makes the file durable and gives it its final name.
  [[nodiscard]] Written keep() {
    if (to_stdout()) { return {}; }
    if (auto flushed = flush_file(descriptor_, part()); !flushed) { return flushed; }
    if (std::rename(part().c_str(), file_.c_str()) != 0) { return std::unexpected(failure_text(file_)); }
    kept_ = true;
    Written named = flush_name(file_);
    if (!named) { named.error() += "; the backup was written, but a power cut may undo that"; }
    return named;
  }

 private:
  [[nodiscard]] std::string part() const { return file_ + ".part"; }

  const std::string file_;
  int descriptor_ = -1;
  bool kept_ = false;
};

/// Receives a backup: verifies the bytes as they arrive, then writes them.
class Taking {
 public:
  explicit Taking(Target& target) : target_(target) {}
  ~Taking() { clear(); }
  Taking(const Taking&) = delete;
  Taking& operator=(const Taking&) = delete;

  /// Returns false on failure; problem() gives the reason.
  bool take(std::string_view bytes) {
    reader_.feed(bytes);
    while (true) {
      const auto part = reader_.next();
      if (!part) { return fail(part.error().text); }
      if (!*part) { break; }
    }
    if (auto written = target_.write(bytes); !written) { return fail(written.error()); }
    bytes_ += bytes.size();
    show();
    return true;
  }
  bool finish() {
    clear();
    if (!problem_.empty()) { return false; }
    if (auto whole = reader_.finish(); !whole) { return fail(whole.error().text); }
    if (auto kept = target_.keep(); !kept) { return fail(kept.error()); }
    return true;
  }
  [[nodiscard]] const std::string& problem() const { return problem_; }
  [[nodiscard]] const wire::BackupHead& head() const { return *reader_.head(); }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  void show() {
    const auto now = client::Clock::now();
    if (now < next_ || !is_terminal(Stream::words) || !reader_.head()) { return; }
    next_ = now + kProgressEvery;
    shown_ = true;
    static_cast<void>(std::fprintf(stderr, "\r%llu MiB, entry %llu of %llu\x1b[K",
                                   static_cast<unsigned long long>(bytes_ >> 20U),
                                   static_cast<unsigned long long>(reader_.reached().value),
                                   static_cast<unsigned long long>(reader_.head()->index.value)));
  }
  void clear() {
    if (std::exchange(shown_, false)) { static_cast<void>(std::fputs("\r\x1b[K", stderr)); }
  }

  Target& target_;
  wire::BackupReader reader_;
  std::uint64_t bytes_ = 0;
  std::string problem_;
  bool shown_ = false;
  client::Deadline next_ = client::Clock::now() + kProgressEvery;
};

std::string digest_of(const wire::BackupHead& head) {
  std::array<char, 17> text{};
  static_cast<void>(std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(head.digest)));
  return text.data();
}

std::string line_of(const std::string& file, const Taking& taken) {
  const wire::BackupHead& head = taken.head();
  return escape(file) + " position " + std::to_string(head.position.value) + ", " + std::to_string(head.events) +
         " events in " + std::to_string(head.topics) + " topics, " + std::to_string(head.ids) + " ids, " +
         std::to_string(taken.bytes()) + " bytes, digest " + digest_of(head) + " (log entry " +
         std::to_string(head.index.value) + ")\n";
}

std::string json_of(const Taking& taken) {
  const wire::BackupHead& head = taken.head();
  return R"({"cluster":")" + escape(head.cluster_id) + R"(","epoch":")" + escape(head.epoch) + R"(","node":")" +
         escape(head.node) + R"(","index":)" + std::to_string(head.index.value) + R"(,"term":)" +
         std::to_string(head.term.value) + R"(,"position":)" + std::to_string(head.position.value) + R"(,"events":)" +
         std::to_string(head.events) + R"(,"topics":)" + std::to_string(head.topics) + R"(,"ids":)" +
         std::to_string(head.ids) + R"(,"bytes":)" + std::to_string(taken.bytes()) + R"(,"digest":")" +
         digest_of(head) + "\"}\n";
}

/// Downloads the backup from the first server that sends one.
Result<void> download(const client::ClientOptions& options, const std::string& target, Taking& taking) {
  client::Error last{.code = errc::unreachable, .text = "no server", .problem = std::nullopt};
  const client::Trust trust(options.ca_file);
  for (const client::Endpoint& server : options.endpoints()) {
    client::HttpConnection connection(server, options.token, trust);
    const auto answer = connection.download({.target = target}, kSilenceMax,
                                            [&taking](std::string_view bytes) { return taking.take(bytes); });
    if (answer && options.on_stale && answer->header("Weir-Stale") == "true") { options.on_stale(); }
    if (taking.bytes() > 0 || !taking.problem().empty()) {
      return {};  // finish() reports what is wrong
    }
    if (answer && answer->status == 200) { return {}; }
    if (answer) {
      last = client::refusal(server.text(),
                             client::decode_problem(answer->status, answer->header("Retry-After"), answer->body));
    } else {
      last.text = answer.error().text;
      last.code = answer.error().certificate_refused ? errc::bad_argument : errc::unreachable;
    }
  }
  return std::unexpected(std::move(last));
}

ExitCode run_backup(const BackupOptions& options, const Invocation& invocation) {
  Target target(options.file);
  std::error_code ignored;
  if (!target.to_stdout() && !options.force && std::filesystem::exists(options.file, ignored)) {
    return refuse(options.file + " exists already; choose another name, or replace it with --force");
  }
  if (target.to_stdout() && is_terminal(Stream::data)) {
    return refuse("a backup is binary data, not text for a terminal; name a file, or pipe it to a program");
  }
  const auto found = client_options(invocation);
  if (!found) { return report(found.error()); }
  if (auto opened = target.open(); !opened) { return refuse(opened.error()); }
  Taking taking(target);
  std::string url = options.refers ? "/v1/backup?refer=true" : "/v1/backup";
  if (invocation.accepts_stale) { client::add_parameter(url, "consistency", "stale"); }
  if (auto done = download(*found, url, taking); !done) { return report(done.error()); }
  if (!taking.finish()) { return refuse(taking.problem()); }
  const std::string words = line_of(options.file, taking);
  if (target.to_stdout()) {
    say(std::string_view(words).substr(0, words.size() - 1));
  } else {
    print_data(invocation.output() == Format::table ? words : json_of(taking));
  }
  return ExitCode::ok;
}

}  // namespace

void add_backup(CLI::App& root, Invocation& invocation, BackupOptions& options) {
  auto* verb = root.add_subcommand("backup", "Write a consistent copy of everything to a file");
  verb->add_option("FILE", options.file, "The file to write; '-' is standard output")->required();
  verb->add_flag("--force", options.force, "Replace FILE if it exists");
  verb->add_flag("--refer", options.refers,
                 "Leave out the events that are only in the bucket; a restore then needs it");
  add_shared_options(*verb, invocation);
  verb->footer(
      "Contains every event, id and setting acknowledged before the start. 'weir restore' founds a cluster from it.");
  verb->callback([&] { invocation.exit_code = run_backup(options, invocation); });
}

}  // namespace weir::cli
