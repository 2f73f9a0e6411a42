// An entry that a command appends to a log while no node runs. Pure: no thread rule.
#pragma once

#include "raft/entry.hpp"
#include "wire/entry_checksum.hpp"

namespace weir::broker {

[[nodiscard]] inline raft::Entry offline_entry(raft::Index index, raft::Term term, raft::Command command,
                                               const raft::Bytes& data) {
  return {.index = index,
          .term = term,
          .command = command,
          .checksum = wire::entry_checksum(command, data.view()),
          .data = data};
}

}  // namespace weir::broker
