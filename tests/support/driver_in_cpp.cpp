// Lets client_behaviour_test.py use the C++ client. driver_in_python.py lists the commands.
//
// `publish` and `publish_all` take a `way`, whose default is the program's argument: "body", "queue" (a
// BatchPublisher), "expecting", "batch" or "claiming". The last three take a list `expect`, and the last two
// `batch_key` and `commit` (group, cursor). `page` gives a topic's `next_offset`.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <deque>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/ids.hpp"
#include "clients/cpp/keys.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/removal.hpp"
#include "clients/cpp/replay.hpp"
#include "clients/cpp/subscription.hpp"
#include "clients/cpp/worker.hpp"
#include "values/base64.hpp"

namespace weir::client {
namespace {

namespace json = boost::json;

/// A number becomes its digits, and a missing member is empty.
std::string text_of(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  if (value == nullptr) { return {}; }
  return value->is_string() ? std::string(value->as_string()) : json::serialize(*value);
}

std::int64_t times_of(const json::object& object) {
  return object.contains("times") ? object.at("times").as_int64() : 1;
}

std::optional<std::uint64_t> number_of(const json::object& object, std::string_view name) {
  return object.contains(name) ? std::optional(object.at(name).to_number<std::uint64_t>()) : std::nullopt;
}

std::chrono::milliseconds span_of(const json::object& object, std::string_view name, std::uint64_t otherwise) {
  return std::chrono::milliseconds(number_of(object, name).value_or(otherwise));
}

Order order_of(const json::object& command) {
  const std::string name = text_of(command, "order");
  if (name.empty()) { return Order::none; }
  return name == "key" ? Order::key : Order::topic;
}

std::optional<std::uint32_t> partition_of(const json::object& command) {
  return number_of(command, "partition").transform([](std::uint64_t n) { return static_cast<std::uint32_t>(n); });
}

std::string key_of(const json::object& command) {
  return text_of(command, "key") + values::decode_base64(text_of(command, "key_bytes")).value();
}

EventFilter filter_of(const json::object& command) {
  EventFilter filter;
  if (command.contains("keys")) { filter.keys = json::value_to<std::vector<std::string>>(command.at("keys")); }
  if (command.contains("sources")) { filter.sources = json::value_to<std::vector<std::string>>(command.at("sources")); }
  if (command.contains("key") || command.contains("key_bytes")) { filter.keys.push_back(key_of(command)); }
  if (const json::value* headers = command.if_contains("headers")) {
    for (const auto& header : headers->as_object()) {
      for (const json::value& value : header.value().as_array()) {
        filter.headers.emplace_back(header.key(),
                                    value.is_string() ? std::string(value.as_string()) : json::serialize(value));
      }
    }
  }
  return filter;
}

json::object summary_of(const std::vector<ReceivedEvent>& events) {
  json::array texts;
  json::array offsets;
  json::array cursors;
  json::array partitions;
  for (const ReceivedEvent& event : events) {
    texts.emplace_back(event.tombstone ? "deleted " + event.key : event.data);
    offsets.emplace_back(event.offset);
    cursors.emplace_back(event.cursor);
    partitions.emplace_back(event.partition);
  }
  return {{"texts", texts}, {"offsets", offsets}, {"cursors", cursors}, {"partitions", partitions}};
}

OutgoingEvent event_of(const json::object& object) {
  OutgoingEvent event{
      .id = text_of(object, "id"), .key = text_of(object, "key"), .content_type = text_of(object, "content_type")};
  event.source = text_of(object, "source");
  event.deliver_at = text_of(object, "deliver_at");
  event.created = text_of(object, "created");
  if (object.contains("key_bytes")) { event.key_bytes = key_of(object); }
  event.tombstone = object.contains("tombstone");
  event.last = object.contains("last");
  event.replace = object.contains("replace");
  if (object.contains("ttl_ms")) { event.ttl = std::chrono::milliseconds(object.at("ttl_ms").as_int64()); }
  if (object.contains("delay_ms")) { event.delay = std::chrono::milliseconds(object.at("delay_ms").as_int64()); }
  const std::string once =
      text_of(object, "text") + text_of(object, "json") + values::decode_base64(text_of(object, "bytes")).value();
  for (std::int64_t left = times_of(object); left > 0; --left) { event.data += once; }
  if (const json::value* headers = object.if_contains("headers")) {
    for (const auto& header : headers->as_object()) {
      event.headers.emplace_back(std::string(header.key()), std::string(header.value().as_string()));
    }
  }
  return event;
}

json::object failed(const Error& error) {
  if ((error.code == errc::refused || error.code == errc::bad_argument) && error.problem) {
    return {{"error", error.problem->name()},
            {"status", error.problem->status},
            {"reason", error.problem->reason},
            {"detail", error.text}};
  }
  const std::map<errc, std::string> names = {{errc::refused, "refused"},
                                             {errc::unreachable, "unreachable"},
                                             {errc::outcome_unknown, "outcome-unknown"},
                                             {errc::bad_argument, "bad-argument"},
                                             {errc::bad_answer, "bad-answer"}};
  return {{"error", names.at(error.code)}, {"detail", error.text}};
}

template <class T>
json::object done(const Result<T>& result) {
  return result ? json::object() : failed(result.error());
}

class Commands {
 public:
  explicit Commands(std::string way) : way_(std::move(way)) {}

