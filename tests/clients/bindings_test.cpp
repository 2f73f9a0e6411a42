// Programs written for the first release take the library's structs apart by their members of that time.
#include "clients/cpp/bindings.hpp"

#include <gtest/gtest.h>

#include "clients/cpp/endpoint.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/views.hpp"

namespace weir::client {
namespace {

TEST(Bindings, NameTheMembersOfTheFirstRelease) {
  Endpoint endpoint{.host = "a", .port = 7};
  auto& [host, port] = endpoint;
  port = 8;
  EXPECT_EQ(endpoint.address(), "a:8");
  EXPECT_EQ(host, "a");

  const GroupClaim claimed{.lease = "L1", .generation = 2, .expires = "t", .events = {}, .cursor = "c", .gap = "g"};
  const auto& [lease, generation, expires, events, cursor, gap] = claimed;
  EXPECT_EQ(lease + expires + cursor + gap, "L1tcg");
  EXPECT_EQ(generation + events.size(), 2U);

  GroupAnswer answer;
  answer.group.group = "g";
  answer.json = "{}";
  const auto& [group, json] = answer;
  const auto [name, patterns, at, count, lag, leases] = group;
  EXPECT_EQ(name + json + at, "g{}");
  EXPECT_EQ(patterns.size() + count + lag + leases.size(), 0U);
  GroupLeaseView held;
  held.lease = "L2";
  const auto& [number, from, to, ends] = held;
  EXPECT_EQ(number + from + to + ends, "L2");

  const auto [data, id, source, key, type, headers] = OutgoingEvent{.data = "d"};
  EXPECT_EQ(data + id + source + key + type, "d");
  EXPECT_TRUE(headers.empty());
  static_assert(std::tuple_size_v<Published> == 7 && std::tuple_size_v<BatchPublished> == 4);
  static_assert(std::tuple_size_v<ClaimOptions> == 6 && std::tuple_size_v<ReceivedEvent> == 8);
  static_assert(std::tuple_size_v<PageOptions> == 7);

  ClusterView cluster;
  cluster.leader = "n2";
  const auto& [self, leader, members] = cluster;
  EXPECT_EQ(leader, "n2");
  EXPECT_TRUE(members.empty());
  const auto& [node, role, http, raft, term, last, commit, applied, match, flush, disk, uptime, healthy] = self;
  EXPECT_EQ(node + role + http + raft, "");
  EXPECT_FALSE(term || last || commit || applied || match || flush || disk || uptime || healthy);
}

}  // namespace
}  // namespace weir::client
