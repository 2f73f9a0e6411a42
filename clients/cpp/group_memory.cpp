#include "clients/cpp/group_memory.hpp"

#include <unistd.h>

#include <utility>

#include "clients/cpp/http.hpp"

namespace weir::client {
namespace {

/// A cluster has no more.
constexpr std::size_t kRememberedGroupsMax = 1024;

}  // namespace

bool GroupMemory::has_joined(std::string_view group, const Shape& shape) const {
  const auto found = groups_.find(group);
  if (found == groups_.end()) { return false; }
  const Shape& known = found->second.shape;
  return known.patterns == shape.patterns && (shape.order == Order::none || shape.order == known.order) &&
         (shape.lanes == 0 || shape.lanes == known.lanes);
}

void GroupMemory::note_joined(std::string_view group, Shape shape) {
  entry(group).shape = std::move(shape);
}

void GroupMemory::note_order(std::string_view group, Order order, std::uint64_t lanes) {
  Shape& shape = entry(group).shape;
  shape.order = order;
  shape.lanes = lanes;
}

void GroupMemory::forget(std::string_view group) {
  groups_.erase(std::string(group));
}

std::string GroupMemory::claim_id(std::string_view group) {
  std::string& id = entry(group).claim_id;
  if (id.empty()) { id = random_id(); }
  return id + '-' + std::to_string(::getpid());
}

void GroupMemory::note_leased(std::string_view group) {
  entry(group).claim_id.clear();
}

GroupMemory::Group& GroupMemory::entry(std::string_view group) {
  if (const auto found = groups_.find(group); found != groups_.end()) { return found->second; }
  if (groups_.size() >= kRememberedGroupsMax) { groups_.erase(groups_.begin()); }
  return groups_[std::string(group)];
}

}  // namespace weir::client
