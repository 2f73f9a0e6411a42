// Compares what readers get with the model: only committed events, in order, none twice, and none skipped except those
// that were removed. A reader gets a gap exactly when it has missed one that was there when it began. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/ports/reading.hpp"
#include "tests/sim/checkers/model.hpp"

namespace weir::sim {

class ReadChecker {
 public:
  /// What a reader knows of removals by its own history, whatever its cursor says.
  struct Awareness {
    struct Gap {
      broker::RemovedRange range;
      raft::Index applied;
    };
    raft::Index began_by;     ///< it has not asked for what the entries up to here removed
    raft::Index informed_to;  ///< a gap for what the entries up to here removed is needless
    std::vector<Gap> gaps;
  };

  ReadChecker(Verdict& verdict, const Model& model) : verdict_(verdict), model_(model) {}

  /// `from` is where the read began, without floors and skips. `applied` is what the node had applied at the end.
  /// Without `awareness`, the known losses of `from` are believed.
  void read(std::string reader, broker::Selector selector, const broker::ReadState& from,
            const broker::ReadBatch& batch, raft::Index applied, std::shared_ptr<Awareness> awareness = {});
  /// Of any read, which began when its node had applied `asked_at`: none of its events was removed by then.
  void returned(const broker::ReadBatch& batch, raft::Index asked_at);
  void after();

 private:
  struct Event {
    std::string topic;
    std::string id;
    std::string body;
    std::uint64_t offset = 0;
    std::uint64_t position = 0;
    std::uint64_t time_ms = 0;
  };
  struct Read {
    std::string reader;
    broker::Selector selector;
    std::uint64_t from = 0;
    wire::KnownLosses known_losses;
    std::shared_ptr<Awareness> awareness;
    std::uint64_t baseline = 0;  ///< it needs no tombstone up to here
    std::optional<broker::RemovedRange> removed;
    raft::Index applied_index;
    std::uint64_t next = 0;
    std::uint64_t applied = 0;
    bool up_to_date = false;
    bool may_skip_offsets = false;  ///< otherwise a session takes a missing offset for a gap
    broker::Direction direction = broker::Direction::forward;
    std::vector<Event> events;
  };

  void check_retained(Position position, raft::Index asked_at);
  void check(const Read& read);
  void check_backward(const Read& read);
  void check_gap(const Read& read);
  void check_news(const Read& read, const broker::RemovedRange& gap, Awareness& awareness);
  void fail(const Read& read, const std::string& what, std::uint64_t position);
  [[nodiscard]] static bool is_missing(const Read& read, const ModelEvent& event);
  [[nodiscard]] static bool is_aware(const Read& read, const ModelEvent& event);
  [[nodiscard]] static bool is_same(const Event& event, const ModelEvent& stored);

  Verdict& verdict_;
  const Model& model_;
  std::vector<Read> reads_;
  std::vector<std::pair<Position, raft::Index>> returned_;
};

}  // namespace weir::sim
