#include "broker/http/api/expectation.hpp"

#include <string>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/api/entity_tag.hpp"
#include "broker/http/api/publish_inputs.hpp"

namespace weir::broker::http {
namespace {

Failure other_life(std::string_view tag) {
  return {
      .kind = FailureKind::expectation_failed,
      .detail = "the tag " + std::string(tag) + " belongs to another epoch of this log; HEAD returns the current tag",
      .facts = {{"next", {}}}};
}

}  // namespace

/// If-Match succeeds if any of its tags matches (RFC 9110 §13.1.1). Tags of another epoch never match.
ParsedEnd end_of_tags(std::string_view tags, std::string_view epoch) {
  std::optional<EntityTag> own;
  for (std::string_view rest = tags; !rest.empty();) {
    const auto comma = rest.find(',');
    const auto tag = parse_etag(trim(rest.substr(0, comma)));
    rest.remove_prefix(comma == std::string_view::npos ? rest.size() : comma + 1);
    if (!tag || (own && tag->epoch == epoch && tag != own)) {
      return std::unexpected(bad_request("If-Match must be one ETag as HEAD returns it, with its quotes"));
    }
    if (tag->epoch == epoch) { own = tag; }
  }
  if (!own) { return std::unexpected(other_life(tags)); }
  // A topic that does not exist yet has such a tag.
  if (own->next == Offset{} && own->incarnation == raft::Index{}) { return wire::ExpectedEnd{.next = Offset{}}; }
  return wire::ExpectedEnd{.next = own->next, .incarnation = own->incarnation};
}

ParsedEnd parse_expectation(const Request& request, const Inputs& given, std::string_view epoch) {
  const auto header = request.field("weir-expect");
  const bool expects = header || given.has(in::kExpected);
  const auto match = request.list("if-match");
  const auto none_match = request.list("if-none-match");
  if (expects + match.has_value() + none_match.has_value() > 1) {
    return std::unexpected(bad_request("use only one of expect, If-Match and If-None-Match"));
  }
  if (expects) {
    const auto next = given[in::kExpected].or_else([header] { return parse_unsigned(*header); });
    if (!next) { return invalid_value("expect", "an offset: a whole number below 2^53"); }
    return wire::ExpectedEnd{.next = Offset{*next}};
  }
  if (none_match) {
    if (*none_match != "*") { return std::unexpected(bad_request("the only supported If-None-Match is *")); }
    return wire::ExpectedEnd{.next = Offset{0}};
  }
  if (!match) { return std::nullopt; }
  return end_of_tags(*match, epoch);
}

void expect_end(wire::PublishBuilder& builder, std::string_view topic, std::optional<std::uint16_t> partition,
                const wire::ExpectedEnd& end) {
  expect_next(builder, topic, partition, end.next);
  if (end.incarnation) { builder.expect(kIncarnationName, Offset{end.incarnation->value}); }
}

}  // namespace weir::broker::http
