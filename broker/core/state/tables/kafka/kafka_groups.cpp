#include "broker/core/state/tables/kafka/kafka_groups.hpp"

#include <algorithm>
#include <numeric>

#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using wire::KafkaResult;

/// The least that they take in the saved state.
constexpr std::size_t kSavedMemberBytesMin = (4 * 2) + (4 * 4);
constexpr std::size_t kSavedProtocolBytesMin = 2 + 4;
constexpr std::size_t kSavedCommitBytesMin = 2 + 8 + 2;
/// What a commit has in addition from Level::kafka_commits on, and the bit in the size of its metadata that says so.
constexpr std::size_t kSavedCommitDetailBytes = 4 + 8;
constexpr std::uint16_t kCommitHasDetails = 1U << 15U;
static_assert(wire::kKafkaNoteBytesMax < kCommitHasDetails);

[[nodiscard]] std::string commit_key(std::string_view group, std::string_view partition) {
  return std::string(group).append(1, '\0').append(partition);
}

using MemberId = std::string wire::KafkaMember::*;

[[nodiscard]] auto id_at(const std::vector<wire::KafkaMember>& members, MemberId id) {
  return [&members, id](std::uint32_t place) -> const std::string& { return members[place].*id; };
}

[[nodiscard]] std::vector<std::uint32_t> places_by(const std::vector<wire::KafkaMember>& members, MemberId id) {
  std::vector<std::uint32_t> places(members.size());
  std::iota(places.begin(), places.end(), 0U);
  std::ranges::stable_sort(places, {}, id_at(members, id));
  return places;
}

void index_members(KafkaGroups::Group& group) {
  group.by_id = places_by(group.generation.members, &wire::KafkaMember::id);
  group.by_instance_id = places_by(group.generation.members, &wire::KafkaMember::instance_id);
}

/// Only who holds partitions may commit. Anybody may while the group has no members.
[[nodiscard]] KafkaResult fence(const KafkaGroups::Group& group, const wire::KafkaCommitter& committer) {
  const wire::KafkaGeneration& generation = group.generation;
  const auto& members = generation.members;
  if (committer.generation < 0 && members.empty()) { return KafkaResult::done; }
  if (committer.generation > generation.number) { return KafkaResult::rebalancing; }
  if (!committer.instance_id.empty()) {
    const auto holders = std::ranges::equal_range(group.by_instance_id, committer.instance_id, {},
                                                  id_at(members, &wire::KafkaMember::instance_id));
    if (!holders.empty() && members[holders.front()].id != committer.member_id) { return KafkaResult::fenced_instance; }
  }
  if (!std::ranges::binary_search(group.by_id, committer.member_id, {}, id_at(members, &wire::KafkaMember::id))) {
    return KafkaResult::unknown_member;
  }
  return committer.generation == generation.number ? KafkaResult::done : KafkaResult::old_generation;
}

[[nodiscard]] std::size_t bytes_of_members(const wire::KafkaGeneration& generation) {
  std::size_t bytes = 0;
  for (const wire::KafkaMember& member : generation.members) { bytes += member.bytes(); }
  return bytes;
}

void save_blob(ImageWriter& image, std::string_view bytes) {
  image.number(static_cast<std::uint32_t>(bytes.size()));
  image.text(bytes);
}

}  // namespace

std::vector<wire::KafkaOffset> KafkaGroups::offsets(std::string_view group, std::string_view after,
                                                    std::size_t count_max) const {
  std::vector<wire::KafkaOffset> found;
  const std::string prefix = commit_key(group, {});
  const auto& rows = commits_.rows();
  for (auto row = rows.upper_bound(commit_key(group, after));
       row != rows.end() && row->first.starts_with(prefix) && found.size() < count_max; ++row) {
    const Commit& commit = row->second;
    found.push_back({row->first.substr(prefix.size()), commit.offset, commit.metadata, commit.leader_epoch});
  }
  return found;
}

