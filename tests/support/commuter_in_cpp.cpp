// The commuter of commute.py: `commuter_in_cpp SERVER LOGIN`. Each subscription has a thread.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>

#include "clients/cpp/client.hpp"
#include "clients/cpp/subscription.hpp"

namespace weir::client {
namespace {

constexpr std::chrono::minutes kCommutePatience{2};
constexpr int kCommuteTopics = 20;

[[noreturn]] void give_up(const std::string& why) {
  std::cerr << why << '\n';
  std::_Exit(1);
}

TokenCallback sign_in_at(const std::string& url) {
  return [login = parse_endpoint(url).value(), refresh = std::string("first")]() mutable -> Result<std::string> {
    const auto response = HttpConnection(login).exchange({.method = "POST", .target = "?refresh=" + refresh},
                                                         Clock::now() + kCommutePatience);
    if (!response || response->status != 200) { return failure(errc::unreachable, "the sign-in has failed"); }
    const std::size_t blank = response->body.find(' ');
    refresh = response->body.substr(blank + 1);
    return response->body.substr(0, blank);
  };
}

void print_all(const ClientOptions& options, const std::string& topic, std::mutex& output) {
  Subscription subscription(
      options,
      {.pattern = topic, .from = "earliest", .connect_for = kCommutePatience, .reconnect_for = kCommutePatience});
  while (true) {
    const auto notice = subscription.next(std::chrono::seconds(1));
    if (!notice) { give_up(topic + ": " + notice.error().text); }
    if (const auto* event = *notice ? std::get_if<ReceivedEvent>(&**notice) : nullptr) {
      const std::scoped_lock lock(output);
      std::cout << topic << ' ' << event->data << '\n' << std::flush;
    }
  }
}

[[noreturn]] void commute(const std::string& server, const std::string& login) {
  const ClientOptions options{.servers = parse_endpoints(server).value(),
                              .deadline = kCommutePatience,
                              .token_callback = sign_in_at(login).for_one_user()};
  Client client(options);
  std::mutex output;
  std::cin.tie(nullptr);
  for (int number = 0; number < kCommuteTopics; ++number) {
    std::thread([&, number] { print_all(options, "in/" + std::to_string(number), output); }).detach();
  }
  for (std::string line; std::getline(std::cin, line);) {
    const auto published =
        client.publish("out", {.data = line, .id = line.substr(0, line.find(' ')), .content_type = "text/plain"});
    if (!published) { give_up("out: " + published.error().text); }
  }
  give_up("the input has ended");
}

}  // namespace
}  // namespace weir::client

int main(int argc, char** argv) {
  if (argc != 3) { weir::client::give_up("usage: commuter_in_cpp SERVER LOGIN"); }
  weir::client::commute(argv[1], argv[2]);
}
