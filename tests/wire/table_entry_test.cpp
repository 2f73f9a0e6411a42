// DEDUP, LEVEL, TOPIC, GROUP, TOKEN, RETAIN, PACK, DIGEST and CONFIG entries.
#include <flatbuffers/flatbuffers.h>
#include <gtest/gtest.h>

#include <functional>

#include "tests/wire/samples.hpp"
#include "wire/config_entry.hpp"
#include "wire/dedup_entry.hpp"
#include "wire/digest_entry.hpp"
#include "wire/entry_limits.hpp"
#include "wire/group_entry.hpp"
#include "wire/level_entry.hpp"
#include "wire/pack_entry.hpp"
#include "wire/retain_entry.hpp"
#include "wire/token_entry.hpp"
#include "wire/topic_entry.hpp"

namespace weir::wire::test {
namespace {

DedupEntry dedup() {
  return {1'700'000'000'000,
          {{"orders", "", "a1"},
           {"stock", "till-7", "a2"},
           {"mails", "", "a3", "worker-1", 30'000},
           {"mails", "", "a4", "worker-1"},
           {"mails", "", "a5", "worker-1", 0, ClaimAction::release},
           {"mails", "", "a6", "", 0, ClaimAction::release}}};
}

ConfigEntry config() {
  return {"k7m2qxa4",
          "e7h3kq2mz",
          {{node_id("n1"), "n1", "10.0.0.1:7400", "10.0.0.1:7480", 11},
           {node_id("n2"), "n2", "[::1]:1", "", 12},
           {node_id("n3"), "n3", "n3:1", "n3:2", 13, MemberKind::learner},
           {node_id("n4"), "n4", "n4:1", "n4:2", 14, MemberKind::joining},
           {node_id("n5"), "n5", "n5:1", "n5:2", 15, MemberKind::awaited}}};
}

TEST(DedupEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_dedup(encode(dedup())).value(), dedup());
  const auto bytes = encode(dedup());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_dedup(tight(bytes.view(), shift))) << shift; }
}

TEST(DedupEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    DedupEntry told = dedup();
    tell(told);
    return !decode_dedup(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[0].topic = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[1].topic = std::string(256, 't'); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[1].id = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[1].id = std::string(257, 'i'); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[2].owner = std::string(kOwnerBytesMax + 1, 'w'); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[2].lease_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[2].source = std::string(kLeasedSourceBytesMax + 1, 's'); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[2].action = ClaimAction{2}; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims[4].lease_ms = 1; }));
}

TEST(DedupEntry, HasEitherClaimsOrTheIdsOfReplacedEvents) {
  DedupEntry entry{.time_ms = 5, .claims = {}};
  entry.replaced = {{.topic = "t", .hash = {1, 2}, .name = {'a', 0, 'b'}, .content = {3, 4}, .due_ms = 6}};
  EXPECT_EQ(decode_dedup(encode(entry)).value(), entry);
  const auto refused = [&entry](auto tell) {
    DedupEntry told = entry;
    tell(told);
    return !decode_dedup(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.claims = dedup().claims; }));
  EXPECT_TRUE(refused([](auto& e) { e.replaced[0].topic = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.replaced[0].due_ms = kNumberLimit; }));
}

TEST(DedupEntry, Fault040SaysFromWhichLevelOnItIsUnderstood) {
  std::vector<Level> levels;
  for (const IdClaim& claim : dedup().claims) { levels.push_back(claim.level()); }
  using enum Level;
  EXPECT_EQ(levels, (std::vector{first, first, owned_ids, owned_ids, owned_ids, schedule}));
}

TEST(DedupEntry, KeepsWhatItsClaimsAreCalledOfAllOrOfNone) {
  DedupEntry numbered = dedup();
  numbered.claims.resize(2);
  numbered.numbers = {7, 0};
  EXPECT_EQ(decode_dedup(encode(numbered)).value(), numbered);
  numbered.numbers = {7};
  EXPECT_FALSE(decode_dedup(encode(numbered)));
}

