#include "broker/core/features/archive/archive.hpp"

#include <utility>

#include "broker/core/features/archive/tiering.hpp"

namespace weir::broker {

Archive::Archive(const Kernel& kernel) : node_(kernel), tiering_(std::make_unique<Tiering>(kernel)) {}

Archive::~Archive() = default;

void Archive::give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done) {
  tiering_->give_up_pack(number, how, std::move(done));
}

void Archive::list_tasks(TaskList& tasks) {
  TaskList::Rows rows = tasks.in(Section::bucket);
  rows.add(tiering_->terms(), kEveryTick, DependsOn::role);
  if (node_.disk.bucket() != nullptr) {
    rows.add(node_.packing.bucket().health(), kEveryTick, DependsOn::log);
    rows.add(node_.packing.bucket().fetches(), kEveryTick, DependsOn::log);
    rows.add([this] { tiering_->check_objects(); }, kEveryTick, DependsOn::state);
    rows.add(tiering_->eviction().census(), kEveryTick, DependsOn::state);
    rows.add(tiering_->lost_packs(), kEveryTick, DependsOn::role);
    rows.add(*tiering_, kEveryTick, DependsOn::role);
  }
  rows.add(tiering_->eviction(), kEveryTick, DependsOn::state);
}

void Archive::applied(const DecodedEntry& entry, const Applied& /*applied*/) {
  tiering_->applied(entry);
}

void Archive::receive(raft::NodeId peer, const wire::PeerMessage& message) {
  if (const auto* copy = std::get_if<wire::CopyMessage>(&message)) { tiering_->receive(peer, *copy); }
}

void Archive::add_status(NodeStatus& status) const {
  status.bucket = tiering_->status();
}

void Archive::add_purged(Purged& purged) const {
  tiering_->add_bucket(purged);
}

}  // namespace weir::broker
