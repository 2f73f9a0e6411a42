#include "broker/service/groups/claim.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/features/groups/consumer_groups.hpp"
#include "broker/core/state/tables/groups/group.hpp"
#include "broker/runtime/hop.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/session/authentication.hpp"
#include "broker/service/session/barrier.hpp"
#include "storage/random_id.hpp"

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// A want waits at the leader for at most this long, and is then sent again. If this node is cut off meanwhile, the
/// events that the want gets wait for the end of their lease.
constexpr std::chrono::milliseconds kWaitStep(2000);

/// One claim in progress.
struct Claim {
  Claimant claimant;
  ClaimRequest asked;
  std::uint64_t id = 0;
  SteadyClock::time_point wait_until;

  [[nodiscard]] const std::shared_ptr<NetThread>& thread() const { return claimant.session->thread(); }
  [[nodiscard]] const std::string& group() const { return asked.begin.group; }
  [[nodiscard]] bool has_lost_right() const { return !authorize(claimant.session->caller(), asked.begin); }
  [[nodiscard]] bool has_left() const {
    return claimant.is_gone() || !claimant.session->visitor().is_admitted() || has_lost_right();
  }
  [[nodiscard]] bool is_abandoned() const { return has_left() || thread()->draining(); }
  [[nodiscard]] wire::GroupChange want(wire::Want sizes) const {
    return {
        .group = group(), .action = wire::GroupAction::want, .lease_ms = asked.lease_ms, .claim_id = id, .want = sizes};
  }
  void write_unanswered(wire::GroupChange change) const {
    claimant.session->write_for_claim(std::move(change), {.timeout_ms = asked.timeout_ms},
                                      [](const wire::Outcome& /*outcome*/) {});
  }
  void give_back(std::uint64_t lease) const {
    write_unanswered(
        {.group = group(), .action = wire::GroupAction::nack, .lease = lease, .delivered = wire::Delivered::uncounted});
  }
};

[[nodiscard]] bool fits_claim(const std::optional<GroupInfo>& group, const wire::GroupChange& begin) {
  if (!group || !std::ranges::is_permutation(group->patterns, begin.patterns)) { return false; }
  return !begin.order ||
         (begin.order->by == group->order.by && (begin.order->lanes == 0 || begin.order->lanes == group->order.lanes));
}

/// A worker that names too few topics is of the release before, and waits to be replaced.
[[nodiscard]] Decision check_named(const wire::GroupChange& begin, const std::vector<std::string>& of_group) {
  const std::string unnamed = begin.patterns.empty() ? "" : uncovered_patterns(of_group, begin.patterns);
  if (unnamed.empty()) { return {}; }
  return std::unexpected(more_topics("group '" + begin.group + "' also reads " + unnamed +
                                     ", which this claim does not name; nothing is leased until it does"));
}

/// Applies everything committed before it takes the group for missing or for another one.
asio::awaitable<Decision> create_group(const Claim& claim) {
  auto found = co_await claim.thread()->gateway().call(&ConsumerGroups::group, claim.group(), GroupDetail::settings);
  if (fits_claim(found, claim.asked.begin)) { co_return Decision{}; }
  Decision passed = co_await pass_barrier(claim.thread(), claim.asked.timeout_ms);
  if (!passed) { co_return passed; }
  found = co_await claim.thread()->gateway().call(&ConsumerGroups::group, claim.group(), GroupDetail::settings);
  if (fits_claim(found, claim.asked.begin)) { co_return Decision{}; }
  if (found && uncovered_patterns(claim.asked.begin.patterns, found->patterns).empty()) {
    if (Decision named = check_named(claim.asked.begin, found->patterns); !named) { co_return named; }
  }
  const WriteOptions options{.timeout_ms = claim.asked.timeout_ms};
  const Written created =
      co_await result_of(*claim.claimant.session, &ClientSession::write, claim.asked.begin, options);
  if (!created) { co_return std::unexpected(created.error()); }
  if (const auto* refused = std::get_if<wire::Refused>(&*created)) {
    co_return std::unexpected(failure_of(*refused, Retry::safe));
  }
  co_return Decision{};
}

/// Withdraws the want if the worker leaves while it waits.
asio::awaitable<wire::Outcome> send_want(const Claim& claim) {
  using std::chrono::milliseconds;
  const auto left = std::chrono::ceil<milliseconds>(claim.wait_until - SteadyClock::now());
  const std::size_t bytes_max = std::min(claim.asked.bytes_max, claim.claimant.room());
  const wire::Want sizes{.events_max = claim.asked.events_max,
                         .bytes_max = static_cast<std::uint32_t>(bytes_max),
                         .wait_ms = static_cast<std::uint32_t>(std::clamp(left, milliseconds(0), kWaitStep).count())};
  const auto outcome = std::make_shared<std::optional<wire::Outcome>>();
  auto done = [outcome, signal = claim.claimant.interrupted](wire::Outcome decided) {
    *outcome = std::move(decided);
    signal->notify();
  };
  const WriteOptions options{.timeout_ms = sizes.wait_ms + claim.asked.timeout_ms};
  claim.claimant.session->write_for_claim(claim.want(sizes), options, std::move(done));
  for (bool is_withdrawn = false; !*outcome;) {
    if (claim.is_abandoned() && !std::exchange(is_withdrawn, true)) { claim.write_unanswered(claim.want({})); }
    co_await claim.claimant.interrupted->wait();
  }
  co_return std::move(**outcome);
}