TEST(LevelEntry, ComesBackAsItWasMade) {
  const LevelEntry entry{1'700'000'000'000, kLevelKnown};
  const auto bytes = encode(entry);
  for (std::size_t shift = 0; shift < 8; ++shift) {
    EXPECT_EQ(decode_level(tight(bytes.view(), shift)).value(), entry);
  }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_level(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == entry && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(LevelEntry, Fault088LiesAreRefused) {
  EXPECT_FALSE(decode_level(encode(LevelEntry{kNumberLimit, kLevelKnown})));
  EXPECT_FALSE(decode_level(encode(LevelEntry{1, Level{0}})));
}

TEST(LevelEntry, Fault040OneThatThisBuildDoesNotKnowAsksForANewerOne) {
  const Level next{static_cast<std::uint16_t>(static_cast<unsigned>(kLevelKnown) + 1)};
  const auto refused = decode_level(encode(LevelEntry{1, next}));
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().text.find("upgrade this node"), std::string::npos) << refused.error().text;
}

using Texts = std::vector<std::string>;

TopicEntry topic() {
  const Setting off{Setting::Kind::off, 0};
  return {1'700'000'000'000,
          {{"orders", TopicAction::create, {{Setting::Kind::value, 7}, off, {}, {Setting::Kind::value, 9}}},
           {"stock", TopicAction::change, {{Setting::Kind::keep, 0}, {}, off, {}}},
           {"paid", TopicAction::put, {{}, {}, {}, {Setting::Kind::forever, 0}}},
           {"hooks", TopicAction::put, {}, {LineForm::data, Texts{"header:x-id", "json:/a"}, Texts{"x-event"}}},
           {"hooks", TopicAction::change, {}, {LineForm::events, Texts{}, {}}},
           {"old", TopicAction::remove, {}},
           {"spare", TopicAction::copy, {}},
           {.topic = "ended", .action = TopicAction::erase_key, .settings = {}, .key = key_hash("k")},
           {.topic = "table", .settings = {}, .kafka_configs = std::vector<NamedBytes>{{"segment.ms", "1"}, {"a", ""}}},
           {.topic = "table", .settings = {}, .kafka_configs = std::vector<NamedBytes>{}}}};
}

TEST(TopicEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_topic(encode(topic())).value(), topic());
  const auto bytes = encode(topic());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_topic(tight(bytes.view(), shift))) << shift; }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_topic(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == topic() && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(TopicEntry, NamesRemovedEventsInOrderAndOnlyForTheirAction) {
  TopicEntry entry{7, {{.topic = "t", .action = TopicAction::remove_events, .settings = {}}}};
  TopicChange& change = entry.changes.front();
  EXPECT_EQ(change.level(), Level::removed_events);
  EXPECT_FALSE(decode_topic(encode(entry))) << "none";
  change.removal = {
      .events = {{Position{3}, Offset{2}, 0}, {Position{9}, Offset{0}, 999}}, .checks_keys = true, .timer_due_ms = 5};
  EXPECT_EQ(decode_topic(encode(entry)).value(), entry);
  change.action = TopicAction::remove;
  EXPECT_FALSE(decode_topic(encode(entry)));
  change.action = TopicAction::remove_events;
  change.removal.events.back().position = Position{3};
  EXPECT_FALSE(decode_topic(encode(entry))) << "one event twice";
}

TEST(TopicEntry, HasDetailsOfRemovedEventsFromTheirLevelOn) {
  TopicEntry entry{7, {{.topic = "a/*", .action = TopicAction::remove_events, .settings = {}}}};
  EventRemoval& removal = entry.changes.front().removal;
  removal.has_details = true;
  EXPECT_EQ(entry.changes.front().level(), Level::selected_removals);
  EXPECT_EQ(decode_topic(encode(entry)).value(), entry) << "none";
  removal.last_removal = raft::Index{0};
  removal.events = {{Position{9}, Offset{2}, 1, 4, EventRemoval::Kind::letter, true, 5, Position{3}, 2}};
  EXPECT_EQ(decode_topic(encode(entry)).value(), entry);
  removal.events.back().heir = Position{9};
  EXPECT_FALSE(decode_topic(encode(entry))) << "its own heir";
}

TEST(TopicEntry, CarriesTheSettingForCopiedIdsAndSoDoesItsOutcome) {
  for (const std::optional<bool> keeps : {std::optional<bool>(), std::optional(false), std::optional(true)}) {
    const TopicSettings settings{.age_ms = {}, .bytes = {}, .count = {}, .dedup_ms = {}, .keeps_copied_ids = keeps};
    const TopicEntry entry{7, {{.topic = "t", .settings = settings, .unsets_copied_ids = !keeps.has_value()}}};
    EXPECT_EQ(decode_topic(encode(entry)).value(), entry);
    EXPECT_EQ(entry.changes.front().level(), Level::copied_ids);
    TopicChanged changed;
    changed.settings = settings;
    const ForwardReply reply{1, 2, changed};
    EXPECT_EQ(round_trip(reply).value(), PeerMessage(reply));
  }
}

TEST(TopicEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    TopicEntry told = topic();
    tell(told);
    return !decode_topic(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].topic = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].topic = std::string(256, 't'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].action = TopicAction{0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].action = TopicAction{7}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].settings.age_ms.kind = Setting::Kind::keep; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].settings.age_ms = {Setting::Kind::keep, 0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].settings.age_ms = {Setting::Kind::value, 0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.bytes = {Setting::Kind::off, 1}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.count = {Setting::Kind::forever, 0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.count = {Setting::Kind::retained, 0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.dedup_ms = {Setting::Kind::forever, 1}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.dedup_ms = {Setting::Kind{6}, 0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].settings.dedup_ms = {Setting::Kind::value, kNumberLimit}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].senders.lines = LineForm{3}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].senders.keep = Texts{""}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].senders.keep = Texts(kKeptNamesMax + 1, "h"); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].senders.id_from = Texts(kIdPlacesMax + 1, "p"); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].senders.id_from = Texts{std::string(kSenderBytesMax + 1, 'p')}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[5].senders.lines = LineForm::data; })) << "of a topic that is removed";
  EXPECT_TRUE(refused([](auto& e) { e.changes[7].kafka_configs.emplace(1, NamedBytes{"", "1"}); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[7].kafka_configs.emplace(kTopicConfigsMax + 1, NamedBytes{"a", "1"}); }));
}

