#include "tests/sim/bucket_losses.hpp"

namespace weir::sim {

void BucketLosses::lose(const std::string& prefix) {
  ++count_;
  for (auto next = objects_->lower_bound(prefix); next != objects_->end() && next->first.starts_with(prefix);) {
    lost_[next->first] = {.bytes = std::move(next->second), .loss = count_};
    next = objects_->erase(next);
  }
}

void BucketLosses::put_back(const std::string& key) {
  objects_->emplace(key, std::move(lost_.at(key).bytes));
  lost_.erase(key);
}

const std::string* BucketLosses::find(const std::string& key) const {
  if (const auto object = objects_->find(key); object != objects_->end()) { return &object->second; }
  const auto lost = lost_.find(key);
  return lost == lost_.end() ? nullptr : &lost->second.bytes;
}

std::shared_ptr<Objects> BucketLosses::after_only(std::uint64_t count) const {
  if (count >= count_) { return objects_; }
  auto objects = std::make_shared<Objects>(*objects_);
  for (const auto& [key, lost] : lost_) {
    if (lost.loss > count) { objects->try_emplace(key, lost.bytes); }
  }
  return objects;
}

}  // namespace weir::sim
