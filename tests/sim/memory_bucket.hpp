// A bucket in memory, as one process sees it, for simulations and tests of the core. Several may share their objects.
// Deterministic: faults happen only on request. One thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/bucket/object_store.hpp"
#include "values/checksum.hpp"

namespace weir::sim {

/// By key.
using Objects = std::map<std::string, std::string>;

enum class BucketCall : std::uint8_t { put = 1, get = 2, size_of = 3, remove = 4, copy = 5, list = 6 };

struct BucketRequest {
  BucketCall call = BucketCall::get;
  std::string key;           ///< of a list, the prefix; of a copy, the target
  std::uint64_t offset = 0;  ///< of a get
  std::uint64_t bytes = 0;   ///< of a get or a put
};

/// A fault that does not fit a call is ignored.
enum class BucketFault : std::uint8_t {
  none = 0,
  fails = 1,           ///< without an effect
  fails_after = 2,     ///< the effect happens, and the response is lost
  flips_bit = 3,       ///< in what is returned or stored
  other_object = 4,    ///< a get returns bytes of the first object that has another size
  stores_nothing = 5,  ///< although the put succeeds
  missing = 6,         ///< the object is not found
  short_page = 7,      ///< of a single key
  no_bucket = 8,       ///< the server says that the bucket does not exist
};

class MemoryBucket final : public storage::ObjectStore {
 public:
  template <class Value>
  using Result = std::expected<Value, storage::Error>;

  explicit MemoryBucket(std::shared_ptr<Objects> objects = std::make_shared<Objects>())
      : objects_(std::move(objects)) {}

  [[nodiscard]] Objects& objects() { return *objects_; }
  /// The process dies after so many more calls: later ones do not reach the bucket.
  void die_after(std::size_t calls) { calls_left_ = calls; }

  [[nodiscard]] Result<void> put(const std::string& key, std::string_view bytes) override {
    const BucketFault fault = begin({.call = BucketCall::put, .key = key, .bytes = bytes.size()});
    if (fault != BucketFault::fails && fault != BucketFault::stores_nothing && fault != BucketFault::no_bucket) {
      (*objects_)[key] = flipped_if(fault, std::string(bytes), kStoredFlip);
    }
    return end(fault);
  }
  [[nodiscard]] Result<std::string> get(const std::string& key, std::uint64_t offset, std::uint64_t size) override {
    const BucketFault fault = begin({.call = BucketCall::get, .key = key, .offset = offset, .bytes = size});
    const auto object = find(key, fault);
    if (!object) { return std::unexpected(object.error()); }
    if (offset + size > object->size()) { return bad(key, "is too short"); }
    const std::string_view source = fault == BucketFault::other_object ? other_than(*object) : *object;
    std::string bytes(source.substr(std::min(offset, source.size()), size));
    bytes.resize(size);
    return flipped_if(fault, std::move(bytes), kReturnedFlip);
  }
  [[nodiscard]] Result<std::uint64_t> size_of(const std::string& key) override {
    const auto object = find(key, begin({.call = BucketCall::size_of, .key = key}));
    return object ? Result<std::uint64_t>(object->size()) : std::unexpected(object.error());
  }
  [[nodiscard]] Result<void> remove(const std::string& key) override {
    const BucketFault fault = begin({.call = BucketCall::remove, .key = key});
    if (fault != BucketFault::fails && fault != BucketFault::no_bucket) { objects_->erase(key); }
    return end(fault);
  }
  [[nodiscard]] Result<void> copy(const std::string& from, const std::string& to) override {
    const auto object = find(from, begin({.call = BucketCall::copy, .key = to}));
    if (!object) { return std::unexpected(object.error()); }
    (*objects_)[to] = *object;
    return {};
  }
  [[nodiscard]] Result<storage::ObjectPage> list(const std::string& prefix, const std::string& after) override {
    const BucketFault fault = begin({.call = BucketCall::list, .key = prefix});
    if (const auto ended = end(fault); !ended) { return std::unexpected(ended.error()); }
    storage::ObjectPage page;
    for (auto next = objects_->lower_bound(prefix); next != objects_->end() && next->first.starts_with(prefix);
         ++next) {
      if (after.empty() || is_listed_before(after, next->first)) {
        page.objects.push_back({.key = next->first, .bytes = next->second.size()});
      }
    }
    if (lists_backwards || shuffle != 0) {
      std::ranges::sort(page.objects, std::bind_front(&MemoryBucket::is_listed_before, this),
                        &storage::ObjectInfo::key);
    }
    const std::size_t keys_max = fault == BucketFault::short_page ? 1 : page_keys;
    page.has_more = page.objects.size() > keys_max;
    page.objects.resize(std::min(page.objects.size(), keys_max));
    return page;
  }

  bool lists_backwards = false;
  std::uint64_t shuffle = 0;  ///< any other number stands for another order of all keys
  std::size_t page_keys = 1'000;
  /// Called before each request has its effect.
  std::function<BucketFault(const BucketRequest&)> on_request = [](const BucketRequest&) { return BucketFault::none; };

 private:
  [[nodiscard]] bool is_listed_before(std::string_view one, std::string_view other) const {
    if (shuffle != 0) { return std::pair(xxh3(one, shuffle), one) < std::pair(xxh3(other, shuffle), other); }
    return lists_backwards ? one > other : one < other;
  }
  [[nodiscard]] BucketFault begin(const BucketRequest& request) {
    if (calls_left_ == std::size_t{0}) { return BucketFault::fails; }
    if (calls_left_) { --*calls_left_; }
    return on_request(request);
  }
  [[nodiscard]] static Result<void> end(BucketFault fault) {
    if (fault == BucketFault::no_bucket) {
      return std::unexpected(
          storage::Error{storage::Errc::bucket_down, "the bucket does not exist", storage::Outage::no_bucket});
    }
    if (fault != BucketFault::fails && fault != BucketFault::fails_after) { return {}; }
    return std::unexpected(storage::Error{storage::Errc::bucket_down, "the bucket does not respond"});
  }
  [[nodiscard]] Result<std::string_view> find(const std::string& key, BucketFault fault) const {
    if (const auto ended = end(fault); !ended) { return std::unexpected(ended.error()); }
    const auto object = objects_->find(key);
    if (object == objects_->end() || fault == BucketFault::missing) { return bad(key, "is missing"); }
    return object->second;
  }
  [[nodiscard]] std::string_view other_than(std::string_view object) const {
    for (const auto& [key, other] : *objects_) {
      if (other.size() != object.size()) { return other; }
    }
    return {};
  }
  /// They differ, or a faulty get would return a damaged object whole, which no node could notice.
  static constexpr char kStoredFlip = 8;
  static constexpr char kReturnedFlip = 4;
  [[nodiscard]] static std::string flipped_if(BucketFault fault, std::string bytes, char bit) {
    if (fault == BucketFault::flips_bit) { bytes[bytes.size() / 3] = static_cast<char>(bytes[bytes.size() / 3] ^ bit); }
    return bytes;
  }
  [[nodiscard]] static std::unexpected<storage::Error> bad(const std::string& key, const std::string& what) {
    return std::unexpected(storage::Error{storage::Errc::bad_object, "the object " + key + " " + what});
  }

  std::shared_ptr<Objects> objects_;
  std::optional<std::size_t> calls_left_;
};

}  // namespace weir::sim