GroupEntry group() {
  return {
      1'700'000'000'000,
      {{.group = "billing", .action = GroupAction::create, .patterns = {"orders/**", "stock"}},
       {.group = "audit", .action = GroupAction::put, .start = GroupStart::position, .to = Position{5}},
       {.group = "billing", .action = GroupAction::claim, .from = Position{3}, .to = Position{9}, .lease_ms = 30'000},
       {.group = "billing", .action = GroupAction::commit, .to = Position{9}, .lease = 7},
       {.group = "audit", .action = GroupAction::put, .start = GroupStart::time, .time_ms = 99},
       {.group = "old", .action = GroupAction::remove},
       {.group = "billing", .action = GroupAction::put, .dead_letters = DeadLetters{5, "orders-dead"}},
       {.group = "billing", .action = GroupAction::put, .dead_letters = DeadLetters{}},
       {.group = "billing", .action = GroupAction::claim, .to = Position{1}, .lease_ms = 1, .kind = ClaimKind::single},
       {.group = "billing", .action = GroupAction::renew, .lease_ms = 30'000, .lease = 7},
       {.group = "billing", .action = GroupAction::nack, .lease = 7, .delay_ms = 5'000, .reason = "no price"},
       {.group = "billing", .action = GroupAction::nack, .lease = 8, .delivered = Delivered::uncounted}}};
}

TEST(GroupEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_group(encode(group())).value(), group());
  const auto bytes = encode(group());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_group(tight(bytes.view(), shift))) << shift; }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_group(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == group() && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(GroupEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    GroupEntry told = group();
    tell(told);
    return !decode_group(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].group = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].group = std::string(65, 'g'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].action = GroupAction{0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[5].action = GroupAction{6}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].patterns = {}; })) << "a new group reads something";
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].patterns = {""}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].patterns = {std::string(256, 't')}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].patterns.resize(17, "t"); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].start = GroupStart{5}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].to = Position{1}; })) << "not where it starts";
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].to = Position{kNumberLimit}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].lease = 1; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].patterns = {"t"}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].from = Position{9}; })) << "an empty range";
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].lease_ms = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].lease_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].start = GroupStart::latest; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].delivered = Delivered::uncounted; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].from = Position{1}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].lease_ms = 1; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[3].lease = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[4].time_ms = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[5].to = Position{1}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[5].action = GroupAction{13}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0] = {.group = "g", .start_if_new = true}; })) << "without a start";
  EXPECT_TRUE(refused([](auto& e) { e.changes[0] = {.group = "g", .clear_to = Position{1}}; })) << "without a plan";
  EXPECT_TRUE(refused([](auto& e) { e.changes[5].dead_letters = DeadLetters{}; })) << "of a group that is removed";
  EXPECT_TRUE(refused([](auto& e) { e.changes[6].dead_letters->topic = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[6].dead_letters->max_deliveries = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[6].dead_letters->topic = std::string(256, 't'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[6].kind = ClaimKind::single; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[8].kind = ClaimKind{3}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[9].lease = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[9].lease_ms = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[9].delay_ms = 1; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[10].lease = 0; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[10].lease_ms = 1; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[10].delay_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[10].reason = std::string(129, 'r'); }));
}

GroupEntry dispatch() {
  const GroupOrder order{.by = OrderBy::key, .lanes = kLanesMax};
  const std::vector<GroupPart> parts{{0, 2, Position{3}, Position{9}}, {kLanesMax - 1, 1, Position{4}, Position{5}}};
  return {
      7,
      {{.group = "g", .action = GroupAction::want, .lease_ms = 1, .claim_id = ~0ULL, .want = {kClaimEventsMax, 2, 3}},
       {.group = "g", .action = GroupAction::queue, .to = Position{9}, .order = order, .parts = parts},
       {.group = "g", .action = GroupAction::claim, .lease_ms = 1, .order = order, .parts = parts, .claim_id = 5},
       {.group = "g", .action = GroupAction::put, .order = GroupOrder{}}}};
}

