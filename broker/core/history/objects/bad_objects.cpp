#include "broker/core/history/objects/bad_objects.hpp"

#include <ranges>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kBadPacksListed = 16;
constexpr std::uint64_t kJustFailedUs = 500'000;

}  // namespace

BucketResult<void> check_object_of(storage::ObjectStore& bucket, const BuiltPack& pack,
                                   const std::optional<wire::PackCopy>& stored) {
  if (stored) { return verify_copy(bucket, *stored); }
  auto copy = measure_copy(pack.file);
  if (!copy) { return std::unexpected(std::move(copy.error())); }
  copy->facts = pack.facts.numbers();
  return copy->key.empty() ? BucketResult<void>() : verify_copy(bucket, *copy);
}

void BadObjects::suspect(std::uint64_t pack, const std::string& key, const std::string& why) {
  Suspect& known = suspects_[pack];
  if (known.key != key) {
    known = {.key = key};
    life_.notice("pack " + std::to_string(pack) + " could not be read from the bucket: " + why);
  }
  known.failed_us = clock_.steady_us();
}

std::vector<wire::CopyMessage> BadObjects::poll() {
  if (!is_checking_ && !suspects_.empty() && !health_.is_down()) {
    auto next = suspects_.upper_bound(looked_at_);
    if (next == suspects_.end()) { next = suspects_.begin(); }
    looked_at_ = next->first;
    // States in the bucket may need a recorded copy before this node has built its pack.
    if (state_.shelf()->packs.find(next->first) == nullptr && !recorded_copy(next->first, next->second.key)) {
      suspects_.erase(next);
    } else if (next->second.checks.is_over(clock_.steady_us()) && next->second.retries.is_over(clock_.steady_us())) {
      check(next->first, next->second.key);
    }
  }
  return std::exchange(found_, {});
}

std::optional<wire::PackCopy> BadObjects::recorded_copy(std::uint64_t pack, const std::string& key) const {
  const StoredPack* const stored = state_.packs().stored().find(pack);
  return stored != nullptr && stored->copy.key == key ? std::optional(stored->copy) : std::nullopt;
}

void BadObjects::check(std::uint64_t pack, const std::string& key) {
  const BuiltPack* const built = state_.shelf()->packs.find(pack);
  is_checking_ = true;
  in_lane(
      disk_, Lane::transfers,
      [own = built == nullptr ? BuiltPack() : *built, copy = recorded_copy(pack, key)](storage::ObjectStore& bucket) {
        return check_object_of(bucket, own, copy);
      },
      scope_.guard([this, pack, key](const BucketResult<void>& result) { checked(pack, key, result); }));
}

void BadObjects::checked(std::uint64_t pack, const std::string& key, const BucketResult<void>& result) {
  is_checking_ = false;
  const auto known = suspects_.find(pack);
  if (known == suspects_.end() || known->second.key != key) { return; }
  // An outage clears no suspicion: the pack must not be evicted meanwhile.
  if (!result && result.error().code == storage::Errc::bucket_down) {
    return known->second.retries.fail(clock_.steady_us());
  }
  const std::string name = "pack " + std::to_string(pack);
  if (result || result.error().code != storage::Errc::bad_object) {
    // If it is bad after all, the next reader finds that out.
    if (result) { life_.notice(name + " can be read from the bucket again"); }
    suspects_.erase(known);
    return;
  }
  if (known->second.checks.failures() == 0) {
    life_.notice(name + " has no good copy in the bucket; a member that has all of it will store another: " +
                 result.error().text);
  }
  known->second.checks.fail(clock_.steady_us());
  found_.push_back({.step = wire::CopyStep::bad, .copy = {.pack = pack, .key = key}, .why = result.error().text});
}

std::set<std::uint64_t> BadObjects::suspected() const {
  const auto numbers = std::views::keys(suspects_);
  return {numbers.begin(), numbers.end()};
}

bool BadObjects::is_bad(std::uint64_t pack, const std::string& key) const {
  const auto known = suspects_.find(pack);
  return known != suspects_.end() && known->second.key == key && known->second.checks.failures() > 0;
}

bool BadObjects::has_just_failed(std::uint64_t pack, const std::string& key) const {
  return is_bad(pack, key) && clock_.steady_us() < suspects_.at(pack).failed_us + kJustFailedUs;
}

std::vector<std::uint64_t> BadObjects::packs() const {
  std::vector<std::uint64_t> bad;
  for (auto each = suspects_.begin(); each != suspects_.end() && bad.size() < kBadPacksListed; ++each) {
    if (each->second.checks.failures() > 0) { bad.push_back(each->first); }
  }
  return bad;
}

}  // namespace weir::broker
