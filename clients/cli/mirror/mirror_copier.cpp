#include "clients/cli/mirror/mirror_copier.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>
#include <vector>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_read.hpp"

namespace weir::cli {
namespace {

/// Between attempts while the target fails. Each attempt has already tried all members.
constexpr std::chrono::milliseconds kMirrorPause{250};
/// The cause of a long outage may change, and pass to the other cluster.
constexpr std::chrono::minutes kMirrorFailureRepeat{1};
/// A standby may have a million events to drop at once.
constexpr std::size_t kMirrorRequestStepsMax = 10'000;
/// A checkpoint also moves past events that are not copied, or it would get a gap when their topics are forgotten. That
/// takes `expire.remember`, an hour by default.
constexpr std::chrono::minutes kCheckpointRefresh{5};
/// One event may need its topic replaced, more partitions, and a change of its own.
constexpr std::size_t kRemediesMax = 4;

std::string random_writer() {
  std::random_device random;
  return std::to_string(std::uniform_int_distribution<std::uint64_t>()(random));
}

std::string step_text(const MirrorBatch::Step& step) {
  return "offset " + offset_text(step.partition, step.offset) + " of " + step.topic + " (cursor " + step.cursor + ")";
}

IfKnown if_known_of(const MirrorBatch::Step& step) {
  if (step.id_use == MirrorBatch::IdUse::unchecked) { return IfKnown::report; }
  return step.id_use == MirrorBatch::IdUse::again ? IfKnown::store : IfKnown::skip;
}

client::Error refusal_of_step(const MirrorBatch::Step& step, client::Error error) {
  if (step.copy.empty() || error.needs_token()) { return error; }
  error.text = step_text(step) + " was refused: " + error.text;
  if (has_problem(error, "id-reuse")) { error.text += "; another writer has stored this id at the target"; }
  if (error.is_forbidden() && step.id_use == MirrorBatch::IdUse::again) {
    error.text += "; the target knows its id, and to store it anyway the token needs topic:" + step.topic;
  }
  if (error.is_topic_closed()) { error.text += "; remove the topic at the target, or let it expire there"; }
  return error;
}

}  // namespace

MirrorCopier::MirrorCopier(client::ClientOptions source, client::ClientOptions target, MirrorRules rules,
                           std::function<void(const MirrorProgress&)> on_progress)
    : rules_(std::move(rules)),
      source_(std::move(source), rules_),
      target_(std::move(target), rules_.name),
      on_progress_(std::move(on_progress)),
      writer_(random_writer()) {}

client::Result<void> MirrorCopier::run() {
  if (auto opened = open(); !opened) { return opened; }
  while (true) {
    MirrorBatch batch = source_.next(target_.epoch());
    if (!batch.missed_removals.empty()) { copies_.report(batch.missed_removals); }
    if (rules_.restores) {
      const auto skipped = known_ids_.skip_replaced(batch.steps);
      if (!skipped) { return from_cluster("target", skipped.error()); }
      skipped_ += *skipped;
    }
    const auto copied = standby_ ? copy_to_standby(batch) : copy_batch(batch);
    if (!copied) { return std::unexpected(copied.error()); }
    if (*copied == Copied::resumed) { continue; }
    if (batch.stop) { return from_cluster("source", target_.explained_stop(*std::move(batch.stop))); }
    if (auto finished = finish_removals(batch); !finished) { return finished; }
    if (batch.is_last) { break; }
  }
  complete_until_ = std::chrono::system_clock::now();
  if (!copies_.has_reported()) { return {}; }
  return client::failure(client::errc::refused,
                         "target: it may keep events that the source has removed; remove them there");
}

client::Result<void> MirrorCopier::finish_removals(const MirrorBatch& batch) {
  while (standby_ && (batch.has_caught_up || batch.is_last)) {
    auto removed = copies_.remove_deferred();
    if (removed) { break; }
    if (auto named = from_cluster("target", std::move(removed.error())); !wait_out(named.error())) { return named; }
  }
  return {};
}

client::Result<MirrorCopier::Copied> MirrorCopier::copy_batch(MirrorBatch& batch) {
  // A new mirror records at once where it begins: `latest` would be elsewhere after a restart.
  const auto& last = target_.checkpoint();
  const bool is_new = !last || last->cursor.empty() || last->role != role();
  if (!batch.steps.empty() && (batch.needs_checkpoint || is_new)) { return copy(batch.steps); }
  MirrorBatch::Step passed;
  if (batch.is_idle) { passed.cursor = source_.cursor(); }
  if (!batch.steps.empty()) { passed.cursor = batch.steps.back().cursor; }
  if (!is_new && client::Clock::now() >= refresh_due_ &&
      client::cursor_position(passed.cursor) > client::cursor_position(last->cursor)) {
    return copy(Steps(&passed, 1));
  }
  if (batch.is_idle) { complete_until_ = std::chrono::system_clock::now(); }
  on_progress_(progress());
  return Copied::all;
}

/// The source is followed after the batch was read, and before it is stored. So the target has the settings for these
/// events, and holds none of them as waiting later.
client::Result<MirrorCopier::Copied> MirrorCopier::copy_to_standby(MirrorBatch& batch) {
  std::uint64_t copied_to = batch.is_idle ? standby_->position() : 0;
  auto copied = follow_source();
  if (copied != Copied::all) { return copied; }
  standby_->prepare(batch);
  copied = copy_batch(batch);
  if (copied != Copied::all) { return copied; }
  if (!batch.steps.empty()) { copied_to = client::cursor_position(batch.steps.back().cursor).value_or(0); }
  MirrorStandby::Steps settled = standby_->settle(copied_to);
  return copy(settled);
}

client::Result<MirrorCopier::Copied> MirrorCopier::follow_source() {
  while (true) {
    auto round = standby_->follow();
    if (!round) {
      on_progress_(progress());
      if (wait_out(round.error())) { continue; }
      return std::unexpected(round.error());
    }
    note_resumed();
    auto copied = copy(round->steps);
    if (copied != Copied::all || round->is_last) { return copied; }
  }
}

MirrorProgress MirrorCopier::progress() const {
  const MirrorCheckpoint last = target_.checkpoint().value_or(MirrorCheckpoint{});
  const auto lag = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now() - complete_until_);
  return {.cursor = last.cursor,
          .copied = last.copied,
          .duplicates = duplicates_,
          .held = standby_ ? std::optional(standby_->held()) : std::nullopt,
          .skipped = rules_.restores ? std::optional(skipped_) : std::nullopt,
          .lag = std::max(lag, std::chrono::milliseconds(0))};
}

