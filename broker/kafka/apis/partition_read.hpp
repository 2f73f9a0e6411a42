// Reads one partition from an offset into record batches, for one fetch. Runs on the connection's net thread.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <string>

#include "broker/kafka/apis/call.hpp"
#include "broker/kafka/records/batch_writer.hpp"

namespace weir::broker::kafka {

/// `partition`: values::partition_name.
[[nodiscard]] Pattern pattern_of(const std::string& partition);
/// Codes that clients retry. Never REQUEST_TIMED_OUT, at which Java's `poll` throws.
[[nodiscard]] Error read_error(ReadError error);

class PartitionRead {
 public:
  /// `records` outlives this object.
  PartitionRead(Call call, std::string partition, Offset from, std::string& records);

  struct Limits {
    std::size_t bytes = 0;  ///< of `records`
    std::size_t first = 0;  ///< the same for its first record, which could otherwise never be fetched
  };
  /// Adds the records up to the offset `end`, which this node has applied, or as many as fit. May be called again.
  boost::asio::awaitable<Error> read(Offset end, Limits limits);
  /// The offset behind what it has read.
  [[nodiscard]] Offset next() const { return cursor_.next; }
  [[nodiscard]] bool has_records() const { return has_records_; }
  /// A record did not fit the last time.
  [[nodiscard]] bool is_full() const { return is_full_; }

 private:
  boost::asio::awaitable<Error> start();
  boost::asio::awaitable<Error> read_some(Offset end, Limits limits);
  [[nodiscard]] Error take(const ReadBatch& batch, Offset end, Limits limits);

  Call call_;
  std::string partition_;
  FetchCursor cursor_;  ///< without a selector until the offset is found
  std::string& records_;
  BatchWriter writer_;
  bool has_records_ = false;
  bool is_full_ = false;
};

}  // namespace weir::broker::kafka
