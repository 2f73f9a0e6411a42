// Transactions, as far as the node has applied them. `now_ms` is a log time. Runs on the core strand, within one call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/transaction_info.hpp"
#include "broker/core/state/tables/tables.hpp"

namespace weir::broker {

[[nodiscard]] std::optional<TransactionInfo> describe_transaction(const Tables& tables, std::string_view id,
                                                                  std::uint64_t now_ms);
/// The page ends once it has looked at `looks` ids.
[[nodiscard]] TransactionPage list_transactions(const Tables& tables, const TransactionQuery& query,
                                                std::uint64_t now_ms, std::size_t looks);
/// Fills in all but `ends`.
void count_transactions(const Tables& tables, std::uint64_t now_ms, TransactionCounters& counters);

}  // namespace weir::broker
