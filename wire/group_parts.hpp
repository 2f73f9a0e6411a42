// Parts of lanes as FlatBuffers structs, which entry.fbs and raft.fbs both have. Private to wire/*.cpp. No thread rule.
#pragma once

#include <vector>

#include "wire/flat.hpp"
#include "wire/group.hpp"
#include "wire/rules.hpp"

namespace weir::wire {

/// A lane may lose a stretch and gain one in the same change.
inline constexpr std::size_t kGroupPartsMax = std::size_t{2} * kLanesMax;

template <class Struct>
[[nodiscard]] flatbuffers::Offset<flatbuffers::Vector<const Struct*>> encode_parts(
    flatbuffers::FlatBufferBuilder& builder, const std::vector<GroupPart>& parts) {
  if (parts.empty()) { return 0; }
  std::vector<Struct> structs;
  structs.reserve(parts.size());
  for (const GroupPart& part : parts) { structs.emplace_back(part.from.value, part.to.value, part.lane, part.count); }
  return builder.CreateVectorOfStructs(structs);
}

template <class Struct>
[[nodiscard]] std::vector<GroupPart> decode_parts(const flatbuffers::Vector<const Struct*>* structs, Rules& rules) {
  std::vector<GroupPart> parts;
  if (structs == nullptr) { return parts; }
  rules.that(structs->size() > 0 && structs->size() <= kGroupPartsMax, "parts: 1 to 2,048");
  rules.that(well_placed(structs->Data(), kAlignment), "parts: aligned");
  if (!rules.hold()) { return parts; }
  for (const Struct* part : *structs) {
    rules.number(part->to(), "part: below 2^62");
    rules.that(part->from() < part->to() && part->lane() < kLanesMax, "part: not empty, of a lane below 1,024");
    rules.that(parts.empty() || parts.back().lane <= part->lane(), "parts: lanes never fall");
    parts.push_back(
        {.lane = part->lane(), .count = part->count(), .from = Position{part->from()}, .to = Position{part->to()}});
  }
  return parts;
}

}  // namespace weir::wire
