// A client gives a request up by closing its connection, and goes on with a newer one. So what then still arrives on
// the older one, for the same purpose, may be late. Thread-safe; one for the port.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <mutex>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "values/checksum.hpp"

namespace weir::broker::kafka {

class NewestConnections {
 public:
  /// Records that the connection serves this purpose. False: a newer one has done so.
  [[nodiscard]] bool take(std::initializer_list<std::string_view> purpose, std::uint64_t connection) {
    std::uint64_t key = 0;
    for (const std::string_view part : purpose) { key = xxh3(part, key + 1); }
    const std::scoped_lock lock(mutex_);
    if (newest_.size() == kPurposesMax) { older_ = std::exchange(newest_, {}); }
    const auto before = older_.find(key);
    std::uint64_t& newest = newest_.try_emplace(key, before == older_.end() ? 0 : before->second).first->second;
    newest = std::max(newest, connection);
    return newest == connection;
  }

 private:
  /// Two generations take about 8 MiB. A purpose is forgotten if it goes unused for a whole one.
  static constexpr std::size_t kPurposesMax = 100'000;

  std::mutex mutex_;
  std::unordered_map<std::uint64_t, std::uint64_t> newest_;
  std::unordered_map<std::uint64_t, std::uint64_t> older_;
};

}  // namespace weir::broker::kafka
