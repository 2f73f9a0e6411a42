#include <algorithm>

#include "values/partition_name.hpp"
#include "wire/entry_generated.h"
#include "wire/entry_limits.hpp"
#include "wire/flat.hpp"
#include "wire/kafka_entry.hpp"
#include "wire/level.hpp"
#include "wire/rules.hpp"

namespace weir::wire {
namespace {

/// The most that a table with two texts takes besides them, and one with all fields of a member or a change.
constexpr std::size_t kSmallKafkaTableBytes = 64;
constexpr std::size_t kLargeKafkaTableBytes = 192;
/// The least that any of these tables takes: its place in a vector, and a table with one field.
constexpr std::size_t kKafkaTableBytesMin = 4 + 8;

std::size_t bytes_of_named(const std::vector<NamedBytes>& list) {
  std::size_t bytes = 0;
  for (const NamedBytes& each : list) { bytes += kSmallKafkaTableBytes + each.name.size() + each.bytes.size(); }
  return bytes;
}

bool is_kafka_name(std::string_view text) {
  return text.size() <= kKafkaNameBytesMax && !text.contains('\0');
}

bool is_valid(const KafkaMember& member) {
  return !member.id.empty() && is_kafka_name(member.id) && is_kafka_name(member.instance_id) &&
         is_kafka_name(member.client_id) && is_kafka_name(member.client_host) &&
         std::ranges::all_of(member.protocols, is_kafka_name, &NamedBytes::name);
}

bool is_valid(const KafkaOffset& offset) {
  return !offset.partition.empty() && is_kafka_name(offset.partition) && offset.metadata.size() <= kKafkaNoteBytesMax;
}

bool is_valid(const Transactor& by) {
  return !by.id.empty() && is_kafka_name(by.id) && by.producer_id < kNumberLimit && by.epoch < kEpochLimit &&
         by.observed < kNumberLimit;
}

bool is_valid(const NamedBytes& config) {
  return !config.name.empty() && is_kafka_name(config.name) && config.bytes.size() <= kKafkaNoteBytesMax;
}

class KafkaEncoder {
 public:
  raft::Bytes finish(const KafkaEntry& entry);

 private:
  auto text(const std::string& text) {
    return text.empty() ? flatbuffers::Offset<flatbuffers::String>{} : builder_.CreateString(text);
  }
  flatbuffers::Offset<fbs::NamedBytes> table(const NamedBytes& named) {
    const auto name = builder_.CreateString(named.name);
    return fbs::CreateNamedBytes(builder_, name, text(named.bytes));
  }
  flatbuffers::Offset<fbs::KafkaOffset> table(const KafkaOffset& offset) {
    const auto partition = builder_.CreateString(offset.partition);
    return fbs::CreateKafkaOffset(builder_, partition, offset.offset.value, text(offset.metadata), offset.leader_epoch);
  }
  flatbuffers::Offset<fbs::KafkaMember> table(const KafkaMember& member);
  flatbuffers::Offset<fbs::KafkaChange> table(const KafkaChange& change);

  template <class Row>
  auto list(const std::vector<Row>& rows) {
    std::vector<decltype(table(rows.front()))> tables;
    tables.reserve(rows.size());
    for (const Row& row : rows) { tables.push_back(table(row)); }
    return builder_.CreateVector(tables);
  }

