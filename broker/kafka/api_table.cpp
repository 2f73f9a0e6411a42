#include "broker/kafka/api_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"

namespace weir::broker::kafka {

Served serve(Call call, ApiVersionsRequest /*request*/) {
  co_return respond_with_versions(std::move(call), Error::none);
}

namespace {

enum class Access : std::uint8_t { authenticated = 1, open = 2 };

template <class Request>
constexpr ApiRow row_of(Access access = Access::authenticated) {
  const auto start = [](Call call, Fields& body) -> std::optional<Served> {
    Request request;
    if (!body.message(request)) { return std::nullopt; }
    return kafka::serve(std::move(call), std::move(request));
  };
  return {.api = Request::kApi, .is_open = access == Access::open, .start = start};
}

constexpr std::array kApis{
    row_of<ApiVersionsRequest>(Access::open),
    row_of<SaslHandshakeRequest>(Access::open),
    row_of<SaslAuthenticateRequest>(Access::open),
    row_of<MetadataRequest>(),
    row_of<FindCoordinatorRequest>(),
    row_of<InitProducerIdRequest>(),
    row_of<ProduceRequest>(),
    row_of<FetchRequest>(),
    row_of<ListOffsetsRequest>(),
    row_of<JoinGroupRequest>(),
    row_of<SyncGroupRequest>(),
    row_of<HeartbeatRequest>(),
    row_of<LeaveGroupRequest>(),
    row_of<ConsumerGroupHeartbeatRequest>(),
    row_of<OffsetCommitRequest>(),
    row_of<OffsetFetchRequest>(),
    row_of<OffsetDeleteRequest>(),
    row_of<DescribeGroupsRequest>(),
    row_of<ListGroupsRequest>(),
    row_of<DeleteGroupsRequest>(),
    row_of<AddPartitionsToTxnRequest>(),
    row_of<AddOffsetsToTxnRequest>(),
    row_of<TxnOffsetCommitRequest>(),
    row_of<EndTxnRequest>(),
    row_of<DescribeTransactionsRequest>(),
    row_of<ListTransactionsRequest>(),
    row_of<CreateTopicsRequest>(),
    row_of<DeleteTopicsRequest>(),
    row_of<CreatePartitionsRequest>(),
    row_of<DeleteRecordsRequest>(),
    row_of<DescribeConfigsRequest>(),
    row_of<AlterConfigsRequest>(),
    row_of<IncrementalAlterConfigsRequest>(),
    row_of<DescribeClusterRequest>(),
    row_of<DescribeLogDirsRequest>(),
    row_of<DescribeAclsRequest>(),
};

}  // namespace

std::span<const ApiRow> api_table() {
  return kApis;
}

const ApiRow* find_api(std::int16_t key) {
  const auto* const row = std::ranges::find_if(kApis, [key](const ApiRow& each) { return each.api.key == key; });
  return row == kApis.end() ? nullptr : row;
}

void respond_with_versions(Call call, Error error) {
  ApiVersionsResponse response;
  response.error = error;
  for (const ApiRow& row : kApis) { response.apis.push_back({row.api}); }
  if (error != Error::none) { call.header.version = {}; }
  call.respond_to_anybody(response);
}

}  // namespace weir::broker::kafka
