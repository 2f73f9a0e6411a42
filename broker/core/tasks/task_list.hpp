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

class TaskList {
 public:
  enum class Stage : std::uint8_t { without_log = 1, installing = 2, ready = 3, failed = 4 };
  /// `stage` is asked before each row, as the row before may have changed it.
  explicit TaskList(std::function<Stage()> stage) : stage_(std::move(stage)) {}

  /// A task has one row. Add all rows before the first call below.
  void add(Task& task, Period period, DependsOn depends_on);
  /// The same for a task that nothing else refers to: the list owns it.
  void add(std::unique_ptr<Task> task, Period period, DependsOn depends_on);
  /// A row that is only ticked: for a part's second duty, or for one that has nothing to reset and nobody waiting.
  void add(std::function<void()> tick, Period period, DependsOn depends_on);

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
    Task* task = nullptr;  ///< null if the row is only ticked
    std::function<void()> tick;
    Period period;
    DependsOn depends_on = DependsOn::nothing;
  };

  [[nodiscard]] bool has(DependsOn depends_on) const;
  /// Resets the tasks that depend on this, or more.
  void reset(DependsOn ended);

  std::function<Stage()> stage_;
  std::vector<std::unique_ptr<Task>> owned_;
  std::vector<Row> rows_;
};

}  // namespace weir::broker
