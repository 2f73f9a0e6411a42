#include "broker/core/state/tables/kafka/topic_notes.hpp"

#include <algorithm>
#include <utility>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kSavedConfigBytesMin = 2 + 2;

[[nodiscard]] std::size_t saved_size(const std::string& partition, const TopicNotes::Row* row) {
  ImageWriter image;
  if (row != nullptr) { row->save(image, partition); }
  return image.content().size();
}

}  // namespace

TopicNotes::Row TopicNotes::row_of(std::string_view partition) const {
  const Row* const row = table_.find(partition);
  return row == nullptr ? Row{} : *row;
}

std::vector<wire::NamedBytes> TopicNotes::configs(std::string_view topic) const {
  return row_of(topic).configs;
}

Offset TopicNotes::deleted_before(std::string_view partition) const {
  const Row* const row = table_.find(partition);
  return row == nullptr ? Offset{} : row->deleted_before;
}

wire::Outcome TopicNotes::change(const wire::KafkaChange& asked, const Topics& topics) {
  const bool truncates = asked.action == wire::KafkaAction::truncate;
  const std::string& partition = truncates ? asked.offsets.front().partition : asked.name;
  if (values::whole_topic(partition) != asked.name || !topics.has_partition(partition)) {
    return wire::refusal(wire::RefusalKind::no_topic, "topic '" + partition + "' not found");
  }
  return truncates ? truncate(asked.offsets.front(), topics) : configure(asked);
}

wire::Outcome TopicNotes::configure(const wire::KafkaChange& asked) {
  if (auto refused = refuse_row(asked.name, {asked.configs, deleted_before(asked.name)})) {
    return *std::move(refused);
  }
  set_configs(asked.name, asked.configs);
  return wire::KafkaChanged{};
}

std::optional<wire::Refused> TopicNotes::refuse(const wire::TopicChange& asked, const Topics& topics) const {
  const Row row{asked.kafka_configs.value(), deleted_before(asked.topic)};
  if (asked.action == wire::TopicAction::create && topics.find_live(asked.topic) &&
      configs(asked.topic) != row.configs) {
    return wire::refusal(wire::RefusalKind::conflict, "topic '" + asked.topic + "' exists with other configs");
  }
  return refuse_row(asked.topic, row);
}

bool TopicNotes::set_configs(const std::string& topic, std::vector<wire::NamedBytes> configs) {
  Row row = row_of(topic);
  if (row.configs == configs) { return false; }
  row.configs = std::move(configs);
  put(topic, std::move(row));
  return true;
}

wire::Outcome TopicNotes::truncate(const wire::KafkaOffset& before, const Topics& topics) {
  const PartitionInfo bounds = topics.partition(before.partition);
  if (before.offset > bounds.next_offset) {
    return wire::Refused{.kind = wire::RefusalKind::expectation_failed,
                         .event = 0,
                         .offset = bounds.next_offset,
                         .detail = "the partition's next offset is " + std::to_string(bounds.next_offset.value)};
  }
  Row row = row_of(before.partition);
  row.deleted_before = std::max(row.deleted_before, before.offset);
  const Offset first = std::max(row.deleted_before, bounds.first_offset);
  if (auto refused = refuse_row(before.partition, row)) { return *std::move(refused); }
  put(before.partition, std::move(row));
  return wire::KafkaChanged{.number = first.value};
}

std::optional<wire::Refused> TopicNotes::refuse_row(const std::string& partition, const Row& row) const {
  if (row.configs.size() > wire::kTopicConfigsMax) {
    return wire::refusal(wire::RefusalKind::quota,
                         "a topic has at most " + std::to_string(wire::kTopicConfigsMax) + " configs");
  }
  const std::size_t others = table_.saved_bytes() - saved_size(partition, table_.find(partition));
  if (row.is_empty() || others + saved_size(partition, &row) <= kTopicNoteBytesMax) { return std::nullopt; }
  return wire::refusal(wire::RefusalKind::quota, "the configs of all topics have at most 16 MiB; remove some");
}

void TopicNotes::put(const std::string& partition, Row row) {
  if (row.is_empty()) {
    table_.erase(partition);
  } else {
    table_.put(partition, std::move(row));
  }
  follow(partition);
}

void TopicNotes::follow(const std::string& partition) {
  if (values::is_later_partition(partition)) { return; }
  const Row* const row = table_.find(partition);
  const KafkaConfigs configs = row == nullptr ? KafkaConfigs{} : KafkaConfigs::of(row->configs);
  if (configs == in_effect_->of(partition)) { return; }
  auto changed = std::make_shared<KafkaConfigTable>(*in_effect_);
  changed->set(partition, configs);
  in_effect_ = std::move(changed);
}

bool TopicNotes::restore(ImageReader& image) {
  if (!table_.restore(image)) { return false; }
  for (const auto& [partition, row] : table_.rows()) { follow(partition); }
  return true;
}

void TopicNotes::forget(const std::string& topic) {
  const Table::Rows& rows = table_.rows();
  for (auto row = rows.lower_bound(topic); row != rows.end() && values::whole_topic(row->first) == topic;) {
    const std::string partition = (row++)->first;
    table_.erase(partition);
  }
  follow(topic);
}

void TopicNotes::Row::save(ImageWriter& image, const std::string& partition) const {
  image.sized_text(partition);
  image.number(deleted_before.value);
  image.number(static_cast<std::uint32_t>(configs.size()));
  for (const wire::NamedBytes& config : configs) {
    image.sized_text(config.name);
    image.sized_text(config.bytes);
  }
}

std::string TopicNotes::Row::restore(ImageReader& image) {
  std::string partition(image.text(image.u16()));
  deleted_before = Offset{image.u64()};
  configs.resize(image.count(kSavedConfigBytesMin));
  for (wire::NamedBytes& config : configs) {
    config.name = image.text(image.u16());
    config.bytes = image.text(image.u16());
  }
  return partition;
}

}  // namespace weir::broker
