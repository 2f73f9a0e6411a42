// A client that goes back in history: it starts to read at an offset, a time, a cursor or the last few events, reads
// backward, starts a group at a time, declares one again, and asks for the lags of groups. It checks the responses
// against the model. A node's state moves on while it answers, so whatever held at some moment between request and
// response is right. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/node.hpp"
#include "broker/core/state/query/group_info.hpp"
#include "tests/sim/checkers/model.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class Seeker {
 public:
  enum class Among : std::uint8_t { lasting_topics = 1, ending_topics = 2 };

  Seeker(World& world, Among among, Dice dice) : world_(world), among_(among), dice_(dice) {}

  void start();
  void retire() { retired_ = true; }

 private:
  struct Seek {
    broker::Selector selector;
    broker::From from;
    raft::Index begun_at;  ///< what the node had applied
    broker::ReadState state = {};
    bool has_first = false;  ///< the first event has arrived, so the rest follows by the cursor
    std::size_t reads_left = 0;
    raft::Index created_at = {};  ///< of its single topic
    Position begun_after = {};
  };

  [[nodiscard]] std::vector<std::string> draw_patterns();
  /// Of a stored event, or a moment beside it.
  [[nodiscard]] std::uint64_t draw_time();
  [[nodiscard]] Seek draw_seek(SimNode& node);
  void seek(SimNode& node);
  void read(SimNode& node, const std::shared_ptr<Seek>& seek);
  void got(SimNode& node, const std::shared_ptr<Seek>& seek, const broker::ReadBatch& batch);
  /// `first` is the position of the first event that the reader got, or one behind all that it looked at.
  void check_start(const Seek& seek, std::uint64_t first, raft::Index ended_at);
  void check_last(const Seek& seek, std::uint64_t first, raft::Index ended_at);
  void start_group(SimNode& node);
  void check_group_start(std::uint64_t time_ms, Position committed);
  /// Plans other topics for a group as a PUT does, and lets the group move on before the change is written.
  void declare_group(SimNode& node);
  void write_declaration(SimNode& node, const wire::GroupChange& change, const broker::Selector& before,
                         Position was_at);
  void ask_lags(SimNode& node);
  void check_lag(const broker::GroupInfo& group, raft::Index begun_at, raft::Index ended_at);
  [[nodiscard]] const Model& model() const;
  /// Runs a check once the model has what this event has committed.
  void check_soon(Timeline::Task check) { world_.timeline.after(0, std::move(check)); }

  World& world_;
  Among among_;
  Dice dice_;
  bool retired_ = false;
};

}  // namespace weir::sim
