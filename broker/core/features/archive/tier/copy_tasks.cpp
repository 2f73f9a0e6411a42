#include "broker/core/features/archive/tier/copy_tasks.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/objects/pack_objects.hpp"

namespace weir::broker {
namespace {

/// An upload holds its pack in memory.
constexpr std::ptrdiff_t kCopyTasksMax = 2;
constexpr std::size_t kResponsesKept = 16;

/// A file that is evicted to another cluster's object is copied within the bucket. One that a restore has copied
/// already, which is the case if its key is younger than `stored_at`, needs nothing more.
[[nodiscard]] BucketResult<wire::PackCopy> store_copy(storage::ObjectStore& bucket, const BuiltPack& pack,
                                                      const wire::PackCopy& order, const ObjectKeys& keys,
                                                      raft::Index stored_at) {
  auto copy = measure_copy(pack.file);
  if (!copy) { return copy; }
  copy->facts = pack.facts.numbers();
  const std::string evicted_to = std::exchange(copy->key, order.key);
  copy->begun = order.begun;
  if (const auto own = keys.pack(evicted_to)) {
    if (own->begun < stored_at) { return std::unexpected(storage::Error{storage::Errc::evicted, "it is evicted"}); }
    copy->key = evicted_to;
    copy->begun = own->begun;
    return copy;
  }
  auto stored = evicted_to.empty() ? upload_pack(bucket, pack.file, order.key) : bucket.copy(evicted_to, order.key);
  return stored ? copy : std::unexpected(std::move(stored.error()));
}

}  // namespace

void CopyTasks::receive(raft::NodeId leader, const wire::CopyMessage& order) {
  if (const auto known = std::ranges::find(responses_, order.order, &wire::CopyMessage::order);
      known != responses_.end()) {
    send_(leader, *known);
  } else if (std::string why = begin(leader, order); !why.empty()) {
    send_(leader, {.step = wire::CopyStep::unable, .order = order.order, .copy = order.copy, .why = std::move(why)});
  } else {
    responses_.push_back({.step = wire::CopyStep::working, .order = order.order, .copy = order.copy});
  }
}

std::string CopyTasks::begin(raft::NodeId leader, const wire::CopyMessage& order) {
  if (disk_.bucket() == nullptr) { return "it has no bucket"; }
  if (link_.health().is_down()) { return link_.health().trouble(); }
  if (std::ranges::count(responses_, wire::CopyStep::working, &wire::CopyMessage::step) >= kCopyTasksMax) {
    return "it is busy";
  }
  const BuiltPack* const pack = state_.shelf()->packs.find(order.copy.pack);
  const bool verifies = order.step == wire::CopyStep::verify;
  // A member that cannot read the inputs of a merge has nothing to compare with, and depends on this copy.
  if (pack == nullptr && !(verifies && packer_.lacks_input(order.copy.pack))) { return "it has not built the pack"; }
  auto done =
      scope_.guard([this, leader, order](const BucketResult<wire::PackCopy>& copy) { finish(leader, order, copy); });
  if (verifies) {
    if (pack != nullptr && pack->facts != PackFacts::of(order.copy)) { return "its own pack has other content"; }
    const auto verify = [copy = order.copy](storage::ObjectStore& bucket) {
      auto verified = verify_copy(bucket, copy);
      return verified ? BucketResult<wire::PackCopy>(copy) : std::unexpected(std::move(verified.error()));
    };
    in_lane(disk_, Lane::transfers, verify, std::move(done));
    return {};
  }
  if (link_.is_read_only()) { return "its bucket is read-only"; }
  const StoredPack* const stored = state_.packs().stored().find(order.copy.pack);
  in_lane(
      disk_, Lane::transfers,
      [pack = *pack, copy = order.copy, keys = link_.keys(),
       stored_at = stored == nullptr ? raft::Index{} : stored->stored_at](storage::ObjectStore& bucket) {
        return store_copy(bucket, pack, copy, keys, stored_at);
      },
      std::move(done));
  return {};
}

void CopyTasks::finish(raft::NodeId leader, const wire::CopyMessage& order, const BucketResult<wire::PackCopy>& copy) {
  wire::CopyMessage& response = *std::ranges::find(responses_, order.order, &wire::CopyMessage::order);
  if (copy) {
    response.step = wire::CopyStep::done;
    response.copy = *copy;
    uploaded_bytes_ += order.step == wire::CopyStep::upload && copy->key == order.copy.key ? copy->bytes : 0;
  } else {
    const bool is_bad = order.step == wire::CopyStep::verify && copy.error().code == storage::Errc::bad_object;
    response.step = is_bad ? wire::CopyStep::bad : wire::CopyStep::unable;
    response.why = copy.error().text;
  }
  send_(leader, response);
  if (responses_.size() > kResponsesKept) {
    responses_.erase(std::ranges::find_if(
        responses_, [](const wire::CopyMessage& each) { return each.step != wire::CopyStep::working; }));
  }
}

}  // namespace weir::broker
