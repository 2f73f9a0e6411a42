// Each partition's batch becomes one publish request. They reach the log in the order in which they came.
#include <algorithm>
#include <memory>
#include <utility>

#include "broker/kafka/apis/handlers.hpp"
#include "broker/kafka/apis/producing.hpp"
#include "broker/kafka/apis/transactions.hpp"
#include "broker/kafka/records/batch_reader.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/session/offload.hpp"

namespace weir::broker::kafka {

namespace asio = boost::asio;

namespace {

/// What the batches that are read together may come to, decompressed. Later ones are refused with a code that clients
/// retry.
constexpr std::size_t kUnpackedBytesMax = 4 * wire::kBatchBytesMax;
/// What an event takes in a request besides its bytes: its timestamp, and its rows in the columns.
constexpr std::size_t kColumnBytesPerRecord = 40;
/// What staging adds to a batch at most: the names of its partition and its transactional id, and some tables.
constexpr std::size_t kStagingEnvelopeBytes = 1024;
/// Some clients ask for no time at all.
constexpr std::uint32_t kProduceTimeoutMsMin = 1000;

using ReadBatches = std::vector<std::expected<wire::PublishView, Refusal>>;

/// What fails all batches of the request.
[[nodiscard]] Refusal check_produce(const Call& call, const ProduceRequest& request) {
  if (request.acks < -1 || request.acks > 1) { return {.error = Error::invalid_required_acks}; }
  return request.transactional_id ? check_transactional_id(call, *request.transactional_id) : Refusal{};
}

/// Also of batches that will turn out to be invalid: later ones must not pass those either.
[[nodiscard]] Tickets note_arrival(ProduceRequest& request, const std::vector<Place>& places, Connection& connection) {
  ClientState& client = connection.state();
  const auto arrival = request.transactional_id ? connection.arrival() : ObservedStamps::Arrival{};
  Tickets tickets;
  tickets.reserve(places.size());
  for (const ProduceRequest::Partition* partition : in_a_row(request.topics)) {
    const Place& place = places[tickets.size()];
    const wire::ProducerBatch producer = claims_of(partition->records.bytes).producer;
    tickets.emplace_back();
    if (place.error != Error::none || producer.id == 0) { continue; }
    BatchTicket ticket{.order = client.unconfirmed.arrived(producer, place.name)};
    if (request.transactional_id) {
      const std::string writer = std::to_string(producer.id) + '/' + std::to_string(producer.epoch);
      const bool is_newest = connection.is_newest_for({"produce", writer, place.name});
      ticket.stamp = client.stamps.arrived(producer, place.name, is_newest ? arrival : ObservedStamps::Arrival{});
      ticket.records = static_cast<std::int64_t>(claims_of(partition->records.bytes).count);
    }
    tickets.back() = ticket;
  }
  return tickets;
}

/// A request while its batches are read. Its vectors have an element for each of them.
struct Incoming {
  ProduceRequest request;
  std::shared_ptr<const KafkaConfigTable> configs;
  std::uint64_t now_ms = wall_clock_ms();
  std::vector<Place> places = {};
  Tickets tickets = {};
  bool is_looked_up = false;  ///< the places have the settings of their topics
  Refusal of_all = {};        ///< see check_produce()

  [[nodiscard]] Refusal check(const Place& place) const {
    return of_all.error == Error::none ? Refusal{.error = place.error} : of_all;
  }

