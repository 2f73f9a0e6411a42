#include "broker/runtime/log.hpp"

#include <spdlog/async_logger.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/details/thread_pool.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <utility>

#include "broker/runtime/standard_output.hpp"
#include "storage/thread_start.hpp"
#include "values/hex.hpp"
#include "values/secret.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"

namespace weir::broker {
namespace {

/// How many lines can wait for stderr. A start or an election writes a few dozen at once; each takes about half a KiB.
constexpr std::size_t kQueuedLinesMax = 1024;

/// The part of a long value that is shown. Ends after a whole character.
[[nodiscard]] std::string_view shown_part(const LogField& field) {
  const std::string_view text = field.value;
  if (text.size() <= field.bytes_max) { return text; }
  std::size_t end = field.bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) { --end; }
  return text.substr(0, end);
}

void append_code_unit(std::string& out, char32_t unit) {
  out += "\\u";
  out += values::hex(unit, 4);
}

/// Writes \uXXXX as in JSON, with two halves beyond U+FFFF. The line stays ASCII, so a terminal obeys nothing in it.
void append_code_point(std::string& out, std::string_view character) {
  char32_t point = static_cast<unsigned char>(character[0]) & (0x7FU >> character.size());
  for (const char c : character.substr(1)) { point = (point << 6U) | (static_cast<unsigned char>(c) & 0x3FU); }
  if (point <= 0xFFFF) { return append_code_unit(out, point); }
  append_code_unit(out, 0xD800U + ((point - 0x10000U) >> 10U));
  append_code_unit(out, 0xDC00U + ((point - 0x10000U) & 0x3FFU));
}

/// Escapes control bytes, quotes, backslashes and everything beyond ASCII, so that an entry stays on one line.
void append_escaped(std::string& out, LogFormat format, const LogField& field) {
  const std::string_view kept = shown_part(field);
  for (std::size_t at = 0; at < kept.size(); ++at) {
    const char c = kept[at];
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte >= 0x20 && byte < 0x7F) {
      out += c;
    } else if (format == LogFormat::text) {
      out += "\\x";
      out += values::hex(byte, 2);
    } else if (byte < 0x80) {
      append_code_unit(out, byte);
    } else if (const std::size_t size = values::character_size(kept.substr(at)); size > 0) {
      append_code_point(out, kept.substr(at, size));
      at += size - 1;
    } else {
      append_code_unit(out, 0xFFFD);
    }
  }
  if (kept.size() < field.value.size()) { out += "..."; }
}

[[nodiscard]] bool is_bare(std::string_view text) {
  if (text.empty() || text.size() > kLogValueBytesMax) { return false; }
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte <= 0x20 || byte >= 0x7F || c == '"' || c == '\\' || c == '=') { return false; }
  }
  return true;
}

void append_text_field(std::string& out, const LogField& field) {
  if (!out.empty()) { out += ' '; }
  out += field.key;
  out += '=';
  if (is_bare(field.value)) {
    out += field.value;
    return;
  }
  out += '"';
  append_escaped(out, LogFormat::text, field);
  out += '"';
}

void append_json_field(std::string& out, const LogField& field) {
  if (!out.empty()) { out += ','; }
  out += '"';
  out += field.key;
  out += "\":";
  if (field.is_number) {
    out += field.value;
    return;
  }
  out += '"';
  append_escaped(out, LogFormat::json, field);
  out += '"';
}

/// A client may have sent its token in place of any name.
[[nodiscard]] LogField redacted(LogField field) {
  field.value = values::without_credentials(field.value);
  return field;
}

[[nodiscard]] spdlog::level::level_enum spdlog_level(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return spdlog::level::debug;
    case LogLevel::info:
      return spdlog::level::info;
    case LogLevel::warn:
      return spdlog::level::warn;
    case LogLevel::error:
      return spdlog::level::err;
    case LogLevel::off:
      break;
  }
  return spdlog::level::off;
}

[[nodiscard]] const char* pattern(LogFormat format) {
  return format == LogFormat::json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ",%v})" : "%Y-%m-%dT%H:%M:%S.%eZ %v";
}

