// A publisher and a subscriber that never give up, and what they find: how many events were acknowledged, lost and
// doubled while people break things. Each has a thread, which lasts as long as the process and works only while
// somebody looks.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <string>
#include <string_view>

#include "clients/cpp/client.hpp"

namespace weir::cli {

/// The publisher sends 1, 2, 3 …, each once the one before it is stored. So a reader must get them in this order, each
/// once. Pure.
class NumberCheck {
 public:
  explicit NumberCheck(std::uint64_t next) : next_(next) {}
  void saw(std::uint64_t number);
  [[nodiscard]] std::uint64_t next() const { return next_; }
  [[nodiscard]] std::uint64_t lost() const { return lost_; }
  [[nodiscard]] std::uint64_t doubled() const { return doubled_; }

 private:
  std::uint64_t next_;
  std::uint64_t lost_ = 0;
  std::uint64_t doubled_ = 0;
};

struct CheckerCounts {
  std::uint64_t acknowledged = 0;
  std::uint64_t read = 0;  ///< the last number that was read
  std::uint64_t lost = 0;
  std::uint64_t doubled = 0;
};

class PlaygroundChecker {
 public:
  static constexpr std::string_view kTopic = "playground/checker";

  /// `options` name all nodes. `run` is part of the ids, and new with each start of the process. Lives until the
  /// process ends, because its threads do.
  PlaygroundChecker(client::ClientOptions options, std::string run);
  PlaygroundChecker(const PlaygroundChecker&) = delete;
  PlaygroundChecker& operator=(const PlaygroundChecker&) = delete;

  /// Any thread.
  void work(bool is_wanted);
  [[nodiscard]] CheckerCounts counts() const;

 private:
  [[noreturn]] void publish();
  [[noreturn]] void subscribe();
  /// Reads on after `cursor`, and returns up to where it came. Ends when nobody looks, and when the node that it reads
  /// from has fallen behind, as one that is frozen or cut off does.
  std::string read_on(const client::ClientOptions& options, const std::string& cursor, NumberCheck& check);
  void take(const client::ReceivedEvent& event, NumberCheck& check);

  const client::ClientOptions options_;
  const std::string run_;
  std::promise<std::string> first_;  ///< the cursor after number 1
  std::future<std::string> first_known_ = first_.get_future();
  std::atomic<bool> is_wanted_ = false;
  std::atomic<std::uint64_t> acknowledged_ = 0;
  std::atomic<std::uint64_t> read_ = 0;
  std::atomic<std::uint64_t> lost_ = 0;
  std::atomic<std::uint64_t> doubled_ = 0;
};

}  // namespace weir::cli
