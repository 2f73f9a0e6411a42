#include "broker/core/features/archive/tiering.hpp"

#include <algorithm>
#include <string_view>

#include "broker/core/history/objects/pack_objects.hpp"

namespace weir::broker {
namespace {

/// What a state after an erasure may take to be stored, and then to be swept.
constexpr std::uint64_t kLetGoMarginMs = std::uint64_t{60} * 60 * 1000;
constexpr std::uint64_t kLetGoMarginMinMs = 10'000;

constexpr std::string_view kFencedText =
    "the bucket has had later entries than this cluster, or other ones, so the cluster's disks were rolled back or "
    "copied; it uploads, evicts and deletes nothing until weir recover has given it a new id";
/// In place of a member's name.
constexpr std::string_view kBucketName = "the bucket";

}  // namespace

Tiering::Tiering(const Kernel& kernel)
    : node_(kernel),
      link_(kernel.packing.bucket()),
      tasks_(kernel.state, kernel.packing.packer(), link_, kernel.disk, std::bind_front(&Tiering::send, this)),
      eviction_({.state = kernel.state,
                 .checkpoints = kernel.checkpoints,
                 .trimming = kernel.trimming,
                 .healing = kernel.packing.healing(),
                 .link = link_,
                 .disk = kernel.disk,
                 .log_time = kernel.log_time,
                 .clock = kernel.clock,
                 .life = kernel.life}),
      lost_(kernel.state, kernel.replica, kernel.log_time, kernel.disk, kernel.clock),
      terms_(kernel.state, kernel.replica) {}

void Tiering::check_objects() {
  for (wire::CopyMessage& bad : link_.bad_objects().poll()) { report(std::move(bad)); }
}

void Tiering::tick() {
  if (node_.life.only_replays()) { return; }
  follow_fence();
  if (!orders_ && should_write()) { begin_to_write(); }
  for (const wire::CopyMessage& message : std::exchange(to_self_, {})) { receive(node_.self.id(), message); }
  if (orders_) {
    orders_->poll();
    archive_->poll();
  }
}

/// A deposed leader finds later entries too, but what it proposes then is never committed.
void Tiering::follow_fence() {
  if (archive_ && archive_->has_other_history() && !has_proposed_fence_) {
    const wire::TopicEntry fence{
        .time_ms = node_.log_time.next(node_.clock.wall_ms(), node_.clock.steady_us()),
        .changes = {{.topic = link_.fence_topic(), .action = wire::TopicAction::put, .settings = {}}}};
    has_proposed_fence_ = node_.replica.propose(raft::Command::topic, wire::encode(fence)).has_value();
  }
  if (std::exchange(is_fenced_, link_.is_fenced()) || !is_fenced_) { return; }
  node_.life.notice(std::string(kFencedText));
  reset();
}

/// Until an entry of its own term is applied, a leader may not know all packs and copies.
bool Tiering::should_write() const {
  return node_.replica.leads() && !link_.is_read_only() && !node_.members.epoch().empty() &&
         node_.replica.is_in_own_term(node_.state.applied_index()) && !terms_.lacks_bound();
}

void Tiering::begin_to_write() {
  const auto propose = [this](const wire::PackEntry& entry) -> std::optional<raft::Index> {
    const auto index = node_.replica.propose(entry);
    if (!index) { return std::nullopt; }
    const StoredPack* const replaced = node_.state.packs().stored().find(entry.copy.pack);
    counts_.repaired_objects += replaced != nullptr && link_.keys().is_own(replaced->copy.key) ? 1 : 0;
    return *index;
  };
  orders_.emplace(CopyOrders::Uses{.self = node_.self,
                                   .members = node_.members,
                                   .roster = node_.roster,
                                   .state = node_.state,
                                   .packer = node_.packing.packer(),
                                   .link = link_,
                                   .clock = node_.clock,
                                   .send = std::bind_front(&Tiering::send, this),
                                   .propose = propose});
  archive_.emplace(ArchiveUses{.self = node_.self,
                               .state = node_.state,
                               .log_time = node_.log_time,
                               .checkpoints = node_.checkpoints,
                               .trimming = node_.trimming,
                               .erasure = node_.packing.erasure(),
                               .backup = node_.backup,
                               .terms = terms_,
                               .link = link_,
                               .disk = node_.disk,
                               .clock = node_.clock,
                               .life = node_.life,
                               .counts = counts_});
}

void Tiering::reset() {
  orders_.reset();
  archive_.reset();
  has_proposed_fence_ = false;
}

void Tiering::applied(const DecodedEntry& entry) {
  if (archive_) { archive_->applied(entry.data_bytes); }
}

void Tiering::send(raft::NodeId to, wire::CopyMessage message) {
  if (to == node_.self.id()) {
    to_self_.push_back(std::move(message));
  } else {
    static_cast<void>(node_.network.send(to, std::move(message)));
  }
}

void Tiering::receive(raft::NodeId peer, const wire::CopyMessage& message) {
  const bool is_known = peer == node_.self.id() || node_.roster.is_current(peer);
  if (!node_.replica.has_begun() || !is_known || node_.life.is_installing()) { return; }
  if (message.step == wire::CopyStep::upload || message.step == wire::CopyStep::verify) {
    tasks_.receive(peer, message);
  } else if (orders_ && message.order != 0) {
    orders_->receive(peer, message);
  } else if (orders_ && message.step == wire::CopyStep::bad) {
    const StoredPack* const stored = node_.state.packs().stored().find(message.copy.pack);
    if (stored != nullptr && stored->copy.key == message.copy.key) {
      link_.bad_objects().suspect(message.copy.pack, message.copy.key, message.why);
    }
  }
}

/// The leader repairs only what it has found bad itself.
void Tiering::report(wire::CopyMessage bad) {
  const raft::NodeId leader = node_.replica.raft().leader();
  if (orders_) {
    orders_->look_again();
    archive_->distrust(bad.copy.pack);
  } else if (leader != raft::kNobody && leader != node_.self.id()) {
    send(leader, std::move(bad));
  }
}

BucketStatus Tiering::status() const {
  const PackTotals& totals = eviction_.totals();
  const bool has_bucket = node_.disk.bucket() != nullptr;
  if (!has_bucket && totals.evicted == 0) { return {}; }
  BucketStatus status = counts_;
  status.is_configured = has_bucket;
  status.is_read_only = link_.limits().is_read_only;
  status.is_down = !has_bucket || link_.health().is_down();
  status.trouble = has_bucket ? link_.health().trouble() : std::string(kNoBucketText);
  if (is_fenced_ && !status.is_down) { status.trouble = kFencedText; }
  status.bad_packs = link_.bad_objects().packs();
  status.stored_packs = totals.stored;
  status.waiting_packs = totals.waiting;
  status.waiting_bytes = totals.waiting_bytes;
  status.evicted_packs = totals.evicted;
  status.evicted_bytes = totals.evicted_bytes;
  status.cache_bytes = link_.fetches().cache_bytes();
  status.is_archiving = archive_.has_value();
  status.safe_index = archive_ ? archive_->safe_index() : raft::Index{};
  status.safe_age_ms = archive_ ? archive_->safe_age_ms() : 0;
  status.uploaded_bytes += tasks_.uploaded_bytes();
  status.fetched_bytes = link_.fetches().fetched_bytes();
  status.failures = link_.health().failures();
  return status;
}

/// The packs that an erasure has rewritten may get their copies only after its state. The next state then decides.
void Tiering::add_bucket(Purged& purged) const {
  if (eviction_.has_lacked_bucket() || is_fenced_) { purged.unreachable.emplace_back(kBucketName); }
  if (!archive_) { return; }
  const BucketLimits& limits = link_.limits();
  const std::uint64_t margin_ms = std::clamp(limits.delete_after_ms, kLetGoMarginMinMs, kLetGoMarginMs);
  const std::uint64_t now_ms =
      node_.log_time.cluster_ms(node_.clock).value_or(node_.log_time.own_clock_ms(node_.clock));
  purged.bucket_by_ms = now_ms + ArchiveWriter::state_pause_ms(limits) + limits.delete_after_ms + margin_ms;
  if (node_.disk.bucket()->keeps_versions()) { purged.bucket_keeps.emplace_back("versions"); }
  if (!node_.members.config().ancestors.empty()) { purged.bucket_keeps.emplace_back("earlier-clusters"); }
}

void Tiering::give_up_pack(std::uint64_t number, GiveUp how, GiveUpDone done) {
  lost_.give_up(number, how, [this, how, done = std::move(done)](std::expected<GivenUp, ChangeRefusal> result) mutable {
    if (result && how == GiveUp::go && archive_) {
      archive_->distrust_states_before(node_.replica.raft().last_index());
    }
    done(std::move(result));
  });
}

}  // namespace weir::broker
