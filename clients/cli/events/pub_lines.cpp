#include <algorithm>
#include <cerrno>
#include <cmath>
#include <thread>
#include <utility>

#include "clients/cli/base/text_format.hpp"
#include "clients/cli/events/id_template.hpp"
#include "clients/cli/events/line_reader.hpp"
#include "clients/cli/events/pub.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/request_size.hpp"
#include "clients/cpp/text.hpp"
#include "values/quantity.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::cli {
namespace {

using client::Clock;
using Wait = LineReader::Wait;
using Outcome = LineReader::Outcome;

/// Limits of one request: large enough to spread its cost, small enough that a lost one is soon repeated.
constexpr std::size_t kBatchEvents = 1'000;
constexpr std::size_t kBatchBytes = 1U << 20U;
/// A rate is kept within tenths of a second: events go out in bursts of this length at most.
constexpr double kBurstSeconds = 0.1;
/// Up to this many events, the lines printed for them need no summary.
constexpr std::uint64_t kSummaryAbove = 10;

/// Limits the rate of events. Unused time is saved up for one burst at most.
class Pacer {
 public:
  explicit Pacer(double rate) : rate_(rate), next_(Clock::now()) {}

  /// Waits until at least one event may be sent; returns how many may.
  std::size_t take() {
    if (rate_ <= 0) { return kBatchEvents; }
    std::this_thread::sleep_until(next_);
    const double burst = std::max(1.0, rate_ * kBurstSeconds);
    const std::chrono::duration<double> idle = Clock::now() - next_;
    const double due = std::min(burst, 1 + std::floor(idle.count() * rate_));
    next_ = std::max(next_, Clock::now() - std::chrono::duration_cast<Clock::duration>(
                                               std::chrono::duration<double>(burst / rate_)));
    return std::min(kBatchEvents, static_cast<std::size_t>(due));
  }

  void used(std::size_t events) {
    if (rate_ > 0) {
      next_ += std::chrono::duration_cast<Clock::duration>(
          std::chrono::duration<double>(static_cast<double>(events) / rate_));
    }
  }

 private:
  double rate_;
  Clock::time_point next_;  // when the next event may be sent
};

struct Batch {
  std::string lines;
  std::vector<std::uint64_t> numbers;  // line numbers in the input
  client::Client::Ids ids = client::Client::Ids::on_every_line;
  bool closes = false;

  /// Moves the last line, if there is one, into a batch of its own.
  Batch take_last() {
    if (numbers.empty()) { return {}; }
    const std::size_t before = lines.rfind('\n', lines.size() - 2);
    const std::size_t start = before == std::string::npos ? 0 : before + 1;
    Batch last{.lines = lines.substr(start), .numbers = {numbers.back()}, .ids = ids};
    lines.resize(start);
    numbers.pop_back();
    return last;
  }

  /// A copy of the first lines, as many as fit into one request.
  [[nodiscard]] Batch first_part(const client::RequestSize& size) const {
    Batch part{.lines = {}, .numbers = {}, .ids = ids};
    std::size_t end = 0;
    while (part.numbers.size() < std::min(numbers.size(), size.events_max())) {
      const std::size_t next = lines.find('\n', end) + 1;
      if (end > 0 && next > size.bytes_max()) { break; }
      end = next;
      part.numbers.push_back(numbers[part.numbers.size()]);
    }
    part.lines = lines.substr(0, end);
    part.closes = closes && end == lines.size();
    return part;
  }

  void drop(const Batch& first) {
    lines.erase(0, first.lines.size());
    numbers.erase(numbers.begin(), numbers.begin() + std::ssize(first.numbers));
  }

  [[nodiscard]] std::string range() const {
    return numbers.size() == 1 ? "line " + std::to_string(numbers.front())
                               : "lines " + std::to_string(numbers.front()) + "-" + std::to_string(numbers.back());
  }