client::Result<void> MirrorCopier::open() {
  if (auto fit = check_feature_level(source_.client()); !fit) { return from_cluster("source", std::move(fit.error())); }
  if (auto fit = check_feature_level(target_.client()); !fit) { return from_cluster("target", std::move(fit.error())); }
  auto epoch = source_.open();
  if (!epoch) { return from_cluster("source", std::move(epoch.error())); }
  if (auto loaded = target_.open(); !loaded) { return from_cluster("target", std::move(loaded.error())); }
  if (*epoch == target_.epoch()) {
    return client::failure(client::errc::bad_argument, "--from and --to name the same cluster");
  }
  if (auto found = seek_to_checkpoint(); !found) { return from_cluster("target", std::move(found.error())); }
  if (!target_.checkpoint()) {
    began_at_ = target_.end_position();
    overlap_to_ = began_at_ == 0 ? 0 : source_.end_position();
  } else {
    // Its topic may be older than the setting.
    if (auto kept = exempt_from_expiry(target_.client(), target_.topic()); !kept) {
      return from_cluster("target", std::move(kept.error()));
    }
  }
  return rules_.is_standby ? open_standby() : keep_equal_partitions();
}

/// Changes nothing before both clusters are known to be fit.
client::Result<void> MirrorCopier::open_standby() {
  if (const auto fit = read_feed(source_.client(), rules_.pattern, ""); !fit) {
    return from_cluster("source", fit.error());
  }
  if (const auto fit = read_feed(target_.client(), target_.topic(), ""); !fit) {
    return from_cluster("target", fit.error());
  }
  if (!target_.checkpoint()) {
    const auto topics = topics_within(target_.client(), rules_.pattern);
    if (!topics) { return from_cluster("target", topics.error()); }
    overlap_to_ = topics->empty() ? 0 : source_.end_position();
    copies_.resume({.unmarked_to = overlap_to_});
  }
  standby_.emplace(source_.client(), target_, rules_);
  if (const auto followed = follow_source(); !followed) { return std::unexpected(followed.error()); }
  if (!rules_.runs_once) { return {}; }
  // It copies the deliveries of all that it has found ended.
  if (const auto epoch = source_.open(); !epoch) { return from_cluster("source", epoch.error()); }
  return {};
}

