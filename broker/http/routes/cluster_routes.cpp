// What a node reports of itself and its cluster (docs/api/cluster.md).
#include <algorithm>
#include <utility>

#include "broker/core/features/admin/admin.hpp"
#include "broker/http/api/answers.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/member_call.hpp"
#include "broker/http/routes/member_figures.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/runtime/clock.hpp"
#include "broker/service/metrics/scrape.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

constexpr auto kWithMembers = in::flag("all", "Ask the other members for their own figures.").otherwise(false);
constexpr auto kLogFrom = in::number("from", {}, "1", "A log index. Without it: the last entries.").otherwise(0);
constexpr auto kLogLimit =
    in::number<std::uint32_t>("limit", {1, 1000}, "10", "The most entries.").with(kCapped).otherwise(50);

Answer cluster_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  const Counters counters = co_await thread->gateway().counters();
  std::string own = cluster_json(status, counters);
  if (!request->inputs[kWithMembers]) { co_return json_response(std::move(own)); }
  const std::vector<std::string> others = co_await ask_members(thread, status, credentials_of(*request));
  co_return json_response(with_member_figures(own, others));
}

Answer raft_log_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const raft::Index from{request->inputs[kLogFrom]};
  const auto outline = co_await thread->gateway().call(&Admin::log_outline, from, request->inputs[kLogLimit]);
  if (!outline) { co_return to_response(failure_of(outline.error())); }
  const auto status = co_await thread->status();
  co_return json_response(raft_log_json(*status, *outline));
}

void add_node_warnings(std::vector<std::string>& warnings, const NodeWarnings& node) {
  for (const std::string& peer : node.plain_peers) {
    warnings.push_back("the connection with " + peer + " is not encrypted, and proves nothing");
  }
  if (node.clock.jump_ms != 0) { warnings.push_back(jump_warning(node.clock)); }
  if (node.clock.log_ahead_ms != 0) { warnings.push_back(log_ahead_warning(node.clock)); }
  if (node.is_erasure_late_for_backup) { warnings.emplace_back(kErasureLateForBackup); }
  for (const std::uint64_t pack : node.damaged_packs) {
    warnings.push_back("pack " + std::to_string(pack) +
                       " is damaged, and no member has sent a copy: reads, delayed events and transactions that need "
                       "it wait; restore its file, or see weir give-up");
  }
  warnings.insert(warnings.end(), node.other_clusters.begin(), node.other_clusters.end());
  warnings.insert(warnings.end(), node.settings.begin(), node.settings.end());
  warnings.insert(warnings.end(), node.durability.begin(), node.durability.end());
}

/// Publishing and local reads go on, so these do not make a node unready.
void add_bucket_warnings(std::vector<std::string>& warnings, const BucketStatus& bucket) {
  if (bucket.is_down) {
    warnings.push_back("the bucket is down, so evicted events cannot be read: " + bucket.trouble);
  } else if (!bucket.trouble.empty()) {
    warnings.push_back("a request to the bucket has failed: " + bucket.trouble);
  }
  for (const std::uint64_t pack : bucket.bad_packs) {
    warnings.push_back("the bucket's object of pack " + std::to_string(pack) + " is missing or wrong");
  }
}

Answer ready_route(std::shared_ptr<Connection> connection, SharedRequest /*request*/, std::string /*name*/) {
  const auto& thread = connection->thread_ptr();
  const NodeStatus status = co_await thread->gateway().call(&Node::status);
  if (!connection->visitor().is_admitted()) { co_return bare_ready_response(status); }
  std::vector<std::string> warnings = thread->server().config.warnings;
  std::string end = end_notice(thread->metrics().certificate_end_s, machine_clock_ms() / 1000);
  if (!end.empty()) { warnings.push_back(std::move(end)); }
  end = end_notice(thread->metrics().member_certificate_end_s, machine_clock_ms() / 1000, kMembersCertificate);
  if (!end.empty()) { warnings.push_back(std::move(end)); }
  if (const std::string& keys = thread->credentials().jwt().key_server_warning; !keys.empty()) {
    warnings.push_back(keys);
  }
  const auto& bucket_warning = thread->server().config.bucket_warning;
  if (std::string key = bucket_warning ? bucket_warning() : ""; !key.empty()) { warnings.push_back(std::move(key)); }
  add_node_warnings(warnings, status.warnings);
  add_bucket_warnings(warnings, status.bucket);
  co_return ready_response(status, warnings);
}

Answer metrics_route(std::shared_ptr<Connection> connection, SharedRequest /*request*/, std::string /*name*/) {
  ServiceState& service = connection->thread().server();
  Surroundings shell{service.config.data, service.config.flush_times, service.budget.held(),
                     service.config.log == nullptr ? 0 : service.config.log->lost_lines(), service.config.core_times};
  const std::string of_service = co_await scrape_metrics(&service.gateway, &service.metrics, std::move(shell));
  co_return Response{
      .content_type = "text/plain; version=0.0.4; charset=utf-8",
      .body = of_service + limit_metrics(*service.config.limit_log) + connection->http().metrics().text()};
}

Answer health_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string /*name*/) {
  co_return Response{.content_type = "text/plain; charset=utf-8", .body = "ok\n"};
}

}  // namespace

constexpr Operation kClusterOperation{
    .handle = cluster_route,
    .inputs = {kWithMembers},
    .description = R"json({
  "summary": "Show the cluster as this node sees it",
  "responses": {"200": {"description": "Roles, terms and indexes.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Cluster"}}}}}
})json",
};

constexpr Operation kRaftLogOperation{
    .handle = raft_log_route,
    .inputs = {kLogFrom, kLogLimit},
    .description = R"json({
  "summary": "Show entries of this node's Raft log, without payloads",
  "responses": {"200": {"description": "Outlines of log entries.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/RaftLog"}}}}}
})json",
};

constexpr Operation kHealthzOperation{
    .handle = health_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Is the process alive?",
  "responses": {"200": {"description": "Yes.", "content": {"text/plain": {"schema": {"type": "string"}}}}}
})json",
};

constexpr Operation kReadyzOperation{
    .handle = ready_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Can this node serve clients?",
  "description": "Without a token, the response has the same status and no details.",
  "responses": {"200": {"description": "Yes.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Ready"}}}}}
})json",
};

constexpr Operation kMetricsOperation{
    .handle = metrics_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "Metrics for Prometheus",
  "responses": {"200": {"description": "The text format.", "content": {"text/plain": {"schema": {"type": "string"}}}}}
})json",
};

}  // namespace weir::broker::http
