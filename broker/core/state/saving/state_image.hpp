// The format of the saved state (storage::Checkpoint): numbers and texts behind a checksum. Values only: no thread
// rule.
//
// Numbers are little-endian. There are two kinds of image: WSTM, specified here, and WSTD (state_delta.hpp). Both begin
// alike. The checksum is the XXH3-64 of everything that follows it:
//
//     0 checksum u64    8 "WSTM" or "WSTD"    12 version u16    14 zero u16
//
// WSTM holds the small tables, whole. Version 13 is written at feature level 9, and 14 at level 10. Releases have
// written version 5 at level 1, version 6 from level 2 on, 7 with a token, 8 with what came with level 4, and versions
// 9 to 12 at levels 5 to 8. Each is told here by what it adds, and old_formats/ reads what has changed since.
//
//     16 applied index u64      24 log time u64, ms         32 last position u64
//     40 first index u64: nothing before it is retained   48 claims before u64 (wire::RetainEntry)
//     56 count of topics u32, then for each, in order of creation:
//        size of the name u16, name, time of its last event u64, first offset u64, removed to u64 (a position),
//        next offset u64, u8 that says what follows: 1 age, 2 bytes, 4 count, 8 dedup: a u64 each, 0 = off, a setting
//        that is not there is not set; 16 claims made by entries before this u64 (a log index) went with the topic;
//        32 the topic is removed; 64 dedup is forever: ids that entries from this u64 (a log index) on stored outlive
//        their events; 128 ids from before this u64 (log time, ms) are forgotten; then, in version 9, position of its
//        last event u64, bytes of its retained bodies u64, partitions u16, u8: 1 to 16 which settings come from
//        defaults (the four, and compact), 32 compact is off, 64 it is on, 128 it has holes, and the last tombstone
//        that went is at this u64
//     then the last lease u64, count of groups u32, then for each, in order of name:
//        size of the name u16, name; count of patterns u32, then so many {size u16, text}; committed u64, gap told u64
//        (positions), generation u64; count of ranges u32, then so many {to u64, u8 1 held 2 finished 3 free,
//        lease u64, expires u64, ms}; count of commits u32, then so many {lease u64, to u64}
//        Version 9 has the frontier in place of `committed`, and in place of the ranges: last commit u64 (log time,
//        ms), order u8 (wire::OrderBy), lanes u32, max deliveries u32, size u16, dead-letter topic
//     then the count of ids that outlive their events u64 and their digest u64 (ForeverIds): deltas hold them all
//     then, from version 6 on, how often the feature level was raised u32, then so many {level u16, log index of the
//     LEVEL entry u64}
//     then, from version 7 on, count of tokens u32, then for each, in order of name:
//        size of the name u16 (+ 32768: it may be in URLs), name; digest, 32 bytes; created u64, expires u64 (log time,
//        ms; 0 = never); count of grants u32, then so many {verb u8 (wire::Verb), size u16, pattern}
//     then, in version 8, count of groups with dead letters or deliveries u32, then for each, in order of name:
//        size of the name u16, name; max deliveries u32 (0 = no limit), size u16, dead-letter topic; count of ranges
//        u32, then so many {number of the range u32, deliveries u32, not before u64 (log time, ms), size u16, reason}
//        Version 9 has instead the count of groups with ranges u32, then for each: size of the name u16, name; count of
//        ranges u32, then so many {lane u16, u8 1 held 3 failed 4 queued, count u32, deliveries u32; from, to, lease,
//        expires, claim id, not before: a u64 each; size u16, reason}
//     then, in version 8, count of ids claimed with a lease u32, then for each, in the order in which they end:
//        log index of the claim u64, claimed u64, expires u64 (log time, ms); topic, source, id, owner: {size u16,
//        text}
//     then, in version 8, count of topics with settings for senders u32, then for each, in order of name:
//        size of the name u16, name; *senders*: u8 wire::LineForm + 16 × wire::SenderFlag; count of places of ids u16,
//        then so many {size u16, text}; count of headers to keep u16, then so many {size u16, text}
//     then, in version 9, the delayed events (Schedule): where dropping continues u64; count of removed topics u32,
//        then so many {topic u32, cancelled to u64}; count of events u32, then so many {position, due, number, offset,
//        stored, content high, content low: a u64 each; topic u32, payload bytes u32, size u16, name}
//     then, in version 9, what Kafka's clients have changed. A *text* is {size u16, bytes}, a *blob* has a u32:
//        last producer id u64, highest id that lost a row u64; count of rows u32, then so many {id u64, partition u32
//        (a topic's number), epoch u16, used u64, the topic's last removal u64 (a log index); count u32, then so many
//        {sequence u32, records u32, offset + 1 u64}}
//        count of groups u32, then so many {name, idle since u64, generation u32; protocol type, protocol, leader;
//        count of members u32, then so many {id, instance id, client id, host; session u32, rebalance u32 (ms);
//        assignment, a blob; count u32, then so many {protocol, metadata as a blob}}} count of offsets u32, then so
//        many {group, 0 and partition as one text; offset u64; metadata} count of notes u32, then so many {partition;
//        deleted before u64; count u32, then so many {config, value}}
//     then, in version 9 (which has all that 8 has), the packs. A *row* is {number, first index, last index, position
//     before it, last position, time of the last event}, a u64 each:
//        claims before u64 (log time, ms); packed to u64, last position u64, last time u64, erase to u64, index of the
//        ERASE entry u64, index of the last removal u64, unerased since u64, replaced to u64, cleaned to u64
//        (PackTable); count of rows u32, then rows; count of copies in the bucket u32, then so many {index of its
//        entry, pack, begun, bytes, bytes of events, checksum of the rest, PackFacts: 15 u64; size u16, key}
//     and what only this node knows of them (LocalPacks, RuleHistory):
//        count of built packs u32, then so many {row, PackFacts: 9 u64}; count of jobs u32, then so many {row, u8 1
//        from the log 2 from packs, Horizon: 3 u64, count u32, then so many words of compacted positions: 2 u64}; count
//        of topics with earlier rules u32, then so many {topic u32, count u32, then so many {entry, first offset,
//        claims before, ids from, dedup: a u64 each; kind of dedup u8}}
//     then, in version 9, count of patterns with defaults u32, then so many {size u16, pattern; four times {kind u8,
//        value u64}; compact u8: 0 not set 1 off 2 on; senders}
//
// Version 10 has all that 9 has, and:
//     in a Kafka offset whose size of the metadata has + 32768, behind it: leader epoch u32, moved u64 (log time, ms)
//     the term u64 and the last index u64 of the UploadBound
//     in a topic, a dedup of 2^64 - 1 for `retained`
//     in each topic, behind what version 9 ends with: unless `removed to` is 0, the log index of that removal u64; if a
//        tombstone went, the log index of that u64; if it has holes, Topics::compacted_after u64 (a position)
//     behind the UploadBound, count of groups with a dated `gap told` u32, then so many {size u16, name; index u64}
//     in each topic, behind those dates, u8: 1 copied ids are ignored, 2 they are kept, 32 that comes from defaults
//     in the defaults of a pattern, four times that setting is added to `compact`
//     then, count of topics with KeyDeletes u32, then so many {size u16, name; count u32, then so many
//        {partitions u16; the last delete u64, and the last without compaction u64 (positions)}}
//     then, count of KeyTimers u32, then so many {topic u32; size u16, key; position, stored, ttl: a u64 each}
//     then four tables of transactions, each a count u32 and so many rows:
//        ids {text; twice {producer id u64, epoch u16}; timeout u32, state u8, parts u32, since u64; four stamps u64}
//        partitions {transaction u64, text, first sequence u32, records u64, decided u64}
//        offsets {transaction u64; group, partition, metadata; offset u64, leader epoch u32, sent u64}
//        batches {position, transaction, order, offset, stored: a u64 each; partition, records, bytes: a u32 each}
//     before the count of topics: numbers used u64, u8 whether any has had holes, topics forgotten u64; count of their
//        patterns u32, then so many {size u16, pattern; last position u64, log index u64}
//     before each topic, its number u32. At its end, u8: 1 closed, 2 expired, 4 pinned, 8 it has `expire`, 64 from
//        defaults; created at u64 (a log index), created after u64 (a position), since u64 (log time); expire u64
//     behind each earlier rule: created at u64, created after u64, pinned u8. Behind those of a topic: size u16, and
//        its name if it is forgotten
//     in the defaults of a pattern, + 16 in `compact`: expire u64 follows; + 32768 in the size of the pattern: at the
//        end, its quota {bytes u64, topics u64, tenant level u8}
//     behind a delayed event whose payload bytes have + 2^31, the hash of its topic, source and key: 2 u64
//     behind a token whose size of the name has + 16384: events per second u64, bytes per second u64
//
// Version 11 has the same head. Then come sections, each behind its tag, a u16: its place in tables.inc, from 1. Tags
// rise, and a table without a section is empty. A section is what version 10 has for its table, except:
//     each topic, each earlier rule and each of the KeyTimers is a row of wire/state.fbs, behind its size u32
//     the tables that came with this version are a count u32 and so many such rows
//
// Version 12 adds the section of the LeapTable. In a job whose source has + 128, the leaps of its Horizon follow that:
// a count u32, then so many {ms u64, ago u64}.
// The section of RemovedEvents is one row of wire/state.fbs, behind its size u32.
//
// Version 13 may have the sections, and the fields of wire/state.fbs, that came with level 9. One section is
// Topics::aged_before_ms, u64. In a job whose source has + 64, that of its Horizon stands before the leaps. A row of
// ReplacedIds is topic, hash, content and due time in six u64, and 16 bytes of its name. In a delayed event, bit 30 of
// the payload's size says that it is due at a time of day.
//
// Version 14 adds the section of ForgottenParents, and one that is HeaderSizes::whole_after, u64. It may have more than
// 256 patterns with defaults.
//
// A reader refuses later versions and left-over bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {

