#include "broker/core/features/kafka/rebalance.hpp"

#include <algorithm>
#include <iterator>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

using wire::KafkaMember;

/// What an id that was given out takes in memory.
constexpr std::size_t kInvitationBytes = 384;
/// Clients offer two or three. Each is counted for each join.
constexpr std::size_t kMemberProtocolsMax = 16;
/// Between attempts to store that a group is empty.
constexpr std::uint64_t kStoreAgainMs = 1000;

[[nodiscard]] std::string_view order_of(std::string_view id) {
  return id.substr(id.rfind('-') + 1);
}

}  // namespace

std::string_view to_string(KafkaPhase phase) {
  switch (phase) {
    case KafkaPhase::preparing:
      return "PreparingRebalance";
    case KafkaPhase::completing:
      return "CompletingRebalance";
    case KafkaPhase::stable:
      return "Stable";
    case KafkaPhase::empty:
      break;
  }
  return "Empty";
}

Rebalance::Rebalance(const wire::KafkaGeneration& stored, std::uint64_t now_ms)
    : phase_(stored.members.empty() ? KafkaPhase::empty : KafkaPhase::stable), generation_(stored), now_ms_(now_ms) {
  for (KafkaMember& member : std::exchange(generation_.members, {})) {
    const std::uint64_t expires_ms = now_ms + member.session_ms;
    members_.add(std::move(member)).expires_ms = expires_ms;
  }
}

void Rebalance::take(ConsumerCall call, const std::string& new_id, ConsumerDone done, std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (call.action != ConsumerAction::heartbeat) { wake_ms_ = 0; }
  if (call.action == ConsumerAction::join) { return join(std::move(call), new_id, std::move(done)); }
  ConsumerError error = ConsumerError::none;
  if (call.action == ConsumerAction::leave) {
    error = leave(call.member);
  } else if (const auto member = identify(call.member); !member) {
    error = member.error();
  } else if (call.generation != generation_.number) {
    error = ConsumerError::old_generation;
  } else {
    (*member)->expires_ms = now_ms + (*member)->is.session_ms;
    if (phase_ == KafkaPhase::preparing) {
      error = ConsumerError::rebalancing;
    } else if (call.action == ConsumerAction::sync) {
      return sync(**member, std::move(call.assignments), std::move(done));
    }
  }
  effects_.replies.emplace_back(std::move(done), ConsumerReply{.error = error});
}

// --- joining

void Rebalance::join(ConsumerCall call, const std::string& new_id, ConsumerDone done) {
  KafkaMember& who = call.member;
  who.rebalance_ms = std::min(who.rebalance_ms, kRebalanceMsMax);
  const bool is_new = who.id.empty() || invited_.contains(who.id);
  const auto known = is_new ? members_.with_instance_id(who.instance_id) : identify(who);
  if (const ConsumerError error = known ? check_join(call, *known) : known.error(); error != ConsumerError::none) {
    effects_.replies.emplace_back(std::move(done), ConsumerReply{.error = error, .member_id = who.id});
    return;
  }
  if (who.id.empty() && who.instance_id.empty() && call.takes_id_first) {
    invited_.emplace(new_id, now_ms_ + who.session_ms);
    effects_.replies.emplace_back(std::move(done),
                                  ConsumerReply{.error = ConsumerError::id_required, .member_id = new_id});
    return;
  }
  invited_.erase(who.id);
  if (who.id.empty()) { who.id = new_id; }
  generation_.protocol_type = std::move(call.protocol_type);
  if (*known == nullptr) {
    await_join(members_.add(std::move(who)), std::move(done));
    prepare();
  } else if (is_new) {
    replace(**known, std::move(who), std::move(done));
  } else {
    rejoin(**known, std::move(who), std::move(done));
  }
  complete_if_ready();
}