  /// Describes an error by the lines of the whole input. The broker counts only those of one request.
  [[nodiscard]] std::string describe(const client::Error& error) const {
    const auto line = error.problem ? error.problem->line : std::nullopt;
    if (!line || *line == 0 || *line > numbers.size()) { return range() + ": " + error.text; }
    const std::string counted = "line " + std::to_string(*line) + ": ";
    std::string detail = error.problem->detail;
    if (detail.starts_with(counted)) { detail.erase(0, counted.size()); }
    return "line " + std::to_string(numbers[*line - 1]) + ": " + detail + "; nothing of " + range() + " was stored";
  }
};

/// What each line of the input holds.
enum class Lines {
  text,    // a payload of any type but JSON
  json,    // a JSON payload; blank lines are skipped
  events,  // a whole event, as printed when reading
};

std::string media_type_of(std::string_view content_type) {
  return values::word(content_type.substr(0, content_type.find(';')));
}

Lines lines_of(std::string_view content_type) {
  const std::string type = media_type_of(content_type);
  if (values::is_json_lines(type)) { return Lines::events; }
  return type == "application/json" || type.ends_with("+json") ? Lines::json : Lines::text;
}

class LinePublisher {
 public:
  LinePublisher(int descriptor, const PubOptions& options, client::OutgoingEvent pattern, std::optional<IdTemplate> ids,
                client::ClientOptions settings, Format format)
      : syntax_(values::line_syntax(media_type_of(pattern.content_type), options.from_file)),
        reader_(descriptor, syntax_),
        options_(options),
        pattern_(std::move(pattern)),
        lines_(lines_of(pattern_.content_type)),
        ids_(std::move(ids)),
        broker_(std::move(settings)),
        pacer_(options.rate),
        format_(format) {}

  ExitCode run() {
    const auto start = Clock::now();
    auto code = ExitCode::ok;
    Batch held;  // with --last: the line that may turn out to be the last
    for (bool more = true; more && code == ExitCode::ok;) {
      Batch batch = std::exchange(held, {});
      more = gather(batch, code);
      if (options_.last && more) { held = batch.take_last(); }
      batch.closes = options_.last && !more && code == ExitCode::ok;
      if (batch.closes && batch.numbers.empty()) {
        return cli::refuse("the input has no line to close the topic with");
      }
      if (!batch.numbers.empty()) { code = std::max(code, publish(std::move(batch))); }
      progress();
    }
    summary(Clock::now() - start);
    return code;
  }

 private:
  /// Adds the lines that are there to `batch`; waits only for the first. Returns false at the end of the input.
  bool gather(Batch& batch, ExitCode& code) {
    const std::size_t most = pacer_.take();
    values::InputLine read;
    std::string line;
    const std::size_t held = batch.numbers.size();
    const std::size_t bytes_max = batch.lines.size() + kBatchBytes;
    while (batch.numbers.size() < held + most && batch.lines.size() < bytes_max) {
      const auto outcome = reader_.next(read, batch.numbers.size() == held ? Wait::yes : Wait::no);
      if (outcome == Outcome::nothing_yet) { return true; }
      if (outcome == Outcome::end) { return false; }
      if (outcome != Outcome::line) { return refuse(outcome, code); }
      line_number_ = read.number;
      if (is_none(read)) { continue; }
      // The CR stays, because ids of earlier imports have hashed it.
      line = is_declared_bytes() ? read.bytes : read.with_cr();
      tell_of_cr(line);
      tell_of_open_quote(line);
      auto encoded = lines_ == Lines::events ? take_event(line, batch) : encode(line);
      if (!encoded) {
        encoded.error().text = "line " + std::to_string(line_number_) + ": " + encoded.error().text;
        code = report(encoded.error());
        return false;
      }
      batch.lines += *encoded;
      batch.numbers.push_back(line_number_);
    }
    return true;
  }

  /// Whether the lines are text, as far as the user said. Lines declared as bytes are not checked.
  [[nodiscard]] bool reads_text() const {
    return lines_ == Lines::text && (pattern_.content_type.empty() || pattern_.content_type.starts_with("text/"));
  }

  [[nodiscard]] bool is_declared_bytes() const { return lines_ == Lines::text && !reads_text(); }

  /// Says once that a CR is kept. In text from another system, it is part of a line's end.
  void tell_of_cr(std::string_view line) {
    const std::size_t at = line.rfind('\r');
    if (at == std::string_view::npos || told_of_cr_) { return; }
    if (lines_ == Lines::json && at + 1 == line.size() && options_.id_template.contains("{hash}")) {
      told_of_cr_ = true;
      return say("weir: line " + std::to_string(line_number_) +
                 " ends in CR LF, and the CR is part of its {hash}, so the same line with LF alone is stored again; "
                 "remove it with tr -d '\\r'");
    }
    if (!reads_text()) { return; }
    if (syntax_ == values::LineSyntax::table && at + 1 != line.size()) { return; }
    told_of_cr_ = true;
    const std::string what = "weir: line " + std::to_string(line_number_);
    say(what + (at + 1 == line.size()
                    ? " ends in CR LF, and the CR is kept; remove it with tr -d '\\r'"
                    : " has CR inside, and is one event; if each CR ends a line, use tr '\\r' '\\n' first"));
  }

