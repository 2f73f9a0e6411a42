// LMDB behind types that clean up after themselves: a data file, its transactions and its cursors. Only env.cpp
// includes lmdb.h.
//
// Thread rule: one thread at a time has a WriteTxn. A ReadTxn belongs to the thread that created it, lives inside one
// function, and sees the file as of its beginning. Views end with their transaction. An Env outlives its transactions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "storage/error.hpp"

struct MDB_env;
struct MDB_txn;
struct MDB_cursor;

namespace weir::storage {

struct Row {
  std::string_view key;
  std::string_view value;
};

/// What a commit flushes.
enum class Flush : std::uint8_t {
  data_and_meta = 1,  ///< both of LMDB's flushes: a commit survives a power cut
  data = 2,           ///< only the pages: a power cut may undo the last commit, but its pages are on disk
  none = 3,           ///< nothing: a power cut may wreck the file
};

class Env {
 public:
  struct Options {
    std::string path;  ///< the data file
    /// The reserved address space, and so the largest size of the file. Memory and disk are used only as needed.
    std::uint64_t map_bytes = 0;
    /// The most ReadTxns at the same time; one more fails.
    std::uint32_t readers_max = 1;
    Flush flush = Flush::data_and_meta;
    /// The final size of a file with many small commits; 0 for other files. Space is allocated in steps up to that
    /// size, and reserve() also writes zeros where small commits will go: a flush into blocks that were never written
    /// must change the file system's own tables as well.
    std::uint64_t full_bytes = 0;
  };

  /// Creates the file if it does not exist. LMDB's lock file lies in memory and has a name next to the data only during
  /// this call, as the folder has a lock of its own. An existing file must have passed visit_rows (page_file.hpp),
  /// because LMDB trusts what it maps.
  [[nodiscard]] static std::expected<Env, Error> open(Options options);

  [[nodiscard]] const std::string& path() const { return options_.path; }
  /// Tells the Env that its data file was renamed. LMDB itself uses the file's descriptor.
  void moved_to(std::string path) { options_.path = std::move(path); }
  [[nodiscard]] std::size_t page_size() const { return page_size_; }
  [[nodiscard]] std::uint64_t full_bytes() const { return options_.full_bytes; }

  /// How many bytes from the file's beginning LMDB uses. If nobody writes to the file, this is its whole content.
  [[nodiscard]] std::uint64_t used_bytes() const;

  /// Allocates disk space for `bytes` of new rows, so that a full disk is noticed before a commit and not in the middle
  /// of one. disk_full if there is no space or the map would be exceeded; nothing has been written then.
  [[nodiscard]] std::expected<void, Error> reserve(std::uint64_t bytes);
  /// The file size at which reserve(bytes) would have nothing to do.
  [[nodiscard]] std::uint64_t bytes_with(std::uint64_t bytes) const;
  /// Whether reserve(bytes) would succeed without new disk space.
  [[nodiscard]] bool has_space_for(std::uint64_t bytes) const { return bytes_with(bytes) <= allocated_bytes_; }

  /// Finds a place for `bytes`, whole pages, at the end of the file. LMDB does not reach it with as many bytes of new
  /// rows, and has the space for those. What is written there lasts until such a commit is over, and no longer. Empty:
  /// the file would exceed Options::full_bytes, or the disk is full.
  [[nodiscard]] std::optional<std::uint64_t> set_aside(std::uint64_t bytes);
  /// Writes into such a place, and flushes the file.
  [[nodiscard]] std::expected<void, Error> write_aside(std::uint64_t offset, std::string_view pages);

  /// On return, everything that `flush` left out is durable.
  [[nodiscard]] std::expected<void, Error> sync();

 private:
  friend class Txn;
  struct Closer {
    void operator()(MDB_env* env) const noexcept;
  };
  Env(Options options, std::unique_ptr<MDB_env, Closer> env, std::size_t page_size, std::uint64_t allocated_bytes)
      : options_(std::move(options)), env_(std::move(env)), page_size_(page_size), allocated_bytes_(allocated_bytes) {}
  [[nodiscard]] int descriptor() const;
  [[nodiscard]] std::expected<void, Error> take_space_to(std::uint64_t end);
  void write_ahead_to(std::uint64_t end);
  void write_zeros(std::uint64_t begin, std::uint64_t end) const;

  Options options_;
  std::unique_ptr<MDB_env, Closer> env_;
  std::size_t page_size_;
  std::uint64_t allocated_bytes_;  ///< the file has disk space up to here
  std::uint64_t ahead_bytes_ = 0;  ///< up to here its blocks have been written, with rows or with zeros
  std::uint64_t aside_ = 0;        ///< what set_aside() has answered last
};

/// Brings a part of a row's value into memory. A page that the disk cannot read is an error here, and a signal to
/// anybody who uses it without this call. `path` names the file in the error.
[[nodiscard]] std::expected<void, Error> load_mapped(const std::string& path, std::string_view bytes);

/// Walks the rows of a transaction in key order (bytes compared as unsigned). It reads no page of a large value: see
/// load_mapped().
class Cursor {
 public:
  /// The last row with a key <= `key`.
  [[nodiscard]] std::expected<std::optional<Row>, Error> seek_at_or_before(std::string_view key);
  [[nodiscard]] std::expected<std::optional<Row>, Error> next();

 private:
  friend class Txn;
  struct Closer {
    void operator()(MDB_cursor* cursor) const noexcept;
  };
  Cursor(const std::string& path, std::unique_ptr<MDB_cursor, Closer> cursor)
      : path_(&path), cursor_(std::move(cursor)) {}
  [[nodiscard]] std::expected<std::optional<Row>, Error> move_to(std::string_view key, unsigned operation);

  const std::string* path_;
  std::unique_ptr<MDB_cursor, Closer> cursor_;
};

/// What reading and writing transactions have in common.
class Txn {
 public:
  [[nodiscard]] std::expected<std::optional<std::string_view>, Error> get(std::string_view key) const;
  [[nodiscard]] std::expected<Cursor, Error> cursor() const;

 protected:
  enum class Kind : std::uint8_t { read = 1, write = 2 };
  struct Aborter {
    void operator()(MDB_txn* txn) const noexcept;
  };
  static std::expected<std::unique_ptr<MDB_txn, Aborter>, Error> start(const Env& env, Kind kind);
  Txn(const Env& env, std::unique_ptr<MDB_txn, Aborter> txn) : path_(&env.path()), txn_(std::move(txn)) {}

  const std::string* path_;
  std::unique_ptr<MDB_txn, Aborter> txn_;
};

class ReadTxn : public Txn {
 public:
  [[nodiscard]] static std::expected<ReadTxn, Error> begin(const Env& env);

 private:
  using Txn::Txn;
};

/// A transaction whose changes take effect all at once with commit(), or not at all.
class WriteTxn : public Txn {
 public:
  [[nodiscard]] static std::expected<WriteTxn, Error> begin(Env& env);

  /// Inserts or replaces.
  [[nodiscard]] std::expected<void, Error> put(std::string_view key, std::string_view value);
  /// Adds a row after all others and returns its space, to be filled before the next call. Requires the greatest key.
  [[nodiscard]] std::expected<std::span<char>, Error> append(std::string_view key, std::size_t size);
  /// Removes every row with a key >= `key`.
  [[nodiscard]] std::expected<void, Error> erase_from(std::string_view key);
  /// On return the commit is durable as far as Options::flush says. LMDB flushes the data first, then the meta page
  /// that points to it.
  [[nodiscard]] std::expected<void, Error> commit();

 private:
  using Txn::Txn;
};

}  // namespace weir::storage
