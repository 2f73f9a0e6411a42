#include "broker/core/history/repair/lost_packs.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/shelf/open_pack.hpp"
#include "broker/core/names/internal_topics.hpp"

namespace weir::broker {
namespace {

constexpr std::size_t kLostTopicsNamed = 16;
/// Without its directory, only a replay of the stopped node can tell what a pack had.
constexpr const char* kIfFileIsLost = "; if the only member has lost the pack's file, stop it and add --data DIR";

}  // namespace

void LostPacks::give_up(std::uint64_t number, GiveUp how, GiveUpDone done) {
  const auto refused = [&done](ChangeRefusalKind kind, std::string detail) {
    done(std::unexpected(ChangeRefusal{.kind = kind, .detail = std::move(detail)}));
  };
  if (!replica_.leads()) { return refused(ChangeRefusalKind::not_leader, "not the leader"); }
  if (!replica_.is_in_own_term(state_.applied_index())) {
    return refused(ChangeRefusalKind::busy, "the leader is new; try again");
  }
  if (request_) { return refused(ChangeRefusalKind::busy, "another pack is being given up; try again"); }
  if (disk_.bucket() == nullptr) {
    return refused(ChangeRefusalKind::conflict, std::string("the leader has no bucket") + kIfFileIsLost);
  }
  const BuiltPack* const pack = state_.shelf()->packs.find(number);
  if (pack == nullptr) {
    return refused(ChangeRefusalKind::conflict, "the leader has no pack " + std::to_string(number));
  }
  request_ = Request{.row = pack->row, .how = how, .done = std::move(done), .result = {.pack = number}};
  using Ends = std::optional<std::vector<End>>;
  in_lane(
      disk_, Lane::transfers, [pack = *pack](storage::ObjectStore& bucket) { return ends_if_lost(bucket, pack); },
      scope().guard([this, number](BucketResult<Ends> ends) {
        if (!ends && ends.error().code == storage::Errc::damaged) {
          return refuse(ChangeRefusalKind::conflict, ends.error().text + kIfFileIsLost);
        }
        if (!ends) { return refuse(ChangeRefusalKind::busy, "the pack cannot be checked now: " + ends.error().text); }
        if (!*ends) {
          return refuse(ChangeRefusalKind::conflict, "pack " + std::to_string(number) + " can be read: it is not lost");
        }
        request_->ends = **std::move(ends);
        request_->stage = Stage::counting;
      }));
}

BucketResult<std::optional<std::vector<LostPacks::End>>> LostPacks::ends_if_lost(storage::ObjectStore& bucket,
                                                                                 const BuiltPack& pack) {
  const auto checked = check_object_of(bucket, pack, std::nullopt);
  if (checked) { return std::nullopt; }
  if (checked.error().code != storage::Errc::bad_object) { return std::unexpected(checked.error()); }
  const auto open = OpenPack::open(pack);
  const auto slices = open ? open->all_slices() : std::unexpected(open.error());
  if (!slices) { return std::unexpected(slices.error().error); }
  std::vector<End> ends;
  for (const OpenPack::Slice& slice : slices->rows) {
    if (!ends.empty() && ends.back().topic == slice.topic) { ends.pop_back(); }
    ends.push_back({.topic = std::string(slice.topic), .offset = slice.last_offset, .position = slice.last_position});
  }
  return ends;
}

void LostPacks::tick() {
  if (!request_ || state_.is_applying() || state_.applied_index() < request_->proposed) { return; }
  if (request_->stage == Stage::counting) {
    count();
  } else if (request_->stage == Stage::raising_floors) {
    raise_floors();
  } else if (request_->stage == Stage::merging) {
    merge_again();
  }
}

/// The sizes of the events are lost with them, so each counts the topic's average.
std::optional<wire::Floor> LostPacks::floor_behind(const End& end) const {
  const auto id = state_.topics().find(end.topic);
  if (!id || !state_.topics().retains(end.topic, end.offset, end.position)) { return std::nullopt; }
  const Topic& topic = state_.topics()[*id];
  const std::uint64_t average = topic.bytes / (state_.events().next_offset(*id) - topic.first_offset);
  return wire::Floor{.topic = end.topic,
                     .first_offset = end.offset.next(),
                     .from = topic.first_offset,
                     .removed_to = end.position,
                     .bytes = average * (end.offset.next() - topic.first_offset)};
}

void LostPacks::count() {
  Request& request = *request_;
  for (const std::size_t end = std::min(request.passed + wire::kFloorsMax, request.ends.size());
       request.passed < end;) {
    const auto floor = floor_behind(request.ends[request.passed++]);
    if (!floor) { continue; }
    if (floor->topic == kScheduleTopic) {
      return refuse(ChangeRefusalKind::conflict, "the pack has delayed events; cancel those that are overdue first");
    }
    if (floor->topic == kStagingTopic) {
      return refuse(ChangeRefusalKind::conflict,
                    "the pack has records of transactions; first abort those that are open, and remove the topics of "
                    "those that cannot be published");
    }
    ++request.result.topics;
    request.result.events += floor->first_offset - floor->from;
    if (request.result.some_topics.size() < kLostTopicsNamed) { request.result.some_topics.push_back(floor->topic); }
  }
  if (request.passed < request.ends.size()) { return; }
  request.passed = 0;
  request.stage = Stage::raising_floors;
  if (request.how == GiveUp::go) { return; }
  Request looked = *std::exchange(request_, std::nullopt);
  looked.done(std::move(looked.result));
}

/// Retention may raise a floor meanwhile, and the entry then misses it. So topics are passed only when they are done.
void LostPacks::raise_floors() {
  Request& request = *request_;
  wire::RetainEntry entry{
      .time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us()), .floors = {}, .claims_before = {}};
  const std::size_t end = std::min(request.passed + wire::kFloorsMax, request.ends.size());
  for (std::size_t next = request.passed; next < end; ++next) {
    if (auto floor = floor_behind(request.ends[next])) { entry.floors.push_back(*std::move(floor)); }
  }
  if (!entry.floors.empty()) {
    request.proposed = replica_.propose(raft::Command::retain, wire::encode(entry)).value_or(raft::Index{});
    return;
  }
  request.passed = end;
  if (end == request.ends.size()) { request.stage = Stage::merging; }
}

/// A merge that waits for the pack follows the floors of its own entry. So the row that has the pack is ordered anew.
void LostPacks::merge_again() {
  const PackTable& table = state_.packs();
  const std::size_t place = table.count_before(request_->row.last_index);
  if (place < table.rows().size() && table.rows()[place].first_index <= request_->row.first_index) {
    const wire::PackEntry merge{.action = wire::PackAction::merge,
                                .first = table.rows()[place].first_index,
                                .last = table.rows()[place].last_index};
    if (!replica_.propose(merge)) { return; }
  }
  Request finished = *std::exchange(request_, std::nullopt);
  finished.done(std::move(finished.result));
}

void LostPacks::abandon(const std::string& why) {
  if (!request_) { return; }
  const bool has_begun = request_->stage >= Stage::raising_floors;
  refuse(has_begun ? ChangeRefusalKind::outcome_unknown : ChangeRefusalKind::busy, why);
}

void LostPacks::refuse(ChangeRefusalKind kind, std::string detail) {
  scope().cancel();
  std::exchange(request_, std::nullopt)
      ->done(std::unexpected(ChangeRefusal{.kind = kind, .detail = std::move(detail)}));
}

}  // namespace weir::broker
