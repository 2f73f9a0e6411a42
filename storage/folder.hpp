// A node's data folder: who may use it, and which of its generations is the current one.
//
//   <folder>/LOCK                 locked with flock while a store is open; names its process, or a clean stop
//   <folder>/CREATING             exists while the first generation is created: unfinished files may be removed
//   <folder>/CURRENT              one line, the name of the generation in use
//   <folder>/gen-000001/          state.mdb, segment-*.mdb, checkpoint-*.wck
//   <folder>/gen-000002/          a leader's snapshot, until it is complete and CURRENT names it
//   <folder>/restoring/           exists while a backup is restored; without CURRENT, no store may be created here
//   <folder>/DAMAGED              names a generation that is set aside; it is kept until the node is whole
//   <folder>/saved-XXXXXX/        a data folder of its own, with a copy that only an operator may delete
//
// Thread rule: used by the thread that opens the store. Holds the lock until it is destroyed.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "storage/error.hpp"

namespace weir::storage {

/// On return, the names in the folder are durable.
[[nodiscard]] std::expected<void, Error> sync_folder(const std::string& path);

/// Where a backup is restored before it becomes the folder's first generation (DataFolder::adopt).
inline constexpr const char* kRestoringName = "/restoring";

/// "gen-000001/NAME" for the path of a file in a generation. Empty for any other path.
[[nodiscard]] std::string generation_file(const std::string& path);

/// The content of DAMAGED (docs/design/log.md#damage).
struct Damage {
  std::string condemned;  ///< name of the generation that must not be used
  std::string kept;       ///< the first generation condemned since the node was last whole; it is not removed
  std::string file;       ///< generation_file() in which the damage was found; empty = none
  std::string why;

  /// False: `kept` names a generation that cannot exist.
  [[nodiscard]] bool keeps_data() const;
  /// The copy that was set aside is in use again, and the cluster has yet to accept it.
  [[nodiscard]] bool is_taken_back() const;
  /// Verifying the kept copy's files can refute the reason. That is not so if it differs from the majority's, or is an
  /// older copy, or if a later generation was condemned too: the node may have acknowledged more with that one.
  [[nodiscard]] bool is_refutable() const;
};

/// What becomes of a generation that is condemned.
enum class OldData : std::uint8_t {
  kept = 1,     ///< until the node is whole again
  deleted = 2,  ///< when the store is next opened, to make room
};

/// Condemns the folder's current generation (DataFolder::condemn). For callers that have no store open.
[[nodiscard]] std::expected<void, Error> condemn_folder(const std::string& path, const Error& cause,
                                                        OldData old = OldData::kept);

class DataFolder {
 public:
  /// Creates the folder if it is missing (not its parents) and locks it. Errors: in_use if another store has it; setup
  /// if it cannot be created, read or written; damaged if there is data but nothing says which generation is current.
  /// On return, whatever the folder and its current generation show is on the disk (found_files.hpp).
  [[nodiscard]] static std::expected<DataFolder, Error> open(const std::string& path);

  DataFolder(DataFolder&& other) noexcept;
  DataFolder& operator=(DataFolder&&) = delete;
  ~DataFolder();

  /// No write or flush of the log has failed, and none will follow. The destructor then tells the next start so.
  void stop_cleanly() { stops_cleanly_ = true; }

  /// Path of the current generation; empty in a new folder.
  [[nodiscard]] const std::optional<std::string>& generation() const { return generation_; }

  /// Removes what an earlier attempt left, and creates the next generation, empty. Returns its path.
  [[nodiscard]] std::expected<std::string, Error> begin_generation();
  /// Makes the new generation the current one, for good. Requires that the files in it are durable.
  [[nodiscard]] std::expected<void, Error> finish_generation();
  /// For a new folder: makes `generation` its first one, atomically. It is the finished generation of a store that was
  /// created in kRestoringName and has been closed. The rest of kRestoringName is removed. After an error it stays, so
  /// that no store opens here.
  [[nodiscard]] std::expected<void, Error> adopt(const std::string& generation);
  /// Removes unfinished and old generations: all except the current one and the one that is kept.
  [[nodiscard]] std::expected<void, Error> remove_other_generations();
  /// The same generations, for the caller to remove in the background; ask again when they are gone. One that was begun
  /// is renamed, so that begin_generation() need not wait for that. Requires that it is no longer written to.
  [[nodiscard]] std::expected<std::vector<std::string>, Error> give_up_other_generations();
  /// Makes removals of generations, and of files in the current one, durable.
  [[nodiscard]] std::expected<void, Error> sync() const;

  /// Marks the current generation as unusable; durable on return. Also removes its seals, so that everything is
  /// verified before it is used again. Requires a current generation. A failed read sets no second generation aside
  /// (`io`): that one would be deleted, and may be whole.
  [[nodiscard]] std::expected<void, Error> condemn(const Error& cause, OldData old);
  /// Removes the files of the current generation if it is condemned and not kept.
  [[nodiscard]] std::expected<void, Error> empty_condemned();
  [[nodiscard]] const std::optional<Damage>& damage() const { return damage_; }
  [[nodiscard]] bool is_condemned() const;
  /// The node is whole again: removes DAMAGED. Returns paths that were kept until now, for the caller to remove.
  [[nodiscard]] std::expected<std::vector<std::string>, Error> forget_damage();
  /// Makes the kept generation the current one again. Requires that it has been verified.
  [[nodiscard]] std::expected<void, Error> take_back();
  /// Makes the generation of this name the current one, durably.
  [[nodiscard]] std::expected<void, Error> switch_to(const std::string& name);
  /// The same for this object alone: CURRENT stays as it is.
  void look_at(const std::string& name) { generation_ = path_ + "/" + name; }
  /// Moves a generation that is not the current one out of reach of all removals. Returns its new data folder.
  [[nodiscard]] std::expected<std::string, Error> save(const std::string& name);
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  DataFolder(std::string path, int lock) : path_(std::move(path)), lock_(lock) {}
  [[nodiscard]] std::expected<void, Error> find_generation();
  /// Fails if the folder has data although it has no CURRENT.
  [[nodiscard]] std::expected<void, Error> expect_new() const;
  /// Removes what is left if the last step of adopt(), or of finish_generation(), was cut short.
  [[nodiscard]] std::expected<void, Error> remove_creation_marks() const;
  [[nodiscard]] std::expected<void, Error> find_damage();
  [[nodiscard]] std::expected<void, Error> write_damage(Damage damage);
  [[nodiscard]] std::string next_generation() const;
  [[nodiscard]] std::expected<std::vector<std::string>, Error> other_generations() const;

  std::string path_;
  int lock_;  ///< descriptor of LOCK; -1 after a move
  std::optional<std::string> generation_;
  std::optional<Damage> damage_;
  bool stops_cleanly_ = false;
};

}  // namespace weir::storage