TEST(GroupEntry, WantsLanesAndOrdersComeBackAndNameTheirLevel) {
  const auto bytes = encode(dispatch());
  for (std::size_t shift = 0; shift < 8; ++shift) {
    EXPECT_EQ(decode_group(tight(bytes.view(), shift)).value(), dispatch()) << shift;
  }
  for (const GroupChange& change : dispatch().changes) {
    EXPECT_EQ(change.level(), change.action == GroupAction::want ? Level::first : Level::dispatch);
  }
}

TEST(GroupEntry, AResolutionNeedsAnOrderAndOnePartAroundItsEvent) {
  const GroupChange skip{.group = "g",
                         .action = GroupAction::skip,
                         .to = Position{4},
                         .order = GroupOrder{},
                         .parts = {{0, 1, Position{3}, Position{5}}}};
  EXPECT_EQ(decode_group(encode(GroupEntry{7, {skip}})).value().changes.at(0), skip);
  EXPECT_EQ(skip.level(), Level::many_groups);
  std::vector<GroupChange> broken(4, skip);
  broken[0].parts.clear();
  broken[1].order.reset();
  broken[2].to = Position{3};
  broken[3].to = Position{6};
  for (const GroupChange& change : broken) { EXPECT_FALSE(decode_group(encode(GroupEntry{7, {change}}))); }
}

TEST(GroupEntry, Fault088MalformedWantsLanesAndOrdersAreRefused) {
  const auto refused = [](std::size_t number, void (*tell)(GroupChange&)) {
    GroupEntry told = dispatch();
    tell(told.changes[number]);
    return !decode_group(encode(told));
  };
  EXPECT_TRUE(refused(0, [](auto& want) { want.claim_id = 0; }));
  EXPECT_TRUE(refused(0, [](auto& want) { want.lease_ms = 0; }));
  EXPECT_TRUE(refused(0, [](auto& want) { ++want.want.events_max; }));
  EXPECT_TRUE(refused(0, [](auto& want) { want.order = GroupOrder{}; }));
  EXPECT_TRUE(refused(0, [](auto& want) { want.parts = dispatch().changes[1].parts; }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.parts.clear(); }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.parts.resize((2 * kLanesMax) + 1, GroupPart{queue.parts[1]}); }));
  EXPECT_TRUE(refused(1, [](auto& queue) { std::swap(queue.parts[0], queue.parts[1]); }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.parts[0].from = queue.parts[0].to; }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.parts[0].to = Position{kNumberLimit}; }));
  EXPECT_TRUE(refused(1, [](auto& queue) { ++queue.parts[1].lane; }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.from = queue.to.next(); }));
  EXPECT_TRUE(refused(1, [](auto& queue) { queue.claim_id = 1; }));
  EXPECT_TRUE(refused(2, [](auto& claim) { claim.parts[1].lane = 0; }));
  EXPECT_TRUE(refused(2, [](auto& claim) { claim.to = Position{9}; })) << "a range and parts";
  EXPECT_TRUE(refused(2, [](auto& claim) { claim.want.wait_ms = 1; }));
  EXPECT_TRUE(refused(2, [](auto& claim) { ++claim.order->lanes; }));
  EXPECT_TRUE(refused(3, [](auto& put) { put.order->by = OrderBy{3}; }));
  EXPECT_TRUE(refused(3, [](auto& put) { put.order->lanes = 1; })) << "without an order";
}

TEST(GroupEntry, ADeclarationCarriesItsPlanAndNamesItsLevel) {
  const GroupChange put{.group = "g",
                        .start = GroupStart::latest,
                        .start_if_new = true,
                        .planned_for = UINT64_MAX,
                        .clear_to = Position{3}};
  EXPECT_EQ(decode_group(encode(GroupEntry{7, {put}})).value().changes.at(0), put);
  EXPECT_EQ(put.level(), Level::declarations);
}

TEST(GroupEntry, AStartByTimeMayCarryItsPosition) {
  const GroupEntry entry{
      7, {{.group = "audit", .action = GroupAction::put, .start = GroupStart::time, .to = Position{5}, .time_ms = 99}}};
  EXPECT_EQ(decode_group(encode(entry)).value(), entry);
}

TEST(GroupEntry, AStartAtAPositionMayKnowDatedLossesBehindIt) {
  const GroupChange seek{.group = "audit",
                         .start = GroupStart::position,
                         .to = Position{5},
                         .known_losses = {.to = Position{8}, .as_of = raft::Index{55}}};
  EXPECT_EQ(decode_group(encode(GroupEntry{7, {seek}})).value(), (GroupEntry{7, {seek}}));
  std::vector<GroupChange> lies(4, seek);
  lies[0].known_losses.to = seek.to;
  lies[1].known_losses.as_of = {};
  lies[2].known_losses.as_of = raft::Index{kNumberLimit};
  lies[3] = {.group = "audit", .start = GroupStart::earliest, .known_losses = seek.known_losses};
  for (const GroupChange& lie : lies) { EXPECT_FALSE(decode_group(encode(GroupEntry{7, {lie}}))); }
}

