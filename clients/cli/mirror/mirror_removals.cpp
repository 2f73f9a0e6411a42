#include "clients/cli/mirror/mirror_removals.hpp"

#include <algorithm>
#include <vector>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cli/mirror/mirror_read.hpp"
#include "clients/cli/mirror/mirror_settings.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/topics.hpp"

namespace weir::cli {

client::Result<void> MirrorRemovals::follow(const FeedPage& page, std::string_view pattern) {
  const auto names =
      page.is_reset ? topics_within(target_.client(), pattern) : client::Result<std::vector<std::string>>(page.changed);
  if (!names) { return from_cluster("target", names.error()); }
  for (const std::string& name : *names) {
    if (client::is_pattern(name) || name.starts_with(kCheckpointPrefix)) { continue; }
    if (auto followed = follow(name, page); !followed) { return followed; }
  }
  return {};
}

/// Only a gap proves a removal. A source that merely lacks the topic may be the wrong cluster.
client::Result<void> MirrorRemovals::follow(const std::string& topic, const FeedPage& page) {
  const std::string beginning = "after:" + std::string(epoch_of_cursor(page.next_after)) + ".0";
  const auto first = read_one_event(source_, topic, beginning, "application/json");
  if (first) { return {}; }
  if (!has_problem(first.error(), "gap")) { return from_cluster("source", first.error()); }
  if (const std::string& cause = first.error().problem->cause; cause != "deleted" && cause != "unknown") { return {}; }
  const auto oldest = oldest_position(topic);
  if (!oldest) { return std::unexpected(oldest.error()); }
  // A new mirror does not know which events the target has.
  const bool is_new = !target_.checkpoint() || target_.checkpoint()->cursor.empty();
  if (*oldest && (is_new || **oldest <= target_.copied_position())) { return {}; }
  removed_to_[topic] = std::min(page.position, oldest->value_or(UINT64_MAX) - 1);
  return remove(topic);
}

void MirrorRemovals::filter(MirrorBatch::Step& step) const {
  const auto removed = removed_to_.find(step.topic);
  if (removed != removed_to_.end() && client::cursor_position(step.cursor) <= removed->second) { step.copy.clear(); }
}

void MirrorRemovals::pass(std::uint64_t position) {
  std::erase_if(removed_to_, [position](const auto& each) { return each.second <= position; });
}

client::Result<bool> MirrorRemovals::make_way(MirrorBatch::Step& step, const client::Error& refusal) {
  const auto oldest = oldest_position(step.topic);
  if (!oldest) { return std::unexpected(oldest.error()); }
  const auto position = client::cursor_position(step.cursor);
  if (!*oldest || *oldest > position) {
    say("source: skipping an event of " + escape(step.topic) + ", which it has removed since");
    step.copy.clear();
    return true;
  }
  if (has_problem(refusal, "conflict")) {
    std::string open = without_closing(step.copy);
    if (open == step.copy) { return false; }
    say("target: " + escape(step.topic) + " stays open, as it has the partitions of an earlier topic");
    step.copy = std::move(open);
    return true;
  }
  const auto own = client::topic_info(target_.client(), step.topic);
  if (!own && !has_status(own.error(), 404)) { return from_cluster("target", own.error()); }
  if (own && own->topic.closed) {
    if (*oldest < position) { return false; }
    if (auto removed = remove(step.topic); !removed) { return std::unexpected(std::move(removed.error())); }
  }
  if (auto copied = copy_settings(source_, target_.client(), step.topic); !copied) {
    return std::unexpected(std::move(copied.error()));
  }
  return true;
}

client::Result<std::optional<std::uint64_t>> MirrorRemovals::oldest_position(const std::string& topic) {
  client::PageOptions options{.limit = 1};
  while (true) {
    const auto page = client::read(source_, topic, options);
    if (!page && !has_problem(page.error(), "gap")) { return from_cluster("source", page.error()); }
    if (page && !page->events.empty()) { return page->events.front().position; }
    if (page && page->is_last) { return std::nullopt; }
    options.from = page ? page->next : "";
  }
}

client::Result<void> MirrorRemovals::remove(const std::string& topic) {
  const auto removed = client::remove_topic(target_.client(), topic);
  if (removed || has_status(removed.error(), 404)) { return {}; }
  return from_cluster("target", removed.error());
}

}  // namespace weir::cli
