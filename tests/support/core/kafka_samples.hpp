// Requests and entries of Kafka's clients, for the tests of broker/core. Values only.
#pragma once

#include <string>
#include <vector>

#include "tests/support/core/samples.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker::test {

inline wire::TopicChange with_partitions(const std::string& topic, std::uint16_t count,
                                         wire::TopicSettings settings = {}) {
  return {.topic = topic, .action = wire::TopicAction::put, .settings = settings, .partitions = count};
}

/// One record for each id; an empty one stands for none.
inline wire::PublishView record_batch(const std::string& partition, wire::ProducerBatch producer,
                                      const std::vector<std::string>& ids = {""}, const std::string& key = "") {
  wire::PublishBuilder builder;
  builder.set_producer(producer);
  for (const std::string& id : ids) { builder.add({.topic = partition, .id = id, .key = key, .body = "body"}); }
  return wire::PublishView::verify(builder.finish().value()).value();
}

inline raft::Entry sealed(raft::Command command, const raft::Bytes& data) {
  return {.index = {},
          .term = raft::Term{1},
          .command = command,
          .checksum = wire::entry_checksum(command, data.view()),
          .data = data};
}

/// "partition:offset" of each result, with 'd' behind duplicates; text_of() of anything else.
inline std::string places_of(const wire::Outcome& outcome) {
  const auto* published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr) { return text_of(outcome); }
  std::string text;
  for (const wire::EventResult& result : published->results) {
    text.append(text.empty() ? "" : " ").append(std::to_string(result.partition)).append(":");
    text.append(std::to_string(result.offset.value)).append(result.is_duplicate() ? "d" : "");
  }
  return text;
}

}  // namespace weir::broker::test
