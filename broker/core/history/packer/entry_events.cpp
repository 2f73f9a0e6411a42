#include "broker/core/history/packer/entry_events.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <vector>

#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/tables/ids/known_ids.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// A block ends between spans, so one whose bodies are not copied as a frame is a small part of a block.
constexpr std::uint32_t kPlainSpanBytesMax = std::uint32_t{32} << 10U;
constexpr std::uint32_t kPlainSpanEventsMax = 128;

class EntryEvents {
 public:
  EntryEvents(const DecodedEntry& entry, const EntryRow* row, PackContent& content)
      : entry_(entry),
        events_(*entry.publish()),
        columns_(events_.columns()),
        row_(row),
        content_(content),
        held_(content.hold(LoggedEntry{
            .events = events_, .index = entry.index, .time_ms = row != nullptr ? row->time_ms : entry.time_ms()})),
        topics_(events_.topics().size()),
        places_(events_.event_count()),
        keys_(events_.event_count()),
        fates_(events_.event_count()) {}

  [[nodiscard]] bool add(std::span<const DedupIndex::Id> ids, Grouping grouping) {
    if (row_ != nullptr && !place_events()) { return false; }
    for (const DedupIndex::Id& id : ids) {
      const std::uint32_t number = id.place.ordinal;
      if (is_key(id)) {
        add_batch_key(number);
      } else if (number < places_.size() && places_[number].position != Position{}) {
        keys_[number] = key_of(id.hash);
        fates_[number].keeps_id = places_[number].offset >= first_kept_id(topic_of(number));
      } else {
        return false;
      }
    }
    if (!(grouping == Grouping::spans ? add_spans() : add_single_events())) { return false; }
    for (std::uint32_t ordinal = 0; ordinal < fates_.size(); ++ordinal) {
      const Fate fate = fates_[ordinal];
      if (fate.keeps_id && (!fate.keeps_event || grouping == Grouping::single_events)) { add_id(ordinal); }
    }
    return true;
  }

 private:
  /// What the entry has stored of one topic.
  struct OfTopic {
    std::string_view name{};
    std::optional<std::uint32_t> last{};  ///< as TopicPart::last
    Offset first_offset{};
    Offset next_offset{};
    Offset first_retained{};
    std::optional<Offset> first_kept_id{};
  };
  struct Fate {
    bool keeps_event = false;
    bool keeps_id = false;
    friend bool operator==(const Fate&, const Fate&) = default;
  };

  [[nodiscard]] OfTopic& topic_of(std::uint32_t ordinal) { return topics_[columns_.topic.number(ordinal)]; }

  /// A row knows topics by number and an entry by name. Both know where each topic's last event is.
  [[nodiscard]] bool place_events() {
    std::uint32_t stored = 0;
    auto skip = row_->skipped.begin();
    for (std::uint32_t i = 0; i < places_.size(); ++i) {
      if (skip != row_->skipped.end() && *skip == i) {
        ++skip;
        continue;
      }
      OfTopic& topic = topic_of(i);
      topic.last = stored;
      places_[i].position = row_->first_position + stored++;
      places_[i].offset = Offset{topic.next_offset.value++};
    }
    std::vector<TopicPart> parts = row_->topics;
    std::ranges::sort(parts, {}, &TopicPart::last);
    for (std::size_t number = 0; number < topics_.size(); ++number) {
      OfTopic& topic = topics_[number];
      if (!topic.last) { continue; }
      const auto part = std::ranges::lower_bound(parts, *topic.last, {}, &TopicPart::last);
      if (part == parts.end() || part->last != *topic.last || part->count != topic.next_offset.value) { return false; }
      topic.name = columns_.topic.names[number];
      topic.first_offset = part->first_offset;
      topic.next_offset = part->first_offset + part->count;
      topic.first_retained = content_.first_retained(topic.name, row_->first_position);
    }
    for (std::uint32_t i = 0; i < places_.size(); ++i) {
      if (places_[i].position == Position{}) { continue; }
      const OfTopic& topic = topic_of(i);
      places_[i].offset = topic.first_offset + places_[i].offset.value;
      fates_[i].keeps_event = places_[i].offset >= topic.first_retained;
    }
    return stored == row_->stored_count;
  }