TEST(GroupEntry, WhatOnlyNewerMembersUnderstandNamesTheirLevel) {
  const auto changes = group().changes;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    EXPECT_EQ(changes[i].level(), i < 6 ? Level::first : i < 11 ? Level::deliveries : Level::uncounted_nack) << i;
  }
}

TokenDigest digest_of(std::uint8_t byte) {
  TokenDigest digest;
  digest.fill(byte);
  return digest;
}

TokenEntry token() {
  return {1'700'000'000'000,
          {{.name = "admin",
            .action = TokenAction::create_first,
            .digest = digest_of(7),
            .grants = {{Verb::admin, ""}, {Verb::metrics, ""}}},
           {.name = "till-7",
            .action = TokenAction::create,
            .digest = digest_of(8),
            .grants = {{Verb::publish, "orders/**"}, {Verb::subscribe, "**"}, {Verb::group, "b*"}, {Verb::topic, "t"}},
            .expires_ms = 1'800'000'000'000},
           {.name = "old", .action = TokenAction::remove}}};
}

TEST(TokenEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_token(encode(token())).value(), token());
  const auto bytes = encode(token());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_token(tight(bytes.view(), shift))) << shift; }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_token(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == token() && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(TokenEntry, ARevocationHasASubjectAndItsTimes) {
  const TokenChange ban{
      .name = "jwt", .action = TokenAction::ban, .expires_ms = 9, .subject = std::string(255, 's'), .asked_ms = 5};
  const auto decoded = [&ban](auto tell) {
    TokenEntry entry{1, {ban}};
    tell(entry.changes[0]);
    return decode_token(encode(entry));
  };
  EXPECT_EQ(decoded([](auto&) {}).value().changes[0], ban);
  EXPECT_FALSE(decoded([](auto& told) { told.subject += 's'; }));
  EXPECT_FALSE(decoded([](auto& told) { told.subject = ""; }));
  EXPECT_FALSE(decoded([](auto& told) { told.asked_ms = 0; }));
  EXPECT_FALSE(decoded([](auto& told) { told.expires_ms = 0; }));
  EXPECT_FALSE(decoded([](auto& told) { told.action = TokenAction::lift; })) << "it has no expiry";
  EXPECT_FALSE(decoded([](auto& told) { told.grants = {{Verb::admin, ""}}; }));
}

TEST(TokenEntry, TheLargestGrantsFit) {
  TokenEntry largest = token();
  largest.changes[0].name = std::string(32, 'n');
  largest.changes[1].grants.assign(kGrantsMax, {Verb::publish, std::string(255, 't')});
  largest.changes[1].grants[0] = {Verb::group, std::string(64, 'g') + "*"};
  EXPECT_EQ(decode_token(encode(largest)).value(), largest);
}

TEST(TokenEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    TokenEntry told = token();
    tell(told);
    return !decode_token(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].name = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].name = std::string(33, 'n'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].name = "Admin"; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].name = "a_b"; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].action = TokenAction{0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].action = TokenAction{8}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].digest = {}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants = {}; })) << "a token that allows nothing";
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants.resize(kGrantsMax + 1, {Verb::metrics, ""}); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants[0].verb = Verb{0}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants[0].verb = Verb{10}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants[0].pattern = "**"; })) << "an admin may do everything";
  EXPECT_TRUE(refused([](auto& e) { e.changes[0].grants[1].pattern = "**"; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].grants[0].pattern = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].grants[1].pattern = std::string(256, 't'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].grants[2].pattern = std::string(66, 'g'); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].grants[3].pattern = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[1].expires_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].digest = digest_of(1); }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].grants = {{Verb::admin, ""}}; }));
  EXPECT_TRUE(refused([](auto& e) { e.changes[2].expires_ms = 1; }));
}

/// A TOKEN entry as another implementation may write it: so many changes that are all the same table.
raft::Bytes raw_token(const std::vector<std::uint8_t>& digest, std::size_t changes) {
  flatbuffers::FlatBufferBuilder builder;
  const auto pattern = builder.CreateString(std::string(200, 't'));
  auto start = builder.StartTable();
  builder.AddElement<std::uint8_t>(4, static_cast<std::uint8_t>(Verb::publish));
  builder.AddOffset(6, pattern);
  const flatbuffers::Offset<flatbuffers::Table> grant(builder.EndTable(start));
  const auto grants = builder.CreateVector(std::vector{grant});
  const auto bytes = builder.CreateVector(digest);
  const auto name = builder.CreateString("till-7");
  start = builder.StartTable();
  builder.AddOffset(4, name);
  builder.AddElement<std::uint8_t>(6, static_cast<std::uint8_t>(TokenAction::create));
  builder.AddOffset(8, bytes);
  builder.AddOffset(10, grants);
  const flatbuffers::Offset<flatbuffers::Table> change(builder.EndTable(start));
  const auto list = builder.CreateVector(std::vector(changes, change));
  start = builder.StartTable();
  builder.AddElement<std::uint64_t>(4, 1);
  builder.AddOffset(6, list);
  builder.Finish(flatbuffers::Offset<flatbuffers::Table>(builder.EndTable(start)));
  return tight({reinterpret_cast<const char*>(builder.GetBufferPointer()), builder.GetSize()});
}

