#include "broker/core/history/packer/pack_reports.hpp"

namespace weir::broker {
namespace {

/// A report may be lost, and a new leader knows none.
constexpr std::uint64_t kRepeatReportUs = 1'000'000;

[[nodiscard]] bool has_wish(const wire::PackReport& report) {
  return report != wire::PackReport{.erased_to = report.erased_to};
}

}  // namespace

void PackReports::tick() {
  const wire::PackReport own = own_();
  if (!has_wish(own) && !sent_.lacks_room) { return; }
  const raft::NodeId leader = replica_.raft().leader();
  if (replica_.leads()) {
    sent_ = {};
    grant(own);
  } else if (leader != raft::kNobody && (own != sent_ || clock_.steady_us() >= repeat_at_us_)) {
    answer(leader, own);
  }
}

void PackReports::answer(raft::NodeId leader, const wire::PackReport& own) {
  sent_ = own;
  repeat_at_us_ = clock_.steady_us() + kRepeatReportUs;
  static_cast<void>(network_.send(leader, own));
}

/// A wish beyond the log would be granted again with each entry. If the leader only lags, the member repeats it.
void PackReports::grant(const wire::PackReport& report) {
  if (!replica_.leads()) { return; }
  const raft::Index last = replica_.raft().last_index();
  if (report.cut_to <= last) { proposals_.cut_to(report.cut_to); }
  if (report.go_beyond <= last) { proposals_.go_beyond(report.go_beyond); }
  if (report.lacks_room) { proposals_.make_room(); }
}

}  // namespace weir::broker
