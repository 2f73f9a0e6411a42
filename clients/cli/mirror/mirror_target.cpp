#include "clients/cli/mirror/mirror_target.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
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

namespace weir::cli {
namespace {

/// Only the last checkpoint is needed. But readers of `**` get a gap when retention removes one that they have not
/// read.
constexpr const char* kCheckpointsKept = "1000000";
/// The token may be replaced while the mirror runs.
constexpr std::chrono::minutes kCopiesPause{1};

std::string encode_checkpoint(const MirrorCheckpoint& checkpoint) {
  boost::json::object object{{"pattern", checkpoint.pattern},
                             {"cursor", checkpoint.cursor},
                             {"copied", checkpoint.copied},
                             {"writer", checkpoint.writer}};
  if (checkpoint.role != MirrorRole::plain) {
    object["role"] = checkpoint.role == MirrorRole::standby ? "standby" : "promoted";
  }
  if (checkpoint.overlap_to != 0) { object["overlap_to"] = checkpoint.overlap_to; }
  return boost::json::serialize(object);
}

std::optional<MirrorCheckpoint> decode_checkpoint(std::string_view json) {
  const boost::json::object object = client::json_object(json).value_or(boost::json::object());
  const auto pattern = client::json_text(object, "pattern");
  const auto cursor = client::json_text(object, "cursor");
  const auto copied = client::json_u64(object, "copied");
  const auto writer = client::json_text(object, "writer");
  if (!pattern || !cursor || !copied || !writer) { return std::nullopt; }
  MirrorCheckpoint checkpoint{.pattern = *pattern, .cursor = *cursor, .copied = *copied, .writer = *writer};
  checkpoint.overlap_to = client::json_u64(object, "overlap_to").value_or(0);
  if (const auto role = client::json_text(object, "role")) {
    checkpoint.role = *role == "standby" ? MirrorRole::standby : MirrorRole::promoted;
  }
  return checkpoint;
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

client::Result<void> MirrorTarget::refuse_if_promoted() {
  const auto page = read_one_event(client_, topic_, "-1", "application/x-ndjson");
  if (!page) { return std::unexpected(page.error()); }
  const auto last = decode_checkpoint(client::json_member(page->body, "data").value_or(""));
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
  const auto page = read_one_event(client_, topic_, "-1", "application/x-ndjson");
  if (!page) { return page.error(); }
  if (const auto last = client::decode_event(page->body); last && next_offset_ != last->offset + 1) {
    refusal.problem->type = "urn:weir:problem:expectation-failed";
  }
  return refusal;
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

client::Result<client::HttpResponse> MirrorTarget::send(std::string body, const MirrorCheckpoint& next) {
  client::HttpRequest request{.method = "POST",
                              .target = "/v1/batch",
                              .headers = {{"Content-Type", "application/json"}},
                              .body = std::move(body)};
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

client::Result<std::uint64_t> MirrorTarget::store(std::span<const std::string_view> events, MirrorCheckpoint next) {
  if (!next_offset_) {
    if (auto made = create_topic(); !made) { return std::unexpected(std::move(made.error())); }
  }
  const std::string topic = client::json_quoted(topic_);
  std::string body = R"({"publish":[)";
  for (const std::string_view event : events) { body.append(event).append(","); }
  // Without an id, the checkpoint is never a duplicate, and so the expectation is always checked.
  body += R"({"topic":)" + topic + R"(,"data":)" + encode_checkpoint(next) + "}]";
  body += R"(,"expect":{)" + topic + R"(:{"next":)" + std::to_string(*next_offset_) + "}}}";

  const auto response = send(std::move(body), next);
  if (!response) { return std::unexpected(cause_of(response.error())); }
  const auto totals = client::json_object_without(response->body, "results").value_or(boost::json::object());
  const auto cursor = client::json_text(totals, "cursor");
  const auto duplicates = client::json_u64(totals, "duplicates");
  if (!cursor || !duplicates) {
    return client::failure(client::errc::outcome_unknown, "the response to a batch has no cursor");
  }
  epoch_ = epoch_of_cursor(*cursor);
  checkpoint_ = std::move(next);
  ++*next_offset_;
  return *duplicates;
}

}  // namespace weir::cli
