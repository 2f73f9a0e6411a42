#include "clients/cli/mirror/mirror_copies.hpp"

#include <algorithm>
#include <ranges>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cpp/keys.hpp"
#include "clients/cpp/removal.hpp"
#include "clients/cpp/topics.hpp"
#include "values/mirror_headers.hpp"

namespace weir::cli {
namespace {

/// The most header terms of a filter.
constexpr std::size_t kOriginsPerRemoval = 16;
/// These keep a checkpoint small. Beyond so many topics with a `ttl`, a promotion reads the state of all.
constexpr std::size_t kTtlTopicsMax = 16;
constexpr std::size_t kDeferredRemovalsMax = 256;

client::Result<client::RemovedEvents> remove_copies(client::Client& target, const CopyNotes::Deferred& copies) {
  client::RemoveEventsOptions options;
  options.keep_current = true;
  for (const std::string& origin : copies.origins) {
    options.filter.headers.emplace_back(values::kMirrorOriginHeader, origin);
  }
  auto removed = client::remove_events(target, copies.topic, options);
  if (!removed && has_status(removed.error(), 404)) { return client::RemovedEvents{}; }
  return removed;
}

/// Nothing replaces a value in a closed topic, so the source has erased its key. False: the topic is open.
client::Result<bool> erase_if_closed(client::Client& target, const std::string& topic,
                                     const std::vector<client::RemovedEvents::Key>& keys) {
  const auto info = client::topic_info(target, topic);
  if (!info) { return std::unexpected(info.error()); }
  if (!info->topic.closed) { return false; }
  for (const client::RemovedEvents::Key& each : keys) {
    if (const auto erased = client::delete_key(target, topic, each.key); !erased) {
      return std::unexpected(erased.error());
    }
  }
  return true;
}

}  // namespace

void MirrorCopies::note(const MirrorBatch::Step& step) {
  const std::string_view epoch = epoch_of_cursor(step.cursor);
  const std::uint64_t position = client::cursor_position(step.cursor).value_or(0);
  // A step is noted again when its request is retried.
  if (std::ranges::count(notes_.epochs, epoch, &CopyNotes::Epoch::name) == 0) {
    notes_.epochs.push_back({.name = std::string(epoch), .first = position});
  }
  std::vector<std::string>& topics = notes_.with_ttl;
  if (!step.has_ttl || std::ranges::count(topics, step.topic) > 0 || std::ranges::count(topics, rules_.pattern) > 0) {
    return;
  }
  topics.push_back(step.topic);
  if (topics.size() > kTtlTopicsMax) { topics = {rules_.pattern}; }
}

std::string MirrorCopies::origin_at(std::uint64_t position, std::string_view cursor) const {
  std::string_view epoch = notes_.epochs.empty() ? epoch_of_cursor(cursor) : notes_.epochs.front().name;
  for (const CopyNotes::Epoch& each : notes_.epochs) {
    if (each.first <= position) { epoch = each.name; }
  }
  return origin_text(epoch, position);
}

client::Result<void> MirrorCopies::remove(const MirrorBatch::Step& step) {
  // No checkpoint guards a removal, and a lost source may come back.
  if (auto may = target_.refuse_if_promoted(); !may) { return may; }
  const client::Retracted& retracted = step.retracted;
  for (std::size_t first = 0; first < retracted.positions.size(); first += kOriginsPerRemoval) {
    CopyNotes::Deferred copies{.topic = retracted.topic, .origins = {}};
    std::string unmarked;
    for (std::size_t i = first; i < std::min(first + kOriginsPerRemoval, retracted.positions.size()); ++i) {
      copies.origins.push_back(origin_at(retracted.positions[i], retracted.cursor));
      if (retracted.positions[i] > notes_.unmarked_to) { continue; }
      unmarked += ' ' + offset_text(named_partition(retracted), retracted.offsets[i]);
    }
    const auto removed = remove_copies(target_.client(), copies);
    if (!removed) { return std::unexpected(removed.error()); }
    if (!unmarked.empty() && removed->events + removed->current.size() < copies.origins.size()) {
      report("the source has removed offset" + unmarked + " of " + retracted.topic +
             "; a copy from before this standby marked its copies may remain");
    }
    // Compaction has taken the event that replaced it at the source. A later one is yet to be copied.
    if (removed->current.empty()) { continue; }
    if (notes_.deferred.size() < kDeferredRemovalsMax) {
      notes_.deferred.push_back(std::move(copies));
    } else {
      report("a key of " + retracted.topic + " keeps a value that the source has removed, until compaction takes it");
    }
  }
  return {};
}

client::Result<void> MirrorCopies::remove_deferred() {
  for (; !notes_.deferred.empty(); notes_.deferred.pop_back()) {
    if (auto may = target_.refuse_if_promoted(); !may) { return may; }
    const auto removed = remove_copies(target_.client(), notes_.deferred.back());
    if (!removed) { return std::unexpected(removed.error()); }
    if (removed->current.empty()) { continue; }
    const std::string& topic = notes_.deferred.back().topic;
    const auto is_erased = erase_if_closed(target_.client(), topic, removed->current);
    if (!is_erased) { return std::unexpected(is_erased.error()); }
    if (!*is_erased) { report("a key of " + topic + " has a current value that the source has removed"); }
  }
  return {};
}

void MirrorCopies::report(const std::string& what) {
  say("target: " + escape(what));
  has_reported_ = true;
}

}  // namespace weir::cli