ConsumerError Rebalance::check_join(const ConsumerCall& call, const Member* known) const {
  const KafkaMember& who = call.member;
  if (who.session_ms < kSessionMsMin || who.session_ms > kSessionMsMax) { return ConsumerError::invalid_timeout; }
  const auto all_others_speak = [&](const wire::NamedBytes& protocol) {
    const bool only_it_lacks = known != nullptr && !speaks(known->is, protocol.name);
    return members_.speakers(protocol.name) + (only_it_lacks ? 1U : 0U) == members_.size();
  };
  if (call.protocol_type.empty() || (!members_.empty() && call.protocol_type != generation_.protocol_type) ||
      who.protocols.size() > kMemberProtocolsMax || std::ranges::none_of(who.protocols, all_others_speak)) {
    return ConsumerError::other_protocol;
  }
  const std::size_t replaced = known == nullptr ? 0 : known->is.bytes() - known->is.assignment.size();
  const std::size_t bytes = members_.bytes() - members_.assigned_bytes() - replaced + who.bytes();
  const bool has_place =
      known != nullptr || invited_.contains(who.id) || members_.size() + invited_.size() < wire::kKafkaMembersMax;
  return has_place && bytes <= kGroupMemberBytesMax ? ConsumerError::none : ConsumerError::full;
}

/// A member that has only missed its response gets it again. The leader of a stable group joins to ask for a rebalance.
void Rebalance::rejoin(Member& member, KafkaMember as, ConsumerDone done) {
  const bool asks_for_rebalance =
      as.protocols != member.is.protocols || (phase_ == KafkaPhase::stable && as.id == generation_.leader);
  as.instance_id = member.is.instance_id;
  members_.update(member, std::move(as));
  answer(member, &Member::join, {.error = ConsumerError::rebalancing});
  await_join(member, std::move(done));
  if (asks_for_rebalance) {
    prepare();
  } else if (phase_ != KafkaPhase::preparing) {
    answer(member, &Member::join, joined(member));
  }
}

/// In a stable group it gets its partitions back without a rebalance, once the log has fenced its old id. A store has
/// all members, so those that return during one share the next.
void Rebalance::replace(Member& member, KafkaMember as, ConsumerDone done) {
  fail(member, ConsumerError::fenced_instance);
  if (generation_.leader == member.is.id) { generation_.leader = as.id; }
  const bool votes_alike =
      std::ranges::equal(as.protocols, member.is.protocols, {}, &wire::NamedBytes::name, &wire::NamedBytes::name);
  members_.update(member, std::move(as));
  await_join(member, std::move(done));
  if (phase_ != KafkaPhase::stable || (!votes_alike && choose_protocol() != generation_.protocol)) {
    prepare();
  } else if (is_storing_) {
    is_store_outdated_ = true;
  } else {
    store();
  }
}

void Rebalance::await_join(Member& member, ConsumerDone done) {
  WEIR_CHECK(member.join == nullptr && done != nullptr);
  member.join = std::move(done);
  ++joined_count_;
}

void Rebalance::prepare() {
  if (phase_ == KafkaPhase::preparing) { return; }
  for (Member& member : members_) { answer(member, &Member::sync, {.error = ConsumerError::rebalancing}); }
  not_before_ms_ = phase_ == KafkaPhase::empty ? now_ms_ + kFirstJoinPauseMs : 0;
  deadline_ms_ = std::max(not_before_ms_, rebalance_deadline());
  phase_ = KafkaPhase::preparing;
  is_storing_ = false;
  is_unstored_ = false;
}

void Rebalance::complete_if_ready() {
  const bool is_time = members_.empty() || now_ms_ >= not_before_ms_;
  if (phase_ == KafkaPhase::preparing && is_time && joined_count_ == members_.size()) { complete(); }
}

