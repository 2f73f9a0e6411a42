#include "broker/core/tasks/task_list.hpp"

#include <algorithm>

#include "raft/check.hpp"

namespace weir::broker {

void TaskList::Rows::add(Task& task, Period period, DependsOn depends_on) {
  WEIR_CHECK(std::ranges::find(list_.rows_, &task, &Row::task) == list_.rows_.end());
  list_.insert({section_, &task, [&task] { task.tick(); }, period, depends_on});
}

void TaskList::Rows::add(std::unique_ptr<Task> task, Period period, DependsOn depends_on) {
  add(*list_.owned_.emplace_back(std::move(task)), period, depends_on);
}

void TaskList::Rows::add(std::function<void()> tick, Period period, DependsOn depends_on) {
  list_.insert({section_, nullptr, std::move(tick), period, depends_on});
}

void TaskList::insert(Row row) {
  const auto end_of_section = std::ranges::upper_bound(rows_, row.section, {}, &Row::section);
  rows_.insert(end_of_section, std::move(row));
}

void TaskList::tick(std::uint64_t number) {
  for (const Row& row : rows_) {
    const bool is_due = row.period.ticks != 0 && number % row.period.ticks == 0;
    if ((is_due || (row.task != nullptr && row.task->is_behind())) && has(row.depends_on)) {
      loop_.handle([&row] { row.tick(); });
    }
  }
}

bool TaskList::has(DependsOn depends_on) const {
  switch (stage_()) {
    case Stage::without_log:
      return depends_on == DependsOn::nothing;
    case Stage::installing:
      return depends_on < DependsOn::state;
    case Stage::ready:
      return true;
    case Stage::failed:
      break;
  }
  return false;
}

void TaskList::role_changed() {
  for (const Row& row : rows_) {
    if (row.task != nullptr) { row.task->role_changed(); }
  }
  reset(DependsOn::role);
}

void TaskList::install() {
  reset(DependsOn::state);
}

void TaskList::installed() {
  reset(DependsOn::role);
}

void TaskList::reset(DependsOn ended) {
  for (const Row& row : rows_) {
    if (row.task != nullptr && row.depends_on >= ended) {
      row.task->scope_.cancel();
      row.task->reset();
    }
  }
}

void TaskList::stop(const std::string& why) {
  for (const Row& row : rows_) {
    if (row.task != nullptr) { row.task->stop(why); }
  }
}

}  // namespace weir::broker
