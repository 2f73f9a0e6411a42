#include "broker/core/state/entries/log_time.hpp"

#include <algorithm>
#include <iterator>

#include "broker/core/state/tables/leap_table.hpp"

namespace weir::broker {
namespace {

/// A peer's clock is ignored if it was not heard of for this long. In ten minutes, a steady clock drifts less than a
/// wall clock may be adjusted.
constexpr std::uint64_t kStampLifeUs = 600'000'000;
/// How long a millisecond takes while log time is ahead. Leases then last twice as long, and a lead of an hour is gone
/// after two.
constexpr std::uint64_t kSlowMillisecondUs = 2'000;
/// A clock that was set to the wrong time zone leaves a shorter lead, which is gone the next day.
constexpr std::uint64_t kShortLeadMsMax = std::uint64_t{15} * 60 * 60 * 1000;
/// How long a millisecond takes with a longer lead. Half speed would double every limit for months or years.
constexpr std::uint64_t kLongLeadMillisecondUs = 1'030;

/// The log time at which the first doubt begins; UINT64_MAX if there is none.
[[nodiscard]] std::uint64_t doubted_from_ms(const LeapTable& leaps) {
  const auto first =
      std::ranges::find_if(leaps.rows(), [](const auto& row) { return row.second.doubted_until_ms != 0; });
  return first == leaps.rows().end() ? UINT64_MAX : first->first - first->second.ms;
}

}  // namespace

void LogTime::watch(const Clock& clock) {
  own_clock_.add({.wall_ms = clock.wall_ms(), .steady_us = clock.steady_us(), .uptime_us = clock.uptime_us()},
                 latest_ms_);
  sample(clock);
  const std::uint64_t clocks_ms = sampled_.clocks_ms;
  const std::uint64_t now_ms = sampled_.now_ms;
  // A follower knows only two clocks. If the leader's is behind, so is their median, and nothing is wrong here.
  const std::uint64_t own_ms = own_clock_ms(clock);
  const std::uint64_t ahead_ms = now_ms - std::min(now_ms, std::max(clocks_ms, own_ms));
  has_known_time_ = has_known_time_ || clocks_ms != 0;
  status_ = {.jump_ms = own_clock_.held_ms(),
             .follows_in_ms = own_clock_.follows_in_ms(),
             .log_ahead_ms = has_known_time_ && ahead_ms > kClockStepMsMax ? ahead_ms : 0,
             .is_unset = !has_known_time_};
}

void LogTime::sample(const Clock& clock) {
  const std::uint64_t steady_us = clock.steady_us();
  const std::uint64_t clocks_ms = median(clock.wall_ms(), steady_us);
  sampled_ = {
      .uptime_ms = clock.uptime_us() / 1000, .now_ms = std::max(clocks_ms, slowest(steady_us)), .clocks_ms = clocks_ms};
  leaps_.add(sampled_);
  set_pace(steady_us);
}

/// Apply's bound of the lead assumes half speed unless the log says that time is ahead (LeapTable::lead_ms).
void LogTime::set_pace(std::uint64_t steady_us) {
  const bool is_long = leaps_.lead_ms() > kShortLeadMsMax && logged_ != nullptr && logged_->ahead_since_ms();
  if (is_long == has_long_lead_) { return; }
  if (slow_from_) { slow_from_ = Stamp{.wall_ms = slowest(steady_us), .steady_us = steady_us}; }
  has_long_lead_ = is_long;
}

void LogTime::observe(raft::NodeId peer, std::uint64_t wall_ms, std::uint64_t steady_us) {
  if (wall_ms != 0 && wall_ms < kNumberLimit) { peers_[peer] = {.wall_ms = wall_ms, .steady_us = steady_us}; }
}

void LogTime::at_least(std::uint64_t time_ms, std::uint64_t steady_us) {
  if (time_ms <= latest_ms_) { return; }
  slow_from_ = Stamp{.wall_ms = time_ms, .steady_us = steady_us};
  latest_ms_ = time_ms;
}

void LogTime::applied(std::uint64_t time_ms, const LeapTable* leaps, const Clock& clock) {
  at_least(time_ms, clock.steady_us());
  if (time_ms != applied_.time_ms) { applied_ = {.time_ms = time_ms, .uptime_ms = clock.uptime_us() / 1000}; }
  logged_ = leaps;
  // What the log only doubts, this node may have seen leap. It must still know that if it settles the doubt.
  if (leaps != nullptr) { leaps_.logged_to(std::min(time_ms, doubted_from_ms(*leaps))); }
}

std::uint64_t LogTime::next(std::uint64_t own_wall_ms, std::uint64_t steady_us) {
  const std::uint64_t clocks_ms = median(own_wall_ms, steady_us);
  if (clocks_ms >= slowest(steady_us)) { slow_from_ = Stamp{.wall_ms = clocks_ms, .steady_us = steady_us}; }
  latest_ms_ = std::max(latest_ms_, slowest(steady_us));
  return latest_ms_;
}

std::uint64_t LogTime::now(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  return std::max(slowest(steady_us), median(own_wall_ms, steady_us));
}

std::uint64_t LogTime::now(std::uint64_t applied_ms, const Clock& clock) const {
  return std::max(applied_ms, now(clock.wall_ms(), clock.steady_us()));
}

std::uint64_t LogTime::own_clock_ms(const Clock& clock) const {
  return own_clock_.filtered(clock.wall_ms(), clock.steady_us());
}

std::optional<std::uint64_t> LogTime::cluster_ms(const Clock& clock) const {
  const std::uint64_t steady_us = clock.steady_us();
  const auto is_heard = [steady_us](const auto& peer) { return advanced(peer.second, steady_us).has_value(); };
  if (const auto leader = peers_.find(leader_); leader != peers_.end() && is_heard(*leader)) {
    return advanced(leader->second, steady_us);
  }
  if (std::ranges::none_of(peers_, is_heard)) { return std::nullopt; }
  // An even number of clocks has two in the middle. The one that is nearer to log time decides.
  const std::vector<std::uint64_t> known = clocks(clock.wall_ms(), steady_us);
  const std::uint64_t lower_ms = known[(known.size() - 1) / 2];
  const std::uint64_t upper_ms = known[known.size() / 2];
  return slowest(steady_us) > lower_ms + ((upper_ms - lower_ms) / 2) ? upper_ms : lower_ms;
}

std::optional<wire::RetainEntry> LogTime::leap_entry(raft::Term term, const Clock& clock) {
  const Anchor& anchor = term == proposed_in_ && proposed_.time_ms >= applied_.time_ms ? proposed_ : applied_;
  if (gap_since(anchor, clock) == 0) { return std::nullopt; }
  sample(clock);  // a peer's message may have moved the median since the last tick
  const wire::TimeNote note = leap_since(anchor, clock);
  if (note == wire::TimeNote{}) { return std::nullopt; }
  wire::RetainEntry entry;
  entry.time_ms = next(clock.wall_ms(), clock.steady_us());
  entry.time_note = note;
  return entry;
}

void LogTime::proposed(raft::Term term, const Clock& clock) {
  if (term == proposed_in_ && latest_ms_ == proposed_.time_ms) { return; }
  proposed_in_ = term;
  proposed_ = {.time_ms = latest_ms_, .uptime_ms = clock.uptime_us() / 1000};
}

std::uint64_t LogTime::gap_since(const Anchor& anchor, const Clock& clock) const {
  if (logged_ == nullptr || anchor.time_ms == 0) { return 0; }
  const std::uint64_t expected_ms = anchor.time_ms + ((clock.uptime_us() / 1000) - anchor.uptime_ms);
  const std::uint64_t now_ms = now(latest_ms_, clock);
  return now_ms > expected_ms + kClockStepMsMax ? now_ms - expected_ms : 0;
}

/// What no leader has seen leap or lag lies before this node's start. After the grace, that is believed.
wire::TimeNote LogTime::leap_since(const Anchor& anchor, const Clock& clock) const {
  const std::uint64_t gap_ms = gap_since(anchor, clock);
  if (gap_ms == 0) { return {}; }
  wire::TimeNote note{.leap_ms = std::min(gap_ms, leaps_.seen_after(anchor.time_ms) + logged_->lag_ms())};
  if (gap_ms > note.leap_ms + kClockStepMsMax && leaps_.grace_left_ms() > 0) {
    note.doubt_ms = gap_ms - note.leap_ms;
    note.doubted_until_ms = now(latest_ms_, clock) + leaps_.grace_left_ms();
  }
  return note;
}

/// A clock that this node has just started with refutes no lag.
std::uint64_t LogTime::lag_ms(const Clock& clock) const {
  const std::uint64_t wall_ms = std::min(clock.wall_ms(), kNumberLimit - 1);
  const std::uint64_t ahead_ms = wall_ms - std::min(wall_ms, now(latest_ms_, clock));
  const std::uint64_t kept_ms = logged_ != nullptr && leaps_.grace_left_ms() > 0 ? logged_->lag_ms() : 0;
  return std::max(ahead_ms > kClockStepMsMax ? ahead_ms : 0, kept_ms);
}

std::optional<wire::TimeNote> LogTime::settlement() const {
  const auto until_ms = logged_ == nullptr ? std::nullopt : logged_->doubted_until_ms();
  if (!until_ms || sampled_.now_ms < *until_ms || leaps_.grace_left_ms() > 0 || status_.is_unset) {
    return std::nullopt;
  }
  const std::uint64_t seen_ms = leaps_.seen_after(doubted_from_ms(*logged_));
  return wire::TimeNote{.lead_ms = std::max(leaps_.lead_ms(), seen_ms), .settles = true};
}

/// Log time that is ahead of the clocks has leapt, perhaps while a wrong clock was believed. What the log knows of that
/// keeps a start from making it a new leap.
std::optional<TimeLeap> LogTime::unexplained_lead() const {
  const auto ahead_for_ms = leaps_.ahead_for_ms();
  if (!ahead_for_ms) { return std::nullopt; }
  TimeLeap lead{.ms = leaps_.lead_ms(), .ago_ms = *ahead_for_ms};
  if (logged_ == nullptr) { return lead; }
  lead.ms -= std::min(lead.ms, logged_->recent_ms(sampled_.clocks_ms));
  if (const auto since_ms = logged_->ahead_since_ms()) {
    lead.ago_ms = std::max(lead.ago_ms, sampled_.now_ms - std::min(sampled_.now_ms, *since_ms));
  }
  return lead.ms > kClockStepMsMax ? std::optional(lead) : std::nullopt;
}

std::vector<TimeLeap> LogTime::leaps() const {
  std::vector<TimeLeap> leaps = leaps_.all();
  if (const auto lead = unexplained_lead()) { leaps.push_back(*lead); }
  if (logged_ == nullptr) { return leaps; }
  // A leap that the log does not have yet must not age those that it has.
  std::uint64_t now_ms = std::max(sampled_.now_ms, applied_.time_ms);
  const std::uint64_t expected_ms =
      applied_.time_ms + sampled_.uptime_ms - std::min(sampled_.uptime_ms, applied_.uptime_ms);
  const std::uint64_t gap_ms = now_ms - std::min(now_ms, expected_ms);
  const std::uint64_t seen_ms = std::min(gap_ms, leaps_.seen_after(applied_.time_ms));
  const std::uint64_t lagged_ms = std::min(gap_ms - seen_ms, logged_->lag_ms());
  if (lagged_ms > kClockStepMsMax) { leaps.push_back({.ms = lagged_ms}); }
  now_ms -= seen_ms + lagged_ms;
  std::ranges::copy(logged_->as_of(now_ms), std::back_inserter(leaps));
  return leaps;
}

std::uint64_t LogTime::slowest(std::uint64_t steady_us) const {
  const std::uint64_t millisecond_us = has_long_lead_ ? kLongLeadMillisecondUs : kSlowMillisecondUs;
  return slow_from_ ? slow_from_->wall_ms + ((steady_us - slow_from_->steady_us) / millisecond_us) : 0;
}

std::optional<std::uint64_t> LogTime::advanced(const Stamp& stamp, std::uint64_t steady_us) {
  const std::uint64_t age_us = steady_us - stamp.steady_us;
  return age_us < kStampLifeUs ? std::optional(stamp.wall_ms + (age_us / 1000)) : std::nullopt;
}

std::vector<std::uint64_t> LogTime::clocks(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  std::vector<std::uint64_t> known;
  known.reserve(1 + peers_.size());
  if (const std::uint64_t own_ms = own_clock_.filtered(own_wall_ms, steady_us); own_ms != 0) {
    known.push_back(own_ms);
  }
  for (const auto& [peer, stamp] : peers_) {
    if (const auto ms = advanced(stamp, steady_us)) { known.push_back(*ms); }
  }
  std::ranges::sort(known);
  return known;
}

/// Of an even number of clocks, this takes the lower one in the middle. If one of two clocks is wrong, it cannot push
/// time ahead for good.
std::uint64_t LogTime::median(std::uint64_t own_wall_ms, std::uint64_t steady_us) const {
  const std::vector<std::uint64_t> known = clocks(own_wall_ms, steady_us);
  return known.empty() ? 0 : known[(known.size() - 1) / 2];
}

}  // namespace weir::broker
