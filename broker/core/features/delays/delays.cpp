#include "broker/core/features/delays/delays.hpp"

#include <algorithm>
#include <memory>

#include "broker/core/features/delays/replaced_id_proposals.hpp"
#include "broker/core/features/delays/schedule_writer.hpp"
#include "broker/core/kernel.hpp"

namespace weir::broker {

void Delays::list_tasks(TaskList& tasks) {
  auto writer = std::make_unique<ScheduleWriter>(node_.reading, node_.replica, node_.packing.schedule_sweep(),
                                                 node_.log_time, node_.clock, node_.life, node_.write);
  tasks.in(Section::delivery).add(std::move(writer), kEveryTick, DependsOn::state);
  tasks.in(Section::delivery).add(std::make_unique<ReplacedIdProposals>(node_), kEvery200Ms, DependsOn::role);
}

void Delays::add_counters(Counters& counters) const {
  const Schedule& schedule = node_.state.schedule();
  const std::uint64_t now_ms = node_.now_ms();
  const auto first_due_ms = [now_ms](const Schedule::Queue& queue) {
    return queue.empty() ? now_ms : queue.begin()->first.first;
  };
  // Events with a time of day wait for the clocks.
  const std::uint64_t due_ms = schedule.size() == 0
                                   ? now_ms
                                   : std::min(first_due_ms(schedule.untimed()),
                                              first_due_ms(schedule.queue()) + node_.log_time.status().log_ahead_ms);
  counters.schedule = {.events = schedule.size(),
                       .memory_bytes = schedule.bytes().memory,
                       .payload_bytes = schedule.bytes().payload,
                       .overdue_ms = now_ms - std::min(now_ms, due_ms)};
}

}  // namespace weir::broker
