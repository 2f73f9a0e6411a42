// Encrypted connections over real sockets: what arrives is what was sent, and who must not connect does not.
#include "tls/stream.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>

#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>

#include "tests/tls/two_ends.hpp"
#include "tls/authority.hpp"

namespace weir::tls {
namespace {

namespace asio = boost::asio;
using testing::HasSubstr;
using Code = Stream::Code;

class TlsStream : public TwoEnds {
 protected:
  /// Both ends shake hands; returns what each of them says.
  std::pair<Code, Code> shake_hands(const KeyPair& shown, const std::string& name) {
    const auto server = server_context(file("cert.pem", shown.certificate), file("key.pem", shown.key));
    const auto client = client_context(file("ca.pem", authority_.certificate()));
    EXPECT_TRUE(server && client) << (server ? client : server).error();
    SSL_CTX_set_tlsext_max_fragment_length((*client)->native(), longest_record_);
    server_.encrypt_as_server(**server);
    client_.encrypt_as_client(**client, name);
    std::pair<Code, Code> said;
    server_.async_handshake([&](Code code) { said.first = code; });
    client_.async_handshake([&](Code code) {
      said.second = code;
      if (code) { client_.socket().close(); }
    });
    run();
    return said;
  }

  /// Waits for what the other end has sent: a busy machine delivers it later.
  static std::size_t read_next(Stream& end, std::string& into, Code& code) {
    do {
      pollfd ready{.fd = end.socket().native_handle(), .events = POLLIN, .revents = 0};
      if (::poll(&ready, 1, kBoundMs) != 1) {
        ADD_FAILURE() << "nothing arrives";
        return 0;
      }
      const std::size_t size = end.read_now(asio::buffer(into), code);
      if (code != asio::error::would_block) { return size; }
    } while (true);
  }