std::optional<wire::KafkaOffset> KafkaGroups::offset(std::string_view group, const std::string& partition) const {
  const Commit* const commit = commits_.find(commit_key(group, partition));
  if (commit == nullptr) { return std::nullopt; }
  return wire::KafkaOffset{partition, commit->offset, commit->metadata, commit->leader_epoch};
}

std::uint64_t KafkaGroups::moved_ms(std::string_view group, std::string_view partition) const {
  const Commit* const commit = commits_.find(commit_key(group, partition));
  return commit == nullptr ? 0 : commit->moved_ms;
}

wire::Outcome KafkaGroups::change(const wire::KafkaChange& asked, When when) {
  if (asked.action == wire::KafkaAction::rebalance) {
    return asked.term == when.term ? rebalance(asked, when.time_ms)
                                   : wire::KafkaChanged{.result = KafkaResult::deposed};
  }
  if (asked.action == wire::KafkaAction::commit) { return commit(asked, when); }
  const Group* const group = find(asked.name);
  if (group == nullptr) { return wire::refusal(wire::RefusalKind::no_group, "group '" + asked.name + "' not found"); }
  if (!group->generation.members.empty()) { return wire::KafkaChanged{.result = KafkaResult::has_members}; }
  if (asked.action == wire::KafkaAction::remove_group) {
    remove(asked.name);
  } else {
    for (const wire::KafkaOffset& each : asked.offsets) { forget_offset(asked.name, each.partition); }
  }
  return wire::KafkaChanged{};
}

wire::Outcome KafkaGroups::rebalance(const wire::KafkaChange& asked, std::uint64_t time_ms) {
  const Group* const known = find(asked.name);
  const std::size_t before = known == nullptr ? 0 : bytes_of_members(known->generation);
  const std::size_t after = bytes_of_members(asked.generation);
  if (auto refused = check_room(asked.name, after - std::min(after, before))) { return *std::move(refused); }
  put(asked.name, {.generation = asked.generation, .idle_since_ms = time_ms});
  return wire::KafkaChanged{};
}

wire::Outcome KafkaGroups::commit(const wire::KafkaChange& asked, When when) {
  if (auto refused = prepare_commit(asked, when)) { return *std::move(refused); }
  for (const wire::KafkaOffset& each : asked.offsets) { store_offset(asked.name, each, when); }
  return wire::KafkaChanged{};
}

std::optional<wire::Outcome> KafkaGroups::prepare_commit(const wire::KafkaChange& asked, When when) {
  const bool has_details = when.level >= wire::Level::kafka_commits;
  const Group none;
  const Group& group = find(asked.name) == nullptr ? none : *find(asked.name);
  // Below TxnOffsetCommit 3, a transaction names no member. Its epoch alone fences it.
  const bool is_exempt = asked.is_of_transaction() && asked.committer == wire::KafkaCommitter{};
  if (const KafkaResult result = fence(group, asked.committer); result != KafkaResult::done && !is_exempt) {
    return wire::KafkaChanged{.result = result};
  }
  std::size_t count = offset_count(asked.name);
  std::size_t more_bytes = 0;
  for (const wire::KafkaOffset& each : asked.offsets) {
    const std::string key = commit_key(asked.name, each.partition);
    const Commit* const known = commits_.find(key);
    count += known == nullptr ? 1 : 0;
    more_bytes += known == nullptr ? kSavedCommitBytesMin + key.size() + each.metadata.size()
                                   : each.metadata.size() - std::min(each.metadata.size(), known->metadata.size());
    more_bytes += known == nullptr && has_details ? kSavedCommitDetailBytes : 0;
  }
  if (auto refused = check_room(asked.name, more_bytes)) { return *std::move(refused); }
  if (count > kGroupOffsetsMax) {
    return wire::refusal(wire::RefusalKind::quota,
                         "a group has offsets in at most " + std::to_string(kGroupOffsetsMax) + " partitions");
  }
  if (group.generation.members.empty()) {
    put(asked.name, {.generation = group.generation, .idle_since_ms = when.time_ms});
  }
  return std::nullopt;
}

