// Tells which ids are certainly not in a run: a Bloom filter that keeps all bits of an id in one cache line. One thread
// builds it; then any thread may read it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/huge_pages.hpp"
#include "storage/ids/id_run.hpp"
#include "storage/prefetch.hpp"
#include "storage/row_format.hpp"

namespace weir::storage {

class IdFilter {
 public:
  /// 24 bits per id: about one in 11,000 unknown ids seems to be in a run, so that a handful of runs together stay
  /// below one in 1,000.
  static constexpr std::uint64_t kBitsOfId = 24;

  explicit IdFilter(std::uint64_t ids) : lines_((ids * kBitsOfId + kLineBits - 1) / kLineBits + 1) {}

  void add(IdKey key) {
    Line& line = lines_[line_of(key)];
#pragma GCC unroll 8
    for (const unsigned bit : bits_of(mixed(key))) { line[bit / 64] |= std::uint64_t{1} << (bit % 64); }
  }
  [[nodiscard]] bool may_contain(IdKey key) const {
    const Line& line = lines_[line_of(key)];
    const auto bits = bits_of(mixed(key));
    const auto holds = [&](std::size_t number) { return line[bits[number] / 64] >> (bits[number] % 64) & 1U; };
    // Half of the bits rule out nearly every id that is not there. The processor could not predict which one does.
    if ((holds(0) & holds(1) & holds(2) & holds(3)) == 0) { return false; }
    return (holds(4) & holds(5) & holds(6) & holds(7)) != 0;
  }
  /// As IdRun::add_candidates.
  void add_candidates(std::span<const IdKey> keys, std::vector<std::uint32_t>& numbers) const {
    // Each look-up asks for one line ahead. That takes half the time of asking for many lines at once.
    constexpr std::size_t kAhead = 16;
    for (const IdKey key : keys | std::views::take(kAhead)) { prefetch(key); }
    for (std::uint32_t i = 0; i < keys.size(); ++i) {
      if (i + kAhead < keys.size()) { prefetch(keys[i + kAhead]); }
      if (may_contain(keys[i])) { numbers.push_back(i); }
    }
  }
  /// Has the memory fetched that may_contain will need.
  void prefetch(IdKey key) const { prefetch_line(&lines_[line_of(key)]); }
  [[nodiscard]] std::size_t memory_bytes() const { return lines_.size() * sizeof(Line); }

  // --- as bytes: the lines' words, lowest byte first
  void append_to(std::string& out) const {
    const std::size_t begin = out.size();
    out.resize(begin + memory_bytes());
    std::size_t at = begin;
    for (const Line& line : lines_) {
      for (const std::uint64_t word : line) { store(out.data() + std::exchange(at, at + 8), word); }
    }
  }
  [[nodiscard]] static bool is_size(std::uint64_t bytes) { return bytes != 0 && bytes % sizeof(Line) == 0; }
  /// A filter whose bytes follow with load(). Requires is_size().
  [[nodiscard]] static IdFilter of_size(std::uint64_t bytes) {
    IdFilter filter(0);
    filter.lines_.resize(bytes / sizeof(Line));
    return filter;
  }
  /// Takes a piece of the filter's bytes that begins at `at`. Both are a number of whole lines.
  void load(std::size_t at, std::string_view piece) {
    for (std::size_t from = 0; from < piece.size(); from += sizeof(Line)) {
      Line& line = lines_[(at + from) / sizeof(Line)];
      for (std::size_t word = 0; word < line.size(); ++word) { line[word] = load_u64(piece, from + 8 * word); }
    }
  }

 private:
  using Line = std::array<std::uint64_t, 8>;
  static constexpr std::uint64_t kLineBits = 8 * sizeof(Line);

  /// The finalizer of splitmix64. A key has only 42 random bits, and eight bit positions in a line need 72.
  static std::uint64_t mixed(IdKey key) {
    std::uint64_t number = key.value + 0x9e3779b97f4a7c15ULL;
    number = (number ^ (number >> 30U)) * 0xbf58476d1ce4e5b9ULL;
    number = (number ^ (number >> 27U)) * 0x94d049bb133111ebULL;
    return number ^ (number >> 31U);
  }
  /// Lines are in the order of keys, like the run itself, so the filter is filled from its first line to its last.
  [[nodiscard]] std::size_t line_of(IdKey key) const {
    return static_cast<std::size_t>((key.value >> (IdKey::kBits - 32)) * lines_.size() >> 32U);
  }
  static std::array<unsigned, 8> bits_of(std::uint64_t hash) {
    std::uint64_t rest = hash * 0x9e3779b97f4a7c15ULL;
    std::array<unsigned, 8> bits{};
#pragma GCC unroll 8
    for (unsigned& bit : bits) {
      bit = static_cast<unsigned>(rest % kLineBits);
      rest = rest / kLineBits | hash << 55U;  // one number holds only seven positions
    }
    return bits;
  }

  std::vector<Line, HugePageAllocator<Line>> lines_;
};

}  // namespace weir::storage