  /// Says once that a line of undeclared type looks like the first half of a CSV row.
  void tell_of_open_quote(std::string_view line) {
    if (told_of_quote_ || !pattern_.content_type.empty() || syntax_ != values::LineSyntax::text ||
        !line.contains('"')) {
      return;
    }
    values::LineScanner scanner(values::LineSyntax::table);
    told_of_quote_ = !scanner.next(line, values::LineScanner::Input::complete);
    if (!told_of_quote_) { return; }
    say("weir: line " + std::to_string(line_number_) +
        " ends inside quotes, and is one event; if the input is CSV, --content-type text/csv keeps its rows whole");
  }

  /// Whether to skip a line: a blank one of JSON or CSV, or a control message, which a followed read prints.
  [[nodiscard]] bool is_none(const values::InputLine& line) const {
    if (lines_ == Lines::text && syntax_ != values::LineSyntax::table) { return false; }
    return line.is_blank() || (lines_ == Lines::events && client::json_member(line.text(), "control"));
  }

  /// Passes the line on as it is, for the broker to parse. Without an id it is not sent a second time.
  static client::Result<std::string> take_event(const std::string& line, Batch& batch) {
    const auto id = client::json_member(line, "id");
    if (!id || !id->starts_with('"')) { batch.ids = client::Client::Ids::not_on_every_line; }
    return line + "\n";
  }

  bool refuse(Outcome outcome, ExitCode& code) {
    const int error = errno;
    const values::LineFault& fault = reader_.fault();
    code = ExitCode::refused;
    if (outcome == Outcome::failed) {
      say("weir: line " + std::to_string(line_number_ + 1) + ": " + system_text(error));
    } else if (fault.kind == values::LineFault::Kind::encoding) {
      say("weir: the input cannot be read in lines: " + fault.text);
      code = ExitCode::usage;
    } else {
      say("weir: line " + std::to_string(fault.number) + ": " + fault.text);
    }
    return false;
  }

  client::Result<std::string> encode(std::string& line) {
    client::OutgoingEvent event = pattern_;
    if (ids_) { event.id = ids_->id_of(line_number_, line); }
    if (event.content_type.empty()) {
      const bool is_text = values::is_utf8(line);
      event.content_type = is_text ? "text/plain" : "application/octet-stream";
      if (!is_text && !std::exchange(told_of_bytes_, true)) {
        say("weir: line " + std::to_string(line_number_) +
            " is not UTF-8 and is kept as bytes; convert text from the encoding it was saved in, for example: "
            "iconv -f WINDOWS-1252 -t UTF-8");
      }
    }
    event.data.swap(line);
    return client::encode_line(event);
  }

  /// Sends the lines in requests that suit the link and the token's rate limit.
  ExitCode publish(Batch batch) {
    if (lines_ != Lines::events && !ids_) { batch.ids = client::Client::Ids::not_on_every_line; }
    if (batch.numbers.size() > 1 && broker_.tokens().is_set() && !std::exchange(knows_rate_, true)) {
      auto session = broker_.get("/v1/session", "application/json");
      if (session) {
        request_size_.follow_session(session->body);
      } else if (session.error().code == client::errc::unreachable) {
        return fail(batch, std::move(session.error()));
      }
    }
    auto code = ExitCode::ok;
    while (code == ExitCode::ok && !batch.numbers.empty()) {
      const Batch part = batch.first_part(request_size_);
      const auto start = Clock::now();
      auto published = send(part);
      if (published) {
        const auto took = Clock::now() - start;
        request_size_.note_transfer(part.lines.size(), took);
        batch.drop(part);
        code = tell(*published, took);
      } else if (!slow_down(published.error(), part)) {
        code = fail(part, std::move(published.error()));
      }
    }
    return code;
  }

  client::Result<client::BatchPublished> send(const Batch& part) {
    // Whole events are passed on as they are, so the request names the time.
    client::OutgoingEvent shared = lines_ == Lines::events ? pattern_ : client::OutgoingEvent{};
    shared.last = part.closes;
    const std::string schedule = client::schedule_query(shared).value_or("");
    return broker_.publish_lines(options_.topic, part.lines, part.numbers.size(), part.ids, schedule);
  }

