#include "broker/app/bucket_restore.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include "broker/app/given_up_packs.hpp"
#include "broker/core/features/archive/archive_format.hpp"
#include "broker/core/history/objects/listing.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/runtime/time_text.hpp"
#include "storage/bucket/sealed_object.hpp"

namespace weir::broker {
namespace {

/// The bucket's prefix may be shared with other things, so the search for clusters ends after about a million objects.
constexpr std::size_t kPagesSearchedMax = 1'000;

[[nodiscard]] std::unexpected<storage::Error> cannot_choose(std::string why) {
  return std::unexpected(storage::Error{storage::Errc::setup, std::move(why)});
}

[[nodiscard]] BucketResult<std::string> only_cluster_in(storage::ObjectStore& bucket) {
  std::map<std::string, std::uint64_t> clusters;  // the time of each one's newest state
  Listing listing{std::string()};
  for (std::size_t pages = 0; pages < kPagesSearchedMax && !listing.is_over(); ++pages) {
    const auto page = listing.next_page(bucket);
    if (!page) { return std::unexpected(page.error()); }
    for (const storage::ObjectInfo& object : *page) {
      const std::string id = object.key.substr(0, object.key.find('/'));
      const auto state = ObjectKeys(id).manifest(object.key);
      if (state) { clusters[id] = std::max(clusters[id], state->time_ms); }
    }
  }
  if (listing.is_over() && clusters.size() == 1) { return clusters.begin()->first; }
  if (listing.is_over() && clusters.empty()) {
    return cannot_choose("the bucket has no state of any cluster; give the URL as the brokers had it in bucket.url");
  }
  std::string text = listing.is_over() ? "the bucket has several clusters; choose one with --cluster:"
                                       : "the bucket has too many objects to search; name a cluster with --cluster:";
  for (const auto& [id, time_ms] : clusters) { text += " " + id + " (newest state of " + format_time(time_ms) + ")"; }
  return cannot_choose(std::move(text));
}

/// Appends the entries behind a state.
class TailReplay {
 public:
  TailReplay(storage::LogStore& store, const wire::BackupHead& head, std::optional<std::uint64_t> until_ms)
      : store_(store),
        until_ms_(until_ms),
        end_{.index = head.index, .term = head.term, .digest = head.digest},
        time_ms_(head.time_ms) {}

  /// The log is known to have had the entries up to `known`.
  [[nodiscard]] BucketResult<RestoreEnd> run(storage::ObjectStore& bucket, const ObjectKeys& keys, raft::Index known);

 private:
  /// False: `until_ms` is reached.
  [[nodiscard]] BucketResult<bool> append(TailContent tail);
  /// The next entry cannot be had. That is an error unless `until_ms` is reached.
  [[nodiscard]] BucketResult<RestoreEnd> end_at_hole(const std::string& why) const;