  /// The ids of a topic go in the order of their offsets.
  [[nodiscard]] Offset first_kept_id(OfTopic& topic) const {
    if (topic.first_kept_id) { return *topic.first_kept_id; }
    const auto is_gone = [this, &topic](std::uint64_t offset) {
      return !content_.rules().keeps(
          {.topic = topic.name, .log_index = entry_.index, .offset = Offset{offset}, .time_ms = held_->time_ms});
    };
    const auto offsets = std::views::iota(topic.first_offset.value, topic.next_offset.value);
    const auto kept = is_gone(offsets.front()) ? std::ranges::partition_point(offsets, is_gone) : offsets.begin();
    return topic.first_kept_id.emplace(kept == offsets.end() ? topic.next_offset : Offset{*kept});
  }

  // --- single events

  [[nodiscard]] bool add_single_events() {
    for (std::uint32_t number = 0; number < columns_.frame_count(); ++number) {
      if (!decompress_if_needed(number)) { return false; }
    }
    EncodedHeaders encoder(columns_, 0);
    std::string headers;
    std::string_view held_headers;  // neighbours with equal headers share them
    for (std::uint32_t ordinal = 0; ordinal < fates_.size(); ++ordinal) {
      if (!fates_[ordinal].keeps_event) { continue; }
      headers.clear();
      encoder.append(ordinal, headers);
      if (headers != held_headers) { held_headers = content_.hold(headers); }
      content_.add(storage::packs::Event{.topic = topic_of(ordinal).name,
                                         .offset = places_[ordinal].offset,
                                         .position = places_[ordinal].position,
                                         .time_ms = held_->time_ms,
                                         .entry_offset = topic_of(ordinal).first_offset,
                                         .source = columns_.source.at(ordinal),
                                         .id = columns_.id.at(ordinal),
                                         .key = columns_.key.at(ordinal),
                                         .content_type = columns_.content_type.at(ordinal),
                                         .headers = held_headers,
                                         .body = events_.body(ordinal)});
    }
    return true;
  }

  [[nodiscard]] bool decompress_if_needed(std::uint32_t number) const {
    const wire::BodyFrame frame = columns_.body.frame(number);
    const auto own = std::span(fates_).subspan(frame.first, frame.end - frame.first);
    return std::ranges::none_of(own, &Fate::keeps_event) || events_.decompress(number);
  }

  // --- spans

  enum class Bodies : std::uint8_t { plain = 1, in_copied_frame = 2 };

  [[nodiscard]] bool add_spans() {
    std::uint32_t reached = 0;
    for (std::uint32_t number = 0; number < columns_.frame_count(); ++number) {
      const wire::BodyFrame frame = columns_.body.frame(number);
      add_spans_of({.first = reached, .end = frame.first, .plain_bytes = 0, .bytes = {}}, Bodies::plain);
      const bool is_copied = can_copy(frame);
      if (!is_copied && !decompress_if_needed(number)) { return false; }
      add_spans_of(frame, is_copied ? Bodies::in_copied_frame : Bodies::plain);
      reached = frame.end;
    }
    add_spans_of({.first = reached, .end = columns_.event_count(), .plain_bytes = 0, .bytes = {}}, Bodies::plain);
    return true;
  }

  /// Nothing of a duplicate, or of an event that was refused or removed, may get into the pack.
  [[nodiscard]] bool can_copy(const wire::BodyFrame& frame) const {
    const auto stays_in_topic = [this, &frame](std::uint32_t ordinal) {
      return fates_[ordinal].keeps_event && columns_.topic.number(ordinal) == columns_.topic.number(frame.first);
    };
    return frame.plain_bytes > 0 && frame.end - frame.first <= storage::packs::kSpanEventsMax &&
           std::ranges::all_of(std::views::iota(frame.first, frame.end), stays_in_topic);
  }

