#include "broker/core/features/admin/admin.hpp"

#include <utility>

#include "broker/core/features/admin/log_outlines.hpp"
#include "broker/core/kernel.hpp"

namespace weir::broker {

Admin::Admin(const Kernel& kernel)
    : node_(kernel), outlines_(std::make_unique<LogOutlines>(kernel.state, kernel.replica, kernel.disk)) {}

Admin::~Admin() = default;

std::optional<wire::Refused> Admin::foresee(const wire::TopicChange& asked, const Defaults& defaults) const {
  return node_.state.topics().check_settings(asked, defaults);
}

CapacityUses Admin::capacity_for_topic(const wire::TopicChange& asked, const Defaults& after) const {
  return topic_capacity(node_.state, asked, after);
}

CapacityUses Admin::capacity_for_group(const std::string& name) const {
  return group_capacity(node_.state, name);
}

bool Admin::creates_topics() const {
  return node_.self.config().topics_auto_create;
}

void Admin::change_members(const MemberChange& change, std::uint32_t timeout_ms, ChangeDone done) {
  node_.loop.handle([&] {
    if (node_.changes.change(change, timeout_ms, std::move(done))) { node_.loop.request_settle(); }
  });
}

std::expected<void, ChangeRefusal> Admin::transfer_leadership(const std::string& to) {
  std::expected<void, ChangeRefusal> asked;
  node_.loop.handle([&] {
    asked = node_.changes.transfer_leadership(to);
    if (asked) { node_.loop.request_settle(); }
  });
  return asked;
}

void Admin::verify(std::uint32_t timeout_ms, VerifyDone done) {
  node_.agreement.verify(timeout_ms, std::move(done));
}

std::expected<void, ChangeRefusal> Admin::set_duty(Duty duty) {
  const bool was_drained = node_.changes.is_drained();
  auto set = node_.changes.set_duty(duty);
  node_.loop.handle([&] {
    if (!was_drained && node_.changes.hand_over()) { node_.loop.request_settle(); }
  });
  return set;
}

void Admin::log_outline(raft::Index from, std::uint32_t limit, LogOutlines::Done done) {
  outlines_->read(from, limit, std::move(done));
}

}  // namespace weir::broker
