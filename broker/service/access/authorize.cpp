#include "broker/service/access/authorize.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <variant>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/service/access/self_publish.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

using wire::Verb;

/// True for admins and, while there are no tokens, for anybody: nothing else needs to be looked at.
bool may_do_everything(const Caller& caller) {
  return allows(caller, Verb::admin, {});
}

std::unexpected<Failure> not_allowed(const Caller& caller, const std::string& rights) {
  std::string detail = "the token '" + caller->name + "' does not allow " + rights;
  const std::string verb = rights.substr(0, rights.find(':'));
  const auto withheld =
      std::ranges::find_if(caller->withheld, [&verb](const WithheldRight& one) { return one.right.starts_with(verb); });
  if (withheld != caller->withheld.end()) { detail += "; " + withheld->right + " was withheld: " + withheld->why; }
  return std::unexpected(forbidden(std::move(detail)).with(kTokenErrorFact, "insufficient_scope"));
}

Decision authorize_partitions(const Caller& caller, Verb verb, const wire::KafkaChange& change) {
  for (const wire::KafkaOffset& each : change.offsets) {
    if (auto decision = authorize(caller, verb, each.partition); !decision) { return decision; }
  }
  return {};
}

Decision authorize_offsets(const Caller& caller, const wire::KafkaChange& change) {
  if (auto decision = authorize_partitions(caller, Verb::subscribe, change); !decision) { return decision; }
  return authorize(caller, Verb::group, change.name);
}

Decision authorize_transaction(const Caller& caller, const wire::KafkaChange& change) {
  if (auto decision = authorize(caller, Verb::transaction, change.transactor.id); !decision) { return decision; }
  return change.action == wire::KafkaAction::stage_offsets ? authorize_offsets(caller, change)
                                                           : authorize_partitions(caller, Verb::publish, change);
}

/// A copy overrides the ids of its topics, as their removal would.
Decision authorize_copy(const Caller& caller, const wire::PublishView& request, wire::CopyTerms terms) {
  Decision decision = terms.passes_quotas ? authorize(caller, Verb::admin, {}) : Decision{};
  for (const std::string_view topic : request.topics()) {
    if (decision) { decision = authorize(caller, Verb::topic, values::whole_topic(topic)); }
  }
  return decision;
}

/// A kind of write without a line here does not compile.
struct WriteRights {
  const Caller& caller;

  Decision operator()(const wire::PublishView& events) const { return authorize(caller, events); }
  Decision operator()(const wire::IdClaim& claim) const {
    return publishes_as_self(caller, claim.topic) ? authorize_as_self(*caller, claim)
                                                  : authorize(caller, Verb::publish, claim.topic);
  }
  Decision operator()(const wire::TopicChange& change) const { return authorize(caller, Verb::topic, change.topic); }
  Decision operator()(const wire::GroupChange& change) const { return authorize(caller, change); }
  Decision operator()(const wire::TokenChange& change) const {
    return authorize(caller, change.is_revocation() ? Verb::revoke : Verb::admin, {});
  }
  Decision operator()(const wire::KafkaChange& change) const { return authorize(caller, change); }
};

}  // namespace

Decision authorize(const Caller& caller, Verb verb, std::string_view what) {
  if (allows(caller, verb, what)) { return {}; }
  return not_allowed(caller, to_string({.verb = verb, .pattern = std::string(what)}));
}

Decision authorize_publisher(const Caller& caller, std::string_view topic) {
  return publishes_as_self(caller, topic) ? Decision{} : authorize(caller, Verb::publish, topic);
}

Decision authorize_topic(const Caller& caller, std::string_view topic) {
  for (const Verb verb : {Verb::publish, Verb::subscribe, Verb::topic}) {
    if (allows(caller, verb, topic)) { return {}; }
  }
  const std::string name(topic);
  return not_allowed(caller, "pub:" + name + ", sub:" + name + " or topic:" + name);
}

Decision authorize(const Caller& caller, const wire::GroupChange& change) {
  for (const std::string& pattern : change.patterns) {
    if (auto decision = authorize(caller, Verb::subscribe, pattern); !decision) { return decision; }
  }
  if (change.dead_letters && !change.dead_letters->topic.empty()) {
    if (auto decision = authorize(caller, Verb::publish, change.dead_letters->topic); !decision) { return decision; }
  }
  return authorize(caller, Verb::group, change.group);
}

Decision authorize(const Caller& caller, const wire::PublishView& request) {
  if (may_do_everything(caller)) { return {}; }
  Decision for_events;
  const auto is_allowed = [&](std::string_view topic) {
    const auto group = replayed_group(topic);
    for_events = group ? authorize(caller, Verb::group, *group) : authorize_publisher(caller, topic);
    return for_events.has_value();
  };
  if (!all_destinations(request, is_allowed)) { return for_events; }
  for (const std::uint32_t ordinal : self_events(caller, request)) {
    if (auto decision = authorize_as_self(*caller, request.event(ordinal)); !decision) { return decision; }
  }
  for (std::uint32_t number = 0; number < request.request_count(); ++number) {
    const wire::RequestView part = request.request(number);
    if (auto decision = part.copy ? authorize_copy(caller, request, *part.copy) : Decision{}; !decision) {
      return decision;
    }
    for (const wire::Expectation& expected : part.expectations) {
      if (std::ranges::contains(std::array{kIncarnationName, kLastRemovalName, kPartitionName}, expected.topic)) {
        continue;
      }
      if (auto decision = authorize_publisher(caller, expected.topic); !decision) { return decision; }
    }
    for (const wire::GroupPosition& commit : part.commits) {
      if (auto decision = authorize(caller, Verb::group, commit.group); !decision) { return decision; }
    }
  }
  return {};
}

std::map<std::uint32_t, Failure> forbidden_events(const Caller& caller, const wire::PublishView& events) {
  std::map<std::uint32_t, Failure> refused;
  if (authorize(caller, events)) { return refused; }
  for (std::uint32_t ordinal = 0; ordinal < events.event_count(); ++ordinal) {
    const std::string_view topic = destination(events, ordinal);
    Decision allowed = publishes_as_self(caller, topic) ? authorize_as_self(*caller, events.event(ordinal))
                                                        : authorize(caller, Verb::publish, topic);
    if (!allowed) { refused.emplace(ordinal, std::move(allowed.error())); }
  }
  return refused;
}

Decision authorize(const Caller& caller, const wire::KafkaChange& change) {
  if (may_do_everything(caller)) { return {}; }
  if (change.action == wire::KafkaAction::rebalance) { return authorize(caller, Verb::admin, {}); }
  if (change.action == wire::KafkaAction::new_producer) {
    const auto& grants = caller->grants;
    const bool publishes = std::ranges::find(grants, Verb::publish, &wire::Grant::verb) != grants.end();
    return publishes ? Decision{} : not_allowed(caller, "pub: for any topic");
  }
  if (change.action == wire::KafkaAction::open_topic) { return authorize(caller, Verb::publish, change.name); }
  if (change.action == wire::KafkaAction::keep_name) { return authorize_topic(caller, change.name); }
  if (change.is_of_transaction()) { return authorize_transaction(caller, change); }
  return change.is_of_group() ? authorize_offsets(caller, change) : authorize(caller, Verb::topic, change.name);
}

Decision authorize_write(const Caller& caller, const WriteRequest& request) {
  return std::visit(WriteRights{caller}, request);
}

}  // namespace weir::broker
