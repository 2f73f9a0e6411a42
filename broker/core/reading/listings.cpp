#include "broker/core/reading/listings.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/query/removed_search.hpp"
#include "broker/core/state/query/topic_search.hpp"
#include "values/partition_name.hpp"

namespace weir::broker {
namespace {

/// What it takes to describe a group without ranges, and to set up its searches.
constexpr std::size_t kLooksPerGroup = 32;

}  // namespace

TopicPage Listings::topics(const TopicQuery& query) const {
  TopicPage page;
  const auto& names = state_.topics().by_name();
  auto place = query.after < query.prefix ? names.lower_bound(query.prefix) : names.upper_bound(query.after);
  // Their names sort before all others.
  if (place != names.end() && is_internal(place->first)) { place = names.lower_bound(kBehindInternal); }
  for (std::size_t looks = turns_.looks(); place != names.end() && place->first.starts_with(query.prefix); ++place) {
    if (values::is_later_partition(place->first)) { continue; }
    if (looks == 0 || page.topics.size() >= query.count_max) {
      page.next_after = values::whole_topic(std::prev(place)->first);
      return page;
    }
    const Topic& topic = state_.topics()[place->second];
    looks -= std::min<std::size_t>(looks, topic.partitions);
    if (!topic.removed) {
      page.topics.push_back(state_.topics().info(place->second));
      page.topics.back().delayed = state_.schedule().count_of(place->second);
    }
  }
  return page;
}

std::optional<TopicInfo> Listings::topic(std::string_view name) const {
  const auto known = state_.topics().find_live(name);
  if (!known) { return std::nullopt; }
  TopicInfo info = state_.topics().info(*known);
  info.in_force = state_.topics().defaults().effective(name, info.settings, state_.kafka().notes.in_effect()->of(name));
  if (info.in_force.expire_ms) { info.in_force.expire_ms = state_.topics()[*known].expire_ms(); }
  info.delayed = state_.schedule().count_of(*known);
  info.kafka_configs = state_.kafka().notes.configs(name);
  return info;
}

std::optional<GroupInfo> Listings::group(std::string_view name, GroupDetail detail) const {
  const Group* known = state_.groups().find(name);
  return known == nullptr ? std::nullopt : std::optional(describe(std::string(name), *known, detail));
}

/// Counts the events of a group after a position. Stays where it is, as the searches refer to the selector.
struct Listings::Measuring {
  Measuring(const LocalState& state, const GroupInfo& group, Position from, std::size_t& looks)
      : selector(selector_of(group)),
        shelf(state.shelf()),
        packed_after(std::max(from, state.removed_to())),
        after(std::max(packed_after, shelf->last_position)),
        count(state, selector, after),
        oldest(state, selector),
        removed(count_removed(state, selector, packed_after, looks)) {}

  /// False: not known yet.
  bool go_on(std::size_t& looks) {
    if (!events) { events = count.go_on(looks); }
    if (!events) { return false; }
    const auto found = *events == 0 ? RowSearch::Found::nothing : oldest.next(after, looks);
    if (found == RowSearch::Found::row) { oldest_ms = oldest.row().time_ms; }
    return found != RowSearch::Found::not_yet;
  }

  Selector selector;
  ShelfPtr shelf;
  Position packed_after;  ///< the shelf is counted from here, and the log from `after`
  Position after;
  CountSearch count;
  std::optional<std::uint64_t> events;
  RowSearch oldest;
  std::optional<std::uint64_t> oldest_ms;
  std::uint64_t removed;  ///< both counts include them, and no worker will get them
};

/// The groups of one listing. They are measured one after the other: from the cursor, and then from the frontier.
struct Listings::GroupListing {
  /// Takes the result of `measuring`, and turns to the next count.
  void note() {
    GroupInfo& group = groups[measured];
    const std::uint64_t events = *measuring->events - std::min(*measuring->events, measuring->removed);
    if (!has_lag) {
      group.lag = events;
      group.oldest_ms = events == 0 ? std::nullopt : measuring->oldest_ms;
    }
    has_lag = !has_lag && group.frontier > group.committed;
    if (!has_lag) {
      // Ranges still count what retention has removed.
      group.unfinished = std::min(group.unfinished + events, group.lag);
      ++measured;
    }
    measuring.reset();
  }

