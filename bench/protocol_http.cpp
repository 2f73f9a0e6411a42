#include <fmt/format.h>
#include <deque>
#include <utility>

#include "bench/http_text.hpp"
#include "bench/protocols.hpp"
#include "clients/cpp/client.hpp"

namespace weir::bench {

namespace {

/// What both ways to publish over HTTP have in common: how answers are read.
class HttpPublish : public PublishProtocol {
 public:
  HttpPublish(ServerText server, std::shared_ptr<Topics> topics)
      : topics_(std::move(topics)), server_(std::move(server)) {}

  [[nodiscard]] std::string opening() const override { return {}; }
  [[nodiscard]] Taken open(std::string_view /*in*/) override { return 0; }
  [[nodiscard]] Taken take(std::string_view in, std::vector<Answer>& answers, std::string& reply) override;
  /// The broker answers the requests of a connection one at a time.
  [[nodiscard]] std::size_t outstanding_max() const override { return 1; }
  [[nodiscard]] bool is_ending() const override { return is_ending_; }

 protected:
  void append_request(std::string& out, std::uint64_t rid, std::string_view query, std::string_view header_lines,
                      std::string_view content_type, std::string_view body);

 private:
  [[nodiscard]] virtual Answer answer_of(unsigned status, std::string_view body) const = 0;

  std::shared_ptr<Topics> topics_;
  ServerText server_;
  bool is_ending_ = false;
  std::deque<std::uint64_t> rids_;  // without an answer, in order; at most outstanding_max()
};

void HttpPublish::append_request(std::string& out, std::uint64_t rid, std::string_view query,
                                 std::string_view header_lines, std::string_view content_type, std::string_view body) {
  rids_.push_back(rid);
  fmt::format_to(std::back_inserter(out), "POST {}{}{} HTTP/1.1\r\n{}{}Content-Type: {}\r\nContent-Length: {}\r\n\r\n",
                 server_.path, client::events_target(topics_->next()), query, server_.lines, header_lines, content_type,
                 body.size());
  out += body;
}

Taken HttpPublish::take(std::string_view in, std::vector<Answer>& answers, std::string& /*reply*/) {
  std::size_t consumed = 0;
  while (true) {
    const std::string_view rest = in.substr(consumed);
    const auto head = parse_head(rest);
    if (!head) { return std::unexpected(head.error()); }
    if (!*head) { return consumed; }
    const std::size_t body_size = (*head)->content_length.value_or(0);
    if (rest.size() < (*head)->size + body_size) { return consumed; }
    if (rids_.empty()) { return std::unexpected("an answer without a request"); }
    Answer answer = answer_of((*head)->status, rest.substr((*head)->size, body_size));
    answer.rid = rids_.front();
    rids_.pop_front();
    is_ending_ = (*head)->closes;
    answers.push_back(std::move(answer));
    consumed += (*head)->size + body_size;
  }
}

std::string problem_name(unsigned status, std::string_view body) {
  const auto name = text_after(body, "urn:weir:problem:");
  return name ? std::string(*name) : fmt::format("HTTP {}", status);
}

class SinglePublish final : public HttpPublish {
 public:
  using HttpPublish::HttpPublish;
  void append(std::string& out, std::uint64_t rid, std::span<const BenchEvent> events) override {
    const BenchEvent& event = events.front();
    std::string query = event.id.empty() ? std::string{} : "?id=" + event.id;
    if (!event.key.empty()) { query.append(query.empty() ? "?key=" : "&key=").append(event.key); }
    const std::string_view header_lines = event.headers == nullptr ? std::string_view{} : event.headers->http;
    append_request(out, rid, query, header_lines, event.content_type(), event.body);
  }

 private:
  [[nodiscard]] Answer answer_of(unsigned status, std::string_view body) const override {
    if (status == 201) { return {.stored = 1}; }
    if (status == 200) { return {.duplicates = 1}; }
    return {.problem = problem_name(status, body)};
  }
};

class NdjsonPublish final : public HttpPublish {
 public:
  using HttpPublish::HttpPublish;
  void append(std::string& out, std::uint64_t rid, std::span<const BenchEvent> events) override {
    lines_.clear();
    for (const BenchEvent& event : events) {
      lines_ += '{';
      append_members(lines_, event);
      lines_ += "}\n";
    }
    append_request(out, rid, {}, {}, "application/x-ndjson", lines_);
  }

