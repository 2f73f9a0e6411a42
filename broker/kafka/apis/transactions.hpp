// What the requests of a transactional producer share (docs/design/kafka.md#error-codes). Runs on the connection's net
// thread.
#pragma once

#include <string_view>

#include "broker/kafka/apis/call.hpp"
#include "broker/kafka/protocol/transaction_messages.hpp"

namespace weir::broker::kafka {

/// Its error is none if the id is valid, and the caller may use it.
[[nodiscard]] Refusal check_transactional_id(const Call& call, std::string_view id);
/// Writes a change of this producer's transaction, with what the connection has observed of it.
boost::asio::awaitable<Changed> change_transaction(Call call, TransactionalProducer producer, wire::KafkaChange change);

}  // namespace weir::broker::kafka
