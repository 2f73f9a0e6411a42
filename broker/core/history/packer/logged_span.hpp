// Events that go from a log entry into a pack of version 2 together, so that nothing is made for a single one.
// One thread, never the core strand.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"
#include "storage/packs/rows.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {

struct LoggedEntry {
  wire::PublishView events;
  raft::Index index;
  std::uint64_t time_ms = 0;
};

/// Neighbours of one topic and one request, which are all retained. One frame has all their bodies, or none has any.
struct LoggedSpan {
  const LoggedEntry* entry = nullptr;
  std::uint32_t first = 0;  ///< an ordinal
  std::uint32_t count = 0;
  Offset offset;
  Position position;
  Offset entry_offset;
  std::uint64_t request_number = 0;
  bool has_ids = false;      ///< the ids of all are remembered; otherwise none is
  bool is_framed = false;    ///< their frame is copied
  std::string_view frame{};  ///< set if it begins here
};

/// Encodes the headers of the events of an entry.
class EncodedHeaders {
 public:
  /// Begins at this event.
  EncodedHeaders(const wire::PublishColumns& columns, std::uint32_t first);

  /// Ordinals must rise from call to call.
  void append(std::uint32_t ordinal, std::string& encoded);

 private:
  const wire::PublishColumns& columns_;
  std::uint32_t next_;
};

/// Gives spans the form that PackWriter takes. It keeps its buffers.
class SpanColumns {
 public:
  /// Valid until the next call.
  [[nodiscard]] storage::packs::EventSpan of(std::string_view topic, const LoggedSpan& span);

 private:
  /// A column that an entry does not have back to back.
  struct Copied {
    std::string bytes;
    std::vector<std::uint32_t> ends;

    /// Calls `append(ordinal, bytes)` for each event.
    [[nodiscard]] storage::packs::Texts fill(const LoggedSpan& span, auto append);
  };

  [[nodiscard]] storage::packs::Texts content_types(const LoggedSpan& span);
  [[nodiscard]] storage::packs::Texts headers(const LoggedSpan& span);
  [[nodiscard]] std::string_view content_digests(const LoggedSpan& span);

  Copied content_types_;
  Copied headers_;
  std::string digests_;
};

/// Has the memory fetched that says where the span's texts are, for which prefetch_span() would wait.
void prefetch_bounds(const LoggedSpan& span);
/// Has the memory fetched with which the span's bodies and ids begin.
void prefetch_span(const LoggedSpan& span);

}  // namespace weir::broker
