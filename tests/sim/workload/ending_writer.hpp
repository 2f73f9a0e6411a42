// A client that writes to a topic for a while, may close it, and moves on, so that the topic expires and is forgotten.
// Later it returns to the name, also with its old requests. It does not wait for outcomes. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/dice.hpp"
#include "tests/sim/workload/request.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

/// Only the first is ever deleted, or written below Level::expiry. Either keeps a name from being forgotten.
inline constexpr std::array kEndingTopics{"e/0", "e/1", "e/2", "e/3", "e/4", "e/5", "e/6", "e/7"};

class EndingWriter {
 public:
  EndingWriter(World& world, Dice dice);

  /// Continues while there are faults.
  void start();

 private:
  enum class Batch : std::uint8_t { plain = 1, with_key = 2, closing = 3 };

  void act(SimNode& node);
  /// Writes to the topic that it has left when that is about to expire.
  void return_late(SimNode& node, std::size_t topic);
  [[nodiscard]] wire::TopicChange draw_default();
  [[nodiscard]] wire::TopicChange draw_change();
  [[nodiscard]] std::shared_ptr<Request> draw_batch(std::size_t topic, Batch kind);
  [[nodiscard]] std::shared_ptr<Request> draw_claim();
  [[nodiscard]] broker::WriteRequest draw_delayed();
  [[nodiscard]] broker::WriteRequest draw_person();
  /// One of a few, so that the topics of one name have the same ones.
  [[nodiscard]] std::string draw_common_id();
  void submit(SimNode& node, const std::shared_ptr<Request>& request);

  World& world_;
  Dice dice_;
  std::uint32_t expire_max_ms_;
  std::uint32_t ttl_max_ms_;
  std::size_t current_ = 0;  ///< both in kEndingTopics
  std::size_t previous_ = 0;
  std::array<std::vector<std::shared_ptr<Request>>, kEndingTopics.size()> repeatable_;
  std::uint64_t last_number_ = 1'000'000;    ///< behind those of other clients
  std::vector<wire::TopicChange> removals_;  ///< with conditions; they are retried when the name has another topic
};

}  // namespace weir::sim
