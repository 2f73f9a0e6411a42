#include "clients/dev/playground/checker.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <thread>
#include <utility>
#include <variant>

#include "clients/cpp/subscription.hpp"

namespace weir::cli {
namespace {

using std::chrono::milliseconds;

/// Ten events a second meet every fault, cost the nodes nothing, and leave other entries in the picture of the log.
constexpr milliseconds kPublishPause{100};
/// How long a node may withhold an event that was acknowledged before the subscriber asks another one.
constexpr milliseconds kReadPatience{1'000};

}  // namespace

void NumberCheck::saw(std::uint64_t number) {
  if (number < next_) {
    ++doubled_;
    return;
  }
  lost_ += number - next_;
  next_ = number + 1;
}

PlaygroundChecker::PlaygroundChecker(client::ClientOptions options, std::string run)
    : options_(std::move(options)), run_(std::move(run)) {
  std::thread([this] { publish(); }).detach();
  std::thread([this] { subscribe(); }).detach();
}

void PlaygroundChecker::work(bool is_wanted) {
  is_wanted_ = is_wanted;
  is_wanted_.notify_all();
}

CheckerCounts PlaygroundChecker::counts() const {
  return {.acknowledged = acknowledged_, .read = read_, .lost = lost_, .doubled = doubled_};
}

void PlaygroundChecker::publish() {
  client::Client broker(options_);
  for (std::uint64_t number = 1;; std::this_thread::sleep_for(kPublishPause)) {
    is_wanted_.wait(false);
    const std::string text = std::to_string(number);
    const auto stored = broker.publish(kTopic, {.data = text, .id = run_ + "-" + text});
    // Whatever went wrong, the same event is published again: its id makes that safe.
    if (!stored) { continue; }
    if (number == 1) { first_.set_value(stored->cursor); }
    acknowledged_ = number;
    ++number;
  }
}

void PlaygroundChecker::subscribe() {
  std::string cursor = first_known_.get();
  read_ = 1;
  NumberCheck check(2);
  client::ClientOptions options = options_;
  for (;; std::this_thread::sleep_for(kPublishPause)) {
    is_wanted_.wait(false);
    cursor = read_on(options, cursor, check);
    std::ranges::rotate(options.servers, options.servers.begin() + 1);
  }
}

std::string PlaygroundChecker::read_on(const client::ClientOptions& options, const std::string& cursor,
                                       NumberCheck& check) {
  client::Subscription events(options, {.pattern = std::string(kTopic), .from = "after:" + cursor});
  std::string seen = cursor;
  auto last_news = client::Clock::now();
  while (is_wanted_) {
    const auto notice = events.next(kReadPatience);
    if (!notice) { break; }
    const auto* event = *notice ? std::get_if<client::ReceivedEvent>(&**notice) : nullptr;
    if (event != nullptr) {
      take(*event, check);
      seen = event->cursor;
      last_news = client::Clock::now();
    } else if (read_ < acknowledged_ && client::Clock::now() >= last_news + kReadPatience) {
      break;
    }
  }
  return seen;
}

void PlaygroundChecker::take(const client::ReceivedEvent& event, NumberCheck& check) {
  if (!event.id.value_or("").starts_with(run_ + "-")) { return; }  // somebody else publishes to this topic
  std::uint64_t number = 0;
  std::from_chars(event.data.data(), event.data.data() + event.data.size(), number);
  check.saw(number);
  read_ = check.next() - 1;
  lost_ = check.lost();
  doubled_ = check.doubled();
}

}  // namespace weir::cli