  json::object run(const json::object& command) {
    using Method = json::object (Commands::*)(const json::object&);
    const std::map<std::string, Method> methods = {{"connect", &Commands::connect},
                                                   {"callbacks", &Commands::callbacks},
                                                   {"publish", &Commands::publish},
                                                   {"publish_many", &Commands::publish_many},
                                                   {"publish_all", &Commands::publish_all},
                                                   {"publish_in_child", &Commands::publish_in_child},
                                                   {"queue", &Commands::queue},
                                                   {"empty_batch", &Commands::empty_batch},
                                                   {"publish_expecting", &Commands::expecting},
                                                   {"copy", &Commands::copy},
                                                   {"together", &Commands::together},
                                                   {"cancel", &Commands::cancel},
                                                   {"find_id", &Commands::find},
                                                   {"claim_id", &Commands::lock},
                                                   {"release_id", &Commands::unlock},
                                                   {"remove_group", &Commands::dissolve},
                                                   {"get_key", &Commands::latest},
                                                   {"get", &Commands::get},
                                                   {"page", &Commands::page},
                                                   {"read", &Commands::read},
                                                   {"state", &Commands::read},
                                                   {"subscribe", &Commands::subscribe},
                                                   {"subscribed", &Commands::subscribed},
                                                   {"next", &Commands::next},
                                                   {"delete_key", &Commands::tombstone},
                                                   {"remove", &Commands::remove},
                                                   {"create_group", &Commands::create},
                                                   {"set_topics", &Commands::set_topics},
                                                   {"set_order", &Commands::set_order},
                                                   {"set_dead_letters", &Commands::set_dead_letters},
                                                   {"seek", &Commands::seek},
                                                   {"info", &Commands::info},
                                                   {"replay", &Commands::replay},
                                                   {"claim", &Commands::take},
                                                   {"commit", &Commands::commit},
                                                   {"nack", &Commands::nack},
                                                   {"renew", &Commands::renew},
                                                   {"work", &Commands::work}};
    group_ = text_of(command, "group");
    return (this->*methods.at(text_of(command, "do")))(command);
  }

 private:
  json::object connect(const json::object& command) {
    ClientOptions options;
    options.servers = parse_endpoints(text_of(command, "server")).value();
    options.deadline = std::chrono::milliseconds(command.at("timeout_ms").as_int64());
    options.token = text_of(command, "token");
    options.token_file = text_of(command, "token_file");
    if (command.contains("token_callback")) {
      const std::int64_t failing = command.contains("failing_calls") ? command.at("failing_calls").as_int64() : 0;
      options.token_callback = [this, failing, file = text_of(command, "token_callback")]() -> Result<std::string> {
        if (++callback_count_ <= failing) { return failure(errc::unreachable, "the login service is down"); }
        return read_credential_file(file, "a token");
      };
    }
    if (command.contains("token_retry_ms")) {
      options.token_retry_for = std::chrono::milliseconds(command.at("token_retry_ms").as_int64());
    }
    callback_count_ = 0;
    subscription_.reset();
    told_.clear();
    claims_.clear();
    client_.emplace(std::move(options));
    publisher_.emplace(client_->options());
    return {};
  }

  json::object callbacks(const json::object& /*command*/) { return {{"count", callback_count_}}; }

  [[nodiscard]] std::string way_of(const json::object& command) const {
    return command.contains("way") ? text_of(command, "way") : way_;
  }

