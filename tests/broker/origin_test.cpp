// Which pages may use the port, and for which of them a cookie counts.
#include "broker/http/message/origin.hpp"

#include <gtest/gtest.h>

#include "values/address.hpp"

namespace weir::broker::http {
namespace {

bool entry_allows(std::string_view entry, std::string origin) {
  Request request;
  request.fields = {{"host", "localhost:7400"}, {"origin", std::move(origin)}};
  return check_access(request, {.origins = {values::parse_origin(entry).value()}}).has_value();
}

TEST(Origins, AWildcardMatchesSubdomainsWithTheSameSchemeAndPort) {
  for (const char* origin : {"https://a.example.com", "https://a.b.example.com", "https://A.example.com"}) {
    EXPECT_TRUE(entry_allows("https://*.Example.com:443/", origin)) << origin;
  }
  for (const char* origin : {"https://example.com", "https://.example.com", "https://badexample.com", "null",
                             "http://a.example.com", "https://a.example.com:8443", "https://a.example.com.evil.test",
                             "https://evil.test/.example.com", "https://evil.test:1.example.com"}) {
    EXPECT_FALSE(entry_allows("https://*.example.com", origin)) << origin;
  }
  EXPECT_TRUE(entry_allows("http://*.localhost:3000", "http://app.localhost:3000"));
}

TEST(Origins, ABrokerWithoutTokensTakesOnlyNamesThatNoStrangerCanPointAtIt) {
  const AccessRules rules{.origins = {"https://app.example:8443", "http://*.lab.example"},
                          .loopback_only = false,
                          .own_names = {"N1.example"}};
  const auto takes = [&rules](std::string host) {
    Request request;
    request.fields = {{"host", std::move(host)}};
    return check_open_host(request, rules).has_value();
  };
  for (const char* host : {"10.0.0.7:7400", "[fd00::1]:7400", "weir:7400", "a.localhost", "n1.example:1", "APP.example",
                           "a.lab.example"}) {
    EXPECT_TRUE(takes(host)) << host;
  }
  for (const char* host : {"news.example:7400", "10.0.0.7.example", "lab.example", "x.app.example", "weir."}) {
    EXPECT_FALSE(takes(host)) << host;
  }
}

TEST(Origins, AnEntryIsSpelledAsBrowsersSendIt) {
  EXPECT_TRUE(entry_allows("http://[0:0:0:0:0:0:0:1]:03000", "http://[::1]:3000"));
  EXPECT_TRUE(entry_allows("http://[::1]", "http://[::1]"));
  EXPECT_TRUE(entry_allows("http://10.0.0.1:80", "http://10.0.0.1"));
  EXPECT_TRUE(entry_allows("capacitor://localhost", "capacitor://localhost"));
}

TEST(Origins, AnEntryThatCanNeverMatchIsRefused) {
  for (const char* entry : {"https://*",
                            "https://*.",
                            "https://a*.example.com",
                            "https://a.*.com",
                            "https://*.*.example.com",
                            "*.example.com",
                            "*://example.com",
                            "https://.example.com",
                            "https://a..example.com",
                            "http://localhost:*",
                            "http://localhost:",
                            "http://localhost:0",
                            "http://localhost:70000",
                            "http://*.0.0.1",
                            "http://127.1",
                            "http://10.0.0.256",
                            "http://::1",
                            "http://[x]",
                            "http://a%20b",
                            "wss://*.example.com",
                            "://example.com",
                            "chrome-extension://*",
                            "http://"}) {
    EXPECT_FALSE(values::parse_origin(entry)) << entry;
  }
}

bool cookie_counts(std::vector<Field> fields, const AccessRules& rules = {.origins = {"*"}}) {
  Request request;
  request.fields = std::move(fields);
  request.fields.push_back({"host", "broker.example"});
  request.fields.push_back({"cookie", "weir_session=x"});
  drop_foreign_cookies(request, rules);
  return request.field("cookie").has_value();
}

TEST(Cookie, CountsOnlyForPagesOfTheOwnOrigin) {
  EXPECT_TRUE(cookie_counts({{"sec-fetch-site", "same-origin"}}));
  EXPECT_TRUE(cookie_counts({{"sec-fetch-site", "none"}}));
  EXPECT_FALSE(cookie_counts({{"sec-fetch-site", "same-site"}}));
  EXPECT_FALSE(cookie_counts({{"sec-fetch-site", "cross-site"}}));
  for (const char* name : {"origin", "referer"}) {
    EXPECT_TRUE(cookie_counts({{name, "http://broker.example"}})) << name;
    for (const char* page : {"http://broker.example:3000", "http://app.broker.example", "null", "",
                             "http://broker.example.evil.test/", "http://evil.test/http://broker.example"}) {
      EXPECT_FALSE(cookie_counts({{name, page}})) << name << ' ' << page;
    }
  }
  EXPECT_TRUE(cookie_counts({{"referer", "http://broker.example/page?x"}}));
}

TEST(Cookie, CountsForAProgramButNotForABrowserThatNamesNoPage) {
  EXPECT_TRUE(cookie_counts({{"user-agent", "curl/8.0"}}));
  EXPECT_FALSE(cookie_counts({{"user-agent", "Mozilla/5.0 (X11; Linux x86_64)"}}));
}

TEST(Cookie, OfAnEncryptedPortDoesNotCountForThePlainPageOfItsHost) {
  const AccessRules proxied{.origins = {}, .advertised = "https://front.example", .encrypted_by = EncryptedBy::proxy};
  EXPECT_FALSE(cookie_counts({{"origin", "http://broker.example"}, {"x-forwarded-proto", "https"}}, proxied));
  EXPECT_TRUE(cookie_counts({{"origin", "https://front.example"}, {"x-forwarded-proto", "https"}}, proxied));
  const AccessRules encrypted{.origins = {}, .encrypted_by = EncryptedBy::broker};
  EXPECT_FALSE(cookie_counts({{"origin", "http://broker.example"}}, encrypted));
  EXPECT_TRUE(cookie_counts({{"origin", "https://broker.example"}}, encrypted));
}

}  // namespace
}  // namespace weir::broker::http
