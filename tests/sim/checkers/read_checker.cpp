#include "tests/sim/checkers/read_checker.hpp"

#include <algorithm>
#include <utility>

namespace weir::sim {
namespace {

/// A pattern is of whole topics, unless it names a partition.
[[nodiscard]] bool is_selected(const broker::Selector& selector, const ModelEvent& event) {
  if (topic_in(event.topic) == selector.except) { return false; }
  return std::ranges::any_of(selector.patterns, [&event](const broker::Pattern& pattern) {
    return pattern.is_partition() ? pattern.text() == event.topic : pattern.matches(topic_in(event.topic));
  });
}

}  // namespace

void ReadChecker::read(std::string reader, broker::Selector selector, const broker::ReadState& from,
                       const broker::ReadBatch& batch, raft::Index applied, std::shared_ptr<Awareness> awareness) {
  // What an entry removes is gone at once, though the entry counts as applied only after its further steps.
  if (batch.last_loss == applied.next()) { applied = batch.last_loss; }
  const bool may_skip_offsets = batch.has_holes || batch.spans_partitions || !selector.single_topic();
  Read read{.reader = std::move(reader),
            .selector = std::move(selector),
            .from = from.after.value,
            .known_losses = from.known_losses,
            .awareness = std::move(awareness),
            .baseline = from.baseline.position.value,
            .removed = batch.removed,
            .applied_index = applied,
            .next = batch.next.after.value,
            .applied = batch.applied.value,
            .up_to_date = batch.up_to_date,
            .may_skip_offsets = may_skip_offsets,
            .direction = from.direction,
            .events = {}};
  for (const auto& event : batch.events) {
    const auto view = event.view();
    read.events.push_back({.topic = std::string(view.topic),
                           .id = std::string(view.id),
                           .body = std::string(view.body),
                           .offset = event.offset.value,
                           .position = event.position.value,
                           .time_ms = event.time_ms});
  }
  reads_.push_back(std::move(read));
}

void ReadChecker::returned(const broker::ReadBatch& batch, raft::Index asked_at) {
  for (const broker::ReadEvent& event : batch.events) { returned_.emplace_back(event.position, asked_at); }
}

void ReadChecker::after() {
  for (const auto& [position, asked_at] : std::exchange(returned_, {})) { check_retained(position, asked_at); }
  for (const Read& read : std::exchange(reads_, {})) {
    read.direction == broker::Direction::forward ? check(read) : check_backward(read);
  }
}

void ReadChecker::check_retained(Position position, raft::Index asked_at) {
  if (position.value > model_.events().size()) { return verdict_.fail("a reader gets what is not committed"); }
  const ModelEvent& event = model_.events()[position.value - 1];
  if (event.is_trimmed(asked_at) || (event.is_withdrawn && event.is_gone(asked_at))) {
    verdict_.fail("a reader gets position " + std::to_string(event.position) + " of " + event.topic +
                  ", which was removed before it asked");
  }
}

bool ReadChecker::is_same(const Event& event, const ModelEvent& stored) {
  return event.topic == stored.topic && event.id == stored.id && event.body == stored.body &&
         event.offset == stored.offset && event.position == stored.position && event.time_ms == stored.time_ms;
}

void ReadChecker::fail(const Read& read, const std::string& what, std::uint64_t position) {
  verdict_.fail("reader " + read.reader + " " + what + " position " + std::to_string(position) + " (read from " +
                std::to_string(read.from) + " to " + std::to_string(read.next) + ")");
}

/// The event matches, and was still retained when the node answered. It may have been applying a withdrawal.
bool ReadChecker::is_missing(const Read& read, const ModelEvent& event) {
  return is_selected(read.selector, event) && !event.is_gone(read.applied_index + (event.is_withdrawn ? 1 : 0));
}

/// The reader needs no gap for this event, which is gone.
bool ReadChecker::is_aware(const Read& read, const ModelEvent& event) {
  const Position position{event.position};
  if (event.is_compacted && event.position <= read.baseline) { return true; }
  if (!read.awareness) { return position <= read.known_losses.to && event.is_gone(read.known_losses.as_of); }
  const auto has_told = [&](const Awareness::Gap& gap) {
    return gap.range.from <= position && position <= gap.range.to && event.is_gone(gap.applied);
  };
  return event.is_gone(read.awareness->began_by) || std::ranges::any_of(read.awareness->gaps, has_told);
}

void ReadChecker::check(const Read& read) {
  const auto& stored = model_.events();
  if (read.next < read.from) { return fail(read, "goes back to", read.next); }
  if (read.applied > stored.size() || (read.next > read.from && read.next > stored.size())) {
    return fail(read, "is beyond what is committed:", read.next);
  }
  check_gap(read);
  std::size_t given = 0;
  for (std::uint64_t position = read.from + 1; position <= read.next; ++position) {
    const ModelEvent& event = stored[position - 1];
    if (!is_selected(read.selector, event)) { continue; }
    if (given < read.events.size() && read.events[given].position == position) {
      if (!is_same(read.events[given], event)) {
        return fail(read, "is given '" + read.events[given].body + "' for '" + event.body + "' at", position);
      }
      ++given;
    } else if (is_missing(read, event)) {
      return fail(read, "is not given", position);
    } else if (event.is_needed && !is_aware(read, event)) {
      return fail(read, "is not told that retention took", position);
    } else if (event.is_withdrawn && !event.is_trimmed(read.applied_index.next()) && !read.may_skip_offsets) {
      return fail(read, "is not told that its topic has a hole at", position);
    }
  }
  if (given < read.events.size()) {
    return fail(read, "is given what does not belong there:", read.events[given].position);
  }
  for (std::uint64_t position = read.next + 1; read.up_to_date && position <= read.applied; ++position) {
    if (is_missing(read, stored[position - 1])) { return fail(read, "is told it has everything, without", position); }
  }
}

/// Such a reader gets what is retained, and no gaps.
void ReadChecker::check_backward(const Read& read) {
  if (read.next > read.from) { return fail(read, "goes forward to", read.next); }
  auto given = read.events.begin();
  for (std::uint64_t position = read.from; position > (read.up_to_date ? 0 : read.next); --position) {
    const ModelEvent& event = model_.events().at(position - 1);
    if (given != read.events.end() && is_same(*given, event) && is_selected(read.selector, event)) {
      ++given;
    } else if (is_missing(read, event)) {
      return fail(read, "goes backward, and is not given", position);
    }
  }
  if (given != read.events.end()) { fail(read, "is given what does not belong there:", given->position); }
}

/// Checks that something is missing in a reported gap. Only forgotten topics excuse a needless one, and only for
/// readers of their pattern.
void ReadChecker::check_gap(const Read& read) {
  if (!read.removed) { return; }
  const Position from = read.removed->from;
  const Position to = read.removed->to;
  if (from.value <= read.from || to < from || to.value > read.applied || !read.events.empty()) {
    return fail(read, "is told a gap that cannot be, up to", to.value);
  }
  if (read.awareness) { check_news(read, *read.removed, *read.awareness); }
  const auto may_end = [](const broker::Pattern& pattern) {
    return pattern.text() == "**" || pattern.text().starts_with(kEndingPrefix);
  };
  if (read.removed->last.is_forgotten && to.value <= model_.forgotten_to() &&
      std::ranges::any_of(read.selector.patterns, may_end)) {
    return;
  }
  for (std::uint64_t position = from.value; position <= to.value; ++position) {
    const ModelEvent& event = model_.events()[position - 1];
    if (is_selected(read.selector, event) && event.is_lost(read.applied_index)) { return; }
  }
  fail(read, "is told a gap in which nothing is missing, up to", to.value);
}

/// Checks that the gap is news to its reader. A floor may pass events that compaction has removed long before, and two
/// merges may name the same tombstone, so a gap that ends at such an event is believed.
void ReadChecker::check_news(const Read& read, const broker::RemovedRange& gap, Awareness& awareness) {
  const ModelEvent& last = model_.events()[gap.to.value - 1];
  if (!gap.last.is_forgotten && !last.is_compacted && last.is_lost(awareness.informed_to)) {
    fail(read, "is told a gap for what was gone when it began or was last told, up to", gap.to.value);
  }
  awareness.informed_to = read.applied_index;
  awareness.gaps.push_back({.range = gap, .applied = read.applied_index});
}

}  // namespace weir::sim
