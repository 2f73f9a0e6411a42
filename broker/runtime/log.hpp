// Writes log lines to stderr: `<time> <level> node=n1 msg="..." key=value ...`, or one JSON object per line.
// Thread-safe and never blocks the caller: a separate thread writes from a bounded queue. If stderr accepts nothing,
// the oldest lines are lost. Outlives everything that logs.
#pragma once

#include <concepts>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

namespace weir::broker {

enum class LogLevel : std::uint8_t { debug = 1, info = 2, warn = 3, error = 4, off = 5 };
enum class LogFormat : std::uint8_t { text = 1, json = 2 };

[[nodiscard]] std::string_view to_string(LogLevel level);
[[nodiscard]] std::string_view to_string(LogFormat format);
[[nodiscard]] std::expected<LogLevel, std::string> parse_log_level(std::string_view text);
[[nodiscard]] std::expected<LogFormat, std::string> parse_log_format(std::string_view text);

/// Longer values are truncated, so that a peer's refusal cannot fill the disk.
inline constexpr std::size_t kLogValueBytesMax = 512;

/// `key=value` in a line. Text is escaped when the line is written, because it may come from a peer (FAULTS 114).
struct LogField {
  LogField(std::string_view name, std::string_view text) : key(name), value(text), is_number(false) {}
  LogField(std::string_view name, const char* text) : key(name), value(text), is_number(false) {}
  LogField(std::string_view name, std::integral auto number)
      : key(name), value(std::to_string(number)), is_number(true) {}

  std::string_view key;
  std::string value;
  bool is_number;
  std::size_t bytes_max = kLogValueBytesMax;
};
using LogFields = std::initializer_list<LogField>;

/// The part of a line after the time (text), or inside the braces after the time (JSON).
[[nodiscard]] std::string log_payload(LogFormat format, LogLevel level, std::string_view node, std::string_view text,
                                      LogFields fields);

class Log {
 public:
  Log(LogLevel level, LogFormat format, std::string node);
  /// Writes the queued lines first, as far as stderr takes them within a second.
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  void debug(std::string_view text, LogFields fields = {}) const { write(LogLevel::debug, text, fields); }
  void info(std::string_view text, LogFields fields = {}) const { write(LogLevel::info, text, fields); }
  void warn(std::string_view text, LogFields fields = {}) const { write(LogLevel::warn, text, fields); }
  void error(std::string_view text, LogFields fields = {}) const { write(LogLevel::error, text, fields); }
  void write(LogLevel level, std::string_view text, LogFields fields) const;

  /// From now on, only lines of this level and above are written.
  void set_level(LogLevel level);
  /// Since the start.
  [[nodiscard]] std::uint64_t lost_lines() const;

 private:
  struct Writer;
  LogFormat format_;
  std::string node_;
  std::unique_ptr<Writer> writer_;
};

}  // namespace weir::broker
