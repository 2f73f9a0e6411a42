// Members prove to each other who they are, and whoever cannot is refused with a reason (FAULTS 89, 108).
#include "tls/member_proof.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <array>
#include <filesystem>

#include "tests/tls/two_ends.hpp"
#include "tls/authority.hpp"
#include "tls/member_secret.hpp"
#include "tls/tls_error.hpp"

namespace weir::tls {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

const std::string kOldSecret = "old0old0old0old0old0old0old0old0old0old0old0";
const std::string kNewSecret = "new1new1new1new1new1new1new1new1new1new1new1";

/// Who calls whom, and who is really there.
struct Meeting {
  std::string caller = "n1";
  std::string called = "n2";
  std::string callee = "n2";
  std::size_t which = 0;
};

/// What each side has against the other; empty: nothing.
struct Verdicts {
  std::string caller;
  std::string callee;
};

std::string verdict(const MemberProof& proof, const Stream& stream, const Stream::Code& code,
                    const std::string& other) {
  if (code) { return is_refusal(code) ? proof.why_refused(stream, code) : code.message(); }
  const auto proved = proof.proves(stream, other);
  return proved ? "" : proved.error();
}

class MemberProofs : public TwoEnds {
 protected:
  SharedProof read(const MemberFiles& files) {
    auto proof = read_member_proof(files);
    EXPECT_TRUE(proof) << proof.error();
    return *proof;
  }
  SharedProof by_secret(const std::string& lines) { return read({.secret = file("secret", lines)}); }
  SharedProof by_certificate(const Authority& signer, const std::vector<std::string>& names,
                             const Validity& validity = {}) {
    const KeyPair pair = signer.issue(names, validity);
    return read({.certificate = file("cert.pem", pair.certificate),
                 .key = file("key.pem", pair.key),
                 .authority = file("ca.pem", authority_.certificate())});
  }

  /// Both sides shake hands on what encrypts their ends.
  std::pair<Stream::Code, Stream::Code> shake_hands() {
    std::pair<Stream::Code, Stream::Code> said{boost::asio::error::would_block, boost::asio::error::would_block};
    client_.async_handshake([&](Stream::Code code) { said.first = code; });
    server_.async_handshake([&](Stream::Code code) { said.second = code; });
    run();
    return said;
  }
  Verdicts meet(const MemberProof& caller, const MemberProof& callee, const Meeting& meeting = {}) {
    connect();
    caller.encrypt_as_caller(client_, meeting.caller, meeting.called, meeting.which);
    callee.encrypt_as_callee(server_, meeting.callee);
    const auto [caller_says, callee_says] = shake_hands();
    return {.caller = verdict(caller, client_, caller_says, meeting.called),
            .callee = verdict(callee, server_, callee_says, meeting.caller)};
  }

  const Authority authority_{"cluster"};
};

/// What anybody can show with any TLS library.
struct Forged {
  std::string identity;
  MemberSecret::Key key{};
};

int show_forged(SSL* session, const EVP_MD* /*digest*/, const unsigned char** identity, std::size_t* size,
                SSL_SESSION** key) {
  constexpr std::array<unsigned char, 2> kAes128GcmSha256{0x13, 0x01};
  const auto* forged = static_cast<const Forged*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(session)));
  *identity = reinterpret_cast<const unsigned char*>(forged->identity.data());
  *size = forged->identity.size();
  *key = SSL_SESSION_new();
  SSL_SESSION_set1_master_key(*key, forged->key.data(), forged->key.size());
  SSL_SESSION_set_cipher(*key, SSL_CIPHER_find(session, kAes128GcmSha256.data()));
  SSL_SESSION_set_protocol_version(*key, TLS1_3_VERSION);
  return 1;
}

class SharedSecrets : public MemberProofs {
 protected:
  /// What `callee` says to a caller that shows `forged`; empty: it takes it for n2.
  std::string judge(const MemberProof& callee, Forged forged) {
    connect();
    const SharedContext context = bare_context();
    SSL_CTX_set_ciphersuites(context->native(), "TLS_AES_128_GCM_SHA256");
    SSL_CTX_set_app_data(context->native(), &forged);
    SSL_CTX_set_psk_use_session_callback(context->native(), show_forged);
    client_.encrypt_as_unnamed_client(*context);
    callee.encrypt_as_callee(server_, "n1");
    return verdict(callee, server_, shake_hands().second, "n2");
  }
};

