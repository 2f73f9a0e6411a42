#include "clients/cli/groups/group_text.hpp"

#include <cstdint>
#include <optional>

#include "clients/cli/base/text_format.hpp"

namespace weir::cli {
namespace {

using client::GroupView;

std::string joined(const std::vector<std::string>& patterns) {
  std::string text;
  for (const auto& pattern : patterns) { text += (text.empty() ? "" : " ") + escape(pattern); }
  return text;
}

std::string number_cell(std::optional<std::uint64_t> number) {
  return number ? std::to_string(*number) : "-";
}

std::string text_cell(const std::string& text) {
  return text.empty() ? "-" : escape(text);
}

std::string dead_letters(const GroupView& group) {
  if (group.dead_letter.empty()) { return "events that fail are tried again for ever\n"; }
  std::string text =
      "events that fail " + std::to_string(group.max_deliveries) + " times go to " + escape(group.dead_letter) + "\n";
  if (group.dead > 0) {
    text += std::to_string(group.dead) + " of them wait to be stored there; see the leader's log\n";
  }
  return text;
}

std::string progress_lines(const GroupView& group) {
  std::string text;
  if (group.order != client::Order::none) {
    text.append("in order per ").append(client::order_name(group.order));
    text += ", lanes: " + std::to_string(group.lanes) + "\n";
  }
  if (!group.last_commit.empty()) { text += "last commit: " + escape(group.last_commit) + "\n"; }
  if (group.blocked > 0) {
    text += "held up: " + std::to_string(group.blocked) + " queued in lanes behind events that failed\n";
  }
  if (group.leases.empty() && group.unfinished > group.waiting + group.blocked + group.dead) {
    text += "events are ready, but no worker holds a lease\n";
  }
  return text;
}

std::string leases_table(const GroupView& group) {
  using enum Table::Align;
  Table table({{"LEASE", left}, {"AFTER", left}, {"UP TO", left}, {"EXPIRES", left}, {"EVENTS", right}});
  for (const auto& lease : group.leases) {
    table.add(
        {escape(lease.lease), escape(lease.from), escape(lease.to), escape(lease.expires), number_cell(lease.events)});
  }
  return group.leases.empty() ? "" : table.text();
}

std::string waiting_table(const GroupView& group) {
  using enum Table::Align;
  Table table({{"TOPIC", left},
               {"OFFSET", right},
               {"ID", left},
               {"KEY", left},
               {"EVENTS", right},
               {"DELIVERIES", right},
               {"LANE", right},
               {"BLOCKS", right},
               {"DUE", left},
               {"CURSOR", left},
               {"REASON", left}});
  for (const auto& range : group.oldest_waiting) {
    table.add({text_cell(range.topic), range.offset ? offset_text(named_partition(range), *range.offset) : "-",
               text_cell(range.id), text_cell(range.key), std::to_string(range.events),
               std::to_string(range.deliveries), number_cell(range.lane), std::to_string(range.blocked),
               range.due.empty() ? "dead" : escape(range.due),
               escape(range.first_cursor.empty() ? range.cursor : range.first_cursor), text_cell(range.reason)});
  }
  return group.oldest_waiting.empty() ? "" : "the oldest events that wait:\n" + table.text();
}

std::string kafka_details(const client::KafkaGroupView& group) {
  using enum Table::Align;
  Table table({{"TOPIC", left}, {"PARTITION", right}, {"COMMITTED", right}, {"LAG", right}});
  for (const auto& [topic, partition, offset, lag] : group.offsets) {
    table.add({escape(topic), std::to_string(partition), std::to_string(offset), std::to_string(lag)});
  }
  for (const client::KafkaOffsetView& each : group.uncommitted) {
    table.add({escape(each.topic), std::to_string(each.partition), "-", std::to_string(each.lag)});
  }
  const std::string waiting = group.waiting_since.empty() ? "" : ", records wait since " + escape(group.waiting_since);
  return "a group of Kafka's clients: " + escape(group.state) + ", members: " + std::to_string(group.member_count) +
         waiting + "\n" + (group.offsets.empty() && group.uncommitted.empty() ? "" : table.text());
}

}  // namespace

std::string groups_table(const std::vector<GroupView>& groups) {
  using enum Table::Align;
  Table table({{"GROUP", left},
               {"CURSOR", left},
               {"LAG", right},
               {"LEASES", right},
               {"UNFINISHED", right},
               {"WAITING", right},
               {"BLOCKED", right},
               {"ORDER", left},
               {"READS", left}});
  for (const auto& group : groups) {
    const auto if_reported = [&group](std::uint64_t count) { return group.unfinished ? std::to_string(count) : "-"; };
    table.add({escape(group.group), group.kafka ? "kafka" : escape(group.cursor), std::to_string(group.lag),
               std::to_string(group.leases.size()), number_cell(group.unfinished), if_reported(group.waiting),
               if_reported(group.blocked), std::string(client::order_name(group.order)), joined(group.patterns)});
  }
  return table.text();
}

std::string group_details(const GroupView& group) {
  if (group.kafka) { return groups_table({group}) + kafka_details(*group.kafka); }
  return groups_table({group}) + dead_letters(group) + progress_lines(group) + leases_table(group) +
         waiting_table(group);
}

}  // namespace weir::cli
