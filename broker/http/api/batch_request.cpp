#include "broker/http/api/batch_request.hpp"

#include <algorithm>
#include <array>
#include <functional>

#include "broker/core/names/topic.hpp"
#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/api/batch_marker.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/expectation.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/service/write/json_check.hpp"
#include "values/json_slices.hpp"
#include "values/partition_name.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/utf8.hpp"
#include "wire/publish_entry.hpp"

namespace weir::broker::http {

namespace {

using Taken = std::expected<void, Failure>;

/// The levels above a payload: the body's object, `publish` and the event.
constexpr std::size_t kLevelsAbovePayload = 3;

/// Whether the JSON of the events is known to be valid.
enum class JsonState : std::uint8_t { checked = 1, unchecked = 2 };

/// Not `partition`, which readers get and publishing ignores.
constexpr auto kToPartition = in::number<std::uint16_t>("to_partition", in::kPartition.bounds, {}, {}).at(kInBody);
constexpr std::array kBesideEvent = {kToPartition.name};

constexpr InputList kOfCommit = {in::kGroup.at(kInBody), in::kDoneCursor, in::kHeldLease};

constexpr auto kExpectedNext = in::number("next", {}, "12", {}).at(kInBody).required();
constexpr InputList kOfExpectation = {kExpectedNext, in::kPartition.at(kInBody)};

Taken take_partition(EventInput& event, const std::vector<JsonMember>& members, Atomic atomic) {
  Inputs given;
  if (Taken read = given.read_members({kToPartition}, members, kInBody, Unknown::ignored); !read) { return read; }
  event.partition = given[kToPartition];
  if (event.partition && (atomic == Atomic::no || !event.due.empty())) {
    return refuse("'to_partition' is for events of an atomic batch that are not delayed");
  }
  return {};
}

std::expected<EventInput, Failure> batch_event(std::string_view text, JsonState state, Atomic atomic,
                                               const EventInput& shared, const HttpLimits& limits) {
  if (state == JsonState::unchecked) {
    if (auto checked = check_json(text, limits.json_depth_max + 1); !checked) { return refuse(checked.error()); }
  }
  const bool is_object = json_kind(text) == JsonKind::object;
  const std::vector<JsonMember> members = is_object ? json_members(text) : std::vector<JsonMember>();
  auto parsed = is_object ? event_from_members(members, limits, kBesideEvent, shared) : event_from_json(text, limits);
  if (!parsed) { return std::unexpected(std::move(parsed.error())); }
  if (parsed->kind == LineKind::control) { return refuse("an event has 'data' or 'data_base64'"); }
  if (auto checked = check_topic(parsed->event.topic); !checked) { return refuse(checked.error()); }
  if (auto taken = take_partition(parsed->event, members, atomic); !taken) {
    return std::unexpected(std::move(taken.error()));
  }
  return std::move(parsed->event);
}

Taken add_event(BatchRequest& batch, wire::PublishBuilder& builder, std::expected<EventInput, Failure> event,
                BatchMarker& marker, const HttpLimits& limits) {
  if (event) {
    wire::EventView view = event->view();
    const std::string placed = event->partition ? values::partition_name(event->topic, *event->partition) : "";
    if (event->partition) { view.topic = placed; }
    batch.payload_bytes += view.body.size();
    if (batch.payload_bytes > limits.batch_bytes_max) { return std::unexpected(too_large(batch_too_large(limits))); }
    if (event->due.empty()) { marker.mark(view); }
    builder.add(view);
    if (event->partition) { builder.place(); }
  } else if (batch.atomic == Atomic::yes) {
    return std::unexpected(std::move(event.error()).at("publish[" + std::to_string(batch.ids.size()) + "]: "));
  } else {
    add_invalid(batch.invalid, batch.ids.size(), std::move(event.error()));
    event.emplace();
  }
  batch.topics.push_back(std::move(event->topic));
  batch.ids.push_back(std::move(event->id));
  return {};
}

Taken add_events(BatchRequest& batch, wire::PublishBuilder& builder, const std::vector<std::string_view>& elements,
                 JsonState state, EventInput shared, const HttpLimits& limits, BatchMarker marker = {}) {
  const bool closes = shared.marks.is_last;
  for (const std::string_view element : elements) {
    if (batch.ids.size() == limits.batch_events_max) {
      return std::unexpected(too_large("a batch holds at most " + std::to_string(limits.batch_events_max) + " events"));
    }
    shared.marks.is_last = closes && element.data() == elements.back().data();
    Taken added = add_event(batch, builder, batch_event(element, state, batch.atomic, shared, limits), marker, limits);
    if (!added || !builder.fits()) { return added; }
  }
  return {};
}

std::expected<wire::GroupChange, Failure> parse_commit(std::string_view value, const Lineage& lineage) {
  if (json_kind(value) != JsonKind::object) {
    return invalid_value("commit", R"(an object {"group":…,"lease":…,"cursor":…}, or an array of them)");
  }
  Inputs given;
  if (Taken read = given.read_members(kOfCommit, json_members(value), kInBody, Unknown::refused, "commit."); !read) {
    return std::unexpected(std::move(read.error()));
  }
  return commit_of(std::string(given[in::kGroup]), given, lineage);
}

std::expected<std::vector<wire::GroupChange>, Failure> commits_of(BatchRequest& batch, std::string_view value,
                                                                  const Lineage& lineage) {
  const bool several = json_kind(value) == JsonKind::array;
  batch.commits = several ? CommitShape::several : CommitShape::one;
  const auto elements = several ? json_elements(value) : std::vector<std::string_view>{value};
  if (elements.size() > kBatchCommitsMax) {
    return refuse(values::over_limit("a batch commits for at most " + std::to_string(kBatchCommitsMax) + " groups"));
  }
  std::vector<wire::GroupChange> commits;
  for (const std::string_view element : elements) {
    auto commit = parse_commit(element, lineage);
    if (!commit) { return std::unexpected(commit.error()); }
    if (std::ranges::find(commits, commit->group, &wire::GroupChange::group) != commits.end()) {
      return refuse("a batch can commit only once for each group");
    }
    batch.committed.push_back(format_cursor(lineage.epoch, commit->to));
    commits.push_back(*std::move(commit));
  }
  return commits;
}

Taken add_expectations(wire::PublishBuilder& builder, std::string_view value) {
  constexpr std::string_view kForm = R"(an object of topics: {"invoices":{"next":12}})";
  if (json_kind(value) != JsonKind::object) { return invalid_value("expect", kForm); }
  for (const JsonMember& topic : json_members(value)) {
    if (auto checked = check_topic(topic.name); !checked) { return refuse("expect: " + checked.error()); }
    if (json_kind(topic.value) != JsonKind::object) { return invalid_value("expect", kForm); }
    Inputs given;
    Taken read = given.read_members(kOfExpectation, json_members(topic.value), kInBody, Unknown::refused, "expect.");
    if (!read) { return read; }
    expect_next(builder, topic.name, given[in::kPartition], Offset{given[kExpectedNext]});
  }
  return {};
}

/// Takes the first of Idempotency-Key and Weir-Id.
std::expected<std::string, Failure> key_of(const Request& request, const HttpLimits& limits) {
  const auto quoted = request.field("idempotency-key");
  const auto plain = request.field("weir-id");
  if (!quoted && !plain) { return std::string{}; }
  std::string key = quoted ? unquoted_key(*quoted) : std::string(*plain);
  if (key.empty() || key.size() > limits.id_bytes_max || !values::is_utf8(key)) {
    return refuse(values::over_limit(std::string(quoted ? "Idempotency-Key" : "Weir-Id") + " must have 1 to " +
                                     std::to_string(limits.id_bytes_max) + " bytes of UTF-8"));
  }
  return key;
}

/// A batch without events can only be one commit, which is recognised as a repeat without a key.
std::expected<BatchRequest, Failure> without_events(BatchRequest batch, std::vector<wire::GroupChange> commits,
                                                    bool expects) {
  if (expects) { return refuse("expectations go with events: 'publish' is empty"); }
  if (commits.empty()) { return refuse("a batch needs events in 'publish', a 'commit', or both"); }
  if (commits.size() > 1) { return refuse("a batch without events can commit for only one group"); }
  batch.lone_commit = std::move(commits.front());
  return batch;
}

/// The elements of `publish`, if the body has no other member. Their JSON may be invalid.
std::optional<std::vector<std::string_view>> events_of_body(std::string_view body) {
  const auto members = values::json_members(body, 2);
  if (!members || members->size() != 1 || members->front().first != "publish") { return std::nullopt; }
  return values::json_items(members->front().second, kJsonListedMax);
}

std::expected<BatchRequest, Failure> non_atomic_batch(std::string_view body, const EventInput& shared,
                                                      const HttpLimits& limits) {
  body.remove_prefix(values::mark_size(body));
  const auto checked = check_json(body, limits.json_depth_max + kLevelsAbovePayload);
  const auto elements = events_of_body(body);
  if (!checked && !elements) { return std::unexpected(invalid_json(body, checked.error())); }
  if (!elements || elements->empty()) {
    return refuse(R"(with atomic=false the body is {"publish":[…]}: at least one event, and no 'commit' or 'expect')");
  }
  BatchRequest batch;
  batch.atomic = Atomic::no;
  wire::PublishBuilder builder;
  Taken taken =
      add_events(batch, builder, *elements, checked ? JsonState::checked : JsonState::unchecked, shared, limits);
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  if (batch.invalid.size() == batch.ids.size()) { return batch; }
  auto bytes = builder.finish();
  if (!bytes) { return std::unexpected(too_large(std::move(bytes.error().text))); }
  batch.bytes = std::move(*bytes);
  return batch;
}

enum class BatchMarks : std::uint8_t { added, omitted };

/// `shared`: see event_from_json(). `tagged`: what the headers expect of its one topic.
std::expected<BatchRequest, Failure> build_batch(const Inputs& given, std::string key, const Lineage& lineage,
                                                 const HttpLimits& limits, const EventInput& shared,
                                                 const std::optional<wire::ExpectedEnd>& tagged, BatchMarks marks) {
  BatchRequest batch;
  batch.timeout_ms = timeout_ms_of(given, limits);
  wire::PublishBuilder builder;
  std::vector<wire::GroupChange> commits;
  const std::string_view events = given[in::kBatchEvents].value_or("[]");
  if (json_kind(events) != JsonKind::array) { return invalid_value("publish", "an array of events"); }
  const auto elements = json_elements(events);
  Taken taken = add_events(batch, builder, elements, JsonState::checked, shared, limits,
                           marks == BatchMarks::added ? BatchMarker(elements) : BatchMarker());
  if (taken) { taken = add_expectations(builder, given[in::kBatchExpectations].value_or("{}")); }
  if (!taken) { return std::unexpected(std::move(taken.error())); }
  if (const auto value = given[in::kBatchCommits]) {
    auto parsed = commits_of(batch, *value, lineage);
    if (!parsed) { return std::unexpected(std::move(parsed.error())); }
    commits = *std::move(parsed);
  }
  const bool expects = tagged || given.has(in::kBatchExpectations);
  auto claim = next_of(commits, given, limits);
  if (!claim) { return std::unexpected(std::move(claim.error())); }
  batch.next = *std::move(claim);
  if (batch.ids.empty() && shared.marks.any()) {
    return refuse("last, ttl and replace go with events: 'publish' is empty");
  }
  if (batch.ids.empty()) { return without_events(std::move(batch), std::move(commits), expects); }
  if (tagged && std::ranges::adjacent_find(batch.topics, std::not_equal_to()) != batch.topics.end()) {
    return refuse("If-Match and If-None-Match are for a batch of one topic; use 'expect' in the body");
  }
  if (tagged) { expect_end(builder, batch.topics.front(), std::nullopt, *tagged); }
  for (const auto& commit : commits) {
    builder.commit({.group = commit.group, .lease = commit.lease, .position = commit.to});
  }
  builder.set_request_id(key);
  batch.key = std::move(key);
  auto bytes = builder.finish();
  // The marks must not lower the limits of a batch.
  if (!bytes && marks == BatchMarks::added) {
    return build_batch(given, std::move(batch.key), lineage, limits, shared, tagged, BatchMarks::omitted);
  }
  if (!bytes) { return std::unexpected(too_large(std::move(bytes.error().text))); }
  batch.bytes = std::move(*bytes);
  return batch;
}

/// `given`: the inputs of the URL, to which it adds those of the body.
std::expected<BatchRequest, Failure> atomic_batch(const Request& request, Inputs& given, const Lineage& lineage,
                                                  const EventInput& shared, const HttpLimits& limits) {
  // `If-Match: *` is about the route itself, which exists.
  const bool is_for_any = request.list("if-match") == "*" && !request.field("if-none-match");
  const auto members = members_of_body(request.body, limits.json_depth_max + kLevelsAbovePayload);
  if (!members) { return std::unexpected(members.error()); }
  if (Taken read = given.read_members(kBatchInputs, *members, kInBody); !read) {
    return std::unexpected(std::move(read.error()));
  }
  auto key = key_of(request, limits);
  if (!key) { return std::unexpected(std::move(key.error())); }
  const ParsedEnd tagged = is_for_any ? ParsedEnd() : parse_expectation(request, Inputs(), lineage.epoch);
  if (!tagged) { return std::unexpected(tagged.error()); }
  return build_batch(given, *std::move(key), lineage, limits, shared, *tagged, BatchMarks::added);
}

}  // namespace

bool BatchRequest::is_known_again() const {
  const auto is_none = [](const std::string& id) { return id.empty(); };
  return lone_commit || !key.empty() || (!copy && std::ranges::none_of(ids, is_none));
}

std::expected<BatchRequest, Failure> batch_of(const Inputs& given, const Lineage& lineage, const HttpLimits& limits) {
  const std::string_view key = given[in::kBatchKey].value_or("");
  if (key.size() > limits.id_bytes_max) {
    return refuse(values::over_limit("'idempotency_key' must be a string of at most " +
                                     std::to_string(limits.id_bytes_max) + " bytes"));
  }
  return build_batch(given, std::string(key), lineage, limits, {}, std::nullopt, BatchMarks::added);
}

std::expected<BatchRequest, Failure> parse_batch(const Request& request, const Lineage& lineage,
                                                 const HttpLimits& limits) {
  auto read = request.read_url(kBatchInputs);
  if (!read) { return std::unexpected(std::move(read.error())); }
  Inputs& given = *read;
  const auto atomic = parse_atomic(request, given);
  if (!atomic) { return std::unexpected(atomic.error()); }
  if (*atomic == Atomic::no && (request.field("if-match") || request.field("if-none-match"))) {
    return refuse("atomic=false cannot be combined with If-Match or If-None-Match");
  }
  const auto shared = shared_fields(request, given, limits);
  if (!shared) { return refuse(shared.error()); }
  if (const auto none = *atomic == Atomic::no ? next_of({}, given, limits) : std::nullopt; !none) {
    return std::unexpected(none.error());
  }
  auto batch = *atomic == Atomic::yes ? atomic_batch(request, given, lineage, *shared, limits)
                                      : non_atomic_batch(request.body, *shared, limits);
  if (!batch) { return batch; }
  batch->timeout_ms = timeout_ms_of(given, limits);
  if (const auto copy = given[in::kCopy]) { batch->copy = {.stores_duplicates = copy == "all"}; }
  batch->reports_known_ids = given.has(in::kIfKnown);
  const bool has_atomic_events = *atomic == Atomic::yes && !batch->lone_commit;
  if (batch->copy && !has_atomic_events) { return refuse("copy is for atomic batches with events"); }
  if (batch->reports_known_ids && (!has_atomic_events || batch->next)) {
    return refuse("if_known is for atomic batches with events, and without next");
  }
  return batch;
}

}  // namespace weir::broker::http
