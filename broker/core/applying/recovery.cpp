#include "broker/core/applying/recovery.hpp"

#include <utility>

#include "broker/core/consensus/configuration.hpp"
#include "broker/core/tasks/lane.hpp"

namespace weir::broker {

Recovery::Recovery(const Self& self, Members& members, LocalState& state, Agreement& agreement, Levels& levels,
                   Applier& applier, Checkpoints& checkpoints, Disk& disk, Life& life, raft::Recovered log, Hooks hooks)
    : self_(self),
      members_(members),
      state_(state),
      agreement_(agreement),
      levels_(levels),
      applier_(applier),
      checkpoints_(checkpoints),
      disk_(disk),
      life_(life),
      hooks_(std::move(hooks)),
      log_(std::move(log)) {}

void Recovery::loading_failed(const storage::Error& error, Load load) {
  if (error.code != storage::Errc::disk_full) { return life_.fail(error); }
  waiting_for_room_ = load;
  if (!std::exchange(has_lacked_room_, true)) {
    life_.notice("this node applies nothing until its disk has room for the index of its packs: " + error.text);
  }
}

void Recovery::retry_loading() {
  if (const Load load = std::exchange(waiting_for_room_, nullptr)) { (this->*load)(); }
}

// --- a start

void Recovery::start() {
  checkpoints_.load(scope_.guard([this](std::expected<std::optional<Checkpoints::Loaded>, storage::Error> loaded) {
    if (loaded) {
      begin_with(*std::move(loaded));
    } else {
      loading_failed(loaded.error(), &Recovery::start);
    }
  }));
}

/// `loaded` is the newest checkpoint, if there is one.
void Recovery::begin_with(std::optional<Checkpoints::Loaded> loaded) {
  std::optional<wire::ConfigEntry> latest;
  if (loaded) {
    if (const auto fits = begin_behind(*loaded); !fits) {
      life_.fail(fits.error());
      return;
    }
    take_configuration(loaded->config, latest);
    loaded_ = std::move(loaded);
  } else if (log_.first_index > raft::Index{1}) {
    life_.fail("the log begins with entry " + std::to_string(log_.first_index.value) +
               " and no checkpoint says what was before it");
  }
  if (!life_.has_failed()) { read_configurations(0, std::move(latest)); }
}

/// FAULTS 27: checks that the log meets the checkpoint. Entries that the checkpoint covers are committed and applied
/// (FAULTS 19).
std::expected<void, std::string> Recovery::begin_behind(const Checkpoints::Loaded& loaded) {
  const std::string place = "the checkpoint of entry " + std::to_string(loaded.index.value);
  if (loaded.index.next() < log_.first_index || loaded.index > log_.last_index) {
    return std::unexpected(place + " does not meet the log, which has entries " +
                           std::to_string(log_.first_index.value) + " to " + std::to_string(log_.last_index.value));
  }
  if (const auto founding = members_.remember_founding(loaded.founding_data); !founding) {
    return std::unexpected(place + ": its founding CONFIG: " + founding.error());
  }
  log_.snapshot_index = loaded.index;
  if (loaded.index.next() == log_.first_index) { log_.prev_term = loaded.term; }
  return {};
}

/// Raft must know every configuration in the log: if a change is not committed, the configuration before it returns.
/// Those before the newest checkpoint cannot return.
void Recovery::read_configurations(std::size_t number, std::optional<wire::ConfigEntry> latest) {
  while (number < log_.config_entries.size() && log_.config_entries[number] <= members_.latest_index()) { ++number; }
  if (number == log_.config_entries.size()) {
    if (!latest) {
      life_.fail("the log has no CONFIG entry");
      return;
    }
    hooks_.started(*std::move(latest), std::move(log_));
    return;
  }
  const raft::Index index = log_.config_entries[number];
  disk_.read(index, index, 1,
             scope_.guard([this, number, index](std::expected<std::vector<raft::Entry>, storage::Error> read) {
               if (!read || read->empty()) {
                 life_.fail(read ? missing_entry(index) : read.error());
                 return;
               }
               std::optional<wire::ConfigEntry> next;
               take_configuration(read->front(), next);
               if (next) { read_configurations(number + 1, std::move(next)); }
             }));
}

/// Adds a configuration that Raft must know when it begins. `latest` stays unchanged if the entry cannot be read.
void Recovery::take_configuration(const raft::Entry& entry, std::optional<wire::ConfigEntry>& latest) {
  auto config = wire::decode_config(entry.data);
  if (!config) {
    life_.fail("log entry " + std::to_string(entry.index.value) + ": " + config.error().text);
    return;
  }
  log_.configurations.push_back({.index = entry.index, .configuration = to_configuration(*config, self_.identity())});
  members_.remember(entry.index, *config);
  if (entry.index == kFoundingIndex) {
    [[maybe_unused]] const auto remembered = members_.remember_founding(entry.data);
  }
  latest = *std::move(config);
}

void Recovery::restore() {
  if (!loaded_) { return; }
  raft::Entry in_force = std::move(loaded_->config);
  put_in_place(*std::exchange(loaded_, std::nullopt));
  if (!life_.has_failed()) { applier_.resume(std::move(in_force)); }
}

void Recovery::put_in_place(Checkpoints::Loaded loaded) {
  destroy_in_lane(disk_, std::exchange(state_, std::move(loaded.state)));
  if (const auto restored = agreement_.restore(loaded.index, loaded.digest_data); !restored) {
    life_.fail("the checkpoint of entry " + std::to_string(loaded.index.value) + ": " + restored.error());
  }
  levels_.check();
}

// --- a snapshot

void Recovery::installing(const raft::Snapshot& snapshot) {
  auto config = wire::decode_config(snapshot.config.data);
  if (!config) {
    life_.fail("the snapshot of entry " + std::to_string(snapshot.index.value) +
               ": its CONFIG: " + config.error().text);
    return;
  }
  members_.remember(snapshot.config.index, *std::move(config));
  waiting_for_room_ = nullptr;
  has_lacked_room_ = false;
  life_.begin_install();
}

void Recovery::installed() {
  ++snapshots_installed_;
  load_snapshot();
}

void Recovery::load_snapshot() {
  checkpoints_.load(scope_.guard([this](std::expected<std::optional<Checkpoints::Loaded>, storage::Error> loaded) {
    if (life_.has_failed()) { return; }
    if (!loaded) {
      loading_failed(loaded.error(), &Recovery::load_snapshot);
      return;
    }
    if (!*loaded) {
      life_.fail("a snapshot was installed that holds no checkpoint");
      return;
    }
    take_over(**std::move(loaded));
  }));
}

/// All parts see a jump forward, as if everything in between had been applied at once.
void Recovery::take_over(Checkpoints::Loaded loaded) {
  if (loaded.index < state_.applied_index()) {
    life_.fail("a snapshot was installed that is older than what was applied");
    return;
  }
  if (const auto founding = members_.remember_founding(loaded.founding_data); !founding) {
    life_.fail("the snapshot of entry " + std::to_string(loaded.index.value) +
               ": its founding CONFIG: " + founding.error());
    return;
  }
  const raft::Index reached = loaded.index;
  raft::Entry in_force = std::move(loaded.config);
  put_in_place(std::move(loaded));
  life_.end_install();
  if (!life_.has_failed()) { hooks_.skipped(reached, std::move(in_force)); }
}

}  // namespace weir::broker
