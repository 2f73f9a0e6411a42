#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/event.hpp"
#include "clients/cpp/views.hpp"

/// Formats values for people. Pure functions, checked by golden tests.
namespace weir::cli {

/// Escapes text, so that no producer or broker can move the cursor, forge a line or reverse text: control characters,
/// bidirectional marks and bytes that are not UTF-8 become \n, \r, \t, \xNN or \u{NNNN}.
[[nodiscard]] std::string escape(std::string_view text);

/// As escape(), and also shows byte order marks, characters without width, and blanks at either end. Empty if the text
/// has nothing that cannot be seen.
[[nodiscard]] std::string reveal_invisible(std::string_view text);

/// Writes those of these characters that JSON allows in its strings as \uNNNN, which keeps the meaning of JSON text.
[[nodiscard]] std::string escape_in_json(std::string_view json);

/// As a shell must read it to get `text` back.
[[nodiscard]] std::string shell_word(std::string_view text);

/// "0.9 ms" below 100 ms, "241 ms" from there.
[[nodiscard]] std::string milliseconds_text(std::chrono::nanoseconds time);

/// "No such file or directory", of an errno.
[[nodiscard]] std::string system_text(int code);

/// "1.5 GiB".
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);

/// "22:50:01" of "2026-11-20T22:50:01.123Z": UTC, as the broker gives it.
[[nodiscard]] std::string time_of_day(std::string_view rfc3339);

/// The partition of an event or a result, if its topic has several.
template <class Placed>
[[nodiscard]] std::optional<std::uint32_t> named_partition(const Placed& placed) {
  return placed.has_partitions || placed.partition != 0 ? std::optional(placed.partition) : std::nullopt;
}

/// "42", or "3:42" with a partition.
[[nodiscard]] std::string offset_text(std::optional<std::uint32_t> partition, std::uint64_t offset);

/// "orders/new 42 stored o-1001 0.9 ms" or "orders/new 42 duplicate of 22:50:01 o-1001".
/// A delayed event is "orders/new - scheduled o-1001 for TIME".
[[nodiscard]] std::string published_line(const client::Published& published, std::chrono::nanoseconds took);

/// The same result as one JSON object, for -o json.
[[nodiscard]] std::string published_json(const client::Published& published);

/// What the third word of an event's line is.
enum class Label { id, key };
/// "topic offset label data", `-` for no label. A tombstone has "(deleted: KEY)" for data.
[[nodiscard]] std::string event_line(const client::ReceivedEvent& event, Label label = Label::id);

/// Aligns columns, with two spaces between them and none at line ends. Widths are those of a terminal. A very
/// wide cell shifts the rest of its row instead of widening the table.
class Table {
 public:
  enum class Align { left, right };
  struct Column {
    std::string name;
    Align align = Align::left;
  };
  enum class Paint { none, green, red };

  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}
  void add(std::vector<std::string> cells, Paint paint = Paint::none);
  [[nodiscard]] std::string text() const;

 private:
  struct Row {
    std::vector<std::string> cells;
    Paint paint;
  };
  std::vector<Column> columns_;
  std::vector<Row> rows_;
};

enum class Colour { on, off };

[[nodiscard]] std::string topics_table(const std::vector<client::TopicView>& topics);
[[nodiscard]] std::string raft_log_table(const std::vector<client::RaftEntryView>& entries);

/// One row of `cluster status`: what the member reports about itself, or only its name if it does not answer.
struct StatusRow {
  client::MemberView member;
  bool answers = false;
};

/// LAG is in log entries behind the leader's last.
[[nodiscard]] std::string cluster_table(const std::vector<StatusRow>& rows, Colour colour);

}  // namespace weir::cli
