// Where the search for each mistake begins (tests/sim/mutants/README.md#hints). A hint that is out of date only costs
// time.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <string>

#include "tests/sim/features.hpp"

namespace weir::sim {

struct Hint {
  std::uint64_t seed = 0;  ///< the one that caught the mistake last time; 0 = none
  Features with = {};
  Features without = {};
};
/// By the name of the mistake.
using Hints = std::map<std::string, Hint, std::less<>>;

/// Errors are for people.
[[nodiscard]] std::expected<Hints, std::string> read_hints(const std::string& path);
[[nodiscard]] std::expected<void, std::string> write_hints(const Hints& hints, const std::string& path);

}  // namespace weir::sim
