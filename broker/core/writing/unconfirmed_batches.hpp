// The batches of idempotent producers that one connection has brought, and that are not known to be stored: they are in
// flight, or were refused and have not been retried yet (docs/design/kafka.md#order). The connection owns it.
// An object belongs to one thread at a time. Deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "wire/kafka.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class UnconfirmedBatches {
 public:
  struct Ticket {
    std::uint64_t key = 0;  ///< a hash of producer id and partition
    std::uint16_t epoch = 0;
    std::uint32_t sequence = 0;
    bool follows = false;  ///< wire::ProducerBatch::follows
  };

  /// Call it for each batch, in the order of arrival, and later one of the next two with its ticket.
  [[nodiscard]] Ticket arrived(const wire::ProducerBatch& batch, std::string_view partition);
  /// The batch never left this node.
  void refused(const Ticket& ticket);
  /// True: it was refused because it follows a batch that is missing. Its client must then get an error that it simply
  /// retries. At OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka sends all batches again in a new epoch, also those whose
  /// outcome it does not know, and they would be stored twice.
  [[nodiscard]] bool answered(const Ticket& ticket, const wire::Outcome& outcome);

  /// Counts pairs of producer and partition.
  [[nodiscard]] std::size_t size() const { return rows_.size(); }

 private:
  struct Batch {
    std::uint32_t sequence = 0;
    bool is_refused = false;
  };
  struct Row {
    std::uint16_t epoch = 0;
    std::vector<Batch> batches;  ///< by rising sequence number; never empty
  };

  /// Forgets the batch, and those before it.
  void settle(const Ticket& ticket);

  std::map<std::uint64_t, Row> rows_;
};

}  // namespace weir::broker