 private:
  [[nodiscard]] Answer answer_of(unsigned status, std::string_view body) const override {
    if (status != 201 && status != 200) { return {.problem = problem_name(status, body)}; }
    const auto end = body.rfind(R"("stored":)");
    const std::string_view sums = end == std::string_view::npos ? std::string_view{} : body.substr(end);
    return {.stored = number_after(sums, R"("stored":)").value_or(0),
            .duplicates = number_after(sums, R"("duplicates":)").value_or(0)};
  }
  std::string lines_;
};

/// Reads a followed ndjson stream: chunks that hold lines.
class NdjsonRead final : public ReadProtocol {
 public:
  NdjsonRead(const ServerText& server, const std::string& topic, std::string_view from)
      : request_(fmt::format("GET {}{}?follow=1&from={} HTTP/1.1\r\n{}Accept: application/x-ndjson\r\n\r\n",
                             server.path, client::events_target(topic), from, server.lines)) {}

  [[nodiscard]] std::string opening() const override { return request_; }
  [[nodiscard]] Taken open(std::string_view in) override {
    const auto head = parse_head(in);
    if (!head) { return std::unexpected(head.error()); }
    if (!*head) { return 0; }
    if ((*head)->status != 200) {
      return std::unexpected(fmt::format("the request for the stream got HTTP {}", (*head)->status));
    }
    return (*head)->size;
  }
  [[nodiscard]] Taken take(std::string_view in, const Heard& heard, std::string& reply) override;
  [[nodiscard]] const StreamState& state() const override { return state_; }

 private:
  std::expected<void, std::string> take_lines(std::string_view text, const Heard& heard);
  std::string request_;
  StreamState state_;
  std::string line_;  // begun in an earlier chunk; at most one event
};

Taken NdjsonRead::take(std::string_view in, const Heard& heard, std::string& /*reply*/) {
  std::size_t consumed = 0;
  while (true) {
    const std::string_view rest = in.substr(consumed);
    const auto size_end = rest.find("\r\n");
    if (size_end == std::string_view::npos) { return consumed; }
    const auto size = chunk_size(rest.substr(0, size_end));
    if (!size) { return std::unexpected("a chunk without a size"); }
    if (*size == 0) {
      state_.is_ending = true;
      return std::unexpected("the server ended the stream");
    }
    const std::size_t begin = size_end + 2;
    if (rest.size() < begin + *size + 2) { return consumed; }
    consumed += begin + *size + 2;
    if (auto taken = take_lines(rest.substr(begin, *size), heard); !taken) {
      return std::unexpected(std::move(taken.error()));
    }
  }
}

std::expected<void, std::string> NdjsonRead::take_lines(std::string_view text, const Heard& heard) {
  std::string_view last;  // only the last event's cursor is parsed
  bool is_joined = false;
  for (auto end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (!std::exchange(is_joined, true) && !line_.empty()) { line = line_.append(line); }
    if (line.starts_with(R"({"topic":)")) {
      last = line;
      hear_event(line, heard);
    } else if (!line.empty()) {
      keep_cursor(std::exchange(last, {}), state_);
      if (auto noticed = take_notice(line, heard, state_); !noticed) { return noticed; }
    }
  }
  keep_cursor(last, state_);
  if (is_joined) { line_.clear(); }
  line_ += text;
  return {};
}

}  // namespace

std::unique_ptr<PublishProtocol> make_single_publish(ServerText server, std::shared_ptr<Topics> topics) {
  return std::make_unique<SinglePublish>(std::move(server), std::move(topics));
}

std::unique_ptr<PublishProtocol> make_ndjson_publish(ServerText server, std::shared_ptr<Topics> topics) {
  return std::make_unique<NdjsonPublish>(std::move(server), std::move(topics));
}

std::unique_ptr<ReadProtocol> make_ndjson_read(const ServerText& server, const std::string& topic,
                                               std::string_view from) {
  return std::make_unique<NdjsonRead>(server, topic, from);
}

}  // namespace weir::bench
