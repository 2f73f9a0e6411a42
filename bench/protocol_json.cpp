#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "bench/http_text.hpp"
#include "bench/protocols.hpp"

namespace weir::bench {

namespace {

constexpr std::string_view kJsonProtocol = "weir.json.v1";
/// How many events the broker may send ahead.
constexpr std::uint64_t kJsonCredit = 16'384;

/// Publishes one event per frame.
class JsonPublish final : public PublishProtocol {
 public:
  JsonPublish(ServerText server, std::shared_ptr<Topics> topics)
      : server_(std::move(server)), topics_(std::move(topics)) {}

  [[nodiscard]] std::string opening() const override { return upgrade_request(server_, kJsonProtocol); }
  [[nodiscard]] Taken open(std::string_view in) override { return take_upgrade(in); }
  void append(std::string& out, std::uint64_t rid, std::span<const BenchEvent> events) override {
    frame_.clear();
    fmt::format_to(std::back_inserter(frame_), R"({{"op":"pub","rid":{},"topic":"{}",)", rid, topics_->next());
    append_members(frame_, events.front());
    frame_ += '}';
    append_frame(out, Sender::client, Opcode::text, frame_);
  }
  [[nodiscard]] Taken take(std::string_view in, std::vector<Answer>& answers, std::string& reply) override;
  [[nodiscard]] std::size_t outstanding_max() const override { return 4096; }
  [[nodiscard]] bool is_ending() const override { return is_ending_; }

 private:
  ServerText server_;
  bool is_ending_ = false;
  std::shared_ptr<Topics> topics_;
  std::string frame_;
};

std::expected<Answer, std::string> answer_of(std::string_view text) {
  const auto rid = number_after(text, R"("rid":)");
  if (rid && text.starts_with(R"({"op":"ack")")) {
    const bool duplicate = text.ends_with(R"("duplicate":true})");
    return Answer{.rid = *rid, .stored = duplicate ? 0U : 1U, .duplicates = duplicate ? 1U : 0U};
  }
  const auto problem = text_after(text, "urn:weir:problem:");
  if (rid && problem) { return Answer{.rid = *rid, .problem = std::string(*problem)}; }
  return std::unexpected("the server says " + std::string(text.substr(0, 200)));
}

Taken JsonPublish::take(std::string_view in, std::vector<Answer>& answers, std::string& reply) {
  return take_frames(in, reply, is_ending_, [&answers](const WsFrame& frame) -> std::expected<void, std::string> {
    auto answer = answer_of(frame.payload);
    if (!answer) { return std::unexpected(std::move(answer.error())); }
    answers.push_back(std::move(*answer));
    return {};
  });
}

class JsonRead final : public ReadProtocol {
 public:
  JsonRead(const ServerText& server, const std::string& topic, std::string_view from)
      : opening_(upgrade_request(server, kJsonProtocol)) {
    append_frame(subscribe_, Sender::client, Opcode::text, subscribe_frame(topic, from, kJsonCredit));
  }

  [[nodiscard]] std::string opening() const override { return opening_; }
  [[nodiscard]] Taken open(std::string_view in) override { return take_upgrade(in); }
  [[nodiscard]] Taken take(std::string_view in, const Heard& heard, std::string& reply) override;
  [[nodiscard]] const StreamState& state() const override { return state_; }

 private:
  std::string opening_;
  std::string subscribe_;  // sent after the upgrade, as a proxy may drop what comes before; then empty
  StreamState state_;
  std::uint64_t uncredited_ = 0;
};

Taken JsonRead::take(std::string_view in, const Heard& heard, std::string& reply) {
  if (!subscribe_.empty()) { reply += std::exchange(subscribe_, {}); }
  std::string_view last;  // only the last event's cursor is parsed
  auto taken = take_frames(in, reply, state_.is_ending, [&](const WsFrame& frame) -> std::expected<void, std::string> {
    if (!frame.payload.starts_with(R"({"op":"event")")) {
      keep_cursor(std::exchange(last, {}), state_);
      return take_notice(frame.payload, heard, state_);
    }
    last = frame.payload;
    hear_event(frame.payload, heard);
    if (++uncredited_ >= kJsonCredit / 2) {
      append_frame(reply, Sender::client, Opcode::text, credit_frame(std::exchange(uncredited_, 0)));
    }
    return {};
  });
  keep_cursor(last, state_);
  return taken;
}

}  // namespace

std::unique_ptr<PublishProtocol> make_json_publish(ServerText server, std::shared_ptr<Topics> topics) {
  return std::make_unique<JsonPublish>(std::move(server), std::move(topics));
}

std::unique_ptr<ReadProtocol> make_json_read(const ServerText& server, const std::string& topic,
                                             std::string_view from) {
  return std::make_unique<JsonRead>(server, topic, from);
}

}  // namespace weir::bench