  storage::LogStore& store_;
  std::optional<std::uint64_t> until_ms_;
  RestoreEnd end_;
  std::uint64_t time_ms_;
};

BucketResult<RestoreEnd> TailReplay::run(storage::ObjectStore& bucket, const ObjectKeys& keys, raft::Index known) {
  const auto chain = list_tails(bucket, keys, end_.index);
  if (!chain) { return std::unexpected(chain.error()); }
  for (const storage::ObjectInfo& object : chain->objects) {
    auto tail = read_tail(bucket, object);
    if (!tail && tail.error().code == storage::Errc::bad_object) { return end_at_hole(tail.error().text); }
    const auto goes_on = tail ? append(*std::move(tail)) : std::unexpected(std::move(tail.error()));
    if (!goes_on) { return std::unexpected(goes_on.error()); }
    if (!*goes_on) { return end_; }
  }
  if (!chain->has_gap && end_.index >= known) { return end_; }
  return end_at_hole("the bucket has later entries, but no object below " + keys.tails() + " has entry " +
                     std::to_string(end_.index.next().value));
}

BucketResult<RestoreEnd> TailReplay::end_at_hole(const std::string& why) const {
  if (until_ms_ && *until_ms_ <= time_ms_) { return end_; }
  return std::unexpected(storage::Error{
      storage::Errc::bad_object, why + "; to restore what comes before it, add --until " + format_time(time_ms_)});
}

BucketResult<bool> TailReplay::append(TailContent tail) {
  std::erase_if(tail.entries, [this](const raft::Entry& entry) { return entry.index <= end_.index; });
  std::size_t count = 0;
  for (const raft::Entry& entry : tail.entries) {
    const auto decoded = decode(entry);
    if (!decoded) { return std::unexpected(not_understood(decoded.error())); }
    if ((*decoded)->time_ms() > until_ms_.value_or(UINT64_MAX)) { break; }
    if (entry.index != end_.index.next() || entry.term < end_.term) {
      return std::unexpected(storage::Error{storage::Errc::damaged, "entry " + std::to_string(entry.index.value) +
                                                                        " in the bucket does not continue the log"});
    }
    time_ms_ = std::max(time_ms_, (*decoded)->time_ms());
    end_ = {.index = entry.index,
            .term = entry.term,
            .digest = ++count == tail.entries.size() ? tail.digest : std::nullopt};
  }
  const storage::LogWrite write{.hard_state = raft::HardState{.current_term = end_.term, .voted_for = raft::kNobody},
                                .truncate_from = std::nullopt,
                                .entries = std::span(tail.entries).first(count)};
  if (auto written = store_.append({&write, 1}); !written) { return std::unexpected(std::move(written.error())); }
  return count == tail.entries.size();
}

/// Tries the states of a cluster from the newest one back. An older one needs other objects, and more of the log.
class StateChoice {
 public:
  StateChoice(const BucketRestore& what, const RestoreOptions& options, ObjectKeys keys, raft::Index known)
      : what_(what), options_(options), bucket_(*options.bucket), keys_(std::move(keys)), known_(known) {}

  /// Requires at least one state, oldest first.
  [[nodiscard]] BucketResult<NewCluster> run(std::span<const ListedState> states);

 private:
  enum class IfPackLost : std::uint8_t { fail = 1, leave_empty = 2 };
  /// What an attempt reads, in this order.
  enum class Stage : std::uint8_t { state = 1, packs = 2, log = 3 };

  [[nodiscard]] BucketResult<NewCluster> attempt(const ListedState& state, IfPackLost if_lost);
  /// Returns what is wrong with those that it has left empty.
  [[nodiscard]] BucketResult<std::string> add_packs(const StateManifest& manifest, IfPackLost if_lost,
                                                    storage::PackStore& store);
  /// Those that the state needs, and that an attempt has found lost.
  [[nodiscard]] std::vector<const StateManifest::Pack*> lost_packs_of(const StateManifest& manifest) const;
  /// Requires at least one.
  [[nodiscard]] storage::Error error_of(const std::vector<const StateManifest::Pack*>& lost) const;