  /// Returns true if the lines may pass now, or in smaller requests.
  bool slow_down(const client::Error& error, const Batch& part) {
    if (!error.problem) { return false; }
    if (const auto burst = error.problem->burst; burst && *burst > 0 && *burst < part.numbers.size()) {
      request_size_.limit_events(*burst);
      return true;
    }
    // One large line may leave a debt that outlasts --timeout.
    const bool is_own_debt = error.code == client::errc::unreachable && error.is_rate_limited() && may_owe_;
    if (!is_own_debt || !error.problem->retry_after) { return false; }
    may_owe_ = false;
    const auto wait = *error.problem->retry_after;
    say("weir: waiting " + values::show_age(static_cast<std::uint64_t>(wait.count())) + " for the token's rate limit");
    std::this_thread::sleep_for(wait);
    return true;
  }

  static ExitCode fail(const Batch& batch, client::Error error) {
    error.text = batch.describe(error);
    return report(error);
  }

  ExitCode tell(const client::BatchPublished& published, Clock::duration took) {
    may_owe_ = true;
    pacer_.used(published.results.size());
    stored_ += published.stored;
    scheduled_ += published.scheduled;
    duplicates_ += published.duplicates;
    if (options_.quiet) { return ExitCode::ok; }
    for (const auto& one : published.results) { print_published(one, took, format_); }
    const ExitCode flushed = flush_data(ExitCode::ok);
    if (flushed != ExitCode::ok) {
      say("weir: the first " + std::to_string(stored_ + scheduled_ + duplicates_) + " events were published");
    }
    return flushed;
  }

  void progress() {
    const auto now = Clock::now();
    if (now < next_progress_ || !is_terminal(Stream::words) || (is_terminal(Stream::data) && !options_.quiet)) {
      return;
    }
    next_progress_ = now + std::chrono::seconds(1);
    say("line " + std::to_string(line_number_) + ": " + counts());
  }

  [[nodiscard]] std::string counts() const {
    return std::to_string(stored_) + " stored, " + (scheduled_ > 0 ? std::to_string(scheduled_) + " scheduled, " : "") +
           std::to_string(duplicates_) + " duplicates";
  }

  void summary(Clock::duration took) const {
    const auto total = stored_ + scheduled_ + duplicates_;
    if (total <= kSummaryAbove) { return; }
    const double seconds = std::max(1e-6, std::chrono::duration<double>(took).count());
    say(counts() + ", " + std::to_string(std::llround(static_cast<double>(total) / seconds)) + " events/s");
  }

  values::LineSyntax syntax_;
  LineReader reader_;
  const PubOptions& options_;
  client::OutgoingEvent pattern_;
  Lines lines_;
  std::optional<IdTemplate> ids_;
  client::Client broker_;
  Pacer pacer_;
  client::RequestSize request_size_;
  bool knows_rate_ = false;
  bool may_owe_ = false;  // lines were stored since the last wait for a rate limit
  Format format_;
  Clock::time_point next_progress_ = Clock::now() + std::chrono::seconds(1);
  std::uint64_t line_number_ = 0;  // of the last line read
  bool told_of_bytes_ = false;
  bool told_of_cr_ = false;
  bool told_of_quote_ = false;
  std::uint64_t stored_ = 0;
  std::uint64_t scheduled_ = 0;
  std::uint64_t duplicates_ = 0;
};

}  // namespace

ExitCode publish_lines(int descriptor, const PubOptions& options, const client::OutgoingEvent& pattern,
                       const Invocation& invocation) {
  std::optional<IdTemplate> ids;
  if (!options.id_template.empty()) {
    auto parsed = IdTemplate::parse(options.id_template);
    if (!parsed) {
      say("weir: --id-template: " + escape(parsed.error()));
      return ExitCode::usage;
    }
    ids = std::move(*parsed);
  }
  const bool says_more = ids || !pattern.key.empty() || !pattern.headers.empty();
  if (lines_of(pattern.content_type) == Lines::events && says_more) {
    say("weir: with " + escape(pattern.content_type) + ", each line has its own id, key and headers");
    return ExitCode::usage;
  }
  auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  return LinePublisher(descriptor, options, pattern, std::move(ids), std::move(*settings), invocation.output()).run();
}

}  // namespace weir::cli
