// Delivers the events of one log entry to subscribers. All subscribers of a format get what is encoded for one of them.
// The argument is the number of events in the entry.
#include <string>
#include <vector>

#include "bench/micro/samples.hpp"
#include "broker/core/reading/waiters.hpp"
#include "broker/http/api/stream_text.hpp"
#include "broker/http/websocket/ws_bin.hpp"
#include "broker/http/websocket/ws_message.hpp"
#include "broker/service/read/delivery.hpp"

namespace weir::bench::micro {
namespace {

using broker::ReadEvent;

broker::http::ReadQuery plan_of_topic() {
  broker::http::ReadQuery plan =
      std::get<broker::http::WsSubscribe>(broker::http::parse_operation(R"({"op":"sub","sid":1,"topic":"a"})", {}, 0))
          .plan;
  plan.selector = broker::parse_selector({kTopic}).value();
  return plan;
}

/// `append` writes one event.
template <class Append>
void encode_each(benchmark::State& state, const Append& append) {
  const auto events = read_events_of(static_cast<std::size_t>(state.range(0)));
  std::string out;
  for (auto _ : state) {
    out.clear();
    for (const ReadEvent& event : events) { append(out, event); }
  }
  report(state, events.size(), out.size());
}

void encode_stream(benchmark::State& state, broker::http::Format format) {
  const broker::http::StreamText text(format, "e7", broker::http::DataForm::natural);
  encode_each(state, [&text](std::string& out, const ReadEvent& event) { text.append_event(out, event); });
}
BENCHMARK_CAPTURE(encode_stream, ndjson, broker::http::Format::ndjson)->Arg(1)->Arg(1000);
BENCHMARK_CAPTURE(encode_stream, sse, broker::http::Format::sse)->Arg(1)->Arg(1000);

void encode_ws_json(benchmark::State& state) {
  const broker::http::EventShape shape{.epoch = "e7", .cursor = broker::http::ShowCursor::yes};
  encode_each(state, [&shape](std::string& out, const ReadEvent& event) {
    broker::http::append_event_frame(out, 1, event, shape);
  });
}
BENCHMARK(encode_ws_json)->Arg(1)->Arg(1000);

void encode_ws_bin(benchmark::State& state) {
  const auto events = read_events_of(static_cast<std::size_t>(state.range(0)));
  std::string out;
  for (auto _ : state) {
    out.clear();
    broker::http::append_event_frames(out, 1, events);
  }
  report(state, events.size(), out.size());
}
BENCHMARK(encode_ws_bin)->Arg(1)->Arg(1000);

/// Selects the events for one subscriber, with its gaps, limits and ends.
void select_events(benchmark::State& state) {
  const auto events = read_events_of(static_cast<std::size_t>(state.range(0)));
  const auto batch = std::make_shared<broker::ReadBatch>();
  batch->events = events;
  batch->next.after = events.back().position;
  batch->up_to_date = true;
  broker::ReadStart start;
  start.topic_exists = true;
  for (auto _ : state) {
    broker::Delivery delivery(plan_of_topic(), start);
    benchmark::DoNotOptimize(delivery.take(batch, kTimeMs));
  }
  report(state, events.size(), events.size() * kPayloadBytes);
}
BENCHMARK(select_events)->Arg(1)->Arg(1000);

/// Wakes subscribers that have caught up, as after applying an entry. The argument is their number.
void wake_subscribers(benchmark::State& state) {
  const auto count = static_cast<std::size_t>(state.range(0));
  const broker::Selector selector = *plan_of_topic().selector;
  const std::vector<std::string_view> topics{kTopic};
  broker::Waiters waiters;
  std::size_t woken = 0;
  for (auto _ : state) {
    for (std::size_t i = 0; i < count; ++i) {
      waiters.add(selector, [&woken] { ++woken; });
    }
    waiters.advance(topics);
    while (!waiters.wake()) {}
  }
  WEIR_CHECK(woken == count * static_cast<std::size_t>(state.iterations()), woken, count);
  report(state, count, 0);
}
BENCHMARK(wake_subscribers)->Arg(1)->Arg(100)->Arg(10'000);

}  // namespace
}  // namespace weir::bench::micro
