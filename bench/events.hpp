// The events that a bench publishes: numbered, with ids, some of them repeated. Values only: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "bench/user_data.hpp"

namespace weir::bench {

/// Every generated payload begins with the time at which its event was meant to be sent, in ns, as this many hex
/// digits. In JSON it is the first member.
inline constexpr std::size_t kStampSize = 16;
/// Returns the stamp of a payload; nothing if it does not begin with one.
[[nodiscard]] std::optional<std::uint64_t> stamp_of(std::string_view payload);

/// Whether an EventMaker has made this payload, which may be in JSON's quotes.
[[nodiscard]] bool is_bench_payload(std::string_view payload);

struct BenchEvent {
  std::string id;  ///< empty: none
  std::string body;
  BodyForm form = BodyForm::plain;
  std::string key{};                      ///< empty: none
  const EventHeaders* headers = nullptr;  ///< null: none; the same for all events of a run

  [[nodiscard]] bool is_json() const { return form == BodyForm::json; }
  [[nodiscard]] std::string_view content_type() const { return is_json() ? "application/json" : "text/plain"; }
};
/// Appends the members of an event in JSON.
void append_members(std::string& out, const BenchEvent& event);

enum class Data : std::uint8_t {
  text = 1,  ///< log lines, cut to exactly the payload size, with numbered ids
  json = 2,  ///< varied orders of the payload size on average, with random ids
};
inline constexpr std::size_t kJsonPayloadMin = 160;
inline constexpr std::size_t kJsonPayloadDefault = 200;

enum class Ids : std::uint8_t { none = 1, every_event = 2 };

class EventMaker {
 public:
  /// Ids derive from `run`, so that no two benches share one. `repeats` is the share of events that repeat one of the
  /// last few thousand, with the same id and payload; 0 <= repeats < 1, and 0 without ids. If `user` has lines,
  /// they are the payloads, with random ids.
  EventMaker(std::string run, std::size_t payload_size, Ids ids, double repeats, Data data = Data::text,
             UserData user = {});

  /// Returns the next `count` events, which are due at `ns`. Valid until the next call.
  [[nodiscard]] std::span<const BenchEvent> make(std::size_t count, std::uint64_t ns);
  [[nodiscard]] std::uint64_t repeated() const { return repeated_; }

 private:
  /// How far back repeats go: far enough that most originals are stored, near enough to need little memory.
  static constexpr std::size_t kRemembered = 4096;

  /// What the payloads begin with that are due at `ns`.
  [[nodiscard]] std::string head_at(std::uint64_t ns) const;
  /// The same number and head always give the same event.
  void fill(BenchEvent& event, std::uint64_t number, std::string_view head) const;

  std::string run_;
  Ids ids_;
  double repeats_;
  Data data_;
  std::uint64_t seed_;  // of random ids
  std::size_t payload_size_;
  UserData user_;
  std::string log_;                  // of which each text has the next piece
  std::vector<std::string> orders_;  // what follows the number of an order, used in turn
  std::vector<BenchEvent> batch_;
  std::vector<std::uint64_t> stamps_;  // of the last kRemembered new events, by number modulo kRemembered
  std::uint64_t made_ = 0;             // new events
  std::uint64_t repeated_ = 0;
};

}  // namespace weir::bench
