// Ids that are claimed for a while (docs/design/publishing.md#leases). Those that are claimed for good are among
// KnownIds. Runs on the core strand. Deterministic: the only clock is the log time that it is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/saving/table_saving.hpp"
#include "broker/core/state/tables/ids/forever_ids.hpp"
#include "raft/types.hpp"
#include "storage/ids/id_run.hpp"
#include "wire/dedup_entry.hpp"

namespace weir::broker {

/// The limit for all leases: some 20,000 of them. All nodes decide by it, so it cannot be a setting of a node.
inline constexpr std::size_t kLeasedIdsBytesMax = std::size_t{8} << 20U;

struct IdLease {
  std::string owner;             ///< empty = nobody can renew or release it
  raft::Index log_index;         ///< of the entry that claimed the id; a renewal does not change it
  std::uint64_t claimed_ms = 0;  ///< log time of that entry
  std::uint64_t expires_ms = 0;  ///< the last moment of the lease, by log time
  friend bool operator==(const IdLease&, const IdLease&) = default;
};

class LeasedIds {
 public:
  explicit LeasedIds(std::size_t bytes_max = kLeasedIdsBytesMax) : bytes_max_(bytes_max) {}

  /// How much a lease counts towards the limit, which is about what it costs.
  [[nodiscard]] static std::size_t bytes_of(const wire::IdClaim& claim) {
    return kLeaseBytes + claim.topic.size() + claim.source.size() + claim.id.size() + claim.owner.size();
  }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Covers all leases; 0 while there are none.
  [[nodiscard]] std::uint64_t digest() const { return digest_; }

  /// Null if there is none. One that has ended may still be there. `hash` is that of topic, source and id.
  [[nodiscard]] const IdLease* find(storage::IdHash hash, std::string_view topic, const EventId& id) const;
  /// Whether the topic has a lease that has not ended.
  [[nodiscard]] bool has_running(std::string_view topic, std::uint64_t now_ms) const;
  /// Whether there is room for this claim, once leases that have ended by `now_ms` are dropped as need be.
  [[nodiscard]] bool make_room(const wire::IdClaim& claim, std::uint64_t now_ms);
  /// Takes the place of a lease on the same id.
  void put(storage::IdHash hash, const wire::IdClaim& claim, IdLease lease);
  /// Does nothing if there is no lease on this id.
  void remove(storage::IdHash hash, const wire::IdClaim& claim);
  /// The topic was removed, and its leases no longer count. Takes the same time however many they are, as
  /// free_forgotten() frees them later.
  void forget(std::string_view topic);
  /// Drops leases that ended before `now_ms`: at most `count_max`, those that ended first.
  void drop_ended(std::uint64_t now_ms, std::size_t count_max);

  // --- memory of leases that went with their topic
  /// Frees at most `count_max` of them.
  void free_forgotten(std::size_t count_max);
  /// What is yet to be freed, counted as in bytes(). Both together stay within the limit, as new leases free old ones.
  [[nodiscard]] std::size_t forgotten_bytes() const { return forgotten_bytes_; }

  /// Saves them in the order in which they end, so that a restored object drops them in the same order.
  void save(ImageWriter& image) const;
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving();
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// Never less than save() writes.
  [[nodiscard]] std::size_t saved_bytes() const { return bytes_; }
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  /// A node of each map, and the texts' own headers.
  static constexpr std::size_t kLeaseBytes = 320;

  struct Key {
    storage::IdHash hash;
    std::string source;
    std::string id;
  };
  struct KeyView {
    storage::IdHash hash;
    std::string_view source;
    std::string_view id;
  };
  /// Source and id are compared only if the hashes are equal.
  struct Order {
    using is_transparent = void;
    template <class A, class B>
    [[nodiscard]] bool operator()(const A& a, const B& b) const {
      return rank(a) < rank(b);
    }
    template <class K>
    [[nodiscard]] static auto rank(const K& key) {
      return std::tuple(key.hash.high, key.hash.low, std::string_view(key.source), std::string_view(key.id));
    }
  };
  /// When a lease ends, and a number that tells those apart that end at the same time.
  using End = std::pair<std::uint64_t, std::uint64_t>;
  struct Row {
    IdLease lease;
    End end;
  };
  using Rows = std::map<Key, Row, Order>;
  /// The leases of a topic, and their share of the totals.
  struct Leases {
    Rows rows;
    std::size_t bytes = 0;
    std::uint64_t digest = 0;
    /// How many savings had begun when the topic was removed; empty = it was not.
    std::optional<std::uint64_t> forgotten_after = {};
  };
  using Topics = std::map<std::string, Leases, std::less<>>;
  struct Place {
    Topics::value_type* topic = nullptr;
    Rows::iterator row;
  };
  using Ends = std::map<End, Place>;

  [[nodiscard]] static std::size_t bytes_of(const Place& place);
  [[nodiscard]] static std::uint64_t digest_of(const Place& place);
  static void save_row(ImageWriter& image, const Place& place);
  /// Whether the saving that began last saves the leases of this topic.
  [[nodiscard]] bool is_saved(const Leases& leases) const {
    return !leases.forgotten_after || *leases.forgotten_after == savings_;
  }
  /// The lease that ended first, if one ended before `now_ms`. Passes over forgotten ones, over each of them once.
  [[nodiscard]] Ends::iterator first_ended(std::uint64_t now_ms);
  void erase(Place place);
  /// Frees a lease that is in no total any more.
  void free(Place place);

  std::size_t bytes_max_;
  Topics topics_;  ///< those that have leases
  std::multimap<std::string, Leases, std::less<>> forgotten_;
  Ends ends_;      ///< of all leases, including forgotten ones
  End ends_from_;  ///< all that end before this are forgotten
  std::uint64_t last_number_ = 0;
  // --- of all leases that are not forgotten
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t digest_ = 0;

  std::size_t forgotten_bytes_ = 0;
  std::uint64_t savings_ = 0;  ///< that have begun
  TableSaving<End> saving_;
};

}  // namespace weir::broker