TEST_F(SharedSecrets, MembersWithTheSameSecretKnowEachOther) {
  const auto [caller, callee] = meet(*by_secret(kOldSecret), *by_secret(kOldSecret));
  EXPECT_THAT(caller, IsEmpty());
  EXPECT_THAT(callee, IsEmpty());
  EXPECT_STREQ(SSL_get_version(client_.session()), "TLSv1.3");
}

TEST_F(SharedSecrets, AnotherSecretIsNamedAsTheReason) {
  const auto [caller, callee] = meet(*by_secret(kOldSecret), *by_secret(kNewSecret));
  EXPECT_EQ(caller, "it has another secret, or is not n2");
  EXPECT_EQ(callee, "n1 has another secret");
}

TEST_F(SharedSecrets, NobodyAnswersInAnothersPlace) {
  const SharedProof proof = by_secret(kOldSecret);
  EXPECT_EQ(meet(*proof, *proof, {.callee = "n3"}).callee, "n1 calls n2, and this is n3");
  EXPECT_EQ(meet(*proof, *proof, {.callee = "n1"}).callee, "n1 calls n2, and this is n1") << "its own call, sent back";
}

TEST_F(SharedSecrets, AMemberSpeaksOnlyInItsOwnName) {
  const SharedProof proof = by_secret(kOldSecret);
  EXPECT_THAT(meet(*proof, *proof).callee, IsEmpty());
  EXPECT_EQ(proof->proves(server_, "n3").error(), "it has proved to be n1, not n3");
}

TEST_F(SharedSecrets, EachDirectionHasItsOwnKey) {
  const MemberSecret secret = read_member_secrets(file("secret", kOldSecret))->front();
  const SharedProof callee = by_secret(kOldSecret);
  const std::string identity = "weir1/n2/n1/" + secret.id();
  EXPECT_EQ(judge(*callee, {identity, secret.key("n2", "n1")}), "");
  EXPECT_EQ(judge(*callee, {identity, secret.key("n1", "n2")}), "it says that it is n2, and does not know the secret");
}

TEST_F(SharedSecrets, WhatACallerShowsIsReadWithCare) {
  const std::string id = read_member_secrets(file("secret", kOldSecret))->front().id();
  const SharedProof callee = by_secret(kOldSecret);
  for (const std::string& identity :
       {std::string("x"), std::string("\0\xff\n\r", 4), std::string(1000, 'n'), std::string("weir1/"), "weir1/n2/" + id,
        "weir1//n1/" + id, "weir1/N2/n1/" + id, "weir1/n2\n/n1/" + id, "weir1/n2/n1/n1/" + id, "weir2/n2/n1/" + id,
        "weir1/" + std::string(33, 'n') + "/n1/" + id}) {
    EXPECT_EQ(judge(*callee, {.identity = identity}), "what it shows is no proof of a member")
        << testing::PrintToString(identity);
  }
  EXPECT_EQ(judge(*callee, {.identity = "weir1/n2/n1/"}), "n2 has another secret");
}

TEST_F(SharedSecrets, ACallerWithoutASecretIsRefused) {
  const SharedProof callee = by_secret(kOldSecret);
  client_.encrypt_as_unnamed_client(*bare_context());
  callee->encrypt_as_callee(server_, "n2");
  EXPECT_EQ(verdict(*callee, server_, shake_hands().second, "n1"), "it shows no proof that it is a member");
}

TEST_F(SharedSecrets, ACertificateDoesNotReplaceTheSecret) {
  const KeyPair pair = authority_.issue({"n2"});
  const SharedProof caller = by_secret(kOldSecret);
  caller->encrypt_as_caller(client_, "n1", "n2", 0);
  server_.encrypt_as_server(**server_context(file("cert.pem", pair.certificate), file("key.pem", pair.key)));
  EXPECT_THAT(verdict(*caller, client_, shake_hands().first, "n2"), HasSubstr("certificate refused"));
}

