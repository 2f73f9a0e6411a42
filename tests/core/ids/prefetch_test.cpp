// What apply holds of earlier entries does not depend on where ids were stored
// (docs/design/limits.md#what-apply-holds).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/core/history/read/pack_reads.hpp"
#include "broker/core/history/shelf/pack_keys.hpp"
#include "broker/core/state/query/id_prefetch.hpp"
#include "tests/support/core/packed_node.hpp"
#include "tests/support/core/samples.hpp"

namespace weir::broker::test {
namespace {

constexpr std::size_t kEarlierEntries = 40;

/// Runs a prefetch for the next entry, and counts the earlier entries that it holds.
struct WatchedPrefetch {
  WatchedPrefetch(const Applying& log, raft::Entry next, std::size_t budget = SIZE_MAX)
      : entry(decoded(numbered(std::move(next), log))), hashes(id_hashes(*entry)), prefetch(log.state, entry, hashes) {
    const EntrySource source = [&](raft::Index index) {
      DecodedEntryPtr earlier = decoded(log.log.at(index.value - 1));
      given.emplace_back(earlier);
      most_held = std::max(most_held, held());
      return earlier;
    };
    for (bool is_done = false; !is_done;) {
      const std::uint64_t before = prefetch.visits();
      is_done = std::holds_alternative<IdPrefetch::Nothing>(prefetch.resume(budget, source));
      most_visits = std::max(most_visits, prefetch.visits() - before);
    }
  }
  [[nodiscard]] static raft::Entry numbered(raft::Entry next, const Applying& log) {
    next.index = raft::Index{log.log.size() + 1};
    return next;
  }
  [[nodiscard]] std::size_t held() const {
    return static_cast<std::size_t>(std::ranges::count_if(given, [](const auto& each) { return !each.expired(); }));
  }

  DecodedEntryPtr entry;
  IdHashes hashes;
  IdPrefetch prefetch;
  std::vector<std::weak_ptr<const DecodedEntry>> given;
  std::size_t most_held = 0;
  std::uint64_t most_visits = 0;
};

class Prefetch : public testing::Test {
 protected:
  Prefetch() { log.apply(level_entry(wire::Level::dedup_rule)); }

  /// Returns a request with all of their ids. Neighbours in it are in different entries.
  Request store_apart() {
    Request all{.events = std::vector<Event>(2 * kEarlierEntries)};
    for (std::size_t i = 0; i < all.events.size(); ++i) { all.events[i].id = std::to_string(i); }
    for (std::size_t i = 0; i < kEarlierEntries; ++i) {
      log.publish({{.events = {{.topic = "others"}, all.events[i], all.events[i + kEarlierEntries]}}});
    }
    return all;
  }
  static void expect_one_at_a_time(const WatchedPrefetch& watched) {
    EXPECT_EQ(watched.given.size(), kEarlierEntries) << "each is read once";
    EXPECT_LE(watched.most_held, 2U) << "the next one may arrive before the last has gone";
    EXPECT_EQ(watched.held(), 0U);
  }
  [[nodiscard]] std::string detail_of(const std::vector<Request>& requests) {
    return std::get<wire::Refused>(log.publish(requests).outcomes.back()).detail;
  }

