#include "broker/core/features/removal/removal_reach.hpp"

#include <algorithm>
#include <charconv>
#include <vector>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/groups/dead_letter.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// Anybody may publish to a dead-letter topic, so this is empty unless `text` is a number.
template <class Number>
[[nodiscard]] std::optional<Number> number_in_letter(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc{} && end == text.end() ? std::optional(number) : std::nullopt;
}

/// Offsets begin again once a name is forgotten. A replayed copy has the position of its letter as its id.
[[nodiscard]] Position first_died_at(const ReadEvent& letter) {
  if (!replayed_group(letter.entry->topic(letter.ordinal))) { return letter.position; }
  return Position{number_in_letter<std::uint64_t>(letter.entry->id(letter.ordinal)).value_or(0)};
}

/// False also if the event has been packed since, which takes far longer than a removal usually does.
[[nodiscard]] bool is_known_to_follow(const StateView& state, std::string_view partition, Offset offset,
                                      Position last) {
  const auto topic = state.topics().find(partition);
  if (!topic || offset >= state.events().next_offset(*topic)) { return false; }
  const auto part = state.events().part_at(*topic, offset);
  return part && part->first_position > last;
}

}  // namespace

RemovalReach::RemovalReach(const StateView& state, const RemovalQuery& query)
    : state_(state),
      at_(std::get_if<RemovalQuery::ByOffset>(&query.events)),
      filter_(std::get_if<EventFilter>(&query.events)),
      topics_(at_ == nullptr ? selector_of(std::vector{query.topic})
                             : Selector{{Pattern::partition(query.topic, at_->partition)}}) {}

bool RemovalReach::takes_whole_keys() const {
  return filter_ != nullptr && filter_->headers.empty() && filter_->sources.empty();
}

bool RemovalReach::is_original(const ReadEvent& event, Position last) const {
  return event.position <= last && (at_ != nullptr ? event.offset == at_->offset : filter_->matches(event)) &&
         topics_.matches(event.entry->topic(event.ordinal));
}

/// A copy has the key and the headers of its event, and some headers of its own.
bool RemovalReach::matches_copy(const ReadEvent& copy, std::string_view source) const {
  const bool is_envelope = copy.entry->topic(copy.ordinal) == kScheduleTopic;
  const auto is_own = [is_envelope](const EventFilter::Headers::value_type& wanted) {
    return is_envelope ? is_envelope_header(wanted.first) : wanted.first.starts_with(kLetterHeaders);
  };
  return filter_->matches_key(copy.entry->key(copy.ordinal)) && filter_->matches_source(source) &&
         filter_->matches_headers(copy) && std::ranges::none_of(filter_->headers, is_own);
}

bool RemovalReach::is_delayed(const ReadEvent& envelope, Position last) const {
  const Schedule::Row* const row = state_.schedule().find(envelope.position);
  return filter_ != nullptr && row != nullptr && row->second.number <= last &&
         matches_copy(envelope, envelope.entry->source(envelope.ordinal)) &&
         topics_.matches(state_.topics()[TopicId{row->second.topic}].name);
}

bool RemovalReach::is_letter(const ReadEvent& event, Position last) const {
  if (filter_ != nullptr && !matches_copy(event, header_value(event, kLetterSource).value_or(""))) { return false; }
  const std::string_view topic = header_value(event, kLetterTopic).value_or("");
  const auto number = number_in_letter<std::uint16_t>(header_value(event, kLetterPartition).value_or("0"));
  const auto offset = number_in_letter<std::uint64_t>(header_value(event, kLetterOffset).value_or(""));
  if (topic.empty() || !number || !offset) { return false; }
  const std::string partition = values::partition_name(topic, *number);
  if (!topics_.matches(partition) || is_original(event, last)) { return false; }
  if (at_ != nullptr) {
    return at_->offset.value == *offset && first_died_at(event) > state_.topics().created_after(topic);
  }
  return event.position <= last || !is_known_to_follow(state_, partition, Offset{*offset}, last);
}

std::optional<Position> RemovalReach::next_envelope(Position after) const {
  const Schedule& schedule = state_.schedule();
  auto row = schedule.rows().upper_bound(after);
  if (const auto name = topics_.single_topic()) {
    const auto topic = state_.topics().find_live(*name);
    row = topic ? schedule.next_of(*topic, after) : schedule.rows().end();
  }
  return row == schedule.rows().end() ? std::nullopt : std::optional(row->first);
}

bool RemovalReach::is_place(std::string_view topic) const {
  return replayed_group(topic) || state_.tables().letter_topics.find(topic) != nullptr ||
         !state_.groups().with_dead_letters_in(topic).empty();
}

/// The names of replayed copies sort before those of all dead-letter topics.
std::optional<std::string> RemovalReach::next_place(std::string_view after) const {
  const auto& names = state_.topics().by_name();
  const auto replays = names.upper_bound(std::max(after, kReplayPrefix));
  if (replays != names.end() && replayed_group(replays->first)) { return std::string(replays->first); }
  auto named = state_.groups().dead_letter_topic_after(after);
  const LetterTopics::Rows& former = state_.tables().letter_topics.rows();
  const auto next = former.upper_bound(after);
  if (next != former.end() && (!named || next->first < *named)) { return next->first; }
  return named;
}

}  // namespace weir::broker
