// TOKEN entries: what creates and removes a token, and that the last admin stays (docs/design/state.md#tokens).
#include "broker/core/state/tables/tokens.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <set>

#include "broker/core/state/apply/expired_tokens.hpp"
#include "tests/support/core/node_fixture.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker::test {
namespace {

using testing::HasSubstr;
using testing::SizeIs;

wire::TokenChange removal(const std::string& name) {
  return {.name = name, .action = wire::TokenAction::remove};
}

wire::TokenChange until(wire::TokenChange change, std::uint64_t expires_ms) {
  change.expires_ms = expires_ms;
  return change;
}

wire::TokenChange as_first(wire::TokenChange change) {
  change.action = wire::TokenAction::create_first;
  return change;
}

class TokensTest : public testing::Test {
 protected:
  std::string change(const wire::TokenChange& change, std::uint64_t time_ms = 1'000) {
    return text_of(log.change(change, time_ms).outcomes.at(0));
  }
  std::string detail(const wire::TokenChange& change) {
    return std::get<wire::Refused>(log.change(change).outcomes.at(0)).detail;
  }
  [[nodiscard]] const TokenTable& table() const { return *log.state.tokens().table(); }
  [[nodiscard]] std::uint64_t digest() const { return log.state.tokens().digest(); }
  Applying log;
};

TEST_F(TokensTest, TheFirstIsAnAdminThatNeverExpires) {
  EXPECT_EQ(change(new_reader("reader")), "conflict(0)");
  EXPECT_EQ(change(until(new_admin("admin"), 9'000)), "conflict(0)");
  EXPECT_EQ(change(as_first(new_reader("reader"))), "conflict(0)");
  EXPECT_THAT(detail(new_reader("reader")), HasSubstr("'reader' is not"));
  EXPECT_TRUE(log.state.tokens().empty());
  EXPECT_EQ(change(new_admin("admin")), "created");
  EXPECT_EQ(change(until(new_reader("reader"), 9'000), 2'000), "created");
  const Token reader{.digest = new_reader("reader").digest,
                     .grants = new_reader("reader").grants,
                     .created_ms = 2'000,
                     .expires_ms = 9'000};
  ASSERT_THAT(table(), SizeIs(2));
  EXPECT_EQ(table().at("reader"), reader);
}

TEST_F(TokensTest, CreateFirstWorksOnce) {
  EXPECT_EQ(change(as_first(new_admin("admin"))), "created");
  EXPECT_EQ(change(as_first(new_admin("other"))), "conflict(0)");
  EXPECT_THAT(detail(as_first(new_admin("other"))), HasSubstr("credentials are needed"));
  EXPECT_THAT(table(), SizeIs(1));
}

TEST_F(TokensTest, ARepeatChangesNothingAndANameIsTakenOnce) {
  change(new_admin("admin"));
  const auto reader = until(new_reader("reader"), 9'000);
  EXPECT_EQ(change(reader), "created");
  const TokenTable before = table();
  EXPECT_EQ(change(reader, 2'000), "unchanged") << "a retry does not fail because its first try succeeded";
  EXPECT_EQ(change(until(reader, 9'001)), "unchanged") << "the client said 'in eight seconds' again";
  auto other_secret = reader;
  ++other_secret.digest[0];
  EXPECT_EQ(change(other_secret), "conflict(0)");
  auto other_rights = reader;
  other_rights.grants = new_admin("reader").grants;
  EXPECT_EQ(change(other_rights), "conflict(0)");
  EXPECT_EQ(table(), before);
}

TEST_F(TokensTest, AreReplacedByTheirDigestUnlessNoAdminWouldBeLeft) {
  const auto replacing = [](wire::TokenChange token) {
    token.action = wire::TokenAction::replace;
    return token;
  };
  log.apply(level_entry(wire::Level::declarations));
  change(new_admin("admin"));
  EXPECT_EQ(change(replacing(new_reader("reader"))), "no_token(0)") << "a removed token does not come back";
  change(until(new_reader("reader"), 9'000));
  const std::uint64_t before = digest();
  auto other_secret = replacing(new_reader("reader"));
  ++other_secret.digest[0];
  EXPECT_EQ(change(other_secret), "no_token(0)");
  EXPECT_EQ(change(replacing(until(new_admin("admin"), 9'000))), "conflict(0)");
  EXPECT_EQ(digest(), before);

  auto promoted = replacing(new_reader("reader"));
  promoted.grants = new_admin("admin").grants;
  EXPECT_EQ(change(promoted, 2'000), "changed");
  EXPECT_EQ(table().at("reader"), Token::of(promoted, 1'000));
  EXPECT_THAT(log.state.tokens().expiries(), SizeIs(0));
  EXPECT_EQ(change(replacing(until(new_admin("admin"), 9'000))), "changed");
  EXPECT_EQ(change(removal("reader")), "conflict(0)");
}

TEST_F(TokensTest, TheLastAdminThatNeverExpiresStays) {
  EXPECT_EQ(change(removal("admin")), "no_token(0)");
  change(new_admin("admin"));
  change(until(new_admin("guest"), 9'000));
  change(new_reader("reader"));
  EXPECT_EQ(change(removal("admin")), "conflict(0)");
  EXPECT_THAT(detail(removal("admin")), HasSubstr("'admin' is the last admin"));
  EXPECT_EQ(change(new_admin("second")), "created");
  EXPECT_EQ(change(removal("admin")), "removed");
  EXPECT_EQ(change(removal("admin")), "no_token(0)");
  EXPECT_EQ(change(removal("second")), "conflict(0)");
  EXPECT_EQ(change(removal("guest")), "removed");
  EXPECT_EQ(change(removal("reader")), "removed");
  EXPECT_THAT(table(), SizeIs(1));
}

TEST(Tokens, AreBounded) {
  Tokens tokens;
  for (std::size_t i = 0; i < wire::kTokensMax; ++i) {
    ASSERT_EQ(text_of(tokens.change(new_admin("a" + std::to_string(i)), 1)), "created") << i;
  }
  EXPECT_EQ(text_of(tokens.change(new_admin("one-more"), 1)), "quota(0)");
  EXPECT_EQ(text_of(tokens.change(new_admin("a7"), 1)), "unchanged");
  EXPECT_EQ(text_of(tokens.change(removal("a7"), 1)), "removed");
  EXPECT_EQ(text_of(tokens.change(new_admin("one-more"), 1)), "created");
}

TEST(Tokens, ThoseThatExpiredLongestAgoMakeRoomFromLevel5On) {
  Tokens tokens;
  tokens.change(new_admin("admin"), 1);
  for (std::size_t i = 1; i < wire::kTokensMax; ++i) {
    tokens.change(until(new_reader("u" + std::to_string(i)), 100 + i), 1);
  }
  const auto create = [&tokens](std::uint64_t time_ms, wire::Level level) {
    return text_of(change_making_room(tokens, new_reader("at" + std::to_string(time_ms)), time_ms, level));
  };
  EXPECT_EQ(create(99'000, wire::Level::deliveries), "quota(0)");
  EXPECT_EQ(create(100, wire::Level::packs), "quota(0)");
  EXPECT_EQ(text_of(change_making_room(tokens, new_reader("early"), 99'000, wire::kLevelKnown, 98'900)), "quota(0)")
      << "log time may be that far ahead";
  EXPECT_EQ(create(101, wire::Level::packs), "created");
  EXPECT_FALSE(tokens.table()->contains("u1"));
  EXPECT_TRUE(tokens.table()->contains("u2"));
  EXPECT_EQ(create(99'000, wire::Level::packs), "created");
  EXPECT_FALSE(tokens.table()->contains("u1001"));
  EXPECT_TRUE(tokens.table()->contains("u1002"));
  EXPECT_TRUE(tokens.table()->contains("admin"));
}

TEST_F(TokensTest, ATableThatWasHandedOutNeverChanges) {
  change(new_admin("admin"));
  const auto before = log.state.tokens().table();
  change(new_reader("reader"));
  EXPECT_THAT(*before, SizeIs(1));
  EXPECT_THAT(table(), SizeIs(2));
}

TEST_F(TokensTest, AreInTheDigest) {
  std::set<std::uint64_t> seen{digest()};
  const auto is_new = [&] { return seen.insert(digest()).second; };
  change(new_admin("admin"));
  EXPECT_TRUE(is_new());
  change(new_reader("reader"));
  EXPECT_TRUE(is_new());
  change(new_reader("reader"));
  EXPECT_FALSE(is_new());
  change(removal("reader"));
  change(until(new_reader("reader"), 9'000));
  EXPECT_TRUE(is_new()) << "the expiry counts";
}

TEST_F(TokensTest, Fault044ComeBackFromTheSavedStateOrNotAtAll) {
  change(new_admin("admin"));
  change(until(new_reader("reader"), 9'000), 2'000);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(*restored.tokens().table(), table());
  EXPECT_EQ(restored.tokens().digest(), digest());
  EXPECT_EQ(restored.save(), log.state.save());
  ImageWriter image;
  log.state.tokens().save(image);
  const std::string whole(image.content());
  for (std::size_t size = 0; size <= whole.size(); ++size) {
    ImageWriter cut;
    cut.text(std::string_view(whole).substr(0, size));
    const std::string bytes = cut.finish(kStateMagic);
    auto reader = ImageReader::open(bytes, kStateMagic);
    ASSERT_TRUE(reader);
    Tokens tokens;
    EXPECT_EQ(tokens.restore(*reader) && reader->whole(), size == whole.size()) << size;
  }
}

TEST_F(TokensTest, RatesAreSavedAndDigestedOnlyWhereThereAreSome) {
  change(new_admin("admin"));
  auto device = new_reader("device");
  device.in_url = true;
  change(device);
  const std::uint64_t plain_digest = digest();
  const std::size_t plain_bytes = log.state.tokens().saved_bytes();
  change(removal("device"));
  device.rate = {.events_per_s = 20, .bytes_per_s = 1024};
  EXPECT_EQ(change(device), "created");
  EXPECT_NE(digest(), plain_digest);
  EXPECT_EQ(log.state.tokens().saved_bytes(), plain_bytes + 16);
  LocalState restored;
  ASSERT_TRUE(restored.restore(log.state.save()));
  EXPECT_EQ(restored.tokens().table()->at("device").rate, device.rate);
  EXPECT_EQ(restored.tokens().digest(), digest());
}

// Backups of the first release have such digests.
TEST_F(TokensTest, Fault040UntilThereIsOneTheDigestIsAsBefore) {
  log.apply(noop_entry(1));
  std::string hashed;
  // The digest before, index, term, command, checksum, outcomes, last position, topics, log time, first index.
  for (const auto number : std::to_array<std::uint64_t>({0, 1, 1, 1, 0, 0, 0, 0, 0, 2})) {
    little_endian::append(hashed, number);
  }
  const std::array<std::string_view, 1> parts{hashed};
  EXPECT_EQ(log.digest.value(), xxh3(parts));
}

TEST(NodeTokens, AreToldOfAfterEachChangeAndAfterAStart) {
  NodeFixture alone({"n1"});
  alone.adapt = [](NodeConfig& config) { config.checkpoints.applied_bytes = 1; };
  alone.restart();
  alone.join();
  alone.lead();
  ASSERT_THAT(alone.tokens, SizeIs(1));
  EXPECT_THAT(*alone.tokens[0], SizeIs(0));
  const auto settle = [&alone] {
    alone.settle();
    while (!alone.disk.saves.empty()) { alone.disk.finish_save(); }
  };
  alone.write(new_admin("admin"));
  settle();
  const raft::Index created{alone.disk.log.size()};
  ASSERT_THAT(alone.tokens, SizeIs(2));
  EXPECT_TRUE(alone.tokens[1]->contains("admin"));
  const auto repeat = alone.write(new_admin("admin"));
  settle();
  EXPECT_EQ(alone.outcomes[repeat], "unchanged");
  EXPECT_THAT(alone.tokens, SizeIs(2)) << "nothing has changed";
  ASSERT_GE(alone.disk.kept.back().index, created);

  alone.restart();
  alone.join();
  ASSERT_THAT(alone.tokens, SizeIs(3));
  EXPECT_EQ(*alone.tokens[2], *alone.tokens[1]) << "from the checkpoint";
}

}  // namespace
}  // namespace weir::broker::test
