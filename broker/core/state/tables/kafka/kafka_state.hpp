// The tables that Kafka's clients add to the replicated state, saved and compared together (docs/design/kafka.md).
// Runs on the core strand. Deterministic.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>

#include "broker/core/state/tables/kafka/kafka_groups.hpp"
#include "broker/core/state/tables/kafka/producers.hpp"
#include "broker/core/state/tables/kafka/topic_notes.hpp"

namespace weir::broker {

struct KafkaState {
  Producers producers;
  KafkaGroups groups;
  TopicNotes notes;

  /// 0 until a Kafka client has changed something.
  [[nodiscard]] std::uint64_t digest() const {
    return producers.digest() ^ std::rotl(groups.digest(), 1) ^ std::rotl(notes.table().digest(), 2);
  }

  // --- checkpoints, as in SavedTable
  void save(ImageWriter& image) const {
    producers.save(image);
    groups.save(image);
    notes.table().save(image);
  }
  void begin_saving() {
    producers.begin_saving();
    groups.begin_saving();
    notes.table().begin_saving();
  }
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image) {
    return producers.go_on_saving(looks, image) && groups.go_on_saving(looks, image) &&
           notes.table().go_on_saving(looks, image);
  }
  [[nodiscard]] std::size_t saved_bytes() const {
    return producers.saved_bytes() + groups.saved_bytes() + notes.table().saved_bytes();
  }
  [[nodiscard]] bool restore(ImageReader& image) {
    return producers.restore(image) && groups.restore(image) && notes.restore(image);
  }
};

}  // namespace weir::broker
