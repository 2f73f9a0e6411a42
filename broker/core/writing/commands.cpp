#include "broker/core/writing/commands.hpp"

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/core/names/internal_topics.hpp"
#include "broker/core/state/tables/schedule/envelope.hpp"
#include "broker/core/state/tables/topics/topics.hpp"
#include "broker/core/writing/bundle.hpp"
#include "values/partition_name.hpp"
#include "values/secret.hpp"
#include "wire/entry_limits.hpp"
#include "wire/publish_columns.hpp"

namespace weir::broker {
namespace {

using wire::Level;
using Forwarded = std::expected<WriteRequest, std::string>;
using LogNumbers = std::vector<std::uint64_t>;

/// Describes one kind of WriteRequest. There is no general case: a kind without a block does not compile, nor does a
/// block that lacks size, disk_use, repeatable or its encoding.
template <class Request>
struct Command;

/// What holds for a kind unless its block says otherwise.
struct Usually {
  static Level level(const auto& /*request*/) { return wire::kLevelServed; }
  static std::optional<wire::Refused> validate(const auto& /*request*/) { return std::nullopt; }
  /// Whether it would store a token as a name. What an earlier release has stored so can still be removed.
  static bool names_credential(const auto& /*request*/) { return false; }
  static std::string_view topic_created(const auto& /*request*/, const Topics& /*topics*/) { return {}; }
  static std::optional<std::string_view> missing_topic(const auto& /*request*/, const Topics& /*topics*/) { return {}; }
  static raft::Term only_term(const auto& /*request*/) { return {}; }
  static const wire::Want* want(const auto& /*request*/) { return nullptr; }
  static bool waits_for_transactions(const auto& /*request*/) { return false; }
};

/// The encoding of a kind whose entry is a list of requests: its member `kList`.
template <raft::Command kCommand, class Entry, auto kList, auto kDecode>
struct ListedIn : Usually {
  using Request = typename std::remove_reference_t<decltype(Entry{}.*kList)>::value_type;

  static raft::Command command(const Request& /*request*/) { return kCommand; }
  static bool is_in(raft::Command command) { return command == kCommand; }
  static raft::Bytes encode(std::vector<Request> requests, std::uint64_t time_ms, const LogNumbers& numbers) {
    Entry entry{};
    entry.time_ms = time_ms;
    entry.*kList = std::move(requests);
    if constexpr (requires { entry.numbers; }) { entry.numbers = numbers; }
    return wire::encode(entry);
  }
  static raft::Bytes encode_forwarded(const Request& request) { return encode({request}, 0, {}); }
  static Forwarded decode_forwarded(const wire::Forward& forward) {
    auto entry = kDecode(forward.request);
    if (!entry) { return std::unexpected(std::move(entry.error().text)); }
    std::vector<Request>& all = (*entry).*kList;
    if (all.size() != 1) { return std::unexpected("a forwarded write must be one request of its kind"); }
    return std::move(all.front());
  }
};

[[nodiscard]] Repeatable repeatable_if(bool is_idempotent) {
  return is_idempotent ? Repeatable::yes : Repeatable::no;
}

template <>
struct Command<wire::PublishView> : Usually {
  using Request = wire::PublishView;
  /// The most commits in a request (docs/design/groups.md#limits). Each may take apply a tenth of a millisecond.
  static constexpr std::size_t kCommitsMax = 16;

  static std::size_t size(const Request& events) { return events.plain_bytes(); }
  /// Clients of weir.bin.v1 build their requests themselves.
  static std::optional<wire::Refused> validate(const Request& events) {
    if (events.is_batch() && events.request(0).commits.size() > kCommitsMax) {
      return wire::refusal(
          wire::RefusalKind::malformed,
          "a request can commit for at most " + std::to_string(kCommitsMax) + " groups; nothing was stored",
          values::Reason::field_limit);
    }
    // Record batches have their own limit, and what delivers delayed events was accepted before.
    if (!events.has_producers() && !events.has_takes() &&
        events.columns().header_name_bytes() > wire::kHeaderNameBytesMax) {
      return wire::refusal(wire::RefusalKind::too_large,
                           "the names of stored headers, counted for each event, take more than " +
                               std::to_string(wire::kHeaderNameBytesMax) +
                               " bytes; nothing was stored: send fewer events in one request");
    }
    return std::nullopt;
  }
  static bool names_credential(const Request& events) {
    return !events.has_takes() && !all_destinations(events, std::not_fn(values::is_credential));
  }
  static DiskUse disk_use(const Request& /*events*/, const Topics& /*topics*/) { return DiskUse::events; }
  /// Whoever may store copies may also create their topics.
  static std::optional<std::string_view> missing_topic(const Request& events, const Topics& topics) {
    std::string_view last;
    const auto is_known = [&](std::string_view topic) {
      last = topic;
      return is_internal(topic) || topics.find_live(topic);
    };
    return events.has_copies() || all_destinations(events, is_known) ? std::nullopt : std::optional(last);
  }
  /// Kafka's clients retry by themselves, and in order.
  static Repeatable repeatable(const Request& events, const Topics& topics) {
    if (events.has_producers() || events.has_copies()) { return Repeatable::no; }
    const auto remembers_ids = [&topics](std::string_view topic) { return topics.remembers_ids(topic); };
    return repeatable_if(!events.request(0).request_id.empty() ||
                         (events.every_event_has_id() && all_destinations(events, remembers_ids)));
  }
  static bool waits_for_transactions(const Request& events) { return !events.has_producers(); }

