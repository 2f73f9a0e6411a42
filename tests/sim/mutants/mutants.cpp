#include "tests/sim/mutants/mutants.hpp"

#include <array>

#include "tests/sim/mutants/woven.hpp"

namespace weir::sim {
namespace {

constexpr std::array kAroundCore{
    MutantRow{"flush_lies", "the disk reports a write as durable before it writes", Mistake::flush_lies},
    MutantRow{"vote_not_kept", "the disk keeps the term and forgets the vote", Mistake::vote_not_kept},
    MutantRow{"tail_lost", "a crash loses the newest synced entry", Mistake::tail_lost},
    MutantRow{"wiped_unnoticed", "FAULTS 24: a wiped voter comes back under its old incarnation, and votes",
              Mistake::wiped_unnoticed},
    MutantRow{"forward_repeated", "the network delivers a forwarded write twice", Mistake::forward_repeated},
    MutantRow{"refusal_flipped", "refused votes arrive as granted", Mistake::refusal_flipped},
    MutantRow{"reply_inflated", "append replies claim one entry more than they have", Mistake::reply_inflated},
    MutantRow{"frame_unchecked", "a net thread's frames hold other bodies than the request", Mistake::frame_unchecked},
    MutantRow{"digest_miscomputed", "a framed request carries wrong digests", Mistake::digest_miscomputed},
};

std::string_view switched_on;

}  // namespace

std::vector<MutantRow> mutant_rows() {
  std::vector<MutantRow> rows = woven_mistakes();
  rows.insert(rows.end(), kAroundCore.begin(), kAroundCore.end());
  return rows;
}

void switch_on(std::string_view name) {
  switched_on = name;
}

bool is_switched_on(std::string_view mistake) {
  return mistake == switched_on;
}

}  // namespace weir::sim
