#include <algorithm>
#include <unordered_map>
#include <utility>

#include "bench/http_text.hpp"
#include "bench/protocols.hpp"
#include "wire/client_message.hpp"

namespace weir::bench {

namespace {

constexpr std::string_view kBinProtocol = "weir.bin.v1";
/// How many events the broker may send ahead: a few megabytes of small ones.
constexpr std::uint64_t kBinCredit = 65'536;

class BinPublish final : public PublishProtocol {
 public:
  BinPublish(ServerText server, std::shared_ptr<Topics> topics)
      : server_(std::move(server)), topics_(std::move(topics)) {}

  [[nodiscard]] std::string opening() const override { return upgrade_request(server_, kBinProtocol); }
  [[nodiscard]] Taken open(std::string_view in) override { return take_upgrade(in); }
  void append(std::string& out, std::uint64_t rid, std::span<const BenchEvent> events) override {
    wire::PublishBuilder builder;
    const std::string topic = topics_->next();
    wire::EventView view{.topic = topic};
    if (const EventHeaders* const headers = events.front().headers) {
      for (const auto& [name, value] : headers->pairs) { view.headers.push_back({name, value}); }
    }
    for (const BenchEvent& event : events) {
      view.id = event.id;
      view.key = event.key;
      view.content_type = event.content_type();
      view.body = event.body;
      builder.add(view);
    }
    sizes_[rid] = events.size();
    message_.clear();
    // Within the limits that the command line keeps, a request can always be built.
    if (const auto request = builder.finish()) { wire::append_publish(message_, rid, 0, *request); }
    append_frame(out, Sender::client, Opcode::binary, message_);
  }
  [[nodiscard]] Taken take(std::string_view in, std::vector<Answer>& answers, std::string& reply) override;
  [[nodiscard]] std::size_t outstanding_max() const override { return 4096; }
  [[nodiscard]] bool is_ending() const override { return is_ending_; }

 private:
  ServerText server_;
  bool is_ending_ = false;
  std::shared_ptr<Topics> topics_;
  std::string message_;
  std::unordered_map<std::uint64_t, std::size_t> sizes_;  // of requests without an answer; at most outstanding_max()
};

/// Leaves `stored` at 0, as an Ack names only duplicates: the caller counts the rest as stored.
std::expected<Answer, std::string> answer_of(const WsFrame& frame) {
  if (frame.opcode == Opcode::text) {
    const auto rid = number_after(frame.payload, R"("rid":)");
    const auto problem = text_after(frame.payload, "urn:weir:problem:");
    if (rid && problem) { return Answer{.rid = *rid, .problem = std::string(*problem)}; }
    return std::unexpected("the server says " + std::string(frame.payload.substr(0, 200)));
  }
  const auto message = wire::decode_client(raft::Bytes::copy_of(frame.payload));
  if (!message) { return std::unexpected(message.error().text); }
  const auto* const ack = std::get_if<wire::AckMessage>(&*message);
  if (ack == nullptr) { return std::unexpected("the server sent a message that only a client sends"); }
  return Answer{.rid = ack->rid, .stored = 0, .duplicates = ack->duplicates.size()};
}

Taken BinPublish::take(std::string_view in, std::vector<Answer>& answers, std::string& reply) {
  return take_frames(in, reply, is_ending_, [&](const WsFrame& frame) -> std::expected<void, std::string> {
    auto answer = answer_of(frame);
    if (!answer) { return std::unexpected(std::move(answer.error())); }
    const auto size = sizes_.extract(answer->rid);
    if (size.empty()) { return std::unexpected("an answer to a request that was not sent"); }
    if (answer->problem.empty()) { answer->stored = size.mapped() - std::min(size.mapped(), answer->duplicates); }
    answers.push_back(std::move(*answer));
    return {};
  });
}

class BinRead final : public ReadProtocol {
 public:
  BinRead(const ServerText& server, const std::string& topic, std::string_view from)
      : opening_(upgrade_request(server, kBinProtocol)) {
    append_frame(subscribe_, Sender::client, Opcode::text, subscribe_frame(topic, from, kBinCredit));
  }

  [[nodiscard]] std::string opening() const override { return opening_; }
  [[nodiscard]] Taken open(std::string_view in) override { return take_upgrade(in); }
  [[nodiscard]] Taken take(std::string_view in, const Heard& heard, std::string& reply) override;
  [[nodiscard]] const StreamState& state() const override { return state_; }

 private:
  std::expected<void, std::string> hear(const WsFrame& frame, const Heard& heard);
  void move_cursor();

  std::string opening_;
  std::string subscribe_;  // sent after the upgrade, as a proxy may drop what comes before; then empty
  StreamState state_;
  std::uint64_t uncredited_ = 0;
  std::uint64_t position_ = 0;  // of the last event, if the cursor is not there yet
};

std::expected<void, std::string> BinRead::hear(const WsFrame& frame, const Heard& heard) {
  if (frame.opcode == Opcode::text) {
    move_cursor();
    return take_notice(frame.payload, heard, state_);
  }
  const auto message = wire::decode_client(raft::Bytes::copy_of(frame.payload));
  if (!message) { return std::unexpected(message.error().text); }
  const auto* const events = std::get_if<wire::EventsMessage>(&*message);
  if (events == nullptr) { return std::unexpected("the server sent a message that is not meant for a reader"); }
  const std::uint32_t count = events->entry.event_count();
  for (std::uint32_t i = 0; i < count; ++i) {
    const wire::EventView event = events->entry.event(i);
    heard.event(event.body);
    if (heard.id) { heard.id(event.id); }
  }
  uncredited_ += count;
  position_ = events->positions.empty() ? events->first_position.value + count - 1 : events->positions.back().value;
  return {};
}

// Binary events have no cursors: theirs is the subscription's, with their position (wire/client.fbs).
void BinRead::move_cursor() {
  if (position_ == 0 || state_.cursor.empty()) { return; }
  state_.cursor.resize(state_.cursor.find_last_of("._") + 1);
  state_.cursor += std::to_string(std::exchange(position_, 0));
}

Taken BinRead::take(std::string_view in, const Heard& heard, std::string& reply) {
  if (!subscribe_.empty()) { reply += std::exchange(subscribe_, {}); }
  auto taken = take_frames(in, reply, state_.is_ending, [&](const WsFrame& frame) { return hear(frame, heard); });
  move_cursor();
  if (taken && uncredited_ >= kBinCredit / 4) {
    append_frame(reply, Sender::client, Opcode::text, credit_frame(std::exchange(uncredited_, 0)));
  }
  return taken;
}

}  // namespace

std::unique_ptr<PublishProtocol> make_bin_publish(ServerText server, std::shared_ptr<Topics> topics) {
  return std::make_unique<BinPublish>(std::move(server), std::move(topics));
}

std::unique_ptr<ReadProtocol> make_bin_read(const ServerText& server, const std::string& topic, std::string_view from) {
  return std::make_unique<BinRead>(server, topic, from);
}

}  // namespace weir::bench
