// On the leader, gives up a pack whose object is lost. A topic loses events only at its beginning, so each topic of the
// pack then begins behind it, and readers get a gap (docs/design/packs.md#wrong-bytes).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/core/consensus/replica.hpp"
#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/state/entries/log_time.hpp"
#include "broker/core/tasks/task.hpp"

namespace weir::broker {

class LostPacks : public Task {
 public:
  LostPacks(const LocalState& state, Replica& replica, LogTime& log_time, Disk& disk, const Clock& clock)
      : state_(state), replica_(replica), log_time_(log_time), disk_(disk), clock_(clock) {}

  /// The same as Archive::give_up_pack.
  void give_up(std::uint64_t number, GiveUp how, GiveUpDone done);
  void tick() override;
  void reset() override { abandon("leadership was lost meanwhile; try again"); }
  void stop(const std::string& why) override { abandon(why); }

 private:
  /// The last event that a topic has in the pack.
  struct End {
    std::string topic;
    Offset offset;
    Position position;
  };
  enum class Stage : std::uint8_t { checking = 1, counting = 2, raising_floors = 3, merging = 4 };
  struct Request {
    PackRow row;
    GiveUp how = GiveUp::look;
    GiveUpDone done;
    GivenUp result;
    Stage stage = Stage::checking;
    std::vector<End> ends = {};
    std::size_t passed = 0;  ///< of `ends`, in this stage
    raft::Index proposed = {};
  };

  [[nodiscard]] static BucketResult<std::optional<std::vector<End>>> ends_if_lost(storage::ObjectStore& bucket,
                                                                                  const BuiltPack& pack);
  /// Empty if the topic begins behind the pack.
  [[nodiscard]] std::optional<wire::Floor> floor_behind(const End& end) const;
  void count();
  void raise_floors();
  void merge_again();
  void abandon(const std::string& why);
  void refuse(ChangeRefusalKind kind, std::string detail);

  const LocalState& state_;
  Replica& replica_;
  LogTime& log_time_;
  Disk& disk_;
  const Clock& clock_;
  std::optional<Request> request_;
};

}  // namespace weir::broker
