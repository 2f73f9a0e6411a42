#include "broker/app/quarantine_watch.hpp"

#include <chrono>
#include <utility>

#include "storage/quarantine.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

storage::Error cause_of(const storage::Damage& damage) {
  return {.code = storage::Errc::damaged, .text = damage.why, .path = damage.file};
}

}  // namespace

QuarantineWatch::QuarantineWatch(storage::Damage damage, const Config& config, const Node& node, const Clock& clock,
                                 const Log& log, std::function<void(DataLoss)> restart)
    : damage_(std::move(damage)), config_(config), node_(node), clock_(clock), log_(log), restart_(std::move(restart)) {
  if (damage_.is_taken_back()) {
    log_.warn("the data that was set aside is whole, and in use again", {{"why", damage_.why}});
    if (may_rejoin(config_)) { quarantine_.emplace(Quarantine::Copy::taken_back, clock_.steady_us()); }
  } else if (damage_.keeps_data()) {
    log_.error(
        "DAMAGED: the data of this node was set aside in its folder; the node starts empty and gets all data from "
        "the other members",
        {{"why", damage_.why}});
    if (damage_.is_refutable()) { quarantine_.emplace(Quarantine::Copy::set_aside, clock_.steady_us()); }
  } else {
    log_.warn("the data of this node was deleted; it gets all data from the other members", {{"why", damage_.why}});
  }
}

void QuarantineWatch::tick() {
  if (!quarantine_ || quarantine_->is_settled()) { return; }
  take_finding();
  switch (quarantine_->next(node_.status(), clock_.steady_us())) {
    case Quarantine::Step::none:
      break;
    case Quarantine::Step::verify:
      verification_ = std::async(std::launch::async, [data = config_.data, damage = damage_, node = config_.node.name] {
        storage::begin_thread("weir-verify");
        return storage::verify_quarantined(data, damage, node);
      });
      break;
    case Quarantine::Step::take_back:
      log_.info("nobody has readmitted this node; it restarts with the data that was set aside");
      restart_({.cause = cause_of(damage_), .of = DataLoss::Of::empty_replica});
      break;
    case Quarantine::Step::set_aside:
      log_.info("the cluster continues without the data that was taken back; this node restarts empty");
      restart_({.cause = cause_of(damage_), .of = DataLoss::Of::late_replica});
      break;
  }
}

void QuarantineWatch::take_finding() {
  if (!verification_.valid() || verification_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    return;
  }
  const auto whole = verification_.get();
  if (whole) { return quarantine_->verified(Quarantine::Finding::whole, clock_.steady_us()); }
  const storage::Error& error = whole.error();
  if (std::exchange(last_error_, error.text) != error.text) {
    log_.warn("the data that was set aside cannot be taken back", {{"why", error.text}});
  }
  const bool is_evidence = error.code == storage::Errc::damaged && !error.is_failed_read;
  quarantine_->verified(is_evidence ? Quarantine::Finding::damaged : Quarantine::Finding::unreadable,
                        clock_.steady_us());
}

}  // namespace weir::broker
