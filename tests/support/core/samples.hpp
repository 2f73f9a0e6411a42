// Requests, entries and outcomes that the tests of broker/core share. Values only.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/history/shelf/local_state.hpp"
#include "broker/core/ports/reading.hpp"
#include "broker/core/ports/write_job.hpp"
#include "broker/core/reading/log_reader.hpp"
#include "broker/core/state/apply/digest.hpp"
#include "broker/core/state/entries/decoded_entry.hpp"
#include "broker/core/state/query/retention.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/outcome.hpp"
#include "wire/publish_entry.hpp"
#include "wire/retain_entry.hpp"

namespace weir::broker::test {

struct Event {
  std::string topic = "t";
  std::string id{};
  std::string body = "body";
  std::string source{};
  std::string key{};
  std::string due{};        ///< of a delayed event: due_after() or due_at()
  std::uint64_t takes = 0;  ///< the position of the delayed event that it replaces; 0 = none
  bool closes = false;      ///< it is the last of its topic
  std::vector<std::pair<std::string, std::string>> headers{};
};

struct Request {
  std::vector<Event> events{};
  std::vector<std::pair<std::string, std::uint64_t>> expectations{};
  std::vector<wire::GroupPosition> commits{};  ///< with a key or a commit it is a batch
  std::string key{};
  std::uint64_t principal = 0;
  bool is_framed = false;  ///< all bodies are in frames, in view_of() and in entries
};

/// Events without text, each to its own topic.
[[nodiscard]] Request to_topics_of_their_own(int count, const std::string& prefix);

/// What to_write_request takes.
[[nodiscard]] raft::Bytes bytes_of(const Request& request);
[[nodiscard]] wire::PublishView view_of(const Request& request);
/// The data of a PUBLISH entry, or of a BATCH entry.
[[nodiscard]] raft::Bytes merged(const std::vector<Request>& requests, std::uint64_t time_ms);

[[nodiscard]] raft::Entry publish_entry(std::uint64_t index, const std::vector<Request>& requests,
                                        std::uint64_t time_ms = 1'000);
[[nodiscard]] raft::Entry claims_entry(std::uint64_t index, const std::vector<wire::IdClaim>& claims,
                                       std::uint64_t time_ms = 1'000);
[[nodiscard]] raft::Entry topic_entry(const std::vector<wire::TopicChange>& changes, std::uint64_t time_ms = 1'000);
[[nodiscard]] raft::Entry group_entry(const std::vector<wire::GroupChange>& changes, std::uint64_t time_ms = 1'000);
[[nodiscard]] raft::Entry token_entry(const std::vector<wire::TokenChange>& changes, std::uint64_t time_ms = 1'000);
[[nodiscard]] raft::Entry retain_entry(const std::vector<wire::Floor>& floors, std::uint64_t claims_before = 0);
[[nodiscard]] raft::Entry level_entry(wire::Level level);
/// Packs the entries up to `last`.
[[nodiscard]] raft::Entry cut_entry(std::uint64_t last);
[[nodiscard]] raft::Entry noop_entry(std::uint64_t index, std::uint64_t term = 1);
[[nodiscard]] DecodedEntryPtr decoded(const raft::Entry& entry);

/// Creates an admin that never expires, with a digest of its own.
[[nodiscard]] wire::TokenChange new_admin(const std::string& name);
/// Creates a token that reads everything.
[[nodiscard]] wire::TokenChange new_reader(const std::string& name);

/// What a reader learns of an id. `log` has the entries that the state has applied, as far as they are needed.
[[nodiscard]] std::optional<wire::Claimed> find_id(const StateView& state, const std::vector<raft::Entry>& log,
                                                   const wire::IdClaim& id);

/// A state machine and the log it was given.
class Applying {
 public:
  /// Gives the entry the next index; `entry.index` is overwritten.
  Applied apply(raft::Entry entry);
  Applied publish(const std::vector<Request>& requests, std::uint64_t time_ms = 1'000);
  Applied claim(const std::vector<wire::IdClaim>& claims, std::uint64_t time_ms = 1'000);
  Applied change(const wire::TopicChange& change, std::uint64_t time_ms = 1'000);
  Applied change(const wire::GroupChange& change, std::uint64_t time_ms = 1'000);
  Applied change(const wire::TokenChange& change, std::uint64_t time_ms = 1'000);

  /// The entries that are read before this one could be applied.
  [[nodiscard]] std::vector<raft::Index> entries_read_for(const raft::Entry& entry) const;

  LocalState state;
  Digest digest{1'024};
  std::vector<raft::Entry> log;
  /// How many events each step looks at. Empty: every other entry is applied at once, and the others in the smallest
  /// steps, because that makes no difference.
  std::optional<std::size_t> looks;
  /// Called between two steps.
  std::function<void()> between = [] {};
};

/// "offset@position" of each result, 'd' behind duplicates: "0@1 1@2d"; of a refusal its kind: "id_reuse(0)";
/// of a claim of an id whose it is, and until when: "claimed_now w1 until 1100";
/// of a change of a topic what it did and the topic's offsets: "changed 0-2"; of a group the same with what it has
/// finished, its generation, its lease and how often its event came: "claimed 5 g4 L3 x1"; of a token what was done:
/// "created". A delayed event is "due 1500", and the parts that a want has got are "lane:from-to".
[[nodiscard]] std::string text_of(const wire::Outcome& outcome);
/// Of the first request of an entry, and of all.
[[nodiscard]] std::string outcome(const Applied& applied);
[[nodiscard]] std::vector<std::string> texts_of(const Applied& applied);

[[nodiscard]] WriteJob job_of(const Request& request, std::uint64_t deadline_us,
                              std::move_only_function<void(wire::Outcome)> done);

[[nodiscard]] WriteJob job_of(wire::IdClaim claim, std::uint64_t deadline_us,
                              std::move_only_function<void(wire::Outcome)> done);

/// Where the next claim of a group without an order begins: at the lowest range that is due, or else at the frontier.
struct NextClaim {
  Position from;
  std::optional<Position> to;  ///< of that range
};
[[nodiscard]] NextClaim next_claim(const Group& group, std::uint64_t now_ms);

[[nodiscard]] Selector selector_of(const std::vector<std::string>& patterns);

/// Steps follow each other at once.
class TurnsAtOnce : public Turns {
 public:
  TurnsAtOnce() : Turns([this] { take_turn(); }) {}
  TurnsAtOnce(const TurnsAtOnce&) = delete;
  TurnsAtOnce& operator=(const TurnsAtOnce&) = delete;

 private:
  void take_turn() {
    if (++asked_ > 1) { return; }
    for (; asked_ > 0; --asked_) { go_on(); }
  }

  std::size_t asked_ = 0;
};
/// What LogReader::start answers, if it does at once.
[[nodiscard]] std::expected<ReadStart, StartError> start(LogReader& reader, const Selector& selector, const From& from,
                                                         const std::string& epoch = "e1");

/// What `read_on` gives from `from` on, as a client would put it together that wants so many: a read ends before what
/// must come from the disk if it has something.
[[nodiscard]] ReadBatch put_together(const std::function<ReadBatch(const ReadState&, ReadLimits)>& read_on,
                                     const ReadState& from, ReadLimits limits);

/// What a leader that has just begun to lead would remove.
[[nodiscard]] std::optional<wire::RetainEntry> retention_due(const RetentionLimits& limits, const LocalState& state,
                                                             std::uint64_t now_ms);

/// WEIR_SEED if it is set, else `usual`; for tests that draw.
[[nodiscard]] std::uint64_t seed_or(std::uint64_t usual);

}  // namespace weir::broker::test
