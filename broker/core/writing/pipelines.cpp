#include "broker/core/writing/pipelines.hpp"

#include <algorithm>
#include <ranges>

#include "broker/core/writing/forwarder.hpp"

namespace weir::broker {
namespace {

constexpr const char* kPipelineIsCut =
    "an earlier write of this connection has failed at a change of the leader; this one stored nothing";
constexpr const char* kLeaderWasLost = "the leader has changed; this request stored nothing";

}  // namespace

void Pipelines::submit(const SharedPipeline& pipeline, WriteJob job) {
  if (pipeline->is_cut) { return job.refuse(wire::RefusalKind::no_leader, kPipelineIsCut); }
  const std::uint64_t number = ++last_number_;
  if (pipeline->key == 0) { pipeline->key = number; }
  const std::uint64_t key = pipeline->key;
  Line& line = lines_[key];
  line.pipeline = pipeline;
  line.held.emplace(number, std::move(job));
  ++held_count_;
  advance(key);
}

void Pipelines::leader_is(raft::NodeId leader) {
  if (std::exchange(leader_, leader) != leader) { ++route_; }
}

bool Pipelines::may_send(const Line& line) const {
  if (line.held.empty() || leader_ == raft::kNobody) { return false; }
  if (line.route != route_) { return line.in_flight == 0; }
  const bool is_next = line.in_flight == 0 || line.held.begin()->first > line.last_sent;
  return is_next && (line.not_before_us == 0 || line.not_before_us <= clock_.steady_us());
}

void Pipelines::advance(std::uint64_t key) {
  for (auto line = lines_.find(key); line != lines_.end() && may_send(line->second); line = lines_.find(key)) {
    send_first(key);
  }
}

void Pipelines::send_first(std::uint64_t key) {
  Line& line = lines_.at(key);
  const std::uint64_t number = line.held.begin()->first;
  WriteJob job = std::move(line.held.begin()->second);
  line.held.erase(line.held.begin());
  --held_count_;
  ++line.in_flight;
  line.route = route_;
  line.last_sent = number;
  line.not_before_us = 0;
  WriteJob attempt{.request = job.request, .origin = Origin::pipeline, .deadline_us = job.deadline_us, .done = nullptr};
  attempt.done = [this, key, number, job = std::move(job)](wire::Outcome outcome) mutable {
    ended(key, number, std::move(job), std::move(outcome));
  };
  send_(std::move(attempt));
}

/// Sends nothing, as it is called from within the coalescer and the forwarder. The next tick does.
void Pipelines::ended(std::uint64_t key, std::uint64_t number, WriteJob job, wire::Outcome outcome) {
  Line& line = lines_.at(key);
  --line.in_flight;
  const auto* const refused = std::get_if<wire::Refused>(&outcome);
  const bool came_back = refused != nullptr && is_not_taken(*refused);
  if (came_back && !line.pipeline->is_cut && number > line.last_answered) {
    line.held.emplace(number, std::move(job));
    ++held_count_;
    line.not_before_us = clock_.steady_us() + kLeaderRetryUs;
    return;
  }
  line.last_answered = std::max(line.last_answered, number);
  // A node that has turned one write away may lead again when the next arrives. The first must not follow it then.
  const bool has_passed = !line.held.empty() && line.held.begin()->first < number;
  if (came_back || has_passed || (refused != nullptr && refused->kind == wire::RefusalKind::outcome_unknown)) {
    cut(key, kPipelineIsCut);
  } else if (line.held.empty() && line.in_flight == 0) {
    lines_.erase(key);
  }
  job.answer(came_back ? wire::Outcome(wire::refusal(wire::RefusalKind::no_leader, kLeaderWasLost))
                       : std::move(outcome));
}

void Pipelines::cut(std::uint64_t key, const std::string& why) {
  const auto line = lines_.find(key);
  if (line == lines_.end()) { return; }
  line->second.pipeline->is_cut = true;
  auto held = std::exchange(line->second.held, {});
  held_count_ -= held.size();
  if (line->second.in_flight == 0) { lines_.erase(line); }
  for (WriteJob& job : held | std::views::values) { job.refuse(wire::RefusalKind::no_leader, why); }
}

std::vector<std::uint64_t> Pipelines::holding() const {
  std::vector<std::uint64_t> keys;
  for (auto line = lines_.begin(); held_count_ > 0 && line != lines_.end(); ++line) {
    if (!line->second.held.empty()) { keys.push_back(line->first); }
  }
  return keys;
}

void Pipelines::tick(const std::function<std::string()>& why_no_leader) {
  const auto is_late = [now_us = clock_.steady_us()](const auto& held) { return held.second.deadline_us <= now_us; };
  for (const std::uint64_t key : holding()) {
    if (const auto line = lines_.find(key); line != lines_.end() && std::ranges::any_of(line->second.held, is_late)) {
      cut(key, "no leader took it in time; this request stored nothing" + why_no_leader());
    }
    advance(key);
  }
}

void Pipelines::abandon(const std::string& why) {
  for (const std::uint64_t key : holding()) { cut(key, why); }
}

}  // namespace weir::broker
