// How much of a pattern's quota is used. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "wire/topic.hpp"

namespace weir::broker {

struct QuotaUsage {
  std::uint64_t bytes = 0;
  std::uint64_t topics = 0;
  friend bool operator==(const QuotaUsage&, const QuotaUsage&) = default;
};

struct UsageQuery {
  std::string pattern;
  std::string from = {};  ///< the first tenant
  std::size_t count_max = 1000;
};

struct UsagePage {
  struct Row {
    std::string tenant;  ///< empty for a quota without tenants
    QuotaUsage usage;
  };
  wire::Quota quota;
  std::vector<Row> rows = {};  ///< by name; a tenant without topics has none
  std::string next = {};       ///< `from` of the next page; empty = this is the last
  /// The quotas that replace `quota`, for the tenants of the rows and for UsageQuery::from.
  std::map<std::string, wire::Quota> own_quotas = {};
};

}  // namespace weir::broker
