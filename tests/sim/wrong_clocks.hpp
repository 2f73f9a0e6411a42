// The life of a cluster whose machines boot with wrong clocks (docs/design/deletions.md#by-age). A seed draws which of
// them do, how often, and what their clocks show. Besides the usual checks, a clock that is corrected within the grace
// must delete no event and no id, and a right one must delete on time. All times here are true ones. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/script.hpp"

namespace weir::sim {

class WrongClocks {
 public:
  explicit WrongClocks(const Settings& settings);
  /// Returns the first violation; empty = there was none.
  [[nodiscard]] std::string run();

 private:
  // --- the chapters
  void store();
  void boot_wrong();
  void live_with_lead();
  void stay_off_for_a_month();
  void age_as_usual();
  void correct_and_restart();

  /// One member, all but one, or all.
  [[nodiscard]] std::vector<SimNode*> draw_machines();
  void boot_once(const std::vector<SimNode*>& machines);
  /// False if it has failed.
  [[nodiscard]] bool write(const broker::WriteRequest& request);
  /// Gives ids a window, and delays an event by an hour.
  [[nodiscard]] bool prepare();
  [[nodiscard]] bool is_delivered() const;
  /// The response to the first event, sent once more.
  [[nodiscard]] std::string retry_first() { return script_.ask(script_.leader(), "e1", "e1"); }
  [[nodiscard]] std::string next_id() { return "e" + std::to_string(++events_); }
  [[nodiscard]] std::size_t events_gone() const;
  /// The Kafka group, on a member that has applied all that is committed.
  [[nodiscard]] bool is_group_gone() const;
  [[nodiscard]] bool is_any_gone() const { return events_gone() > 0 || is_group_gone(); }
  void fail(const std::string& what) { script_.world.checkers->verdict.fail(what); }
  [[nodiscard]] Model& model() const { return script_.world.checkers->model; }
  [[nodiscard]] std::uint64_t now_us() const { return script_.world.timeline.now_us(); }

  Dice dice_;
  Script script_;
  std::string boots_;  ///< for people
  std::size_t events_ = 0;
};

}  // namespace weir::sim
