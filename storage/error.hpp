// Errors of disks and data folders. Values only: no thread rule.
#pragma once

#include <cstdint>
#include <string>

namespace weir::storage {

enum class Errc : std::uint8_t {
  io = 1,           ///< a read, write or flush failed; after a failed flush nothing may be assumed
  disk_full = 2,    ///< no room in the file system, or in the map
  damaged = 3,      ///< a checksum, a size or a rule of the format does not hold
  in_use = 4,       ///< another process uses the folder
  version = 5,      ///< written by a format this build does not know
  setup = 6,        ///< the folder cannot be created, opened or written (path, owner, read-only mount)
  mismatch = 7,     ///< the folder belongs to another node
  gone = 8,         ///< the requested entries were dropped from the front of the log (LogStore::drop_before)
  bucket_down = 9,  ///< the bucket cannot be reached, or refuses the request
  bad_object = 10,  ///< an object in the bucket is missing or has wrong bytes; never damage of a node
  evicted = 11,     ///< these events are only in the bucket, and must be fetched first
};

/// What the server has said about an error with the code bucket_down.
enum class Outage : std::uint8_t {
  unexplained = 1,
  no_bucket = 2,  ///< the bucket does not exist, so neither do the objects that were seen in it
  denied = 3,     ///< the access key lacks the right
};

struct Error {
  Errc code;
  std::string text;  ///< names the file and the way out
  Outage outage = Outage::unexplained;
  std::string path = {};  ///< of the file in which it was found; empty = none
  /// Of `damaged`: the bytes exist, but the disk does not return them. Unlike wrong bytes, that may pass, so no data is
  /// set aside until the read has been repeated (quarantine.hpp).
  bool is_failed_read = false;
};

}  // namespace weir::storage