TEST(TokenEntry, ADigestHas32BytesThatAreNotAll0) {
  EXPECT_TRUE(decode_token(raw_token(std::vector<std::uint8_t>(32, 1), 1)));
  EXPECT_FALSE(decode_token(raw_token(std::vector<std::uint8_t>(31, 1), 1)));
  EXPECT_FALSE(decode_token(raw_token(std::vector<std::uint8_t>(33, 1), 1)));
  EXPECT_FALSE(decode_token(raw_token(std::vector<std::uint8_t>(32, 0), 1)));
  EXPECT_FALSE(decode_token(raw_token({}, 1)));
}

TEST(TokenEntry, Fault087ChangesThatShareStringsDoNotMultiply) {
  const auto refused = decode_token(raw_token(std::vector<std::uint8_t>(32, 1), 10));
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().text.find("no shared strings"), std::string::npos) << refused.error().text;
}

RetainEntry retain() {
  return {1'700'000'000'000,
          {{"orders", Offset{42}}, {"stock", Offset{0}}, {"packed", Offset{9}, Offset{4}, Position{77}, 500}},
          raft::Index{99},
          1'600'000'000'000};
}

TEST(RetainEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_retain(encode(retain())).value(), retain());
  const auto bytes = encode(retain());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_retain(tight(bytes.view(), shift))) << shift; }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_retain(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == retain() && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(RetainEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    RetainEntry told = retain();
    tell(told);
    return !decode_retain(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.claims_before = raft::Index{kNumberLimit}; }));
  EXPECT_TRUE(refused([](auto& e) { e.floors[0].topic = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.floors[0].first_offset = Offset{kNumberLimit}; }));
  EXPECT_TRUE(refused([](auto& e) { e.floors.resize(kFloorsMax + 1, {"t", Offset{1}}); }));
  EXPECT_TRUE(refused([](auto& e) { e.claims_before_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.floors[0].from = Offset{1}; })) << "without a position";
  EXPECT_TRUE(refused([](auto& e) { e.floors[0].bytes = 1; })) << "without a position";
  EXPECT_TRUE(refused([](auto& e) { e.floors[2].from = e.floors[2].first_offset; })) << "nothing goes";
  EXPECT_TRUE(refused([](auto& e) { e.floors[2].removed_to = Position{kNumberLimit}; }));
}

Compaction compaction() {
  return {.events = PositionSet({Position{700}, Position{63}, Position{64}}),
          .tombstones = {{"t", Position{700}}},
          .cleaned_to = Position{900}};
}

TEST(PositionSet, HasWhatWasAddedAndOnlyOneForm) {
  PositionSet set = compaction().events;
  set.add(PositionSet({Position{65}, Position{64}, Position{1}}));
  std::vector<std::uint64_t> found;
  for (std::uint64_t position = 0; position < 1'000; ++position) {
    if (set.contains(Position{position})) { found.push_back(position); }
  }
  EXPECT_EQ(found, (std::vector<std::uint64_t>{1, 63, 64, 65, 700}));
  EXPECT_EQ(PositionSet::of_words(set.words()), set);
  EXPECT_FALSE(PositionSet::of_words({{1, 0}}));
  EXPECT_FALSE(PositionSet::of_words({{1, 1}, {1, 2}}));
  EXPECT_FALSE(PositionSet::of_words({{kNumberLimit / 64, 1}}));
}

PackEntry recount(std::vector<Recount> recounts) {
  return {7, PackAction::recount, {}, raft::Index{9}, {}, {}, std::move(recounts)};
}

TEST(PackEntry, ComesBackAsItWasMade) {
  const std::vector<PackEntry> entries{{7, PackAction::cut, {}, raft::Index{9}},
                                       {7, PackAction::merge, raft::Index{2}, raft::Index{9}},
                                       {7, PackAction::merge, raft::Index{2}, raft::Index{9}, compaction()},
                                       {7, PackAction::drop, raft::Index{9}, raft::Index{9}},
                                       {7, PackAction::store, raft::Index{2}, raft::Index{9}, {}, sample_copy()},
                                       {0, PackAction::mark},
                                       {7, PackAction::archive},
                                       {7, PackAction::archive, {}, raft::Index{9}},
                                       {7, PackAction::erase, {}, raft::Index{9}},
                                       {7, PackAction::erase, {}, raft::Index{9}, {}, {}, {}, 5},
                                       recount({{3, Offset{5}, -700}, {4, Offset{0}, 12}})};
  for (const PackEntry& entry : entries) {
    const auto bytes = encode(entry);
    for (std::size_t shift = 0; shift < 8; ++shift) {
      EXPECT_EQ(decode_pack(tight(bytes.view(), shift)).value(), entry);
    }
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      const auto cut = decode_pack(tight(bytes.view().substr(0, size), 0));
      EXPECT_TRUE(!cut || (*cut == entry && size + 8 > bytes.size())) << size << ": only padding may be missing";
    }
  }
}