TEST_F(SharedSecrets, TwoAreValidWhileOneReplacesTheOther) {
  const SharedProof before = by_secret(kOldSecret);
  const SharedProof both = by_secret(kNewSecret + "\n" + kOldSecret + "\n");
  const SharedProof after = by_secret(kNewSecret);
  EXPECT_EQ(before->count(), 1U);
  ASSERT_EQ(both->count(), 2U);
  EXPECT_THAT(meet(*before, *both).callee, IsEmpty());
  EXPECT_THAT(meet(*after, *both).callee, IsEmpty());
  EXPECT_EQ(meet(*both, *before).callee, "n1 has another secret");
  EXPECT_THAT(meet(*both, *before, {.which = 1}).callee, IsEmpty());
}

TEST_F(SharedSecrets, OtherReleasesDeriveTheSameKeys) {
  std::string bytes;
  for (char byte = 0; byte < 32; ++byte) { bytes += byte; }
  const MemberSecret secret(bytes);
  EXPECT_EQ(secret.id(), "e8d034f9a5bf1fd0");
  const MemberSecret::Key expected{0x00, 0x34, 0x5d, 0xab, 0x00, 0x38, 0x0b, 0x7f, 0x19, 0x5f, 0xc2,
                                   0x62, 0x91, 0x99, 0x3a, 0x2e, 0x6a, 0x18, 0x13, 0x69, 0xf9, 0xb7,
                                   0x5e, 0x93, 0xbb, 0x68, 0x8a, 0x9f, 0x1a, 0xb4, 0x7d, 0x89};
  EXPECT_EQ(secret.key("n1", "n2"), expected);
}

TEST_F(SharedSecrets, FilesAreReadAsPeopleWriteThem) {
  const std::string base64 = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
  const std::string hex = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
  const std::vector<std::string> spellings{
      base64,
      base64.substr(0, 43),
      hex,
      "\xef\xbb\xbf# ours\r\n\r\n " + base64 + " \r\n",
      "000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F # since May\n",
  };
  for (const std::string& text : spellings) {
    const auto secrets = read_member_secrets(file("secret", text));
    ASSERT_TRUE(secrets) << secrets.error();
    ASSERT_EQ(secrets->size(), 1U) << text;
    EXPECT_EQ(secrets->front().id(), "e8d034f9a5bf1fd0") << text;
  }
}

TEST_F(SharedSecrets, ABadFileIsRefusedAndNotRepeated) {
  const std::string good = kOldSecret + "\n" + kNewSecret + "\n";
  const auto why = [this](const std::string& text) { return read_member_secrets(file("secret", text)).error().text; };
  EXPECT_THAT(why("abcdabcdabcd"), AllOf(HasSubstr("line 1 holds 6 bytes"), Not(HasSubstr("abcd"))));
  EXPECT_THAT(why(kOldSecret + "\nnot a secret!"), AllOf(HasSubstr("line 2 is neither"), Not(HasSubstr("not a"))));
  EXPECT_THAT(why(std::string(63, 'a')), HasSubstr("line 1 is neither")) << "a digit is missing";
  EXPECT_THAT(why('"' + kOldSecret + '"'), HasSubstr("line 1: it has quotes around it"));
  EXPECT_THAT(why(good + kOldSecret), HasSubstr("line 3 is one secret too many"));
  EXPECT_THAT(why("# none\n"), HasSubstr("holds no secret; make one with: weir secret create FILE"));
  EXPECT_THAT(why(std::string(5000, 'a')), HasSubstr("too large"));
  EXPECT_THAT(read_member_secrets(folder_).error().text, HasSubstr("is a folder"));
  EXPECT_THAT(read_member_secrets(folder_ / "none").error().text, HasSubstr("No such file"));
}

class Certificates : public MemberProofs {};

TEST_F(Certificates, MembersOfOneAuthorityKnowEachOther) {
  const SharedProof n1 = by_certificate(authority_, {"n1"});
  for (const std::vector<std::string>& names :
       {std::vector<std::string>{"n2", "localhost"}, std::vector<std::string>{"127.0.0.1", "n2"}}) {
    const auto [caller, callee] = meet(*n1, *by_certificate(authority_, names));
    EXPECT_THAT(caller, IsEmpty());
    EXPECT_THAT(callee, IsEmpty());
  }
}

