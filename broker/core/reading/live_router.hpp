// Matches applied entries against the subscribers of one thread that have caught up, and serves them in rounds
// (docs/design/reading.md#live-delivery). Subscribers with the same selector and filter share a channel, which holds
// the events that some of them have yet to get. An event finds its routes by topic, and their channels by key or
// header. Deterministic, without sockets or clocks; one thread at a time.
#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/core/ports/applied_run.hpp"
#include "broker/core/reading/filter_index.hpp"
#include "broker/core/reading/selector_index.hpp"

namespace weir::broker {

/// What a live subscriber is offered. Valid during LiveRouter::Member::push().
struct Pushed {
  std::span<const ReadEvent> events = {};  ///< all that match behind the subscriber's position, up to `to`
  Position to = {};
  bool has_more = false;                ///< the subscriber has cut the events short
  const AppliedTopic* topic = nullptr;  ///< of the last event; null if there is none
  Position stale_before = {};           ///< as in ReadBatch
  /// Nothing beyond `to` will be pushed. Once there, the subscriber must leave, and read on by cursor. It has not
  /// caught up: `to` may even lie within an entry.
  bool is_last = false;
};

class LiveRouter {
  struct Channel;
  struct Route;

 public:
  /// Null for a subscriber that gets all events of its topics.
  using Filter = std::shared_ptr<const EventFilter>;

  /// A subscriber. It must leave before it is destroyed.
  class Member : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
   public:
    Member() = default;
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;
    virtual ~Member() = default;

    /// Takes at least one event, if there is one, and returns the position that it has reached; or else leaves. It may
    /// make other members leave too.
    virtual Position push(const Pushed& pushed) = 0;
    /// Its turn comes after so many others, 1 or 2. With thousands of members, most of the time outside the kernel is
    /// spent waiting for memory, which can be fetched while those are served.
    virtual void prefetch(int /*distance*/) const {}
    [[nodiscard]] bool is_live() const { return channel_ != nullptr; }

   private:
    friend class LiveRouter;
    Channel* channel_ = nullptr;
    Position after_;
    Position stale_before_;  ///< the last that it was told of
  };

  /// Channels take no more events once they hold so many together. The members of one that misses an event read by
  /// cursor.
  static constexpr std::size_t kHeldEventsMax = 262'144;

  explicit LiveRouter(std::size_t held_events_max = kHeldEventsMax) : held_events_max_(held_events_max) {}

  /// `member` has read all that matches as of the entry `read_at`, and stands at `after`. False: later entries have
  /// passed this router already, so it must read again.
  [[nodiscard]] bool join(Member& member, std::shared_ptr<const Selector> selector, Position after, raft::Index read_at,
                          Filter filter = nullptr, Removals removals = Removals::ignored);
  /// Requires a live member.
  void leave(Member& member);
  /// How far a live member's cursor may move without passing an event that it has yet to get.
  [[nodiscard]] Position reached(const Member& member) const;
  /// Of the last event that a live member's selector has matched here, whatever its filter; 0 if there was none.
  [[nodiscard]] static Position last_match(const Member& member) { return member.channel_->route->last_match; }

  /// Requires every run since the reads of all members, in order. Serves nobody.
  void add(const std::shared_ptr<const AppliedRun>& run);
  /// In place of add() for runs that are lost, up to the entry `index`. All members have to read by cursor.
  void skip_to(raft::Index index);

  [[nodiscard]] bool has_work() const { return !due_.empty(); }
  /// Serves one member, if that is due. Requires has_work().
  void serve_next();

  [[nodiscard]] std::size_t route_count() const { return routes_.size(); }
  [[nodiscard]] std::size_t held_events() const { return held_events_; }
  [[nodiscard]] const FilterIndex& filters() const { return filters_; }

 private:
  using Members = boost::intrusive::list<Member, boost::intrusive::constant_time_size<false>>;

  /// What a channel needs only while it is due.
  struct Round {
    std::vector<ReadEvent> events = {};
    AppliedTopic topic = {};  ///< of the last event
    Members waiting = {};     ///< have not had their turn in this round
    Position lowest = {};     ///< of those that have
    bool is_repeated = false;
  };
  struct Channel : FilterIndex::Owner {
    Route* route = nullptr;
    const Filter* filter = nullptr;  ///< its name in the route
    Members members = {};            ///< without Round::waiting
    std::unique_ptr<Round> round = nullptr;
  };
  struct ByTerms {
    bool operator()(const Filter& one, const Filter& other) const { return other && (!one || *one < *other); }
  };
  /// Channels of one selector: either the one without a filter, or those with filters. Never empty.
  struct Route {
    std::uint64_t number = 0;
    std::shared_ptr<const Selector> selector = nullptr;
    std::optional<Position> ends_at = {};  ///< if set, it is not in the index and takes no events or members
    Position last_match = {};
    Removals removals = Removals::ignored;
    std::map<Filter, Channel, ByTerms> channels = {};

    [[nodiscard]] bool has_filters() const { return channels.begin()->first != nullptr; }
  };
  /// The routes in `matches_` that want one topic of an entry.
  struct Wanted {
    std::size_t first = 0;
    std::size_t end = 0;
    Offset next_offset = {};
  };

  [[nodiscard]] Route& route_of(std::shared_ptr<const Selector> selector, const Filter& filter, Removals removals);
  [[nodiscard]] Channel& channel_of(Route& route, Filter filter);
  [[nodiscard]] Position end_of(const Channel& channel) const { return channel.route->ends_at.value_or(position_); }
  void match(const AppliedEntry& entry);
  void add_events(const std::shared_ptr<const AppliedRun>& run, const AppliedEntry& entry);
  void distribute(Route& route, const ReadEvent& event, const AppliedTopic& topic);
  void distribute_by_filter(Route& route, const ReadEvent& event, const AppliedTopic& topic);
  void append(Channel& channel, const ReadEvent& event, const AppliedTopic& topic);
  void end_routes_of(std::string_view removed_topic);
  void end_followers_of(std::string_view partition);
  void end(Route& route, Position at);
  void erase(Channel& channel);

  void make_due(Route& route);
  void make_due(Channel& channel);
  static void begin_round(Channel& channel);
  void serve(Channel& channel, Member& member);
  /// True: another round has begun.
  [[nodiscard]] bool end_round(Channel& channel);

  std::size_t held_events_max_;
  std::unordered_map<std::uint64_t, Route> routes_;
  SelectorIndex index_;
  FilterIndex filters_;           ///< of all channels, each in the scope of its route's number
  std::deque<Channel*> due_;      ///< those with a round, each once
  std::size_t served_count_ = 0;  ///< of the first of them, since it came to the front
  Member* serving_ = nullptr;     ///< null once it has left
  std::size_t held_events_ = 0;
  std::uint64_t filter_steps_ = 0;  ///< for the present entry: terms looked up, and filters visited
  raft::Index index_passed_;
  Position position_;
  Position stale_before_;
  // These keep their memory between entries.
  std::vector<std::uint64_t> found_;
  std::vector<FilterIndex::Owner*> found_channels_;
  std::vector<Route*> matches_;
  std::vector<Wanted> wanted_;
};

}  // namespace weir::broker
