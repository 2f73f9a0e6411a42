#include "broker/service/access/self_publish.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "values/event_marks.hpp"
#include "values/principal.hpp"
#include "values/secret.hpp"
#include "values/stored_header.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

/// Kafka's consumers and the receivers of pushes would take these for the source.
constexpr std::array<std::string_view, 3> kSourceHeaderNames = {"ce-source", "ce_source", "weir-source"};

std::unexpected<Failure> beyond_self(const Identity& self, const std::string& rule) {
  return std::unexpected(
      forbidden("the token '" + self.name + "' may publish here only as itself (pub-self), so " + rule)
          .with(kTokenErrorFact, "insufficient_scope"));
}

std::unexpected<Failure> foreign_source(const Identity& self) {
  return beyond_self(self, "the source must be '" + self.own_source + "' or be left out");
}

std::string own_key_rule(const Identity& self) {
  return "the key must be '" + self.own_source + "' or begin with '" + self.own_source + "/'";
}

bool is_own_key(std::string_view key, std::string_view source) {
  return key.starts_with(source) && (key.size() == source.size() || key[source.size()] == '/');
}

bool names_source(const wire::Header& header) {
  return std::ranges::count(kSourceHeaderNames, values::lower(values::read_header_name(header.name).name)) > 0;
}

/// A digest, because source and key together may be longer than a key can be. A source has no slash.
std::string scoped_batch_key(const std::string& source, std::string_view key) {
  return key.empty() ? std::string{} : "self:" + values::to_text(values::sha256(source + '/' + std::string(key)));
}

}  // namespace

std::string own_source_of(const Identity& identity) {
  if (std::ranges::count(identity.grants, wire::Verb::publish_self, &wire::Grant::verb) == 0) { return {}; }
  return identity.is_signed ? identity.name : std::string(values::kTokenPrefix) + identity.name;
}

bool publishes_as_self(const Caller& caller, std::string_view topic) {
  return has_own_source(caller) && !is_internal(topic) && !allows(caller, wire::Verb::publish, topic) &&
         allows(caller, wire::Verb::publish_self, topic);
}

std::vector<std::uint32_t> self_events(const Caller& caller, const wire::PublishView& request) {
  if (!has_own_source(caller)) { return {}; }
  std::vector<std::uint32_t> ordinals;
  std::map<std::string_view, bool> is_self;  // by topic, as a token may have hundreds of rights
  for (std::uint32_t ordinal = 0; ordinal < request.event_count(); ++ordinal) {
    const auto [topic, is_new] = is_self.try_emplace(destination(request, ordinal));
    if (is_new) { topic->second = publishes_as_self(caller, topic->first); }
    if (topic->second) { ordinals.push_back(ordinal); }
  }
  return ordinals;
}

std::expected<wire::PublishView, Failure> with_own_source(const Caller& caller, const wire::PublishView& request) {
  const std::vector<std::uint32_t> own = self_events(caller, request);
  if (own.empty()) { return request; }
  if (request.has_producers()) { return beyond_self(*caller, "it cannot use Kafka's protocol"); }
  if (request.has_copies()) { return beyond_self(*caller, "it cannot store copies"); }
  if (request.request_count() != 1 || request.has_takes()) { return refuse("this is not one request of a client"); }
  wire::PublishBuilder builder;
  for (std::uint32_t ordinal = 0; ordinal < request.event_count(); ++ordinal) {
    wire::EventView event = request.event(ordinal);
    if (event.source.empty() && std::ranges::binary_search(own, ordinal)) { event.source = caller->own_source; }
    builder.add(event);
    if (request.is_placed(ordinal)) { builder.place(); }
  }
  const wire::RequestView whole = request.request(0);
  for (const wire::Expectation& expected : whole.expectations) { builder.expect(expected.topic, expected.next); }
  for (const wire::GroupPosition& commit : whole.commits) { builder.commit(commit); }
  builder.set_request_id(scoped_batch_key(caller->own_source, whole.request_id));
  auto bytes = builder.finish();
  if (!bytes) { return std::unexpected(too_large(std::move(bytes.error().text))); }
  return wire::PublishView::verify(*std::move(bytes)).value();
}

Decision authorize_as_self(const Identity& self, const wire::EventView& event) {
  if (event.source != self.own_source) { return foreign_source(self); }
  // A tombstone without a key would delete what others have published without one.
  const bool needs_own_key = !event.key.empty() || wire::is_tombstone(event.content_type, event.body);
  if (needs_own_key && !is_own_key(event.key, self.own_source)) { return beyond_self(self, own_key_rule(self)); }
  for (const wire::Header& header : event.headers) {
    if (header.name == values::kLastMark) { return beyond_self(self, "it cannot close the topic with last"); }
    if (names_source(header) && header.value != self.own_source) { return foreign_source(self); }
  }
  return {};
}

Decision authorize_as_self(const Identity& self, const wire::IdClaim& claim) {
  const bool cancels = claim.action == wire::ClaimAction::release && claim.owner.empty();
  if (!cancels) { return beyond_self(self, "it cannot claim or release ids"); }
  if (claim.source != self.own_source) { return foreign_source(self); }
  return {};
}

Failure own_key_required(const Identity& self, std::string_view topic) {
  return beyond_self(self, own_key_rule(self) + ": topic '" + std::string(topic) + "' is compacted and requires one")
      .error();
}

}  // namespace weir::broker
