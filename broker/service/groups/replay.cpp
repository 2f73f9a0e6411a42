#include "broker/service/groups/replay.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/barrier.hpp"

namespace weir::broker {
namespace {

/// The letters of one request, with their headers, must fit into one write.
constexpr std::size_t kLettersPerReplay = 1000;
constexpr std::size_t kReplayBytesMax = std::size_t{4} << 20U;

using Letters = std::vector<ReadEvent>;

[[nodiscard]] std::size_t letter_bytes(const ReadEvent& letter) {
  const wire::EventView event = letter.view();
  std::size_t bytes = event.body.size() + event.key.size() + event.content_type.size();
  for (const wire::Header& header : event.headers) { bytes += header.name.size() + header.value.size(); }
  return bytes;
}

/// Reads the next letters, and notes how far that has got.
boost::asio::awaitable<std::expected<Letters, Failure>> read_letters(std::shared_ptr<NetThread> thread,
                                                                     const ReplayRequest& asked, Replayed& result) {
  const std::string& topic = result.dead_letter_topic;
  auto selector = std::make_shared<const Selector>(Selector{{Pattern::partition(topic, asked.partition.value_or(0))}});
  const From from = FromOffset{asked.from};
  const auto start = co_await thread->gateway().call(&Node::start_read, *selector, from);
  if (!start) { co_return std::unexpected(failure_of(start.error())); }
  if (asked.partition >= start->partitions) {
    co_return std::unexpected(not_found("topic '" + topic + "' has no partition " + std::to_string(*asked.partition)));
  }
  const bool by_position = !asked.partition && start->partitions > 1;
  const Offset end = by_position ? Offset{start->last_position.value + 1} : start->next_offset;
  result.until = std::min(asked.until.value_or(end), end);
  ReadState state = start->state;
  if (by_position) {
    selector = std::make_shared<const Selector>(selector_of(std::vector{topic}));
    state = {};
    state.after = Position{std::clamp<std::uint64_t>(asked.from.value, 1, end.value) - 1};
  }
  state.known_losses = wire::kAllLosses;
  Letters letters;
  std::size_t bytes = 0;
  for (bool is_at_end = false; !is_at_end;) {
    const ReadLimits limits{.events_max = kLettersPerReplay + 1 - letters.size()};
    auto batch = co_await result_of(thread->gateway(), &Gateway::read, selector, state, limits, thread->executor());
    if (!batch) { co_return std::unexpected(failure_of(batch.error())); }
    for (ReadEvent& letter : batch->events) {
      const Offset place = by_position ? Offset{letter.position.value} : letter.offset;
      if (place >= result.until) { co_return letters; }
      if (letters.size() == kLettersPerReplay || bytes >= kReplayBytesMax) {
        result.next = place;
        co_return letters;
      }
      bytes += letter_bytes(letter);
      letters.push_back(std::move(letter));
    }
    state = batch->next;
    is_at_end = batch->up_to_date;
  }
  co_return letters;
}

/// Others may publish to the topic too. Nothing that the group would not read gets to its workers that way.
[[nodiscard]] bool is_selected(const wire::EventView& letter, const ReplayRequest& asked, const Selector& of_group) {
  const auto original = original_of(letter);
  return original && header_of(letter, kLetterGroup) == asked.group && !is_internal(original->event.topic) &&
         of_group.matches(original->event.topic) && (!asked.topic || asked.topic->matches(original->event.topic)) &&
         (!asked.key || *asked.key == letter.key) && header_of(letter, kLetterReason).contains(asked.reason);
}

/// Counts those that are selected.
[[nodiscard]] raft::Bytes copies_of(const Letters& letters, const ReplayRequest& asked, const GroupInfo& group,
                                    Offset last_removal, Replayed& result) {
  const Selector of_group = selector_of(group);
  const std::string topic = replay_topic(group.name);
  wire::PublishBuilder builder;
  for (const ReadEvent& letter : letters) {
    wire::EventView copy = letter.view();
    if (!is_selected(copy, asked, of_group)) { continue; }
    const std::string id = std::to_string(letter.position.value);
    copy.topic = topic;
    copy.id = id;
    copy.source = {};
    drop_marks(copy);
    builder.add(copy);
  }
  result.matched = builder.event_count();
  builder.expect(kLastRemovalName, last_removal);
  return builder.finish().value_or(raft::Bytes{});
}

/// How many of the copies a replay would skip.
boost::asio::awaitable<std::expected<std::uint32_t, Failure>> count_replayed(std::shared_ptr<NetThread> thread,
                                                                             raft::Bytes copies) {
  const auto events = wire::PublishView::verify(std::move(copies));
  if (!events) { co_return std::unexpected(too_large(events.error().text)); }
  std::uint32_t count = 0;
  for (std::uint32_t ordinal = 0; ordinal < events->event_count(); ++ordinal) {
    wire::IdClaim id{
        .topic = std::string(events->topic(ordinal)), .source = {}, .id = std::string(events->id(ordinal))};
    const auto found = co_await thread->gateway().call(&Node::find_id, std::move(id));
    if (!found) { co_return std::unexpected(failure_of(found.error())); }
    count += found->has_value() ? 1U : 0U;
  }
  co_return count;
}

}  // namespace

boost::asio::awaitable<std::expected<Replayed, Failure>> replay_letters(std::shared_ptr<ClientSession> session,
                                                                        ReplayRequest asked) {
  const std::shared_ptr<NetThread>& thread = session->thread();
  Decision allowed = authorize(session->caller(), wire::Verb::group, asked.group);
  if (allowed) { allowed = co_await pass_barrier(thread, asked.timeout_ms); }
  if (!allowed) { co_return std::unexpected(std::move(allowed.error())); }
  const auto group = co_await thread->gateway().call(&ConsumerGroups::group, asked.group, GroupDetail::settings);
  if (!group) { co_return std::unexpected(no_group(asked.group)); }
  Replayed result{.dead_letter_topic = group->dead_letters.topic};
  if (result.dead_letter_topic.empty()) {
    co_return std::unexpected(Failure{.kind = FailureKind::conflict,
                                      .detail = "group '" + asked.group + "' has no dead-letter topic to replay"});
  }
  const auto last_removal = co_await thread->gateway().call(&ConsumerGroups::last_removal);
  const auto letters = co_await read_letters(thread, asked, result);
  if (!letters) { co_return std::unexpected(letters.error()); }
  raft::Bytes copies = copies_of(*letters, asked, *group, last_removal, result);
  if (result.matched == 0) { co_return result; }
  if (asked.is_dry_run) {
    const auto duplicates = co_await count_replayed(thread, std::move(copies));
    if (!duplicates) { co_return std::unexpected(duplicates.error()); }
    result.duplicates = *duplicates;
    co_return result;
  }
  const WriteOptions options{.timeout_ms = asked.timeout_ms};
  const Written written = co_await result_of(*session, &ClientSession::write, std::move(copies), options);
  if (!written) { co_return std::unexpected(written.error()); }
  if (const auto* refused = std::get_if<wire::Refused>(&*written)) {
    co_return std::unexpected(failure_of(*refused, Retry::safe));
  }
  for (const wire::EventResult& copy : std::get<wire::Published>(*written).results) {
    ++(copy.is_duplicate() ? result.duplicates : result.replayed);
  }
  co_return result;
}

}  // namespace weir::broker
