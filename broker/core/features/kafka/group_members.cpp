#include "broker/core/features/kafka/group_members.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "raft/check.hpp"

namespace weir::broker {
namespace {

/// A client may name one twice.
[[nodiscard]] std::set<std::string> distinct_protocols(const wire::KafkaMember& member) {
  std::set<std::string> names;
  for (const wire::NamedBytes& protocol : member.protocols) { names.insert(protocol.name); }
  return names;
}

}  // namespace

bool speaks(const wire::KafkaMember& member, std::string_view protocol) {
  return std::ranges::find(member.protocols, protocol, &wire::NamedBytes::name) != member.protocols.end();
}

std::size_t GroupMembers::speakers(std::string_view protocol) const {
  const auto counted = speakers_.find(protocol);
  return counted == speakers_.end() ? 0 : counted->second;
}

GroupMembers::Member& GroupMembers::add(wire::KafkaMember is) {
  const auto member = members_.insert(members_.end(), Member{.is = std::move(is)});
  index(member);
  return *member;
}

void GroupMembers::update(Member& member, wire::KafkaMember as) {
  const auto place = unindex(member);
  as.assignment = std::move(member.is.assignment);
  member.is = std::move(as);
  index(place);
}

void GroupMembers::assign(std::vector<wire::NamedBytes> assignments) {
  for (Member& member : members_) { member.is.assignment = std::string(); }
  for (wire::NamedBytes& each : assignments) {
    if (Member* const member = with_id(each.name)) { member->is.assignment = std::move(each.bytes); }
  }
  bytes_ -= std::exchange(assigned_bytes_, 0);
  for (const Member& member : members_) { assigned_bytes_ += member.is.assignment.size(); }
  bytes_ += assigned_bytes_;
}

void GroupMembers::remove(const Member& member) {
  members_.erase(unindex(member));
}

GroupMembers::Member* GroupMembers::look_up(const Index& index, std::string_view key) {
  const auto found = index.find(key);
  return found == index.end() ? nullptr : &*found->second;
}

void GroupMembers::index(List::iterator member) {
  const wire::KafkaMember& is = member->is;
  const bool is_new = by_id_.emplace(is.id, member).second;
  WEIR_CHECK(is_new);
  if (!is.instance_id.empty()) { by_instance_id_.emplace(is.instance_id, member); }
  for (const std::string& protocol : distinct_protocols(is)) { ++speakers_[protocol]; }
  bytes_ += is.bytes();
  assigned_bytes_ += is.assignment.size();
}

GroupMembers::List::iterator GroupMembers::unindex(const Member& member) {
  const wire::KafkaMember& is = member.is;
  const auto place = by_id_.at(is.id);
  by_id_.erase(is.id);
  by_instance_id_.erase(is.instance_id);
  for (const std::string& protocol : distinct_protocols(is)) {
    if (--speakers_.at(protocol) == 0) { speakers_.erase(protocol); }
  }
  bytes_ -= is.bytes();
  assigned_bytes_ -= is.assignment.size();
  return place;
}

}  // namespace weir::broker