TEST(PackEntry, Fault088LiesAreRefused) {
  const auto refused = [](PackAction action, std::uint64_t first, std::uint64_t last, std::uint64_t time_ms = 7) {
    return !decode_pack(encode(PackEntry{time_ms, action, raft::Index{first}, raft::Index{last}}));
  };
  EXPECT_TRUE(refused(PackAction::cut, 0, 9, kNumberLimit));
  EXPECT_TRUE(refused(PackAction::cut, 0, kNumberLimit));
  EXPECT_TRUE(refused(PackAction{0}, 0, 9));
  EXPECT_TRUE(refused(PackAction{9}, 0, 9));
  EXPECT_TRUE(refused(PackAction::recount, 0, 9)) << "without recounts";
  EXPECT_FALSE(decode_pack(encode(recount(std::vector<Recount>(kRecountsMax + 1)))));
  EXPECT_FALSE(decode_pack(encode(recount({{.topic = 1, .from = Offset{kNumberLimit}}}))));
  for (const auto spoil :
       {+[](PackCopy& copy) { copy.pack = 0; }, +[](PackCopy& copy) { copy.key = ""; },
        +[](PackCopy& copy) { copy.key = "a\nb"; }, +[](PackCopy& copy) { copy.key.resize(256, 'k'); },
        +[](PackCopy& copy) { copy.body_bytes = copy.bytes; }}) {
    PackEntry entry{7, PackAction::store, raft::Index{2}, raft::Index{9}, {}, sample_copy()};
    spoil(entry.copy);
    EXPECT_FALSE(decode_pack(encode(entry)));
  }
  EXPECT_TRUE(refused(PackAction::mark, 0, 9));
  EXPECT_FALSE(decode_pack(encode(PackEntry{.time_ms = 7, .later_removals_ms = 5}))) << "of no erasure";
  EXPECT_FALSE(decode_pack(encode(PackEntry{7, PackAction::drop, raft::Index{2}, raft::Index{9}, compaction()})));
  for (const PackAction action : {PackAction::cut, PackAction::erase}) {
    EXPECT_TRUE(refused(action, 0, 0));
    EXPECT_TRUE(refused(action, 2, 9));
  }
  for (const PackAction action : {PackAction::merge, PackAction::drop}) {
    EXPECT_TRUE(refused(action, 0, 9));
    EXPECT_TRUE(refused(action, 10, 9));
  }
}

DigestEntry digest() {
  return {1'700'000'000'000,
          raft::Index{1'024},
          {{raft::NodeId{3}, 0}, {raft::NodeId{9}, ~std::uint64_t{0}}, {raft::NodeId{~std::uint64_t{0}}, 7}}};
}

TEST(DigestEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_digest(encode(digest())).value(), digest());
  const auto bytes = encode(digest());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_digest(tight(bytes.view(), shift))) << shift; }
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = decode_digest(tight(bytes.view().substr(0, size), 0));
    EXPECT_TRUE(!cut || (*cut == digest() && size + 8 > bytes.size())) << size << ": only padding may be missing";
  }
}

TEST(DigestEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    DigestEntry told = digest();
    tell(told);
    return !decode_digest(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.time_ms = kNumberLimit; }));
  EXPECT_TRUE(refused([](auto& e) { e.index = raft::Index{}; }));
  EXPECT_TRUE(refused([](auto& e) { e.index = raft::Index{kNumberLimit}; }));
  EXPECT_TRUE(refused([](auto& e) { e.reports.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.reports[0].node = raft::kNobody; }));
  EXPECT_TRUE(refused([](auto& e) { e.reports[1].node = e.reports[0].node; })) << "one word each";
  EXPECT_TRUE(refused([](auto& e) { std::swap(e.reports[0], e.reports[1]); }));
  EXPECT_TRUE(refused([](auto& e) {
    e.reports.clear();
    for (std::uint64_t n = 1; n <= 65; ++n) { e.reports.push_back({raft::NodeId{n}, n}); }
  }));
}

TEST(DedupEntry, ManyShortClaimsInOneEntryAreRead) {
  DedupEntry many{1, {}};
  for (int n = 0; n < 200'000; ++n) {
    many.claims.push_back({"t", "", std::string(1, static_cast<char>('a' + n % 26))});
  }
  EXPECT_EQ(decode_dedup(encode(many)).value(), many);
}

