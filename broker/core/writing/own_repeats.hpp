// Corrects the answer to a request that the broker itself has repeated. It had handed the request to a leader, lost the
// answer and handed it over again. Apply calls the second try a duplicate, as it must do so on all nodes alike. But the
// entry of the first try contains the numbers of its requests (wire::request_number). If this request is among them,
// the client is told "stored". No id leads to the entry that scheduled a delayed event, so for those, every node keeps
// the results of recent requests in memory.
// Runs on the core strand. The readers outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/log_reader.hpp"

namespace weir::broker {

class OwnRepeats {
 public:
  OwnRepeats(const LocalState& state, LogReader& reader, PackReads& packs)
      : state_(state), reader_(reader), packs_(packs) {}

  /// Call this for every entry, before its requests are answered.
  void applied(const DecodedEntry& entry, std::span<const wire::Outcome> outcomes);
  /// Answers `job` after its entry was applied with this outcome: at once, unless an earlier entry must be read. Moves
  /// from both.
  void answer(WriteJob& job, wire::Outcome& outcome);

 private:
  /// False: no earlier try is known to have scheduled events.
  [[nodiscard]] bool put_right_scheduled(std::uint64_t number, wire::Outcome& outcome) const;
  /// For an earlier try that is not in the log: ids in packs have the numbers of their requests too.
  void answer_by_packs(WriteJob job, wire::Outcome outcome);
  /// The entry in which an earlier try may be stored.
  [[nodiscard]] std::optional<raft::Index> earlier_entry(const WriteJob& job, const wire::Outcome& outcome) const;
  /// Whether the id is kept forever because of the claim at this place. That is still known when the id's place has
  /// moved from memory to disk.
  [[nodiscard]] bool has_row(const wire::DedupEntry& entry, storage::IdPlace place) const;
  void put_right(const DecodedEntryPtr& earlier, std::uint64_t number, wire::Outcome& outcome) const;

  const LocalState& state_;
  LogReader& reader_;
  PackReads& packs_;
  /// The results of requests that have scheduled events, by their numbers.
  std::unordered_map<std::uint64_t, std::vector<wire::EventResult>> scheduling_;
  std::deque<std::uint64_t> scheduling_order_;  ///< oldest first
  std::size_t scheduling_bytes_ = 0;
};

}  // namespace weir::broker
