// A part of the node that does work by itself, without a request (docs/design.md#background-tasks). It overrides what
// it needs, and has a row in the node's TaskList, which calls these.
// Runs on the core strand.
#pragma once

#include <string>

#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class Task {
 public:
  Task() = default;
  virtual ~Task() = default;
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;

  /// Called with the period of its row, while the node has what the row depends on.
  virtual void tick() {}
  /// True: tick() is called with every tick of the node, whatever the period.
  [[nodiscard]] virtual bool is_behind() const { return false; }
  /// This node's role in Raft has changed.
  virtual void role_changed() {}
  /// What its row depends on has ended. The list has cancelled scope(), so whatever waits for one of its callbacks must
  /// be cleared here.
  virtual void reset() {}
  /// The node has failed, perhaps inside a call of this task. Responds to all callers who still wait.
  virtual void stop(const std::string& /*why*/) {}

 protected:
  /// Guards the task's callbacks. Those that must run even after reset() need a Scope of their own. A task's members
  /// are destroyed before this scope, so their destructors must not run its callbacks.
  [[nodiscard]] Scope& scope() { return scope_; }

 private:
  friend class TaskList;
  Scope scope_;
};

}  // namespace weir::broker
