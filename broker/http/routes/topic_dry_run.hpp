// `dry_run=true`: what a removal of topics, or a change of settings, would delete now (docs/api/topics.md#dry-runs).
// Runs on the connection's net thread.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <vector>

#include "broker/core/features/admin/capacity.hpp"
#include "broker/core/names/topic.hpp"
#include "broker/http/inputs/reader.hpp"
#include "broker/http/routes/route.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

struct ChangeOptions {
  std::uint32_t timeout_ms = 0;
  bool is_dry_run = false;
};
/// The inputs `timeout` and `dry_run`.
[[nodiscard]] ChangeOptions change_options(const Request& request, const NetThread& thread);

/// Adds the member `capacity` to the response of any dry run, unless that has failed or there is no use.
void add_capacity(Response& response, const CapacityUses& uses);

/// For a change of one topic, or of the defaults of a pattern. `assumed`: changes of patterns that it takes as done.
[[nodiscard]] Answer dry_run_change(std::shared_ptr<NetThread> thread, wire::TopicChange asked,
                                    std::vector<wire::TopicChange> assumed, std::uint32_t timeout_ms);
/// For the removal of all topics that match.
[[nodiscard]] Answer dry_run_removal(std::shared_ptr<NetThread> thread, Pattern pattern, std::uint32_t timeout_ms);

}  // namespace weir::broker::http