  [[nodiscard]] BatchContext context(std::size_t number) const {
    const CopiedIds of_topic = places[number].keeps_copied_ids ? CopiedIds::keep : CopiedIds::ignore;
    const std::optional<BatchTicket>& ticket = tickets[number];
    return {
        .follows = ticket && ticket->order.follows,
        .copied_ids = is_looked_up ? of_topic : CopiedIds::unknown,
        .configs = {.topic = configs->of(places[number].name), .now_ms = now_ms},
        .transactional_id = request.transactional_id ? std::string_view(*request.transactional_id) : std::string_view(),
        .observed = ticket && ticket->stamp ? ticket->stamp->observed : 0};
  }
};

/// May run on any thread while the connection's coroutine waits for it.
[[nodiscard]] ReadBatches read_batches(Incoming& incoming, const HttpLimits& limits, Connection& connection) {
  ReadBatches batches;
  std::size_t unpacked = 0;  // by all batches, including those that were refused after all
  const std::size_t envelope_bytes = incoming.request.transactional_id ? kStagingEnvelopeBytes : 0;
  std::size_t record_errors_left = kRecordErrorsMax;
  for (const ProduceRequest::Partition* partition : in_a_row(incoming.request.topics)) {
    const Place& place = incoming.places[batches.size()];
    const std::string_view batch = partition->records.bytes;
    const values::ReserveOutput reserve = [&, before = unpacked](std::size_t bytes) {
      if (before + bytes <= unpacked) { return true; }
      const std::size_t more = before + bytes - std::exchange(unpacked, before + bytes);
      return unpacked <= kUnpackedBytesMax && connection.reserve(2 * more);
    };
    if (Refusal refusal = incoming.check(place); refusal.error != Error::none) {
      batches.emplace_back(std::unexpected(std::move(refusal)));
    } else if (!connection.reserve(batch.size() + envelope_bytes + (claims_of(batch).count * kColumnBytesPerRecord))) {
      batches.emplace_back(refused(Error::not_enough_replicas, "this node has no memory for the batch now"));
    } else {
      batches.push_back(read_batch(batch, place.name, limits, reserve, incoming.context(batches.size())));
      if (!batches.back()) { keep_record_errors(batches.back().error(), record_errors_left); }
    }
  }
  return batches;
}

[[nodiscard]] bool needs_topics(const ReadBatches& batches) {
  return std::ranges::any_of(batches, [](const auto& batch) { return !batch && batch.error().needs_topic; });
}

[[nodiscard]] bool takes_long(ProduceRequest& request) {
  std::size_t bytes = 0;
  for (const ProduceRequest::Partition* partition : in_a_row(request.topics)) {
    bytes += is_compressed(partition->records.bytes) ? kLongTextBytes : partition->records.bytes.size();
  }
  return bytes >= kLongTextBytes;
}

/// Only a request with a copied id waits for the core, and is then read again. The caller awaits this, and keeps
/// `incoming`.
asio::awaitable<ReadBatches> read_request(Call call, Incoming& incoming) {
  const HttpLimits limits = call.thread().limits();
  auto read = [&] { return read_batches(incoming, limits, *call.connection); };
  while (true) {
    ReadBatches batches;
    if (takes_long(incoming.request)) {
      batches = co_await offload<ReadBatches>(call.thread(), read);
    } else {
      batches = read();
    }
    if (!needs_topics(batches)) { co_return batches; }
    batches.clear();
    Places found = co_await look_up(call, std::move(incoming.places));
    incoming.places = std::move(found.all);
    incoming.is_looked_up = true;
  }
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

Served store_batches(Call call, ProduceRequest request, std::shared_ptr<Producing> producing, Refusal skipped,
                     SteadyClock::time_point deadline) {
  Connection& connection = *call.connection;
  Incoming incoming{.request = std::move(request), .configs = call.thread().kafka_configs()};
  incoming.places = places_of(call, incoming.request.topics, wire::Verb::publish);
  incoming.tickets = note_arrival(incoming.request, incoming.places, connection);
  incoming.of_all = check_produce(call, incoming.request);
  if (skipped.error == Error::none) {
    const Decision admitted = announce_batches(incoming.request, connection.session());
    if (!admitted) { skipped = refusal_of(std::unexpected(admitted.error()), Asked::produce); }
  }
  ReadBatches batches;
  if (skipped.error != Error::none) {
    for (const Place& place : incoming.places) {
      const Refusal own = incoming.check(place);
      batches.emplace_back(std::unexpected(own.error == Error::none ? skipped : own));
    }
  } else {
    batches = co_await read_request(call, incoming);
  }
  const auto asked_ms = static_cast<std::uint32_t>(std::max(incoming.request.timeout_ms, 0));
  const WriteOptions options{
      .timeout_ms = std::min(std::max(asked_ms, kProduceTimeoutMsMin), call.thread().limits().publish_timeout_ms)};
  const std::size_t first = producing->add(incoming.request.topics, incoming.tickets);
  for (std::size_t i = 0; i < batches.size(); ++i) {
    if (!batches[i]) {
      producing->refuse(first + i, std::move(batches[i].error()));
      continue;
    }
    if (!connection.session().fair().may_write()) { co_await connection.await_capacity(0, deadline); }
    while (connection.session().is_saturated()) { co_await connection.wait(); }
    auto done = [producing, number = first + i, batch = *batches[i]](const Written& written) {
      producing->written(number, batch, written);
    };
    connection.session().write(WriteRequest(*std::move(batches[i])), options, std::move(done));
  }
}

Served serve(Call call, ProduceRequest request) {
  const auto producing = std::make_shared<Producing>(call, request.acks);
  Refusal none;
  co_await store_batches(std::move(call), std::move(request), producing, std::move(none),
                         SteadyClock::time_point::min());
  producing->finish();
}

/// An idempotent producer that has an id already gets a new one, as in Kafka.
Served serve(Call call, InitProducerIdRequest request) {
  if (request.transactional_id) { co_return co_await init_transactions(call, std::move(request)); }
  InitProducerIdResponse response;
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
