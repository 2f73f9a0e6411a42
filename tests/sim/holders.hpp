// The life of a cluster whose clients hold keys (docs/api/websocket.md#held-keys). A seed draws the faults. Besides the
// usual checks, a user who stays connected or reconnects at once must never get a tombstone, and any other must get one
// after about one ttl, two at most. All times here are true ones. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/script.hpp"

namespace weir::sim {

class Holders {
 public:
  struct Counts {
    std::size_t leader_kills = 0;
    std::size_t rolling_restarts = 0;
    std::size_t freezes = 0;
    std::size_t leaves = 0;
    std::size_t lost_holds = 0;
  };

  explicit Holders(const Settings& settings);
  /// Returns the first violation; empty = there was none.
  [[nodiscard]] std::string run();
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct User {
    std::string key;
    SimNode* node = nullptr;    ///< of its connection
    std::uint64_t attempt = 0;  ///< responses to earlier publishes are ignored
    std::optional<Position> held = {};
    std::optional<std::uint64_t> silent_since_us = {};  ///< no report of its key has reached a leader since then
    bool is_listed = false;                             ///< its key's latest event is no tombstone
  };

  // --- the chapters
  void step();
  void stay_idle();
  void close_some();
  void kill(SimNode& node);
  void restart_each();
  void freeze_all();
  void cut_off(SimNode& node);
  void jump_clocks();

  // --- users
  /// Publishes its key at a node that is running, other than `avoided`, and holds it.
  void connect(User& user, const SimNode* avoided = nullptr);
  void publish(User& user);
  void acknowledged(User& user, const wire::EventResult& stored);
  void disconnect(User& user);
  /// All users that have left come back.
  void gather();

  /// With a steady clock that is right within 2 %, as the bounds are in true time.
  static void start(SimNode& node);
  /// Lets time pass, and checks the log meanwhile.
  void pass(std::uint64_t us);
  void check();
  void fail(const std::string& what) { script_.world.checkers->verdict.fail(what); }
  [[nodiscard]] bool is_sound() const { return script_.world.checkers->verdict.holds(); }
  [[nodiscard]] const Model& model() const { return script_.world.checkers->model; }
  [[nodiscard]] std::uint64_t now_us() const { return script_.world.timeline.now_us(); }

  Dice dice_;
  std::uint64_t ttl_us_;
  std::vector<User> users_;
  Script script_;
  std::size_t checked_events_ = 0;
  std::string story_;  ///< the chapters so far, for people
  Counts counts_;
};

}  // namespace weir::sim
