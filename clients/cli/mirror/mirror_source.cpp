#include "clients/cli/mirror/mirror_source.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cli/mirror/mirror_read.hpp"
#include "clients/cli/mirror/mirror_target.hpp"
#include "clients/cpp/json_slices.hpp"
#include "clients/cpp/text.hpp"
#include "values/mirror_headers.hpp"
#include "values/time.hpp"

namespace weir::cli {
namespace {

/// A batch ends at either limit. With one more event of 1 MiB in base64, it is well within the limits of a request.
constexpr std::size_t kMirrorStepsMax = 10'000;
constexpr std::size_t kMirrorBytesMax = std::size_t{4} << 20U;
constexpr std::chrono::milliseconds kMirrorWait{1'000};
/// A backlog arrives in bursts of the stream's credit. A batch gathers them this long, as each batch costs an fsync.
constexpr std::chrono::milliseconds kMirrorGathering{50};
/// A mirror that follows its source outlasts any outage.
constexpr std::chrono::years kMirrorPatience{100};
/// Enough to fill several requests; more would only delay the checkpoint.
constexpr std::size_t kJoinedRetractionsMax = 256;

bool can_join(const client::Retracted& first, const client::Retracted& second) {
  return first.topic == second.topic && first.partition == second.partition &&
         first.positions.size() < kJoinedRetractionsMax;
}

}  // namespace

client::Error refusal_of_gap(const std::string& detail) {
  return client::failure(client::errc::refused, "events were removed before they were copied: " + detail +
                                                    "; --skip-gaps continues without them")
      .error();
}

MirrorSource::MirrorSource(client::ClientOptions options, MirrorRules rules)
    : client_(std::move(options)), rules_(std::move(rules)) {}

client::Result<client::HttpResponse> MirrorSource::read_linearizably(std::string_view from) {
  return read_one_event(client_, rules_.pattern, from, "application/json");
}

client::Result<std::string> MirrorSource::open() {
  const auto page = read_linearizably("latest");
  if (!page) { return std::unexpected(page.error()); }
  const std::string_view cursor = page->header("Weir-Cursor");
  const auto position = client::cursor_position(cursor);
  if (!position) { return client::failure(client::errc::bad_answer, "the response to a read has no cursor"); }
  end_position_ = *position;
  return std::string(epoch_of_cursor(cursor));
}

void MirrorSource::seek(std::string from) {
  from_ = std::move(from);
  const std::chrono::milliseconds patience = rules_.runs_once ? client_.options().deadline : kMirrorPatience;
  client::SubscribeOptions wanted{.pattern = rules_.pattern,
                                  .from = from_,
                                  .payload = client::Payload::exact,
                                  .connect_for = patience,
                                  .reconnect_for = patience,
                                  .ends_with_topic = false};
  if (rules_.copies_removals) {
    wanted.on_retracted = [this](const client::Retracted& retracted) { retracted_.push_back(retracted); };
  }
  // It begins with the member that served the last linearizable read, and keeps to its cluster.
  subscription_.emplace(client_, std::move(wanted));
  is_caught_up_ = false;
}

MirrorBatch MirrorSource::next(std::string_view target_epoch) {
  MirrorBatch batch;
  const client::Deadline gathered_at = client::Clock::now() + kMirrorGathering;
  const auto patience = [&] {
    if (batch.steps.empty()) { return kMirrorWait; }
    const auto left = std::chrono::floor<std::chrono::milliseconds>(gathered_at - client::Clock::now());
    return is_caught_up_ ? std::chrono::milliseconds(0) : std::max(left, std::chrono::milliseconds(0));
  };
  while (!batch.stop && !batch.is_last && batch.steps.size() < kMirrorStepsMax && batch.bytes < kMirrorBytesMax) {
    auto notice = subscription_->next(patience());
    add_retractions(batch);
    if (!notice) {
      batch.stop = std::move(notice.error());
    } else if (!*notice) {
      if (is_caught_up_ && batch.steps.empty()) { confirm_idle(batch); }
      break;
    } else if (const auto* event = std::get_if<client::ReceivedEvent>(&**notice)) {
      add_event(*event, target_epoch, batch);
    } else if (const auto* gap = std::get_if<client::Gap>(&**notice)) {
      add_gap(*gap, batch);
    } else if (const auto* end = std::get_if<client::CaughtUp>(&**notice)) {
      is_caught_up_ = true;
      batch.has_caught_up = true;
      // A start in the future has no cursor yet.
      if (!end->cursor.empty()) { add_step({.cursor = end->cursor}, batch); }
    } else if (const auto* lost = std::get_if<client::Lost>(&**notice)) {
      is_caught_up_ = false;
      say("source: connection lost (" + escape(lost->why) + "), retrying");
    } else if (const auto* resumed = std::get_if<client::Resumed>(&**notice)) {
      say("source: resumed on " + escape(resumed->server));
    }
  }
  return batch;
}

/// A stream is also quiet if its member is behind, or partitioned from the others. It then moves to another member.
void MirrorSource::confirm_idle(MirrorBatch& batch) {
  const std::string from = subscription_->cursor().empty() ? from_ : "after:" + subscription_->cursor();
  const auto page = read_linearizably(from);
  if (page && client::json_member(page->body, "events") == "[]" &&
      client::json_member(page->body, "up_to_date") == "true") {
    batch.is_idle = true;
    batch.is_last = rules_.runs_once;
  } else if (!page && rules_.runs_once && page.error().code == client::errc::unreachable) {
    batch.stop = page.error();
  } else {
    // The new subscription delivers the events or the gap, or finds out what is wrong.
    seek(from);
  }
}

void MirrorSource::add_event(const client::ReceivedEvent& event, std::string_view target_epoch,
                             MirrorBatch& batch) const {
  MirrorBatch::Step step{.cursor = event.cursor,
                         .topic = event.topic,
                         .partition = named_partition(event),
                         .offset = event.offset,
                         .time_ms = values::parse_time(event.time)};
  if (!event.topic.starts_with(kCheckpointPrefix)) {
    const auto kept = kept_partitions_.find(event.topic);
    const bool is_placed = rules_.is_standby || (kept != kept_partitions_.end() && event.partition < kept->second);
    const CopyKind kind = rules_.is_standby ? CopyKind::standby : CopyKind::plain;
    step.copy = mirrored_event(event, target_epoch, kind, is_placed ? std::optional(event.partition) : std::nullopt)
                    .value_or("");
    step.has_id = event.id.has_value();
    step.has_ttl = rules_.is_standby && !header_of(step.copy, values::kMirrorTtlHeader).empty();
    batch.needs_checkpoint = true;
  }
  add_step(std::move(step), batch);
}

void MirrorSource::add_gap(const client::Gap& gap, MirrorBatch& batch) const {
  if (gap.cause == "removals") {
    batch.missed_removals = gap.detail;
    batch.needs_checkpoint = true;
    return add_step({.cursor = subscription_->cursor()}, batch);
  }
  if (!rules_.skips_gaps && !rules_.is_standby) {
    batch.stop = refusal_of_gap(gap.detail);
    return;
  }
  if (rules_.skips_gaps) { say("source: skipping a gap: " + escape(gap.detail)); }
  batch.needs_checkpoint = true;
  add_step({.cursor = subscription_->cursor(), .gap = rules_.skips_gaps ? "" : gap.detail}, batch);
}

void MirrorSource::add_retractions(MirrorBatch& batch) {
  for (const client::Retracted& retracted : std::exchange(retracted_, {})) {
    if (retracted.topic.starts_with(kCheckpointPrefix)) { continue; }
    batch.needs_checkpoint = true;
    client::Retracted joined = retracted;
    // The target scans a topic for each request, so removals that follow each other share one.
    if (!batch.steps.empty() && can_join(batch.steps.back().retracted, retracted)) {
      const client::Retracted& last = batch.steps.back().retracted;
      joined.offsets.insert(joined.offsets.begin(), last.offsets.begin(), last.offsets.end());
      joined.positions.insert(joined.positions.begin(), last.positions.begin(), last.positions.end());
      batch.steps.pop_back();
    }
    add_step({.cursor = retracted.cursor, .retracted = std::move(joined)}, batch);
  }
}

void MirrorSource::add_step(MirrorBatch::Step step, MirrorBatch& batch) const {
  // Removals may follow the last event.
  const bool awaits_removals = rules_.copies_removals && !batch.has_caught_up;
  batch.is_last = rules_.runs_once && client::cursor_position(step.cursor) >= end_position_ + (awaits_removals ? 1 : 0);
  batch.bytes += step.copy.size();
  batch.steps.push_back(std::move(step));
}

}  // namespace weir::cli
