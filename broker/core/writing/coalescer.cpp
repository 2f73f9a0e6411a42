#include "broker/core/writing/coalescer.hpp"

#include <algorithm>
#include <bitset>
#include <functional>
#include <iterator>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "broker/core/writing/bundle.hpp"
#include "broker/core/writing/commands.hpp"
#include "raft/check.hpp"
#include "wire/entry_checksum.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

/// Requests share an append until it costs this much to apply. A single request may cost more: it may be as large as
/// wire::kEntryBytesMax.
constexpr std::size_t kAppendCostTarget = std::size_t{1} << 20U;
/// Encoding, verifying and applying one more entry takes about as long as this much data in an entry.
constexpr std::size_t kEntryCostBytes = 1024;
/// What a request of its own takes beside its event. Those of a bundle lack it, and are no cheaper to apply.
constexpr std::size_t kRequestCostBytes = 160;
/// Usually all waiting writes share the first entry of an append. Its list is allocated once, for up to this many.
constexpr std::size_t kJobsReservedMax = 256;

/// Counts the topics of an append, roughly: those whose hashes end alike are taken for one.
class TopicCount {
 public:
  /// How many topics the append did not have before this request.
  [[nodiscard]] std::size_t add(const WriteRequest& request) {
    if (const auto* changed = std::get_if<wire::TopicChange>(&request)) { return add(changed->topic); }
    const auto* events = std::get_if<wire::PublishView>(&request);
    std::size_t added = 0;
    if (events != nullptr) {
      for (const std::string_view topic : events->topics()) { added += add(topic); }
    }
    return added;
  }

 private:
  std::size_t add(std::string_view topic) {
    auto met = met_[std::hash<std::string_view>{}(topic) % met_.size()];
    const std::size_t added = met ? 0 : 1;
    met = true;
    return added;
  }

  std::bitset<8192> met_;
};

/// With the names of headers for each event, as readers and packs get them.
[[nodiscard]] std::size_t expanded_bytes(const WriteJob& job) {
  const auto* events = std::get_if<wire::PublishView>(&job.request);
  return size_of(job.request) + (events == nullptr ? 0 : events->columns().header_name_bytes()) +
         ((job.request_count - 1) * kRequestCostBytes);
}

[[nodiscard]] std::size_t requests_of_jobs(const std::vector<WriteJob>& jobs) {
  return std::ranges::fold_left(jobs | std::views::transform(&WriteJob::request_count), 0UZ, std::plus());
}

[[nodiscard]] std::size_t bytes_of_jobs(const std::vector<WriteJob>& jobs) {
  std::size_t bytes = 0;
  for (const WriteJob& job : jobs) { bytes += size_of(job.request); }
  return bytes;
}

void answer_unknown(WriteJob& job, const std::string& why) {
  job.refuse(wire::RefusalKind::outcome_unknown, why + "; it may or may not be stored");
}

}  // namespace

Coalescer::Coalescer(Replica& replica, LogTime& log_time, Clock& clock, Hooks hooks)
    : replica_(replica), log_time_(log_time), clock_(clock), hooks_(std::move(hooks)) {}

void Coalescer::submit(WriteJob job) {
  waiting_bytes_ += size_of(job.request);
  waiting_.push_back(std::move(job));
}

/// Waiting for the disk fills the next append. One that is full gains nothing by it, and the disk would be idle while
/// it is encoded. So it may queue behind the one that is being written.
bool Coalescer::is_time_to_propose() const {
  if (waiting_.empty() || !replica_.leads() || !replica_.raft().would_append(refused_bytes_)) { return false; }
  return replica_.appends_in_flight() <= (waiting_bytes_ >= kAppendCostTarget ? 1U : 0U) && hooks_.knows_log_time();
}

