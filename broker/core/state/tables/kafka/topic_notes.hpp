// What Kafka's admin tools have said of topics besides their settings: configs, as they were given, and the offsets
// before which records are deleted. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/state/saving/saved_table.hpp"
#include "broker/core/state/tables/kafka/kafka_configs.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

/// Enough for 100,000 topics with the few configs that Kafka Streams and Kafka Connect set.
inline constexpr std::size_t kTopicNoteBytesMax = std::size_t{16} << 20U;

class TopicNotes {
 public:
  struct Row {
    std::vector<wire::NamedBytes> configs;  ///< only of a topic's first partition
    Offset deleted_before;

    [[nodiscard]] bool is_empty() const { return configs.empty() && deleted_before == Offset{}; }
    void save(ImageWriter& image, const std::string& partition) const;
    std::string restore(ImageReader& image);
  };
  using Table = SavedTable<std::string, Row>;

  [[nodiscard]] std::vector<wire::NamedBytes> configs(std::string_view topic) const;
  /// What they mean. Never null. It is replaced when that changes, so any thread may read it.
  [[nodiscard]] const std::shared_ptr<const KafkaConfigTable>& in_effect() const { return in_effect_; }
  /// Kafka clients read nothing before this offset, and retention removes it entry by entry.
  [[nodiscard]] Offset deleted_before(std::string_view partition) const;

  /// Requires a change that is of a topic.
  wire::Outcome change(const wire::KafkaChange& asked, const Topics& topics);
  /// Requires a change with configs. Call it before anything else is changed, and set_configs() afterwards.
  [[nodiscard]] std::optional<wire::Refused> refuse(const wire::TopicChange& asked, const Topics& topics) const;
  /// False: the topic had these already.
  bool set_configs(const std::string& topic, std::vector<wire::NamedBytes> configs);
  /// The topic was removed.
  void forget(const std::string& topic);

  [[nodiscard]] const Table& table() const { return table_; }
  /// For checkpoints.
  [[nodiscard]] Table& table() { return table_; }
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  wire::Outcome configure(const wire::KafkaChange& asked);
  wire::Outcome truncate(const wire::KafkaOffset& before, const Topics& topics);
  [[nodiscard]] std::optional<wire::Refused> refuse_row(const std::string& partition, const Row& row) const;
  void put(const std::string& partition, Row row);
  [[nodiscard]] Row row_of(std::string_view partition) const;
  /// Brings in_effect() up to date with the row of this partition.
  void follow(const std::string& partition);

  Table table_;
  std::shared_ptr<const KafkaConfigTable> in_effect_ = std::make_shared<const KafkaConfigTable>();
};

}  // namespace weir::broker