  Result<BatchPublished> store(const json::object& command, const std::vector<OutgoingEvent>& events) {
    const std::string way = way_of(command);
    const std::string topic = text_of(command, "topic");
    if (way == "body") { return client_.value().publish_body(topic, events.at(0)); }
    if (way == "expecting") {
      const auto next = command.at("expect").as_array().at(0).to_number<std::uint64_t>();
      return client_.value().publish_expecting(topic, events.at(0), next);
    }
    if (way == "queue") {
      if (auto queued = publisher_.value().publish(topic, events); !queued) { return std::unexpected(queued.error()); }
      return publisher_->next(std::chrono::hours(1)).value().published;
    }
    if (way != "batch" && way != "claiming") { return client_.value().publish_batch(topic, events); }
    Batch batch{.key = text_of(command, "batch_key")};
    for (const OutgoingEvent& event : events) { batch.publish.emplace_back(topic, event); }
    if (const json::value* expect = command.if_contains("expect")) {
      for (const json::value& next : expect->as_array()) {
        batch.expect.emplace_back(topic, next.to_number<std::uint64_t>());
      }
    }
    const json::object& commit = command.at("commit").as_object();
    batch.commit = Batch::Commit{.group = text_of(commit, "group"), .lease = {}, .cursor = text_of(commit, "cursor")};
    if (way == "batch") { return publish_batch(client_.value(), batch); }
    const auto claimed = publish_and_claim(client_.value(), batch, {});
    if (!claimed) { return std::unexpected(claimed.error()); }
    return claimed->published;
  }

  json::object publish(const json::object& command) {
    if (!way_of(command).empty()) {
      const auto stored = store(command, {event_of(command)});
      if (!stored) { return failed(stored.error()); }
      return {{"id", stored->results.at(0).id}, {"duplicate", stored->results.at(0).duplicate}};
    }
    const auto published = client_.value().publish(text_of(command, "topic"), event_of(command));
    if (!published) { return failed(published.error()); }
    return {{"id", published->id}, {"duplicate", published->duplicate}};
  }

  json::object publish_all(const json::object& command) {
    std::vector<OutgoingEvent> events;
    for (const json::value& event : command.at("events").as_array()) {
      events.insert(events.end(), static_cast<std::size_t>(times_of(command)), event_of(event.as_object()));
    }
    const auto published = store(command, events);
    if (!published) { return failed(published.error()); }
    return {{"count", published->results.size()}};
  }

  json::object queue(const json::object& command) {
    BatchPublisher publisher(client_.value().options());
    for (const json::value& event : command.at("events").as_array()) {
      const auto queued = publisher.publish(text_of(command, "topic"), std::vector{event_of(event.as_object())});
      if (!queued) { return failed(queued.error()); }
    }
    json::array outcomes;
    while (publisher.under_way() > 0) {
      const auto outcome = publisher.next(std::chrono::seconds(1));
      if (outcome) { outcomes.push_back(outcome->published ? json::object() : failed(outcome->published.error())); }
    }
    return {{"outcomes", outcomes}};
  }

  json::object publish_many(const json::object& command) {
    const json::array events(command.at("count").to_number<std::size_t>(), json::object{{"text", "a"}});
    json::object queued = queue({{"topic", command.at("topic")}, {"events", events}});
    if (!queued.contains("outcomes")) { return queued; }
    for (const json::value& outcome : queued.at("outcomes").as_array()) {
      if (!outcome.as_object().empty()) { return outcome.as_object(); }
    }
    return {{"count", queued.at("outcomes").as_array().size()}};
  }

  json::object publish_in_child(const json::object& command) {
    const pid_t child = ::fork();
    if (child == 0) {
      publish(command);
      client_.reset();
      publisher_.reset();
      ::_exit(0);
    }
    ::waitpid(child, nullptr, 0);
    return {};
  }

  json::object empty_batch(const json::object& command) {
    Batch batch;
    if (command.contains("expect")) {
      batch.expect.emplace_back(text_of(command, "topic"), command.at("expect").to_number<std::uint64_t>());
    }
    const auto published = publish_batch(client_.value(), batch);
    if (!published) { return failed(published.error()); }
    return {{"count", published->results.size()}};
  }

  json::object expecting(const json::object& command) {
    return done(client_.value().publish_expecting(text_of(command, "topic"), event_of(command),
                                                  number_of(command, "next").value(), partition_of(command)));
  }

