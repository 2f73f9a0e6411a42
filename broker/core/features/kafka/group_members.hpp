// The members of one Kafka group, in the order in which they came. A rebalance has a few requests from each member, so
// what a request asks of all members is indexed or counted here. Runs on the core strand. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/features/kafka/kafka_info.hpp"

namespace weir::broker {

[[nodiscard]] bool speaks(const wire::KafkaMember& member, std::string_view protocol);

class GroupMembers {
 public:
  /// Stays where it is until it is removed.
  struct Member {
    wire::KafkaMember is;  ///< changes only by update() and assign()
    std::uint64_t expires_ms = 0;
    ConsumerDone join = nullptr;  ///< while it waits for the response, its session does not end
    ConsumerDone sync = nullptr;
  };

  [[nodiscard]] auto begin() { return members_.begin(); }
  [[nodiscard]] auto end() { return members_.end(); }
  [[nodiscard]] auto begin() const { return members_.begin(); }
  [[nodiscard]] auto end() const { return members_.end(); }
  [[nodiscard]] std::size_t size() const { return members_.size(); }
  [[nodiscard]] bool empty() const { return members_.empty(); }

  /// Null if there is none.
  [[nodiscard]] Member* with_id(std::string_view id) { return look_up(by_id_, id); }
  [[nodiscard]] Member* with_instance_id(std::string_view id) { return look_up(by_instance_id_, id); }
  /// How many members offer this protocol.
  [[nodiscard]] std::size_t speakers(std::string_view protocol) const;
  /// The sum of KafkaMember::bytes, and the part of it that is assignments.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] std::size_t assigned_bytes() const { return assigned_bytes_; }

  /// Both require ids that no other member has.
  Member& add(wire::KafkaMember is);
  /// The member keeps its assignment.
  void update(Member& member, wire::KafkaMember as);
  /// By member id. A member that is not named gets an empty one.
  void assign(std::vector<wire::NamedBytes> assignments);
  void remove(const Member& member);

 private:
  using List = std::list<Member>;
  /// The keys point into the members.
  using Index = std::map<std::string_view, List::iterator>;

  [[nodiscard]] static Member* look_up(const Index& index, std::string_view key);
  void index(List::iterator member);
  List::iterator unindex(const Member& member);

  List members_;
  Index by_id_;
  Index by_instance_id_;                                      ///< of the static members
  std::map<std::string, std::size_t, std::less<>> speakers_;  ///< none is 0
  std::size_t bytes_ = 0;
  std::size_t assigned_bytes_ = 0;
};

}  // namespace weir::broker
