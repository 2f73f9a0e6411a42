// Takes objects out of a bucket, and remembers them: checkers ask what a node may still believe to be there. One
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "tests/sim/memory_bucket.hpp"

namespace weir::sim {

class BucketLosses {
 public:
  explicit BucketLosses(std::shared_ptr<Objects> objects) : objects_(std::move(objects)) {}

  /// One loss: of all objects whose keys begin with `prefix`.
  void lose(const std::string& prefix);
  /// As an operator does from a bucket with versions. Requires is_lost(key).
  void put_back(const std::string& key);

  /// How many losses there have been.
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] bool is_lost(const std::string& key) const { return lost_.contains(key) && !objects_->contains(key); }
  /// The bytes of an object, lost or not. Null if there never was one, or a node has deleted it.
  [[nodiscard]] const std::string* find(const std::string& key) const;
  /// The bucket as if only the first `count` losses had happened. Only for reading.
  [[nodiscard]] std::shared_ptr<Objects> after_only(std::uint64_t count) const;

 private:
  struct Lost {
    std::string bytes;
    std::uint64_t loss = 0;  ///< counted from 1
  };

  std::shared_ptr<Objects> objects_;
  std::map<std::string, Lost> lost_;
  std::uint64_t count_ = 0;
};

}  // namespace weir::sim
