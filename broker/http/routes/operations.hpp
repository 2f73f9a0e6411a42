// The operations that route_table.cpp gives their paths. Values only: no thread rule.
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kAsyncapiOperation, kBackupOperation, kBatchOperation, kClusterOperation,
    kConnectionCloseOperation, kConnectionsOperation, kConsoleOperation, kDefaultsOperation, kDelayedOperation,
    kDrainEndOperation, kDrainOperation, kEventsRemoveOperation, kGiveUpOperation, kGroupClaimOperation,
    kGroupCommitOperation, kGroupNackOperation, kGroupOperation, kGroupPutOperation, kGroupRemoveOperation,
    kGroupRenewOperation, kGroupReplayOperation, kGroupWaitingOperation, kGroupsOperation, kHeadOperation,
    kHealthzOperation, kIdClaimOperation, kIdFindOperation, kIdReleaseOperation, kKeyDeleteOperation, kKeyOperation,
    kMemberAddOperation, kMemberRemoveOperation, kMetricsOperation, kOpenapiOperation, kPlaygroundOperation,
    kPreflightOperation, kPublishOperation, kPurgeOperation, kRaftLogOperation, kRaftWatchOperation, kReadOperation,
    kReadyzOperation, kRevocationLiftOperation, kRevocationPutOperation, kRevocationsOperation, kRootOperation,
    kSchemaOperation, kSessionBeginOperation, kSessionEndOperation, kSessionOperation, kStandbyOperation,
    kTokenPutOperation, kTokenRemoveOperation, kTokensOperation, kTopicChangeOperation, kTopicOperation,
    kTopicPutOperation, kTopicRemoveOperation, kTopicsOperation, kTopicsRemoveOperation, kTransactionAbortOperation,
    kTransactionOperation, kTransactionsOperation, kTransferOperation, kUsageOperation, kVerifyOperation,
    kWebsocketOperation;

}  // namespace weir::broker::http
