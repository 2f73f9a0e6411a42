// Converts CONFIG entries between the bytes in the log and the Configuration that Raft works with
// (docs/design/consensus.md#configurations). Pure functions: no thread rule.
#pragma once

#include <cstdint>
#include <expected>
#include <string>

#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "raft/message.hpp"
#include "wire/config_entry.hpp"

namespace weir::broker {

/// This node with its current data folder. A member with the same name and another incarnation is somebody else.
struct OwnIdentity {
  raft::NodeId node;
  std::uint64_t incarnation = 0;
};

[[nodiscard]] raft::ConfigurationPtr to_configuration(const wire::ConfigEntry& config, const OwnIdentity& self);

/// Encodes the CONFIG entry, with its checksum, and adds the Configuration for Raft.
[[nodiscard]] raft::Proposal to_proposal(const wire::ConfigEntry& config, const OwnIdentity& self);

/// Decodes the CONFIG entries in a message. The error names the one that cannot be decoded.
[[nodiscard]] std::expected<void, std::string> decode_configurations(raft::Message& message, const OwnIdentity& self);

/// True for answers to a request. They only count if they come from the incarnation that CONFIG names.
[[nodiscard]] bool is_reply(const raft::Message& message);

}  // namespace weir::broker
