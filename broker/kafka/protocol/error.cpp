#include "broker/kafka/protocol/error.hpp"

#include <array>

#include "broker/kafka/protocol/group_messages.hpp"
#include "broker/kafka/protocol/record_messages.hpp"
#include "broker/kafka/protocol/transaction_messages.hpp"

namespace weir::broker::kafka {
namespace {

struct OlderCode {
  Error error;
  Api api;
  std::int16_t first_version;  ///< that has `error`
  Error before;
};

/// Of an API that has the code in no version that weir offers.
constexpr std::int16_t kNotOffered = INT16_MAX;

constexpr auto kOlderCodes = std::to_array<OlderCode>({
    {Error::kafka_storage_error, ProduceRequest::kApi, 4, Error::not_leader_or_follower},
    {Error::kafka_storage_error, FetchRequest::kApi, 6, Error::not_leader_or_follower},
    {Error::offset_not_available, ListOffsetsRequest::kApi, 5, Error::leader_not_available},
    {Error::unknown_producer_id, ProduceRequest::kApi, 5, Error::out_of_order_sequence_number},
    {Error::unknown_producer_id, EndTxnRequest::kApi, 1, Error::invalid_producer_id_mapping},
    // Clients that know PRODUCER_FENCED take the older code for one that they can recover from (KIP-588).
    {Error::producer_fenced, InitProducerIdRequest::kApi, 4, Error::invalid_producer_epoch},
    {Error::producer_fenced, AddPartitionsToTxnRequest::kApi, 2, Error::invalid_producer_epoch},
    {Error::producer_fenced, AddOffsetsToTxnRequest::kApi, 2, Error::invalid_producer_epoch},
    {Error::producer_fenced, EndTxnRequest::kApi, 2, Error::invalid_producer_epoch},
    {Error::producer_fenced, TxnOffsetCommitRequest::kApi, kNotOffered, Error::invalid_producer_epoch},
    {Error::group_id_not_found, OffsetCommitRequest::kApi, kNotOffered, Error::illegal_generation},
    {Error::group_id_not_found, TxnOffsetCommitRequest::kApi, kNotOffered, Error::illegal_generation},
});

}  // namespace

Error for_version(Error error, std::int16_t api_key, std::int16_t version) {
  if (error == Error::none) { return error; }
  for (const OlderCode& row : kOlderCodes) {
    if (row.error == error && row.api.key == api_key && version < row.first_version) { return row.before; }
  }
  return error;
}

}  // namespace weir::broker::kafka
