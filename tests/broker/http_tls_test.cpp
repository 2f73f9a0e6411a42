// HTTPS over real sockets: requests, streams and WebSockets, and a certificate that is exchanged while clients are
// connected.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>

#include "broker/runtime/wall_clock.hpp"
#include "tests/broker/http_fixture.hpp"
#include "tests/broker/tokens.hpp"
#include "tls/authority.hpp"

namespace weir::broker::http {
namespace {

using namespace std::string_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class HttpTls : public ::testing::Test {
 protected:
  HttpTls() { show(authority_.issue({"localhost"})); }
  ~HttpTls() override { std::filesystem::remove_all(folder_); }

  /// Replaces the file in one step, as programs do that renew certificates.
  std::string file(const std::string& name, const std::string& content) {
    std::ofstream(folder_ / "new") << content;
    std::filesystem::rename(folder_ / "new", folder_ / name);
    return folder_ / name;
  }
  void show(const tls::KeyPair& pair) {
    file("cert.pem", pair.certificate);
    file("key.pem", pair.key);
  }
  tls::SharedContext trust_in(const tls::Authority& authority) {
    return tls::client_context(file("ca.pem", authority.certificate())).value();
  }
  /// For a broker that speaks HTTPS.
  std::function<void(TestConfig&)> encrypted() {
    auto certificates = std::make_shared<Certificates>(files_, nullptr);
    EXPECT_TRUE(certificates->read());
    return [certificates](TestConfig& config) {
      config.certificates = certificates;
      config.advertised = "https://broker.example:7400";
    };
  }

  const std::filesystem::path folder_ = [] {
    auto folder = std::filesystem::path(::testing::TempDir()) / ("weir-https-" + std::to_string(getpid()));
    std::filesystem::create_directories(folder);
    return folder;
  }();
  const CertificateFiles files_{.certificate = folder_ / "cert.pem", .key = folder_ / "key.pem"};
  const tls::Authority authority_{"test authority"};
  const tls::SharedContext trusted_ = trust_in(authority_);
};

TEST_F(HttpTls, ServesRequestAfterRequest) {
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient client(broker.port(), trusted_);
  EXPECT_EQ(client.request("POST /v1/events/a", "", "1").status, 201U);
  const std::string large(std::size_t{1} << 20U, 'x');
  EXPECT_EQ(client.request("POST /v1/events/a", "", large).status, 201U);
  EXPECT_TRUE(client.request("GET /v1/events/a?from=1&limit=1", "Accept: application/octet-stream\r\n").body == large);
  EXPECT_EQ(client.request("GET /healthz", "Connection: close\r\n").body, "ok\n");
  EXPECT_TRUE(client.closes());
  EXPECT_EQ(client.encryption()->last(), boost::asio::error::eof) << "the end of an answer does not look like a cut";
}

TEST_F(HttpTls, WhatComesTogetherWithARequestIsServedToo) {
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient client(broker.port(), trusted_);
  // The broker's first read ends exactly with the first request. The second one is decrypted with it, and no longer in
  // the socket.
  const std::string begin = "GET /v1/events/a?wait=15s HTTP/1.1\r\nHost: localhost\r\nX: ";
  const std::string end = "\r\n\r\n";
  constexpr std::size_t kFirstRead = 8192;
  client.send(begin + std::string(kFirstRead - begin.size() - end.size(), 'x') + end +
              "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  EXPECT_EQ(TestClient(broker.port(), trusted_).request("POST /v1/events/a", "", "1").status, 201U);
  EXPECT_THAT(client.reply().body, HasSubstr("\"data\":1"));
  EXPECT_EQ(client.reply().body, "ok\n");
}

TEST_F(HttpTls, StreamsFollowTheirTopics) {
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient publisher(broker.port(), trusted_);
  publisher.request("POST /v1/events/a", "", "1");
  TestClient reader(broker.port(), trusted_);
  reader.send("GET /v1/events/*?from=earliest&follow=1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
  EXPECT_THAT(reader.read_until("\"data\":1}\n"), HasSubstr("Transfer-Encoding: chunked"));
  EXPECT_THAT(reader.read_until("\n"), HasSubstr("caught-up"));
  publisher.request("POST /v1/events/b", "", "2");
  EXPECT_THAT(reader.read_until("\"data\":2}\n"), HasSubstr("\"topic\":\"b\""));
}

TEST_F(HttpTls, AReaderThatLeavesIsNoticed) {
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient observer(broker.port(), trusted_);
  const auto streams = [&observer](const std::string& count) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    while (std::chrono::steady_clock::now() < deadline) {
      if (observer.request("GET /metrics").body.contains("\nweir_http_streams " + count + "\n")) { return true; }
    }
    return false;
  };
  {
    TestClient reader(broker.port(), trusted_);
    reader.send("GET /v1/events/a HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n");
    reader.read_until("\r\n\r\n");
    EXPECT_TRUE(streams("1"));
  }
  EXPECT_TRUE(streams("0"));
}

TEST_F(HttpTls, CarriesWebSocketsToTheirEnd) {
  TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestWebSocket socket(broker.port(), "/v1/ws", "", trusted_);
  EXPECT_EQ(socket.status(), 101U) << socket.head();
  socket.send_text(R"({"op":"sub","sid":1,"topic":"a","from":"earliest"})");
  const auto comes = [&socket](const std::string& text) {
    constexpr int kFramesMax = 5;
    for (int i = 0; i < kFramesMax; ++i) {
      if (socket.next_text().contains(text)) { return true; }
    }
    return false;
  };
  EXPECT_TRUE(comes(R"("op":"subscribed","sid":1)"));
  const std::string large(300'000, 'x');
  socket.send_text(R"({"op":"pub","rid":2,"topic":"a","data":")" + large + "\"}");
  EXPECT_TRUE(comes("\"data\":\"" + large));
  broker.send_away({"https://other.example:7400"});
  EXPECT_TRUE(comes(R"("op":"goaway","to":"https://other.example:7400")"));
  EXPECT_EQ(socket.next_text(), "closed 1001");
  socket.send_frame(0x88, "\x03\xe9");
  EXPECT_TRUE(socket.client().closes());
  EXPECT_EQ(socket.client().encryption()->last(), boost::asio::error::eof);
}

TEST_F(HttpTls, APlainRequestIsToldTheRightAddress) {
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient client(broker.port());
  const Reply reply = client.request("POST /v1/events/a", "", "1");
  EXPECT_EQ(reply.status, 400U);
  EXPECT_THAT(reply.body, HasSubstr("this port speaks HTTPS; use https://broker.example:7400"));
  EXPECT_TRUE(client.closes());
  EXPECT_EQ(TestClient(broker.port(), trusted_).request("GET /v1/events/a").status, 404U) << "nothing was stored";
}

TEST(HttpPlain, AnEncryptedRequestIsToldToBePlain) {
  const TestBroker broker;
  TestClient client(broker.port());
  client.send("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"s);
  const Reply reply = client.reply();
  EXPECT_EQ(reply.status, 400U);
  EXPECT_THAT(reply.body, HasSubstr("use http://, not https://"));
}

TEST_F(HttpTls, HandshakesHaveTheTimeOfAHeader) {
  HttpLimits limits;
  limits.header_timeout_ms = 300;
  const TestBroker broker(limits, Start::leading, {}, nullptr, encrypted());
  TestClient silent(broker.port());
  TestClient slow(broker.port());
  slow.send("\x16");
  EXPECT_TRUE(silent.closes());
  EXPECT_TRUE(slow.closes());
  const Reply metrics = TestClient(broker.port(), trusted_).request("GET /metrics");
  EXPECT_THAT(metrics.body, HasSubstr("\nweir_tls_handshakes_failed_total 1\n"));
}

TEST_F(HttpTls, WhoIsTooManyIsTurnedAwayWithoutAnAnswer) {
  HttpLimits limits;
  limits.connections_max = 1;
  const TestBroker broker(limits, Start::leading, {}, nullptr, encrypted());
  TestClient first(broker.port(), trusted_);
  EXPECT_EQ(first.request("GET /healthz").status, 200U);
  TestClient second(broker.port());
  EXPECT_EQ(second.read_until("\n"), "");
}

TEST_F(HttpTls, SilentConnectionsSoonMakeRoomForHealthChecks) {
  HttpLimits limits;
  limits.connections_max = 1;
  limits.header_timeout_ms = 60'000;
  const TestBroker broker(limits, Start::leading, {}, nullptr, encrypted());
  TestClient first(broker.port(), trusted_);
  EXPECT_EQ(first.request("GET /healthz").status, 200U);
  TestClient silent(broker.port());
  EXPECT_TRUE(silent.closes()) << "health checks have to arrive within a second";
}

TEST_F(HttpTls, ASilentConnectionDoesNotHoldUpTheStop) {
  HttpLimits limits;
  limits.header_timeout_ms = 60'000;
  TestBroker broker(limits, Start::leading, {}, nullptr, encrypted());
  TestClient silent(broker.port());
  // It was accepted first, so it is served by the time that this one has its answer.
  EXPECT_EQ(TestClient(broker.port(), trusted_).request("GET /healthz").status, 200U);
  const auto began = std::chrono::steady_clock::now();
  broker.stop({}, 60'000);
  EXPECT_LT(std::chrono::steady_clock::now() - began, kPatience);
  EXPECT_TRUE(silent.closes());
}

TEST_F(HttpTls, ACertificateIsExchangedWhileClientsAreConnected) {
  TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient old(broker.port(), trusted_);
  EXPECT_EQ(old.request("GET /healthz").status, 200U);
  const tls::Authority other("another authority");
  const tls::SharedContext trusts_other = trust_in(other);
  EXPECT_EQ(TestClient(broker.port(), trusts_other).request("GET /healthz").status, 0U);

  show(other.issue({"localhost"}));
  broker.read_certificates_again();
  EXPECT_EQ(TestClient(broker.port(), trusts_other).request("GET /healthz").status, 200U);
  EXPECT_EQ(TestClient(broker.port(), trusted_).request("GET /healthz").status, 0U);
  EXPECT_EQ(old.request("GET /healthz").status, 200U);

  file("cert.pem", "broken");
  broker.read_certificates_again();
  EXPECT_EQ(TestClient(broker.port(), trusts_other).request("GET /healthz").status, 200U);
}

TEST_F(HttpTls, FilesThatDoNotFitYetChangeNothingAndAreLoggedOnce) {
  ::testing::internal::CaptureStderr();
  const tls::KeyPair next = authority_.issue({"localhost"});
  {
    const Log log(LogLevel::info, LogFormat::text, "n1");
    Certificates certificates(files_, &log);
    ASSERT_TRUE(certificates.read());
    const tls::SharedContext first = certificates.encryption().clients;
    EXPECT_FALSE(certificates.look());
    file("cert.pem", next.certificate);
    EXPECT_FALSE(certificates.look());
    EXPECT_FALSE(certificates.look());
    EXPECT_EQ(certificates.encryption().clients, first);
    file("key.pem", next.key);
    EXPECT_TRUE(certificates.look());
    EXPECT_NE(certificates.encryption().clients, first);
    std::filesystem::remove(files_.key);
    EXPECT_FALSE(certificates.look());
    EXPECT_FALSE(certificates.read_again()) << "the operator asked, so it is logged again";
  }
  const std::string lines = ::testing::internal::GetCapturedStderr();
  EXPECT_THAT(lines, AllOf(HasSubstr("key values mismatch"), HasSubstr("valid_until="), HasSubstr("No such file")));
  EXPECT_EQ(std::ranges::count(lines, '\n'), 5) << lines;
}

TEST_F(HttpTls, AFileThatBecomesUsableWithoutAChangeOfItsStampIsRead) {
  Certificates certificates(files_, nullptr);
  ASSERT_TRUE(certificates.read());
  // In place, and with the old time, as if only the file's owner had changed.
  const auto write = [this, time = std::filesystem::last_write_time(files_.key)](const std::string& content) {
    std::ofstream(files_.key) << content;
    std::filesystem::last_write_time(files_.key, time);
  };
  const tls::KeyPair next = authority_.issue({"localhost"});
  file("cert.pem", next.certificate);
  write(std::string(next.key.size(), 'x'));
  EXPECT_FALSE(certificates.look());
  write(next.key);
  EXPECT_TRUE(certificates.look());
}

TEST_F(HttpTls, ACertificateIsForTheNamesAndAddressesInIt) {
  show(authority_.issue({"n1.example", "127.0.0.1"}));
  Certificates certificates(files_, nullptr);
  ASSERT_TRUE(certificates.read());
  EXPECT_TRUE(certificates.is_for("n1.example"));
  EXPECT_TRUE(certificates.is_for("127.0.0.1"));
  EXPECT_FALSE(certificates.is_for("n2.example"));
  EXPECT_FALSE(certificates.is_for("10.0.0.1"));
}

TEST_F(HttpTls, TheEndOfTheCertificateIsAnnounced) {
  show(authority_.issue({"localhost"}, {.ends_in = std::chrono::hours{24 * 10 + 1}}));
  const TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  TestClient client(broker.port(), trusted_);
  const Reply ready = client.request("GET /readyz");
  EXPECT_EQ(ready.status, 200U);
  EXPECT_THAT(ready.body, HasSubstr(R"("warnings":["the certificate for clients ends in 10 days, on )"));
  const std::string metrics = client.request("GET /metrics").body;
  const std::string name = "\nweir_tls_certificate_expires_seconds ";
  ASSERT_THAT(metrics, HasSubstr(name));
  const std::uint64_t end_s = std::stoull(metrics.substr(metrics.find(name) + name.size()));
  EXPECT_NEAR(static_cast<double>(end_s), static_cast<double>(wall_clock_ms()) / 1000 + (24 * 10 + 1) * 3600, 600);
}

TEST(CertificateEnd, IsToldFromTwoWeeksBeforeOnceADay) {
  constexpr std::uint64_t kDay = 86'400;
  constexpr std::uint64_t kEnd = 1'795'215'001;
  EXPECT_EQ(end_notice(0, kEnd), "") << "there is no certificate";
  EXPECT_EQ(end_notice(kEnd, kEnd - 15 * kDay), "");
  EXPECT_EQ(end_notice(kEnd, kEnd - 14 * kDay),
            "the certificate for clients ends in 14 days, on 2026-11-20T22:50:01.000Z");
  EXPECT_THAT(end_notice(kEnd, kEnd - kDay), HasSubstr("in 1 day,"));
  EXPECT_THAT(end_notice(kEnd, kEnd - 1), HasSubstr("in less than a day"));
  EXPECT_THAT(end_notice(kEnd, kEnd), HasSubstr("ended on 2026-11-20T22:50:01.000Z"));
}

TEST_F(HttpTls, SessionsAreKeptToEncryptedConnections) {
  TestBroker broker({}, Start::leading, {}, nullptr, encrypted());
  broker.set_tokens(table_of({{"ops", {"admin"}}}));
  TestClient client(broker.port(), trusted_);
  EXPECT_THAT(client.request("POST /v1/session", bearer("ops")).header("set-cookie"), HasSubstr("; Secure"));
  EXPECT_THAT(client.request("DELETE /v1/session").header("set-cookie"), HasSubstr("; Secure"));
}

TEST(HttpBehindProxy, TheProxySaysHowTheBrowserCame) {
  TestBroker broker({}, Start::leading, {}, nullptr, [](TestConfig& config) {
    config.behind_proxy = true;
    config.loopback_only = false;
    config.advertised = "https://broker.example:443";
  });
  broker.set_tokens(table_of({{"ops", {"admin"}}}));
  const auto cookie = [&broker](const std::string& headers) {
    return ask(broker, "POST /v1/session", headers + bearer("ops")).header("set-cookie");
  };
  EXPECT_THAT(cookie("X-Forwarded-Proto: https\r\n"), HasSubstr("; Secure"));
  EXPECT_THAT(cookie("X-Forwarded-Proto: HTTPS, http\r\n"), HasSubstr("; Secure"));
  EXPECT_THAT(cookie("X-Forwarded-Proto: http\r\n"), Not(HasSubstr("Secure")));
  EXPECT_THAT(cookie(""), Not(HasSubstr("Secure")));
  // The proxy may have replaced Host, so the page's origin is that of the advertised address.
  const auto status = [&broker](const std::string& origin) {
    return ask(broker, "GET /v1/topics", "Origin: " + origin + "\r\n" + bearer("ops")).status;
  };
  EXPECT_EQ(status("https://broker.example"), 200U);
  EXPECT_EQ(status("http://broker.example"), 403U);
  EXPECT_EQ(status("https://other.example"), 403U);
}

TEST(HttpPlain, WhoSaysThatAProxyEncryptsIsNotBelieved) {
  TestBroker broker;
  broker.set_tokens(table_of({{"ops", {"admin"}}}));
  const Reply begun = ask(broker, "POST /v1/session", "X-Forwarded-Proto: https\r\n" + bearer("ops"));
  EXPECT_THAT(begun.header("set-cookie"), Not(HasSubstr("Secure")));
}

}  // namespace
}  // namespace weir::broker::http
