#include "clients/cli/mirror/mirror_target.hpp"

#include <boost/json/object.hpp>
#include <utility>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/mirror/mirror_error.hpp"
#include "clients/cli/mirror/mirror_event.hpp"
#include "clients/cli/mirror/mirror_read.hpp"
#include "clients/cpp/event_json.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "clients/cpp/topics.hpp"
#include "clients/cpp/views.hpp"
#include "values/mirror_headers.hpp"

namespace weir::cli {
namespace {

/// Only the last checkpoint is needed. But readers of `**` get a gap when retention removes one that they have not
/// read.
constexpr const char* kCheckpointsKept = "1000000";
/// The token may be replaced while the mirror runs.
constexpr std::chrono::minutes kCopiesPause{1};

KnownId decode_known_id(const boost::json::object& object) {
  const std::string event = client::text_or(object, "event");
  KnownId known{.index = client::json_u64(object, "index").value_or(0),
                .position = client::json_u64(object, "position").value_or(0),
                .created = client::text_or(object, values::kMirrorCreatedHeader),
                .route = client::text_or(object, values::kMirrorRouteHeader)};
  if (event == "stored") { known.event = KnownId::Event::stored; }
  if (event == "outlived") { known.event = KnownId::Event::outlived; }
  if (event == "repeated") { known.event = KnownId::Event::repeated; }
  return known;
}

/// Leaves out the server that the client has reached, and the members that it names.
void drop_reached(client::Client& reached, std::vector<client::Endpoint>& servers) {
  const auto response = reached.get("/v1/cluster", "application/json");
  std::erase(servers, reached.members().current());
  if (!response) { return; }
  const auto cluster = client::decode_cluster(response->body);
  if (!cluster) { return; }
  for (const client::Endpoint& member : cluster->endpoints()) {
    std::erase(servers, reached.members().with_given_path(member));
  }
}

}  // namespace

client::Result<void> exempt_from_expiry(client::Client& target, std::string_view topic) {
  const auto response = target.ask_twice({.method = "PATCH",
                                          .target = "/v1/topics/" + client::percent_encode(topic, client::Slash::keep),
                                          .headers = {{"Content-Type", "application/json"}},
                                          .body = R"({"expire":"off"})"});
  if (response || response.error().code == client::errc::refused) { return {}; }
  return std::unexpected(response.error());
}

MirrorTarget::MirrorTarget(client::ClientOptions options, std::string_view name)
    : client_(std::move(options)), topic_(std::string(kCheckpointPrefix).append(name)) {}

client::Result<void> MirrorTarget::load() {
  const auto page = read_one_event(client_, topic_, "-1", "application/x-ndjson");
  if (!page) { return std::unexpected(page.error()); }
  epoch_ = epoch_of_cursor(page->header("Weir-Cursor"));
  if (epoch_.empty()) { return client::failure(client::errc::bad_answer, "the response to a read has no cursor"); }
  end_position_ = client::cursor_position(page->header("Weir-Cursor")).value_or(0);
  checkpoint_.reset();
  next_offset_.reset();
  if (page->body.empty()) { return {}; }
  const auto last = client::decode_event(page->body);
  if (!last) { return std::unexpected(last.error()); }
  checkpoint_ = decode_checkpoint(last->data);
  if (!checkpoint_) {
    return client::failure(client::errc::refused,
                           "the last event of " + topic_ + " is not a mirror's checkpoint; choose another --name");
  }
  next_offset_ = last->offset + 1;
  return {};
}

client::Result<void> MirrorTarget::open() {
  client::ClientOptions rest = client_.options();
  if (auto loaded = load(); !loaded || checkpoint_ || rest.servers.size() == 1) { return loaded; }
  rest.servers = rest.endpoints();
  drop_reached(client_, rest.servers);
  for (std::size_t left = rest.servers.size(); left > 0 && !rest.servers.empty(); --left) {
    MirrorTarget other(rest, std::string_view(topic_).substr(kCheckpointPrefix.size()));
    auto loaded = other.load();
    if (other.checkpoint_) {
      client_.members() = other.client_.members();
      return load();
    }
    if (!loaded && is_transient(loaded.error())) {
      loaded.error().text += "; that may be the cluster with this mirror's checkpoint, so wait for it, or leave it out";
      return loaded;
    }
    drop_reached(other.client_, rest.servers);
  }
  return {};
}

client::Result<void> MirrorTarget::refuse_if_promoted() {
  const auto page = read_one_event(client_, topic_, "-1", "application/x-ndjson");
  if (!page) { return std::unexpected(page.error()); }
  const auto last = decode_checkpoint(client::json_member(page->body, "data").value_or(""));
  if (!last && checkpoint_) { return std::unexpected(refusal_of_lost_checkpoints()); }
  if (!last || last->role != MirrorRole::promoted) { return {}; }
  return std::unexpected(refusal_of_promoted());
}

/// The target may refuse these before it checks the expectation. Then an earlier try of the same batch, or another
/// process, may be what has closed the topic or used up the quota.
client::Error MirrorTarget::cause_of(client::Error refusal) {
  if (!refusal.is_topic_closed() && !refusal.is_quota_exceeded() && !has_problem(refusal, "conflict") &&
      !has_status(refusal, 404)) {
    return refusal;
  }
  const auto current = check_is_current();
  return current ? refusal : current.error();
}

client::Result<void> MirrorTarget::check_is_current() {
  const auto page = read_one_event(client_, topic_, "-1", "application/x-ndjson");
  if (!page) { return std::unexpected(page.error()); }
  const auto last = client::decode_event(page->body);
  if (!last || next_offset_ == last->offset + 1) { return {}; }
  client::Problem problem;
  problem.type = "urn:weir:problem:expectation-failed";
  problem.status = 412;
  return std::unexpected(
      client::Error{.code = client::errc::refused, .text = topic_ + " has a newer checkpoint", .problem = problem});
}

client::Error MirrorTarget::refusal_of_lost_checkpoints() const {
  return client::failure(client::errc::refused, "the checkpoints in " + topic_ + " are gone").error();
}

std::string MirrorTarget::how_to_reset() const {
  return "; give this mirror another --name, or remove the topic " + topic_ + " to reset it";
}

/// The source decides whether a checkpoint of an earlier epoch holds.
client::Error MirrorTarget::explained_stop(client::Error error) const {
  if (has_problem(error, "epoch-changed") && checkpoint_) {
    error.text = "the mirror '" + topic_.substr(kCheckpointPrefix.size()) + "' is at " + checkpoint_->cursor +
                 ", in another cluster or among the events that a restore has lost" + how_to_reset();
  }
  return error;
}

client::Error MirrorTarget::refusal_of_promoted() const {
  return {.code = client::errc::refused,
          .text = "this standby was promoted, and takes nothing more from its source; remove the topic " + topic_ +
                  " to reset it",
          .problem = std::nullopt};
}

/// The broker's default retention must never remove the last checkpoint.
client::Result<void> MirrorTarget::create_topic() {
  const auto made = client::put_topic(
      client_, topic_,
      {.age = "off", .bytes = "off", .count = kCheckpointsKept, .dedup = "default", .compact = "default"});
  if (!made) { return std::unexpected(made.error()); }
  if (auto kept = exempt_from_expiry(client_, topic_); !kept) { return kept; }
  // Not the next offset: a checkpoint that was stored since load() must fail the first batch.
  next_offset_ = made->topic.first_offset;
  return {};
}

client::Result<client::HttpResponse> MirrorTarget::send(std::string body, const MirrorCheckpoint& next,
                                                        IfKnown if_known) {
  client::HttpRequest request{.method = "POST",
                              .target = "/v1/batch",
                              .headers = {{"Content-Type", "application/json"}},
                              .body = std::move(body)};
  if (if_known != IfKnown::skip) { request.target += if_known == IfKnown::report ? "?if_known=report" : "?copy=all"; }
  if (next.role != MirrorRole::standby || client::Clock::now() < without_copies_until_) {
    return client_.ask_twice(request);
  }
  const bool may_overlap = copied_position() < next.overlap_to;
  const std::string plain = std::exchange(request.target, may_overlap ? "/v1/batch?copy=new" : "/v1/batch?copy=all");
  auto response = client_.ask_twice(request);
  if (response || !response.error().is_forbidden()) { return response; }
  if (!std::exchange(without_copies_until_, client::Clock::now() + kCopiesPause)) {
    say("target: it takes no copies, so its own ids and quotas can stop this standby (" +
        escape(response.error().text) + ")");
  }
  request.target = plain;
  return client_.ask_twice(request);
}

std::uint64_t MirrorTarget::copied_position() const {
  return checkpoint_ ? client::cursor_position(checkpoint_->cursor).value_or(0) : 0;
}

client::Result<StoredBatch> MirrorTarget::store(std::span<const std::string_view> events, MirrorCheckpoint next,
                                                IfKnown if_known) {
  if (!next_offset_) {
    if (auto made = create_topic(); !made) { return std::unexpected(std::move(made.error())); }
  }
  const std::string topic = client::json_quoted(topic_);
  std::string body = R"({"publish":[)";
  for (const std::string_view event : events) { body.append(event).append(","); }
  // Without an id, the checkpoint is never a duplicate, and so the expectation is always checked.
  body += R"({"topic":)" + topic + R"(,"data":)" + encode_checkpoint(next) + "}]";
  body += R"(,"expect":{)" + topic + R"(:{"partition":0,"next":)" + std::to_string(*next_offset_) + "}}}";

  const auto response = send(std::move(body), next, if_known);
  if (!response) { return std::unexpected(cause_of(response.error())); }
  const auto totals = client::json_object_without(response->body, "results").value_or(boost::json::object());
  if (auto known = client::list_from(totals, "known", decode_known_id); !known.empty()) {
    // They may be those of an earlier try of this batch.
    if (auto current = check_is_current(); !current) { return std::unexpected(std::move(current.error())); }
    return StoredBatch{.known = std::move(known)};
  }
  const auto cursor = client::json_text(totals, "cursor");
  const auto duplicates = client::json_u64(totals, "duplicates");
  if (!cursor || !duplicates) {
    return client::failure(client::errc::outcome_unknown, "the response to a batch has no cursor");
  }
  epoch_ = epoch_of_cursor(*cursor);
  checkpoint_ = std::move(next);
  ++*next_offset_;
  return StoredBatch{.duplicates = *duplicates};
}

}  // namespace weir::cli
