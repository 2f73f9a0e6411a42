#include "tests/support/core/samples.hpp"

#include <array>
#include <cstdlib>
#include <stdexcept>

#include "broker/core/state/query/id_prefetch.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/writing/commands.hpp"
#include "values/event_marks.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/framer.hpp"

namespace weir::broker::test {

Request to_topics_of_their_own(int count, const std::string& prefix) {
  Request request;
  for (int i = 0; i < count; ++i) { request.events.push_back({.topic = prefix + "/" + std::to_string(i), .body = {}}); }
  return request;
}

raft::Bytes bytes_of(const Request& request) {
  wire::PublishBuilder builder;
  for (const auto& event : request.events) {
    wire::EventView view;
    view.topic = event.topic;
    view.id = event.id;
    view.source = event.source;
    view.key = event.key;
    view.body = event.body;
    for (const auto& [name, value] : event.headers) { view.headers.push_back({name, value}); }
    if (event.closes) { view.headers.push_back({values::kLastMark, ""}); }
    builder.add(event.due.empty() ? view : in_envelope(view, event.due));
    if (event.takes != 0) { builder.take(Position{event.takes}); }
  }
  for (const auto& [topic, next] : request.expectations) { builder.expect(topic, Offset{next}); }
  for (const auto& commit : request.commits) { builder.commit(commit); }
  builder.set_request_id(request.key);
  auto bytes = builder.finish();
  if (!bytes) { throw std::runtime_error(bytes.error().text); }
  if (request.principal == 0) { return *bytes; }
  return wire::with_principal(wire::PublishView::verify(*bytes).value(), request.principal);
}

wire::PublishView view_of(const Request& request) {
  auto view = wire::PublishView::verify(bytes_of(request));
  if (!view) { throw std::runtime_error(view.error().text); }
  return request.is_framed ? wire::Framer(1).framed(*view) : *view;
}

raft::Bytes merged(const std::vector<Request>& requests, std::uint64_t time_ms) {
  std::vector<wire::PublishView> views;
  for (const auto& request : requests) { views.push_back(view_of(request)); }
  return wire::merge(views, time_ms);
}

namespace {

[[nodiscard]] raft::Entry entry_of(std::uint64_t index, raft::Command command, raft::Bytes data) {
  raft::Entry entry{
      .index = raft::Index{index}, .term = raft::Term{1}, .command = command, .checksum = 0, .data = std::move(data)};
  entry.checksum = wire::entry_checksum(command, entry.data.view());
  return entry;
}

}  // namespace

raft::Entry publish_entry(std::uint64_t index, const std::vector<Request>& requests, std::uint64_t time_ms) {
  return entry_of(index, command_of(view_of(requests.front())), merged(requests, time_ms));
}

raft::Entry claims_entry(std::uint64_t index, const std::vector<wire::IdClaim>& claims, std::uint64_t time_ms) {
  return entry_of(index, raft::Command::dedup, wire::encode(wire::DedupEntry{.time_ms = time_ms, .claims = claims}));
}

raft::Entry topic_entry(const std::vector<wire::TopicChange>& changes, std::uint64_t time_ms) {
  return entry_of(1, raft::Command::topic, wire::encode(wire::TopicEntry{.time_ms = time_ms, .changes = changes}));
}

raft::Entry group_entry(const std::vector<wire::GroupChange>& changes, std::uint64_t time_ms) {
  return entry_of(1, raft::Command::group, wire::encode(wire::GroupEntry{.time_ms = time_ms, .changes = changes}));
}

raft::Entry token_entry(const std::vector<wire::TokenChange>& changes, std::uint64_t time_ms) {
  return entry_of(1, raft::Command::token, wire::encode(wire::TokenEntry{.time_ms = time_ms, .changes = changes}));
}

raft::Entry retain_entry(const std::vector<wire::Floor>& floors, std::uint64_t claims_before) {
  return entry_of(
      1, raft::Command::retain,
      wire::encode(wire::RetainEntry{.time_ms = 1'000, .floors = floors, .claims_before = raft::Index{claims_before}}));
}

raft::Entry level_entry(wire::Level level) {
  return entry_of(1, raft::Command::level, wire::encode(wire::LevelEntry{.time_ms = 1'000, .level = level}));
}

raft::Entry cut_entry(std::uint64_t last) {
  const wire::PackEntry cut{.time_ms = 1'000, .action = wire::PackAction::cut, .last = raft::Index{last}};
  return entry_of(1, raft::Command::pack, wire::encode(cut));
}

raft::Entry noop_entry(std::uint64_t index, std::uint64_t term) {
  return {
      .index = raft::Index{index}, .term = raft::Term{term}, .command = raft::Command::noop, .checksum = 0, .data = {}};
}

DecodedEntryPtr decoded(const raft::Entry& entry) {
  auto result = decode(entry);
  if (!result) { throw std::runtime_error(result.error()); }
  return *result;
}

namespace {

[[nodiscard]] wire::TokenChange new_token(const std::string& name, wire::Grant grant) {
  wire::TokenChange change{.name = name, .action = wire::TokenAction::create, .grants = {std::move(grant)}};
  std::ranges::copy(name.substr(0, change.digest.size()), change.digest.begin());
  return change;
}

}  // namespace

wire::TokenChange new_admin(const std::string& name) {
  return new_token(name, {.verb = wire::Verb::admin, .pattern = {}});
}

wire::TokenChange new_reader(const std::string& name) {
  return new_token(name, {.verb = wire::Verb::subscribe, .pattern = "**"});
}

namespace {

/// Returns the entries that it has read. Requires a state without packs.
std::vector<raft::Index> complete(IdPrefetch& prefetch, const StateView& state, const std::vector<raft::Entry>& log,
                                  std::size_t budget) {
  std::vector<raft::Index> read;
  const EntrySource source = [&](raft::Index index) {
    read.push_back(index);
    return decoded(log.at(index.value - 1));
  };
  while (true) {
    const IdPrefetch::Need need = prefetch.resume(budget, source);
    if (std::holds_alternative<IdPrefetch::Nothing>(need)) { return read; }
    if (const auto* const runs = std::get_if<IdPrefetch::Runs>(&need)) {
      prefetch.add_places(storage::find_ids(state.ids().runs(), runs->keys).value());
    }
  }
}

}  // namespace

std::optional<wire::Claimed> find_id(const StateView& state, const std::vector<raft::Entry>& log,
                                     const wire::IdClaim& id) {
  IdPrefetch prefetch(state, id);
  complete(prefetch, state, log, SIZE_MAX);
  return IdSearch(state).find(id, prefetch.past());
}

std::vector<raft::Index> Applying::entries_read_for(const raft::Entry& entry) const {
  const auto subject = decoded(entry);
  const auto hashes = id_hashes(*subject);
  IdPrefetch prefetch(state, subject, hashes);
  return complete(prefetch, state, log, SIZE_MAX);
}

Applied Applying::apply(raft::Entry entry) {
  entry.index = raft::Index{log.size() + 1};
  log.push_back(entry);
  const auto subject = decoded(entry);
  const auto hashes = id_hashes(*subject);
  const std::size_t step = looks.value_or(entry.index.value % 2 == 0 ? 1 : SIZE_MAX);
  IdPrefetch prefetch(state, subject, hashes);
  complete(prefetch, state, log, step);
  state.begin(prefetch.past(), hashes);
  std::optional<Applied> applied = state.go_on(step);
  while (!applied) {
    between();
    applied = state.go_on(step);
  }
  digest.applied(*subject, *applied, state);
  return *std::move(applied);
}

Applied Applying::publish(const std::vector<Request>& requests, std::uint64_t time_ms) {
  return apply(publish_entry(1, requests, time_ms));
}

Applied Applying::claim(const std::vector<wire::IdClaim>& claims, std::uint64_t time_ms) {
  return apply(claims_entry(1, claims, time_ms));
}

Applied Applying::change(const wire::TopicChange& change, std::uint64_t time_ms) {
  return apply(topic_entry({change}, time_ms));
}

Applied Applying::change(const wire::GroupChange& change, std::uint64_t time_ms) {
  return apply(group_entry({change}, time_ms));
}

Applied Applying::change(const wire::TokenChange& change, std::uint64_t time_ms) {
  return apply(token_entry({change}, time_ms));
}

namespace {

[[nodiscard]] std::string name_of(wire::RefusalKind kind) {
  switch (kind) {
    case wire::RefusalKind::id_reuse:
      return "id_reuse";
    case wire::RefusalKind::expectation_failed:
      return "expectation_failed";
    case wire::RefusalKind::id_claimed:
      return "id_claimed";
    case wire::RefusalKind::no_topic:
      return "no_topic";
    case wire::RefusalKind::not_leader:
      return "not_leader";
    case wire::RefusalKind::no_leader:
      return "no_leader";
    case wire::RefusalKind::overloaded:
      return "overloaded";
    case wire::RefusalKind::draining:
      return "draining";
    case wire::RefusalKind::disk_full:
      return "disk_full";
    case wire::RefusalKind::too_large:
      return "too_large";
    case wire::RefusalKind::outcome_unknown:
      return "outcome_unknown";
    case wire::RefusalKind::malformed:
      return "malformed";
    case wire::RefusalKind::unfit:
      return "unfit";
    case wire::RefusalKind::conflict:
      return "conflict";
    case wire::RefusalKind::no_group:
      return "no_group";
    case wire::RefusalKind::lease_lost:
      return "lease_lost";
    case wire::RefusalKind::quota:
      return "quota";
    case wire::RefusalKind::moved_on:
      return "moved_on";
    case wire::RefusalKind::level_too_low:
      return "level_too_low";
    case wire::RefusalKind::bucket_unavailable:
      return "bucket_unavailable";
    case wire::RefusalKind::no_token:
      return "no_token";
    case wire::RefusalKind::out_of_sequence:
      return "out_of_sequence";
    case wire::RefusalKind::old_epoch:
      return "old_epoch";
    case wire::RefusalKind::unknown_producer:
      return "unknown_producer";
    case wire::RefusalKind::topic_closed:
      return "topic_closed";
    case wire::RefusalKind::quota_exceeded:
      return "quota_exceeded";
    case wire::RefusalKind::no_transactional_id:
      return "no_transactional_id";
    case wire::RefusalKind::no_transaction:
      return "no_transaction";
    case wire::RefusalKind::transaction_busy:
      return "transaction_busy";
    case wire::RefusalKind::maybe_late:
      return "maybe_late";
  }
  return "?";
}

[[nodiscard]] std::string place_of(const wire::EventResult& result) {
  if (result.is_scheduled()) { return "due " + std::to_string(result.time_ms); }
  return std::to_string(result.offset.value) + "@" + std::to_string(result.position.value);
}

[[nodiscard]] std::string parts_of(const wire::GroupChanged& changed) {
  std::string text;
  if (!changed.handed_out) { return text; }
  for (const wire::GroupPart& part : changed.handed_out->parts) {
    text +=
        " " + std::to_string(part.lane) + ":" + std::to_string(part.from.value) + "-" + std::to_string(part.to.value);
  }
  return text;
}

}  // namespace

std::string text_of(const wire::Outcome& outcome) {
  std::string text;
  if (const auto* published = std::get_if<wire::Published>(&outcome)) {
    for (const auto& result : published->results) {
      text += (text.empty() ? "" : " ") + place_of(result) + (result.is_duplicate() ? "d" : "");
    }
  } else if (const auto* claimed = std::get_if<wire::Claimed>(&outcome)) {
    if (claimed->state == wire::ClaimState::published_before) {
      return "published_before " + std::to_string(claimed->original.offset.value) + "@" +
             std::to_string(claimed->original.position.value);
    }
    constexpr std::array kWhat{"",          "claimed_now", "claimed_before", "",        "released",
                               "unclaimed", "scheduled",   "cancelled",      "replaced"};
    text = kWhat.at(static_cast<std::size_t>(claimed->state));
    if (claimed->original.is_scheduled()) { text += " " + place_of(claimed->original); }
    if (!claimed->owner.empty()) { text += " " + claimed->owner; }
    if (claimed->expires_ms != 0) { text += " until " + std::to_string(claimed->expires_ms); }
  } else if (const auto* changed = std::get_if<wire::TopicChanged>(&outcome)) {
    constexpr std::array kWhat{"", "created", "changed", "unchanged", "removed"};
    text = std::string(kWhat.at(static_cast<std::size_t>(changed->what))) + " " +
           std::to_string(changed->first_offset.value) + "-" + std::to_string(changed->next_offset.value);
  } else if (const auto* group = std::get_if<wire::GroupChanged>(&outcome)) {
    constexpr std::array kWhat{"",          "created", "changed",    "unchanged", "removed", "claimed",
                               "committed", "renewed", "given_back", "queued",    "idle",    "withdrawn"};
    text = std::string(kWhat.at(static_cast<std::size_t>(group->what))) + " " + std::to_string(group->committed.value) +
           " g" + std::to_string(group->generation) + (group->lease == 0 ? "" : " L" + std::to_string(group->lease)) +
           (group->deliveries == 0 ? "" : " x" + std::to_string(group->deliveries)) + parts_of(*group);
  } else if (const auto* token = std::get_if<wire::TokenChanged>(&outcome)) {
    constexpr std::array kWhat{"", "created", "unchanged", "removed", "changed"};
    text = kWhat.at(static_cast<std::size_t>(token->what));
  } else if (const auto* kafka = std::get_if<wire::KafkaChanged>(&outcome)) {
    constexpr std::array kResult{
        "", "done", "deposed", "unknown_member", "fenced_instance", "old_generation", "rebalancing", "has_members"};
    text = kResult.at(static_cast<std::size_t>(kafka->result));
  } else {
    const auto& refused = std::get<wire::Refused>(outcome);
    text = name_of(refused.kind) + "(" + std::to_string(refused.event) + ")";
  }
  return text;
}

namespace {

[[nodiscard]] WriteJob job_of(decltype(WriteJob::request) request, Repeatable repeatable, std::uint64_t deadline_us,
                              std::move_only_function<void(wire::Outcome)> done) {
  WriteJob job{.request = std::move(request),
               .repeatable = repeatable,
               .origin = Origin::local,
               .deadline_us = deadline_us,
               .done = nullptr};
  job.done = std::move(done);
  return job;
}

}  // namespace

std::string outcome(const Applied& applied) {
  return text_of(applied.outcomes.at(0));
}

std::vector<std::string> texts_of(const Applied& applied) {
  std::vector<std::string> texts;
  for (const auto& each : applied.outcomes) { texts.push_back(text_of(each)); }
  return texts;
}

WriteJob job_of(const Request& request, std::uint64_t deadline_us, std::move_only_function<void(wire::Outcome)> done) {
  auto view = view_of(request);
  const auto repeatable = view.every_event_has_id() ? Repeatable::yes : Repeatable::no;
  return job_of(std::move(view), repeatable, deadline_us, std::move(done));
}

WriteJob job_of(wire::IdClaim claim, std::uint64_t deadline_us, std::move_only_function<void(wire::Outcome)> done) {
  return job_of(std::move(claim), Repeatable::yes, deadline_us, std::move(done));
}

NextClaim next_claim(const Group& group, std::uint64_t now_ms) {
  for (const auto& range : group.ranges.rows()) {
    if (group.is_due(*range, now_ms)) { return {.from = range->from, .to = range->to}; }
  }
  return {.from = group.frontier, .to = std::nullopt};
}

Selector selector_of(const std::vector<std::string>& patterns) {
  Selector selector;
  for (const auto& text : patterns) {
    auto pattern = Pattern::parse(text);
    if (!pattern) { throw std::runtime_error(pattern.error().text); }
    selector.patterns.push_back(*std::move(pattern));
  }
  return selector;
}

std::expected<ReadStart, StartError> start(LogReader& reader, const Selector& selector, const From& from,
                                           const std::string& epoch) {
  std::optional<std::expected<ReadStart, StartError>> started;
  reader.start(selector, from, epoch, [&started](const auto& result) { started = result; });
  return started.value();
}

ReadBatch put_together(const std::function<ReadBatch(const ReadState&, ReadLimits)>& read_on, const ReadState& from,
                       ReadLimits limits) {
  ReadBatch all = read_on(from, limits);
  std::size_t bytes = 0;
  for (const auto& event : all.events) { bytes += event.view().body.size(); }
  while (!all.up_to_date && !all.events.empty() && all.events.size() < limits.events_max && bytes < limits.bytes_max) {
    ReadBatch more =
        read_on(all.next, {.events_max = limits.events_max - all.events.size(), .bytes_max = limits.bytes_max - bytes});
    if (more.removed) {
      break;  // told by the next
    }
    for (auto& event : more.events) {
      bytes += event.view().body.size();
      all.events.push_back(std::move(event));
    }
    all.next = more.next;
    all.up_to_date = more.up_to_date;
    all.applied = more.applied;
  }
  return all;
}

std::optional<wire::RetainEntry> retention_due(const RetentionLimits& limits, const LocalState& state,
                                               std::uint64_t now_ms) {
  RetentionWatch watch(limits, state);
  watch.begin_anew();
  return watch.due(now_ms, state.topics().size());
}

std::uint64_t seed_or(std::uint64_t usual) {
  const char* given = std::getenv("WEIR_SEED");
  return given == nullptr ? usual : std::strtoull(given, nullptr, 10);
}

}  // namespace weir::broker::test
