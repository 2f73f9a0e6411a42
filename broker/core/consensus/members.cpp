#include "broker/core/consensus/members.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::broker {

void Members::remember(raft::Index index, wire::ConfigEntry config) {
  by_index_[index] = std::move(config);
}

std::expected<void, std::string> Members::remember_founding(raft::Bytes data) {
  auto config = wire::decode_config(data);
  if (!config) { return std::unexpected(config.error().text); }
  founding_ = *std::move(config);
  founding_data_ = std::move(data);
  return {};
}

std::expected<void, std::string> Members::remember_from(const raft::Raft& raft, raft::Index index) {
  const auto entries = raft.tail(index, index, 1);
  if (entries.empty() || entries.front().command != raft::Command::config) { return {}; }
  auto config = wire::decode_config(entries.front().data);
  if (!config) { return std::unexpected("log entry " + std::to_string(index.value) + ": " + config.error().text); }
  remember(index, *std::move(config));
  return {};
}

std::expected<void, std::string> Members::follow(raft::Index index, raft::Index applied) {
  const auto known = by_index_.find(index);
  if (known == by_index_.end()) {
    return std::unexpected("log entry " + std::to_string(index.value) +
                           ": the configuration to fall back to is not known");
  }
  in_force_ = known->second;
  by_index_.erase(std::next(known), by_index_.end());
  while (by_index_.size() > 1 && std::next(by_index_.begin())->first <= applied) { by_index_.erase(by_index_.begin()); }
  return {};
}

const wire::Member* Members::find(raft::NodeId node) const {
  if (!in_force_) { return nullptr; }
  const auto place = std::ranges::find(in_force_->members, node, &wire::Member::node);
  return place == in_force_->members.end() ? nullptr : &*place;
}

std::string Members::name_of(raft::NodeId node) const {
  const auto* known = find(node);
  return known != nullptr ? known->name : std::string();
}

bool Members::include_self() const {
  const auto* known = find(self_.id());
  return known != nullptr && known->incarnation == self_.incarnation() && known->kind != wire::MemberKind::awaited;
}

std::string Members::epoch() const {
  return in_force_ && in_force_->cluster_id == self_.cluster_id() ? in_force_->epoch : std::string();
}

}  // namespace weir::broker