void KafkaGroups::store_offset(const std::string& group, const wire::KafkaOffset& offset, When when) {
  const std::string key = commit_key(group, offset.partition);
  const Commit* const known = commits_.find(key);
  if (known == nullptr) {
    count_offset(group, offset.partition);
    spent_.erase({find(group)->idle_since_ms, group});
  }
  Commit row{.offset = offset.offset, .metadata = offset.metadata};
  if (when.level >= wire::Level::kafka_commits) {
    row.leader_epoch = offset.leader_epoch;
    row.moved_ms = known != nullptr && known->offset == offset.offset ? known->moved_ms : when.time_ms;
  }
  commits_.put(key, std::move(row));
}

std::optional<wire::Refused> KafkaGroups::check_room(const std::string& name, std::size_t more_bytes) const {
  if (has_room_for(name) && (more_bytes == 0 || saved_bytes() + more_bytes <= kKafkaGroupBytesMax)) {
    return std::nullopt;
  }
  return wire::refusal(wire::RefusalKind::quota, "there can be " + std::to_string(kKafkaGroupsMax) +
                                                     " Kafka groups, with 64 MiB together; delete some");
}

void KafkaGroups::put(const std::string& name, Group group) {
  unindex_idle(name);
  index_idle(name, group);
  index_members(group);
  groups_.put(name, std::move(group));
}

void KafkaGroups::index_idle(const std::string& name, const Group& group) {
  if (!group.generation.members.empty()) { return; }
  idle_.emplace(group.idle_since_ms, name);
  if (offset_count(name) == 0) { spent_.emplace(group.idle_since_ms, name); }
}

void KafkaGroups::unindex_idle(const std::string& name) {
  if (const Group* const group = find(name)) {
    idle_.erase({group->idle_since_ms, name});
    spent_.erase({group->idle_since_ms, name});
  }
}

std::size_t KafkaGroups::offset_count(std::string_view group) const {
  const auto counted = offset_counts_.find(group);
  return counted == offset_counts_.end() ? 0 : counted->second;
}

void KafkaGroups::count_offset(std::string_view group, std::string_view partition) {
  ++offset_counts_[std::string(group)];
  ++topic_counts_[std::string(values::whole_topic(partition))];
}

void KafkaGroups::forget_offset(const std::string& group, const std::string& partition) {
  const std::string key = commit_key(group, partition);
  if (commits_.find(key) == nullptr) { return; }
  if (--offset_counts_[group] == 0) { index_idle(group, *find(group)); }
  const auto counted = topic_counts_.find(values::whole_topic(partition));
  if (--counted->second == 0) { topic_counts_.erase(counted); }
  commits_.erase(key);
}

/// The partitions of a topic stand together in a sorted table.
void KafkaGroups::forget_topic(std::string_view topic) {
  const auto& rows = commits_.rows();
  for (auto group = all().begin(); group != all().end() && topic_counts_.contains(topic); ++group) {
    const std::string first = commit_key(group->first, topic);
    for (auto row = rows.lower_bound(first); row != rows.end() && row->first.starts_with(first);) {
      const std::string partition = (row++)->first.substr(group->first.size() + 1);
      if (values::whole_topic(partition) != topic) { break; }
      forget_offset(group->first, partition);
    }
  }
}

void KafkaGroups::remove(const std::string& name) {
  for (const wire::KafkaOffset& each : offsets(name)) { forget_offset(name, each.partition); }
  offset_counts_.erase(name);
  unindex_idle(name);
  groups_.erase(name);
}

void KafkaGroups::expire(std::uint64_t time_ms) {
  if (has_expired(time_ms)) { remove(std::string(idle_.begin()->second)); }
}

// --- checkpoints

