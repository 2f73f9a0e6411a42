// A bucket of objects, as weir uses it (docs/design/packs.md#the-bucket). Keys are relative to the configured prefix.
//
// Every call blocks for a bounded time, and has made its retries when it fails. The error is `bad_object` if the object
// is missing, archived or shorter than asked for, and `bucket_down` for everything else. Bytes are not verified here.
// broker/s3 has the product's implementation, and tests/sim that of the simulator. Thread rule: any thread.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "storage/error.hpp"

namespace weir::storage {

struct ObjectInfo {
  std::string key;
  std::uint64_t bytes = 0;
  friend bool operator==(const ObjectInfo&, const ObjectInfo&) = default;
};

struct ObjectPage {
  std::vector<ObjectInfo> objects;  ///< in the server's order, which need not be alphabetical
  bool has_more = false;            ///< then `objects` is not empty
};

class ObjectStore {
 public:
  ObjectStore() = default;
  ObjectStore(const ObjectStore&) = delete;
  ObjectStore& operator=(const ObjectStore&) = delete;
  virtual ~ObjectStore() = default;

  /// After an error the object may exist or not.
  [[nodiscard]] virtual std::expected<void, Error> put(const std::string& key, std::string_view bytes) = 0;
  /// Exactly `size` bytes from `offset` on. Requires size > 0.
  [[nodiscard]] virtual std::expected<std::string, Error> get(const std::string& key, std::uint64_t offset,
                                                              std::uint64_t size) = 0;
  [[nodiscard]] virtual std::expected<std::uint64_t, Error> size_of(const std::string& key) = 0;
  /// Succeeds if the object is missing.
  [[nodiscard]] virtual std::expected<void, Error> remove(const std::string& key) = 0;
  [[nodiscard]] virtual std::expected<void, Error> copy(const std::string& from, const std::string& to) = 0;
  /// The first objects whose keys begin with `prefix`. `after` is empty, or the last key of the page before.
  [[nodiscard]] virtual std::expected<ObjectPage, Error> list(const std::string& prefix, const std::string& after) = 0;
  /// Calls in flight end soon with `bucket_down`, and later ones at once.
  virtual void close() {}
  /// What will make calls fail unless somebody mends it; empty if nothing is known. It does not block.
  [[nodiscard]] virtual std::string warning() const { return {}; }
  /// Whether a response has shown that deleted objects stay as old versions. It does not block.
  [[nodiscard]] virtual bool keeps_versions() const { return false; }
};

}  // namespace weir::storage