  json::object copy(const json::object& command) {
    const auto found = client::read(client_.value(), text_of(command, "topic"), {.payload = Payload::exact});
    if (!found) { return failed(found.error()); }
    std::vector<OutgoingEvent> copies;
    for (const ReceivedEvent& event : found->events) { copies.emplace_back(copy_of(event)).last = false; }
    return done(client_->publish_batch(text_of(command, "to"), copies));
  }

  json::object together(const json::object& command) {
    for (const json::value& call : command.at("calls").as_array()) {
      json::object one = call.as_object();
      one["topic"] = command.at("topic");
      if (json::object result = run(one); result.contains("error")) { return result; }
    }
    return {};
  }

  json::object find(const json::object& command) {
    const auto found = find_id(client_.value(), text_of(command, "topic"), text_of(command, "id"));
    if (found) { return {{"state", found->id.state}}; }
    const auto& problem = found.error().problem;
    return problem && problem->name() == "not-found" ? json::object{{"absent", true}} : failed(found.error());
  }

  json::object lock(const json::object& command) {
    const std::string owner = text_of(command, "owner");
    const auto claimed = claim_id(client_.value(), text_of(command, "topic"), text_of(command, "id"),
                                  {.owner = owner, .lease = span_of(command, "lease_ms", 0)});
    return claimed ? json::object{{"own", claimed->id.owner == owner}} : failed(claimed.error());
  }

  json::object unlock(const json::object& command) {
    return done(
        release_id(client_.value(), text_of(command, "topic"), text_of(command, "id"), text_of(command, "owner")));
  }

  json::object dissolve(const json::object& /*command*/) { return done(remove_group(client_.value(), group_)); }

  json::object cancel(const json::object& command) {
    const auto cancelled = cancel_event(client_.value(), text_of(command, "topic"), text_of(command, "id"));
    if (!cancelled) { return failed(cancelled.error()); }
    return {{"cancelled", cancelled->id.state == "cancelled"}};
  }

  json::object latest(const json::object& command) {
    const auto event = get_key(client_.value(), text_of(command, "topic"), key_of(command),
                               {.linearizable = command.contains("linear"),
                                .payload = Payload::exact,
                                .accepts_stale = command.contains("stale")});
    if (!event) {
      const auto& problem = event.error().problem;
      const bool is_absent = problem && problem->name() == "not-found" && problem->reason.empty();
      return is_absent ? json::object{{"absent", true}} : failed(event.error());
    }
    std::string bytes;
    values::append_base64(bytes, event->data);
    return {{"bytes", bytes}, {"topic", event->topic}, {"offset", event->offset}, {"stale", event->is_stale}};
  }

  json::object tombstone(const json::object& command) {
    const auto stored = delete_key(client_.value(), text_of(command, "topic"), key_of(command), text_of(command, "id"));
    if (!stored) { return failed(stored.error()); }
    return {{"offset", stored->offset}, {"duplicate", stored->duplicate}};
  }

  json::object remove(const json::object& command) {
    RemoveEventsOptions options{.offset = number_of(command, "offset"),
                                .dry_run = command.contains("dry_run"),
                                .filter = filter_of(command),
                                .keep_current = command.contains("keep_current")};
    options.partition = partition_of(command);
    const auto removed = remove_events(client_.value(), text_of(command, "topic"), options);
    if (!removed) { return failed(removed.error()); }
    json::array current;
    for (const RemovedEvents::Key& row : removed->current) { current.emplace_back(row.key); }
    return {{"count", removed->events}, {"copies", removed->copies}, {"current", current}};
  }

  json::object get(const json::object& command) {
    const auto response = client_.value().get(text_of(command, "path"), "");
    if (!response) { return failed(response.error()); }
    return {{"lines", std::ranges::count(response->body, '\n') + (response->body.ends_with('\n') ? 0 : 1)}};
  }

  json::object page(const json::object& command) {
    const auto found = client::read(client_.value(), text_of(command, "topic"));
    if (!found) { return failed(found.error()); }
    json::object result{{"count", found->events.size()}};
    if (found->next_offset) { result["next_offset"] = *found->next_offset; }
    return result;
  }

