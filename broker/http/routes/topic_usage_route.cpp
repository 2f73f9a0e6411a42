// Shows how much of a pattern's quota is used (docs/api/topics.md#quotas).
#include <utility>

#include "broker/http/api/topic_defaults.hpp"
#include "broker/http/api/topic_quota.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/consistency.hpp"
#include "broker/http/routes/operations.hpp"
#include "broker/http/routes/route_parts.hpp"
#include "broker/service/access/authorize.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

namespace {

/// A page is read in one turn of the core.
constexpr auto kUsageLimit = in::page_size(10'000);
constexpr auto kUsageFrom = in::page_start("from", "acme");
constexpr auto kTenant = in::text("tenant", "acme", "Only this tenant's row.");

struct UsageRequest {
  UsageQuery query;
  std::string tenant;  ///< empty = all
};

std::expected<UsageRequest, Failure> parse_usage(const Request& request, std::string_view name) {
  auto pattern = parse_topic_or_pattern(name);
  if (!pattern) { return std::unexpected(std::move(pattern.error())); }
  const Inputs& given = request.inputs;
  UsageRequest asked;
  asked.query.pattern = *std::move(pattern);
  asked.query.from = given[kUsageFrom].value_or("");
  asked.query.count_max = given[kUsageLimit].value_or(asked.query.count_max);
  if (const auto tenant = given[kTenant]) {
    if (given.has(kUsageFrom) || given.has(kUsageLimit)) {
      return refuse("tenant cannot be combined with from or limit");
    }
    if (tenant->contains('/') || !check_topic(*tenant)) {
      return invalid_value(kTenant.name, "one level of a topic's name", *tenant);
    }
    asked.tenant = *tenant;
    asked.query.from = *tenant;
    asked.query.count_max = 1;
  }
  return asked;
}

/// The pattern of the topics whose usage is asked for.
std::string usage_scope(const UsageRequest& asked, const wire::Quota& quota) {
  const bool is_whole = asked.tenant.empty() || quota.tenant_level == 0;
  return is_whole ? asked.query.pattern : pattern_of_tenant(asked.query.pattern, quota, asked.tenant);
}

/// Leaves the one row of this tenant, which uses nothing if it has none.
void keep_tenant(UsagePage& page, const std::string& tenant) {
  const bool has_row = !page.rows.empty() && page.rows.front().tenant == tenant;
  const UsagePage::Row row{.tenant = tenant, .usage = has_row ? page.rows.front().usage : QuotaUsage{}};
  page.rows.assign(1, row);
  page.next.clear();
}

Answer usage_route(std::shared_ptr<Connection> connection, SharedRequest request, std::string name) {
  const auto& thread = connection->thread_ptr();
  const auto asked = parse_usage(*request, name);
  if (!asked) { co_return to_response(asked.error()); }
  const auto passed = co_await confirm_read(connection, request);
  if (!passed) { co_return to_response(passed.error()); }
  auto page = co_await thread->gateway().call(&Node::usage, asked->query);
  const std::string& pattern = asked->query.pattern;
  const wire::Quota quota = page ? page->quota : quota_of(thread->senders().defaults, pattern);
  const auto allowed = authorize_topic(request->caller, usage_scope(*asked, quota));
  if (!allowed) { co_return to_response(allowed.error()); }
  if (!quota.is_set()) { co_return to_response(not_found("'" + pattern + "' has no quota; see GET /v1/defaults")); }
  if (!page) { co_return to_response(failure_of(page.error(), Retry::safe)); }
  if (quota.tenant_level == 0 && !asked->query.from.empty()) {
    co_return to_response(bad_request("the quota of '" + pattern + "' has no tenants; leave out tenant and from"));
  }
  if (quota.tenant_level == 0 || !asked->tenant.empty()) { keep_tenant(*page, asked->tenant); }
  co_return json_response(usage_json(pattern, *page) + '\n');
}

}  // namespace

constexpr Operation kUsageOperation{
    .handle = usage_route,
    .inputs = {kTenant, kUsageFrom, kUsageLimit, in::kConsistency, in::kTimeout},
    .description = R"json({
  "summary": "Show how much of a pattern's quota is used",
  "responses": {"200": {"description": "A row for each tenant, by name.", "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Usage"}}}}},
  "problems": [404]
})json",
};

}  // namespace weir::broker::http
