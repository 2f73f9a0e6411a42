// Addresses of servers as people type them, with and without TLS.
#include "clients/cpp/endpoint.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/cpp/client.hpp"

namespace weir::client {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(EndpointText, HttpsMeansTlsAndPort443UnlessAnotherIsNamed) {
  const std::vector<std::pair<std::string, std::string>> table{{"https://a.example", "https://a.example:443"},
                                                               {"HTTPS://a.example/", "https://a.example:443"},
                                                               {"https://a.example:7400/", "https://a.example:7400"},
                                                               {"https://[::1]", "https://[::1]:443"},
                                                               {" https://[::1]:7400 ", "https://[::1]:7400"}};
  for (const auto& [text, shown] : table) {
    const auto endpoint = parse_endpoint(text);
    ASSERT_TRUE(endpoint) << endpoint.error().text;
    EXPECT_TRUE(endpoint->is_tls) << text;
    EXPECT_EQ(endpoint->text(), shown) << text;
  }
  EXPECT_EQ(parse_endpoint("https://[::1]")->address(), "[::1]:443");
  EXPECT_THAT(parse_endpoint("'https://[::1]:7400'").error().text, HasSubstr("is not HOST:PORT"));
}

TEST(EndpointText, WithoutHttpsItStaysPlain) {
  for (const char* text : {"a.example:7400", "http://a.example:7400/"}) {
    EXPECT_EQ(parse_endpoint(text).value(), (Endpoint{"a.example", 7400})) << text;
  }
  EXPECT_EQ((Endpoint{"a.example", 7400}).text(), "a.example:7400");
}

TEST(EndpointText, WithATokenItMeansHttpsBeyondLoopback) {
  const auto reached = [](const char* text, const char* token) {
    return ClientOptions{.servers = parse_endpoints(text).value(), .token = token}.endpoints().front().text();
  };
  for (const std::string text :
       {"a.example:1", "192.0.2.1:1", "[2001:db8::1]:1", "127.0.0.1.example:1", "a.example:1/w"}) {
    EXPECT_EQ(reached(text.c_str(), "t"), "https://" + text);
    EXPECT_EQ(reached(text.c_str(), ""), text);
    EXPECT_EQ(reached(("HTTP://" + text).c_str(), "t"), text);
  }
  for (const char* text : {"LocalHost:1", "127.0.0.1:1", "127.8.9.1:1", "[::1]:1", "0.0.0.0:1", "[::]:1"}) {
    EXPECT_EQ(reached(text, "t"), text);
  }
}

TEST(EndpointText, ALearnedOneKeepsItsSchemeInAnotherClient) {
  Members members(parse_endpoints("127.0.0.1:1,http://a.example:1/w").value());
  members.learn(parse_endpoints("a.example:1,b.example:1").value());
  ASSERT_EQ(members.all().size(), 3U);
  EXPECT_EQ((ClientOptions{.servers = members.all(), .token = "t"}.endpoints()), members.all());
}

TEST(EndpointText, WhatIsNoAddressIsRepeated) {
  for (const char* text : {"https://", "https://:7400", "https://a.example:", "https://a.example:99999", "https://::1",
                           "https://a.example:0", "https://http://a.example:1", "https://a.example/ui?x"}) {
    const auto endpoint = parse_endpoint(text);
    ASSERT_FALSE(endpoint) << text;
    EXPECT_THAT(endpoint.error().text, HasSubstr(text));
  }
  EXPECT_FALSE(parse_endpoint("a.example")) << "only https has a usual port";
}

TEST(EndpointText, AListIsEncryptedAsAWholeOrNotAtAll) {
  EXPECT_EQ(parse_endpoints("https://a.example,https://b.example:7400")->size(), 2U);
  const auto mixed = parse_endpoints("https://a.example,b.example:7400");
  ASSERT_FALSE(mixed);
  EXPECT_EQ(mixed.error().code, errc::bad_argument);
  EXPECT_THAT(mixed.error().text, AllOf(HasSubstr("'b.example:7400'"), HasSubstr("https://")));
}

}  // namespace
}  // namespace weir::client
