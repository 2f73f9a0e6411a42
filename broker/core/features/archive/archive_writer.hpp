// On the leader, keeps a copy of the cluster in the bucket from which it can be restored: states, and the log behind
// them. Also has what is older deleted (docs/design/packs.md#the-archive).
// Runs on the core strand. One object serves one term as leader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "broker/core/features/archive/audit.hpp"
#include "broker/core/features/archive/state_upload.hpp"
#include "broker/core/features/archive/tail_upload.hpp"
#include "broker/core/tasks/backoff.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

class ArchiveWriter {
 public:
  explicit ArchiveWriter(const ArchiveUses& uses)
      : node_(uses), safe_at_us_(uses.clock.steady_us()), restorable_at_us_(safe_at_us_) {}
  ArchiveWriter(const ArchiveWriter&) = delete;
  ArchiveWriter& operator=(const ArchiveWriter&) = delete;

  /// Call this with every tick.
  void poll();
  void applied(std::size_t entry_bytes);
  /// This pack's copy is suspected, and so are the states that name it. Another follows if the table gives it up.
  void distrust(std::uint64_t pack);
  /// States before this entry name a bad object.
  void distrust_states_before(raft::Index index) { state_needed_at_ = std::max(state_needed_at_, index); }
  /// The bucket has entries that this log does not have. Nothing is stored or deleted from then on.
  [[nodiscard]] bool has_other_history() const { return has_other_history_; }

  /// If anything changes, a state follows the last one after this time at the latest.
  [[nodiscard]] static std::uint64_t state_pause_ms(const BucketLimits& limits);
  /// See BucketStatus.
  [[nodiscard]] raft::Index safe_index() const { return is_restorable() ? safe_index_ : raft::Index{}; }
  [[nodiscard]] std::uint64_t safe_age_ms() const;

 private:
  /// The moment at which an audit began.
  struct Begun {
    raft::Index safe_index;
    std::uint64_t losses = 0;  ///< BucketHealth::losses
  };
  enum class Check : std::uint8_t { waiting = 1, auditing = 2, sweep_due = 3, sweeping = 4 };

  [[nodiscard]] bool is_restorable() const;
  [[nodiscard]] bool is_audited() const { return audited_losses_ == node_.link.health().losses(); }
  void check_if_due();
  void audit();
  void compare_history(const Begun& begun, const Audit& found);
  void audited(const Begun& begun, const Audit& found);
  void take_over(const Audit& found);
  void stop_for_other_history();
  void follow_tail();
  void follow_distrusted();
  [[nodiscard]] bool is_state_due() const;
  void begin_state();
  void end_state();
  void sweep();

  ArchiveUses node_;
  bool has_other_history_ = false;
  std::optional<TailUpload> tail_;  ///< empty until the first audit
  std::optional<StoredState> newest_;
  std::map<std::uint64_t, std::string> distrusted_;  ///< keys, by the number of the pack
  std::uint64_t looked_at_ = 0;                      ///< they take turns
  raft::Index state_needed_at_;                      ///< earlier states name a bad object
  std::optional<StateUpload> upload_;
  std::uint64_t upload_begun_us_ = 0;
  std::uint64_t bytes_since_state_ = 0;
  std::uint64_t bytes_at_upload_ = 0;  ///< of those, the ones that `upload_` has
  Backoff pause_;                      ///< for states
  raft::Index safe_index_;
  std::uint64_t safe_at_us_;        ///< when that entry was the latest
  std::uint64_t restorable_at_us_;  ///< the same, as of the last moment at which a restore would have worked
  // --- an audit, and then a sweep
  Check check_ = Check::waiting;
  std::uint64_t check_at_ms_ = 0;
  Backoff check_pause_;
  std::optional<std::uint64_t> audited_losses_;  ///< Begun::losses of the last audit
  Scope scope_;
};

}  // namespace weir::broker