client::Result<void> MirrorCopier::keep_equal_partitions() {
  auto topics = equal_partitions(source_.client(), target_.client(), rules_.pattern);
  if (!topics) { return std::unexpected(std::move(topics.error())); }
  source_.keep_partitions(*std::move(topics));
  return {};
}

client::Result<void> MirrorCopier::seek_to_checkpoint() {
  const auto& last = target_.checkpoint();
  if (last && last->role == MirrorRole::promoted) { return std::unexpected(target_.refusal_of_promoted()); }
  if (last && last->role == MirrorRole::standby && !rules_.is_standby) {
    return client::failure(client::errc::refused,
                           "the mirror '" + rules_.name + "' needs --standby" + target_.how_to_reset());
  }
  if (last && last->pattern != rules_.pattern) {
    return client::failure(client::errc::refused,
                           "the mirror '" + rules_.name + "' copies " + last->pattern + target_.how_to_reset());
  }
  if (last) {
    overlap_to_ = last->overlap_to;
    began_at_ = last->began_at;
    copies_.resume(last->copies);
  }
  if (standby_) { standby_->forget(); }
  source_.seek(last && !last->cursor.empty() ? "after:" + last->cursor : rules_.start);
  return {};
}

/// Halving the requests finds the event that the target refuses, and fits them to lower limits or a slow link.
client::Result<MirrorCopier::Copied> MirrorCopier::copy(Steps steps) {
  while (!steps.empty()) {
    if (auto prepared = prepare(steps.front()); !prepared) {
      if (auto named = from_cluster("target", std::move(prepared.error())); !wait_out(named.error())) { return named; }
      continue;
    }
    const Steps part = next_part(steps);
    auto stored = store(part);
    on_progress_(progress());
    if (stored == false) { continue; }
    if (stored) {
      steps = steps.subspan(part.size());
      window_ = std::max(window_, 2 * part.size());
      continue;
    }
    client::Error& error = stored.error();
    if (has_problem(error, "expectation-failed")) {
      if (auto resumed = resume_after_conflict(); !resumed) {
        return from_cluster("target", std::move(resumed.error()));
      }
      return Copied::resumed;
    }
    if (is_transient(error)) {
      auto named = from_cluster("target", std::move(error));
      if (!wait_out(named.error())) { return named; }
    } else if (part.size() == 1) {
      const auto handled = handle_refusal(part.front(), std::move(error));
      if (!handled && !wait_out(handled.error())) { return std::unexpected(handled.error()); }
    }
    window_ = std::max<std::size_t>(part.size() / 2, 1);
  }
  return Copied::all;
}

client::Result<void> MirrorCopier::prepare(MirrorBatch::Step& step) {
  if (step.id_use == MirrorBatch::IdUse::duplicate_of_gone && rules_.runs_once) {
    return client::failure(client::errc::refused, "it knows the id of " + step_text(step) +
                                                      ", but no longer has that event; --restore stores it again");
  }
  if (step.retracted.positions.empty()) { return {}; }
  auto removed = copies_.remove(step);
  if (removed) { step.retracted = {}; }
  return removed;
}

MirrorCopier::Steps MirrorCopier::next_part(Steps steps) const {
  steps = steps.first(std::min({window_, steps.size(), kMirrorRequestStepsMax}));
  std::optional<IfKnown> terms;
  std::size_t count = 0;
  for (const MirrorBatch::Step& step : steps) {
    const bool stops = step.id_use == MirrorBatch::IdUse::duplicate_of_gone && rules_.runs_once;
    if (stops || !step.retracted.positions.empty()) { break; }
    if (!step.copy.empty() && terms && terms != if_known_of(step)) { break; }
    if (!step.copy.empty()) { terms = if_known_of(step); }
    ++count;
  }
  return steps.first(count);
}

client::Result<void> MirrorCopier::handle_refusal(MirrorBatch::Step& step, client::Error error) {
  const bool is_of_topic = error.is_topic_closed() || has_problem(error, "conflict") || has_status(error, 404);
  if (standby_ && !step.copy.empty() && is_of_topic && remedies_ < kRemediesMax) {
    const auto made = standby_->make_way(step, error);
    if (!made) { return std::unexpected(made.error()); }
    ++remedies_;
    if (*made) { return {}; }
  }
  return from_cluster("target", refusal_of_step(step, std::move(error)));
}