  Applying log;
};

TEST_F(Prefetch, OfIdsHoldsOneEarlierEntryAtATime) {
  const Request retry = store_apart();
  const WatchedPrefetch watched(log, publish_entry(1, {retry}), 7);
  expect_one_at_a_time(watched);
  EXPECT_EQ(watched.most_visits, 7U);
  EXPECT_EQ(log.publish({retry}).duplicates, retry.events.size());
}

TEST_F(Prefetch, OfClaimsHoldsOneEarlierEntryAtATime) {
  std::vector<wire::IdClaim> claims;
  const Request stored = store_apart();
  claims.reserve(stored.events.size());
  for (const Event& event : stored.events) { claims.push_back({.topic = "t", .source = {}, .id = event.id}); }
  const WatchedPrefetch watched(log, claims_entry(1, claims), 7);
  expect_one_at_a_time(watched);
  EXPECT_EQ(watched.most_visits, 7U);
  EXPECT_THAT(texts_of(log.claim(claims)), testing::Each(testing::StartsWith("published_before")));
}

Request batch_of_tenant(std::uint64_t tenant, std::size_t events = 1) {
  return {.events = std::vector<Event>(events, {.topic = "tenant-" + std::to_string(tenant)}),
          .key = "1001",
          .principal = 1 + tenant};
}

TEST_F(Prefetch, OfAKeyExaminesTheBatchesOfTenantsOneAtATime) {
  for (std::uint64_t tenant = 0; tenant < kEarlierEntries; ++tenant) { log.publish({batch_of_tenant(tenant)}); }
  const std::vector<Request> retries{batch_of_tenant(30), batch_of_tenant(99), batch_of_tenant(3, 2),
                                     batch_of_tenant(99)};
  expect_one_at_a_time(WatchedPrefetch(log, publish_entry(1, retries)));
  EXPECT_THAT(texts_of(log.publish(retries)), testing::ElementsAre("0@31d", "0@41", "id_reuse(2)", "0@41d"));
}

TEST_F(Prefetch, KeepsOneCandidateOfAnIdThatWasStoredAgainAndAgain) {
  const Request request{.events = {{.id = "a"}}};
  for (std::uint64_t offset = 0; offset < kEarlierEntries; ++offset) {
    log.publish({{.events = {{.topic = "pins the log"}}}});
    log.apply(retain_entry({{"t", Offset{offset}}}));
    ASSERT_EQ(log.publish({request}).stored, 1U);
  }
  const WatchedPrefetch watched(log, publish_entry(1, std::vector(100, request)));
  expect_one_at_a_time(watched);
  ASSERT_EQ(watched.prefetch.past().ids.size(), 1U);
  EXPECT_EQ(watched.prefetch.past().ids.front().logged.size(), 1U);
}

TEST_F(Prefetch, StillKnowsWhatDiffersOnceTheEntryIsGone) {
  const auto with = [](const char* key, const char* body) {
    return Request{.events = {{.id = "a", .body = body, .key = key}}};
  };
  log.publish({with("k", "body")});
  EXPECT_THAT(detail_of({with("other", "body")}), testing::HasSubstr("with another key at offset 0"));
  EXPECT_THAT(detail_of({with("k", "body"), with("k", "other")}), testing::HasSubstr("with another payload ("));
  EXPECT_THAT(texts_of(log.publish({with("k", "other"), with("k", "body")})),
              testing::ElementsAre("id_reuse(0)", "0@1d"));
}

TEST(PrefetchOfANode, ReadsAnEighthOfItsCacheAtATime) {
  constexpr std::size_t kCacheBytes = 16'000;
  PackedNode on([](NodeConfig& config) {
    config.entry_cache_bytes = kCacheBytes;
    config.packs.after_ms = 1'000'000'000;
  });
  Request retry;
  for (std::size_t i = 0; i < 200; ++i) {
    retry.events.push_back({.id = std::to_string(i)});
    on.publish({.events = {retry.events.back(), {.body = std::string(500, 'x')}}});
  }
  for (const char* const when : {"at once", "after a start"}) {
    const wire::Outcome outcome = on.write(view_of(retry));
    EXPECT_THAT(std::get<wire::Published>(outcome).results,
                testing::Each(testing::Property(&wire::EventResult::is_duplicate, true)));
    EXPECT_THAT(on.node->counters().ids.apply.prefetched_bytes,
                testing::AllOf(testing::Gt(0U), testing::Lt(kCacheBytes / 8)))
        << when;
    on.restart();
  }
}

TEST(PrefetchOfANode, GetsTheRowsOfPacksInParts) {
  PackedNode on([](NodeConfig& config) {
    config.entry_cache_bytes = 1;
    config.packs.merges = false;
  });
  constexpr std::uint64_t kTenants = 6;
  for (std::uint64_t tenant = 0; tenant < kTenants; ++tenant) {
    on.publish(batch_of_tenant(tenant));
    on.pack_all();
  }
  PackedIdSearch search(on.shelf(), {{.hash = hash_of_batch("1001"), .topic = {}, .source = {}, .id = "1001"}});
  std::vector<Position> firsts;
  while (!search.is_done()) {
    const PackedIds part = search.next(1).value();
    for (const auto& [hash, rows] : part) {
      ASSERT_EQ(rows.size(), 1U);
      firsts.push_back(decode_batch_results(rows.front().detail).value().events.front().position);
    }
  }
  EXPECT_EQ(firsts.size(), kTenants);
  EXPECT_TRUE(std::ranges::is_sorted(firsts));
  EXPECT_EQ(on.publish(batch_of_tenant(4)), "0@5d");
}

// OwnRepeats looks for an earlier try of one request, under a key that any number of tenants may have used.
TEST(PrefetchOfANode, ForItsOwnRetryKeepsNoRowOfAnotherRequest) {
  PackedNode on;
  constexpr std::uint64_t kTenants = 6;
  for (std::uint64_t tenant = 0; tenant < kTenants; ++tenant) { on.publish(batch_of_tenant(tenant)); }
  on.pack_all();
  TurnsAtOnce turns;
  NoBucket bucket(on.state(), on.disk());
  PackReads packs(on.state(), on.disk(), bucket.link, turns, 0, {});
  const auto rows_kept_for = [&](std::uint64_t request_number) {
    const PackedName key{.hash = hash_of_batch("1001"), .topic = {}, .source = {}, .id = "1001"};
    std::optional<PackedIds> kept;
    packs.ids_of_request({key}, request_number,
                         [&kept](const std::expected<PackedIds, ReadError>& found) { kept = found.value(); });
    on.settle();
    return kept.value()[key.hash].size();
  };
  EXPECT_EQ(rows_kept_for(0), kTenants) << "none of them was forwarded, so all have this number";
  EXPECT_EQ(rows_kept_for(7), 0U);
}

}  // namespace
}  // namespace weir::broker::test
