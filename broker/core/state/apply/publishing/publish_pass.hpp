// Applies a PUBLISH or BATCH entry: it has each request decided, and then stored. Runs on the core strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/core/state/apply/publishing/entry_store.hpp"
#include "broker/core/state/apply/publishing/publish_check.hpp"

namespace weir::broker {

/// Requests see the effects of those before them in the same entry.
///
/// An entry of one request may have 65,536 events, each of a new topic. It is applied in several steps, and others look
/// at the state in between. All they see of the entry is that its new topics are there, without events, and
/// its delayed events: rows, commits and takes come last, and IdSearch finds no id before its entry is applied.
/// Requests that were merged are small (Coalescer), so their entry takes one step.
class PublishPass {
 public:
  PublishPass(const EntryScope& scope, DeltaWriter& delta, const DecodedEntryPtr& entry, const IdHashes& hashes,
              const Past& past);

  /// Looks at about so many events or topics. True: the entry is applied.
  [[nodiscard]] bool resume(std::size_t cost_max);
  /// What the entry did. Call once, at the end.
  [[nodiscard]] Applied take();

 private:
  enum class Stage : std::uint8_t { begin, check, store };

  /// True: the request has its outcome.
  [[nodiscard]] bool resume_request(Budget& budget);

  const std::uint32_t request_count_;
  EntryStore store_;
  PublishCheck check_;
  Stage stage_ = Stage::begin;
  std::vector<wire::Outcome> outcomes_;
};

}  // namespace weir::broker
