// Builds the body of a pull answer, event by event (docs/api/reading.md). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/ports/reading.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/message/response.hpp"

namespace weir::broker::http {

class PullBody {
 public:
  /// `plan` and `epoch` must outlive this object.
  PullBody(Rendering rendering, std::string_view epoch) : rendering_(rendering), epoch_(epoch) {}

  void add(const ReadEvent& event, const CursorContext& context);
  [[nodiscard]] std::size_t count() const { return count_; }
  /// The total size of the payloads.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// The memory that the text takes.
  [[nodiscard]] std::size_t text_bytes() const { return count_ == 0 ? 0 : text_.capacity(); }
  /// Takes the text out, for a stream that begins with it.
  [[nodiscard]] std::string take_text() { return std::move(text_); }

  struct End {
    std::string_view cursor;                      ///< empty if no cursor tells where to continue
    std::optional<Offset> next;                   ///< only for a single topic
    std::optional<std::uint16_t> partition = {};  ///< of `next`, if the topic has several
    bool up_to_date = false;
    bool is_stale = false;
  };
  /// Sets the type and body of `response`. An event sent as exact bytes also gets the headers that describe it.
  void finish(Response& response, const End& end);

 private:
  void add_octets(const ReadEvent& event);

  const Rendering rendering_;
  std::string_view epoch_;
  std::string text_;
  Response exact_;  ///< the headers that describe an event sent as exact bytes
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace weir::broker::http