  flatbuffers::FlatBufferBuilder builder_;
};

raft::Bytes KafkaEncoder::finish(const KafkaEntry& entry) {
  builder_.Finish(fbs::CreateKafkaEntry(builder_, entry.time_ms, list(entry.changes)));
  return release(builder_);
}

// Arguments are evaluated in any order, and the bytes must not depend on the compiler.
flatbuffers::Offset<fbs::KafkaMember> KafkaEncoder::table(const KafkaMember& member) {
  const auto id = builder_.CreateString(member.id);
  const auto instance_id = text(member.instance_id);
  const auto client_id = text(member.client_id);
  const auto client_host = text(member.client_host);
  const auto protocols = list(member.protocols);
  return fbs::CreateKafkaMember(builder_, id, instance_id, client_id, client_host, member.session_ms,
                                member.rebalance_ms, protocols, text(member.assignment));
}

flatbuffers::Offset<fbs::KafkaChange> KafkaEncoder::table(const KafkaChange& change) {
  const KafkaGeneration& generation = change.generation;
  const auto name = text(change.name);
  const auto protocol_type = text(generation.protocol_type);
  const auto protocol = text(generation.protocol);
  const auto leader = text(generation.leader);
  const auto members = list(generation.members);
  const auto member_id = text(change.committer.member_id);
  const auto instance_id = text(change.committer.instance_id);
  const auto offsets = list(change.offsets);
  const Transactor& by = change.transactor;
  const auto transactional_id = text(by.id);
  return fbs::CreateKafkaChange(
      builder_, static_cast<fbs::KafkaAction>(change.action), name, change.term.value, generation.number, protocol_type,
      protocol, leader, members, change.committer.generation, member_id, instance_id, offsets, list(change.configs),
      change.partitions, transactional_id, by.producer_id, by.epoch, by.timeout_ms, by.observed);
}

/// Copies no more text than the entry has, whatever its tables share.
class KafkaDecoder {
 public:
  explicit KafkaDecoder(std::size_t bytes) : bytes_left_(bytes) {}
  [[nodiscard]] bool has_shared_strings() const { return has_shared_strings_; }

  KafkaChange row(const fbs::KafkaChange& table) {
    return {.action = static_cast<KafkaAction>(table.action()),
            .name = text(table.name()),
            .term = raft::Term{table.term()},
            .generation = {.number = table.generation(),
                           .protocol_type = text(table.protocol_type()),
                           .protocol = text(table.protocol()),
                           .leader = text(table.leader()),
                           .members = list<KafkaMember>(table.members())},
            .committer = {.generation = table.member_generation(),
                          .member_id = text(table.member_id()),
                          .instance_id = text(table.instance_id())},
            .offsets = list<KafkaOffset>(table.offsets()),
            .configs = list<NamedBytes>(table.configs()),
            .partitions = table.partitions(),
            .transactor = {.id = text(table.transactional_id()),
                           .producer_id = table.producer_id(),
                           .epoch = table.producer_epoch(),
                           .timeout_ms = table.timeout_ms(),
                           .observed = table.observed()}};
  }

 private:
  std::string text(const flatbuffers::String* string) {
    const std::string_view view = text_of(string);
    has_shared_strings_ = has_shared_strings_ || view.size() > bytes_left_;
    if (has_shared_strings_) { return {}; }
    bytes_left_ -= view.size();
    return std::string(view);
  }
  NamedBytes row(const fbs::NamedBytes& table) { return {text(table.name()), text(table.bytes())}; }
  KafkaOffset row(const fbs::KafkaOffset& table) {
    return {text(table.partition()), Offset{table.offset()}, text(table.metadata()), table.leader_epoch()};
  }
  KafkaMember row(const fbs::KafkaMember& table) {
    return {.id = text(table.id()),
            .instance_id = text(table.instance_id()),
            .client_id = text(table.client_id()),
            .client_host = text(table.client_host()),
            .session_ms = table.session_ms(),
            .rebalance_ms = table.rebalance_ms(),
            .protocols = list<NamedBytes>(table.protocols()),
            .assignment = text(table.assignment())};
  }
  template <class Row, class Tables>
  std::vector<Row> list(const Tables* tables) {
    std::vector<Row> rows;
    if (tables == nullptr) { return rows; }
    rows.reserve(tables->size());
    for (const auto* table : *tables) { rows.push_back(row(*table)); }
    return rows;
  }