  json::object read(const json::object& command) {
    if (command.contains("as_page")) {
      const auto found = client::read(client_.value(), text_of(command, "topic"),
                                      {.from = text_of(command, "from"),
                                       .partition = partition_of(command),
                                       .filter = filter_of(command),
                                       .until = text_of(command, "until"),
                                       .max_bytes = number_of(command, "max_bytes").value_or(0),
                                       .wait = span_of(command, "wait_ms", 0),
                                       .accepts_stale = command.contains("stale")});
      if (!found) { return failed(found.error()); }
      json::object result = summary_of(found->events);
      result["stale"] = found->is_stale;
      return result;
    }
    SubscribeOptions wanted{.pattern = text_of(command, "topic"),
                            .from = text_of(command, "do") == "state" ? "state" : "earliest",
                            .partition = partition_of(command),
                            .until = text_of(command, "until"),
                            .filter = filter_of(command),
                            .accepts_stale = command.contains("stale")};
    if (command.contains("from")) { wanted.from = text_of(command, "from"); }
    Subscription subscription(client_.value().options(), wanted);
    std::vector<ReceivedEvent> events;
    while (!subscription.is_finished()) {
      const auto notice = subscription.next(std::chrono::seconds(1));
      if (!notice) { return failed(notice.error()); }
      if (!*notice) { continue; }
      if (const auto* event = std::get_if<ReceivedEvent>(&**notice)) { events.push_back(*event); }
      if (std::holds_alternative<Gap>(**notice)) { return {{"error", "gap"}}; }
      if (std::holds_alternative<CaughtUp>(**notice) && wanted.until.empty()) { break; }
    }
    return summary_of(events);
  }

  json::object subscribe(const json::object& command) {
    const std::string from = command.contains("from") ? text_of(command, "from") : "earliest";
    SubscribeOptions wanted{
        .pattern = text_of(command, "topic"),
        .from = from,
        .payload = Payload::exact,
        .on_removed = [this](const Removed& removed) { told_.push_back(json::object{{"removed", removed.cause}}); }};
    if (command.contains("removals")) {
      wanted.on_retracted = [this](const Retracted& retracted) {
        told_.push_back(json::object{{"retracted", json::value_from(retracted.offsets)}});
      };
    }
    subscription_.emplace(client_.value().options(), std::move(wanted));
    return {};
  }

  json::object subscribed(const json::object& /*command*/) {
    while (!subscription_.value().is_subscribed()) {
      const auto waited = subscription_.value().wait_subscribed(std::chrono::seconds(1));
      if (!waited) { return failed(waited.error()); }
    }
    return {};
  }

  void tell(const Notice& notice) {
    if (const auto* event = std::get_if<ReceivedEvent>(&notice)) {
      std::string bytes;
      values::append_base64(bytes, event->data);
      json::array trace;
      for (const auto& [name, value] : trace_of(*event)) { trace.push_back(json::array{name, value}); }
      json::object result{{"bytes", bytes}, {"trace", trace}, {"offset", event->offset}, {"last", event->last}};
      if (event->ttl) { result["ttl_ms"] = event->ttl->count(); }
      if (event->batch) { result["batch"] = json::array{event->batch->index, event->batch->size}; }
      told_.push_back(std::move(result));
    }
    if (const auto* gap = std::get_if<Gap>(&notice)) { told_.push_back(json::object{{"gap", gap->detail}}); }
    if (std::holds_alternative<Resumed>(notice)) { told_.push_back(json::object{{"resumed", true}}); }
  }

  json::object next(const json::object& /*command*/) {
    while (told_.empty()) {
      if (subscription_.value().is_finished()) { return {{"finished", true}}; }
      const auto notice = subscription_.value().next(std::chrono::milliseconds(100));
      if (!notice) { return failed(notice.error()); }
      if (*notice) { tell(**notice); }
    }
    json::object result = std::move(told_.front());
    told_.pop_front();
    return result;
  }

  json::object create(const json::object& command) {
    return done(create_group(client_.value(), group_, {text_of(command, "topic")}, text_of(command, "from"),
                             order_of(command)));
  }

  json::object set_topics(const json::object& command) {
    return done(change_group(client_.value(), group_,
                             {.patterns = json::value_to<std::vector<std::string>>(command.at("topics")),
                              .skip = command.contains("skip")}));
  }

  json::object set_order(const json::object& command) {
    return done(change_group(client_.value(), group_,
                             {.order = order_of(command), .lanes = number_of(command, "lanes").value_or(0)}));
  }

  json::object set_dead_letters(const json::object& command) {
    const GroupChange::DeadLetters letters{number_of(command, "deliveries").value(), text_of(command, "to")};
    return done(change_group(client_.value(), group_, {.dead_letters = letters}));
  }

  json::object seek(const json::object& command) {
    const auto offset = number_of(command, "offset");
    const auto moved =
        offset ? seek_group_to(client_.value(), group_, *offset, text_of(command, "of"), partition_of(command))
               : seek_group(client_.value(), group_, text_of(command, "to"));
    return moved ? json::object{{"cursor", moved->group.cursor}} : failed(moved.error());
  }