  static constexpr int kBoundMs = 10'000;
  Authority authority_{"test authority"};
  std::uint8_t longest_record_ = TLSEXT_max_fragment_length_DISABLED;  ///< what the client asks for
};

TEST_F(TlsStream, CarriesLargeAndManySmallPiecesBothWays) {
  const auto [server_says, client_says] = shake_hands(authority_.issue({"localhost", "127.0.0.1"}), "localhost");
  ASSERT_FALSE(server_says) << server_says.message();
  ASSERT_FALSE(client_says) << client_says.message();
  EXPECT_STREQ(SSL_get_cipher_name(client_.session()), "TLS_AES_128_GCM_SHA256") << "OpenSSL's own choice is slower";

  std::string large(3'000'000, 'x');
  for (std::size_t i = 0; i < large.size(); i += 7) { large[i] = static_cast<char>(i % 251); }
  std::vector<asio::const_buffer> pieces;
  for (std::size_t at = 0; at < large.size();) {
    const std::size_t size = std::min<std::size_t>(large.size() - at, at % 3 == 0 ? 40'000 : 100 + at % 900);
    pieces.push_back(asio::buffer(large.data() + at, size));
    at += size;
  }
  std::string at_server(large.size(), '\0');
  std::string at_client(large.size(), '\0');
  int done = 0;
  const auto count = [&](Code code, std::size_t size) {
    EXPECT_FALSE(code) << code.message();
    EXPECT_EQ(size, large.size());
    ++done;
  };
  asio::async_write(client_, pieces, count);
  asio::async_write(server_, asio::buffer(large), count);
  asio::async_read(server_, asio::buffer(at_server), count);
  asio::async_read(client_, asio::buffer(at_client), count);
  run();
  EXPECT_EQ(done, 4);
  EXPECT_TRUE(at_server == large);
  EXPECT_TRUE(at_client == large);
}

TEST_F(TlsStream, OneWriteAndOneReadTakeManyRecords) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  const std::string sent(40'000, 'x');
  std::string read(sent.size(), '\0');
  Code now;
  EXPECT_EQ(client_.write_now(asio::buffer(sent), now), sent.size());
  constexpr std::size_t kAroundRecord = 22;  // its header, its type and the tag
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(kBoundMs);
  while (server_.socket().available() < sent.size() + 3 * kAroundRecord && std::chrono::steady_clock::now() < end) {
    std::this_thread::yield();
  }
  std::size_t arrived = 0;
  server_.async_read_some(asio::buffer(read), [&](Code, std::size_t count) { arrived = count; });
  run();
  EXPECT_EQ(arrived, sent.size());
  EXPECT_TRUE(read == sent);
}

TEST_F(TlsStream, WhatTheSocketDoesNotTakeIsSentLater) {
  // The buffers have all sizes, so that writes begin and end within them.
  client_.socket().set_option(asio::socket_base::send_buffer_size(8'000));
  client_.socket().set_option(asio::ip::tcp::no_delay(true));
  shake_hands(authority_.issue({"localhost"}), "localhost");
  std::string sent(400'000, '\0');
  for (std::size_t i = 0; i < sent.size(); ++i) { sent[i] = static_cast<char>(i % 251); }
  std::vector<asio::const_buffer> pieces;
  for (std::size_t at = 0, size = 1; at < sent.size(); at += size, size = size * 3 % 50'021) {
    pieces.push_back(asio::buffer(sent.data() + at, std::min(size, sent.size() - at)));
  }
  std::string read(sent.size(), '\0');
  int done = 0;
  const auto count = [&](Code code, std::size_t size) {
    EXPECT_FALSE(code) << code.message();
    EXPECT_EQ(size, sent.size());
    ++done;
  };
  asio::async_write(client_, pieces, count);
  asio::async_read(server_, asio::buffer(read), count);
  run();
  EXPECT_EQ(done, 2);
  EXPECT_TRUE(read == sent);
}

TEST_F(TlsStream, AClientThatAsksForShortRecordsGetsEveryByte) {
  longest_record_ = TLSEXT_max_fragment_length_512;
  const auto [server_says, client_says] = shake_hands(authority_.issue({"localhost"}), "localhost");
  ASSERT_FALSE(client_says) << client_says.message();
  std::string sent(100'000, '\0');
  for (std::size_t i = 0; i < sent.size(); ++i) { sent[i] = static_cast<char>(i % 251); }
  std::string read(sent.size(), '\0');
  const auto check = [](Code code, std::size_t) { EXPECT_FALSE(code) << code.message(); };
  asio::async_write(server_, asio::buffer(sent), check);
  asio::async_read(client_, asio::buffer(read), check);
  run();
  EXPECT_TRUE(read == sent);
}

TEST_F(TlsStream, AnswersThatAreReadInTinyPiecesGoBackAndForth) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  constexpr int kRounds = 300;
  std::string asked(7, '\0');
  std::string answered(7, '\0');
  int rounds = 0;
  std::function<void()> ask = [&] {
    asio::async_write(client_, asio::buffer("request", 7), [](Code, std::size_t) {});
    asio::async_read(client_, asio::buffer(answered.data(), 3), [&](Code, std::size_t) {
      asio::async_read(client_, asio::buffer(answered.data() + 3, 4), [&](Code code, std::size_t) {
        if (!code && answered == "replied" && ++rounds < kRounds) { ask(); }
      });
    });
  };
  std::function<void()> answer = [&] {
    asio::async_read(server_, asio::buffer(asked), [&](Code code, std::size_t) {
      if (code || asked != "request") { return; }
      asio::async_write(server_, asio::buffer("replied", 7), [](Code, std::size_t) {});
      if (rounds + 1 < kRounds) { answer(); }
    });
  };
  answer();
  ask();
  run();
  EXPECT_EQ(rounds, kRounds);
}

TEST_F(TlsStream, ACancelledReadLosesNothing) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  std::string read(10, '\0');
  Code now;
  Code first;
  Code second;
  std::size_t size = 0;
  EXPECT_EQ(server_.write_now(asio::buffer("one", 3), now), 3U);
  client_.async_read_some(asio::buffer(read), [&](Code, std::size_t) {
    client_.async_read_some(asio::buffer(read), [&](Code code, std::size_t) { first = code; });
    asio::post(io_, [&] { client_.socket().cancel(); });
  });
  run();
  EXPECT_EQ(first, asio::error::operation_aborted);
  EXPECT_EQ(server_.write_now(asio::buffer("two", 3), now), 3U);
  client_.async_read_some(asio::buffer(read), [&](Code code, std::size_t count) {
    second = code;
    size = count;
  });
  run();
  EXPECT_FALSE(second) << second.message();
  EXPECT_EQ(read.substr(0, size), "two");
}

TEST_F(TlsStream, KeysMayChangeWhileBothSidesSend) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  const std::string sent(100'000, 'x');
  for (int round = 0; round < 3; ++round) {
    ASSERT_EQ(SSL_key_update(client_.session(), SSL_KEY_UPDATE_NOT_REQUESTED), 1);
    ASSERT_EQ(SSL_key_update(server_.session(), SSL_KEY_UPDATE_NOT_REQUESTED), 1);
    std::string at_server(sent.size(), '\0');
    std::string at_client(sent.size(), '\0');
    const auto check = [](Code code, std::size_t) { EXPECT_FALSE(code) << code.message(); };
    asio::async_read(server_, asio::buffer(at_server), check);
    asio::async_read(client_, asio::buffer(at_client), check);
    asio::async_write(client_, asio::buffer(sent), check);
    asio::async_write(server_, asio::buffer(sent), check);
    run();
    EXPECT_TRUE(at_server == sent);
    EXPECT_TRUE(at_client == sent);
  }
}

TEST_F(TlsStream, ToldThatNothingMoreIsSentTheOtherSideReadsToTheEnd) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  Code now;
  EXPECT_EQ(server_.write_now(asio::buffer("bye", 3), now), 3U);
  server_.end_sending();
  std::string read(100, '\0');
  Code end;
  std::size_t size = 0;
  asio::async_read(client_, asio::buffer(read), [&](Code code, std::size_t count) {
    end = code;
    size = count;
  });
  run();
  EXPECT_EQ(read.substr(0, size), "bye");
  EXPECT_EQ(end, asio::error::eof);
}

// A client may then wait for the answer with its side of the socket open: nothing more will become readable.
TEST_F(TlsStream, AGoodbyeThatArrivesWithTheLastBytesIsHeard) {
  const KeyPair shown = authority_.issue({"localhost"});
  const auto server = server_context(file("cert.pem", shown.certificate), file("key.pem", shown.key));
  const auto client = client_context(file("ca.pem", authority_.certificate()));
  ASSERT_TRUE(server && client);
  server_.encrypt_as_server(**server);
  std::thread caller([&] {
    const std::unique_ptr<SSL, decltype(&SSL_free)> session(SSL_new((*client)->native()), &SSL_free);
    client_.socket().non_blocking(false);
    SSL_set_fd(session.get(), client_.socket().native_handle());
    EXPECT_EQ(SSL_connect(session.get()), 1);
    EXPECT_EQ(SSL_write(session.get(), "bye", 3), 3);
    EXPECT_EQ(SSL_shutdown(session.get()), 0);
  });
  server_.async_handshake([&](Code code) { EXPECT_FALSE(code) << code.message(); });
  run();
  caller.join();
  std::string read(100, '\0');
  Code end;
  std::size_t size = 0;
  asio::async_read(server_, asio::buffer(read), [&](Code code, std::size_t count) {
    end = code;
    size = count;
  });
  run();
  EXPECT_EQ(read.substr(0, size), "bye");
  EXPECT_EQ(end, asio::error::eof);
}

TEST_F(TlsStream, WhatCameBeforeTheEndIsReadFirst) {
  for (const bool says_goodbye : {true, false}) {
    shake_hands(authority_.issue({"localhost"}), "localhost");
    std::string read(100, '\0');
    Code now;
    EXPECT_EQ(server_.write_now(asio::buffer("bye", 3), now), 3U);
    if (says_goodbye) { server_.end_sending(); }
    server_.socket().close();
    EXPECT_EQ(read_next(client_, read, now), 3U);
    EXPECT_FALSE(now) << now.message();
    for (int again = 0; again < 2; ++again) {
      EXPECT_EQ(read_next(client_, read, now), 0U);
      EXPECT_EQ(now.message(), says_goodbye ? Code(asio::error::eof).message() : "the connection was cut");
    }
    connect();
  }
}

TEST_F(TlsStream, TheNextConnectionOfTheSameStreamBeginsAfresh) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  std::string read(100, '\0');
  Code now;
  EXPECT_EQ(server_.write_now(asio::buffer("old", 3), now), 3U);
  server_.end_sending();
  EXPECT_EQ(read_next(client_, read, now), 3U);

  client_.socket().close();
  asio::ip::tcp::acceptor acceptor(io_, {asio::ip::address_v4::loopback(), 0});
  client_.socket().connect(acceptor.local_endpoint());
  server_ = Stream(acceptor.accept());
  EXPECT_FALSE(shake_hands(authority_.issue({"localhost"}), "localhost").second);
  EXPECT_EQ(server_.write_now(asio::buffer("new", 3), now), 3U);
  EXPECT_EQ(read_next(client_, read, now), 3U) << now.message();
  EXPECT_EQ(read.substr(0, 3), "new");
}

TEST_F(TlsStream, AWriteThatIsGivenUpCutsTheConnection) {
  client_.socket().set_option(asio::socket_base::send_buffer_size(8'000));
  shake_hands(authority_.issue({"localhost"}), "localhost");
  const std::string piece(100'000, 'x');
  Code now;
  while (!now) { client_.write_now(asio::buffer(piece), now); }
  EXPECT_EQ(now, asio::error::would_block);
  client_.end_sending();
  std::string read(10'000'000, '\0');
  Code end;
  asio::async_read(server_, asio::buffer(read), [&](Code code, std::size_t) { end = code; });
  run();
  EXPECT_EQ(end.message(), "the connection was cut") << "the last record is not whole";
}

TEST_F(TlsStream, AConnectionThatIsCutIsToldFromOneThatHasEnded) {
  shake_hands(authority_.issue({"localhost"}), "localhost");
  server_.socket().close();
  Code end;
  char byte = 0;
  client_.async_read_some(asio::buffer(&byte, 1), [&](Code code, std::size_t) { end = code; });
  run();
  EXPECT_EQ(end.message(), "the connection was cut");
}

TEST_F(TlsStream, AnotherHostsCertificateIsRefused) {
  const auto [server_says, client_says] = shake_hands(authority_.issue({"other.example"}), "localhost");
  EXPECT_TRUE(server_says);
  EXPECT_THAT(client_says.message(), HasSubstr("hostname mismatch"));
}

TEST_F(TlsStream, AnAddressIsCheckedAsAnAddress) {
  const auto [server_says, client_says] = shake_hands(authority_.issue({"localhost"}), "127.0.0.1");
  EXPECT_THAT(client_says.message(), HasSubstr("IP address mismatch"));
}

TEST_F(TlsStream, AnAddressWithAZoneIsCheckedToo) {
  EXPECT_THAT(shake_hands(authority_.issue({"localhost"}), "fe80::1%1").second.message(),
              HasSubstr("IP address mismatch"));
  connect();
  const Code client_says = shake_hands(authority_.issue({"fe80::1"}), "fe80::1%1").second;
  EXPECT_FALSE(client_says) << client_says.message();
}

TEST_F(TlsStream, ACertificateThatHasRunOutIsRefused) {
  const Validity over{.begins_in = std::chrono::hours(-48), .ends_in = std::chrono::hours(-24)};
  const auto [server_says, client_says] = shake_hands(authority_.issue({"localhost"}, over), "localhost");
  EXPECT_THAT(client_says.message(), HasSubstr("certificate has expired"));
}

TEST_F(TlsStream, AnotherAuthoritysCertificateIsRefused) {
  const auto [server_says, client_says] = shake_hands(Authority("stranger").issue({"localhost"}), "localhost");
  EXPECT_THAT(client_says.message(), HasSubstr("certificate refused"));
}

TEST_F(TlsStream, AKeyWithAPassphraseIsRefusedWithoutAsking) {
  const KeyPair pair = authority_.issue({"localhost"});
  const std::string locked = folder_ / "locked.pem";
  BIO* in = BIO_new_mem_buf(pair.key.data(), -1);
  BIO* out = BIO_new_file(locked.c_str(), "w");
  EVP_PKEY* key = PEM_read_bio_PrivateKey(in, nullptr, nullptr, nullptr);
  EXPECT_EQ(PEM_write_bio_PKCS8PrivateKey(out, key, EVP_aes_128_cbc(), "word", 4, nullptr, nullptr), 1);
  EVP_PKEY_free(key);
  BIO_free(out);
  BIO_free(in);
  EXPECT_THAT(server_context(file("cert.pem", pair.certificate), locked).error().text, HasSubstr("has a passphrase"));
}

TEST_F(TlsStream, FilesThatCannotBeUsedAreNamed) {
  const KeyPair one = authority_.issue({"localhost"});
  const std::string certificate = file("cert.pem", one.certificate);
  EXPECT_THAT(server_context(folder_ / "none.pem", certificate).error().text, HasSubstr("No such file"));
  EXPECT_THAT(server_context(certificate, file("key.pem", authority_.issue({"localhost"}).key)).error().text,
              HasSubstr("key values mismatch"));
  EXPECT_THAT(server_context(file("text.pem", "hello"), certificate).error().text,
              HasSubstr("text.pem holds no certificate"));
  EXPECT_THAT(client_context(file("text.pem", "hello")).error().text, HasSubstr("text.pem holds no certificate"));
}

}  // namespace
}  // namespace weir::tls
