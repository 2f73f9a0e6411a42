// What one connection's client is known to have observed of its transactions, so that apply can refuse a late request
// of an earlier one (docs/design/kafka.md#late-requests). The connection owns it. An object belongs to one
// thread at a time. Deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "broker/core/features/kafka/stamp_clock.hpp"
#include "wire/kafka.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class ObservedStamps {
 public:
  struct Ticket {
    std::uint64_t producer = 0;  ///< a hash of its id and epoch
    std::uint64_t request = 0;   ///< a hash that its retries share
    wire::Stamp observed = 0;    ///< what the request carries into the log
  };

  /// What the node's clock showed. All is 0 for a request that its client may have given up.
  struct Arrival {
    wire::Stamp connection = 0;
    StampClock::Reading request;
  };

  /// Call one of them for each request in the order of arrival, but not for init_transactions and cancel_transaction.
  [[nodiscard]] Ticket arrived(const wire::KafkaChange& change, const Arrival& arrival);
  [[nodiscard]] Ticket arrived(const wire::ProducerBatch& batch, std::string_view partition, const Arrival& arrival);
  /// Call it before the client gets its response.
  void answered(const Ticket& ticket, const wire::Outcome& outcome);

 private:
  using Stamps = std::map<std::uint64_t, wire::Stamp>;

  [[nodiscard]] Ticket ticket_for(std::uint64_t producer, std::uint64_t request, const Arrival& arrival);
  static void raise(Stamps& stamps, std::uint64_t key, wire::Stamp stamp);

  Stamps observed_;  ///< by Ticket::producer
  Stamps writing_;   ///< by Ticket::producer: not 0 if its batches come this way
  Stamps refused_;   ///< by Ticket::request: what a retry proves
};

}  // namespace weir::broker
