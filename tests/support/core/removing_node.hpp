// A node from which a test removes events, with the steps of DELETE /v1/events. One thread.
#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "broker/core/features/removal/removal.hpp"
#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {

/// Packs only when it is told to, by `packs` and a restart.
struct RemovingNode {
  static RemovalQuery by_key(const std::string& key) { return {.topic = "t", .events = EventFilter{.keys = {key}}}; }
  /// With these limits for each page.
  static RemovalQuery paged(RemovalQuery query, std::size_t events_max, std::size_t scan_max) {
    query.events_max = events_max;
    query.scan_max = scan_max;
    return query;
  }

  /// An event for each letter, which is its key. A capital deletes the key.
  void publish(std::string_view letters, const std::string& topic = "t") {
    wire::PublishBuilder builder;
    for (const char letter : letters) {
      const std::string key(1, static_cast<char>(letter | ' '));
      builder.add({.topic = topic, .key = key, .content_type = letter == key[0] ? "" : wire::kTombstoneType});
    }
    EXPECT_TRUE(std::holds_alternative<wire::Published>(on.write(builder.finish_view().value())));
  }
  void publish_one(const wire::EventView& event) {
    wire::PublishBuilder builder;
    builder.add(event);
    EXPECT_TRUE(std::holds_alternative<wire::Published>(on.write(builder.finish_view().value())));
  }
  void set_compact(std::optional<bool> compact) {
    wire::TopicChange change{.topic = "t", .action = wire::TopicAction::put, .settings = {}};
    change.settings.compact = compact;
    on.write(change);
  }
  void pack() {
    packs = true;
    on.restart();
    on.pack_all();
  }

  PlannedRemoval plan(const RemovalQuery& query) {
    std::optional<PlannedRemoval> planned;
    on.node->feature<Removal>().plan(query, 1'000, [&planned](PlannedRemoval found) { planned = std::move(found); });
    on.settle();
    return planned.value();
  }
  /// How many events went and, behind a plus, how many copies. Or the refusal as text_of() has it.
  std::string write(const PlannedRemoval& planned) {
    rest.reset();
    if (!planned) { return text_of(planned.error()); }
    if (!planned->current.empty() && !keeps_current) { return "current " + planned->current.front().key; }
    rest = planned->next;
    if (!planned->needs_write()) { return "0"; }
    const wire::Outcome outcome = on.write(planned->change);
    const auto* const changed = std::get_if<wire::TopicChanged>(&outcome);
    rest = changed == nullptr ? std::nullopt : planned->rest_after(*changed);
    if (changed == nullptr) { return text_of(outcome); }
    return std::to_string(changed->removed_count) +
           (changed->copy_count == 0 ? "" : '+' + std::to_string(changed->copy_count));
  }
  static RemovalQuery at(std::uint64_t offset, std::uint32_t partition = 0) {
    return {.topic = "t", .events = RemovalQuery::ByOffset{Offset{offset}, partition}};
  }
  std::string remove(std::uint64_t offset, std::uint32_t partition = 0) { return remove(at(offset, partition)); }
  /// The result of each page that has one, or "0".
  std::string remove(RemovalQuery asked) {
    std::string results;
    do {
      const std::string result = write(plan(asked));
      if (result != "0") { results += (results.empty() ? "" : " ") + result; }
      asked.rest = rest;
    } while (asked.rest);
    return results.empty() ? "0" : results;
  }

  /// The offsets that a reader gets, and "gap".
  std::string read(const From& from = FromEarliest{}, const std::string& pattern = "t") {
    std::string offsets;
    for (const std::string& line : on.read({pattern}, from, {.events_max = 3})) {
      const std::size_t begin = line.find(' ') + 1;
      offsets += offsets.empty() ? "" : " ";
      offsets += line.starts_with("gap") ? "gap" : line.substr(begin, line.find(' ', begin) - begin);
    }
    return offsets;
  }
  ReadBatch page(const std::string& pattern, ReadState from) {
    ReadBatch batch;
    on.node->read(selector_of({pattern}), from, {.events_max = 100}, [&batch](auto got) { batch = *std::move(got); });
    on.settle();
    return batch;
  }
  [[nodiscard]] std::size_t waiting() const { return on.state().tables().removed_events.rows().size(); }

  bool packs = false;
  bool keeps_current = false;
  std::optional<RemovalCursor> rest;  ///< after the last write()
  PackedNode on{[this](NodeConfig& config) { config.packs.after_ms = packs ? 1'000 : 1'000'000'000; }};
};

}  // namespace weir::broker::test