inline constexpr std::string_view kStateMagic = "WSTM";
inline constexpr std::string_view kDeltaMagic = "WSTD";
/// The oldest that a release has written, also of deltas.
inline constexpr std::uint16_t kVersionOfFirstLevel = 5;
inline constexpr std::uint16_t kVersionWithLevels = 6;
inline constexpr std::uint16_t kVersionWithTokens = 7;
inline constexpr std::uint16_t kVersionWithDeliveries = 8;
inline constexpr std::uint16_t kVersionWithPacks = 9;
inline constexpr std::uint16_t kVersionOfLevel6 = 10;
inline constexpr std::uint16_t kVersionOfLevel7 = 11;
inline constexpr std::uint16_t kVersionOfLevel8 = 12;
inline constexpr std::uint16_t kVersionOfLevel9 = 13;
inline constexpr std::uint16_t kVersionOfLevel10 = 14;
inline constexpr std::uint16_t kStateVersion = kVersionOfLevel10;
inline constexpr std::uint16_t kDeltaVersion = 5;

/// The size of what both kinds begin with.
inline constexpr std::size_t kImageHeadBytes = 16;
/// Fills in the head of an image. Everything behind it must be written already.
void finish_image(std::span<char> image, std::string_view magic, std::uint16_t version);

/// Reads numbers and texts, one after the other. Beyond the end it returns 0 or an empty text, and whole() is false.
class ImageReader {
 public:
  /// Checks the head of the image. Refuses later versions.
  [[nodiscard]] static std::expected<ImageReader, std::string> open(std::string_view image, std::string_view magic);

