// The response to one Produce request, while its batches are being stored. Runs on the connection's net thread.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "broker/kafka/apis/call.hpp"
#include "broker/kafka/protocol/record_messages.hpp"

namespace weir::broker::kafka {

struct BatchTicket {
  UnconfirmedBatches::Ticket order;
  std::optional<ObservedStamps::Ticket> stamp = {};  ///< in a transaction
  std::int64_t records = 0;                          ///< likewise
};
/// One for each batch of a request. Empty unless its producer is idempotent.
using Tickets = std::vector<std::optional<BatchTicket>>;

/// Batches are numbered like their places. Each gets one call of refuse() or written(); the last one responds.
class Producing {
 public:
  Producing(Call call, const ProduceRequest& request, const std::vector<Place>& places, Tickets tickets);

  /// The batch never left this node.
  void refuse(std::size_t number, Refusal refusal);
  void written(std::size_t number, const wire::PublishView& batch, const Written& written);

 private:
  void report(std::size_t number, Refusal refusal);
  /// For clients whose version of the response has no text.
  void log_invalid(std::size_t number, const Refusal& refusal);
  void one_is_done();
  void respond();

  Call call_;
  Connection::Slot slot_;
  bool is_answered_;
  ProduceResponse response_;
  std::vector<ProduceResponse::Partition*> results_;
  Tickets tickets_;
  std::size_t open_;
  std::size_t record_errors_left_ = kRecordErrorsMax;
  SteadyClock::time_point began_ = SteadyClock::now();
};

}  // namespace weir::broker::kafka