TEST_F(Certificates, AnotherMembersCertificateIsRefused) {
  const SharedProof n1 = by_certificate(authority_, {"n1"});
  const SharedProof n3 = by_certificate(authority_, {"n3", "n2"});
  EXPECT_EQ(meet(*n1, *n3).caller, "the certificate names n3, not n2");
  EXPECT_EQ(meet(*n3, *n1, {.caller = "n2", .called = "n1"}).callee, "the certificate names n3, not n2");
}

TEST_F(Certificates, OneThatHasRunOutIsRefusedAndBothSidesSayWhy) {
  const SharedProof n1 = by_certificate(authority_, {"n1"});
  const Validity over{.begins_in = std::chrono::hours(-48), .ends_in = std::chrono::hours(-24)};
  const SharedProof old = by_certificate(authority_, {"n2"}, over);
  const auto [caller, callee] = meet(*n1, *old);
  EXPECT_THAT(caller, HasSubstr("certificate has expired"));
  EXPECT_EQ(callee, "refused by the other side: certificate expired");

  EXPECT_THAT(meet(*old, *n1, {.caller = "n2", .called = "n1"}).callee, HasSubstr("certificate has expired"));
  // In TLS 1.3 a caller hears only afterwards that its certificate is refused.
  char byte = 0;
  Stream::Code end;
  client_.async_read_some(boost::asio::buffer(&byte, 1), [&](Stream::Code code, std::size_t) { end = code; });
  run();
  EXPECT_EQ(end.message(), "refused by the other side: certificate expired");
}

TEST_F(Certificates, OneOfAnotherAuthorityIsRefused) {
  const SharedProof n1 = by_certificate(authority_, {"n1"});
  const SharedProof foreign = by_certificate(Authority("stranger"), {"n2"});
  EXPECT_THAT(meet(*n1, *foreign).caller, HasSubstr("certificate refused"));
  EXPECT_THAT(meet(*foreign, *n1, {.caller = "n2", .called = "n1"}).callee, HasSubstr("certificate refused"));
}

TEST_F(Certificates, ACallerWithoutOneIsRefused) {
  const SharedProof n1 = by_certificate(authority_, {"n1"});
  client_.encrypt_as_unnamed_client(*bare_context());
  n1->encrypt_as_callee(server_, "n1");
  EXPECT_EQ(verdict(*n1, server_, shake_hands().second, "n2"), "peer did not return a certificate");
}

TEST_F(Certificates, FilesThatDoNotBelongTogetherAreRefusedAtTheStart) {
  const KeyPair pair = authority_.issue({"n2"});
  MemberFiles files{.certificate = file("cert.pem", pair.certificate),
                    .key = file("key.pem", pair.key),
                    .authority = file("ca.pem", authority_.certificate()),
                    .node = "n1"};
  EXPECT_THAT(read(files)->report().defect, HasSubstr("cert.pem names n2, not n1, the name of this node"));
  files.node = "n2";
  EXPECT_THAT(read(files)->report().defect, IsEmpty());
  files.secret = file("secret", kOldSecret);
  EXPECT_THAT(read_member_proof(files).error().text, HasSubstr("name the files of one of them"));
  files.secret.clear();
  files.authority.clear();
  EXPECT_THAT(read_member_proof(files).error().text, HasSubstr("members need three files"));
}

TEST_F(MemberProofs, WithoutFilesThereIsNone) {
  const auto none = read_member_proof({});
  ASSERT_TRUE(none);
  EXPECT_EQ(*none, nullptr);
}

TEST_F(MemberProofs, AFileThatEverybodyMayReadIsRemarkedOn) {
  using std::filesystem::perms;
  const MemberFiles files{.secret = file("secret", kOldSecret)};
  std::filesystem::permissions(files.secret, perms::owner_read | perms::others_read);
  EXPECT_THAT(remark_on(files), HasSubstr("chmod 600 " + files.secret));
  std::filesystem::permissions(files.secret, perms::owner_read | perms::owner_write);
  EXPECT_THAT(remark_on(files), IsEmpty());
}

}  // namespace
}  // namespace weir::tls