  bool has_lag = false;
  std::vector<GroupInfo> groups;
  std::size_t measured = 0;
  GroupQuery rest;  ///< `from` and `looks_max` follow the progress
  std::optional<Measuring> measuring;
  GroupsDone done;
};

void Listings::groups(GroupQuery query, GroupsDone done) {
  auto listing = std::make_shared<GroupListing>();
  listing->rest = std::move(query);
  listing->done = std::move(done);
  go_on(std::move(listing));
}

bool Listings::list_next(GroupListing& listing, std::size_t& looks) const {
  GroupQuery& rest = listing.rest;
  const auto& all = state_.groups().all();
  const auto next = all.lower_bound(rest.from);
  if (next == all.end() || listing.groups.size() == rest.count_max) { return false; }
  const auto& [name, group] = *next;
  if (rest.last && name > *rest.last) { return false; }
  rest.from = name + '\0';  // the smallest name behind it
  if (rest.includes && !rest.includes(name)) {
    --looks;
    return true;
  }
  looks -= std::min(looks, kLooksPerGroup + group.ranges.held().size() + group.ranges.heads().size());
  listing.groups.push_back(describe(name, group, GroupDetail::ranges));
  return true;
}

void Listings::go_on(std::shared_ptr<GroupListing> listing) {
  turns_.begin([this, listing = std::move(listing)](std::size_t looks) { return measure(listing, looks); });
}

bool Listings::measure(const std::shared_ptr<GroupListing>& shared, std::size_t looks) {
  GroupListing& listing = *shared;
  while (true) {
    if (listing.measured == listing.groups.size()) {
      if (looks == 0) { return false; }
      if (!list_next(listing, looks)) { break; }
      continue;
    }
    const GroupInfo& group = listing.groups[listing.measured];
    // If the shelf has grown, rows that were not counted yet may be gone.
    if (!listing.measuring || listing.measuring->shelf->last_position != state_.shelf()->last_position) {
      listing.measuring.emplace(state_, group, listing.has_lag ? group.frontier : group.committed, looks);
    }
    const std::size_t before = looks;
    const bool is_measured = listing.measuring->go_on(looks);
    listing.rest.looks_max -= std::min(listing.rest.looks_max, before - looks);
    if (!is_measured && listing.rest.looks_max > 0) { return false; }
    if (is_measured && listing.measuring->packed_after < listing.measuring->after) {
      add_packed(shared);
      return true;
    }
    if (!is_measured) {
      listing.groups.resize(listing.measured);
      break;
    }
    listing.note();
  }
  listing.done(std::move(listing.groups));
  return true;
}

void Listings::add_packed(const std::shared_ptr<GroupListing>& listing) {
  const Measuring& measuring = *listing->measuring;
  packs_.count(measuring.shelf, measuring.selector, measuring.packed_after,
               [this, listing](const std::expected<PackedCount, ReadError>& count) {
                 Measuring& counted = *listing->measuring;
                 // While a pack is being repaired, all that it may hold counts.
                 *counted.events += count ? count->events : counted.after - counted.packed_after;
                 if (count && count->events > 0) { counted.oldest_ms = count->oldest_ms; }
                 listing->note();
                 if (count || count.error() != ReadError::stopping) {
                   go_on(listing);
                 } else {
                   listing->groups.resize(listing->measured);
                   listing->done(std::move(listing->groups));
                 }
               });
}

GroupInfo Listings::describe(std::string name, const Group& group, GroupDetail detail) const {
  return broker::describe(std::move(name), group, detail, log_time_.now(state_.time_ms(), clock_));
}

}  // namespace weir::broker
