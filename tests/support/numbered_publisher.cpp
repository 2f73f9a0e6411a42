// Publishes numbered events to a topic through a BatchPublisher, for cpp_publisher_test.py:
//
//     numbered_publisher TOPIC UNDER_WAY PAYLOAD_BYTES DEADLINE_MS SERVER...
//
// It keeps UNDER_WAY calls under way until its standard input ends. Each outcome is a line: the number, and the offset
// or the reason of the failure.
#include <poll.h>
#include <unistd.h>

#include <array>
#include <iostream>
#include <string>
#include <vector>

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/endpoint.hpp"

namespace {

using namespace weir::client;

bool has_input_ended() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return poll(&input, 1, 0) > 0;
}

/// Two in a thousand are refused: one by the node that receives it, one by the leader for the id of number 1.
OutgoingEvent event_of(std::uint64_t number, std::size_t payload_bytes) {
  OutgoingEvent event{.data = std::to_string(number), .id = std::to_string(number), .content_type = "application/json"};
  event.data.resize(payload_bytes, ' ');
  if (number % 1000 == 300) { event.data = "not JSON"; }
  if (number % 1000 == 301) { event.id = "1"; }
  return event;
}

std::string text_of(const Result<BatchPublished>& published) {
  if (published) { return std::to_string(published->results.at(0).offset); }
  const Error& error = published.error();
  if (error.code == errc::refused) { return std::string(error.problem->name()); }
  return error.code == errc::unreachable ? "unreachable" : "unknown";
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const std::string& topic = words.at(0);
  const std::size_t under_way = std::stoul(words.at(1));
  const std::size_t payload_bytes = std::stoul(words.at(2));
  ClientOptions options;
  options.deadline = std::chrono::milliseconds(std::stoul(words.at(3)));
  for (std::size_t i = 4; i < words.size(); ++i) { options.servers.push_back(parse_endpoint(words[i]).value()); }
  BatchPublisher publisher(options);
  std::uint64_t published = 0;
  do {
    while (publisher.under_way() < under_way && (published < under_way || !has_input_ended())) {
      published = publisher.publish(topic, std::array{event_of(published + 1, payload_bytes)}).value();
    }
    if (const auto outcome = publisher.next(std::chrono::seconds(1))) {
      std::cout << outcome->number << ' ' << text_of(outcome->published) << '\n';
    }
  } while (publisher.under_way() > 0);
}
