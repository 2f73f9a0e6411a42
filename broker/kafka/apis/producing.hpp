// The response to one Produce request, while its batches are being stored. Runs on the connection's net thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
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

/// Batches are numbered as they are added. Each gets one call of refuse() or written(). After those and finish(), the
/// response is given.
class Producing {
 public:
  Producing(Call call, std::int16_t acks);

  /// The batches of the request, or its next ones. Returns the number of the first.
  [[nodiscard]] std::size_t add(const Topics<ProduceRequest::Partition>& topics, const Tickets& tickets);
  /// No batch follows.
  void finish() { one_is_done(); }
  /// The same for a request that cannot be read to its end. It gets no response.
  void abandon();
  /// A batch has found no leader in time. Later ones would wait as long.
  [[nodiscard]] bool is_cut_off() const { return is_cut_off_; }
  [[nodiscard]] bool exceeds_budget() const { return call_.connection->exceeds_budget(slot_); }

  /// The batch never left this node.
  void refuse(std::size_t number, Refusal refusal);
  void written(std::size_t number, const wire::PublishView& batch, const Written& written);

 private:
  struct Batch {
    std::uint32_t topic = 0;  ///< where its result is in the response
    std::uint32_t partition = 0;
    std::optional<BatchTicket> ticket = {};
  };

  [[nodiscard]] ProduceResponse::Partition& result_of_batch(std::size_t number);
  void report(std::size_t number, Refusal refusal);
  /// For clients that get no response, or one without a text.
  void log_untold(std::size_t number, const Refusal& refusal);
  void one_is_done();
  void respond();

  Call call_;
  Connection::Slot slot_;
  bool is_answered_;
  ProduceResponse response_;
  std::deque<Batch> batches_;
  std::size_t open_ = 1;  ///< batches, and the request until it is finished
  bool is_cut_off_ = false;
  std::size_t record_errors_left_ = kRecordErrorsMax;
  SteadyClock::time_point began_ = SteadyClock::now();
};

/// Reads the batches of a request, or of a part of one, and writes them. If `skipped` is an error, they get that
/// instead, and need only their heads. Until `deadline`, a batch waits for its client's quota rather than being
/// refused.
Served store_batches(Call call, ProduceRequest request, std::shared_ptr<Producing> producing, Refusal skipped,
                     SteadyClock::time_point deadline);

}  // namespace weir::broker::kafka
