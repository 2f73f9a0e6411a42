// A PackedNode with a bucket in memory, which keeps a list of its requests. One thread.
#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/core/packed_node.hpp"

namespace weir::broker::test {

using sim::BucketCall;
using sim::BucketFault;
using sim::BucketRequest;

inline constexpr std::uint64_t kDeleteAfterMs = 20'000;
/// The body of an event that fills a block of a pack.
inline constexpr std::size_t kBlockBody = 250'000;

class BucketNode : public PackedNode {
 public:
  /// Evicts at once, and caches no window but the last. `adapt` has the last word on the configuration.
  explicit BucketNode(std::function<void(NodeConfig&)> adapt = nullptr);

  /// Stores an event whose body cannot be compressed, with an id.
  void put(const std::string& topic, std::size_t bytes = 100);
  /// Lets time pass, and fails the test if the condition does not become true within two minutes.
  void pass_until(const std::function<bool()>& condition);
  /// Packs all events, and waits until each pack has a copy.
  void store_all();
  /// The same, until all are evicted. Then forgets the requests.
  void evict_all();
  /// From now on, these requests have this fault.
  void fail(BucketFault fault, std::optional<BucketCall> call = {}, const std::string& part_of_key = "");
  void heal() { fail(BucketFault::none); }

  using Batch = std::optional<std::expected<ReadBatch, ReadError>>;
  /// One read, which is empty until it has its response.
  std::shared_ptr<Batch> begin_read(const std::string& pattern, Position after = {}, ReadLimits limits = {});

  [[nodiscard]] BucketStatus status() const { return node->status().bucket; }
  /// The key of the copy that the table has for the pack at this place of the shelf.
  [[nodiscard]] std::string key_of(std::size_t place) const;
  [[nodiscard]] std::vector<std::string> keys_with(const std::string& part) const;
  /// The size of each request of this kind for the object of a pack.
  [[nodiscard]] std::vector<std::uint64_t> sizes_of(BucketCall call) const;
  [[nodiscard]] std::uint64_t downloaded_bytes() const;

  std::vector<BucketRequest> requests;  ///< but those of the first start
  std::uint64_t cache_bytes_max = 0;    ///< at any of them

 private:
  std::function<BucketFault(const BucketRequest&)> fault_of_;
  std::uint64_t events_put_ = 0;
};

}  // namespace weir::broker::test