/// Static members that have not joined stay, and are assigned partitions, until their sessions end.
void Rebalance::complete() {
  const auto first = std::ranges::find_if(members_, [](const Member& member) { return member.join != nullptr; });
  if (first == members_.end() && !members_.empty()) {
    deadline_ms_ = rebalance_deadline();
    return;
  }
  generation_.number = generation_.number == INT32_MAX ? 1 : generation_.number + 1;
  generation_.protocol = choose_protocol();
  if (members_.empty()) {
    generation_.leader.clear();
    phase_ = KafkaPhase::empty;
    is_unstored_ = true;
    store();
    return;
  }
  const Member* const leader = members_.with_id(generation_.leader);
  if (leader == nullptr || leader->join == nullptr) { generation_.leader = first->is.id; }
  phase_ = KafkaPhase::completing;
  deadline_ms_ = rebalance_deadline();
  for (Member& member : members_) { answer(member, &Member::join, joined(member)); }
}

/// Each member votes for its first choice among the protocols that all of them speak.
std::string Rebalance::choose_protocol() const {
  if (members_.empty()) { return {}; }
  std::map<std::string_view, std::size_t> votes;
  for (const wire::NamedBytes& protocol : members_.begin()->is.protocols) {
    if (members_.speakers(protocol.name) == members_.size()) { votes.emplace(protocol.name, 0); }
  }
  for (const Member& member : members_) {
    const auto is_common = [&votes](const wire::NamedBytes& protocol) { return votes.contains(protocol.name); };
    const auto choice = std::ranges::find_if(member.is.protocols, is_common);
    if (choice != member.is.protocols.end()) { ++votes[choice->name]; }
  }
  const auto most = std::ranges::max_element(votes, {}, &decltype(votes)::value_type::second);
  return most == votes.end() ? std::string() : std::string(most->first);
}

// --- assignments

/// Nobody learns of an assignment before it is in the log.
void Rebalance::sync(Member& member, std::vector<wire::NamedBytes> assignments, ConsumerDone done) {
  answer(member, &Member::sync, {.error = ConsumerError::rebalancing});
  member.sync = std::move(done);
  if (phase_ == KafkaPhase::stable) { return answer(member, &Member::sync, reply_to(member)); }
  if (member.is.id != generation_.leader || is_storing_) { return; }
  std::size_t bytes = 0;
  for (const wire::NamedBytes& each : assignments) { bytes += each.bytes.size(); }
  if (bytes > kGroupMemberBytesMax) {
    fail(member, ConsumerError::full);
    return prepare();
  }
  members_.assign(std::move(assignments));
  store();
}

void Rebalance::store() {
  is_storing_ = true;
  is_store_outdated_ = false;
  effects_.store_number = ++last_store_;
  effects_.store = generation_;
  std::ranges::transform(members_, std::back_inserter(effects_.store->members), &Member::is);
}

void Rebalance::stored(std::uint64_t store_number, ConsumerError error, std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (!is_storing_ || store_number != last_store_) { return; }
  is_storing_ = false;
  wake_ms_ = 0;
  if (phase_ == KafkaPhase::empty) {
    is_unstored_ = error == ConsumerError::unavailable;
    deadline_ms_ = now_ms + kStoreAgainMs;
  } else if (error != ConsumerError::none) {
    abandon(error);
    prepare();
  } else if (is_store_outdated_) {
    store();
  } else {
    phase_ = KafkaPhase::stable;
    for (Member& member : members_) {
      if (member.join != nullptr) { answer(member, &Member::join, joined(member)); }
      answer(member, &Member::sync, reply_to(member));
    }
  }
}

// --- leaving

/// An operator may remove a static member by its instance id alone.
ConsumerError Rebalance::leave(const KafkaMember& who) {
  if (invited_.erase(who.id) > 0) { return ConsumerError::none; }
  const auto leaving = who.id.empty() ? members_.with_instance_id(who.instance_id) : identify(who);
  if (!leaving || *leaving == nullptr) { return leaving ? ConsumerError::unknown_member : leaving.error(); }
  remove(**leaving);
  prepare();
  complete_if_ready();
  return ConsumerError::none;
}

void Rebalance::remove(Member& member) {
  fail(member, ConsumerError::unknown_member);
  members_.remove(member);
}

template <class Goes>
void Rebalance::expel(Goes goes) {
  bool any_went = false;
  for (auto each = members_.begin(); each != members_.end();) {
    Member& member = *each++;
    if (!goes(member)) { continue; }
    remove(member);
    any_went = true;
  }
  if (any_went) { prepare(); }
}

