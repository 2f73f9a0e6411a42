// Draws the requests of clients: new ones, and repeats of earlier ones. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/model.hpp"
#include "tests/sim/dice.hpp"
#include "tests/sim/features.hpp"
#include "tests/sim/workload/request.hpp"

namespace weir::sim {

inline constexpr std::array kTopics{"a/1", "a/2", "b", "c/x/y", "c/x/z"};
/// For all topics but the first, which always has one partition.
inline constexpr std::uint32_t kPartitionsDrawnMax = 4;

class RequestMaker {
 public:
  RequestMaker(const Model& model, const Features& features, Dice dice)
      : model_(model),
        dice_(dice),
        has_busy_id_(dice_.chance(1, 4)),
        chooses_partitions_(features.has(Feature::chosen_partitions)) {}

  /// Returns a new request, or an earlier one again. A repeat has the same ids, so that it is stored at most once.
  std::shared_ptr<Request> next();
  /// Returns an id that was used before, or one that never was.
  wire::IdClaim some_id();

 private:
  std::shared_ptr<Request> draw();
  /// Owners claim ids for a while or for good, renew and release them. Some claims have no owner.
  [[nodiscard]] wire::IdClaim draw_claim();
  /// One of a few ids that all owners want. They change now and then, as those with an event are taken.
  [[nodiscard]] wire::IdClaim job();
  /// One owner claims the same id for good and releases it, until that is refused.
  [[nodiscard]] wire::IdClaim busy_claim();
  /// A recent repeatable request or an old one. Requires that there is one.
  [[nodiscard]] const std::shared_ptr<Request>& earlier();
  void draw_events(Request& request, std::size_t kind);
  /// Gives the request a key, seldom a used one. Some such requests repeat events, or a whole batch. The principal
  /// follows from the request's number.
  void draw_key(Request& request);
  /// For some of the events, whatever their keys. Seldom, there is no such partition.
  void choose_partitions(Request& request);
  void add_event(Request& request, std::string id);
  void draw_reuse(Request& request);
  [[nodiscard]] std::string topic();
  [[nodiscard]] std::string fresh_id() { return "i" + std::to_string(++last_id_); }

  const Model& model_;
  Dice dice_;
  bool has_busy_id_;
  bool chooses_partitions_;
  std::vector<std::shared_ptr<Request>> repeatable_;  ///< oldest first
  std::uint64_t last_number_ = 0;
  std::uint64_t last_id_ = 0;
};

}  // namespace weir::sim
