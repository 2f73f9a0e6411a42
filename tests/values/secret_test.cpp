#include "values/secret.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace weir::values {
namespace {

// FIPS 180-2, appendix B.1, and the digest of nothing.
TEST(Secret, DigestsAreSha256) {
  EXPECT_EQ(to_text(sha256("abc")), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  EXPECT_EQ(to_text(sha256("")), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
}

TEST(Secret, IsNotShownAsTheNameOfAFile) {
  for (const std::string& secret :
       {token_text("admin", random_secret().value()), to_text(sha256("")), std::string("minioadmin"),
        std::string("/Jalr/K7MDENG/bPxRfiCY"), std::string("correct.horse.battery.staple.again"),
        std::string("-----BEGIN PRIVATE KEY-----\nMIG/Ag\n"), std::string(5000, 'A')}) {
    EXPECT_EQ(shown_file_name(secret), "<hidden: may be a secret>");
  }
  for (const std::string name : {"", "key", "admin.token", "/none/such/token", "/proc/My Key.PEM"}) {
    EXPECT_EQ(shown_file_name(name), name);
  }
}

TEST(Secret, RandomOnesDifferAndFitIntoAToken) {
  std::set<std::string> seen;
  for (int i = 0; i < 100; ++i) {
    const auto secret = random_secret();
    ASSERT_TRUE(secret) << secret.error();
    EXPECT_EQ(secret->size(), 43U) << *secret;
    EXPECT_EQ(token_name(token_text("ops", *secret)), "ops") << *secret;
    EXPECT_TRUE(seen.insert(*secret).second) << *secret;
  }
}

TEST(Secret, OnesThatDifferAnywhereAreNotTheSame) {
  const std::string secret(40, 'x');
  EXPECT_TRUE(is_same_secret(secret, secret));
  EXPECT_FALSE(is_same_secret(secret, secret.substr(1)));
  EXPECT_TRUE(is_same_secret("", ""));
  for (std::size_t i = 0; i < secret.size(); ++i) {
    std::string other = secret;
    other[i] = 'y';
    EXPECT_FALSE(is_same_secret(secret, other)) << i;
  }
  EXPECT_TRUE(is_same_secret(sha256("a"), sha256("a")));
  EXPECT_FALSE(is_same_secret(sha256("a"), sha256("b")));
}

TEST(Token, HasItsNameInTheMiddle) {
  const std::string secret = std::string(30, 'x') + "_y";
  EXPECT_EQ(token_text("ci-1", secret), "weir_ci-1_" + secret);
  EXPECT_EQ(token_name("weir_ci-1_" + secret), "ci-1") << "the secret may have a '_', too";
  for (const std::string& wrong :
       {std::string{}, "weir_" + secret, "weir__" + secret, "ci-1_" + secret, "WEIR_ci-1_" + secret,
        "weir_CI_" + secret, "weir_ci-1_" + secret.substr(1), "weir_ci-1_" + secret + ";", "weir_ci-1_ " + secret,
        "weir_" + std::string(33, 'n') + "_" + secret}) {
    EXPECT_FALSE(token_name(wrong)) << wrong;
  }
}

TEST(Credential, IsToldFromANameAndHiddenInAText) {
  const std::string secret = "Ab3-" + std::string(39, 'x');
  const std::string jwt = "eyJhbGciOiJIUzI1NiJ9.e30." + secret;
  for (const std::string& given :
       {"weir_ops_" + secret, "weir_ops_" + std::string(32, 'f'), jwt, "jwt:" + jwt, "Bearer " + jwt + "\n"}) {
    EXPECT_TRUE(is_credential(given)) << given;
  }
  for (const char* const name :
       {"", "ops", "eyal.cohen@example.com", "weir_ops_", "weir_shop_orders/europe/germany/berlin/customers"}) {
    EXPECT_FALSE(is_credential(name)) << name;
    EXPECT_EQ(without_credentials(name), name);
  }
  EXPECT_EQ(without_credentials("PUT /v1/groups/weir_ops_" + secret + "%2B?subject=jwt%3A" + jwt + "&a=b"),
            "PUT /v1/groups/weir_ops_<hidden>?subject=jwt%3A<hidden>&a=b");
}

}  // namespace
}  // namespace weir::values