  json::object info(const json::object& /*command*/) {
    const auto found = group_info(client_.value(), group_);
    return found ? json::parse(found->json).as_object() : failed(found.error());
  }

  json::object replay(const json::object& command) {
    const auto totals = replay_group(client_.value(), group_,
                                     {.from = number_of(command, "from"),
                                      .until = number_of(command, "until"),
                                      .topic = text_of(command, "of"),
                                      .key = text_of(command, "key"),
                                      .reason = text_of(command, "reason"),
                                      .dry_run = command.contains("dry_run")});
    if (!totals) { return failed(totals.error()); }
    return {{"totals", json::array{totals->matched, totals->replayed, totals->duplicates}}};
  }

  json::object take(const json::object& command) {
    const auto claimed = claim(client_.value(), group_,
                               {.topics = {text_of(command, "topic")},
                                .max = number_of(command, "max").value_or(10),
                                .lease = span_of(command, "lease_ms", 3'600'000),
                                .wait = span_of(command, "wait_ms", 0),
                                .order = order_of(command),
                                .lanes = number_of(command, "lanes").value_or(0),
                                .max_bytes = number_of(command, "max_bytes").value_or(0)});
    if (!claimed) { return failed(claimed.error()); }
    if (!*claimed) { return summary_of({}); }
    json::object result = summary_of(claims_.emplace_back(**claimed).events);
    result["deliveries"] = claims_.back().deliveries;
    return result;
  }

  [[nodiscard]] const GroupClaim& claim_of(const json::object& command) const {
    return claims_.at(number_of(command, "claim").value_or(claims_.size() - 1));
  }

  json::object commit(const json::object& command) {
    const GroupClaim& held = claim_of(command);
    const auto through = number_of(command, "through");
    const std::string cursor = through ? held.events.at(*through).cursor : held.cursor;
    if (!command.contains("text")) { return done(commit_group(client_.value(), group_, held.lease, cursor)); }
    return done(publish_batch(client_.value(), {.publish = {{text_of(command, "results"), event_of(command)}},
                                                .commit = Batch::Commit{group_, held.lease, cursor},
                                                .key = group_ + held.lease + text_of(command, "text")}));
  }

  json::object nack(const json::object& command) {
    return done(nack_group(client_.value(), group_, claim_of(command).lease,
                           {.delay = span_of(command, "delay_ms", 0),
                            .reason = text_of(command, "reason"),
                            .count = !command.contains("uncounted")}));
  }

  json::object renew(const json::object& command) {
    return done(renew_group(client_.value(), group_, claim_of(command).lease, std::chrono::hours(1)));
  }

  json::object work(const json::object& command) {
    json::array handled;
    json::array gaps;
    Worker worker(client_.value().options(), group_,
                  {.topics = {text_of(command, "topic")},
                   .max = number_of(command, "max").value_or(1),
                   .payload = Payload::exact,
                   .retry_delay = std::chrono::milliseconds(10),
                   .on_gap = [&](const std::string& detail) { gaps.emplace_back(detail); }});
    const auto ran = worker.run([&](const ReceivedEvent& event) -> Result<void> {
      handled.emplace_back(event.data);
      if (event.data.starts_with("stop")) { worker.stop(); }
      if (event.data == "fail" || event.data == "stop and give up") {
        return failure(errc::refused, "it fails as it was told");
      }
      if (!command.contains("results")) { return {}; }
      const auto copied = client_->publish(text_of(command, "results"), {.data = event.data});
      return copied ? Result<void>() : std::unexpected(copied.error());
    });
    if (!ran) { return failed(ran.error()); }
    return {{"handled", handled}, {"gaps", gaps}};
  }

  std::string way_;
  std::string group_;  // of the current command
  std::vector<GroupClaim> claims_;
  std::optional<Client> client_;
  std::optional<BatchPublisher> publisher_;
  std::optional<Subscription> subscription_;
  std::int64_t callback_count_ = 0;
  std::deque<json::object> told_;  // by the subscription, until `next` has returned it
};

}  // namespace
}  // namespace weir::client

int main(int argc, char** argv) {
  weir::client::Commands commands(argc > 1 ? argv[1] : "");
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << boost::json::serialize(commands.run(boost::json::parse(line).as_object())) << '\n' << std::flush;
  }
}
