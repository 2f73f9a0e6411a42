// The model's table of delayed events: which wait, where their envelopes are, and what became of the others. Members
// and responses are compared with it, so that none is delivered early, twice, or after it was cancelled. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "tests/sim/checkers/leap_model.hpp"
#include "tests/sim/checkers/verdict.hpp"
#include "tests/sim/history.hpp"
#include "wire/publish_entry.hpp"

namespace weir::sim {

/// Only ids that begin with this are ever delayed, so that the model need not search for the others.
inline constexpr std::string_view kDelayedIdPrefix = "d";

struct ModelDelayed {
  std::string topic;
  std::string id;
  std::string body;
  std::string key;
  std::uint64_t ttl_ms = 0;
  bool has_known_id = false;  ///< false if it has no id, or its topic ignored ids when it was scheduled
  std::uint64_t stored_ms = 0;
  std::uint64_t due_ms = 0;
  bool is_timed = false;       ///< it also waits for the clocks
  std::uint64_t number = 0;    ///< the position of its first envelope
  std::uint64_t envelope = 0;  ///< and of its latest
  std::optional<raft::Index> cancelled_by = {};
};

class ScheduleModel {
 public:
  ScheduleModel(Verdict& verdict, Coverage& coverage) : verdict_(verdict), coverage_(coverage) {}

  // --- changes
  void add(ModelDelayed event);
  /// Whether all events that a leader's request takes still wait, and those that it delivers are due. Checks that it
  /// has copied them faithfully, and delivers them in order.
  [[nodiscard]] bool may_take(const wire::PublishView& entry, const wire::RequestView& request,
                              std::uint64_t time_ms) const;
  void deliver(std::uint64_t envelope);
  void move(std::uint64_t envelope, std::uint64_t to);
  void cancel(std::uint64_t envelope, raft::Index index);
  void cancel_topic(const std::string& topic, raft::Index index);
  /// The next entry has been applied.
  void end_entry() { counts_.push_back(waiting_.size()); }

  // --- questions
  /// The waiting event with this id; null if there is none.
  [[nodiscard]] const ModelDelayed* find(std::string_view topic, std::string_view id) const;
  /// Likewise, the one that was scheduled last with this key.
  [[nodiscard]] const ModelDelayed* last_with_key(const std::string& topic, std::string_view key) const;
  [[nodiscard]] bool waits(const ModelDelayed& event) const { return waiting_.contains(event.envelope); }
  /// By the position of their envelopes.
  [[nodiscard]] const std::map<std::uint64_t, ModelDelayed*>& waiting() const { return waiting_; }
  [[nodiscard]] std::size_t count_of(const std::string& topic) const;
  /// Whether an event waits in an envelope at or before this position.
  [[nodiscard]] bool waits_up_to(std::uint64_t position) const {
    return !waiting_.empty() && waiting_.begin()->first <= position;
  }
  /// A waiting event that is due by this log time, and not at one that was skipped; null if there is none. `clocks_ms`:
  /// what the slowest clock shows.
  [[nodiscard]] const ModelDelayed* overdue(std::uint64_t time_ms, std::uint64_t clocks_ms,
                                            const LeapModel& leaps) const;
  [[nodiscard]] bool has_skipped(const std::string& topic, const LeapModel& leaps) const;
  /// All that were ever scheduled, oldest first.
  [[nodiscard]] const std::deque<ModelDelayed>& all() const { return all_; }
  /// A member has as many delayed events as the model had after the same entry.
  void check(const std::string& name, const broker::LocalState& state) const;

 private:
  Verdict& verdict_;
  Coverage& coverage_;
  std::deque<ModelDelayed> all_;
  std::map<std::uint64_t, ModelDelayed*> waiting_;  ///< by envelope
  std::vector<std::size_t> counts_{0};              ///< of waiting events, by entry
};

}  // namespace weir::sim
