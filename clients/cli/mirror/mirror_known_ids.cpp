#include "clients/cli/mirror/mirror_known_ids.hpp"

#include <algorithm>

#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/pages.hpp"
#include "values/checksum.hpp"
#include "values/mirror_headers.hpp"
#include "values/time.hpp"

namespace weir::cli {
namespace {

/// Of an event as JSON. Nothing if it has no key.
std::optional<std::uint64_t> topic_key_hash(std::string_view event) {
  const auto key = client::json_member(event, "key").or_else([&] { return client::json_member(event, "key_base64"); });
  if (!key) { return std::nullopt; }
  return xxh3(*key, xxh3(client::json_member(event, "topic").value_or(""), 0));
}

}  // namespace

client::Result<void> MirrorKnownIds::decide(Steps steps, std::span<const KnownId> known, const MirrorCheckpoint& next) {
  own_ = {};  // the target may have been restored since
  std::uint64_t index = 0;
  for (MirrorBatch::Step& step : steps) {
    if (step.copy.empty()) { continue; }
    if (known.empty() || known.front().index != index++) {
      step.id_use = IdUse::fresh;
      continue;
    }
    const KnownId& id = known.front();
    known = known.subspan(1);
    if (id.event == KnownId::Event::repeated) { break; }
    const auto use = use_of(step, id, next);
    if (!use) { return std::unexpected(use.error()); }
    step.id_use = *use;
  }
  return {};
}

client::Result<MirrorBatch::IdUse> MirrorKnownIds::use_of(const MirrorBatch::Step& step, const KnownId& known,
                                                          const MirrorCheckpoint& next) {
  const bool is_gone = known.event == KnownId::Event::gone;
  if (known.event == KnownId::Event::outlived || (is_gone && rules_.restores)) { return IdUse::again; }
  const IdUse duplicate = is_gone ? IdUse::duplicate_of_gone : IdUse::duplicate;
  if (known.position > next.began_at) {
    const auto is_own = has_stored(known.position);
    if (!is_own) { return std::unexpected(is_own.error()); }
    return *is_own ? IdUse::again : duplicate;
  }
  // An original that came the same way before the first start was copied before a reset.
  if (known.route != header_of(step.copy, values::kMirrorRouteHeader)) { return duplicate; }
  if (client::cursor_position(step.cursor) > next.overlap_to) { return IdUse::again; }
  return use_in_overlap(step, known);
}

/// The events of a batch have the positions right before its checkpoint.
client::Result<bool> MirrorKnownIds::has_stored(std::uint64_t position) {
  if (position < own_.asked || position >= own_.checkpoint) {
    const auto page = client::read(target_.client(), target_.topic(), {.from = target_.after(position), .limit = 1});
    if (!page) {
      return has_problem(page.error(), "gap") ? client::Result<bool>(false) : std::unexpected(page.error());
    }
    if (page->events.empty()) { return false; }
    const client::ReceivedEvent& stored = page->events.front();
    const std::uint64_t sent = stored.batch ? stored.batch->index : 0;
    const std::uint64_t duplicates = decode_checkpoint(stored.data).value_or(MirrorCheckpoint{}).duplicates;
    const std::uint64_t end = stored.position.value_or(0);
    own_ = {.asked = position, .first = end - std::min(end, sent - std::min(sent, duplicates)), .checkpoint = end};
  }
  return position >= own_.first;
}

/// Within the overlap, the original may be another event of the source than the step's. Their times tell them apart.
client::Result<MirrorBatch::IdUse> MirrorKnownIds::use_in_overlap(const MirrorBatch::Step& step, const KnownId& known) {
  const std::string created = header_of(step.copy, values::kMirrorCreatedHeader);
  if (created.empty() || known.created.empty() || created == known.created) { return IdUse::duplicate; }
  const auto is_copy = [&step](const client::ReceivedEvent& event) {
    return client::json_member(event.json, "id") == client::json_member(step.copy, "id");
  };
  client::PageOptions options{.from = target_.after(known.position)};
  options.filter.headers = {{std::string(values::kMirrorCreatedHeader), created}};
  while (true) {
    const auto page = client::read(target_.client(), step.topic, options);
    // What cannot be shown to be distinct stays a duplicate.
    if (!page && (page.error().is_forbidden() || has_problem(page.error(), "gap"))) { return IdUse::duplicate; }
    if (!page) { return std::unexpected(page.error()); }
    if (std::ranges::any_of(page->events, is_copy)) { return IdUse::copied; }
    if (page->is_last) { return IdUse::again; }
    options.from = page->next;
  }
}

client::Result<std::uint64_t> MirrorKnownIds::skip_replaced(Steps steps) {
  std::uint64_t skipped = 0;
  bool is_read = false;
  for (MirrorBatch::Step& step : steps) {
    const auto key = step.copy.empty() ? std::nullopt : topic_key_hash(step.copy);
    if (!key) { continue; }
    if (!std::exchange(is_read, true)) {
      if (auto read = read_keys(epoch_of_cursor(step.cursor)); !read) { return std::unexpected(read.error()); }
    }
    const auto latest = latest_.find(*key);
    const Moment own(step.time_ms.value_or(0), client::cursor_position(step.cursor).value_or(0));
    if (latest == latest_.end() || latest->second <= own) { continue; }
    step.copy.clear();
    ++skipped;
  }
  return skipped;
}

/// Backward, as retention could keep a forward read from ever reaching the end.
client::Result<void> MirrorKnownIds::read_keys(std::string_view source_epoch) {
  client::PageOptions options{.order = client::PageOrder::desc};
  const std::uint64_t known_to = keys_read_to_;
  while (true) {
    const auto page = client::read(target_.client(), rules_.pattern, options);
    if (!page) { return std::unexpected(page.error()); }
    for (const client::ReceivedEvent& event : page->events) {
      const std::uint64_t position = event.position.value_or(0);
      if (position <= known_to) { return {}; }
      keys_read_to_ = std::max(keys_read_to_, position);
      const auto key = topic_key_hash(event.json);
      if (!key || header_of(event.json, values::kMirrorRouteHeader).ends_with(source_epoch)) { continue; }
      Moment& latest = latest_[*key];
      latest = std::max(latest, Moment(values::parse_time(event.time).value_or(0), position));
    }
    if (page->is_last || page->events.empty()) { return {}; }
    options.from = page->next;
  }
}

}  // namespace weir::cli
