// The feature for operators' requests about the members and the log.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/core/feature.hpp"
#include "broker/core/features/admin/capacity.hpp"
#include "broker/core/members/membership.hpp"
#include "broker/core/ports/reading.hpp"
#include "wire/outcome.hpp"

namespace weir::broker {

class Defaults;
class LogOutlines;

class Admin final : public Feature {
 public:
  explicit Admin(const Kernel& kernel);
  ~Admin() override;

  // --- on the leader; other nodes respond with not_leader
  void change_members(const MemberChange& change, std::uint32_t timeout_ms, ChangeDone done);
  /// Hands leadership over to the member of that name or, if the name is empty, to the most up-to-date voter. The
  /// transfer happens, or is given up, within an election timeout.
  [[nodiscard]] std::expected<void, ChangeRefusal> transfer_leadership(const std::string& to);
  /// Compares what all members hold as of one index. Responds after timeout_ms at the latest, with the members that
  /// have reported by then.
  void verify(std::uint32_t timeout_ms, VerifyDone done);

  // --- on any node
  /// Takes this node out of service for maintenance, or puts it back; a restart also puts it back. A drained node
  /// accepts no writes and leads only while nobody else can. It still votes and serves reads.
  [[nodiscard]] std::expected<void, ChangeRefusal> set_duty(Duty duty);
  /// Why a topic's partitions or expiry would be refused under these defaults.
  [[nodiscard]] std::optional<wire::Refused> foresee(const wire::TopicChange& asked, const Defaults& defaults) const;
  [[nodiscard]] CapacityUses capacity_for_topic(const wire::TopicChange& asked, const Defaults& after) const;
  [[nodiscard]] CapacityUses capacity_for_group(const std::string& name) const;
  /// Whether the first event creates its topic.
  [[nodiscard]] bool creates_topics() const;
  /// Returns up to `limit` (<= 1000) entries, starting at `from`; if that is 0, the last `limit` entries.
  void log_outline(raft::Index from, std::uint32_t limit,
                   std::move_only_function<void(std::expected<LogOutline, ReadError>)> done);

 private:
  const Kernel& node_;
  std::unique_ptr<LogOutlines> outlines_;
};

}  // namespace weir::broker
