// All background work of a node, in the order in which it runs (docs/design.md#background-tasks). The list decides what
// is ticked when, and it alone cancels work at an install or a change of role. Runs on the core strand. The tasks
// outlive its calls, which may nest: a tick may lead to any of the others.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/tasks/loop.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

/// What a row's work depends on. Each includes those before it.
enum class DependsOn : std::uint8_t {
  nothing = 1,
  log = 2,    ///< it is not ticked until the node has a log
  state = 3,  ///< an install resets it, and it is not ticked until the new state is in place
  role = 4,   ///< a change of role resets it too
};

/// A row is ticked with every so many ticks of the node.
struct Period {
  std::uint32_t ticks = 0;  ///< 0 = never
};
// The times are those at the default tick.
inline constexpr Period kNever{0};
inline constexpr Period kEveryTick{1};
inline constexpr Period kEvery50Ms{5};    ///< for the deadlines of callers
inline constexpr Period kEvery200Ms{20};  ///< for duties that can wait
inline constexpr Period kEverySecond{100};

/// The sections of a tick, in their order. Within one, rows run in the order in which they were added.
enum class Section : std::uint8_t {
  clocks = 1,
  log = 2,  ///< apply, checkpoints and packing
  bucket = 3,
  members = 4,   ///< Raft's timers, and what members tell each other
  storage = 5,   ///< disk space, erasure and repair
  expiry = 6,    ///< the leader removes what has had its time
  delivery = 7,  ///< the leader passes on what is due
  // The deadlines of callers who wait.
  writers = 8,
  readers = 9,
  operators = 10,
};

class TaskList {
 public:
  enum class Stage : std::uint8_t { without_log = 1, installing = 2, ready = 3, failed = 4 };
  /// The tick of each row is an input of `loop`. `stage` is asked before each row, as the row before may have changed
  /// it.
  TaskList(Loop& loop, std::function<Stage()> stage) : loop_(loop), stage_(std::move(stage)) {}

  /// Adds rows at the end of one section.
  class Rows {
   public:
    /// A task has one row.
    void add(Task& task, Period period, DependsOn depends_on);
    /// The same for a task that nothing else refers to: the list owns it.
    void add(std::unique_ptr<Task> task, Period period, DependsOn depends_on);
    /// A row that is only ticked: for a part's second duty, or for one that has nothing to reset and nobody waiting.
    void add(std::function<void()> tick, Period period, DependsOn depends_on);

   private:
    friend class TaskList;
    Rows(TaskList& list, Section section) : list_(list), section_(section) {}
    TaskList& list_;
    Section section_;
  };
  /// Add all rows before the first call below.
  [[nodiscard]] Rows in(Section section) { return {*this, section}; }

  /// `number` counts the node's ticks.
  void tick(std::uint64_t number);
  /// Tells all tasks, and then resets those that depend on the role.
  void role_changed();
  /// A snapshot is about to replace the state and all files. Resets the tasks that depend on the state.
  void install();
  /// The new state is in place. Resets the tasks that depend on the role, which may have changed meanwhile.
  void installed();
  void stop(const std::string& why);

 private:
  struct Row {
    Section section = Section::log;
    Task* task = nullptr;  ///< null if the row is only ticked
    std::function<void()> tick;
    Period period;
    DependsOn depends_on = DependsOn::nothing;
  };

  void insert(Row row);
  [[nodiscard]] bool has(DependsOn depends_on) const;
  /// Resets the tasks that depend on this, or more.
  void reset(DependsOn ended);

  Loop& loop_;
  std::function<Stage()> stage_;
  std::vector<std::unique_ptr<Task>> owned_;
  std::vector<Row> rows_;
};

}  // namespace weir::broker