void KafkaGroups::Group::save(ImageWriter& image, const std::string& name) const {
  image.sized_text(name);
  image.number(idle_since_ms);
  image.number(static_cast<std::uint32_t>(generation.number));
  for (const auto* text : {&generation.protocol_type, &generation.protocol, &generation.leader}) {
    image.sized_text(*text);
  }
  image.number(static_cast<std::uint32_t>(generation.members.size()));
  for (const wire::KafkaMember& member : generation.members) {
    for (const auto* text : {&member.id, &member.instance_id, &member.client_id, &member.client_host}) {
      image.sized_text(*text);
    }
    image.number(member.session_ms);
    image.number(member.rebalance_ms);
    save_blob(image, member.assignment);
    image.number(static_cast<std::uint32_t>(member.protocols.size()));
    for (const wire::NamedBytes& protocol : member.protocols) {
      image.sized_text(protocol.name);
      save_blob(image, protocol.bytes);
    }
  }
}

std::string KafkaGroups::Group::restore(ImageReader& image) {
  std::string name(image.text(image.u16()));
  idle_since_ms = image.u64();
  generation.number = static_cast<std::int32_t>(image.u32());
  for (auto* text : {&generation.protocol_type, &generation.protocol, &generation.leader}) {
    *text = image.text(image.u16());
  }
  generation.members.resize(image.count(kSavedMemberBytesMin));
  for (wire::KafkaMember& member : generation.members) {
    for (auto* text : {&member.id, &member.instance_id, &member.client_id, &member.client_host}) {
      *text = image.text(image.u16());
    }
    member.session_ms = image.u32();
    member.rebalance_ms = image.u32();
    member.assignment = image.text(image.u32());
    member.protocols.resize(image.count(kSavedProtocolBytesMin));
    for (wire::NamedBytes& protocol : member.protocols) {
      protocol.name = image.text(image.u16());
      protocol.bytes = image.text(image.u32());
    }
  }
  index_members(*this);
  return name;
}

void KafkaGroups::Commit::save(ImageWriter& image, const std::string& key) const {
  image.sized_text(key);
  image.number(offset.value);
  const bool has_details = leader_epoch != -1 || moved_ms != 0;
  image.number(static_cast<std::uint16_t>(metadata.size() | (has_details ? kCommitHasDetails : 0U)));
  image.text(metadata);
  if (!has_details) { return; }
  image.number(static_cast<std::uint32_t>(leader_epoch));
  image.number(moved_ms);
}

std::string KafkaGroups::Commit::restore(ImageReader& image) {
  std::string key(image.text(image.u16()));
  offset = Offset{image.u64()};
  const std::uint16_t size = image.u16();
  metadata = image.text(size % kCommitHasDetails);
  if (size >= kCommitHasDetails) {
    leader_epoch = static_cast<std::int32_t>(image.u32());
    moved_ms = image.u64();
  }
  return key;
}

void KafkaGroups::save(ImageWriter& image) const {
  groups_.save(image);
  commits_.save(image);
}

void KafkaGroups::begin_saving() {
  groups_.begin_saving();
  commits_.begin_saving();
}

bool KafkaGroups::go_on_saving(std::size_t& looks, ImageWriter& image) {
  return groups_.go_on_saving(looks, image) && commits_.go_on_saving(looks, image);
}

bool KafkaGroups::restore(ImageReader& image) {
  if (!groups_.restore(image) || !commits_.restore(image)) { return false; }
  for (const auto& [key, commit] : commits_.rows()) {
    const std::size_t zero = key.find('\0');
    if (zero == std::string::npos) { return false; }
    count_offset(std::string_view(key).substr(0, zero), std::string_view(key).substr(zero + 1));
  }
  for (const auto& [name, group] : all()) { index_idle(name, group); }
  return std::ranges::all_of(offset_counts_, [this](const auto& counted) { return find(counted.first) != nullptr; });
}

}  // namespace weir::broker
