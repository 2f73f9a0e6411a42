// Chooses the topics that /metrics names: the largest and the busiest. The others are summed up, so that the metrics
// stay small. There may be 100,000 topics. A scrape therefore looks at only some of them, and a choice is made after
// each pass over all. A topic is as busy as its count of events has grown since the pass before, which costs 32 bytes
// for each topic. Any thread; the mutex belongs to the metrics, and only scrapes take it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/ports/reading.hpp"

namespace weir::broker {

/// What /metrics says of topics.
struct TopicShares {
  std::vector<TopicInfo> named;
  std::uint64_t other_bytes = 0;   ///< retained by the topics that are not named
  std::uint64_t other_events = 0;  ///< stored in topics while they were not named, since the first scrape
};

class BusyTopics {
 public:
  /// More would be hard to tell apart on a dashboard.
  static constexpr std::size_t kLargestMax = 20;
  static constexpr std::size_t kBusiestMax = 10;
  /// How much one scrape looks at: up to three pages, each in a turn of the core strand of a fifth of a millisecond.
  static constexpr std::size_t kPageMax = 500;
  static constexpr std::size_t kPagesPerScrape = 3;

  /// Which topics to look at next.
  [[nodiscard]] TopicQuery next() const;
  /// `found` is the answer to `asked`, which next() returned. Returns true if all topics have been seen.
  bool look(const TopicQuery& asked, const TopicPage& found);
  [[nodiscard]] std::vector<std::string> named() const;
  /// `named`: the present state of those topics; `position`: that of the last event.
  [[nodiscard]] TopicShares shares(Position position, std::vector<TopicInfo> named);

 private:
  struct Candidate {
    std::string name;
    std::uint64_t bytes = 0;
    double weight = 0;
  };
  struct Count {
    std::size_t name_hash = 0;
    std::uint64_t events = 0;
  };
  /// By one measure, the heaviest first.
  struct Ranking {
    std::vector<Candidate> chosen;      ///< by the last pass
    std::vector<Candidate> candidates;  ///< of this pass

    /// Null if the topic is not chosen.
    [[nodiscard]] const Candidate* find(const std::string& name) const;
    void keep(std::size_t count_max);
  };

  void weigh(const TopicInfo& topic);
  /// Since the pass before; 0 in the first one.
  [[nodiscard]] std::uint64_t growth(const Count& now) const;
  void choose();

  mutable std::mutex mutex_;
  std::string after_;  ///< the last topic seen; empty: the next one is the first
  Ranking largest_;
  Ranking busiest_;
  std::vector<Count> counts_;                        ///< of this pass
  std::optional<std::vector<Count>> counts_before_;  ///< of the last pass, sorted by hash
  std::uint64_t bytes_ = 0;                          ///< of all topics in this pass
  std::vector<std::string> named_;
  std::uint64_t other_bytes_ = 0;
  std::map<std::string, std::int64_t> counted_;  ///< events of the named topics at the last scrape
  std::int64_t counted_to_ = -1;                 ///< the position then; -1: there was no scrape
  std::int64_t other_events_ = 0;
  std::int64_t other_events_shown_ = 0;
};

}  // namespace weir::broker
