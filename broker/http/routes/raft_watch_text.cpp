#include "broker/http/routes/raft_watch_text.hpp"

#include <algorithm>
#include <charconv>
#include <utility>
#include <variant>

#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "raft/describe.hpp"

namespace weir::broker::http {

namespace {

constexpr std::string_view kTimeMark = R"({"time":)";
constexpr std::string_view kSeqMark = R"(,"seq":)";
constexpr std::string_view kControlMark = R"({"control":")";

std::string_view text_of(bool flag) {
  return flag ? "true" : "false";
}

std::string_view text_of(watch::Stage stage) {
  switch (stage) {
    case watch::Stage::received:
      return "received";
    case watch::Stage::forwarded:
      return "forwarded";
    case watch::Stage::appended:
      return "appended";
    case watch::Stage::on_disk:
      return "on-disk";
    case watch::Stage::committed:
      return "committed";
    case watch::Stage::applied:
      return "applied";
    case watch::Stage::answered:
      return "answered";
    case watch::Stage::delivered:
      break;
  }
  return "delivered";
}

std::string_view ballot_of(raft::VoteKind kind) {
  return kind == raft::VoteKind::transfer_vote ? "transfer" : raft::to_string(kind);
}

/// Writes the members of each event that are its own.
class EventMembers {
 public:
  EventMembers(JsonObject& json, const RaftWatchText& text, std::uint64_t offset_us)
      : json_(json), text_(text), offset_us_(offset_us) {}

  void operator()(const raft::RoleChanged& role) {
    event("role").text("role", raft::to_string(role.role)).number("term", role.term.value);
    json_.text_or_null("leader", role.leader == raft::kNobody ? "" : text_.name_of(role.leader));
  }
  void operator()(const raft::VoteCast& vote) {
    event("vote").text("candidate", text_.name_of(vote.candidate));
    ballot(vote.term, vote.kind).raw("granted", text_of(vote.answer == raft::VoteAnswer::granted));
  }
  void operator()(const raft::ConfigurationAdopted& adopted) {
    event("configuration").number("index", adopted.index.value);
    json_.raw("voters", list(adopted.configuration.voters)).raw("learners", list(adopted.configuration.learners));
  }
  void operator()(const raft::LogTruncated& truncated) { event("truncated").number("from", truncated.from.value); }
  void operator()(const raft::SnapshotInstalled& installed) {
    event("snapshot-installed").number("index", installed.index.value);
  }
  void operator()(const watch::VoteAsked& asked) {
    event("vote-asked").text("of", text_.name_of(asked.of));
    ballot(asked.term, asked.kind);
  }
  void operator()(const watch::VoteReceived& vote) {
    event("vote-received").text("from", text_.name_of(vote.from));
    ballot(vote.term, vote.kind).raw("granted", text_of(vote.answer == raft::VoteAnswer::granted));
  }
  void operator()(const watch::Election& election) {
    event("election").number("term", election.term.value).raw("won", text_of(election.end == watch::ElectionEnd::won));
    json_.number("tries", election.tries).number("took_us", election.took_us);
    json_.number("leaderless_us", election.leaderless_us);
  }
  void operator()(const watch::QuorumLost& lost) { event("quorum-lost").number("term", lost.term.value); }
  void operator()(const watch::Transfer& transfer) {
    event("transfer").text("to", text_.name_of(transfer.to)).number("term", transfer.term.value);
  }
  void operator()(const watch::PeerChanged& peer) {
    event("peer").text("peer", peer.name).raw("connected", text_of(peer.link == PeerLink::up));
  }
  void operator()(const watch::DiskChanged& disk) {
    event("disk").raw("stalled", text_of(disk.health == raft::DiskHealth::stalled));
  }
  void operator()(const watch::Heartbeat& heartbeat) {
    event("heartbeat").text("to", text_.name_of(heartbeat.to)).number("commit_index", heartbeat.commit_index.value);
  }
  void operator()(const watch::EntriesSent& sent) {
    event("append").text("to", text_.name_of(sent.to)).number("first", sent.first.value);
    json_.number("last", sent.last.value).number("bytes", sent.bytes).number("messages", sent.messages);
  }
  void operator()(const watch::EntriesAcknowledged& acknowledged) {
    event("acknowledged").text("from", text_.name_of(acknowledged.by));
    json_.number("match_index", acknowledged.match_index.value);
  }
  void operator()(const watch::Flushed& flushed) {
    event("flush").number("last", flushed.last.value).number("count", flushed.count);
    json_.number("longest_us", flushed.longest_us);
  }
  void operator()(const watch::Committed& committed) { event("commit").number("index", committed.index.value); }
  void operator()(const watch::AppliedTo& applied) {
    event("apply").number("index", applied.index.value).number("position", applied.position.value);
  }
  void operator()(const watch::SnapshotSent& piece) {
    event("snapshot-sent").text("to", text_.name_of(piece.to)).number("index", piece.index.value);
    json_.number("sent", piece.sent).number("size", piece.size);
  }
  void operator()(const std::shared_ptr<const watch::Trace>& trace) {
    append_topic(event("trace"), trace->topic);
    json_.number("offset", trace->offset.value).number("position", trace->position.value);
    json_.text_or_null("from", trace->from == raft::kNobody ? "" : text_.name_of(trace->from));
    json_.number_or_null("index", trace->index == raft::Index{} ? std::nullopt : std::optional(trace->index.value));
    json_.number("began", offset_us_ + trace->steps.front().at_us).raw("steps", steps(*trace));
  }

