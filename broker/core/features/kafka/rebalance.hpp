// The members of one Kafka group, as its coordinator sees them: who has joined, who still sends heartbeats, and how far
// the rebalance is (docs/design/kafka.md#groups). Does no I/O: it collects Effects, which its owner carries out.
// Only a tick, a store and a change of the phase visit all members. Runs on the core strand. Deterministic.
//
//   empty, stable ──a join, a leave, an expired session──> preparing ──all have joined, or time is up──> completing
//   completing ──the leader's assignments are stored──> stable;  preparing ──nobody is left──> empty
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/features/kafka/group_members.hpp"
#include "broker/core/features/kafka/kafka_info.hpp"

namespace weir::broker {

/// Kafka's default limits are 6 seconds and 30 minutes. An election here takes less than a second.
inline constexpr std::uint32_t kSessionMsMin = 1000;
inline constexpr std::uint32_t kSessionMsMax = 30 * 60 * 1000;
/// The longest that a join or a sync waits.
inline constexpr std::uint32_t kRebalanceMsMax = 24 * 60 * 60 * 1000;
/// The first join of an empty group waits this long, so that consumers that start together need one rebalance.
inline constexpr std::uint64_t kFirstJoinPauseMs = 500;
/// For the members of one group without their assignments, and as much again for those.
inline constexpr std::size_t kGroupMemberBytesMax = std::size_t{4} << 20U;

class Rebalance {
 public:
  struct Effects {
    std::vector<std::pair<ConsumerDone, ConsumerReply>> replies;
    /// To be written to the log. Report the outcome to stored(), with `store_number`.
    std::optional<wire::KafkaGeneration> store;
    std::uint64_t store_number = 0;
  };

  /// Begins where the last finished rebalance has left the group. Each member gets a whole session from now.
  Rebalance(const wire::KafkaGeneration& stored, std::uint64_t now_ms);

  /// `new_id` is given to a member that joins without one. Behind their last `-`, later ids sort behind earlier ones.
  void take(ConsumerCall call, const std::string& new_id, ConsumerDone done, std::uint64_t now_ms);
  void stored(std::uint64_t store_number, ConsumerError error, std::uint64_t now_ms);
  /// Nothing happens before wake_ms().
  void tick(std::uint64_t now_ms);
  /// Answers everybody who waits.
  void abandon(ConsumerError error);
  [[nodiscard]] Effects take_effects() { return std::exchange(effects_, {}); }

  [[nodiscard]] KafkaPhase phase() const { return phase_; }
  [[nodiscard]] std::uint64_t wake_ms() const { return wake_ms_; }
  /// The log knows all that this object does.
  [[nodiscard]] bool is_over() const { return phase_ == KafkaPhase::empty && !is_unstored_ && invited_.empty(); }
  [[nodiscard]] std::size_t bytes() const;

 private:
  using Member = GroupMembers::Member;

  void join(ConsumerCall call, const std::string& new_id, ConsumerDone done);
  [[nodiscard]] ConsumerError check_join(const ConsumerCall& call, const Member* known) const;
  void rejoin(Member& member, wire::KafkaMember as, ConsumerDone done);
  /// A static member comes back without its id.
  void replace(Member& member, wire::KafkaMember as, ConsumerDone done);
  void await_join(Member& member, ConsumerDone done);
  void sync(Member& member, std::vector<wire::NamedBytes> assignments, ConsumerDone done);
  [[nodiscard]] ConsumerError leave(const wire::KafkaMember& who);
  /// The member with these ids, or why there is none.
  [[nodiscard]] std::expected<Member*, ConsumerError> identify(const wire::KafkaMember& who);

  void prepare();
  void complete_if_ready();
  void complete();
  void store();
  void remove(Member& member);
  /// Removes the members for which `goes` is true. If there were any, a rebalance begins.
  template <class Goes>
  void expel(Goes goes);

  [[nodiscard]] std::uint64_t rebalance_deadline() const;
  [[nodiscard]] std::string choose_protocol() const;
  [[nodiscard]] ConsumerReply reply_to(const Member& member) const;
  [[nodiscard]] ConsumerReply joined(const Member& member) const;
  /// Both do nothing if nobody waits.
  void answer(Member& member, ConsumerDone Member::* waiting, ConsumerReply reply);
  void fail(Member& member, ConsumerError error);

  KafkaPhase phase_;
  wire::KafkaGeneration generation_;  ///< without members
  GroupMembers members_;
  std::size_t joined_count_ = 0;                  ///< the members with a Member::join
  std::map<std::string, std::uint64_t> invited_;  ///< ids that were given out, and until when they may join
  std::uint64_t now_ms_;
  std::uint64_t wake_ms_ = 0;
  std::uint64_t not_before_ms_ = 0;  ///< while preparing
  std::uint64_t deadline_ms_ = 0;    ///< while preparing or completing
  std::uint64_t last_store_ = 0;
  bool is_storing_ = false;         ///< the outcome of last_store_ still matters
  bool is_store_outdated_ = false;  ///< while storing: a static member has returned since that began
  bool is_unstored_ = false;        ///< the group is empty, and the log does not say so yet
  Effects effects_;
};

}  // namespace weir::broker
