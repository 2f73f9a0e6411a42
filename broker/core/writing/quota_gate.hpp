// On the leader, refuses the writes that would exceed the quota of a pattern (docs/design/state.md#quotas).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/core/ports/write_job.hpp"
#include "broker/core/tasks/scope.hpp"
#include "broker/core/writing/quota_book.hpp"

namespace weir::broker {

class QuotaGate {
 public:
  QuotaGate(const StateView& state, const RetentionLimits& retention, std::size_t looks)
      : state_(state), book_(state, retention, looks) {}

  [[nodiscard]] QuotaBook& book() { return book_; }
  /// Unless it is refused, the write counts as used until it gets its response. One that exceeds a quota but may be a
  /// retry is changed so that it can store nothing new.
  [[nodiscard]] std::optional<wire::Refused> admit(WriteJob& job);

 private:
  /// What writes add to one account.
  struct Growth {
    std::uint64_t bytes = 0;
    std::map<std::string, std::size_t, std::less<>> topics;  ///< new ones, and how many writes create each
  };
  using Growths = std::map<QuotaBook::Account, Growth>;

  [[nodiscard]] std::optional<wire::Refused> add(const WriteRequest& request, Growths& growths);
  /// What a write does to `quota.bytes`.
  struct Demand {
    std::uint64_t bytes = 0;
    bool needs_room = true;  ///< false: it passes a full quota
  };
  [[nodiscard]] std::uint64_t size_of(const wire::PublishView& events, std::uint32_t ordinal) const;
  [[nodiscard]] Demand demand_of(const wire::PublishView& events, std::uint32_t ordinal) const;
  /// Whether the topic's own retention will bring the account back within `limit`.
  [[nodiscard]] bool retention_makes_room(std::string_view topic, std::uint64_t used, std::uint64_t limit) const;
  /// Counts into `pending_` at once.
  [[nodiscard]] std::optional<wire::Refused> add(std::string_view topic, Demand demand, Growths& growths);
  void release(const Growths& growths);

  const StateView& state_;
  QuotaBook book_;
  Growths pending_;
  Scope scope_;
};

}  // namespace weir::broker