  /// `range` is a frame, or lies between frames.
  void add_spans_of(const wire::BodyFrame& range, Bodies bodies) {
    const bool is_framed = bodies == Bodies::in_copied_frame;
    for (std::uint32_t first = range.first, end = 0; first < range.end; first = end) {
      while (columns_.request_end[request_] <= first) { ++request_; }
      end = end_of_span(first, std::min(range.end, columns_.request_end[request_]), bodies);
      const Fate fate = fates_[first];
      if (!fate.keeps_event) { continue; }
      const OfTopic& topic = topic_of(first);
      content_.add_kept(topic.name,
                        {.entry = held_,
                         .first = first,
                         .count = end - first,
                         .offset = places_[first].offset,
                         .position = places_[first].position,
                         .entry_offset = topic.first_offset,
                         .request_number = events_.number_of(request_),
                         .has_ids = fate.keeps_id,
                         .is_framed = is_framed,
                         .frame = is_framed && first == range.first ? range.bytes : std::string_view()},
                        std::span(keys_).subspan(first, fate.keeps_id ? end - first : 0));
    }
  }

  [[nodiscard]] std::uint32_t end_of_span(std::uint32_t first, std::uint32_t limit, Bodies bodies) const {
    const std::uint32_t topic = columns_.topic.number(first);
    const std::uint32_t body_begin = columns_.body.begin(first);
    const auto has_room = [&](std::uint32_t next) {
      return bodies == Bodies::in_copied_frame ||
             (next - first < kPlainSpanEventsMax && columns_.body.ends[next] - body_begin <= kPlainSpanBytesMax);
    };
    std::uint32_t end = first + 1;
    while (end < limit && fates_[end] == fates_[first] && columns_.topic.number(end) == topic && has_room(end)) {
      ++end;
    }
    return end;
  }

  // --- rows of ids

  [[nodiscard]] std::string_view held(wire::Hash128 digest) {
    const auto bytes = digest_bytes(digest);
    return content_.hold(std::string_view(bytes.data(), bytes.size()));
  }

  /// The key of a batch has the number of its request where an id has its ordinal.
  [[nodiscard]] bool is_key(const DedupIndex::Id& id) const {
    return entry_.command == raft::Command::batch && id.place.ordinal < events_.request_count() &&
           id.hash == hash_of_batch(events_.request(id.place.ordinal).request_id);
  }

  void add_id(std::uint32_t ordinal) {
    content_.add_kept(storage::packs::Id{.topic = topic_of(ordinal).name,
                                         .source = columns_.source.at(ordinal),
                                         .id = columns_.id.at(ordinal),
                                         .kind = storage::packs::IdKind::event,
                                         .log_index = entry_.index,
                                         .offset = places_[ordinal].offset,
                                         .position = places_[ordinal].position,
                                         .time_ms = held_->time_ms,
                                         .request_number = events_.number_of(events_.request_of(ordinal)),
                                         .content_digest = held(wire::normal_content_digest(events_, ordinal))},
                      keys_[ordinal]);
  }

  void add_batch_key(std::uint32_t number) {
    const wire::RequestView request = events_.request(number);
    BatchDigest digest(request.commits);
    for (std::uint32_t i = request.first_event; i < request.first_event + request.event_count; ++i) {
      digest.add(events_, i);
    }
    const BatchResults results =
        BatchResults::of(events_, request, std::span(places_).subspan(request.first_event, request.event_count),
                         held_->time_ms, content_.rules().level_at(entry_.index));
    content_.add(storage::packs::Id{.id = request.request_id,
                                    .kind = storage::packs::IdKind::batch_key,
                                    .log_index = entry_.index,
                                    .time_ms = held_->time_ms,
                                    .request_number = events_.number_of(number),
                                    .content_digest = held(digest.value()),
                                    .detail = content_.hold(encode(results))});
  }

  const DecodedEntry& entry_;
  const wire::PublishView& events_;
  const wire::PublishColumns& columns_;
  const EntryRow* row_;
  PackContent& content_;
  const LoggedEntry* held_;
  std::vector<OfTopic> topics_;  ///< by their numbers in the entry
  // By ordinal:
  std::vector<BatchResults::Stored> places_;
  std::vector<storage::IdKey> keys_;
  std::vector<Fate> fates_;
  std::uint32_t request_ = 0;  ///< of the last span
};

}  // namespace

bool add_entry_events(const DecodedEntry& entry, const EntryRow* row, std::span<const DedupIndex::Id> ids,
                      Grouping grouping, PackContent& content) {
  return EntryEvents(entry, row, content).add(ids, grouping);
}

}  // namespace weir::broker
