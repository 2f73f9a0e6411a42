// What a Client remembers from one claim to the next. It belongs to that client, and has its thread rule.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/group_view.hpp"

namespace weir::client {

class GroupMemory {
 public:
  /// What a request that may create a group says about it.
  struct Shape {
    std::vector<std::string> patterns;
    Order order = Order::none;  ///< none: any
    std::uint64_t lanes = 0;    ///< 0: any
  };

  /// True if a broker has confirmed that the group has this shape. A claim then does not create it again.
  [[nodiscard]] bool has_joined(std::string_view group, const Shape& shape) const;
  void note_joined(std::string_view group, Shape shape);
  /// The order of a group that it may have joined has changed.
  void note_order(std::string_view group, Order order, std::uint64_t lanes);
  void forget(std::string_view group);

  /// The id for the group's next claim. It stays until `note_leased`, so that a later claim picks up a lease whose
  /// response was lost. A child of fork() gets other ids than its parent.
  [[nodiscard]] std::string claim_id(std::string_view group);
  void note_leased(std::string_view group);

 private:
  struct Group {
    Shape shape = {};
    std::string claim_id = {};
  };
  Group& entry(std::string_view group);

  std::map<std::string, Group, std::less<>> groups_;
};

}  // namespace weir::client