bool Coalescer::flush() {
  if (!is_time_to_propose()) { return false; }
  std::vector<Jobs> entries = gather();
  std::vector<raft::Proposal> proposals;
  proposals.reserve(entries.size());
  std::size_t bytes = (entries.size() - 1) * raft::kEntryOverheadBytes;
  for (const Jobs& jobs : entries) { bytes += proposals.emplace_back(encode(jobs)).data.size(); }
  const auto first = replica_.propose(std::move(proposals));
  refused_bytes_ = first ? 0 : bytes;
  if (!first) {
    // Too much is uncommitted, or leadership is being handed over. The writes wait for a later try or for their
    // deadline.
    for (Jobs& jobs : entries | std::views::reverse) {
      std::ranges::move(jobs | std::views::reverse, std::front_inserter(waiting_));
    }
    return false;
  }
  for (std::size_t i = 0; i < entries.size(); ++i) { await_outcome(std::move(entries[i]), *first + i); }
  return true;
}

std::vector<Coalescer::Jobs> Coalescer::gather() {
  std::vector<Jobs> entries;
  std::size_t cost = 0;
  TopicCount topics;
  for (; !waiting_.empty(); waiting_.pop_front()) {
    WriteJob& next = waiting_.front();
    const bool changes_kind = !entries.empty() && command_of(entries.back().back().request) != command_of(next.request);
    cost += expanded_bytes(next) + (topics.add(next.request) * kTopicCostBytes) + (changes_kind ? kEntryCostBytes : 0);
    if (!entries.empty() && cost > kAppendCostTarget) { break; }
    if (entries.empty()) { entries.emplace_back().reserve(std::min(waiting_.size(), kJobsReservedMax)); }
    if (changes_kind) { entries.emplace_back(); }
    entries.back().push_back(std::move(next));
  }
  return entries;
}

void Coalescer::await_outcome(Jobs jobs, raft::Index index) {
  waiting_bytes_ -= bytes_of_jobs(jobs);
  proposed_count_ += jobs.size();
  if (hooks_.appended) { hooks_.appended(jobs, index); }
  proposed_.emplace(Place{index, replica_.raft().current_term()}, std::move(jobs));
}

raft::Proposal Coalescer::encode(const std::vector<WriteJob>& jobs) {
  const std::uint64_t time_ms = log_time_.next(clock_.wall_ms(), clock_.steady_us());
  raft::Proposal proposal;
  proposal.command = command_of(jobs.front().request);
  proposal.data = encode_entry(jobs, time_ms, numbers_of(jobs));
  proposal.checksum = wire::entry_checksum(proposal.command, proposal.data.view());
  return proposal;
}

/// Writes that clients sent to this node are not handed to any other node, so they need no number.
std::vector<std::uint64_t> Coalescer::numbers_of(const std::vector<WriteJob>& jobs) const {
  std::vector<std::uint64_t> numbers;
  if (std::ranges::all_of(jobs, [](const WriteJob& job) { return job.log_number == 0; })) { return numbers; }
  for (const WriteJob& job : jobs) {
    if (job.bundle) {
      std::ranges::transform(job.bundle->events, std::back_inserter(numbers), &Bundle::Event::log_number);
    } else {
      numbers.push_back(job.log_number);
    }
  }
  return numbers;
}

void Coalescer::applied(const DecodedEntry& entry, std::vector<wire::Outcome>& outcomes) {
  for (auto place = proposed_.lower_bound({entry.index, raft::Term{}});
       place != proposed_.end() && place->first.first == entry.index;
       place = proposed_.lower_bound({entry.index, raft::Term{}})) {
    const bool ours = place->first.second == entry.term;
    auto jobs = std::move(place->second);
    proposed_.erase(place);
    end(std::move(jobs), ours ? &outcomes : nullptr);
  }
  if (std::exchange(applied_term_, entry.term) != entry.term) { end_terms_before(entry.term); }
}

/// Terms never fall along a log. So an entry of an earlier term cannot be committed behind one of this term, and its
/// writes need not wait until an idle log has reached its index.
void Coalescer::end_terms_before(raft::Term term) {
  const auto is_lost = [term](const auto& proposed) { return proposed.first.second < term; };
  for (auto place = std::ranges::find_if(proposed_, is_lost); place != proposed_.end();
       place = std::ranges::find_if(proposed_, is_lost)) {
    auto jobs = std::move(place->second);
    proposed_.erase(place);
    end(std::move(jobs), nullptr);
  }
}

