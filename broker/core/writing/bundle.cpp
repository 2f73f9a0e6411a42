#include "broker/core/writing/bundle.hpp"

#include <utility>
#include <variant>

#include "raft/check.hpp"

namespace weir::broker {

void Bundle::set_numbers(std::uint64_t boot_nonce, std::uint64_t number) {
  for (std::uint32_t ordinal = 0; ordinal < events.size(); ++ordinal) {
    events[ordinal].log_number = wire::request_number(boot_nonce, event_number(number, ordinal));
  }
}

void Bundle::respond(const wire::Outcome& outcome) const {
  const auto* const published = std::get_if<wire::Published>(&outcome);
  if (published != nullptr && published->results.empty()) { return; }
  WEIR_CHECK(published == nullptr || published->results.size() == events.size(), events.size());
  for (std::uint32_t ordinal = 0; ordinal < events.size(); ++ordinal) {
    done(ordinal, published == nullptr ? outcome : wire::Published{.results = {published->results[ordinal]}});
  }
}

bool is_bundle(const wire::PublishView& events) {
  return events.request_count() > 1 && events.request_count() <= kBundleEventsMax && events.has_only_single_events();
}

std::vector<WriteJob> split_bundle(WriteJob job) {
  const auto& events = std::get<wire::PublishView>(job.request);
  std::vector<WriteJob> singles;
  singles.reserve(job.request_count);
  for (std::uint32_t ordinal = 0; ordinal < job.request_count; ++ordinal) {
    wire::PublishBuilder builder;
    builder.add(events.event(ordinal));
    singles.push_back({
        .request = builder.finish_view().value(),
        .repeatable = job.bundle->events[ordinal].repeatable,
        .origin = job.origin,
        .deadline_us = job.deadline_us,
        .open_hand_overs = job.open_hand_overs,
        .number = job.number == 0 ? 0 : event_number(job.number, ordinal),
        .log_number = job.bundle->events[ordinal].log_number,
        .again = job.again,
        .peer = job.peer,
        .done = [bundle = job.bundle, ordinal](wire::Outcome outcome) { bundle->done(ordinal, std::move(outcome)); },
    });
  }
  job.done(wire::Published{});
  return singles;
}

}  // namespace weir::broker
