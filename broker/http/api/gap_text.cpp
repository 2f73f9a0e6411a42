#include "broker/http/api/gap_text.hpp"

#include "broker/core/state/query/partitioning.hpp"
#include "broker/http/api/problem.hpp"
#include "broker/http/api/record_fields.hpp"
#include "broker/http/text/json_text.hpp"
#include "broker/service/read/cursor.hpp"
#include "values/partition_name.hpp"

namespace weir::broker::http {

namespace {

struct CauseText {
  std::string_view name;
  std::string_view phrase;  ///< follows "were"
};

CauseText cause_text(LossCause cause) {
  switch (cause) {
    case LossCause::retention:
      return {.name = "retention", .phrase = "removed by retention"};
    case LossCause::deleted:
      return {.name = "deleted", .phrase = "deleted with the topic"};
    case LossCause::compaction:
      return {.name = "compaction", .phrase = "tombstones of deleted keys, which compaction has removed"};
    case LossCause::expired:
      return {.name = "expired", .phrase = "removed when the topic expired"};
    case LossCause::removals:
      return {.name = "removals", .phrase = "perhaps removed"};
    case LossCause::unknown:
      break;
  }
  return {.name = "unknown", .phrase = "deleted with the topic or removed by retention"};
}

void add_topic_facts(std::vector<Fact>& facts, const Gap& gap) {
  const auto [topic, partition] = values::split_partition(gap.topic);
  facts.push_back({"topic", std::string(topic)});
  if (shown_partition(partition, gap)) { facts.push_back({"partition", std::uint64_t{partition}}); }
}

std::vector<Fact> missing_facts(const Gap& gap) {
  if (gap.positions) {
    return {{"from_position", gap.positions->from.value}, {"to_position", gap.positions->to.value}};
  }
  std::vector<Fact> facts;
  add_topic_facts(facts, gap);
  facts.push_back({"from", gap.from.value});
  facts.push_back({"to", gap.to.value});
  return facts;
}

/// What a 410 and a stream's `gap` message share.
std::vector<Fact> gap_facts(const Gap& gap) {
  std::vector<Fact> facts;
  if (!gap.positions) { facts.push_back({"first", gap.to.value + 1}); }
  facts.push_back({"missing", missing_facts(gap)});
  add_topic_facts(facts, gap);
  facts.push_back({"cause", std::string(cause_text(gap.cause).name)});
  return facts;
}

}  // namespace

std::string gap_detail(const Gap& gap) {
  if (gap.cause == LossCause::removals) {
    return "removals from '" + std::string(values::whole_topic(gap.topic)) +
           "' may have been missed, as their records are no longer kept";
  }
  const std::string what = " of " + partition_text(gap.topic) + " were " + std::string(cause_text(gap.cause).phrase);
  if (!gap.positions) {
    return "offsets " + std::to_string(gap.from.value) + " to " + std::to_string(gap.to.value) + what;
  }
  const std::string events = "events between positions " + std::to_string(gap.positions->from.value) + " and " +
                             std::to_string(gap.positions->to.value);
  if (gap.positions->last.is_forgotten) {
    return events + " may be gone: topics of '" + gap.topic + "' have expired, and their names are forgotten";
  }
  return events + " are gone: those" + what;
}

std::string resume_cursor(const Gap& gap, std::string_view epoch) {
  return format_cursor(epoch, gap.after, gap.context);
}

Failure gap_failure(const Gap& gap, std::string_view epoch) {
  const std::string resume = resume_cursor(gap, epoch);
  return Failure{.kind = FailureKind::gap,
                 .detail = gap_detail(gap) + "; continue with from=after:" + resume,
                 .facts = gap_facts(gap)}
      .with("cursor", resume);
}

std::string gap_members(const Gap& gap, std::string_view epoch) {
  std::vector<Fact> facts = gap_facts(gap);
  facts.push_back({"detail", gap_detail(gap)});
  facts.push_back({"resume", resume_cursor(gap, epoch)});
  return facts_json(facts);
}

std::string removed_members(std::string_view topic, LossCause cause) {
  std::vector<Fact> facts;
  facts.push_back({"topic", std::string(values::whole_topic(topic))});
  facts.push_back({"cause", std::string(cause_text(cause).name)});
  return facts_json(facts);
}

std::string_view notice_name(const RetractionNotice& notice) {
  return notice.what.kind == Retraction::Kind::events ? "retracted" : "removed";
}

std::string notice_members(const RetractionNotice& notice, std::string_view epoch) {
  const auto list_of = [](const std::vector<std::uint64_t>& numbers) {
    std::string json;
    JsonArray list(json);
    for (const std::uint64_t number : numbers) { list.raw(std::to_string(number)); }
    list.end();
    return json;
  };
  const Retraction& what = notice.what;
  std::string json;
  JsonObject object(json);
  if (what.kind == Retraction::Kind::events) {
    append_topic(object, what.topic, what);
    object.raw("offsets", list_of(what.offsets)).raw("positions", list_of(what.positions));
  } else {
    const bool has_expired = what.kind == Retraction::Kind::expired_topic;
    object.text("topic", what.topic)
        .text("cause", cause_text(has_expired ? LossCause::expired : LossCause::deleted).name);
  }
  object.text_or_null("cursor", notice.after ? format_cursor(epoch, *notice.after, notice.context) : "");
  return json.substr(1);
}

std::string claim_gap_json(const RemovedRange& range) {
  const Gap gap{.topic = range.last.topic, .from = {}, .to = {}, .positions = range, .cause = range.last.cause};
  std::string json;
  JsonObject object(json);
  object.number("from_position", range.from.value).number("to_position", range.to.value);
  append_topic(object, gap.topic);
  object.text("cause", cause_text(gap.cause).name).text("detail", gap_detail(gap)).end();
  return json;
}

}  // namespace weir::broker::http
