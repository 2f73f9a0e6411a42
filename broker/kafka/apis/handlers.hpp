// One handler for each request. It checks rights, calls the service, and responds. Each runs on the connection's net
// thread, after the requests before it.
#pragma once

#include <string>

#include "broker/kafka/apis/call.hpp"
#include "broker/kafka/protocol/admin_messages.hpp"
#include "broker/kafka/protocol/connection_messages.hpp"
#include "broker/kafka/protocol/group_messages.hpp"
#include "broker/kafka/protocol/record_messages.hpp"
#include "broker/kafka/protocol/transaction_messages.hpp"

namespace weir::broker::kafka {

// --- sasl.cpp
Served serve(Call call, SaslHandshakeRequest request);
Served serve(Call call, SaslAuthenticateRequest request);
/// The frame that follows SaslHandshake 0.
Served serve_bare_token(std::shared_ptr<Connection> connection, std::string message);

// --- metadata.cpp
Served serve(Call call, MetadataRequest request);
Served serve(Call call, FindCoordinatorRequest request);
Served serve(Call call, DescribeClusterRequest request);
Served serve(Call call, DescribeLogDirsRequest request);
Served serve(Call call, DescribeAclsRequest request);

// --- produce.cpp
Served serve(Call call, InitProducerIdRequest request);
/// Ends when the batches are on their way. The response follows when they are stored.
Served serve(Call call, ProduceRequest request);

// --- produce_stream.cpp
/// The same for a request of which only the header is consumed.
Served stream_produce(Call call);

// --- fetch.cpp
Served serve(Call call, FetchRequest request);

// --- list_offsets.cpp
Served serve(Call call, ListOffsetsRequest request);

// --- members.cpp
Served serve(Call call, JoinGroupRequest request);
Served serve(Call call, SyncGroupRequest request);
Served serve(Call call, HeartbeatRequest request);
Served serve(Call call, LeaveGroupRequest request);
Served serve(Call call, ConsumerGroupHeartbeatRequest request);

// --- groups.cpp
Served serve(Call call, OffsetCommitRequest request);
Served serve(Call call, TxnOffsetCommitRequest request);
Served serve(Call call, OffsetFetchRequest request);
Served serve(Call call, OffsetDeleteRequest request);
Served serve(Call call, DescribeGroupsRequest request);
Served serve(Call call, ListGroupsRequest request);
Served serve(Call call, DeleteGroupsRequest request);

// --- transactions.cpp
/// InitProducerId with a transactional id.
Served init_transactions(Call call, InitProducerIdRequest request);
Served serve(Call call, AddPartitionsToTxnRequest request);
Served serve(Call call, AddOffsetsToTxnRequest request);
Served serve(Call call, EndTxnRequest request);

// --- transaction_list.cpp
Served serve(Call call, DescribeTransactionsRequest request);
Served serve(Call call, ListTransactionsRequest request);

// --- topics.cpp
Served serve(Call call, CreateTopicsRequest request);
Served serve(Call call, DeleteTopicsRequest request);
Served serve(Call call, CreatePartitionsRequest request);
Served serve(Call call, DeleteRecordsRequest request);
Served serve(Call call, DescribeConfigsRequest request);
Served serve(Call call, AlterConfigsRequest request);
Served serve(Call call, IncrementalAlterConfigsRequest request);

}  // namespace weir::broker::kafka
