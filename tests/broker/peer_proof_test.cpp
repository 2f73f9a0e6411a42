// Members at the peer port prove who they are, and nobody else is heard (FAULTS 89, 108).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <boost/asio/write.hpp>
#include <filesystem>
#include <fstream>

#include "broker/peers/handshake_limit.hpp"
#include "tests/broker/peer_cluster.hpp"
#include "tls/authority.hpp"
#include "tls/stream.hpp"
#include "tls/tls_error.hpp"

namespace weir::broker {
namespace {

using namespace peer_test;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

const std::string kOldSecret = "old0old0old0old0old0old0old0old0old0old0old0\n";
const std::string kNewSecret = "new1new1new1new1new1new1new1new1new1new1new1\n";
constexpr char kTlsBegin = 0x16;

class PeerProofTest : public PeerCluster {
 protected:
  PeerProofTest() { std::filesystem::create_directories(folder_); }
  ~PeerProofTest() override { std::filesystem::remove_all(folder_); }

  std::string file(const std::string& name, const std::string& content) {
    std::ofstream(folder_ / name) << content;
    return folder_ / name;
  }
  tls::SharedProof by_secret(const std::string& lines) {
    return *tls::read_member_proof({.secret = file("secret", lines)});
  }
  tls::SharedProof by_certificate(const tls::Authority& authority, const std::string& name) {
    const tls::KeyPair pair = authority.issue({name});
    return *tls::read_member_proof({.certificate = file("cert.pem", pair.certificate),
                                    .key = file("key.pem", pair.key),
                                    .authority = file("ca.pem", authority.certificate())});
  }
  [[nodiscard]] PeerLinksConfig proved(std::size_t member, tls::SharedProof proof,
                                       ProofRule rule = ProofRule::require) const {
    PeerLinksConfig with_proof = config(member);
    with_proof.name = names_[member];
    with_proof.proof = std::move(proof);
    with_proof.proof_rule = rule;
    return with_proof;
  }
  /// A connection to `member` on which the caller has proved to be `name`, and then says the hello of `speaker`.
  tls::Stream say_hello(std::size_t member, const tls::MemberProof& proof, const std::string& name,
                        const std::string& speaker) {
    tls::Stream stream(stranger(member));
    proof.encrypt_as_caller(stream, name, names_[member], 0);
    std::optional<tls::Stream::Code> shaken;
    stream.async_handshake([&shaken](tls::Stream::Code code) { shaken = code; });
    EXPECT_TRUE(until([&shaken] { return shaken.has_value(); }));
    EXPECT_FALSE(*shaken) << shaken->message();
    const std::string hello = bytes_of(FakeNode(speaker).me);
    tls::Stream::Code code;
    EXPECT_EQ(stream.write_now(asio::buffer(hello), code), hello.size()) << code.message();
    return stream;
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("weir-peer-proof-" + std::to_string(getpid()));
};

TEST_F(PeerProofTest, ProvedMembersSpeakInOrder) {
  use({"n1", "n2"});
  const tls::SharedProof proof = by_secret(kOldSecret);
  const auto a = start(0, proved(0, proof));
  const auto b = start(1, proved(1, proof));
  ASSERT_TRUE(connect(*a, *b));
  for (std::uint64_t i = 1; i <= 500; ++i) {
    EXPECT_EQ(a->links.send(b->node.id(), numbered(i, i % 7 * 10'000)), Sent::queued);
    EXPECT_EQ(b->links.send(a->node.id(), numbered(i)), Sent::queued);
  }
  ASSERT_TRUE(until([&] { return a->node.received.size() >= 500 && b->node.received.size() >= 500; }));
  for (std::uint64_t i = 0; i < 500; ++i) {
    ASSERT_EQ(number_of(a->node.received[i]), i + 1);
    ASSERT_EQ(number_of(b->node.received[i]), i + 1);
  }
  EXPECT_THAT(a->links.plain_peers(), IsEmpty());
}

TEST_F(PeerProofTest, WhoeverHasAnotherSecretIsNamedWithTheReason) {
  use({"n1", "n2"});
  const auto a = start(0, proved(0, by_secret(kOldSecret)));
  const auto b = start(1, proved(1, by_secret(kNewSecret)));
  ASSERT_TRUE(until([&] { return !a->links.unreached().empty() && !b->links.unreached().empty(); }));
  EXPECT_EQ(a->links.unreached()[0].name, "n2");
  EXPECT_THAT(a->links.unreached()[0].why, HasSubstr("another secret"));
  b->links.set_proof(by_secret(kOldSecret));
  ASSERT_TRUE(until([&] { return a->links.unreached().empty() && b->links.unreached().empty(); }));
}

TEST_F(PeerProofTest, APlainStrangerIsNotHeardAndTheLogSaysWhy) {
  use({"n1"});
  testing::internal::CaptureStderr();
  {
    const Log log(LogLevel::warn, LogFormat::text, "n1");
    Member a(context_, log, "n1", proved(0, by_secret(kOldSecret)));
    tcp::socket socket = stranger(0);
    asio::write(socket, asio::buffer(bytes_of(FakeNode("n2").me)));
    EXPECT_TRUE(is_closed(socket));
    EXPECT_EQ(a.node.judged, 0);
  }
  EXPECT_THAT(testing::internal::GetCapturedStderr(), HasSubstr("it shows no proof that it is a member"));
}

TEST_F(PeerProofTest, AHandshakeThatStopsIsClosedByTheDeadline) {
  use({"n1"});
  PeerLinksConfig hasty = proved(0, by_secret(kOldSecret));
  hasty.handshake_timeout = milliseconds(50);
  const auto a = start(0, hasty);
  for (const std::string& begin : {std::string(), std::string(1, kTlsBegin)}) {
    tcp::socket socket = stranger(0);
    asio::write(socket, asio::buffer(begin));
    EXPECT_TRUE(is_closed(socket)) << begin.size();
  }
}

TEST_F(PeerProofTest, AMemberInAnothersNameIsRefused) {
  use({"n1", "n2", "n3"});
  const tls::Authority authority("cluster");
  for (const bool with_secret : {true, false}) {
    const tls::SharedProof n1 = with_secret ? by_secret(kOldSecret) : by_certificate(authority, "n1");
    const tls::SharedProof n2 = with_secret ? n1 : by_certificate(authority, "n2");
    const auto a = start(0, proved(0, n1));
    tls::Stream liar = say_hello(0, *n2, "n2", "n3");
    EXPECT_TRUE(is_closed(liar.socket()));
    EXPECT_EQ(a->node.judged, 0);
    const tls::Stream honest = say_hello(0, *n2, "n2", "n2");
    EXPECT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
  }
}

TEST_F(PeerProofTest, MembersWithCertificatesMeet) {
  use({"n1", "n2"});
  const tls::Authority authority("cluster");
  const auto a = start(0, proved(0, by_certificate(authority, "n1")));
  const auto b = start(1, proved(1, by_certificate(authority, "n2")));
  EXPECT_TRUE(connect(*a, *b));
}

/// What the first byte of each connection to a port is. Hangs up after it.
class FirstBytes {
 public:
  FirstBytes(asio::io_context& context, std::uint16_t port)
      : acceptor_(context, tcp::endpoint(asio::ip::address_v4::loopback(), port)), socket_(context) {
    accept();
  }
  [[nodiscard]] const std::string& all() const { return all_; }

 private:
  void accept() {
    acceptor_.async_accept(socket_, [this](const boost::system::error_code& code) {
      if (!code) { read(); }
    });
  }
  void read() {
    socket_.async_read_some(asio::buffer(&byte_, 1), [this](const boost::system::error_code& code, std::size_t) {
      if (code == asio::error::operation_aborted) { return; }
      if (!code) { all_ += byte_; }
      socket_ = tcp::socket(acceptor_.get_executor());
      accept();
    });
  }

  tcp::acceptor acceptor_;
  tcp::socket socket_;
  char byte_ = 0;
  std::string all_;
};

TEST_F(PeerProofTest, AMemberThatRequiresProofSaysNothingInPlain) {
  use({"n1", "n2"});
  FirstBytes listener(context_, ports_[1]);
  const auto a = start(0, proved(0, by_secret(kOldSecret)));
  ASSERT_TRUE(until([&] { return listener.all().size() >= 4; }));
  EXPECT_EQ(listener.all(), std::string(listener.all().size(), kTlsBegin));
}

TEST_F(PeerProofTest, AMemberThatAcceptsPlainOnesTriesItsProofsFirst) {
  use({"n1", "n2"});
  FirstBytes listener(context_, ports_[1]);
  const auto a = start(0, proved(0, by_secret(kNewSecret + kOldSecret), ProofRule::accept));
  ASSERT_TRUE(until([&] { return listener.all().size() >= 6; }));
  std::string turns;
  for (const char byte : listener.all().substr(0, 6)) { turns += byte == kTlsBegin ? 't' : 'p'; }
  EXPECT_EQ(turns, "ttpttp");
}

TEST_F(PeerProofTest, APlainClusterIsSwitchedOverNodeByNode) {
  use({"n1", "n2"});
  const tls::SharedProof proof = by_secret(kOldSecret);
  auto a = start(0);
  auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  EXPECT_THAT(a->links.plain_peers(), IsEmpty()) << "it is as it should be";

  a->stop();
  a = start(0, proved(0, proof, ProofRule::accept));
  ASSERT_TRUE(connect(*a, *b));
  EXPECT_THAT(a->links.plain_peers(), ElementsAre("n2"));

  b->stop();
  b = start(1, proved(1, proof, ProofRule::accept));
  ASSERT_TRUE(connect(*a, *b));
  EXPECT_TRUE(until([&] { return a->links.plain_peers().empty() && b->links.plain_peers().empty(); }));

  for (auto [member, number] : {std::pair(&a, 0U), std::pair(&b, 1U)}) {
    (*member)->stop();
    *member = start(number, proved(number, proof));
    ASSERT_TRUE(connect(*a, *b));
  }
}

TEST_F(PeerProofTest, AMemberThatProvesItselfIsNoLongerSpokenToInPlain) {
  use({"n1", "n2"});
  const tls::SharedProof proof = by_secret(kOldSecret);
  const auto a = start(0, proved(0, proof, ProofRule::accept));
  const auto b = start(1);
  ASSERT_TRUE(connect(*a, *b));
  a->node.downs.clear();
  const tls::Stream call = say_hello(0, *proof, "n2", "n2");
  EXPECT_TRUE(until([&] { return !a->node.downs.empty(); })) << "it hangs up, to dial again with proof";
}

TEST_F(PeerProofTest, AMemberThatIsSpokenToInPlainIsAskedAgainForItsProof) {
  use({"n1", "n2"});
  const tls::SharedProof proof = by_secret(kOldSecret);
  PeerLinksConfig asks = proved(0, proof, ProofRule::accept);
  asks.plain_time = milliseconds(10);
  asks.connect_timeout = milliseconds(300);
  const auto a = start(0, asks);
  const auto b = start(1, proved(1, nullptr, ProofRule::accept));
  ASSERT_TRUE(connect(*a, *b));
  EXPECT_THAT(a->links.plain_peers(), ElementsAre("n2"));
  // As if the first handshake had failed for another reason: neither calls the other again by itself.
  b->links.set_proof(proof);
  EXPECT_TRUE(until([&] { return a->links.plain_peers().empty() && b->links.plain_peers().empty(); }));
  EXPECT_TRUE(connect(*a, *b));
}

TEST(HandshakeLimit, HoldsForThoseWhoFail) {
  const auto address = [](unsigned last) { return asio::ip::make_address_v4(0x0a000000U + last); };
  const HandshakeLimit::Time now = std::chrono::steady_clock::now();
  HandshakeLimit limit;
  for (std::size_t i = 0; i < 10 * HandshakeLimit::kFromOneMax; ++i) {
    ASSERT_TRUE(limit.begin(address(1), now)) << "a member's handshakes succeed";
    limit.succeeded(address(1));
  }
  for (std::size_t i = 0; i < HandshakeLimit::kFromOneMax; ++i) { EXPECT_TRUE(limit.begin(address(2), now)); }
  EXPECT_FALSE(limit.begin(address(2), now));
  for (unsigned i = HandshakeLimit::kFromOneMax; i < HandshakeLimit::kFromAllMax; ++i) {
    EXPECT_TRUE(limit.begin(address(100 + i), now)) << "others do not wait for it";
  }
  EXPECT_FALSE(limit.begin(address(3), now)) << "there are too many";
  EXPECT_TRUE(limit.begin(address(1), now)) << "but a member's address is known";
  EXPECT_TRUE(limit.begin(address(2), now + std::chrono::seconds(1)));
}

TEST(HandshakeLimit, KeepsAShareForEachAddressOfAMember) {
  const auto address = [](unsigned last) { return asio::ip::make_address_v4(0x0a000000U + last); };
  const auto as_v6 = [&](unsigned last) { return asio::ip::make_address_v6(asio::ip::v4_mapped, address(last)); };
  const HandshakeLimit::Time now = std::chrono::steady_clock::now();
  HandshakeLimit limit;
  limit.expect(address(1));
  limit.expect(as_v6(2));
  for (unsigned i = 0; i < HandshakeLimit::kFromAllMax; ++i) { ASSERT_TRUE(limit.begin(address(100 + i), now)); }
  EXPECT_FALSE(limit.begin(address(3), now));
  EXPECT_TRUE(limit.begin(as_v6(1), now)) << "a port for IPv6 and IPv4 sees it like this";
  EXPECT_TRUE(limit.begin(address(2), now));
  for (std::size_t i = 1; i < HandshakeLimit::kFromOneMax; ++i) { EXPECT_TRUE(limit.begin(address(1), now)); }
  EXPECT_FALSE(limit.begin(address(1), now)) << "that, too, is limited";
}

// As when all members have just restarted.
TEST_F(PeerProofTest, StrangersDoNotKeepOutAMemberThatHasProvedNothingYet) {
  use({"n1", "n2"});
  const tls::SharedProof proof = by_secret(kOldSecret);
  const auto a = start(0, proved(0, proof));
  std::vector<tcp::socket> strangers;
  for (unsigned i = 0; i <= HandshakeLimit::kFromAllMax; ++i) {
    strangers.push_back(stranger(0, elsewhere(i)));
    asio::write(strangers.back(), asio::buffer(&kTlsBegin, 1));  // they do not go on
  }
  EXPECT_TRUE(is_closed(strangers.back())) << "they are too many";
  const tls::Stream call = say_hello(0, *proof, "n2", "n2");
  EXPECT_TRUE(until([&] { return a->node.ups == std::vector<std::string>{"n2"}; }));
}

TEST_F(PeerProofTest, ThoseWhoFailAgainAndAgainAreHungUpOnBeforeTheirHandshake) {
  use({"n1", "n2"});
  const auto strict = proved(0, by_secret(kOldSecret));
  const auto a = start(0, strict);
  const tls::SharedProof wrong = by_secret(kNewSecret);
  const auto refusal = [&] {
    tls::Stream stream(stranger(0));
    wrong->encrypt_as_caller(stream, "n2", "n1", 0);
    std::optional<tls::Stream::Code> said;
    stream.async_handshake([&said](tls::Stream::Code code) { said = code; });
    EXPECT_TRUE(until([&said] { return said.has_value(); }));
    return *said;
  };
  EXPECT_TRUE(tls::is_alert(refusal())) << "it says why";
  EXPECT_TRUE(until([&] { return !tls::is_alert(refusal()); }));
  EXPECT_GT(strict.limit_log->count(Limit::peer_authentication), 0U);
}

TEST_F(PeerProofTest, TheSecretIsExchangedNodeByNode) {
  use({"n1", "n2", "n3"});
  std::vector<std::unique_ptr<Member>> members;
  for (std::size_t i = 0; i < 3; ++i) { members.push_back(start(i, proved(i, by_secret(kOldSecret)))); }
  for (const std::string& lines : {kNewSecret + kOldSecret, kNewSecret}) {
    for (std::size_t i = 0; i < 3; ++i) {
      members[i]->stop();
      members[i] = start(i, proved(i, by_secret(lines)));
      for (std::size_t other = 0; other < 3; ++other) {
        if (other != i) { ASSERT_TRUE(connect(*members[i], *members[other])) << names_[i] << ' ' << names_[other]; }
      }
    }
  }
}

TEST_F(PeerProofTest, FilesThatWereReadAgainLeaveConnectionsAlone) {
  use({"n1", "n2"});
  const auto a = start(0, proved(0, by_secret(kOldSecret)));
  auto b = start(1, proved(1, by_secret(kOldSecret)));
  ASSERT_TRUE(connect(*a, *b));
  a->links.set_proof(by_secret(kNewSecret));
  ASSERT_TRUE(connect(*a, *b));
  EXPECT_THAT(a->node.downs, IsEmpty());

  b->stop();
  b = start(1, proved(1, by_secret(kNewSecret)));
  EXPECT_TRUE(connect(*a, *b)) << "and hold for those that come";
}

}  // namespace
}  // namespace weir::broker
