#include "tests/support/core/bucket_node.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "raft/random.hpp"
#include "values/little_endian.hpp"

namespace weir::broker::test {

BucketNode::BucketNode(std::function<void(NodeConfig&)> adapt)
    : PackedNode(
          [adapt = std::move(adapt)](NodeConfig& config) {
            config.packs.cache_bytes = 1;
            config.packs.bucket = {.keep_local_ms = 0, .tail_every_ms = 1'000, .delete_after_ms = kDeleteAfterMs};
            if (adapt) { adapt(config); }
          },
          std::make_shared<sim::MemoryBucket>()) {
  heal();
  bucket->on_request = [this](const BucketRequest& request) {
    requests.push_back(request);
    cache_bytes_max = std::max(cache_bytes_max, status().cache_bytes);
    return fault_of_(request);
  };
}

void BucketNode::put(const std::string& topic, std::size_t bytes) {
  raft::Random random(++events_put_);
  std::string body;
  while (body.size() < bytes) { little_endian::append(body, random.next()); }
  body.resize(bytes);
  EXPECT_TRUE(publish({.events = {{.topic = topic, .id = std::to_string(events_put_), .body = body}}}).contains('@'));
}

void BucketNode::pass_until(const std::function<bool()>& condition) {
  for (int tick = 0; tick < 12'000 && !condition(); ++tick) { pass_ms(10); }
  EXPECT_TRUE(condition()) << testing::PrintToString(notices);
}

void BucketNode::store_all() {
  pack_all();
  pass_until([this] { return state().packs().stored().size() == shelf().packs.size(); });
}

void BucketNode::evict_all() {
  store_all();
  pass_ms(1'000);
  pass_until([this] { return status().evicted_packs == shelf().packs.size(); });
  requests.clear();
}

void BucketNode::fail(BucketFault fault, std::optional<BucketCall> call, const std::string& part_of_key) {
  fault_of_ = [=](const BucketRequest& request) {
    const bool is_meant = call.value_or(request.call) == request.call && request.key.contains(part_of_key);
    return is_meant ? fault : BucketFault::none;
  };
}

std::shared_ptr<BucketNode::Batch> BucketNode::begin_read(const std::string& pattern, Position after,
                                                          ReadLimits limits) {
  auto batch = std::make_shared<Batch>();
  ReadState from;
  from.after = after;
  node->read(test::selector_of({pattern}), from, limits, [batch](auto read) { *batch = std::move(read); });
  settle();
  return batch;
}

std::string BucketNode::key_of(std::size_t place) const {
  const StoredPack* const stored = state().packs().stored().find(shelf().packs[place].row.number);
  return stored == nullptr ? std::string() : stored->copy.key;
}

std::vector<std::string> BucketNode::keys_with(const std::string& part) const {
  std::vector<std::string> keys;
  for (const auto& [key, bytes] : bucket->objects()) {
    if (key.contains(part)) { keys.push_back(key); }
  }
  return keys;
}

std::vector<std::uint64_t> BucketNode::sizes_of(BucketCall call) const {
  std::vector<std::uint64_t> sizes;
  for (const BucketRequest& request : requests) {
    if (request.call == call && request.key.contains("/packs/")) { sizes.push_back(request.bytes); }
  }
  return sizes;
}

std::uint64_t BucketNode::downloaded_bytes() const {
  const std::vector<std::uint64_t> sizes = sizes_of(BucketCall::get);
  return std::reduce(sizes.begin(), sizes.end());
}

}  // namespace weir::broker::test
