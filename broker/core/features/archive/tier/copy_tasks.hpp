// Carries out the leader's orders to upload a pack or to verify its copy (docs/design/packs.md#upload).
// Runs on the core strand. Everything that it is given outlives it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "broker/core/history/objects/bucket_link.hpp"
#include "broker/core/history/packer/packer.hpp"
#include "broker/core/tasks/scope.hpp"

namespace weir::broker {

/// Sends to a member, which may be this node. Never calls back from inside the call.
using SendCopyMessage = std::function<void(raft::NodeId to, wire::CopyMessage message)>;

class CopyTasks {
 public:
  CopyTasks(const LocalState& state, const Packer& packer, BucketLink& link, Disk& disk, SendCopyMessage send)
      : state_(state), packer_(packer), link_(link), disk_(disk), send_(std::move(send)) {}

  /// An order may come more than once. It always gets a response.
  void receive(raft::NodeId leader, const wire::CopyMessage& order);
  [[nodiscard]] std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }

 private:
  /// Why this node cannot carry it out; empty if it has begun to.
  [[nodiscard]] std::string begin(raft::NodeId leader, const wire::CopyMessage& order);
  void finish(raft::NodeId leader, const wire::CopyMessage& order, const BucketResult<wire::PackCopy>& copy);

  const LocalState& state_;
  const Packer& packer_;
  BucketLink& link_;
  Disk& disk_;
  SendCopyMessage send_;
  std::deque<wire::CopyMessage> responses_;  ///< to the latest orders, and to all that are running
  std::uint64_t uploaded_bytes_ = 0;
  Scope scope_;
};

}  // namespace weir::broker
