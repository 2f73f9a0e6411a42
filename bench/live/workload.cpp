#include "bench/live/workload.hpp"

#include <array>

namespace weir::bench::live {
namespace {

constexpr std::size_t kOnePatternIn = 5;
constexpr char kStampMark = '@';
constexpr std::size_t kStreamDigits = 6;
constexpr std::size_t kSequenceDigits = 8;
constexpr std::size_t kDueDigits = 15;

/// With a `wildcard`, the name is what subscribers ask for; without one, it is the topic.
std::string name_of(const Workload& workload, std::size_t stream, std::optional<std::string_view> wildcard) {
  const std::string& root = workload.root;
  if (stream >= workload.streams()) { return root + "/other/" + std::to_string(stream - workload.streams()); }
  if (workload.shape == Shape::keyed) { return root + "/keys"; }
  const std::size_t connection = stream % workload.connections;
  const std::size_t slot = workload.slot_of(stream);
  const std::string user = std::to_string(connection);
  if (workload.shape == Shape::any_level) {
    std::array levels{root, user, std::to_string(slot), std::to_string(stream)};
    const std::size_t turn = connection + slot;
    if (wildcard && turn % kOnePatternIn == 0) { levels[turn / kOnePatternIn % levels.size()] = *wildcard; }
    return levels[0] + '/' + levels[1] + '/' + levels[2] + '/' + levels[3];
  }
  if (slot + 1 != kOnePatternIn) { return root + '/' + user + '/' + std::to_string(slot); }
  const std::string level{wildcard.value_or("x")};
  return workload.shape == Shape::wide ? root + "/orders/" + level + '/' + user
                                       : root + '/' + user + "/orders/" + level;
}

void append_hex(std::string& out, std::uint64_t value, std::size_t digits) {
  while (digits-- > 0) { out += "0123456789abcdef"[(value >> (4 * digits)) & 15U]; }
}

std::uint64_t take_hex(std::string_view& text, std::size_t digits) {
  std::uint64_t value = 0;
  for (const char digit : text.substr(0, digits)) {
    value = (value << 4U) | static_cast<std::uint64_t>(digit <= '9' ? digit - '0' : digit - 'a' + 10);
  }
  text.remove_prefix(digits);
  return value;
}

}  // namespace

std::string Workload::topic(std::size_t stream) const {
  return name_of(*this, stream, std::nullopt);
}

std::string Workload::selector(std::size_t stream) const {
  return name_of(*this, stream, "*");
}

std::string make_payload(const Stamp& stamp) {
  constexpr std::string_view kEnd = "\"}";
  const auto due = static_cast<std::uint64_t>(stamp.due.time_since_epoch().count());
  std::string payload;
  payload.reserve(kPayloadSize);
  payload.append(R"({"m":")").push_back(kStampMark);
  append_hex(payload, stamp.stream, kStreamDigits);
  append_hex(payload, stamp.sequence, kSequenceDigits);
  append_hex(payload, due, kDueDigits);
  payload += R"(","text":")";
  // The top four bits of Knuth's linear congruential generator.
  for (std::uint64_t noise = due + stamp.stream; payload.size() < kPayloadSize - kEnd.size();) {
    noise = (noise * 6364136223846793005U) + 1;
    payload += static_cast<char>('a' + (noise >> 60U));
  }
  payload += kEnd;
  return payload;
}

std::optional<Stamp> find_stamp(std::string_view message) {
  const std::size_t mark = message.find(kStampMark);
  if (mark == std::string_view::npos || message.size() - mark <= kStreamDigits + kSequenceDigits + kDueDigits) {
    return std::nullopt;
  }
  message.remove_prefix(mark + 1);
  return Stamp{.stream = take_hex(message, kStreamDigits),
               .sequence = static_cast<std::uint32_t>(take_hex(message, kSequenceDigits)),
               .due = Clock::time_point{Clock::duration{static_cast<Clock::rep>(take_hex(message, kDueDigits))}}};
}

}  // namespace weir::bench::live
