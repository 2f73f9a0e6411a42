#include "tests/sim/workload/ending_writer.hpp"

#include <utility>

#include "broker/core/state/tables/schedule/envelope.hpp"
#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/sim_node.hpp"
#include "tests/sim/workload/framing.hpp"

namespace weir::sim {
namespace {

constexpr std::uint32_t kEndingTimeoutMs = 2'000;
constexpr std::array kTimedKeys{"ann", "bob", "cy"};

/// The model checks what the log makes of it.
void write_and_ignore(SimNode& node, broker::WriteRequest request) {
  node.node().write(std::move(request), kEndingTimeoutMs, [](const wire::Outcome&) {});
}

}  // namespace

EndingWriter::EndingWriter(World& world, Dice dice)
    : world_(world),
      dice_(dice),
      expire_max_ms_(dice_.chance(1, 2) ? 1'000 : 4'000),
      ttl_max_ms_(dice_.chance(1, 2) ? 200 : 1'500) {}

void EndingWriter::start() {
  if (world_.timeline.now_us() >= world_.settings.faults_us) { return; }
  world_.timeline.after(dice_.between(1, 70) * kMillisecond, [this] {
    SimNode& node = *world_.nodes[dice_.below(world_.nodes.size())];
    if (node.ready()) {
      node.later(0, [this, &node] { act(node); });
    }
    start();
  });
}

void EndingWriter::act(SimNode& node) {
  const Model& model = world_.checkers->model;
  const std::size_t kind = dice_.below(100);
  world_.history.note("ending", node.place(), kind);
  if (model.level() < wire::Level::expiry) {
    if (kind < 10) { submit(node, draw_batch(0, Batch::plain)); }
  } else if (model.default_expire_ms() == 0 || kind < 1) {
    write_and_ignore(node, draw_default());
  } else if (kind < 3) {
    write_and_ignore(node, draw_change());
  } else if (kind < 9) {
    if (dice_.chance(1, 3)) { return_late(node, current_); }
    previous_ = std::exchange(current_, dice_.below(kEndingTopics.size()));
  } else if (kind < 11) {
    submit(node, draw_batch(current_, Batch::closing));
  } else if (kind < 20) {
    submit(node, draw_claim());
  } else if (kind < 30) {
    write_and_ignore(node, draw_delayed());
  } else if (kind < 34) {
    write_and_ignore(node, draw_person());
  } else if (const auto& earlier = repeatable_[current_]; kind < 55 && !earlier.empty()) {
    submit(node, earlier[dice_.below(earlier.size())]);
  } else {
    submit(node, draw_batch(current_, kind < 65 ? Batch::with_key : Batch::plain));
  }
}

void EndingWriter::return_late(SimNode& node, std::size_t topic) {
  const std::uint64_t delay_ms = world_.checkers->model.default_expire_ms() + dice_.below(100);
  node.later(delay_ms * kMillisecond, [this, &node, topic] {
    if (world_.timeline.now_us() < world_.settings.faults_us) { submit(node, draw_batch(topic, Batch::plain)); }
  });
}

wire::TopicChange EndingWriter::draw_default() {
  wire::TopicChange change{.topic = std::string(kEndingPrefix) + "*", .settings = {}};
  change.settings.expire_ms = dice_.between(200, expire_max_ms_);
  return change;
}

/// Some topics stay to the end, with the packs of their forgotten namesakes before them.
wire::TopicChange EndingWriter::draw_change() {
  wire::TopicChange change{.topic = kEndingTopics[current_], .settings = {}};
  if (dice_.chance(1, 8)) {
    change.topic = kLastingTopic;
    change.settings.count = {.kind = wire::Setting::Kind::value, .value = dice_.between(1, 4)};
  } else if (current_ == 0) {
    change.action = wire::TopicAction::remove;
    if (!removals_.empty() && dice_.chance(1, 3)) { return removals_[dice_.below(removals_.size())]; }
    const Model& model = world_.checkers->model;
    if (dice_.chance(1, 2)) {
      change.expected = wire::ExpectedEnd{.next = Offset{model.next_offset(change.topic)},
                                          .incarnation = model.incarnation(change.topic)};
      removals_.push_back(change);
    }
  } else if (dice_.chance(1, 2)) {
    change.settings.count = {.kind = wire::Setting::Kind::value, .value = dice_.between(2, 15)};
    if (dice_.chance(1, 2)) {
      change.settings.dedup_ms = {.kind = wire::Setting::Kind::value, .value = dice_.between(200, 10'000)};
    }
  } else {
    change.settings.expire_ms = dice_.chance(1, 3) ? 0 : dice_.between(200, 2 * expire_max_ms_);
  }
  return change;
}

std::string EndingWriter::draw_common_id() {
  return "common-" + std::to_string(dice_.below(6));
}

std::shared_ptr<Request> EndingWriter::draw_batch(std::size_t topic, Batch kind) {
  auto request = std::make_shared<Request>();
  request->number = ++last_number_;
  const std::string name = "e" + std::to_string(request->number);
  const bool has_ids = dice_.chance(kind == Batch::with_key ? 1 : 3, 4);
  const bool knows_marks = world_.checkers->model.level() >= wire::Level::marks;
  wire::PublishBuilder builder;
  for (std::size_t left = dice_.between(1, 4); left > 0; --left) {
    RequestEvent& event = request->events.emplace_back();
    event.topic = kEndingTopics[topic];
    if (kind == Batch::with_key && dice_.chance(1, 2)) {
      event.topic = dice_.chance(1, 2) ? kLastingTopic : kEndingTopics[previous_];
    }
    event.body = name + "." + std::to_string(left);
    if (has_ids) { event.id = dice_.chance(1, 8) ? draw_common_id() : event.body; }
    wire::EventView view{
        .topic = event.topic, .id = event.id, .key = kTimedKeys[dice_.below(kTimedKeys.size())], .body = event.body};
    const std::string ttl = std::to_string(dice_.between(1, ttl_max_ms_));
    // An event behind the last one refuses its whole batch.
    if (kind == Batch::closing && (left == 1 || dice_.chance(1, 8))) {
      view.headers.push_back({values::kLastMark, {}});
    } else if (knows_marks && dice_.chance(1, 3)) {
      view.headers.push_back({values::kTtlMark, ttl});
    }
    builder.add(view);
  }
  if (kind == Batch::with_key) {
    request->key = name;
    builder.set_request_id(name);
  }
  request->bytes = builder.finish().value();
  request->repeatable = has_ids || kind == Batch::with_key;
  if (request->repeatable) { repeatable_[topic].push_back(request); }
  return request;
}

std::shared_ptr<Request> EndingWriter::draw_claim() {
  wire::IdClaim claim{.topic = kEndingTopics[current_], .source = {}, .id = draw_common_id()};
  claim.owner = "w" + std::to_string(dice_.below(2));
  if (dice_.chance(1, 4)) {
    claim.action = wire::ClaimAction::release;
  } else if (dice_.chance(1, 3)) {
    claim.lease_ms = dice_.between(100, 8'000);
  }
  auto request = std::make_shared<Request>();
  request->number = ++last_number_;
  request->claim = std::move(claim);
  return request;
}

broker::WriteRequest EndingWriter::draw_delayed() {
  const std::string body = "e" + std::to_string(++last_number_);
  const std::string ttl = std::to_string(dice_.between(1, ttl_max_ms_));
  const std::string due = broker::due_after(dice_.below(dice_.chance(1, 5) ? 2 * expire_max_ms_ : 500));
  wire::EventView view{.topic = kEndingTopics[current_], .key = kTimedKeys[dice_.below(2)], .body = body};
  if (dice_.chance(2, 3)) { view.headers.push_back({values::kReplaceMark, {}}); }
  if (dice_.chance(1, 4)) { view.headers.push_back({values::kTtlMark, ttl}); }
  wire::PublishBuilder builder;
  builder.add(broker::in_envelope(view, due));
  return broker::to_write_request(builder.finish().value()).value();
}

/// Its time to live often outlasts the retention of its event, and then an erasure.
broker::WriteRequest EndingWriter::draw_person() {
  const std::string body = "e" + std::to_string(++last_number_);
  const std::string key = std::string(kPersonPrefix) + body;
  const std::string ttl = std::to_string(dice_.between(1'000, 15'000));
  wire::PublishBuilder builder;
  builder.add({.topic = kLastingTopic, .key = key, .headers = {{values::kTtlMark, ttl}}, .body = body});
  return broker::to_write_request(builder.finish().value()).value();
}

void EndingWriter::submit(SimNode& node, const std::shared_ptr<Request>& request) {
  auto done = [this, attempt = world_.checkers->clients.begin(request)](const wire::Outcome& outcome) {
    const auto* const refused = std::get_if<wire::Refused>(&outcome);
    if (refused != nullptr && !is_unknown(outcome)) { ++attempt.request->refused; }
    world_.history.say([&] {
      return "request " + std::to_string(attempt.request->number) + ": " +
             (refused != nullptr ? refused->detail : "done");
    });
    // The node may not have applied the LEVEL entry yet.
    if (refused != nullptr && refused->kind == wire::RefusalKind::level_too_low) { return; }
    world_.checkers->clients.answered(attempt, outcome);
  };
  broker::WriteRequest write =
      request->claim ? broker::WriteRequest(*request->claim) : broker::to_write_request(request->bytes).value();
  node.node().write(perhaps_framed(world_, node, std::move(write)), kEndingTimeoutMs, std::move(done));
}

}  // namespace weir::sim
