// The evidence for setting a generation aside, and for taking it back (docs/design/log.md#damage). DataFolder keeps the
// mark. Any thread; every function blocks for as long as the disk takes.
#pragma once

#include <chrono>
#include <expected>
#include <string>

#include "storage/error.hpp"
#include "storage/folder.hpp"

namespace weir::storage {

/// Before each repetition of a failed read. All of them outlast a controller's reset or a switch to another path. An
/// error that lasts longer sets the data aside, from where it can be taken back.
inline constexpr std::chrono::milliseconds kRereadPause{1'000};
inline constexpr int kRereadsMax = 3;

/// For the text of a failed read that has not passed, at a node that does not replace its data by itself.
inline constexpr const char* kStillUnreadableAdvice =
    "; repeated reads have failed too: repair the disk, or move the whole data folder away and start again, the node "
    "then joins as a new member and copies from its peers (a cluster of one: restore a backup)";

/// True if `error` is a failed read, and the disk returns every byte of its file after a pause. False: it is
/// evidence of damage.
[[nodiscard]] std::expected<bool, Error> has_passed(const std::string& folder, const Error& error,
                                                    std::chrono::milliseconds pause = kRereadPause);

/// Whether a node could start with the copy that was set aside. Verifies every byte of its log, state and checkpoints;
/// packs are repaired one by one. Requires Damage::is_refutable(), and that this process holds the folder.
[[nodiscard]] std::expected<void, Error> verify_quarantined(const std::string& folder, const Damage& damage,
                                                            const std::string& node_name);

/// Puts the verified copy in place of the empty generation. False, and nothing changes, if that one has joined a
/// cluster: the node may have voted or acknowledged with it. For callers that have no store open.
[[nodiscard]] std::expected<bool, Error> take_back_quarantined(const std::string& folder);

}  // namespace weir::storage