asio::awaitable<Claimed> read_claimed(const Claim& claim, wire::GroupChanged lease) {
  // The group may have got more topics while the want waited.
  if (Decision named = check_named(claim.asked.begin, lease.handed_out->patterns); !named) {
    claim.give_back(lease.lease);
    co_return std::unexpected(std::move(named.error()));
  }
  LeaseRead asked{.group = claim.group(), .events = *lease.handed_out, .timeout_ms = claim.asked.timeout_ms};
  for (const wire::GroupPart& part : asked.events.parts) { asked.events_max += part.count; }
  asked.events_max = std::max<std::size_t>(asked.events_max, lease.deliveries > 0 ? 1 : claim.asked.events_max);
  auto range = co_await read_lease(claim.thread(), std::move(asked));
  if (range && !claim.has_left()) {
    claim.claimant.session->traffic().events_out += range->events.size();
    Leased leased{.lease = std::move(lease), .range = *std::move(range)};
    co_return leased;
  }
  // A client with a claim id may have got this lease by now, through another connection. One that still waits
  // here has not, and an outage of the bucket must not use up the deliveries of its events.
  const bool lacks_bucket = !range && range.error().kind == FailureKind::bucket_unavailable && !claim.has_left();
  if (claim.asked.claim_id == 0 || lacks_bucket || claim.has_lost_right()) { claim.give_back(lease.lease); }
  if (!range) { co_return std::unexpected(std::move(range.error())); }
  co_return std::nullopt;
}

/// Commits a lease whose events were all removed or compacted, unless a worker must see a gap. False: it stays.
asio::awaitable<bool> skip_if_empty(const Claim& claim, const Claimed& claimed) {
  if (!claimed || !*claimed || !(*claimed)->range.events.empty() || (*claimed)->range.gap) { co_return false; }
  const wire::GroupChange commit{.group = claim.group(),
                                 .action = wire::GroupAction::commit,
                                 .to = (*claimed)->range.to,
                                 .lease = (*claimed)->lease.lease};
  const WriteOptions options{.timeout_ms = claim.asked.timeout_ms};
  const wire::Outcome outcome =
      co_await result_of(*claim.claimant.session, &ClientSession::write_for_claim, commit, options);
  co_return !std::holds_alternative<wire::Refused>(outcome);
}

asio::awaitable<Claimed> serve_claim(const Claim& claim) {
  bool has_caught_up = false;
  while (!claim.is_abandoned()) {
    wire::Outcome outcome = co_await send_want(claim);
    if (auto* const changed = std::get_if<wire::GroupChanged>(&outcome)) {
      if (changed->handed_out) {
        Claimed claimed = co_await read_claimed(claim, std::move(*changed));
        const bool is_skipped = co_await skip_if_empty(claim, claimed);
        if (is_skipped) { continue; }
        co_return claimed;
      }
      if (changed->what == wire::GroupWhat::withdrawn || SteadyClock::now() >= claim.wait_until) { break; }
      continue;
    }
    const auto* const refused = std::get_if<wire::Refused>(&outcome);
    if (refused == nullptr) { co_return std::unexpected(Failure{.detail = "the node returned an unexpected answer"}); }
    if (refused->kind == wire::RefusalKind::quota) { claim.claimant.session->report(Limit::groups, refused->detail); }
    if (refused->kind != wire::RefusalKind::no_group) { co_return std::unexpected(failure_of(*refused, Retry::safe)); }
    // A claim creates its group only when it arrives. A group that is removed while the claim waits stays removed.
    if (std::exchange(has_caught_up, true)) {
      co_return std::unexpected(claim.asked.begin.patterns.empty()
                                    ? no_group(claim.group())
                                    : not_found("group '" + claim.group() + "' was removed while this claim waited"));
    }
    Decision passed = co_await pass_barrier(claim.thread(), claim.asked.timeout_ms);
    if (!passed) { co_return std::unexpected(std::move(passed.error())); }
  }
  co_return std::nullopt;
}

}  // namespace

asio::awaitable<Claimed> claim_events(Claimant claimant, ClaimRequest asked) {
  ClientSession& session = *claimant.session;
  if (!session.caller() && !session.thread()->credentials().are_complete()) {
    Decision learnt = co_await learn_tokens(session.thread(), asked.timeout_ms);
    if (!learnt) { co_return std::unexpected(std::move(learnt.error())); }
  }
  if (!session.visitor().is_admitted()) { co_return std::unexpected(session.visitor().refusal()); }
  if (auto allowed = authorize(session.caller(), asked.begin); !allowed) {
    co_return std::unexpected(std::move(allowed.error()));
  }
  const std::uint64_t id = asked.claim_id != 0 ? asked.claim_id : storage::random_id();
  const auto wait_until = SteadyClock::now() + std::chrono::milliseconds(asked.wait_ms);
  const Claim claim{.claimant = std::move(claimant), .asked = std::move(asked), .id = id, .wait_until = wait_until};
  if (!claim.asked.begin.patterns.empty()) {
    Decision created = co_await create_group(claim);
    if (!created) { co_return std::unexpected(std::move(created.error())); }
  }
  Claimed claimed = co_await serve_claim(claim);
  co_return claimed;
}

}  // namespace weir::broker