  static raft::Command command(const Request& events) {
    return events.is_batch() ? raft::Command::batch : raft::Command::publish;
  }
  static bool is_in(raft::Command command) {
    return command == raft::Command::publish || command == raft::Command::batch;
  }
  static raft::Bytes encode(const std::vector<Request>& requests, std::uint64_t time_ms, const LogNumbers& numbers) {
    return wire::merge(requests, time_ms, numbers);
  }
  static raft::Bytes encode_forwarded(const Request& events) { return events.bytes(); }
  static Forwarded decode_forwarded(const wire::Forward& forward) {
    auto events = wire::PublishView::verify_framed(forward.request);
    if (!events) { return std::unexpected(std::move(events.error().text)); }
    if ((events->request_count() != 1 && !is_bundle(*events)) || command(*events) != forward.command) {
      return std::unexpected("a forwarded write must be one request of its kind");
    }
    return *std::move(events);
  }
};

template <>
struct Command<wire::IdClaim>
    : ListedIn<raft::Command::dedup, wire::DedupEntry, &wire::DedupEntry::claims, wire::decode_dedup> {
  /// Besides its texts: its table and its offsets.
  static constexpr std::size_t kFixedBytes = 48;

  static std::size_t size(const Request& claim) {
    return kFixedBytes + claim.topic.size() + claim.source.size() + claim.id.size() + claim.owner.size();
  }
  static bool names_credential(const Request& claim) {
    return claim.action == wire::ClaimAction::claim && values::is_credential(claim.topic);
  }
  static DiskUse disk_use(const Request& claim, const Topics& /*topics*/) {
    return claim.action == wire::ClaimAction::claim ? DiskUse::id : DiskUse::change;
  }
  static std::string_view topic_created(const Request& claim, const Topics& topics) {
    const bool lasts = claim.action == wire::ClaimAction::claim && claim.lease_ms == 0;
    return lasts && topics.is_created_by_claim(claim.topic) ? std::string_view(claim.topic) : std::string_view();
  }
  static std::optional<std::string_view> missing_topic(const Request& claim, const Topics& topics) {
    const std::string_view topic = topic_created(claim, topics);
    return topic.empty() || is_internal(topic) || topics.find_live(topic) ? std::nullopt : std::optional(topic);
  }
  /// An id that was claimed and released in between would be claimed again, or released again. Only a claim that nobody
  /// can release has no such effect.
  static Repeatable repeatable(const Request& claim, const Topics& /*topics*/) {
    return repeatable_if(claim.level() == Level::first);
  }
  static bool waits_for_transactions(const Request& /*claim*/) { return true; }
};

template <>
struct Command<wire::TopicChange>
    : ListedIn<raft::Command::topic, wire::TopicEntry, &wire::TopicEntry::changes, wire::decode_topic> {
  /// Of the change and of each text in its settings, besides the texts themselves.
  static constexpr std::size_t kFixedBytes = 256;
  static constexpr std::size_t kTextBytes = 16;

  static std::size_t size(const Request& change) {
    std::size_t bytes = kFixedBytes + change.topic.size() + std::span(change.removal.events).size_bytes();
    for (const auto* texts : {&change.senders.id_from, &change.senders.keep}) {
      if (!texts->has_value()) { continue; }
      for (const std::string& text : **texts) { bytes += kTextBytes + text.size(); }
    }
    if (!change.kafka_configs) { return bytes; }
    for (const auto& [name, value] : *change.kafka_configs) { bytes += (2 * kTextBytes) + name.size() + value.size(); }
    return bytes;
  }
  static Level level(const Request& change) { return std::max(change.level(), wire::kLevelServed); }
  static bool names_credential(const Request& change) {
    const bool creates = change.action == wire::TopicAction::put || change.action == wire::TopicAction::create;
    return creates && values::is_credential(change.topic);
  }
  static DiskUse disk_use(const Request& change, const Topics& topics) {
    if (change.action == wire::TopicAction::remove && topics.find_live(change.topic)) { return DiskUse::removal; }
    return change.action == wire::TopicAction::create ? DiskUse::change : DiskUse::urgent;
  }
  static std::string_view topic_created(const Request& change, const Topics& /*topics*/) {
    const bool creates = change.action == wire::TopicAction::put || change.action == wire::TopicAction::create;
    return creates && !change.is_of_pattern() ? std::string_view(change.topic) : std::string_view();
  }
  /// It could undo what somebody else has changed in between.
  static Repeatable repeatable(const Request& /*change*/, const Topics& /*topics*/) { return Repeatable::no; }
};

template <>
struct Command<wire::GroupChange>
    : ListedIn<raft::Command::group, wire::GroupEntry, &wire::GroupEntry::changes, wire::decode_group> {
  /// Of the change and of each pattern, besides their texts.
  static constexpr std::size_t kFixedBytes = 128;

  static std::size_t size(const Request& change) {
    std::size_t bytes = kFixedBytes + change.group.size() + change.reason.size() + std::span(change.parts).size_bytes();
    if (change.dead_letters) { bytes += change.dead_letters->topic.size(); }
    for (const auto& pattern : change.patterns) { bytes += kFixedBytes + pattern.size(); }
    return bytes;
  }
  static Level level(const Request& change) { return std::max(change.level(), wire::kLevelServed); }
  static bool names_credential(const Request& change) {
    if (change.action != wire::GroupAction::put && change.action != wire::GroupAction::create) { return false; }
    return values::is_credential(change.group) || std::ranges::any_of(change.patterns, values::is_credential) ||
           (change.dead_letters && values::is_credential(change.dead_letters->topic));
  }
  static DiskUse disk_use(const Request& change, const Topics& /*topics*/) {
    return change.action == wire::GroupAction::remove ? DiskUse::urgent : DiskUse::change;
  }
  /// A second claim would hold twice as much, and other changes could undo what somebody else has changed in between.
  /// What names a lease has no such effect, nor has a want, which has a claim id.
  static Repeatable repeatable(const Request& change, const Topics& /*topics*/) {
    const bool names_lease = change.action == wire::GroupAction::commit || change.action == wire::GroupAction::renew ||
                             change.action == wire::GroupAction::nack;
    return repeatable_if(names_lease || change.action == wire::GroupAction::want);
  }
  static const wire::Want* want(const Request& change) {
    return change.action == wire::GroupAction::want ? &change.want : nullptr;
  }
};

template <>
struct Command<wire::TokenChange>
    : ListedIn<raft::Command::token, wire::TokenEntry, &wire::TokenEntry::changes, wire::decode_token> {
  /// Of the change with its digest, and of each grant, besides their texts.
  static constexpr std::size_t kFixedBytes = 128;
  static constexpr std::size_t kGrantBytes = 32;

  static std::size_t size(const Request& change) {
    std::size_t bytes = kFixedBytes + change.name.size() + change.subject.size();
    for (const auto& grant : change.grants) { bytes += kGrantBytes + grant.pattern.size(); }
    return bytes;
  }
  /// A full disk must not keep anybody from taking rights away.
  static DiskUse disk_use(const Request& change, const Topics& /*topics*/) {
    const bool creates = change.action == wire::TokenAction::create || change.action == wire::TokenAction::create_first;
    return creates ? DiskUse::change : DiskUse::urgent;
  }
  /// A token that was removed in between would be back.
  static Repeatable repeatable(const Request& /*change*/, const Topics& /*topics*/) { return Repeatable::no; }
};

template <>
struct Command<wire::KafkaChange>
    : ListedIn<raft::Command::kafka, wire::KafkaEntry, &wire::KafkaEntry::changes, wire::decode_kafka> {
  using Action = wire::KafkaAction;

  static std::size_t size(const Request& change) { return change.bytes(); }
  static std::optional<wire::Refused> validate(const Request& change) {
    const char* const rule = change.broken_rule();
    return rule == nullptr ? std::nullopt : std::optional(wire::refusal(wire::RefusalKind::malformed, rule));
  }
  static bool names_credential(const Request& change) {
    const Action action = change.action;
    if (action == Action::init_transactions) { return values::is_credential(change.transactor.id); }
    const bool has_members = action == Action::rebalance && !change.generation.members.empty();
    const bool creates =
        has_members || action == Action::commit || action == Action::stage_offsets || action == Action::open_topic;
    return creates && values::is_credential(change.name);
  }
  static DiskUse disk_use(const Request& change, const Topics& /*topics*/) {
    const Action action = change.action;
    const bool may_free = action == Action::truncate || action == Action::remove_group || action == Action::configure ||
                          action == Action::abort_transaction || action == Action::cancel_transaction;
    return may_free ? DiskUse::urgent : DiskUse::change;
  }
  static std::string_view topic_created(const Request& change, const Topics& /*topics*/) {
    return change.action == Action::open_topic ? values::whole_topic(change.name) : std::string_view();
  }
  static std::optional<std::string_view> missing_topic(const Request& change, const Topics& /*topics*/) {
    return change.action == Action::open_topic ? std::optional(std::string_view()) : std::nullopt;
  }
  /// Kafka's clients retry by themselves.
  static Repeatable repeatable(const Request& /*change*/, const Topics& /*topics*/) { return Repeatable::no; }
  /// A commit that has waited through an election could replace a later one.
  static raft::Term only_term(const Request& change) {
    return change.action == Action::commit ? change.term : raft::Term{};
  }
};

/// Tries the kinds of WriteRequest from number kKind on.
template <std::size_t kKind = 0>
[[nodiscard]] Forwarded decode_any_kind(const wire::Forward& forward) {
  if constexpr (kKind < std::variant_size_v<WriteRequest>) {
    using Kind = Command<std::variant_alternative_t<kKind, WriteRequest>>;
    return Kind::is_in(forward.command) ? Kind::decode_forwarded(forward) : decode_any_kind<kKind + 1>(forward);
  } else {
    return std::unexpected("only the writes of clients are forwarded");
  }
}

}  // namespace

std::size_t size_of(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::size(own); }, request);
}
Level level_of(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::level(own); }, request);
}
std::optional<wire::Refused> validate(const WriteRequest& request) {
  if (std::visit([]<class T>(const T& own) { return Command<T>::names_credential(own); }, request)) {
    return wire::refusal(wire::RefusalKind::malformed, std::string(values::kCredentialAsName));
  }
  return std::visit([]<class T>(const T& own) { return Command<T>::validate(own); }, request);
}
DiskUse disk_use(const WriteRequest& request, const Topics& topics) {
  return std::visit([&]<class T>(const T& own) { return Command<T>::disk_use(own, topics); }, request);
}
std::string_view topic_created_by(const WriteRequest& request, const Topics& topics) {
  return std::visit([&]<class T>(const T& own) { return Command<T>::topic_created(own, topics); }, request);
}
std::optional<std::string_view> missing_topic(const WriteRequest& request, const Topics& topics) {
  return std::visit([&]<class T>(const T& own) { return Command<T>::missing_topic(own, topics); }, request);
}

Repeatable repeatable(const WriteRequest& request, const Topics& topics) {
  return std::visit([&]<class T>(const T& own) { return Command<T>::repeatable(own, topics); }, request);
}
raft::Term only_term(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::only_term(own); }, request);
}
const wire::Want* want_in(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::want(own); }, request);
}
bool waits_for_transactions(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::waits_for_transactions(own); }, request);
}

raft::Command command_of(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::command(own); }, request);
}
raft::Bytes encode_entry(std::span<const WriteJob> jobs, std::uint64_t time_ms, const LogNumbers& numbers) {
  const auto encode = [&]<class T>(const T& /*first*/) {
    std::vector<T> requests;
    requests.reserve(jobs.size());
    for (const WriteJob& job : jobs) { requests.push_back(std::get<T>(job.request)); }
    return Command<T>::encode(std::move(requests), time_ms, numbers);
  };
  return std::visit(encode, jobs.front().request);
}
raft::Bytes encode_forwarded(const WriteRequest& request) {
  return std::visit([]<class T>(const T& own) { return Command<T>::encode_forwarded(own); }, request);
}
Forwarded decode_forwarded(const wire::Forward& forward) {
  return decode_any_kind(forward);
}

}  // namespace weir::broker
