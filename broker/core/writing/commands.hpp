// What the write path needs to know about a request, whatever its kind. Each kind has one block in commands.cpp that
// answers all of this. Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/ports/write_job.hpp"
#include "wire/level.hpp"
#include "wire/peer_message.hpp"

namespace weir::broker {

class Topics;

/// What a write does to the disk, which decides when a node that is short of space refuses it.
enum class DiskUse : std::uint8_t {
  events = 1,   ///< it takes space permanently, and must be packed
  id = 2,       ///< it takes space permanently
  change = 3,   ///< it is small
  urgent = 4,   ///< it is small, and may free space or withdraw a right
  removal = 5,  ///< it removes a topic that exists, which can happen only once
};
[[nodiscard]] inline bool is_permanent(DiskUse use) {
  return use == DiskUse::events || use == DiskUse::id;
}

// --- admission
/// What it takes in an entry, at most.
[[nodiscard]] std::size_t size_of(const WriteRequest& request);
/// The level from which on all members understand the request. An older one would stop at the entry, and an older
/// leader would close the connection that brings it.
[[nodiscard]] wire::Level level_of(const WriteRequest& request);
/// The refusal if the request breaks a rule that holds in every state.
[[nodiscard]] std::optional<wire::Refused> validate(const WriteRequest& request);
[[nodiscard]] DiskUse disk_use(const WriteRequest& request, const Topics& topics);
/// The one topic that it may create, for quotas; empty = none. Those of events are counted with the events.
[[nodiscard]] std::string_view topic_created_by(const WriteRequest& request, const Topics& topics);
/// A topic that it would create as a side effect, which is forbidden without topics.auto_create. The name is empty if
/// the request asks for just that, whether or not the topic exists.
[[nodiscard]] std::optional<std::string_view> missing_topic(const WriteRequest& request, const Topics& topics);

// --- routing
[[nodiscard]] Repeatable repeatable(const WriteRequest& request, const Topics& topics);
/// Only the leader of this term may append it; 0 = any leader may.
[[nodiscard]] raft::Term only_term(const WriteRequest& request);
/// Null unless it is a want, which waits at the leader and does not go into the log.
[[nodiscard]] const wire::Want* want_in(const WriteRequest& request);
/// Whether the leader retries it while a transaction's commit is in the way. If not, its client does.
[[nodiscard]] bool waits_for_transactions(const WriteRequest& request);

// --- encoding
/// The command of the entry that it goes into. Only requests with the same command share an entry.
[[nodiscard]] raft::Command command_of(const WriteRequest& request);
/// One entry for jobs with the same command. `numbers` has their log numbers, or is empty.
[[nodiscard]] raft::Bytes encode_entry(std::span<const WriteJob> jobs, std::uint64_t time_ms,
                                       const std::vector<std::uint64_t>& numbers);
/// For wire::Forward::request.
[[nodiscard]] raft::Bytes encode_forwarded(const WriteRequest& request);
/// The error says why it is malformed.
[[nodiscard]] std::expected<WriteRequest, std::string> decode_forwarded(const wire::Forward& forward);

}  // namespace weir::broker
