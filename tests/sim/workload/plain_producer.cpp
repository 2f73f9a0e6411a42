#include "tests/sim/workload/plain_producer.hpp"

#include <algorithm>
#include <iterator>

#include "tests/sim/checkers/checkers.hpp"
#include "tests/sim/workload/request.hpp"

namespace weir::sim {
namespace {

/// Outlasts many an election and partition, so that batches come back from a deposed leader.
constexpr std::uint32_t kPlainTimeoutMs = 4'000;

}  // namespace

void PlainProducer::start() {
  world_.timeline.after(dice_.between(20, 400) * kMillisecond, [this] {
    if (is_retired_) { return; }
    if (world_.checkers->model.level() >= wire::Level::kafka) { step(); }
    start();
  });
}

/// Batches that were on their way still reach a connection that is about to close.
void PlainProducer::step() {
  if (link_ && link_->connection.is_up()) {
    for (std::uint32_t left = dice_.between(1, 2); left > 0; --left) { send(); }
    if (!link_->connection.is_closing && !dice_.chance(1, 30)) { return; }
  }
  auto connection = draw_connection(world_, dice_);
  link_ = connection ? std::make_shared<Link>(Link{.connection = *std::move(connection)}) : nullptr;
}

/// Its number stands where other producers have the sequence number, which tells it apart in the predictions.
void PlainProducer::send() {
  const std::uint32_t number = next_number_++;
  const std::uint32_t count = std::max(1U, world_.checkers->model.partition_count(topic_));
  const std::string partition = partition_name(topic_, dice_.below(count));
  const RequestEvent record{.topic = topic_, .id = {}, .body = "plain " + std::to_string(number)};
  ++link_->in_flight;
  produce_checked(world_, link_->connection, record_batch({.sequence = number}, partition, {&record, 1}),
                  kPlainTimeoutMs,
                  [this, link = link_, number](const wire::Outcome& outcome) { answered(*link, number, outcome); });
}

void PlainProducer::answered(Link& link, std::uint32_t number, const wire::Outcome& outcome) {
  --link.in_flight;
  link.connection.note(outcome);
  if (is_unknown(outcome) && !link.cut_before) { link.cut_before = next_number_; }
  const auto* const published = std::get_if<wire::Published>(&outcome);
  if (published == nullptr) { return; }
  const std::string batch = "batch " + std::to_string(number) + " of a producer without idempotence";
  if (link.cut_before && number >= *link.cut_before) {
    world_.checkers->verdict.fail(batch + " is stored, although an earlier one of its connection may be lost");
  }
  const auto own = link.stored.emplace(number, published->results.front().position).first;
  const bool is_behind_earlier = own == link.stored.begin() || std::prev(own)->second < own->second;
  const bool is_before_later = std::next(own) == link.stored.end() || own->second < std::next(own)->second;
  if (!is_behind_earlier || !is_before_later) {
    world_.checkers->verdict.fail(batch + " and another of its connection are stored in the wrong order");
  }
}

}  // namespace weir::sim