  std::size_t bytes_left_;
  bool has_shared_strings_ = false;
};

}  // namespace

std::size_t KafkaMember::bytes() const {
  return kLargeKafkaTableBytes + id.size() + instance_id.size() + client_id.size() + client_host.size() +
         bytes_of_named(protocols) + assignment.size();
}

std::size_t KafkaChange::bytes() const {
  std::size_t bytes = kLargeKafkaTableBytes + name.size() + generation.protocol_type.size() +
                      generation.protocol.size() + generation.leader.size() + committer.member_id.size() +
                      committer.instance_id.size() + bytes_of_named(configs);
  if (is_of_transaction()) { bytes += kSmallKafkaTableBytes + transactor.id.size(); }
  for (const KafkaMember& member : generation.members) { bytes += member.bytes(); }
  for (const KafkaOffset& each : offsets) {
    bytes += kSmallKafkaTableBytes + each.partition.size() + each.metadata.size();
  }
  return bytes;
}

const char* KafkaChange::broken_rule() const {
  const auto all_valid = [](const auto& rows) {
    return std::ranges::all_of(rows, [](const auto& row) { return is_valid(row); });
  };
  if (action < KafkaAction::new_producer || action > KafkaAction::keep_name) { return "the action is a known one"; }
  const bool has_name =
      is_of_transaction() ? action == KafkaAction::stage_offsets : action != KafkaAction::new_producer;
  if (name.empty() == has_name) { return "a group or a topic has a name"; }
  if (is_of_transaction() ? !is_valid(transactor) : transactor != Transactor{}) {
    return "a transactional id has 1 to 255 bytes and no zero byte, and its producer is in range";
  }
  if (action == KafkaAction::init_transactions && transactor.timeout_ms == 0) { return "transactions have a timeout"; }
  for (const std::string* text : {&name, &generation.protocol_type, &generation.protocol, &generation.leader,
                                  &committer.member_id, &committer.instance_id}) {
    if (!is_kafka_name(*text)) { return "a name has at most 255 bytes, and no zero byte"; }
  }
  if (term.value >= kNumberLimit || generation.number < 0) { return "term and generation are in range"; }
  if (generation.members.size() > kKafkaMembersMax || !all_valid(generation.members)) {
    return "a group has at most 1,000 members, with names of at most 255 bytes";
  }
  if (!all_valid(offsets)) { return "an offset has a partition, and at most 4,096 bytes with it"; }
  if (action != KafkaAction::commit && action != KafkaAction::stage_offsets &&
      !std::ranges::all_of(offsets, &KafkaOffset::is_in_range)) {
    return "an offset is below 2^62";
  }
  if (action == KafkaAction::truncate && offsets.size() != 1) { return "one partition is truncated at a time"; }
  if (!all_valid(configs)) { return "a config has a name of 1 to 255 bytes, and a value of at most 4,096"; }
  if (partitions > values::kPartitionsMax) { return "a topic has at most 1,000 partitions"; }
  return bytes() > kKafkaChangeBytesMax ? "a change has at most 10 MiB" : nullptr;
}

raft::Bytes encode(const KafkaEntry& entry) {
  return KafkaEncoder().finish(entry);
}

std::expected<KafkaEntry, Error> decode_kafka(const raft::Bytes& data) {
  if (data.size() > kMergedBytesMax) {
    return std::unexpected(Error{Errc::too_large, "KAFKA entry: " + std::to_string(data.size()) + " bytes"});
  }
  const auto bytes = aligned(data);
  const auto tables = static_cast<flatbuffers::uoffset_t>(1 + (bytes.size() / kKafkaTableBytesMin));
  const auto* table = verified<fbs::KafkaEntry>(bytes.view(), VerifyLimits{.depth = 4, .tables = tables});
  if (table == nullptr) { return malformed("KAFKA entry: not a FlatBuffer of this schema"); }
  if (table->time_ms().value_or(kNumberLimit) >= kNumberLimit || table->changes()->size() == 0) {
    return malformed("KAFKA entry: no valid time, or no change");
  }
  KafkaEntry entry{.time_ms = *table->time_ms(), .changes = {}};
  KafkaDecoder decoder(bytes.size());
  for (const auto* change : *table->changes()) {
    const char* const rule = entry.changes.emplace_back(decoder.row(*change)).broken_rule();
    if (decoder.has_shared_strings()) { return malformed("KAFKA entry: tables share strings"); }
    if (rule != nullptr) { return malformed(std::string("KAFKA entry: refused by the rule that ") + rule); }
  }
  return entry;
}

}  // namespace weir::wire