  [[nodiscard]] std::uint8_t u8() { return number<std::uint8_t>(); }
  [[nodiscard]] std::uint16_t u16() { return number<std::uint16_t>(); }
  [[nodiscard]] std::uint32_t u32() { return number<std::uint32_t>(); }
  [[nodiscard]] std::uint64_t u64() { return number<std::uint64_t>(); }
  [[nodiscard]] std::string_view text(std::size_t size);
  /// Reads the count of things of at least `size` bytes each. It is 0 if so many cannot follow.
  [[nodiscard]] std::uint32_t count(std::size_t size);
  /// What was read makes no sense.
  void fail() { broken_ = true; }
  [[nodiscard]] bool at_end() const { return rest_.empty() || broken_; }
  [[nodiscard]] std::uint16_t version() const { return version_; }
  /// Whether everything that was read was there, and nothing is left.
  [[nodiscard]] bool whole() const { return rest_.empty() && !broken_; }

 private:
  explicit ImageReader(std::string_view rest) : rest_(rest) {}
  template <class T>
  T number();

  std::string_view rest_;
  std::uint16_t version_ = 0;
  bool broken_ = false;
};

class ImageWriter {
 public:
  /// The image will stand behind `before`.
  explicit ImageWriter(std::string before = {}) : begin_(before.size()), image_(std::move(before)) {
    image_.resize(begin_ + kImageHeadBytes);
  }

  void reserve(std::size_t bytes) { image_.reserve(begin_ + kImageHeadBytes + bytes); }
  template <class T>
  void number(T value) {
    little_endian::append(image_, value);
  }
  void text(std::string_view text) { image_ += text; }
  /// Behind its size, a u16.
  void sized_text(std::string_view text) {
    number(static_cast<std::uint16_t>(text.size()));
    image_ += text;
  }
  /// What was written so far, without the head.
  [[nodiscard]] std::string_view content() const { return std::string_view(image_).substr(begin_ + kImageHeadBytes); }
  /// Adds what was written since the last call to the checksum, so that finish() has little left to do. Both must be
  /// given the same arguments.
  void update_checksum(std::string_view magic, std::uint16_t version);
  /// Returns `before` and the image. Called once, at the end.
  [[nodiscard]] std::string finish(std::string_view magic, std::uint16_t version = kVersionOfFirstLevel);

 private:
  std::size_t begin_;
  std::string image_;
  std::unique_ptr<Xxh3> checksum_;
  std::size_t summed_ = 0;  ///< where in `image_` it has got to
};

}  // namespace weir::broker
