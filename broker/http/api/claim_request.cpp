#include "broker/http/api/claim_request.hpp"

#include <algorithm>
#include <utility>

#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "values/checksum.hpp"
#include "values/quantity.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {
namespace {

/// Enough for a host's name, a process and a UUID.
constexpr std::size_t kClaimIdBytesMax = 128;

[[nodiscard]] std::optional<std::string_view> claim_text(const ClaimTexts& texts, std::string_view name) {
  const auto found = texts.find(name);
  return found == texts.end() ? std::nullopt : std::optional<std::string_view>(found->second);
}

/// The log has 63 bits of an id's hash. It is compared only with those of the leases that the group holds.
[[nodiscard]] std::uint64_t claim_id_of(std::string_view text) {
  return xxh3(text) | 1U;
}

/// `max` and `lease`: the names under which the request has those two.
std::expected<void, Failure> take_claim(ClaimQuery& claim, const ClaimTexts& texts, const std::string& max,
                                        const std::string& lease, const HttpLimits& limits) {
  if (const auto text = claim_text(texts, max)) {
    const auto count = parse_unsigned(*text);
    if (!count || *count == 0 || *count > wire::kClaimEventsMax) {
      return refuse(max + " must be a whole number from 1 to " + std::to_string(wire::kClaimEventsMax));
    }
    claim.events_max = static_cast<std::uint32_t>(*count);
  }
  claim.bytes_max = kPullBytesDefault;
  if (const auto bytes = claim_text(texts, "max_bytes")) {
    const auto count = parse_unsigned(*bytes);
    if (!count) { return refuse("max_bytes must be a whole number"); }
    claim.bytes_max = static_cast<std::size_t>(std::clamp<std::uint64_t>(*count, 1, kPullBytesMax));
  }
  const auto data = claim_text(texts, "data");
  if (data && *data != "base64") { return refuse("data= can only be base64"); }
  if (data) { claim.data = DataForm::base64; }
  if (const auto id = claim_text(texts, "claim_id")) {
    if (id->empty() || id->size() > kClaimIdBytesMax) {
      return refuse(values::over_limit("claim_id must have 1 to " + std::to_string(kClaimIdBytesMax) + " bytes"));
    }
    claim.claim_id = claim_id_of(*id);
  }
  if (const auto text = claim_text(texts, lease)) {
    const auto ms = parse_lease_time(*text, lease);
    if (!ms) { return std::unexpected(ms.error()); }
    claim.lease_ms = *ms;
  }
  const auto timeout = parse_timeout(claim_text(texts, "timeout"), limits.publish_timeout_ms);
  if (!timeout) { return std::unexpected(timeout.error()); }
  claim.timeout_ms = *timeout;
  return {};
}

std::expected<void, Failure> take_creation(wire::GroupChange& begin, const ClaimTexts& texts, const Lineage& lineage,
                                           std::uint64_t now_ms) {
  if (const auto from = claim_text(texts, "from")) {
    if (auto taken = take_start(begin, *from, lineage, now_ms); !taken) { return taken; }
  }
  const auto order = claim_text(texts, "order");
  const auto lanes = claim_text(texts, "lanes");
  if (!order && !lanes) { return {}; }
  if (begin.patterns.empty()) { return refuse("order and lanes go with topic, which creates the group"); }
  auto parsed = order_of(order.value_or(""), lanes);
  if (!parsed) { return std::unexpected(std::move(parsed.error())); }
  begin.order = *parsed;
  return {};
}

std::expected<std::optional<Offset>, Failure> letter_offset(const Query& query, const std::string& name) {
  const auto text = query.get(name);
  const auto number = text ? parse_unsigned(*text) : std::nullopt;
  if (text && !number) {
    return refuse(name + " must be an offset of the dead-letter topic, not " + values::quoted(*text));
  }
  return number ? std::optional(Offset{*number}) : std::nullopt;
}

}  // namespace

ClaimTexts claim_texts(const Query& query) {
  ClaimTexts texts;
  for (const Query::Parameter& parameter : query.parameters()) { texts[parameter.name] = parameter.value; }
  return texts;
}

