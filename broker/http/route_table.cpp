// Every route of the HTTP port: its method and path, the right that it needs, its operation, traits and conditions.
#include <array>

#include "broker/http/routes/operations.hpp"

namespace weir::broker::http {

namespace route_rows {

using enum Method;
constexpr Traits kChanges = kByLeader | kAudited;
constexpr Conditions kIfEnd = kIfMatch | kIfNoneMatch;
constexpr Conditions kOfTopics = kIfMatch | kIfExists | kDryRun;
constexpr auto kRoutes = std::to_array<Route>({
    {"publish", post, "/v1/events/{topic}", Needs::publish, &kPublishOperation, kByLeader | kStoresEvents | kReadsBody,
     kIfEnd | kExpect | kDelay | kEventFields | kMarks | kRelayed},
    {"read", get, "/v1/events/{topic}", Needs::token, &kReadOperation, kUpgrades | kReadsEvents},
    {"head", head, "/v1/events/{topic}", Needs::token, &kHeadOperation, kReadsEvents},
    {"events_remove", delete_, "/v1/events/{topic}", Needs::topic, &kEventsRemoveOperation, kChanges | kHidesFilter,
     kDryRun},
    {"read", get, "/v1/events", Needs::token, &kReadOperation, kUpgrades | kReadsEvents},
    {"head", head, "/v1/events", Needs::token, &kHeadOperation, kReadsEvents},
    {"batch", post, "/v1/batch", Needs::token, &kBatchOperation, kByLeader | kStoresEvents | kReadsBody,
     kIfEnd | kIfExists | kDelay | kEventFields | kMarks},
    {"key", get, "/v1/keys/{topic}", Needs::subscribe, &kKeyOperation, kReadsEvents},
    {"key_delete", delete_, "/v1/keys/{topic}", Needs::publish, &kKeyDeleteOperation, kByLeader | kStoresEvents,
     kIfEnd | kExpect | kEventFields | kMarks},
    {"id_find", get, "/v1/ids/{topic}", Needs::subscribe, &kIdFindOperation, kReadsState},
    {"id_claim", put, "/v1/ids/{topic}", Needs::publish, &kIdClaimOperation, kByLeader},
    {"id_release", delete_, "/v1/ids/{topic}", Needs::publish, &kIdReleaseOperation, kByLeader, kIfExists},
    {"groups", get, "/v1/groups", Needs::token, &kGroupsOperation, kWithHead | kReadsState},
    {"group_claim", post, "/v1/groups/{group}/claim", Needs::group, &kGroupClaimOperation, kByLeader | kReturnsEvents},
    {"group_commit", post, "/v1/groups/{group}/commit", Needs::group, &kGroupCommitOperation, kByLeader | kReadsBody,
     kIfExists},
    {"group_renew", post, "/v1/groups/{group}/renew", Needs::group, &kGroupRenewOperation, kByLeader | kReadsBody,
     kIfExists},
    {"group_nack", post, "/v1/groups/{group}/nack", Needs::group, &kGroupNackOperation, kByLeader | kReadsBody,
     kIfExists},
    {"group_replay", post, "/v1/groups/{group}/replay", Needs::group, &kGroupReplayOperation, kChanges,
     kIfExists | kDryRun},
    {"group_waiting", post, "/v1/groups/{group}/waiting", Needs::group, &kGroupWaitingOperation, kChanges | kReadsBody,
     kIfExists},
    {"group", get, "/v1/groups/{group}", Needs::group, &kGroupOperation, kWithHead | kReadsState},
    {"group_put", put, "/v1/groups/{group}", Needs::group, &kGroupPutOperation, kChanges | kReadsBody,
     kIfNoneMatch | kDryRun},
    {"group_remove", delete_, "/v1/groups/{group}", Needs::group, &kGroupRemoveOperation, kChanges, kIfExists},
    {"topics", get, "/v1/topics", Needs::token, &kTopicsOperation, kWithHead | kReadsState},
    {"topics_remove", delete_, "/v1/topics", Needs::token, &kTopicsRemoveOperation, kChanges, kIfExists | kDryRun},
    {"topic", get, "/v1/topics/{topic}", Needs::token, &kTopicOperation, kWithHead | kReadsState},
    {"topic_put", put, "/v1/topics/{topic}", Needs::topic, &kTopicPutOperation, kChanges | kReadsBody,
     kOfTopics | kIfNoneMatch},
    {"topic_change", patch, "/v1/topics/{topic}", Needs::topic, &kTopicChangeOperation, kChanges | kReadsBody,
     kOfTopics},
    {"topic_remove", delete_, "/v1/topics/{topic}", Needs::topic, &kTopicRemoveOperation, kChanges, kOfTopics},
    {"defaults", get, "/v1/defaults", Needs::token, &kDefaultsOperation, kWithHead | kReadsState},
    {"usage", get, "/v1/usage/{pattern}", Needs::token, &kUsageOperation, kReadsState},
    {"delayed", get, "/v1/delayed/{topic}", Needs::subscribe, &kDelayedOperation, kReadsState},
    {"standby", get, "/v1/standby/{topic}", Needs::token, &kStandbyOperation},
    {"transactions", get, "/v1/transactions", Needs::token, &kTransactionsOperation, kReadsState},
    {"transaction", get, "/v1/transaction", Needs::token, &kTransactionOperation, kReadsState},
    {"transaction_abort", delete_, "/v1/transaction", Needs::token, &kTransactionAbortOperation, kChanges, kIfExists},
    {"cluster", get, "/v1/cluster", Needs::token, &kClusterOperation, kWithHead},
    {"member_add", post, "/v1/cluster/members", Needs::admin, &kMemberAddOperation, kChanges | kReadsBody},
    {"member_remove", delete_, "/v1/cluster/members/{node}", Needs::admin, &kMemberRemoveOperation, kChanges,
     kIfExists},
    {"transfer", post, "/v1/cluster/transfer", Needs::admin, &kTransferOperation, kChanges | kReadsBody},
    {"verify", post, "/v1/cluster/verify", Needs::admin, &kVerifyOperation, kChanges},
    {"purge", post, "/v1/cluster/purge", Needs::admin, &kPurgeOperation, kChanges},
    {"give_up", post, "/v1/cluster/packs/{pack}/give-up", Needs::admin, &kGiveUpOperation, kChanges, kDryRun},
    {"drain", post, "/v1/cluster/drain", Needs::admin, &kDrainOperation, kAudited},
    {"drain_end", delete_, "/v1/cluster/drain", Needs::admin, &kDrainEndOperation, kAudited},
    {"raft_log", get, "/v1/raft/log", Needs::admin, &kRaftLogOperation, kWithHead},
    {"raft_watch", get, "/v1/raft/watch", Needs::admin, &kRaftWatchOperation, kEndless},
    {"backup", get, "/v1/backup", Needs::admin, &kBackupOperation, kAudited | kReadsState},
    {"tokens", get, "/v1/tokens", Needs::admin, &kTokensOperation, kWithHead | kReadsState},
    {"token_put", put, "/v1/tokens/{name}", Needs::admin, &kTokenPutOperation, kChanges | kReadsBody,
     kIfExists | kDryRun},
    {"token_remove", delete_, "/v1/tokens/{name}", Needs::admin, &kTokenRemoveOperation, kChanges, kIfExists},
    {"revocations", get, "/v1/revocations", Needs::revoke, &kRevocationsOperation, kReadsState},
    {"revocation_put", put, "/v1/revocations", Needs::revoke, &kRevocationPutOperation, kChanges | kReadsBody},
    {"revocation_lift", delete_, "/v1/revocations", Needs::revoke, &kRevocationLiftOperation, kChanges, kIfExists},
    {"connections", get, "/v1/connections", Needs::admin, &kConnectionsOperation},
    {"connection_close", delete_, "/v1/connections/{connection}", Needs::admin, &kConnectionCloseOperation, kAudited,
     kIfExists},
    {"session", get, "/v1/session", Needs::token, &kSessionOperation},
    {"session_begin", post, "/v1/session", Needs::nothing, &kSessionBeginOperation, kReadsBody},
    {"session_end", delete_, "/v1/session", Needs::nothing, &kSessionEndOperation},
    {"websocket", get, "/v1/ws", Needs::nothing, &kWebsocketOperation, kUpgrades},
    {"schema", get, "/v1/schema/{file}", Needs::nothing, &kSchemaOperation, kWithHead},
    {"openapi", get, "/openapi.json", Needs::nothing, &kOpenapiOperation, kWithHead},
    {"asyncapi", get, "/asyncapi.json", Needs::nothing, &kAsyncapiOperation, kWithHead},
    {"healthz", get, "/healthz", Needs::nothing, &kHealthzOperation, kWithHead | kHealthCheck},
    {"readyz", get, "/readyz", Needs::metrics, &kReadyzOperation, kWithHead | kHealthCheck | kOpenStatus},
    {"metrics", get, "/metrics", Needs::metrics, &kMetricsOperation, kWithHead},
    {"root", get, "/", Needs::nothing, &kRootOperation, kWithHead},
    {"playground", get, "/ui/playground.json", Needs::token, &kPlaygroundOperation, kWithHead},
    {"console", get, "/ui/{file}", Needs::nothing, &kConsoleOperation, kWithHead},
    {"preflight", options, "*", Needs::nothing, &kPreflightOperation},
});

}  // namespace route_rows

std::span<const Route> route_table() {
  return route_rows::kRoutes;
}

}  // namespace weir::broker::http
