#include "broker/core/history/read/pack_reads.hpp"

#include <algorithm>
#include <utility>

#include "broker/core/history/read/pack_search.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/query/topic_search.hpp"

namespace weir::broker {

PackReads::PackReads(const LocalState& state, Disk& disk, BucketLink& bucket, Turns& turns, std::size_t cache_bytes,
                     PackTrouble trouble)
    : state_(state),
      disk_(disk),
      fetches_(bucket.fetches()),
      turns_(turns),
      trouble_(std::move(trouble)),
      caches_(std::make_shared<Caches>(
          Caches{.windows = PackWindows(cache_bytes), .ahead = ReadAhead(bucket.limits().cache_bytes)})) {}

template <class Value, class Step>
void PackReads::ask(Step step, Done<Value> done) {
  fetches_.run<Value>(
      Lane::reads, [step = std::move(step)](const storage::LogStore&) mutable { return step(); },
      [this, token = scope_.token(), done = std::move(done)](PackResult<Value> result) mutable {
        if (token.is_cancelled() || (!result && result.error().error.code == storage::Errc::gone)) {
          done(std::unexpected(ReadError::stopping));
        } else if (!result && result.error().is_of_bucket()) {
          done(std::unexpected(ReadError::bucket_unavailable));
        } else if (!result) {
          trouble_(result.error());
          done(std::unexpected(ReadError::mending));
        } else {
          done(*std::move(result));
          turns_.ask();  // it may have led to a write
        }
      });
}

void PackReads::events(PackQuery query, Done<PackedEvents> done) {
  auto ahead = std::make_shared<std::vector<WantedBlocks>>();
  ask<PackedEvents>(
      [caches = caches_, shelf = state_.shelf(), query = std::move(query), ahead] {
        auto found = caches->windows.read(*shelf, query);
        if (found && found->are_evicted && query.direction == Direction::forward) {
          *ahead = caches->ahead.follow(*shelf, query.selector, query.from, found->passed);
        }
        return found;
      },
      [this, ahead, done = std::move(done)](std::expected<PackedEvents, ReadError> found) mutable {
        if (found) {
          for (const WantedBlocks& wanted : *ahead) { fetches_.fetch_ahead(wanted); }
        }
        done(std::move(found));
      });
}

void PackReads::prepare(LookAhead look) {
  if (look.from >= state_.shelf()->last_position) { return; }
  if (std::exchange(is_preparing_, true)) {
    next_look_ = std::move(look);
    return;
  }
  in_lane(
      disk_, Lane::reads,
      [caches = caches_, shelf = state_.shelf(), look = std::move(look)]() mutable {
        return caches->windows.build_ahead(*shelf, look) ? std::optional(PackResult<void>()) : std::nullopt;
      },
      scope_.guard([this](const PackResult<void>& /*result*/) {
        is_preparing_ = false;
        if (auto next = std::exchange(next_look_, std::nullopt)) { prepare(*std::move(next)); }
      }));
}

void PackReads::pick(std::string topic, std::vector<Position> positions, Done<PickedEvents> done) {
  ask<PickedEvents>([shelf = state_.shelf(), topic = std::move(topic),
                     positions = std::move(positions)] { return pick_events(*shelf, topic, positions); },
                    std::move(done));
}

void PackReads::position_of(std::string topic, Offset offset, Done<Position> done) {
  const Position after = state_.topics().created_after(topic);
  ask<Position>(
      [shelf = state_.shelf(), topic = std::move(topic), after, offset]() -> PackResult<Position> {
        const auto place = find_offset(*shelf, {topic, after}, offset);
        if (!place) { return std::unexpected(place.error()); }
        return *place ? (*place)->position : shelf->last_position.next();
      },
      std::move(done));
}

void PackReads::position_at(std::uint64_t time_ms, Done<Position> done) {
  ask<Position>([shelf = state_.shelf(), time_ms] { return find_time(*shelf, time_ms); }, std::move(done));
}

void PackReads::skim(std::string topic, Offset from, std::int64_t time_ms, Done<Skim> done) {
  const Position after = state_.topics().created_after(topic);
  ask<Skim>([shelf = state_.shelf(), topic = std::move(topic), from, after,
             time_ms] { return skim_packs(*shelf, {topic, after}, from, time_ms); },
            std::move(done));
}

void PackReads::with_floors(ShelfPtr shelf, Selector selector, Position after,
                            std::move_only_function<void(PackCounts::Question)> next) {
  PackCounts::Question question{.shelf = std::move(shelf), .selector = std::move(selector), .floors = {}};
  const auto forgotten_to = [this, after](const Selector& of) {
    const Position to = state_.topics().forgotten().to(of);
    return to > after ? to : Position{};
  };
  const Position forgotten_before = forgotten_to(question.selector);
  question.floors = {.floors = {}, .forgotten_to = forgotten_before, .removed_to = forgotten_before};
  turns_.begin([this, question = std::move(question), after, walk = TopicWalk(), forgotten_to,
                next = std::move(next)](std::size_t looks) mutable {
    TopicFloors& floors = question.floors;
    const auto note = [&](TopicId id) {
      const Topic& topic = state_.topics()[id];
      if (topic.removed_to <= after && floors.forgotten_to == Position{}) { return; }
      floors.floors.emplace(topic.name, TopicFloors::Floor{topic.first_offset, topic.created_after});
      floors.removed_to = std::max(floors.removed_to, topic.removed_to);
    };
    if (state_.topics().some_removed_to() > after && !walk.go_on(state_, question.selector, looks, note)) {
      return false;
    }
    // A topic that was forgotten meanwhile is told by its absence, so all others must be listed.
    const Position to = forgotten_to(question.selector);
    floors.removed_to = std::max(floors.removed_to, to);
    if (std::exchange(floors.forgotten_to, to) == Position{} && to != Position{}) {
      walk = TopicWalk();
      return false;
    }
    next(std::move(question));
    return true;
  });
}

void PackReads::count(ShelfPtr shelf, Selector selector, Position after, Done<PackedCount> done) {
  with_floors(
      std::move(shelf), std::move(selector), after,
      [this, after, done = std::move(done)](PackCounts::Question question) mutable {
        ask<PackedCount>(
            [caches = caches_, question = std::move(question), after, progress = PackCounts::Progress{}]() mutable {
              return caches->counts.count(question, after, progress);
            },
            std::move(done));
      });
}

void PackReads::last(ShelfPtr shelf, Selector selector, std::uint64_t count, Done<Position> done) {
  with_floors(
      std::move(shelf), std::move(selector), state_.removed_to(),
      [this, count, done = std::move(done)](PackCounts::Question question) mutable {
        ask<Position>(
            [caches = caches_, question = std::move(question), count, progress = PackCounts::Progress{}]() mutable {
              return caches->counts.last(question, count, progress);
            },
            std::move(done));
      });
}

void PackReads::floors(std::vector<PackedLimits> limits, Done<std::vector<PackedFloor>> done) {
  find_floors(std::make_shared<FloorSearch>(FloorSearch{.limits = std::move(limits)}), std::move(done));
}

void PackReads::find_floors(const std::shared_ptr<FloorSearch>& search, Done<std::vector<PackedFloor>> done) {
  using Floors = std::vector<PackedFloor>;
  ask<Floors>(
      [shelf = state_.shelf(), search]() -> std::optional<PackResult<Floors>> {
        if (search->floors.size() == search->limits.size()) { return std::move(search->floors); }
        auto floor = find_floor(*shelf, search->limits[search->floors.size()]);
        if (!floor) { return std::unexpected(std::move(floor.error())); }
        search->floors.push_back(*std::move(floor));
        return std::nullopt;
      },
      [this, search, done = std::move(done)](std::expected<Floors, ReadError> floors) mutable {
        if (floors || floors.error() != ReadError::bucket_unavailable) { return done(std::move(floors)); }
        const PackedLimits& stuck = search->limits[search->floors.size()];
        search->floors.push_back({.floor = {.topic = stuck.topic, .first_offset = stuck.from, .from = stuck.from}});
        find_floors(search, std::move(done));
      });
}

void PackReads::ids_of_request(std::vector<PackedName> names, std::uint64_t request_number, Done<PackedIds> done) {
  constexpr std::size_t kRowBytesAtOnce = std::size_t{1} << 20U;
  ask<PackedIds>(
      [shelf = state_.shelf(), names = std::move(names), request_number]() -> PackResult<PackedIds> {
        PackedIds own;
        for (PackedIdSearch search(*shelf, names); !search.is_done();) {
          auto some = search.next(kRowBytesAtOnce);
          if (!some) { return some; }
          for (auto& [hash, rows] : *some) {
            for (PackedId& row : rows) {
              if (row.request_number == request_number) { own[hash].push_back(std::move(row)); }
            }
          }
        }
        return own;
      },
      std::move(done));
}

void PackReads::ids(std::vector<PackedName> names, Done<PackedIds> done) {
  ask<PackedIds>([shelf = state_.shelf(), names = std::move(names)] { return find_packed_ids(*shelf, names); },
                 std::move(done));
}

}  // namespace weir::broker
