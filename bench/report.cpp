#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <iterator>

#include "bench/missed_rate.hpp"
#include "bench/tally.hpp"
#include "bench/workers.hpp"
#include "clients/cpp/text.hpp"

namespace weir::bench {

namespace {

struct Quantile {
  std::string_view name;
  double share;
};
constexpr Quantile kQuantiles[] = {{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p99.9", 0.999}};

double per_second(std::uint64_t count, double seconds) {
  return seconds > 0 ? static_cast<double>(count) / seconds : 0;
}

double per_million(double seconds, std::uint64_t count) {
  return count > 0 ? seconds * 1e6 / static_cast<double>(count) : 0;
}

double in_milliseconds(std::uint64_t ns) {
  return static_cast<double>(ns) / 1e6;
}

std::string grouped(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  std::string text;
  for (std::size_t i = 0; i < digits.size(); ++i) {
    if (i > 0 && (digits.size() - i) % 3 == 0) { text += ','; }
    text += digits[i];
  }
  return text;
}

/// With decimals where a whole number would be far off.
std::string rate_text(double rate) {
  return rate > 0 && rate < 10 ? fmt::format("{:.3g}", rate) : grouped(static_cast<std::uint64_t>(std::round(rate)));
}

/// The events by which a node's costs are divided: for `pub` its own count, taken together with the costs.
std::uint64_t costed_events(const BenchOptions& options, const Tally& tally, const NodeUse& use) {
  return options.work == Work::pub ? use.events_stored + tally.duplicates : tally.delivered;
}

std::string loop_text(const BenchOptions& options) {
  if (options.work == Work::sub) { return {}; }
  const std::string text = options.rate > 0
                               ? fmt::format(", open loop at {} events/s", rate_text(options.rate))
                               : fmt::format(", closed loop, {} events in flight", grouped(options.in_flight));
  const bool is_http = options.protocol == Protocol::http || options.protocol == Protocol::ndjson;
  return text + (is_http ? ", one request at a time on each connection" : "");
}

std::string data_text(const BenchOptions& options) {
  const UserData& user = options.user;
  std::string text = options.data == Data::json ? " of JSON" : "";
  if (!user.lines.empty()) { text += fmt::format(" from {} lines", grouped(user.lines.size())); }
  if (user.keys > 0) { text += fmt::format(", {} keys", grouped(user.keys)); }
  if (!user.headers.pairs.empty()) { text += fmt::format(", {} headers", user.headers.pairs.size()); }
  return text;
}

std::string head_text(const BenchOptions& options, const Targets& targets, const Tally& tally) {
  const Target& leader = targets.leader();
  std::string text = fmt::format("weir bench {}: {}, {} B{}", to_string(options.work), to_string(options.protocol),
                                 options.payload_size, data_text(options));
  if (options.work != Work::sub) {
    text += fmt::format(", {} per request, {}, {} publishing", options.batch,
                        options.ids == Ids::every_event ? "ids" : "no ids", options.clients);
    if (options.repeats > 0) { text += fmt::format(", {:g}% sent again", options.repeats * 100); }
  }
  if (options.readers > 0) { text += fmt::format(", {} reading", options.readers); }
  text += loop_text(options);
  text += tally.seconds < 1 ? fmt::format("\n{:.2g} s", tally.seconds) : fmt::format("\n{:.1f} s", tally.seconds);
  if (tally.is_of_warm_up) {
    text += ", all within the warm-up";
  } else if (options.warm_up_s > 0) {
    text += fmt::format(" after {:g} s of warm-up", options.warm_up_s);
  }
  if (tally.interrupted) { text += ", interrupted"; }
  const std::string route = (targets.proxies.empty() ? "" : "through ") + targets.server().text();
  const std::string topics = options.topics > 1 ? fmt::format("{} topics, ", grouped(options.topics)) : "topic ";
  text += fmt::format("; {}{}; {} nodes, leader {} ({}); durability {}\n", topics, options.topic, targets.nodes.size(),
                      leader.node, route, targets.durability);
  return text;
}

std::string rate_line(std::string_view what, std::uint64_t events, const BenchOptions& options, double seconds) {
  const double rate = per_second(events, seconds);
  return fmt::format("{:<13}{:>12}  {:>10}/s  {:.1f} MB/s", what, grouped(events), rate_text(rate),
                     rate * static_cast<double>(options.payload_size) / 1e6);
}

std::string latency_line(std::string_view what, const Histogram& histogram) {
  std::string text = fmt::format("{:<13}", what);
  if (histogram.count() == 0) { return text + "none\n"; }
  for (const auto& [name, share] : kQuantiles) {
    text += fmt::format("{} {:.3f}  ", name, in_milliseconds(histogram.quantile(share)));
  }
  return text + fmt::format("max {:.3f} ms\n", in_milliseconds(histogram.max()));
}

std::string outcome_line(const Tally& tally) {
  const Totals& totals = tally.totals;
  std::string text = fmt::format("in all       sent {}, stored {}, duplicates {}, refused {}, unanswered {}",
                                 grouped(totals.sent), grouped(totals.stored), grouped(totals.duplicates),
                                 grouped(totals.refused), grouped(totals.unanswered));
  if (totals.delivered > 0 || totals.undelivered > 0) {
    text += fmt::format(", delivered {}, undelivered {}", grouped(totals.delivered), grouped(totals.undelivered));
  }
  for (const auto& [name, count] : tally.problems) { text += fmt::format("; {} {}", name, grouped(count)); }
  return text + "\n";
}

std::string pause_line(const BenchOptions& options, const Tally& tally) {
  if (tally.leader_changes == 0 && tally.reconnects == 0) { return {}; }
  std::string text =
      fmt::format("pause        {:.0f} ms without {}; reconnects {}", in_milliseconds(tally.pause_ns),
                  options.work == Work::sub ? "an event" : "an acknowledgement", grouped(tally.reconnects));
  if (tally.leader_changes > 0) {
    text += fmt::format(", changes of leader {}, now {}", tally.leader_changes, tally.last_leader);
  }
  return text + "\n";
}

std::string node_lines(const BenchOptions& options, const Targets& targets, const Tally& tally) {
  std::string cpu = "cpu s/M      ";
  std::string disk = "disk         ";
  double all = 0;
  std::size_t known = 0;
  for (const NodeUse& use : tally.nodes) {
    const std::string name = use.node + (use.leads ? "*" : "");
    if (!use.known || costed_events(options, tally, use) == 0) {
      cpu += fmt::format("{} unknown  ", name);
      continue;
    }
    const double cost = per_million(use.cpu_s, costed_events(options, tally, use));
    all += cost;
    ++known;
    cpu += fmt::format("{} {:.2f}  ", name, cost);
    disk += fmt::format("{} {:.0f} {}/s", name, per_second(use.disk_writes, use.seconds),
                        targets.warnings.empty() ? "flushes" : "writes");
    if (use.disk_writes > 0) {
      disk += fmt::format(" ({:.0f} events each)",
                          static_cast<double>(use.events_stored) / static_cast<double>(use.disk_writes));
    }
    disk += "  ";
  }
  const std::uint64_t own = options.work == Work::pub ? tally.acknowledged : tally.delivered;
  if (own == 0) { return {}; }
  if (known == tally.nodes.size()) { cpu += fmt::format("all {:.2f}  ", all); }
  cpu += fmt::format("this program {:.2f}\n", per_million(tally.own_cpu_s, own));
  return known == 0 ? cpu : cpu + disk + "\n";
}

/// The node whose unpacked log has grown most, if that is more than it varies from pack to pack.
const NodeUse* node_with_backlog(const BenchOptions& options, const Tally& tally) {
  constexpr std::uint64_t kGrowthBytesMin = std::uint64_t{64} << 20U;
  const auto most = std::ranges::max_element(tally.nodes, {}, &NodeUse::unpacked_growth_bytes);
  const std::uint64_t published_bytes = tally.acknowledged * options.payload_size;
  const bool grows =
      most != tally.nodes.end() && most->unpacked_growth_bytes > std::max(kGrowthBytesMin, published_bytes / 10);
  return grows ? &*most : nullptr;
}

std::string backlog_lines(const BenchOptions& options, const Tally& tally) {
  std::string text;
  if (const NodeUse* const use = node_with_backlog(options, tally)) {
    text += fmt::format("backlog      the unpacked log of {} grew by {} MiB: this is a burst, not a sustained rate\n",
                        use->node, grouped(use->unpacked_growth_bytes >> 20U));
  }
  for (const NodeUse& use : tally.nodes) {
    if (!use.leads || use.throttle_bytes_per_s == 0) { continue; }
    text += fmt::format("throttled    packing is behind: at the end, publishers were limited to {} MiB/s\n",
                        grouped(use.throttle_bytes_per_s >> 20U));
  }
  return text;
}

std::string missed_line(const BenchOptions& options, const Tally& tally) {
  const auto missed = missed_rate(options, tally);
  if (!missed) { return {}; }
  return fmt::format("missed       {:.0f} % of --rate was reached: {}\n",
                     100 * per_second(tally.acknowledged, tally.seconds) / options.rate, missed->text);
}

std::string json_latency(const Histogram& histogram) {
  std::string text = "{";
  for (const auto& [name, share] : kQuantiles) {
    text += fmt::format("\"{}\":{:.3f},", name, static_cast<double>(histogram.quantile(share)) / 1e3);
  }
  return text +
         fmt::format("\"max\":{:.3f},\"count\":{}}}", static_cast<double>(histogram.max()) / 1e3, histogram.count());
}

std::string json_nodes(const BenchOptions& options, const Tally& tally) {
  std::string text = "[";
  for (const NodeUse& use : tally.nodes) {
    if (text.size() > 1) { text += ','; }
    text += fmt::format("{{\"node\":{},\"leads\":{}", client::json_quoted(use.node), use.leads);
    if (use.known) {
      text += fmt::format(
          ",\"cpu_s\":{:.4f},\"cpu_s_per_million\":{:.4f},\"flushes_per_s\":{:.2f},\"flushes\":{},"
          "\"events_stored\":{},\"entries\":{}",
          use.cpu_s, per_million(use.cpu_s, costed_events(options, tally, use)),
          per_second(use.disk_writes, use.seconds), use.disk_writes, use.events_stored, use.entries);
      text += fmt::format(R"(,"unpacked_growth_bytes":{},"throttle_bytes_per_s":{})", use.unpacked_growth_bytes,
                          use.throttle_bytes_per_s);
    }
    text += '}';
  }
  return text + "]";
}

}  // namespace

std::string report_text(const BenchOptions& options, const Targets& targets, const Tally& tally) {
  std::string text = head_text(options, targets, tally);
  if (options.work != Work::sub) {
    text += rate_line("acknowledged", tally.acknowledged, options, tally.seconds) +
            fmt::format("  duplicates {}\n", grouped(tally.duplicates)) +
            latency_line("publish ms", tally.acknowledging);
  }
  if (options.readers > 0) { text += rate_line("delivered", tally.delivered, options, tally.seconds) + "\n"; }
  if (options.readers > 0 && options.work != Work::sub) { text += latency_line("delivery ms", tally.delivering); }
  return text + outcome_line(tally) + pause_line(options, tally) + node_lines(options, targets, tally) +
         backlog_lines(options, tally) + missed_line(options, tally);
}

std::string report_json(const BenchOptions& options, const Targets& targets, const Tally& tally) {
  const Totals& totals = tally.totals;
  std::string text = fmt::format(
      R"({{"bench":"{}","protocol":"{}","payload":{},"batch":{},"clients":{},"readers":{},"in_flight":{},"rate":{},)",
      to_string(options.work), to_string(options.protocol), options.payload_size, options.batch, options.clients,
      options.readers, options.in_flight, options.rate);
  const std::string_view generated = options.data == Data::json ? "json" : "text";
  const auto missed = missed_rate(options, tally);
  fmt::format_to(std::back_inserter(text), R"("data":"{}","keys":{},"headers":{},"missed_rate":{},)",
                 options.user.lines.empty() ? generated : "file", options.user.keys, options.user.headers.pairs.size(),
                 missed ? client::json_quoted(missed->cause) : "null");
  fmt::format_to(std::back_inserter(text),
                 R"("repeats":{},"ids":{},"topic":{},"topics":{},"leader":{},"durability":{},"seconds":{:.6f},)",
                 options.repeats, options.ids == Ids::every_event, client::json_quoted(options.topic), options.topics,
                 client::json_quoted(targets.leader().node), client::json_quoted(targets.durability), tally.seconds);
  fmt::format_to(
      std::back_inserter(text),
      R"("acknowledged":{},"events_per_s":{:.1f},"mb_per_s":{:.3f},"duplicates":{},"delivered":{},"deliveries_per_s":{:.1f},)",
      tally.acknowledged, per_second(tally.acknowledged, tally.seconds),
      per_second(tally.acknowledged, tally.seconds) * static_cast<double>(options.payload_size) / 1e6, tally.duplicates,
      tally.delivered, per_second(tally.delivered, tally.seconds));
  fmt::format_to(std::back_inserter(text), R"("publish_us":{},"delivery_us":{},)", json_latency(tally.acknowledging),
                 json_latency(tally.delivering));
  fmt::format_to(
      std::back_inserter(text),
      R"("totals":{{"sent":{},"stored":{},"duplicates":{},"refused":{},"unanswered":{},"delivered":{},"undelivered":{}}},)",
      totals.sent, totals.stored, totals.duplicates, totals.refused, totals.unanswered, totals.delivered,
      totals.undelivered);
  text += node_with_backlog(options, tally) != nullptr ? R"("burst":true,)" : R"("burst":false,)";
  fmt::format_to(std::back_inserter(text),
                 R"("leader_changes":{},"last_leader":{},"reconnects":{},"pause_us":{},"interrupted":{},)",
                 tally.leader_changes, client::json_quoted(tally.last_leader), tally.reconnects, tally.pause_ns / 1000,
                 tally.interrupted);
  fmt::format_to(std::back_inserter(text), R"("of_warm_up":{},"proxy":{},"failure":{},)", tally.is_of_warm_up,
                 targets.proxies.empty() ? "null" : client::json_quoted(targets.server().text()),
                 tally.failure ? client::json_quoted(tally.failure->text) : "null");
  text += "\"problems\":{";
  for (const auto& [name, count] : tally.problems) {
    text += (text.ends_with('{') ? "" : ",") + client::json_quoted(name) + ":" + std::to_string(count);
  }
  return text + fmt::format("}},\"own_cpu_s\":{:.4f},\"nodes\":{}}}\n", tally.own_cpu_s, json_nodes(options, tally));
}

std::string workers_text(const BenchOptions& options, const WorkerOptions& workers, const Targets& targets,
                         const WorkerTally& tally) {
  return fmt::format("weir bench group: {} B, {} workers, claims of {}\n{:.1f} s; topic {}; {} nodes; durability {}\n",
                     grouped(options.payload_size), workers.workers, workers.claim_events, tally.seconds, options.topic,
                     targets.nodes.size(), targets.durability) +
         fmt::format("{:<13}{}  {}/s  redelivered {}\n", "finished", grouped(tally.finished),
                     rate_text(per_second(tally.finished, tally.seconds)), grouped(tally.redelivered)) +
         latency_line("commit ms", tally.committing);
}

std::string workers_json(const BenchOptions& options, const WorkerOptions& workers, const Targets& targets,
                         const WorkerTally& tally) {
  return fmt::format(R"({{"bench":"group","topic":{},"payload":{},"workers":{},"max":{},"durability":{},)"
                     R"("seconds":{:.3f},"finished":{},"finished_per_s":{:.1f},"redelivered":{},"commit_us":{}}})"
                     "\n",
                     client::json_quoted(options.topic), options.payload_size, workers.workers, workers.claim_events,
                     client::json_quoted(targets.durability), tally.seconds, tally.finished,
                     per_second(tally.finished, tally.seconds), tally.redelivered, json_latency(tally.committing));
}

}  // namespace weir::bench
