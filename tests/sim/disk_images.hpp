// Images of the members' disks, of which the others see only the handshakes (FAULTS 25). Some are booted beside their
// members, and some come in their place to a follower. Both begin after the healing, when it is certain what each node
// can know. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "tests/sim/dice.hpp"
#include "tests/sim/world.hpp"

namespace weir::sim {

class DiskImages {
 public:
  DiskImages(World& world, Dice dice) : world_(world), dice_(dice) {}

  void start();

 private:
  struct Image {
    SimNode* of = nullptr;
    wire::Hello hello = {};                 ///< of a process that starts from it
    std::uint64_t snapshots_installed = 0;  ///< by its node, when it was taken
  };
  /// A follower that hears a leader.
  struct Witness {
    SimNode* follower = nullptr;
    std::uint64_t boot = 0;
    SimNode* leader = nullptr;
    raft::Term term = {};
    bool operator==(const Witness&) const = default;
  };

  /// Nothing of a node that is empty or does not run.
  [[nodiscard]] std::optional<Image> take_image(SimNode& node);

  /// The image calls all nodes to which its member is connected, again and again. Each must refuse it, and blame
  /// nobody.
  void run_beside(const Image& image, std::uint64_t until_us);
  void call(const Image& image, SimNode& called);

  /// Once the member has acknowledged more than the image has, a follower must refuse that a second later.
  void outdate(const Image& image);
  [[nodiscard]] std::optional<Witness> witness(SimNode& follower, const Image& image) const;
  void come_back(const Image& image, SimNode& follower);

  World& world_;
  Dice dice_;
};

}  // namespace weir::sim