 private:
  JsonObject& event(std::string_view name) { return json_.text("event", name); }
  JsonObject& ballot(raft::Term term, raft::VoteKind kind) {
    return json_.number("term", term.value).text("ballot", ballot_of(kind));
  }
  [[nodiscard]] std::string list(const std::vector<raft::NodeId>& nodes) const {
    std::string json;
    JsonArray names(json);
    for (const raft::NodeId node : nodes) { names.text(text_.name_of(node)); }
    names.end();
    return json;
  }
  /// On the node's own disk, `node` is its name as well.
  [[nodiscard]] std::string steps(const watch::Trace& trace) const {
    std::string all;
    JsonArray rows(all);
    const std::uint64_t began_us = trace.steps.front().at_us;
    for (const watch::Step& step : trace.steps) {
      JsonObject one(rows.next());
      one.text("step", text_of(step.stage));
      if (step.stage == watch::Stage::on_disk) { one.text("node", text_.name_of(step.node)); }
      one.number("us", step.at_us - std::min(step.at_us, began_us)).end();
    }
    rows.end();
    return all;
  }

  JsonObject& json_;
  const RaftWatchText& text_;
  std::uint64_t offset_us_;
};

/// The number after `mark` at the front of `line`, which is then behind it; 0 if there is none.
std::uint64_t take_number(std::string_view& line, std::string_view mark) {
  if (!line.starts_with(mark)) { return 0; }
  std::uint64_t number = 0;
  const char* const begin = line.data() + mark.size();
  const auto end = std::from_chars(begin, line.data() + line.size(), number).ptr;
  line.remove_prefix(static_cast<std::size_t>(end - line.data()));
  return number;
}

void append_sse(std::string& out, std::string_view line) {
  if (line.starts_with(kControlMark)) {
    std::string_view rest = line.substr(kControlMark.size());
    const std::size_t end = rest.find('"');
    out += "event: ";
    out += rest.substr(0, end);
    rest.remove_prefix(std::min(rest.size(), end + 1));
    if (rest.starts_with(',')) { rest.remove_prefix(1); }
    out += "\ndata: {";
    out += rest;
    out += "\n\n";
    return;
  }
  out += "id: ";
  out += std::to_string(place_of_line(line).time_us);
  out += "\ndata: ";
  out += line;
  out += "\n\n";
}

}  // namespace

void RaftWatchText::learn(const NodeStatus& status) {
  own_name_ = status.name;
  for (const MemberStatus& member : status.members) { names_[member.node] = member.name; }
}

std::string RaftWatchText::name_of(raft::NodeId node) const {
  if (node == raft::kNobody) { return own_name_; }
  const auto found = names_.find(node);
  return found != names_.end() ? found->second : "unlisted-" + std::to_string(node.value);
}

void RaftWatchText::append_event(std::string& out, const watch::Event& event, std::uint64_t offset_us) const {
  JsonObject json(out);
  json.number("time", event.at_us + offset_us).number("seq", event.seq).text("node", own_name_);
  std::visit(EventMembers(json, *this, offset_us), event.what);
  json.end();
  out += '\n';
}

void RaftWatchText::append_caught_up(std::string& out, const NodeStatus& status) const {
  JsonObject json(out);
  json.text("control", "caught-up").text("node", own_name_).text("role", raft::to_string(status.role));
  json.number("term", status.term.value).text_or_null("leader", status.leader.value_or(""));
  json.number("last_index", status.last_index.value).number("commit_index", status.commit_index.value);
  json.number("applied_index", status.applied_index.value).number("durable_index", status.durable_index.value).end();
  out += '\n';
}

void RaftWatchText::append_skipped(std::string& out, std::uint64_t count) const {
  JsonObject json(out);
  json.text("control", "skipped").text("node", own_name_).number("count", count).end();
  out += '\n';
}

std::string member_line(std::string_view node, std::string_view state, std::string_view why) {
  std::string line;
  JsonObject json(line);
  json.text("control", "member").text("node", node).text("state", state);
  if (!why.empty()) { json.text("why", why); }
  json.end();
  return line + '\n';
}

RaftWatchPlace place_of_line(std::string_view line) {
  RaftWatchPlace place;
  place.time_us = take_number(line, kTimeMark);
  place.seq = take_number(line, kSeqMark);
  return place;
}

std::string framed_lines(std::string lines, Format format) {
  if (format != Format::sse) { return lines; }
  std::string out;
  out.reserve(lines.size() + lines.size() / 4);
  std::string_view rest = lines;
  while (!rest.empty()) {
    const std::size_t end = std::min(rest.find('\n'), rest.size() - 1);
    append_sse(out, rest.substr(0, end));
    rest.remove_prefix(end + 1);
  }
  return out;
}

}  // namespace weir::broker::http
