// What entries added to the state: rows of the event index, and ids. Checkpoints store these deltas one by one, as the
// whole would be too much to write each time (docs/design/log.md#checkpoints).
// DeltaWriter runs on the core strand; reading runs on any thread.
//
// A delta is a WSTD image (state_image.hpp) behind its size (u64), since several may stand in a row. Its version is 5.
// Records are in log order, each behind its kind:
//
//     u8 1  a row: log index u64, first position u64, time u64, stored u32,
//           count of skipped u32, then so many u32; count of topics u32, then so many {topic u32, count u32,
//           bytes of bodies u32, last u32 (TopicPart), first offset u64}
//     u8 2  the ids that follow are of the entry with this log index: u64
//     u8 3  ids of events, or keys of batches, that follow each other there: ordinal of the first u32, count u32,
//           then so many {high u64, low u64}
//     u8 4  ids of claims: the same
//     u8 5  an id that outlives its event: topic u32, log index u64 of the entry that stored it, offset u64, position
//           u64 (0 = a claim), time u64, content digest high u64, low u64, size of the source u16, of the id u16,
//           source, id
//     u8 6  the same of an event in a later partition of its topic, from feature level 5 on: partition u16, then as 5
//
// The ids of an entry stand before its row. A record of kind 5 may repeat one of an older delta, so that the older one
// can be deleted. It does not count if its topic no longer remembers ids forever, or does so only since a later entry.
// A reader refuses other kinds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/tables/ids/dedup_index.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "broker/core/state/tables/topics/event_index.hpp"
#include "raft/types.hpp"
#include "storage/ids/id_run.hpp"

namespace weir::broker {

/// Collects what entries add, in pieces of a MiB. A single string would sometimes copy all of its content as it grows.
/// Such pauses came on all nodes at once, and have cost leaders their leadership.
class DeltaWriter {
 public:
  enum class Kind : std::uint8_t { event = 3, claim = 4 };
  DeltaWriter() { begin(); }
  void add(const EntryRow& row);
  void add(std::span<const DedupIndex::Id> ids, Kind kind);
  void add(TopicId topic, const EventId& id, const ForeverRow& row);
  /// The size of everything that take() has not returned yet.
  [[nodiscard]] std::size_t bytes() const;
  /// Returns the oldest delta that has not been taken. The last one may have no records.
  [[nodiscard]] std::string take();

 private:
  /// Ids that follow each other share a record, as long as nothing else is written.
  struct Run {
    Kind kind;
    std::size_t begin = 0;  ///< of its count in image_
    std::uint32_t next = 0;
    std::uint32_t count = 0;
  };
  void begin();
  void make_room();
  void begin_record(char kind);
  /// Requires ids of one entry whose ordinals follow each other. Returns how many it took until the delta was full.
  std::size_t add_run(std::span<const DedupIndex::Id> ids, Kind kind);
  [[nodiscard]] std::string finish();

  std::deque<std::string> full_;  ///< oldest first
  std::size_t full_bytes_ = 0;
  std::string image_;
  raft::Index ids_of_;  ///< 0 = no record of kind 2 yet
  std::optional<Run> run_;
};

/// What read_delta() calls with each record. Records without a function are skipped.
struct DeltaRecords {
  /// False = the row does not fit, which makes the delta unusable.
  std::function<bool(const EntryRow&)> row = nullptr;
  /// At least one id, and all of one entry.
  std::function<void(std::span<const DedupIndex::Id>, DeltaWriter::Kind)> ids = nullptr;
  ForeverIds::Visit forever_id = nullptr;
};

/// Reads what DeltaWriter::take returned. The error says what is wrong; some records may have been passed on by then.
[[nodiscard]] std::expected<void, std::string> read_delta(std::string_view delta, const DeltaRecords& records);
/// Appends the ids that a delta has, those of claims among them.
[[nodiscard]] std::expected<void, std::string> ids_in_delta(std::string_view delta,
                                                            std::vector<storage::KeyedPlace>& ids);

}  // namespace weir::broker