std::expected<ClaimQuery, Failure> claim_of(std::string group, const std::vector<std::string>& topics,
                                            const ClaimTexts& texts, const Lineage& lineage, const HttpLimits& limits,
                                            std::uint64_t now_ms) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  ClaimQuery claim;
  claim.begin = {.group = std::move(group), .action = wire::GroupAction::create};
  for (const std::string& topic : topics) {
    if (auto taken = take_pattern(claim.begin.patterns, topic); !taken) { return std::unexpected(taken.error()); }
  }
  auto taken = take_creation(claim.begin, texts, lineage, now_ms);
  if (taken) { taken = take_claim(claim, texts, "max", "lease", limits); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  if (const auto wait = claim_text(texts, "wait")) {
    const auto ms = values::parse_span_ms(*wait);
    if (!ms) {
      return refuse("wait must be a duration with its unit, such as 500ms or 20s, not " + values::quoted(*wait));
    }
    claim.wait_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(*ms, kWaitMsMax));
  }
  return claim;
}

std::expected<ClaimQuery, Failure> parse_claim(const Request& request, std::string group, const Lineage& lineage,
                                               const HttpLimits& limits, std::uint64_t now_ms) {
  const auto query = Query::parse(
      request.query,
      {"topic", "from", "order", "lanes", "max", "max_bytes", "lease", "wait", "timeout", "data", "claim_id"},
      {"topic"});
  if (!query) { return refuse(query.error()); }
  std::vector<std::string> topics;
  for (const Query::Parameter& parameter : query->parameters()) {
    if (parameter.name == "topic") { topics.push_back(parameter.value); }
  }
  return claim_of(std::move(group), topics, claim_texts(*query), lineage, limits, now_ms);
}

std::expected<std::optional<ClaimQuery>, Failure> next_of(const std::vector<wire::GroupChange>& commits,
                                                          const ClaimTexts& texts, const HttpLimits& limits) {
  if (!texts.contains("next")) {
    for (const std::string name : {"next_lease", "claim_id", "max_bytes", "data"}) {
      if (texts.contains(name)) { return refuse(name + " goes with next, the number of events to claim"); }
    }
    return std::nullopt;
  }
  if (commits.size() != 1) { return refuse("next goes with exactly one commit, whose group it claims from"); }
  const wire::GroupChange& commit = commits.front();
  ClaimQuery claim;
  claim.begin = {.group = commit.group, .action = wire::GroupAction::create};
  // The commit can be repeated, so its claim must be too.
  if (commit.lease != 0) { claim.claim_id = xxh3(format_lease(commit.lease), commit.to.value) | 1U; }
  if (auto taken = take_claim(claim, texts, "next", "next_lease", limits); !taken) {
    return std::unexpected(std::move(taken.error()));
  }
  return claim;
}

std::expected<ReplayRequest, Failure> parse_replay(const Request& request, std::string group,
                                                   const HttpLimits& limits) {
  if (auto checked = check_group(group); !checked) { return refuse(std::move(checked.error())); }
  const auto query =
      Query::parse(request.query, {"from", "until", "topic", "key", "reason", "dry_run", "timeout", "partition"});
  if (!query) { return refuse(query.error()); }
  const auto from = letter_offset(*query, "from");
  const auto until = letter_offset(*query, "until");
  if (!from || !until) { return std::unexpected(from ? until.error() : from.error()); }
  const auto is_dry_run = values::parse_bool(query->get("dry_run").value_or("false"));
  if (!is_dry_run) { return refuse("dry_run must be " + is_dry_run.error()); }
  const auto timeout = parse_timeout(query->get("timeout"), limits.publish_timeout_ms);
  if (!timeout) { return std::unexpected(timeout.error()); }
  ReplayRequest replay{.group = std::move(group),
                       .from = from->value_or(Offset{}),
                       .until = *until,
                       .reason = std::string(query->get_text("reason").value_or("")),
                       .is_dry_run = *is_dry_run,
                       .timeout_ms = *timeout};
  if (const auto text = query->get("partition")) {
    const auto partition = parse_partition(*text);
    if (!partition) { return refuse(partition.error()); }
    replay.partition = *partition;
  }
  if (const auto key = query->get_text("key")) { replay.key = *key; }
  if (const auto topic = query->get("topic")) {
    auto pattern = Pattern::parse(*topic);
    if (!pattern) { return refuse(std::move(pattern.error())); }
    replay.topic = *std::move(pattern);
  }
  return replay;
}

}  // namespace weir::broker::http