void Rebalance::tick(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  const auto session_end = [](const Member& member) {
    return member.join != nullptr || member.sync != nullptr ? UINT64_MAX : member.expires_ms;
  };
  std::erase_if(invited_, [now_ms](const auto& invited) { return invited.second <= now_ms; });
  expel([&](const Member& member) { return session_end(member) <= now_ms; });
  const auto has_deadline = [this] { return !is_storing_ && phase_ != KafkaPhase::stable; };
  if (has_deadline() && now_ms >= deadline_ms_) {
    if (phase_ == KafkaPhase::preparing) {
      expel([](const Member& member) { return member.join == nullptr && member.is.instance_id.empty(); });
      complete();
    } else if (phase_ == KafkaPhase::completing) {
      expel([](const Member& member) { return member.sync == nullptr; });
    } else if (is_unstored_) {
      store();
    }
  }
  complete_if_ready();
  wake_ms_ = has_deadline() ? deadline_ms_ : UINT64_MAX;
  if (not_before_ms_ > now_ms) { wake_ms_ = std::min(wake_ms_, not_before_ms_); }
  for (const Member& member : members_) { wake_ms_ = std::min(wake_ms_, session_end(member)); }
  for (const auto& [id, until_ms] : invited_) { wake_ms_ = std::min(wake_ms_, until_ms); }
}

void Rebalance::abandon(ConsumerError error) {
  for (Member& member : members_) { fail(member, error); }
}

// --- leaves

std::expected<Rebalance::Member*, ConsumerError> Rebalance::identify(const KafkaMember& who) {
  const Member* const holder = members_.with_instance_id(who.instance_id);
  // A later id is one that an earlier leader gave out and never stored. Being fenced would end that client for nothing.
  if (holder != nullptr && holder->is.id != who.id) {
    return std::unexpected(order_of(who.id) > order_of(holder->is.id) ? ConsumerError::unknown_member
                                                                      : ConsumerError::fenced_instance);
  }
  Member* const member = members_.with_id(who.id);
  if (member == nullptr) { return std::unexpected(ConsumerError::unknown_member); }
  return member;
}

std::uint64_t Rebalance::rebalance_deadline() const {
  std::uint32_t longest_ms = kSessionMsMin;
  for (const Member& member : members_) { longest_ms = std::max(longest_ms, member.is.rebalance_ms); }
  return now_ms_ + longest_ms;
}

std::size_t Rebalance::bytes() const {
  return (invited_.size() * kInvitationBytes) + members_.bytes();
}

ConsumerReply Rebalance::reply_to(const Member& member) const {
  return {.member_id = member.is.id, .generation = generation_, .assignment = member.is.assignment};
}

ConsumerReply Rebalance::joined(const Member& member) const {
  ConsumerReply reply{
      .member_id = member.is.id, .generation = generation_, .keeps_assignments = phase_ == KafkaPhase::stable};
  if (member.is.id != generation_.leader) { return reply; }
  for (const Member& each : members_) {
    KafkaMember& listed = reply.generation.members.emplace_back(each.is.id, each.is.instance_id);
    const auto chosen = std::ranges::find(each.is.protocols, generation_.protocol, &wire::NamedBytes::name);
    listed.protocols = {chosen == each.is.protocols.end() ? wire::NamedBytes{} : *chosen};
  }
  return reply;
}

void Rebalance::answer(Member& member, ConsumerDone Member::* waiting, ConsumerReply reply) {
  if (member.*waiting == nullptr) { return; }
  if (waiting == &Member::join) { --joined_count_; }
  member.expires_ms = now_ms_ + member.is.session_ms;
  effects_.replies.emplace_back(std::exchange(member.*waiting, nullptr), std::move(reply));
}

void Rebalance::fail(Member& member, ConsumerError error) {
  answer(member, &Member::join, {.error = error, .member_id = member.is.id});
  answer(member, &Member::sync, {.error = error});
}

}  // namespace weir::broker