/// The fate of a proposed entry is known. `outcomes` is null if another entry was committed in its place.
void Coalescer::end(std::vector<WriteJob> jobs, std::vector<wire::Outcome>* outcomes) {
  WEIR_CHECK(outcomes == nullptr || requests_of_jobs(jobs) == outcomes->size());
  proposed_count_ -= static_cast<std::size_t>(
      std::ranges::count_if(jobs, [](const WriteJob& job) { return static_cast<bool>(job.done); }));
  std::size_t next_request = 0;
  for (WriteJob& job : jobs) {
    const std::size_t first = std::exchange(next_request, next_request + job.request_count);
    if (!job.done) { continue; }
    if (outcomes == nullptr) {
      // Another leader's entry is committed in this place, so ours never will be. The write may be handed over again.
      hooks_.give_back(std::move(job));
    } else if (job.bundle) {
      hooks_.answer_bundle(job, std::span(*outcomes).subspan(first, job.request_count));
    } else {
      hooks_.answer(job, (*outcomes)[first]);
    }
  }
}

void Coalescer::skipped(raft::Index index) {
  std::vector<WriteJob> lost;
  while (!proposed_.empty() && proposed_.begin()->first.first <= index) {
    auto jobs = std::move(proposed_.begin()->second);
    proposed_.erase(proposed_.begin());
    std::ranges::copy_if(std::move_iterator(jobs.begin()), std::move_iterator(jobs.end()), std::back_inserter(lost),
                         [](const WriteJob& job) { return static_cast<bool>(job.done); });
  }
  proposed_count_ -= lost.size();
  for (auto& job : lost) { answer_unknown(job, "this node got a snapshot in place of the entry"); }
}

void Coalescer::leadership_lost() {
  auto jobs = std::exchange(waiting_, {});
  waiting_bytes_ = 0;
  for (auto& job : jobs) { hooks_.give_back(std::move(job)); }
}

// Answers come last, because a callback may call back and change what is held here.
void Coalescer::expire(std::uint64_t now_us) {
  const auto late =
      std::ranges::stable_partition(waiting_, [now_us](const WriteJob& job) { return job.deadline_us > now_us; });
  std::vector<WriteJob> expired(std::move_iterator(late.begin()), std::move_iterator(late.end()));
  waiting_.erase(late.begin(), late.end());
  waiting_bytes_ -= bytes_of_jobs(expired);
  for (auto& job : take_late(now_us)) { answer_unknown(job, "no majority confirmed it in time"); }
  for (auto& job : expired) {
    job.refuse(wire::RefusalKind::overloaded, "the log did not take it in time; nothing was stored");
  }
}

std::vector<WriteJob> Coalescer::take_late(std::uint64_t now_us) {
  std::vector<WriteJob> late;
  for (auto place = proposed_.begin(); place != proposed_.end();) {
    bool any_left = false;
    for (auto& job : place->second) {
      if (job.done && job.deadline_us <= now_us) {
        auto done = std::exchange(job.done, nullptr);
        late.push_back(std::move(job));
        late.back().done = std::move(done);
      } else {
        any_left = any_left || job.done;
      }
    }
    place = any_left ? std::next(place) : proposed_.erase(place);
  }
  proposed_count_ -= late.size();
  return late;
}

void Coalescer::abandon(const std::string& why) {
  auto waiting = std::exchange(waiting_, {});
  auto proposed = std::exchange(proposed_, {});
  waiting_bytes_ = 0;
  proposed_count_ = 0;
  for (auto& job : waiting) { job.refuse(wire::RefusalKind::no_leader, why); }
  for (auto& [place, jobs] : proposed) {
    for (auto& job : jobs) {
      if (job.done) { answer_unknown(job, why); }
    }
  }
}

}  // namespace weir::broker
