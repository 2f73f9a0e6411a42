// The options of a bench. Values only: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/events.hpp"
#include "clients/cpp/endpoint.hpp"
#include "clients/cpp/trust.hpp"

namespace weir::bench {

enum class Work : std::uint8_t {
  pub = 1,     ///< events acknowledged per second, and their latency
  sub = 2,     ///< how fast stored events are read
  e2e = 3,     ///< from sending an event to its arrival at one reader
  fanout = 4,  ///< the same with many readers
};
[[nodiscard]] std::string_view to_string(Work work);

enum class Protocol : std::uint8_t { http = 1, ndjson = 2, ws = 3, bin = 4 };
[[nodiscard]] std::string_view to_string(Protocol protocol);
[[nodiscard]] std::optional<Protocol> protocol_of(std::string_view name);

struct BenchOptions {
  Work work = Work::pub;
  Protocol protocol = Protocol::ws;
  std::size_t payload_size = 128;  ///< bytes, at least kStampSize; of `user`'s lines, the average
  std::size_t batch = 1;           ///< events per request
  std::size_t clients = 1;         ///< publishing connections
  std::size_t readers = 0;         ///< reading connections
  std::size_t in_flight = 1000;    ///< events sent and not acknowledged, over all connections
  double rate = 0;                 ///< events per second, open loop; 0: closed loop
  double repeats = 0;              ///< share of events that are sent again
  Ids ids = Ids::every_event;
  Data data = Data::text;
  UserData user{};
  double warm_up_s = 1;
  double seconds = 10;       ///< how long to measure; a maximum for `sub`
  std::uint64_t events = 0;  ///< stop after publishing this many; 0: when time is up. `sub`: events to read
  bool stored = false;       ///< `sub`: the topic is read as it is, at most to its end
  std::string topic;         ///< never empty here
  std::size_t topics = 1;    ///< if several: `topic`/0, `topic`/1 ... in turn, one per request
  std::string run;           ///< 8 hex digits from which all ids derive
};

/// One member, as GET /v1/cluster names it.
struct Target {
  std::string node;
  client::Endpoint http;
  bool leads = false;
};

/// All members, including the leader.
struct Targets {
  std::vector<Target> nodes;
  std::string durability;  ///< what an acknowledgement promises: "quorum-disk"
  std::string token = {};  ///< shown with every request; empty: none  NOLINT(readability-redundant-member-init)
  client::Trust trust = client::Trust();  ///< who vouches for nodes that are reached over TLS
  /// The servers that the user named, if they are not the members' own addresses. No request goes past them.
  std::vector<client::Endpoint> proxies = {};
  std::vector<std::string> warnings = {};  ///< why acknowledged events would not survive a power cut
  [[nodiscard]] const Target& leader() const;
  /// Where the load goes: to the first proxy, or else to the leader.
  [[nodiscard]] const client::Endpoint& server() const { return proxies.empty() ? leader().http : proxies.front(); }
};

}  // namespace weir::bench