client::Result<bool> MirrorCopier::store(Steps steps) {
  const auto note_time = [this](const MirrorBatch::Step& step) {
    if (step.time_ms) {
      complete_until_ = std::chrono::system_clock::time_point(std::chrono::milliseconds(*step.time_ms));
    }
  };
  if (target_.copied_position() >= overlap_to_) { overlap_to_ = 0; }
  MirrorCheckpoint next{.pattern = rules_.pattern,
                        .cursor = steps.back().cursor.empty() ? progress().cursor : steps.back().cursor,
                        .copied = progress().copied,
                        .writer = writer_,
                        .role = role(),
                        .overlap_to = overlap_to_,
                        .began_at = standby_ ? 0 : began_at_};
  std::vector<std::string_view> events;
  IfKnown if_known = IfKnown::skip;
  std::uint64_t left_out = 0;
  for (const MirrorBatch::Step& step : steps) {
    if (step.id_use == MirrorBatch::IdUse::copied) {
      ++left_out;
      continue;
    }
    if (!step.copy.empty()) { events.emplace_back(step.copy); }
    if (!step.held.empty()) { events.emplace_back(step.held); }
    if (step.copy.empty()) { continue; }
    const bool is_gone = step.id_use == MirrorBatch::IdUse::duplicate_of_gone;
    next.copied += is_gone ? 0 : 1;
    next.duplicates += is_gone || step.id_use == MirrorBatch::IdUse::duplicate ? 1 : 0;
    if (is_gone && !std::exchange(has_named_gone_, true)) {
      say("target: skipping events whose ids it knows, although it no longer has them, from " +
          escape(step_text(step)));
    }
    if (standby_) {
      copies_.note(step);
    } else if (step.has_id) {
      if_known = if_known_of(step);
    }
  }
  next.copied += left_out;
  next.copies = copies_.notes();
  note_time(steps.front());
  const auto stored = target_.store(events, next, if_known);
  if (!stored) { return std::unexpected(stored.error()); }
  if (!stored->known.empty()) {
    auto decided = known_ids_.decide(steps, stored->known, next);
    if (!decided) { return std::unexpected(std::move(decided.error())); }
    return false;
  }
  note_time(steps.back());
  duplicates_ += stored->duplicates + left_out;
  remedies_ = 0;
  is_only_writer_ = true;
  refresh_due_ = client::Clock::now() + kCheckpointRefresh;
  note_resumed();
  return true;
}

/// The checkpoint may be this process's own, if a response was lost. Of the batches that killed processes left in
/// flight at most one is stored, as all expect the same offset or an earlier one. Any further checkpoint is a rival's.
client::Result<void> MirrorCopier::resume_after_conflict() {
  const std::string epoch_before = target_.epoch();
  for (auto loaded = target_.load(); !loaded; loaded = target_.load()) {
    if (!wait_out(from_cluster("target", loaded.error()).error())) { return loaded; }
  }
  const auto& last = target_.checkpoint();
  if (!last) { return std::unexpected(target_.refusal_of_lost_checkpoints()); }
  const bool was_restored = target_.epoch() != epoch_before;
  if (std::exchange(is_only_writer_, true) && last->writer != writer_ && !was_restored &&
      last->role != MirrorRole::promoted) {
    return client::failure(client::errc::refused,
                           "another process runs the mirror '" + rules_.name + "'; this one stops");
  }
  return seek_to_checkpoint();
}

bool MirrorCopier::wait_out(const client::Error& error) {
  // Retention and expiry free a quota later at the target than at the source.
  if (rules_.runs_once || !(is_transient(error) || error.is_quota_exceeded())) { return false; }
  if (!failure_said_at_ || client::Clock::now() >= *failure_said_at_ + kMirrorFailureRepeat) {
    failure_said_at_ = client::Clock::now();
    say(escape(error.text) + ", retrying");
  }
  std::this_thread::sleep_for(kMirrorPause);
  return true;
}

void MirrorCopier::note_resumed() {
  if (std::exchange(failure_said_at_, std::nullopt)) { say("resumed"); }
}

}  // namespace weir::cli
