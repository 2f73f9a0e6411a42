// FAULTS 81: whom a node dials, and where.
#include "broker/core/members/dialling.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/core/members/copy_checks.hpp"
#include "broker/core/members/handshakes.hpp"
#include "tests/support/core/node_fixture.hpp"

namespace weir::broker::test {
namespace {

/// n1, a follower of n2. Its `peers` are those of the first CONFIG.
class Dialling : public testing::Test {
 protected:
  using Addresses = std::vector<std::string>;

  Dialling() { members_.begin(config_of(kThree)); }

  [[nodiscard]] static NodeConfig settings() {
    NodeConfig config;
    config.name = "n1";
    config.members = kThree;
    config.raft_address = "n1:7401";
    config.cluster.peer_addresses = {{"n1", "n1:7401"}, {"n2", "n2:7401"}, {"n3", "n3:7401"}};
    return config;
  }
  void connect(const std::string& name, const std::string& cluster, std::uint64_t incarnation, const std::string& at) {
    wire::Hello hello = hello_of(name, cluster, incarnation);
    hello.raft_address = at;
    on_connected(peers_[id_of(name)], hello, at);
  }
  [[nodiscard]] Addresses addresses_of(const std::string& name) {
    effects_ = redial(peers_, local_);
    forget_former_peers(peers_, local_);
    check_invariants(peers_);
    return row_of(peers_, id_of(name)).dialled.addresses;
  }
  [[nodiscard]] bool disconnects(const std::string& name) const {
    return std::ranges::any_of(effects_, [&name](const auto& effect) {
      const auto* disconnect = std::get_if<DisconnectPeer>(&effect);
      return disconnect != nullptr && disconnect->peer == id_of(name);
    });
  }

  Self self_{settings(), {.node = "n1", .incarnation = 1, .cluster_id = "c"}, {}};
  Members members_{self_};
  LocalView local_{.self = self_, .members = members_, .has_log = true, .leader = id_of("n2"), .is_settled = true};
  PeerTable peers_;
  PeerEffects effects_;
};

TEST_F(Dialling, AnOldConfigEntryTakesNoAddressAwayAndLeavesNoneBehind) {
  connect("n2", "c", 22, "new:7401");
  wire::ConfigEntry old = config_of(kThree);
  old.members[1].raft_address = "former:7401";
  members_.begin(old);
  EXPECT_EQ(addresses_of("n2"), (Addresses{"new:7401", "n2:7401", "former:7401"}));
  members_.begin(config_of(kThree));
  EXPECT_EQ(addresses_of("n2"), (Addresses{"new:7401", "n2:7401"}));
  EXPECT_FALSE(disconnects("n2"));
  EXPECT_THAT(redial(peers_, local_), testing::IsEmpty());
}

TEST_F(Dialling, ARemovedMemberIsDialledOnlyWhileItIsConnectedOrMayBeNeeded) {
  connect("n3", "c", 3, "n3:7401");
  members_.begin(config_of({"n1", "n2"}));
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"});
  on_disconnected(peers_, local_, id_of("n3"), 0);
  EXPECT_EQ(addresses_of("n3"), Addresses{});
  EXPECT_TRUE(disconnects("n3")) << "if it still runs, it calls again";
  EXPECT_FALSE(peers_.contains(id_of("n3")));

  local_.leader = raft::kNobody;
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"}) << "a later CONFIG may name it";
  local_.leader = id_of("n1");
  members_.begin(config_of({"n1"}));
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"}) << "it may belong to a second cluster";
}

TEST_F(Dialling, AnAddressThatAnotherMemberHasTakenIsLeftAlone) {
  connect("n2", "c", 2, "n3:7401");
  EXPECT_EQ(addresses_of("n3"), Addresses{});
  on_disconnected(peers_, local_, id_of("n2"), 0);
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"});
}

TEST_F(Dialling, AnEmptyNodeUnderAMembersNameIsNotFollowedBeforeItIsAdmitted) {
  connect("n3", "", 33, "new:7401");
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"});
  EXPECT_FALSE(with_moved_member(peers_, local_));
}

TEST_F(Dialling, TheMachineThatAMemberHasReplacedMustShakeHandsAgain) {
  connect("n3", "c", 3, "n3:7401");
  wire::ConfigEntry replaced = config_of(kThree);
  replaced.members[2].incarnation = 33;
  replaced.members[2].raft_address = "new:7401";
  members_.begin(replaced);
  effects_ = on_poll(peers_, local_, std::nullopt);
  EXPECT_TRUE(disconnects("n3"));
  EXPECT_NE(on_callee(peers_, local_, hello_of("n3", "c", 3)).refusal, "");
}

TEST_F(Dialling, ARemovedMemberForbidsTheVoteUntilThisNodeHasAllThatWasCommitted) {
  static_cast<void>(addresses_of("n3"));
  static_cast<void>(
      on_refusal(peers_, local_, id_of("n3"), {.hello = hello_of("n3", "c", 3), .refusal = "no", .older_copy = true}));
  members_.begin(config_of({"n1", "n2"}));
  local_.is_settled = false;
  EXPECT_EQ(addresses_of("n3"), Addresses{"n3:7401"});
  EXPECT_TRUE(row_of(peers_, id_of("n3")).forbids_vote());
  local_.is_settled = true;
  forget_former_peers(peers_, local_);
  EXPECT_FALSE(row_of(peers_, id_of("n3")).forbids_vote());
  EXPECT_EQ(addresses_of("n3"), Addresses{});
}

}  // namespace
}  // namespace weir::broker::test