/// Only the log's thread writes. A line that cannot be written (full disk, closed pipe) is lost; the broker goes on
/// (FAULTS 84).
class StderrSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  using Clock = std::chrono::steady_clock;

  /// Lines that stderr has not taken by then are lost. Any thread.
  void give_up_at(Clock::time_point time) { until_ = time; }
  [[nodiscard]] std::uint64_t lost() const { return lost_; }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    if (!write_while(STDERR_FILENO, {line.data(), line.size()}, [this] { return Clock::now() < until_.load(); })) {
      ++lost_;
    }
  }
  void flush_() override {}

  std::atomic<Clock::time_point> until_ = Clock::time_point::max();
  std::atomic<std::uint64_t> lost_ = 0;
};

}  // namespace

struct Log::Writer {
  std::shared_ptr<StderrSink> sink = std::make_shared<StderrSink>();
  // Avoids spdlog's global registry: this pool and this logger belong to this Log alone.
  std::shared_ptr<spdlog::details::thread_pool> pool =
      std::make_shared<spdlog::details::thread_pool>(kQueuedLinesMax, 1, [] { storage::begin_thread("weir-log"); });
  std::shared_ptr<spdlog::async_logger> logger =
      std::make_shared<spdlog::async_logger>("weir", sink, pool, spdlog::async_overflow_policy::overrun_oldest);
};

std::string_view to_string(LogLevel level) {
  constexpr std::array<std::string_view, 5> kNames{"debug", "info", "warn", "error", "off"};
  return kNames.at(static_cast<std::size_t>(level) - 1);
}

std::string_view to_string(LogFormat format) {
  return format == LogFormat::json ? "json" : "text";
}

std::expected<LogLevel, std::string> parse_log_level(std::string_view text) {
  const std::string word = values::word(text);
  for (const LogLevel level : {LogLevel::debug, LogLevel::info, LogLevel::warn, LogLevel::error, LogLevel::off}) {
    if (word == to_string(level)) { return level; }
  }
  if (word == "warning") { return LogLevel::warn; }
  if (word == "err") { return LogLevel::error; }
  if (values::is_off(text)) { return LogLevel::off; }
  return std::unexpected("must be debug, info, warn, error or off, not " + values::quoted(text));
}

std::expected<LogFormat, std::string> parse_log_format(std::string_view text) {
  for (const LogFormat format : {LogFormat::text, LogFormat::json}) {
    if (values::word(text) == to_string(format)) { return format; }
  }
  return std::unexpected("must be text or json, not " + values::quoted(text));
}

std::string log_payload(LogFormat format, LogLevel level, std::string_view node, std::string_view text,
                        LogFields fields) {
  std::string out;
  if (format == LogFormat::json) {
    append_json_field(out, {"level", to_string(level)});
    append_json_field(out, {"node", node});
    append_json_field(out, redacted({"msg", text}));
    for (const LogField& field : fields) { append_json_field(out, redacted(field)); }
    return out;
  }
  out += to_string(level);
  append_text_field(out, {"node", node});
  append_text_field(out, redacted({"msg", text}));
  for (const LogField& field : fields) { append_text_field(out, redacted(field)); }
  return out;
}

Log::Log(LogLevel level, LogFormat format, std::string node)
    : format_(format), node_(std::move(node)), writer_(std::make_unique<Writer>()) {
  set_level(level);
  writer_->logger->set_pattern(pattern(format), spdlog::pattern_time_type::utc);
  writer_->logger->set_error_handler([](const std::string&) {});
}

// Destroys the pool first: its thread writes the queued lines and ends, and then nobody else uses the logger.
Log::~Log() {
  writer_->sink->give_up_at(StderrSink::Clock::now() + std::chrono::seconds(1));
  writer_->pool.reset();
}

std::uint64_t Log::lost_lines() const {
  return writer_->pool->overrun_counter() + writer_->sink->lost();
}

void Log::set_level(LogLevel level) {
  writer_->logger->set_level(spdlog_level(level));
}

void Log::write(LogLevel level, std::string_view text, LogFields fields) const {
  if (!writer_->logger->should_log(spdlog_level(level))) { return; }
  const std::string payload = log_payload(format_, level, node_, text, fields);
  writer_->logger->log(spdlog_level(level), spdlog::string_view_t(payload.data(), payload.size()));
}

}  // namespace weir::broker
