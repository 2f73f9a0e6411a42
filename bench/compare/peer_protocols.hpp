// How to publish events to other brokers, one event per request, many requests under way. As in bench/protocol.hpp:
// bytes in, bytes out.
#pragma once

#include <memory>
#include <string>

#include "bench/events.hpp"
#include "bench/protocol.hpp"

namespace weir::bench::compare {

/// How long ids are remembered by brokers that need a time: the default window of NATS.
inline constexpr unsigned kDedupSeconds = 120;
/// None of these protocols limits how many requests may wait for their answers.
inline constexpr std::size_t kOutstandingMax = std::size_t{1} << 20U;

/// JetStream: `subject` belongs to a stream. Acknowledgements arrive at one inbox. Ids are in Nats-Msg-Id.
[[nodiscard]] std::unique_ptr<PublishProtocol> make_nats(const std::string& subject, const std::string& run);
/// Redis Streams: XADD. With ids, a script sets a key for the id and adds the event only if the key is new.
[[nodiscard]] std::unique_ptr<PublishProtocol> make_redis(const std::string& stream, Ids ids);
/// etcd over gRPC: Put under numbered keys. With ids, a transaction that creates the id's key if it is absent.
[[nodiscard]] std::unique_ptr<PublishProtocol> make_etcd(const client::Endpoint& server, const std::string& prefix,
                                                         Ids ids);

}  // namespace weir::bench::compare
