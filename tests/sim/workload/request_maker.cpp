#include "tests/sim/workload/request_maker.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/state/query/partitioning.hpp"
#include "raft/check.hpp"

namespace weir::sim {
namespace {

constexpr std::size_t kLatest = 24;
constexpr std::size_t kBatchMax = 40;
/// One of them has no token.
constexpr std::uint64_t kPrincipals = 5;

void finish(Request& request) {
  wire::PublishBuilder builder;
  for (const auto& event : request.events) {
    const std::string name = partition_name(event.topic, event.partition.value_or(0));
    wire::EventView view;
    view.topic = name;
    view.id = event.id;
    view.key = key_for(event.body);
    view.body = event.body;
    builder.add(view);
    if (event.partition) { builder.place(); }
    request.repeatable = request.repeatable && (!event.id.empty() || !request.key.empty());
  }
  if (!request.key.empty()) { builder.set_request_id(request.key); }
  if (request.expected) { broker::expect_next(builder, request.events.front().topic, 0, *request.expected); }
  auto bytes = builder.finish();
  WEIR_CHECK(bytes.has_value());
  request.bytes = *std::move(bytes);
  if (const std::uint64_t principal = request.key.empty() ? 0 : request.number % kPrincipals) {
    request.bytes = wire::with_principal(wire::PublishView::verify(request.bytes).value(), principal);
  }
}

}  // namespace

std::string RequestMaker::topic() {
  return kTopics[dice_.below(kTopics.size())];
}

void RequestMaker::add_event(Request& request, std::string id) {
  std::string body = "r" + std::to_string(request.number) + "." + std::to_string(request.events.size());
  body.append(dice_.chance(1, 50) ? dice_.below(2'000) : dice_.below(40), '.');
  request.events.push_back({.topic = topic(), .id = std::move(id), .body = std::move(body)});
}

/// Adds an event whose id was published or claimed before, with other content. It is only stored if a claim has ended.
void RequestMaker::draw_reuse(Request& request) {
  const wire::IdClaim used = some_id();
  add_event(request, used.id);
  request.events.back().topic = used.topic;
}

wire::IdClaim RequestMaker::draw_claim() {
  if (dice_.chance(1, 3)) {
    return dice_.chance(1, 3) ? some_id() : wire::IdClaim{.topic = topic(), .source = {}, .id = fresh_id()};
  }
  constexpr std::size_t kOwners = 3;
  wire::IdClaim claim = dice_.chance(3, 4) ? job() : some_id();
  claim.owner = "w" + std::to_string(dice_.below(kOwners));
  claim.action = dice_.chance(1, 3) ? wire::ClaimAction::release : wire::ClaimAction::claim;
  const bool has_lease = claim.action == wire::ClaimAction::claim && dice_.chance(3, 4);
  claim.lease_ms = has_lease ? dice_.between(100, 8'000) : 0;
  return claim;
}

wire::IdClaim RequestMaker::job() {
  constexpr std::uint64_t kRequestsPerRound = 400;
  constexpr std::size_t kJobs = 3;
  const std::string round = std::to_string(last_number_ / kRequestsPerRound);
  return {.topic = "b", .source = {}, .id = "job-" + round + "-" + std::to_string(dice_.below(kJobs))};
}

wire::IdClaim RequestMaker::busy_claim() {
  return {.topic = "c/x/z",
          .source = {},
          .id = "busy",
          .owner = "w0",
          .action = dice_.chance(1, 2) ? wire::ClaimAction::release : wire::ClaimAction::claim};
}

void RequestMaker::draw_events(Request& request, std::size_t kind) {
  if (kind < 3) {
    draw_reuse(request);
  } else if (kind < 9) {
    add_event(request, fresh_id());
  } else if (kind < 12) {
    add_event(request, {});
  } else {
    const std::size_t count = dice_.chance(1, 3) ? 2 + dice_.below(4) : 2 + dice_.below(kBatchMax - 1);
    const bool with_ids = dice_.chance(3, 4);
    for (std::size_t i = 0; i < count; ++i) { add_event(request, with_ids ? fresh_id() : std::string()); }
    if (with_ids && dice_.chance(1, 10)) {
      draw_reuse(request);  // if that is refused, nothing of the batch may be stored
    }
    if (with_ids && dice_.chance(1, 4)) { request.events.push_back(request.events.front()); }
  }
}

void RequestMaker::choose_partitions(Request& request) {
  for (RequestEvent& event : request.events) {
    if (dice_.chance(1, 2)) { continue; }
    const std::uint32_t count = std::max(1U, model_.partition_count(event.topic));
    event.partition = static_cast<std::uint16_t>(dice_.chance(1, 60) ? count : dice_.below(count));
  }
}

void RequestMaker::draw_key(Request& request) {
  request.key = "k" + std::to_string(request.number);
  if (repeatable_.empty()) { return; }
  const Request& before = *earlier();
  if (!before.key.empty() && dice_.chance(1, 2)) {
    request.key = before.key;
    if (before.acked && request.number % 3 == 0) {
      request.is_copy = true;
      request.events = before.events;
    }
  } else if (before.acked && before.key.empty() && !before.claim && dice_.chance(1, 2)) {
    request.is_copy = true;
    if (dice_.chance(1, 2)) { request.events.clear(); }
    request.events.insert(request.events.begin(), before.events.begin(), before.events.end());
  }
}

std::shared_ptr<Request> RequestMaker::draw() {
  auto request = std::make_shared<Request>();
  request->number = ++last_number_;
  request->repeatable = true;
  const std::size_t kind = dice_.below(20);
  if (kind < 2 || (has_busy_id_ && kind < 6)) {
    request->claim = kind < 2 ? draw_claim() : busy_claim();
    return request;
  }
  draw_events(*request, kind);
  if (chooses_partitions_ && dice_.chance(1, 5)) { choose_partitions(*request); }
  if (dice_.chance(1, 6)) { draw_key(*request); }
  if (dice_.chance(1, 8)) {
    const std::uint64_t next = model_.next_offset(request->events.front().topic);
    request->expected = Offset{dice_.chance(1, 4) ? next + 1 : next};
  }
  finish(*request);
  return request;
}

const std::shared_ptr<Request>& RequestMaker::earlier() {
  const std::size_t reach = dice_.chance(1, 2) ? kLatest : dice_.chance(1, 2) ? 10 * kLatest : SIZE_MAX;
  return repeatable_[repeatable_.size() - 1 - dice_.below(std::min(reach, repeatable_.size()))];
}

std::shared_ptr<Request> RequestMaker::next() {
  if (!repeatable_.empty() && dice_.chance(1, 3)) { return earlier(); }
  auto request = draw();
  if (request->repeatable) { repeatable_.push_back(request); }
  return request;
}

wire::IdClaim RequestMaker::some_id() {
  if (dice_.chance(1, 10)) { return job(); }
  if (!repeatable_.empty() && dice_.chance(9, 10)) {
    const Request& request = *earlier();
    if (request.claim) { return {.topic = request.claim->topic, .source = {}, .id = request.claim->id}; }
    const RequestEvent& event = request.events[dice_.below(request.events.size())];
    if (!event.id.empty()) { return {.topic = event.topic, .source = {}, .id = event.id}; }
  }
  return {.topic = topic(), .source = {}, .id = "never-" + std::to_string(dice_.below(10))};
}

}  // namespace weir::sim