TEST(DedupEntry, Fault087ClaimsThatShareStringsDoNotMultiply) {
  // 60,000 claims of one table: 240 KB would become gigabytes of copies.
  flatbuffers::FlatBufferBuilder builder;
  const auto text = builder.CreateString(std::string(200, 'x'));
  const auto source = builder.CreateString(std::string(100'000, 's'));
  auto start = builder.StartTable();
  builder.AddOffset(4, text);
  builder.AddOffset(6, source);
  builder.AddOffset(8, text);
  const flatbuffers::Offset<flatbuffers::Table> claim(builder.EndTable(start));
  const auto claims = builder.CreateVector(std::vector(60'000, claim));
  start = builder.StartTable();
  builder.AddElement<std::uint64_t>(4, 1);
  builder.AddOffset(6, claims);
  builder.Finish(flatbuffers::Offset<flatbuffers::Table>(builder.EndTable(start)));
  EXPECT_FALSE(decode_dedup(tight({reinterpret_cast<const char*>(builder.GetBufferPointer()), builder.GetSize()})));
}

TEST(ConfigEntry, ComesBackAsItWasMade) {
  EXPECT_EQ(decode_config(encode(config())).value(), config());
  const auto bytes = encode(config());
  for (std::size_t shift = 0; shift < 8; ++shift) { EXPECT_TRUE(decode_config(tight(bytes.view(), shift))) << shift; }
}

TEST(ConfigEntry, KeepsUpToSixteenAncestors) {
  ConfigEntry restored = config();
  for (std::uint64_t life = 0; life < kAncestorsMax; ++life) {
    restored.ancestors.push_back({"e" + std::to_string(life), Position{life * 100}});
  }
  EXPECT_EQ(decode_config(encode(restored)).value(), restored);
  restored.ancestors.push_back({"e16", Position{1600}});
  EXPECT_FALSE(decode_config(encode(restored)));
  for (const Ancestor& wrong : {Ancestor{"e 1", Position{1}}, Ancestor{"e1", Position{kNumberLimit}}}) {
    restored.ancestors = {wrong};
    EXPECT_FALSE(decode_config(encode(restored)));
  }
}

TEST(ConfigEntry, Fault088LiesAreRefused) {
  const auto refused = [](auto tell) {
    ConfigEntry told = config();
    tell(told);
    return !decode_config(encode(told));
  };
  EXPECT_TRUE(refused([](auto& e) { e.cluster_id = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.cluster_id = std::string(65, 'c'); }));
  EXPECT_TRUE(refused([](auto& e) { e.epoch = ""; }));
  EXPECT_TRUE(refused([](auto& e) { e.epoch = "e 1"; }));
  EXPECT_TRUE(refused([](auto& e) { e.members.clear(); }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].node = raft::kNobody; }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].node = e.members[0].node; }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].name = "n1"; }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].name = "n/1"; }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].raft_address = std::string(256, 'a'); }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].http_address = "a\nb"; }));
  EXPECT_TRUE(refused([](auto& e) { e.members[1].kind = static_cast<MemberKind>(4); }));
  EXPECT_TRUE(refused([](auto& e) { e.members.erase(e.members.begin(), e.members.begin() + 2); })) << "no voter";
  EXPECT_TRUE(refused([](auto& e) {
    e.members.clear();
    for (std::uint64_t n = 1; n <= 65; ++n) {
      e.members.push_back({raft::NodeId{n}, "n" + std::to_string(n), "", "", 1});
    }
  }));
}

TEST(Entry, NothingIsNoEntry) {
  EXPECT_FALSE(PublishView::verify({}));
  EXPECT_FALSE(decode_dedup({}));
  EXPECT_FALSE(decode_retain({}));
  EXPECT_FALSE(decode_pack({}));
  EXPECT_FALSE(decode_topic({}));
  EXPECT_FALSE(decode_group({}));
  EXPECT_FALSE(decode_token({}));
  EXPECT_FALSE(decode_digest({}));
  EXPECT_FALSE(decode_config({}));
}

TEST(Entry, WhatIsLargerThanAFrameIsNotLookedAt) {
  const auto huge = raft::Bytes::own(std::string(kMergedBytesMax + 1, '\0'));
  EXPECT_EQ(PublishView::verify(huge).error().code, Errc::too_large);
  EXPECT_EQ(decode_dedup(huge).error().code, Errc::too_large);
  EXPECT_EQ(decode_group(huge).error().code, Errc::too_large);
  EXPECT_EQ(decode_token(huge).error().code, Errc::too_large);
  EXPECT_EQ(decode_digest(huge).error().code, Errc::too_large);
  EXPECT_EQ(decode_config(huge).error().code, Errc::too_large);
}

}  // namespace
}  // namespace weir::wire::test
