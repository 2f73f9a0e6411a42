#include "broker/core/features/kafka/piece_pace.hpp"

#include <algorithm>

namespace weir::broker {
namespace {

constexpr std::uint64_t kPaceSecondUs = 1'000'000;
/// Beside other publishers, a pause is this many times as long as its piece took. Packing the piece needs that time.
constexpr std::uint64_t kPausePerPiece = 4;
/// So that the transaction also ends beside those who keep the cluster busy.
constexpr std::uint64_t kPiecePauseUsMax = 100'000;

}  // namespace

void PiecePace::begin(const StagedSize& piece, Position last, std::uint64_t limit_per_s, std::uint64_t now_us) {
  // Before the first piece, the new events are the transaction's own envelopes.
  if (last > own_to_ && now_us < next_us_ + kPiecePauseUsMax) { others_until_us_ = now_us + kPaceSecondUs; }
  own_to_ = last + piece.records;
  begun_us_ = now_us;
  next_us_ = now_us + (limit_per_s == 0 ? 0 : std::min(piece.bytes * kPaceSecondUs / limit_per_s, kPaceSecondUs));
}

void PiecePace::end(std::uint64_t now_us) {
  const std::uint64_t pause_us = std::min((now_us - begun_us_) * kPausePerPiece, kPiecePauseUsMax);
  next_us_ = std::max(next_us_, now_us + (now_us < others_until_us_ ? pause_us : 0));
}

}  // namespace weir::broker
