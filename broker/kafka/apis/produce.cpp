// Each partition's batch becomes one publish request. They reach the log in the order in which they came.
#include <algorithm>
#include <utility>

#include "broker/core/state/tables/kafka/producers.hpp"
#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/records/batch_reader.hpp"
#include "broker/service/session/offload.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// What the batches of one request may come to, decompressed. Later ones are refused with a code that clients retry.
constexpr std::size_t kUnpackedBytesMax = 4 * wire::kBatchBytesMax;
/// Some clients ask for no time at all.
constexpr std::uint32_t kProduceTimeoutMsMin = 1000;

using ReadBatches = std::vector<std::expected<wire::PublishView, Refusal>>;

[[nodiscard]] Refusal check_produce(const ProduceRequest& request, const Place& place) {
  if (request.transactional_id) { return no_transactions(); }
  if (request.acks < -1 || request.acks > 1) { return {.error = Error::invalid_required_acks}; }
  return {.error = place.error};
}

/// May run on any thread while the connection's coroutine waits for it.
[[nodiscard]] ReadBatches read_batches(ProduceRequest& request, const std::vector<Place>& places,
                                       const HttpLimits& limits, Connection& connection) {
  ReadBatches batches;
  std::size_t unpacked = 0;  // by all batches, including those that were refused after all
  for (const ProduceRequest::Partition* partition : in_a_row(request.topics)) {
    const Place& place = places[batches.size()];
    const values::ReserveOutput reserve = [&, before = unpacked](std::size_t bytes) {
      if (before + bytes <= unpacked) { return true; }
      const std::size_t more = before + bytes - std::exchange(unpacked, before + bytes);
      return unpacked <= kUnpackedBytesMax && connection.reserve(2 * more);
    };
    if (Refusal refusal = check_produce(request, place); refusal.error != Error::none) {
      batches.emplace_back(std::unexpected(std::move(refusal)));
    } else if (!connection.reserve(partition->records.bytes.size())) {
      batches.emplace_back(refused(Error::not_enough_replicas, "this node has no memory for the batch now"));
    } else {
      batches.push_back(read_batch(partition->records.bytes, place.name, limits, reserve));
    }
  }
  return batches;
}

/// About what the response takes until it is complete, with a text for each partition.
[[nodiscard]] std::size_t response_bytes(const ProduceRequest& request) {
  constexpr std::size_t kBytesPerResult = 256;
  std::size_t bytes = 0;
  for (const auto& topic : request.topics) {
    bytes += topic.name.size() + ((1 + topic.partitions.size()) * kBytesPerResult);
  }
  return bytes;
}

/// The response to one request, while its batches are being stored.
class Producing {
 public:
  Producing(Call call, const ProduceRequest& request, const std::vector<Place>& places)
      : call_(std::move(call)),
        slot_(call_.connection->expect_response(response_bytes(request))),
        is_answered_(request.acks != 0),
        response_{.topics = results_for<ProduceResponse::Partition>(request.topics, places)},
        results_(in_a_row(response_.topics)),
        open_(results_.size()) {
    if (open_ == 0) { respond(); }
  }

  void refuse(std::size_t number, Refusal refusal) {
    results_[number]->error = refusal.error;
    results_[number]->text = std::move(refusal.text);
    // Closing is the only way to tell a client that waits for no response. If this node is cut off, it also spares the
    // client's further requests the same wait.
    const bool is_cut_off = refusal.error == Error::not_leader_or_follower || refusal.error == Error::request_timed_out;
    if (!is_answered_ || is_cut_off) { call_.connection->leave(); }
    one_is_done();
  }

  void written(std::size_t number, const Written& written) {
    const auto* const published = written ? std::get_if<wire::Published>(&*written) : nullptr;
    if (published == nullptr) { return refuse(number, refusal_of(written, Asked::produce)); }
    const auto base = base_offset(published->results, static_cast<std::uint16_t>(results_[number]->index));
    if (base) { results_[number]->base_offset = static_cast<std::int64_t>(base->value); }
    one_is_done();
  }

 private:
  void one_is_done() {
    call_.connection->wake();
    if (--open_ == 0) { respond(); }
  }
  void respond() {
    call_.thread().metrics().publish_took(SteadyClock::now() - began_);
    call_.connection->respond(slot_, is_answered_ ? encode_response(call_.header, response_) : std::string());
  }

  Call call_;
  Connection::Slot slot_;
  bool is_answered_;
  ProduceResponse response_;
  std::vector<ProduceResponse::Partition*> results_;
  std::size_t open_;
  SteadyClock::time_point began_ = SteadyClock::now();
};

[[nodiscard]] bool takes_long(ProduceRequest& request) {
  std::size_t bytes = 0;
  for (const ProduceRequest::Partition* partition : in_a_row(request.topics)) {
    bytes += is_compressed(partition->records.bytes) ? kLongTextBytes : partition->records.bytes.size();
  }
  return bytes >= kLongTextBytes;
}

/// Asks the throttle before any batch is read.
[[nodiscard]] Decision announce_batches(ProduceRequest& request, ClientSession& session) {
  std::size_t bytes = 0;
  for (const ProduceRequest::Partition* partition : in_a_row(request.topics)) {
    bytes += partition->records.bytes.size();
  }
  return session.announce(bytes);
}

}  // namespace

Served serve(Call call, ProduceRequest request) {
  Connection& connection = *call.connection;
  const std::vector<Place> places = places_of(call, request.topics, wire::Verb::publish);
  const HttpLimits limits = call.thread().limits();
  auto read = [&] { return read_batches(request, places, limits, connection); };
  ReadBatches batches;
  if (const Decision admitted = announce_batches(request, connection.session()); !admitted) {
    const Refusal throttled = refusal_of(std::unexpected(admitted.error()), Asked::produce);
    for (const Place& place : places) {
      const Refusal own = check_produce(request, place);
      batches.emplace_back(std::unexpected(own.error == Error::none ? throttled : own));
    }
  } else if (takes_long(request)) {
    batches = co_await offload<ReadBatches>(call.thread(), read);
  } else {
    batches = read();
  }
  const auto asked_ms = static_cast<std::uint32_t>(std::max(request.timeout_ms, 0));
  const WriteOptions options{.timeout_ms =
                                 std::min(std::max(asked_ms, kProduceTimeoutMsMin), limits.publish_timeout_ms)};
  const auto producing = std::make_shared<Producing>(call, request, places);
  for (std::size_t i = 0; i < batches.size(); ++i) {
    if (!batches[i]) {
      producing->refuse(i, std::move(batches[i].error()));
      continue;
    }
    while (connection.session().is_saturated()) { co_await connection.wait(); }
    connection.session().write(WriteRequest(*std::move(batches[i])), options,
                               [producing, i](const Written& written) { producing->written(i, written); });
  }
}

/// A producer that has an id already gets a new one, as in Kafka.
Served serve(Call call, InitProducerIdRequest request) {
  InitProducerIdResponse response;
  if (request.transactional_id) {
    response.error = no_transactions().error;
    co_return call.respond(response);
  }
  WriteRequest change(wire::KafkaChange{.action = wire::KafkaAction::new_producer});
  const Changed given = co_await write_change(call, std::move(change), Asked::group);
  if (given) {
    response.producer_id = static_cast<std::int64_t>(std::get<wire::KafkaChanged>(*given).number);
    response.epoch = 0;
  } else if (given.error().error == Error::group_authorization_failed) {
    response.error = Error::cluster_authorization_failed;
  } else {
    response.error = Error::coordinator_load_in_progress;
  }
  call.respond(response);
}

}  // namespace weir::broker::kafka
