// Who may do what, decided without a socket (docs/api/access.md#rights).
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "broker/core/names/topic.hpp"
#include "broker/http/message/bearer.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/access/authorize.hpp"
#include "broker/service/access/right_template.hpp"
#include "broker/service/access/rights.hpp"
#include "broker/service/access/visible_topics.hpp"
#include "broker/service/access/visitor.hpp"
#include "tests/broker/tokens.hpp"
#include "values/base64.hpp"

namespace weir::broker::http {
namespace {

using wire::Verb;

TEST(Rights, CoverTopicsPatternsAndGroups) {
  const auto grants =
      grants_of({"pub:sensors/**", "sub:orders/*", "sub:a/*/c", "topic:orders/new", "group:billing", "group:ci-*"});
  const auto allowed = [&grants](Verb verb, std::string_view what) { return allows(grants, verb, what); };
  EXPECT_TRUE(allowed(Verb::publish, "sensors/kitchen/temp"));
  EXPECT_FALSE(allowed(Verb::publish, "sensors")) << "** is one level or more";
  EXPECT_FALSE(allowed(Verb::publish, "sensors2/a"));
  EXPECT_FALSE(allowed(Verb::subscribe, "sensors/kitchen")) << "another verb";
  EXPECT_TRUE(allowed(Verb::subscribe, "orders/new"));
  EXPECT_TRUE(allowed(Verb::subscribe, "orders/+"));
  EXPECT_FALSE(allowed(Verb::subscribe, "orders/**")) << "more than is granted";
  EXPECT_FALSE(allowed(Verb::subscribe, "**"));
  EXPECT_TRUE(allowed(Verb::subscribe, "a/b/c"));
  EXPECT_FALSE(allowed(Verb::subscribe, "a/b/d"));
  EXPECT_TRUE(allowed(Verb::topic, "orders/new"));
  EXPECT_FALSE(allowed(Verb::topic, "orders/newer"));
  EXPECT_TRUE(allowed(Verb::group, "billing"));
  EXPECT_FALSE(allowed(Verb::group, "billing2"));
  EXPECT_TRUE(allowed(Verb::group, "ci-7"));
  EXPECT_FALSE(allowed(Verb::metrics, {}));
  EXPECT_FALSE(allowed(Verb::admin, {}));
}

TEST(Rights, AnAdminMayDoEverythingAndSoMayAnybodyWithoutTokens) {
  for (const Verb verb : {Verb::publish, Verb::subscribe, Verb::group, Verb::topic, Verb::metrics, Verb::admin}) {
    EXPECT_TRUE(allows(grants_of({"admin"}), verb, "x")) << static_cast<int>(verb);
    EXPECT_TRUE(allows(Caller{}, verb, "x")) << static_cast<int>(verb);
    EXPECT_FALSE(allows(std::vector<wire::Grant>{}, verb, "x")) << static_cast<int>(verb);
  }
}

TEST(Rights, AreWrittenAsTheyAreRead) {
  for (const char* text : {"pub:sensors/**", "sub:**", "topic:a/*", "group:billing*", "group:*", "metrics", "admin"}) {
    const auto grant = parse_grant(text);
    ASSERT_TRUE(grant) << grant.error();
    EXPECT_EQ(broker::to_string(*grant), text);
  }
  for (const char* text : {"", "read:a", "pub", "pub:", "pub:a//b", "pub:**/a", "group:", "group:a/b", "group:a*b",
                           "admin:x", "metrics:", "PUB:a", "pub :a"}) {
    const auto grant = parse_grant(text);
    ASSERT_FALSE(grant) << text;
    EXPECT_TRUE(grant.error().contains("'" + std::string(text) + "'")) << grant.error();
  }
}

/// One to three levels, of which the last may stand for the rest.
std::string random_pattern(std::mt19937& random) {
  constexpr std::array<std::string_view, 5> kLevels = {"a", "b", "*", "+", "**"};
  std::string text;
  for (std::size_t left = 1 + random() % 3; left > 0; --left) {
    const std::string_view level = kLevels.at(random() % (left == 1 ? 5U : 4U));
    text += (text.empty() ? "" : "/") + std::string(level);
  }
  return text;
}

/// All of up to four levels, more than any of the patterns has, with one name that no pattern has.
std::vector<std::string> all_topics() {
  std::vector<std::string> topics = {"a", "b", "c"};
  for (std::size_t i = 0; std::ranges::count(topics[i], '/') < 3; ++i) {
    for (const char* level : {"/a", "/b", "/c"}) { topics.push_back(topics[i] + level); }
  }
  return topics;
}

TEST(Rights, APatternCoversAnotherIfItMatchesAllOfItsTopics) {
  const unsigned seed = std::random_device{}();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937 random(seed);
  const std::vector<std::string> topics = all_topics();
  for (int round = 0; round < 5000; ++round) {
    const auto outer = Pattern::parse(random_pattern(random));
    const auto inner = Pattern::parse(random_pattern(random));
    ASSERT_TRUE(outer && inner);
    const bool matches_all = std::ranges::all_of(
        topics, [&](const std::string& topic) { return !inner->matches(topic) || outer->matches(topic); });
    ASSERT_EQ(outer->covers(*inner), matches_all) << outer->text() << " and " << inner->text();
    const std::vector<wire::Grant> grants = {{.verb = Verb::subscribe, .pattern = outer->text()}};
    ASSERT_EQ(allows(grants, Verb::subscribe, inner->text()), matches_all) << outer->text() << " and " << inner->text();
  }
}

TEST(Judge, AGroupNeedsTheRightToReadWhatItNames) {
  const Caller worker = caller_with({"group:g", "sub:orders/**"});
  EXPECT_TRUE(authorize(worker, wire::GroupChange{.group = "g", .patterns = {"orders/new", "orders/*"}}));
  EXPECT_FALSE(authorize(worker, wire::GroupChange{.group = "g", .patterns = {"orders/new", "invoices"}}));
  EXPECT_FALSE(authorize(worker, wire::GroupChange{.group = "h", .patterns = {"orders/new"}}));
  const wire::GroupChange dead{.group = "g", .dead_letters = wire::DeadLetters{5, "dead"}};
  EXPECT_FALSE(authorize(worker, dead)) << "it may not publish there";
  EXPECT_TRUE(authorize(caller_with({"group:g", "pub:dead"}), dead));
  EXPECT_TRUE(authorize(worker, wire::GroupChange{.group = "g", .dead_letters = wire::DeadLetters{}}));
}

TEST(Rights, CoverTransactionalIdsWholeOrByTheirBeginning) {
  const auto grants = grants_of({"txn:Sink: a/b", "txn:app-*", "group:g"});
  for (const char* id : {"Sink: a/b", "app-", "app-1/2"}) { EXPECT_TRUE(allows(grants, Verb::transaction, id)) << id; }
  for (const char* id : {"Sink: a/bc", "app", "g"}) { EXPECT_FALSE(allows(grants, Verb::transaction, id)) << id; }
  for (const char* text : {"txn", "txn:", "txn:a*b", "txn:**", "txn:a\n"}) { EXPECT_FALSE(parse_grant(text)) << text; }
  EXPECT_TRUE(parse_grant("txn:" + std::string(255, 'a')));
  EXPECT_FALSE(parse_grant("txn:" + std::string(256, 'a')));
}

TEST(Rights, NoClaimNamesTheTransactionsOfAnotherTenant) {
  const auto claims = [](std::string_view /*name*/) { return std::vector<std::string>{"acme", "acme.eu", "a*"}; };
  EXPECT_EQ(RightTemplate::parse("txn:{tenant}.*").value().fill(claims, 8).grants, grants_of({"txn:acme.*"}));
  EXPECT_EQ(RightTemplate::parse("txn:{sub}").value().fill(claims, 8).grants, grants_of({"txn:acme"}));
  EXPECT_FALSE(RightTemplate::parse("txn:{tenant}*"));
}

TEST(Rights, EachChangeOfATransactionNeedsItsId) {
  using enum wire::KafkaAction;
  for (const auto action : {init_transactions, extend_transaction, stage_offsets, commit_transaction, abort_transaction,
                            cancel_transaction}) {
    const wire::KafkaChange change{.action = action, .name = "g", .transactor = {.id = "app"}};
    EXPECT_TRUE(authorize(caller_with({"txn:app", "group:g"}), change));
    EXPECT_FALSE(authorize(caller_with({"txn:other", "group:*", "pub:**", "topic:**"}), change));
  }
}

TEST(Judge, ABatchNeedsEachOfItsRights) {
  wire::PublishBuilder builder;
  builder.add({.topic = "a", .body = "1"});
  builder.expect("b", Offset{0});
  builder.commit({.group = "g", .lease = 1, .position = Position{1}});
  const auto batch = wire::PublishView::verify(builder.finish().value()).value();
  EXPECT_TRUE(authorize(caller_with({"pub:a", "pub:b", "group:g"}), batch));
  EXPECT_TRUE(authorize(caller_with({"admin"}), batch));
  EXPECT_FALSE(authorize(caller_with({"pub:b", "group:g"}), batch)) << "an event";
  EXPECT_FALSE(authorize(caller_with({"pub:a", "group:g"}), batch)) << "an expectation tells the next offset";
  EXPECT_FALSE(authorize(caller_with({"pub:a", "pub:b"}), batch)) << "a commit";
}

TEST(VisibleTopics, AreLookedForOnlyWhereThereIsARight) {
  using Names = std::vector<std::string>;
  const Caller caller = caller_with({"sub:b/**", "pub:a/*/x", "topic:b/c", "group:g", "sub:d"});
  const VisibleTopics all(caller, "");
  EXPECT_EQ(all.prefixes(), (Names{"a/", "b/", "d"}));
  EXPECT_TRUE(all.contain("a/1/x") && all.contain("b/c/d") && all.contain("d"));
  EXPECT_FALSE(all.contain("a/1/y") || all.contain("d2") || all.contain("d/e"));
  EXPECT_FALSE(all.are_all());
  const VisibleTopics below(caller, "b/c");
  EXPECT_EQ(below.prefixes(), Names{"b/c"});
  EXPECT_TRUE(below.are_all()) << "one right covers the prefix";
  EXPECT_EQ(VisibleTopics(caller, "c").prefixes(), Names{});
  EXPECT_TRUE(VisibleTopics(caller_with({"sub:**"}), "").are_all());
  EXPECT_TRUE(VisibleTopics(nullptr, "x").are_all());
}

TEST(Credentials, KnowTheOwnerOfAToken) {
  Credentials credentials({});
  EXPECT_FALSE(credentials.are_needed());
  EXPECT_TRUE(credentials.admits(nullptr, 0));
  TokenTable table = table_of({{"ops", {"admin"}}, {"old", {"sub:a"}}});
  set_expiry(table, "old", 1000);
  credentials.set(std::make_shared<const TokenTable>(table));
  EXPECT_TRUE(credentials.are_needed());
  EXPECT_FALSE(credentials.admits(nullptr, 0));
  const Caller old = credentials.owner_of(token_for("old"), 999);
  ASSERT_TRUE(old);
  EXPECT_EQ(old->name, "old");
  EXPECT_TRUE(credentials.admits(old, 999));
  EXPECT_FALSE(credentials.admits(old, 1000));
  EXPECT_FALSE(credentials.owner_of(token_for("old"), 1000));
  EXPECT_FALSE(credentials.owner_of(token_for("nobody"), 0));
  EXPECT_FALSE(credentials.owner_of(token_for("ops") + "x", 0));
  EXPECT_FALSE(credentials.owner_of("", 0));
  Token changed = table.at("old");
  changed.grants = grants_of({"sub:b"});
  table.put("old", changed);
  credentials.set(std::make_shared<const TokenTable>(table));
  EXPECT_FALSE(credentials.admits(old, 0)) << "another token with the same text";
}

TEST(Credentials, AnAdminOfAFileMakesThemNeeded) {
  const Credentials credentials(AdminToken{.name = "root", .digest = values::sha256(token_for("root"))});
  EXPECT_TRUE(credentials.are_needed());
  const Caller admin = credentials.owner_of(token_for("root"), 0);
  ASSERT_TRUE(admin);
  EXPECT_TRUE(allows(admin, Verb::admin, {}));
  EXPECT_TRUE(credentials.admits(admin, 0));
  EXPECT_FALSE(credentials.owner_of(token_for("other"), 0));
}

TEST(Credentials, StandInTheHeaderOrInTheCookie) {
  Request request;
  EXPECT_EQ(token_in(request), "");
  request.fields.push_back({"cookie", "a=b; weir_session=from-cookie ;c=d"});
  EXPECT_EQ(token_in(request), "from-cookie");
  request.fields.push_back({"authorization", "Basic eDp5"});
  EXPECT_EQ(token_in(request), "from-cookie") << "of a proxy in front";
  request.fields.set("authorization", "bearer  from-header");
  EXPECT_EQ(token_in(request), "from-header");
  request.fields.set("cookie", "xweir_session=no; weir_session2=no; weir_session");
  request.fields.set("authorization", "");
  EXPECT_EQ(token_in(request), "");
}

TEST(Credentials, StandInThePasswordOfBasicAuthentication) {
  const auto found_in = [](std::string scheme, const std::string& pair) {
    values::append_base64(scheme, pair);
    Request request;
    request.fields = {{"authorization", scheme}, {"cookie", "weir_session=from-cookie"}};
    return token_in(request);
  };
  const std::string token = token_for("hooks");
  EXPECT_EQ(found_in("Basic ", "anybody:" + token), token);
  EXPECT_EQ(found_in("bASIC  ", ":" + token), token);
  for (const std::string& pair : {token, token + ":", "a:b:" + token, "a:" + token + "\r\nx: y"}) {
    EXPECT_EQ(found_in("Basic ", pair), "from-cookie") << pair;
  }
  EXPECT_EQ(found_in("Basic !", "a:" + token), "from-cookie");
}

TEST(Visitor, LeavesWhenTheTokenEnds) {
  Credentials credentials({});
  Visitor visitor(credentials);
  const auto now = std::chrono::steady_clock::now();
  EXPECT_FALSE(visitor.is_admitted());
  EXPECT_FALSE(visitor.has_to_leave(now)) << "nobody came";
  visitor.admit(nullptr);
  EXPECT_TRUE(visitor.is_admitted());
  TokenTable table = table_of({{"ops", {"admin"}}});
  set_expiry(table, "ops", wall_clock_ms() + 60'000);
  credentials.set(std::make_shared<const TokenTable>(table));
  EXPECT_TRUE(visitor.has_to_leave(now)) << "there is a token now, and this visitor has none";
  EXPECT_FALSE(visitor.has_to_leave(now)) << "told once";
  EXPECT_FALSE(visitor.sign_in(token_for("nobody")));
  EXPECT_TRUE(visitor.sign_in(token_for("ops")));
  EXPECT_FALSE(visitor.has_to_leave(now));
  credentials.set(std::make_shared<const TokenTable>(table));
  EXPECT_FALSE(visitor.has_to_leave(now)) << "another token has changed";
  set_expiry(table, "ops", 1);
  credentials.set(std::make_shared<const TokenTable>(table));
  EXPECT_FALSE(visitor.is_admitted());
}

}  // namespace
}  // namespace weir::broker::http
