#include "tests/sim/checkers/live_checker.hpp"

#include <deque>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/reading/live_router.hpp"
#include "tests/sim/dice.hpp"

namespace weir::sim {

class LiveChecker::Subscriber final : public broker::LiveRouter::Member {
 public:
  /// An empty `pattern` stands for the topic of the latest event, at each read.
  Subscriber(const LiveChecker& checker, broker::LiveRouter& router, Dice& dice, std::string pattern)
      : checker_(checker), router_(router), dice_(dice), pattern_(std::move(pattern)) {}
  ~Subscriber() override {
    if (is_live()) { router_.leave(*this); }
  }
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;

  /// Reads to the end by cursor, or joins with the result of that.
  void catch_up(const broker::LocalState& state) {
    if (const auto read_at = std::exchange(read_at_, std::nullopt)) {
      static_cast<void>(router_.join(*this, selector_, after_, *read_at, filter_));
      return;
    }
    const auto& events = checker_.model_.events();
    const std::string pattern(pattern_.empty() && !events.empty() ? topic_in(events.back().topic) : pattern_);
    selector_ = std::make_shared<const broker::Selector>(broker::selector_of(std::vector{pattern}));
    if (selector_->patterns.empty()) { return; }
    filter_ = dice_.chance(1, 3) ? draw_filter() : nullptr;
    after_ = state.last_position();
    read_at_ = state.applied_index();
  }

  Position push(const broker::Pushed& pushed) override {
    if (dice_.chance(1, 50)) { return leave(); }
    const bool takes_all = pushed.events.empty() || dice_.chance(9, 10);
    const auto taken = pushed.events.first(takes_all ? pushed.events.size() : (pushed.events.size() + 1) / 2);
    pass(taken, takes_all ? pushed.to : taken.back().position);
    return takes_all && pushed.is_last ? leave() : after_;
  }

 private:
  /// Up to three keys that events have had.
  broker::LiveRouter::Filter draw_filter() {
    const auto& events = checker_.model_.events();
    if (events.empty()) { return nullptr; }
    auto filter = std::make_shared<broker::EventFilter>();
    for (std::uint32_t count = dice_.between(1, 3); count > 0; --count) {
      filter->keys.insert(events[dice_.below(events.size())].key);
    }
    return filter;
  }

  Position leave() {
    pass({}, router_.reached(*this));
    router_.leave(*this);
    return after_;
  }

  void pass(std::span<const broker::ReadEvent> events, Position to) {
    const auto& all = checker_.model_.events();
    if (to.value > all.size()) { return fail("is moved beyond the log, to", to); }
    for (; after_ < to; after_ = after_.next()) {
      const ModelEvent& expected = all[after_.value];
      if (!selector_->matches(expected.topic) || (filter_ && !filter_->keys.contains(expected.key))) { continue; }
      if (events.empty() || events.front().position != after_.next()) { return fail("misses position", after_.next()); }
      const broker::ReadEvent& got = events.front();
      if (got.offset.value != expected.offset || got.time_ms != expected.time_ms || got.view().body != expected.body) {
        return fail("gets a wrong event at position", got.position);
      }
      events = events.subspan(1);
    }
    if (!events.empty()) { fail("gets an event that it does not want, or twice, at", events.front().position); }
  }

  void fail(const std::string& what, Position at) const {
    checker_.verdict_.fail("a live subscriber of " + selector_->text() + what + " " + std::to_string(at.value));
  }

  const LiveChecker& checker_;
  broker::LiveRouter& router_;
  Dice& dice_;
  const std::string pattern_;
  std::shared_ptr<const broker::Selector> selector_;
  broker::LiveRouter::Filter filter_;
  Position after_;
  std::optional<raft::Index> read_at_;
};

class LiveChecker::Thread final : public broker::RunListener {
 public:
  Thread(const LiveChecker& checker, std::uint64_t seed) : dice_(seed), router_(dice_.chance(1, 2) ? 24 : 100'000) {
    for (const char* pattern : {"**", "**", "**", "e/*", "", ""}) {
      subscribers_.emplace_back(checker, router_, dice_, pattern);
    }
  }

  [[nodiscard]] bool has_subscribers() const override { return true; }
  void applied(std::shared_ptr<const broker::AppliedRun> run) override { runs_.push_back(std::move(run)); }

  void take_turn(const broker::LocalState& state) {
    for (; !runs_.empty() && dice_.chance(2, 3); runs_.pop_front()) {
      dice_.chance(1, 200) ? router_.skip_to(runs_.front()->last_index) : router_.add(runs_.front());
    }
    // While the thread does other work, subscribers join rounds that have begun, and more events arrive for these.
    if (dice_.chance(1, 200)) { is_busy_ = !is_busy_; }
    while (!is_busy_ && router_.has_work() && dice_.chance(3, 4)) { router_.serve_next(); }
    for (Subscriber& subscriber : subscribers_) {
      if (!subscriber.is_live() && state.applied_index() != raft::Index{} && dice_.chance(1, 8)) {
        subscriber.catch_up(state);
      }
    }
  }

 private:
  Dice dice_;
  broker::LiveRouter router_;
  std::deque<std::shared_ptr<const broker::AppliedRun>> runs_;
  std::list<Subscriber> subscribers_;
  bool is_busy_ = false;
};

void LiveChecker::started(SimNode& node) {
  auto& thread = threads_[node.place()];
  thread = std::make_shared<Thread>(*this, 1'000 * node.boot() + node.place());
  node.node().follow(thread);
}

void LiveChecker::after(SimNode& node) {
  if (verdict_.holds()) { threads_.at(node.place())->take_turn(node.node().state()); }
}

}  // namespace weir::sim
