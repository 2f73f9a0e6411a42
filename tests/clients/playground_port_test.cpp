// Who may use the port of `weir dev --playground`, and what pages get there.
#include "clients/dev/playground/port.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <thread>

#include "clients/cpp/http.hpp"

namespace weir::cli {
namespace {

using ::testing::HasSubstr;

constexpr auto kOwnPage = "http://127.0.0.1:7400";
constexpr auto kShownSecret = "Bearer secret";
constexpr std::chrono::seconds kPortPatience{20};

TEST(PlaygroundPortRules, AdmitOnlyPagesOfTheNodes) {
  const PortRules rules{.port = 41'234, .secret = "secret", .origins = {kOwnPage, "http://localhost:7400"}};
  const auto admits = [&](std::string host, std::string origin) {
    return is_own_page(rules, {.host = std::move(host), .origin = std::move(origin), .authorization = {}});
  };
  EXPECT_TRUE(admits("127.0.0.1:41234", kOwnPage));
  EXPECT_TRUE(admits("localhost:41234", "http://localhost:7400"));
  EXPECT_FALSE(admits("127.0.0.1:41234", "http://127.0.0.1:7401"));
  EXPECT_FALSE(admits("127.0.0.1:41234", "https://example.org"));
  EXPECT_FALSE(admits("127.0.0.1:41234", "null"));
  EXPECT_FALSE(admits("127.0.0.1:41234", "")) << "a page always has an origin";
  EXPECT_FALSE(admits("example.org:41234", kOwnPage)) << "a name that somebody else resolves to this machine";
}

TEST(PlaygroundPortRules, AskForTheSecret) {
  const auto knows = [](std::string secret, std::string shown) {
    return knows_secret({.port = 1, .secret = std::move(secret), .origins = {}},
                        {.host = {}, .origin = {}, .authorization = std::move(shown)});
  };
  EXPECT_TRUE(knows("secret", kShownSecret));
  EXPECT_FALSE(knows("secret", "Bearer secre"));
  EXPECT_FALSE(knows("secret", ""));
  EXPECT_FALSE(knows("", "Bearer "));
}

class PlaygroundPortTest : public ::testing::Test {
 protected:
  PlaygroundPortTest() {
    EXPECT_TRUE(port_.listen());
    thread_ = std::jthread([this] { io_.run(); });
  }
  ~PlaygroundPortTest() override {
    io_.stop();
    thread_.join();
  }

  [[nodiscard]] client::HttpConnection connection() const {
    return client::HttpConnection({.host = "127.0.0.1", .port = port_.port()});
  }
  [[nodiscard]] static client::HttpRequest request(std::string method, std::string target, std::string body = {}) {
    return {.method = std::move(method),
            .target = std::move(target),
            .headers = {{"Origin", kOwnPage}, {"Authorization", kShownSecret}},
            .body = std::move(body)};
  }
  [[nodiscard]] client::HttpResponse answer_to(const client::HttpRequest& request) const {
    const auto answer = connection().exchange(request, client::Clock::now() + kPortPatience);
    EXPECT_TRUE(answer) << answer.error().text;
    return answer.value_or(client::HttpResponse{});
  }

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_ = boost::asio::make_work_guard(io_);
  PlaygroundPort port_{io_,
                       {.port = 0, .secret = "secret", .origins = {kOwnPage}},
                       {.order = [](const std::string& body,
                                    const PlaygroundPort::Reply& reply) { reply({.status = 409, .body = body}); },
                        // On the port's thread: a page hears of the others.
                        .watched = [this](std::size_t pages) { port_.tell(std::to_string(pages) + "\n"); }}};
  std::jthread thread_;
};

TEST_F(PlaygroundPortTest, CarriesOutOrdersOfItsOwnPages) {
  const auto answer = answer_to(request("POST", "/orders", R"({"do":"mend"})"));
  EXPECT_EQ(answer.status, 409U);
  EXPECT_EQ(answer.body, R"({"do":"mend"})");
  EXPECT_EQ(answer.header("Access-Control-Allow-Origin"), kOwnPage);
  EXPECT_EQ(answer_to(request("GET", "/orders")).status, 404U);
}

TEST_F(PlaygroundPortTest, RefusesOtherPagesAndThoseWithoutTheSecret) {
  client::HttpRequest foreign = request("POST", "/orders", "{}");
  foreign.headers[0].second = "http://example.org";
  const auto refused = answer_to(foreign);
  EXPECT_EQ(refused.status, 403U);
  EXPECT_EQ(refused.header("Access-Control-Allow-Origin"), "") << "it may not even read the refusal";
  client::HttpRequest guess = request("POST", "/orders", "{}");
  guess.headers[1].second = "Bearer guess";
  EXPECT_EQ(answer_to(guess).status, 401U);
}

TEST_F(PlaygroundPortTest, AnswersPreflightRequestsWithoutTheSecret) {
  client::HttpRequest preflight = request("OPTIONS", "/orders");
  preflight.headers.pop_back();
  const auto answer = answer_to(preflight);
  EXPECT_EQ(answer.status, 204U);
  EXPECT_THAT(std::string(answer.header("Access-Control-Allow-Headers")), HasSubstr("Authorization"));
}

TEST_F(PlaygroundPortTest, TellsPagesThatWatchUntilTheyGo) {
  std::string told;
  const auto answer = connection().download(request("GET", "/watch"), kPortPatience, [&](std::string_view bytes) {
    told += bytes;
    return !told.ends_with("\n");
  });
  ASSERT_TRUE(answer) << answer.error().text;
  EXPECT_EQ(told, "1\n");
  EXPECT_EQ(answer->header("Content-Type"), "application/x-ndjson");
}

}  // namespace
}  // namespace weir::cli
