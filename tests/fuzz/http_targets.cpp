#include <boost/json/parse.hpp>
#include <boost/system/error_code.hpp>

#include "broker/http/api/batch_request.hpp"
#include "broker/http/api/claim_request.hpp"
#include "broker/http/api/event_input.hpp"
#include "broker/http/api/group_request.hpp"
#include "broker/http/api/publish_request.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/http/message/request_parser.hpp"
#include "broker/http/router.hpp"
#include "broker/http/websocket/permessage_deflate.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/http/websocket/ws_cloud.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/service/write/json_check.hpp"
#include "tests/fuzz/targets.hpp"
#include "tests/support/client_frames.hpp"
#include "tests/wire/samples.hpp"
#include "wire/client_message.hpp"
#include "wire/group_entry.hpp"
#include "wire/publish_entry.hpp"

namespace weir::fuzz {
namespace {

namespace http = broker::http;

constexpr std::string_view kEpoch = "eabcdefgh";
constexpr std::size_t kBodyMax = 1 << 16;

broker::Lineage lineage() {
  return {.epoch = std::string(kEpoch), .ancestors = {{.epoch = "eold", .position = Position{10}}}};
}

void promise_storable(const http::PublishRequest& request) {
  if (request.invalid.size() == request.ids.size()) { return; }
  const auto view = wire::PublishView::verify(request.events.value().bytes());
  promise(view.has_value(), "what the edge built verifies");
  promise(view->event_count() + request.invalid.size() == request.ids.size(), "one id, or none, an event");
}

void promise_storable(const http::WsPublish& publish) {
  wire::PublishBuilder builder;
  builder.add(publish.event.view());
  if (publish.expected) { builder.expect(publish.event.topic, *publish.expected); }
  const auto bytes = builder.finish();
  promise(bytes && wire::PublishView::verify(*bytes), "an event that was parsed can be encoded");
}

/// `change`: as it would be proposed. Nothing stops a cluster like an entry that its members cannot read.
void promise_readable(const std::expected<wire::GroupChange, broker::Failure>& change) {
  if (!change) { return; }
  const wire::GroupEntry entry{.time_ms = 7, .changes = {*change}};
  const auto again = wire::decode_group(wire::encode(entry));
  promise(again && *again == entry, "each node can read what one has taken");
}

void promise_readable(const http::ClaimQuery& claim) {
  promise(claim.events_max >= 1 && claim.events_max <= wire::kClaimEventsMax && claim.lease_ms != 0,
          "a claim makes a want that the leader can read");
  // Without patterns, the group must exist, and nothing begins.
  if (!claim.begin.patterns.empty()) { promise_readable(claim.begin); }
}

void promise_readable(const http::BatchRequest& batch) {
  if (batch.next) { promise_readable(*batch.next); }
  if (batch.lone_commit) { return promise_readable(*batch.lone_commit); }
  if (batch.invalid.size() == batch.ids.size()) { return; }
  promise(wire::PublishView::verify(batch.bytes).has_value(), "a batch can be judged");
}

/// All of `input` in pieces of `piece` bytes; nullopt if refused.
std::optional<std::string> unchunked(std::string_view input, std::size_t piece) {
  http::RequestParser parser({});
  const auto head = parser.take_head("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n");
  promise(head && parser.limit_body(kBodyMax), "this head is taken");
  std::string waiting;
  while (!input.empty() && !parser.done()) {
    waiting += input.substr(0, piece);
    input.remove_prefix(std::min(piece, input.size()));
    const auto taken = parser.take_body(waiting);
    if (!taken) { return std::nullopt; }
    promise(*taken <= waiting.size(), "no more is taken than there is");
    waiting.erase(0, *taken);
  }
  promise(parser.request().body.size() <= kBodyMax, "the limit of a body holds");
  return parser.done() ? std::optional(parser.request().body) : std::nullopt;
}

}  // namespace

void run_http_request(std::string_view bytes) {
  const broker::HttpLimits limits;
  http::RequestParser parser({});
  const auto taken = parser.take_head(bytes);
  if (!taken) { return; }
  promise(*taken <= bytes.size(), "a head ends where bytes are");
  if (!parser.has_head()) { return; }
  http::Request& request = parser.request();
  request.body = bytes.substr(*taken);
  const auto match = http::find_route(request);
  if (!match) { return; }
  if (const auto plan = http::parse_read(request, match->name, limits, kNowMs)) {
    promise(plan->selector != nullptr, "a plan selects something");
  }
  if (const auto publish = http::parse_publish(request, match->name, kEpoch, limits)) {
    if (!publish->ids.empty()) { promise_storable(*publish); }
  }
}

std::vector<std::string> http_request_seeds() {
  return {
      "POST /v1/events/orders/new?id=o-1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 7\r\n\r\n{\"a\":1}",
      "POST /v1/events/a HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-ndjson\r\nContent-Length: 40\r\n"
      "If-Match: \"eabcdefgh-0\"\r\nIdempotency-Key: "
      "\"k\"\r\n\r\n{\"id\":\"1\",\"data\":1}\n{\"id\":\"2\",\"data\":{}}\n",
      "GET /v1/events/orders/*/x/**?from=after:eabcdefgh.17&limit=3&wait=2s&key=k&until=2026-01-01T00:00:00Z HTTP/1.1"
      "\r\nHost: localhost:7400\r\nAccept: text/event-stream\r\nLast-Event-ID: eabcdefgh.9\r\n\r\n",
      "PUT /v1/ids/users/login?id=12345&source=urn:x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n",
      "POST /v1/events/a HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nCe-Specversion: 1.0\r\nCe-Id: 1\r\n"
      "Ce-Source: urn:x\r\nCe-Type: t%20t\r\nContent-Length: 2\r\n\r\n{}",
      "POST /v1/events/a HTTP/1.1\r\nHost: a\r\nContent-Type: application/cloudevents-batch+json\r\n"
      "Content-Length: 64\r\n\r\n[{\"specversion\":\"1.0\",\"id\":\"1\",\"source\":\"s\",\"type\":\"t\",\"data\":1}]",
      "POST /v1/events/a?id_from=header:x-id&id_from=json:/a/0&keep=x-id&lines=data HTTP/1.1\r\nHost: a\r\nX-Id: 7\r\n"
      "Content-Length: 12\r\n\r\n{\"a\":[1,2]}\n",
      "HEAD /v1/events/%61?from=-10 HTTP/1.0\r\nHost: [::1]:7400\r\nWeir-Header-A: b\r\nConnection: close\r\n\r\n",
  };
}

void run_state_request(std::string_view bytes) {
  const broker::HttpLimits limits;
  http::RequestParser parser({});
  const auto taken = parser.take_head(bytes);
  if (!taken || !parser.has_head()) { return; }
  http::Request& request = parser.request();
  request.body = bytes.substr(*taken);
  const auto match = http::find_route(request);
  if (!match) { return; }
  if (match->route->operation->reading != http::Reading::by_handler) {
    auto read = request.read(match->route->operation->inputs);
    if (!read) { return; }
    request.inputs = *std::move(read);
  }
  const http::Inputs& given = request.inputs;
  if (match->route->name == "group_claim") {
    if (const auto claim = http::claim_of(match->name, given, lineage(), limits, kNowMs)) { promise_readable(*claim); }
  }
  if (match->route->name == "group_replay") {
    [[maybe_unused]] const auto replay = http::replay_of(match->name, given, limits);
  }
  if (match->route->name == "group_put") {
    const auto put = http::group_put_of(match->name, request, lineage(), kNowMs);
    if (put) { promise_readable(put->change); }
  }
  if (match->route->name == "group_commit") {
    const auto commit = http::commit_of(match->name, given, lineage());
    if (!commit) { return; }
    promise_readable(*commit);
    if (const auto next = http::next_of({*commit}, given, limits); next && *next) { promise_readable(**next); }
  }
  if (match->route->name == "group_renew") { promise_readable(http::renewal_of(match->name, given)); }
  if (match->route->name == "group_nack") { promise_readable(http::nack_of(match->name, given)); }
  if (match->route->name == "batch") {
    if (const auto batch = http::parse_batch(request, lineage(), limits)) { promise_readable(*batch); }
  }
  if (match->route->name == "topic_put") {
    if (const auto settings = http::parse_settings(request.body, {})) {
      const auto& named = settings->senders;
      const wire::SenderSettings senders{.lines = named.lines.value_or(wire::LineForm{}),
                                         .id_from = named.id_from.value_or(std::vector<std::string>{}),
                                         .keep = named.keep.value_or(std::vector<std::string>{})};
      const std::string shown = http::settings_json(settings->settings, senders);
      const auto again = http::parse_settings(shown, {});
      promise(again && again->settings == settings->settings, "settings are shown as they can be set");
      promise(again->senders.id_from.value_or(senders.id_from) == senders.id_from, "where ids come from as well");
    }
  }
}

std::vector<std::string> state_request_seeds() {
  return {
      "POST /v1/groups/billing/claim?topic=orders/**&from=earliest&max=5&lease=1m&wait=2s HTTP/1.1\r\nHost: a\r\n\r\n",
      "POST /v1/groups/billing/claim?topic=a&order=key&lanes=8&claim_id=c1 HTTP/1.1\r\nHost: a\r\n\r\n",
      "POST /v1/groups/billing/commit?lease=L7&cursor=eabcdefgh.4&next=5&next_lease=1m HTTP/1.1\r\nHost: a\r\n\r\n",
      "POST /v1/groups/billing/replay?from=1&until=9&topic=a/*&key=k&dry_run=true HTTP/1.1\r\nHost: a\r\n\r\n",
      "PUT /v1/groups/billing HTTP/1.1\r\nHost: a\r\n\r\n{\"order\":\"topic\",\"lanes\":4}",
      "PUT /v1/groups/billing HTTP/1.1\r\nHost: a\r\nIf-None-Match: *\r\n\r\n"
      R"({"patterns":["orders/**","a"],"cursor":"eabcdefgh.4","max_deliveries":5,"dead_letter":"dead"})",
      "PUT /v1/groups/billing HTTP/1.1\r\nHost: a\r\n\r\n"
      R"({"offset":42,"topic":"a","max_deliveries":null,"dead_letter":null})",
      "POST /v1/groups/billing/commit HTTP/1.1\r\nHost: a\r\n\r\n{\"cursor\":\"eabcdefgh.4\",\"lease\":\"L7\"}",
      "POST /v1/groups/billing/renew?lease=L7&for=30s HTTP/1.1\r\nHost: a\r\n\r\n",
      "POST /v1/groups/billing/nack?lease=L7 HTTP/1.1\r\nHost: a\r\n\r\n{\"delay\":\"5s\",\"reason\":\"no \u00e9\"}",
      "POST /v1/batch HTTP/1.1\r\nHost: a\r\nIdempotency-Key: k\r\n\r\n"
      R"({"publish":[{"topic":"a","id":"1","data":1}],"commit":{"group":"g","cursor":"eabcdefgh.4","lease":"L1"}})",
      "PUT /v1/topics/a HTTP/1.1\r\nHost: a\r\n\r\n"
      R"({"retention":{"age":"7d","bytes":"1GiB","count":1000},"dedup":"12h"})",
  };
}

void run_json(std::string_view bytes) {
  constexpr std::size_t kDepthMax = 64;
  if (!broker::check_json(bytes, kDepthMax)) { return; }
  promise(!broker::parse_for_json_fault(bytes, kDepthMax), "the fast path accepts only what the parser accepts");
  boost::json::parse_options options;
  options.max_depth = 2 * kDepthMax;
  boost::system::error_code code;
  static_cast<void>(boost::json::parse({bytes.data(), bytes.size()}, code, {}, options));
  promise(!code, "what is taken for JSON is JSON for another parser too");
  const broker::HttpLimits limits;
  [[maybe_unused]] const auto event = http::event_from_json(bytes, limits);
}

std::vector<std::string> json_seeds() {
  return {
      R"({"id":"1","key":"k","headers":{"a":"b"},"data":{"x":[1,2.5e-3,true,null,"é😀"]}})",
      R"({"topic":"a","offset":0,"position":1,"cursor":"eabcdefgh.1","time":"2026-01-01T00:00:00.000Z","data":"x"})",
      R"({"data_base64":"AAEC","content_type":"image/png","source":"urn:x"})", R"([[[[-0.0]]],{"":{}}])"};
}

void run_chunked(std::string_view bytes) {
  const auto whole = unchunked(bytes, std::max<std::size_t>(bytes.size(), 1));
  promise(unchunked(bytes, 1) == whole, "byte by byte, the same comes out");
  promise(unchunked(bytes, 7) == whole, "in pieces, the same comes out");
}

std::vector<std::string> chunked_seeds() {
  return {"5\r\nhello\r\n0\r\n\r\n", "1;a=b\r\nx\r\n00A\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\n", "0\r\n\r\nGET /"};
}

void run_ws_frame(std::string_view bytes) {
  const broker::HttpLimits limits;
  const auto operation = http::parse_operation(bytes, limits, kNowMs, lineage());
  if (const auto* publish = std::get_if<http::WsPublish>(&operation)) { promise_storable(*publish); }
  if (const auto* subscribe = std::get_if<http::WsSubscribe>(&operation)) {
    promise(subscribe->plan.selector != nullptr, "a subscription selects something");
  }
  if (const auto* commit = std::get_if<http::WsCommit>(&operation)) { promise_readable(commit->change); }
  if (const auto* claim = std::get_if<http::WsClaim>(&operation)) { promise_readable(claim->claim); }
  if (const auto* batch = std::get_if<http::WsBatch>(&operation)) { promise_readable(batch->batch); }
}

std::vector<std::string> ws_frame_seeds() {
  return {R"({"op":"pub","rid":1,"topic":"a/b","id":"x","data":{"a":1},"expect":7})",
          R"({"op":"batch","rid":2,"publish":[{"topic":"a","id":"1","data":1},{"topic":"b","data":"x"}],)"
          R"("commit":{"group":"g","lease":"L1","cursor":"eabcdefgh.4"},"idempotency_key":"k"})",
          R"({"op":"batch","rid":3,"commit":{"group":"g","cursor":"eabcdefgh.4"}})",
          R"({"op":"commit","rid":4,"group":"g","lease":"L1","cursor":"eabcdefgh.4"})",
          R"({"op":"sub","sid":1,"topic":["orders/**","a"],"from":"after:eabcdefgh.4","credit":10,"data":"base64"})",
          R"({"op":"claim","rid":6,"group":"g","topic":["a"],"order":"key","max":5,"wait":"1s","claim_id":"c1"})",
          R"({"op":"pub","rid":7,"topic":"a","delay":"10m","data":1})",
          R"({"op":"credit","sid":1,"n":5})",
          R"({"op":"unsub","sid":1})",
          R"({"op":"auth","rid":5,"token":"weir_ops_0123456789abcdefghijABCDEFGHIJ012"})"};
}

void run_cloud_event(std::string_view bytes) {
  const broker::HttpLimits limits;
  http::CloudMessages messages(http::Request{}, "a/b");
  const auto operation = messages.parse(bytes, limits);
  if (const auto* publish = std::get_if<http::WsPublish>(&operation)) { promise_storable(*publish); }
}

std::vector<std::string> cloud_event_seeds() {
  return {R"({"specversion":"1.0","id":"1","source":"urn:x","type":"t","subject":"é","data":{"a":1}})",
          R"({"specversion":"1.0","id":"1","source":"urn:x","type":"t","time":"2026-01-01T00:00:00Z","n":1,"b":true,)"
          R"("partitionkey":"k","weirtopic":"c/d","datacontenttype":"image/png","data_base64":"AAEC"})",
          R"({"specversion":"1.0","id":"1","source":"urn:x","type":"t","datacontenttype":"text/plain","data":"x"})"};
}

void run_client_message(std::string_view bytes) {
  const broker::HttpLimits limits;
  const auto message = http::parse_publish_message(wire::test::tight(bytes), limits);
  if (!message) { return; }
  std::string again;
  wire::append_publish(again, message->rid, message->timeout_ms, message->request.bytes());
  promise(http::parse_publish_message(wire::test::tight(again), limits).has_value(), "what was taken is taken again");
}

std::vector<std::string> client_message_seeds() {
  std::vector<std::string> seeds(1);
  wire::append_publish(seeds.front(), 7, 1000, wire::test::built(wire::test::full_request()));
  wire::PublishBuilder builder;
  builder.add(
      {.topic = "a/b", .id = "1", .source = {}, .key = "k", .content_type = "text/plain", .headers = {}, .body = "x"});
  wire::append_publish(seeds.emplace_back(), 8, 0, builder.finish().value());
  return seeds;
}

void run_compressed_body(std::string_view bytes) {
  using values::Compression;
  for (const auto compression : {Compression::gzip, Compression::deflate, Compression::zstd, Compression::snappy}) {
    const auto text = values::decompress(compression, bytes, kBodyMax);
    promise(!text || text->size() <= kBodyMax, "the limit of a decompressed body holds");
  }
}

std::vector<std::string> compressed_body_seeds() {
  using namespace std::string_literals;
  // Three lines of {"a":1}.
  const std::string packed(
      "\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\x03\xab\x56\x4a\x54\xb2\x32\xac\xe5\xaa\x46\xa3\x01\x92\x2d\x76\xf7\x18\x00"
      "\x00\x00",
      30);
  return {packed,
          packed + packed,
          packed.substr(10, 12),
          "\x28\xb5\x2f\xfd\x20\x02\x11\0\0hi"s,
          "\x02\x04hi"s,
          "\xff\x06\0\0sNaPpY\xfe\x01\0\0x\0\x05\0\0\xd8\xea\x82\xa2\0"s};
}

void run_compressed_message(std::string_view bytes) {
  const auto text = http::inflate_message(bytes, kBodyMax, [](std::size_t) { return true; });
  promise(!text || text->size() <= kBodyMax, "the limit of a decompressed message holds");
  static_cast<void>(http::negotiate_deflate(bytes));
}

std::vector<std::string> compressed_message_seeds() {
  using namespace std::string_literals;
  return {"\xf3\x48\xcd\xc9\xc9\x07\0\0"s,
          "other, permessage-deflate; client_max_window_bits; server_max_window_bits=\"10\""};
}

void run_ws_framing(std::string_view bytes) {
  const auto whole = http::frames::read_frames(bytes, bytes.size() + 1, kBodyMax);
  promise(whole == http::frames::read_frames(bytes, 1, kBodyMax), "frames are found however the bytes arrive");
  promise(whole == http::frames::read_frames(bytes, 7, kBodyMax), "frames are found however the bytes arrive");
}

std::vector<std::string> ws_framing_seeds() {
  using http::frames::client_frame;
  return {client_frame(0x81, "{}") + client_frame(0x88, "\x03\xe8!"),
          client_frame(0x41, "ab") + client_frame(0x89, "?") + client_frame(0x80, std::string(200, 'c')),
          client_frame(0x02, "") + client_frame(0x8a, "") + client_frame(0x80, "\xff")};
}

}  // namespace weir::fuzz