  const BucketRestore& what_;
  const RestoreOptions& options_;
  storage::ObjectStore& bucket_;
  ObjectKeys keys_;
  raft::Index known_;  ///< the last entry of the newest state of all
  LostObjects lost_;
  Stage stage_ = Stage::state;
};

BucketResult<NewCluster> StateChoice::run(std::span<const ListedState> states) {
  const ListedState* lacks_only_packs = nullptr;
  storage::Error error{storage::Errc::bad_object, {}};
  for (const ListedState& state : states | std::views::reverse) {
    auto life = attempt(state, IfPackLost::fail);
    if (life || life.error().code != storage::Errc::bad_object) { return life; }
    const bool is_news = std::exchange(error, life.error()).text != life.error().text;
    // Every older state needs the same entries.
    if (stage_ == Stage::log) { break; }
    if (stage_ == Stage::packs && lacks_only_packs == nullptr) { lacks_only_packs = &state; }
    if (is_news) { options_.warn("the state of " + format_time(state.key.time_ms) + " is not whole: " + error.text); }
  }
  if (lacks_only_packs != nullptr) { return attempt(*lacks_only_packs, IfPackLost::leave_empty); }
  if (stage_ != Stage::log) { error.text += "; no state is whole: put the object back, or restore a backup"; }
  return std::unexpected(std::move(error));
}

BucketResult<NewCluster> StateChoice::attempt(const ListedState& state, IfPackLost if_lost) {
  stage_ = Stage::state;
  const auto manifest = read_manifest(bucket_, state.manifest);
  if (!manifest) { return std::unexpected(manifest.error()); }
  if (const auto lost = lost_packs_of(*manifest); !lost.empty() && if_lost == IfPackLost::fail) {
    return std::unexpected(error_of(lost));
  }
  std::size_t parts_read = 0;
  const BackupSource parts = [&](std::size_t /*bytes_max*/) -> BucketResult<std::string> {
    if (parts_read == manifest->part_bytes.size()) { return {}; }
    const auto part = storage::get_sealed(
        bucket_, {.key = keys_.of(state.key.state, parts_read), .bytes = manifest->part_bytes[parts_read]});
    ++parts_read;
    return part ? BucketResult<std::string>(part->view()) : std::unexpected(part.error());
  };
  const auto complete = [&](storage::LogStore& store, const wire::BackupHead& head) -> BucketResult<RestoreEnd> {
    stage_ = Stage::packs;
    auto left_empty = add_packs(*manifest, if_lost, *store.packs());
    if (!left_empty) { return std::unexpected(std::move(left_empty.error())); }
    stage_ = Stage::log;
    auto end = TailReplay(store, head, what_.until_ms).run(bucket_, keys_, known_);
    if (!end) { return end; }
    stage_ = Stage::state;  // the objects of the state's own evicted files are copied last
    end->lost_packs = *std::move(left_empty);
    return end;
  };
  return restore_backup(parts, options_, complete);
}

BucketResult<std::string> StateChoice::add_packs(const StateManifest& manifest, IfPackLost if_lost,
                                                 storage::PackStore& store) {
  std::vector<wire::PackCopy> copies;
  for (const StateManifest::Pack& pack : manifest.packs) {
    if (pack.is_left_out && !lost_.contains(pack.stored->copy.key)) { copies.push_back(pack.stored->copy); }
  }
  auto found = add_evicted_packs(bucket_, copies, what_.verify, store);
  if (!found) { return std::unexpected(std::move(found.error())); }
  lost_.merge(*found);
  const auto lost = lost_packs_of(manifest);
  if (lost.empty()) { return {}; }
  if (if_lost == IfPackLost::fail) { return std::unexpected(error_of(lost)); }
  for (const StateManifest::Pack* const pack : lost) {
    if (auto put = put_empty_pack(pack->row, store); !put) { return std::unexpected(std::move(put.error())); }
  }
  return error_of(lost).text;
}

std::vector<const StateManifest::Pack*> StateChoice::lost_packs_of(const StateManifest& manifest) const {
  std::vector<const StateManifest::Pack*> lost;
  for (const StateManifest::Pack& pack : manifest.packs) {
    if (pack.is_left_out && lost_.contains(pack.stored->copy.key)) { lost.push_back(&pack); }
  }
  return lost;
}

storage::Error StateChoice::error_of(const std::vector<const StateManifest::Pack*>& lost) const {
  const std::string others = lost.size() == 1 ? " is" : " and " + std::to_string(lost.size() - 1) + " more are";
  return {storage::Errc::bad_object, "pack " + std::to_string(lost.front()->row.number) + others +
                                         " lost: " + lost_.at(lost.front()->stored->copy.key)};
}

}  // namespace

std::expected<NewCluster, storage::Error> restore_from_bucket(const BucketRestore& what,
                                                              const RestoreOptions& options) {
  const auto cluster_id = what.cluster_id.empty() ? only_cluster_in(*options.bucket) : what.cluster_id;
  if (!cluster_id) { return std::unexpected(cluster_id.error()); }
  const ObjectKeys keys(*cluster_id);
  auto states = list_states(*options.bucket, keys);
  if (!states) { return std::unexpected(states.error()); }
  if (states->empty()) {
    return cannot_choose("the bucket has no state of cluster " + *cluster_id +
                         "; if its manifest was deleted, put the object back, or restore a backup");
  }
  const std::uint64_t until_ms = what.until_ms.value_or(UINT64_MAX);
  if (states->front().key.time_ms > until_ms) {
    return cannot_choose("the bucket goes back only to " + format_time(states->front().key.time_ms) +
                         "; choose a later time for --until");
  }
  StateChoice choice(what, options, keys, states->back().key.state.index);
  std::erase_if(*states, [until_ms](const ListedState& state) { return state.key.time_ms > until_ms; });
  return choice.run(*states);
}

}  // namespace weir::broker
