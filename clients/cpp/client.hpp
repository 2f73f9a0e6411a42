#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "clients/cpp/error.hpp"
#include "clients/cpp/event.hpp"
#include "clients/cpp/group_memory.hpp"
#include "clients/cpp/http.hpp"
#include "clients/cpp/members.hpp"
#include "clients/cpp/newest_cursor.hpp"
#include "clients/cpp/token_source.hpp"

namespace weir::client {

enum class Learning {
  members,  ///< ask the cluster for its members, use them too, and skip servers of other clusters
  off,      ///< use only the servers given, whatever their cluster
};

struct ClientOptions {
  /// With a token, one beyond loopback is reached over TLS unless it has "http://". If one of them is reached over TLS,
  /// members that the cluster names without TLS are not used.
  std::vector<Endpoint> servers;
  /// How long one operation may take, including all retries.
  std::chrono::milliseconds deadline{10'000};
  /// This and the next limit silence, not a transfer whose bytes move. They double after tries that have used them up.
  std::chrono::milliseconds connect_timeout{1'000};
  /// Longer than the 5 s that a broker waits for a leader, so that the client gets the broker's explanation.
  std::chrono::milliseconds answer_timeout{6'000};
  Learning learning = Learning::members;
  /// Shown with every request, and to nobody but members: the servers above and those in the cluster's list. Empty:
  /// none is shown.
  std::string token = {};
  /// The file with the certificates of the authorities that vouch for servers reached over TLS, as PEM. Empty: those
  /// that this machine trusts.
  std::string ca_file = {};
  /// A file with the token, which overrides `token`. It is reread when it changes, and after a 401.
  std::string token_file = {};
  /// Returns the token, and overrides both. Called before the first request, before a JWT expires and after a 401, on
  /// the thread of a call that needs it. An object has one identity: make one for each user.
  TokenCallback token_callback = {};
  /// How long a callback that fails is retried. A call whose deadline comes first gives errc::unreachable.
  std::chrono::milliseconds token_retry_for = kTokenRetryFor;
  /// Reads are linearizable. If this is set, all but subscriptions return the replica of one member instead, which
  /// needs no majority, and this is called for each response of a member that knows it is stale.
  std::function<void()> on_stale = {};

  /// `servers` as they are reached.
  [[nodiscard]] std::vector<Endpoint> endpoints() const;
};

/// Publishes to and reads from a cluster over HTTP. One thread at a time; every call blocks, at most until the
/// deadline.
///
/// A request is retried as Tries says. If its response was lost, it is retried only if every event in it has an id;
/// otherwise the result is errc::outcome_unknown. A call ends before its deadline if no response could come in time.
/// After a 401, it is retried once if ClientOptions::token_file or token_callback gives another token.
///
/// A client holds one connection. After fork(), the child opens its own and leaves the parent's alone.
class Client {
 public:
  /// Connects at the first request.
  explicit Client(ClientOptions options);

  /// Stores one event of at most 1 MiB, and returns when a majority has it on disk.
  ///
  ///     const auto stored = client.publish("orders/new", {.data = R"({"sku":"A1"})", .id = "o-1001"});
  ///     if (!stored) { std::puts(stored.error().text.c_str()); }
  [[nodiscard]] Result<Published> publish(std::string_view topic, const OutgoingEvent& event);

  /// The same for a content type that may hold a batch (application/x-ndjson): one result for each event.
  [[nodiscard]] Result<BatchPublished> publish_body(std::string_view topic, const OutgoingEvent& event);
  /// Like publish_body, but only if `next_offset` is the topic's next offset. Otherwise the status is 412. A topic
  /// with several partitions needs `partition`.
  [[nodiscard]] Result<BatchPublished> publish_expecting(std::string_view topic, const OutgoingEvent& event,
                                                         std::uint64_t next_offset,
                                                         std::optional<std::uint32_t> partition = {});

  /// Stores all events in order, or none. More than 65,536 events or 8 MiB of payload are refused with `too-large`
  /// before anything is sent. Without events, nothing is sent and the result is empty.
  [[nodiscard]] Result<BatchPublished> publish_batch(std::string_view topic, std::span<const OutgoingEvent> events);

  /// Whether lines may be retried after a lost response.
  enum class Ids { on_every_line, not_on_every_line };
  /// Like publish_batch, for `count` lines that are already encoded (encode_line). `schedule` (schedule_query) delays
  /// those that name no time themselves.
  [[nodiscard]] Result<BatchPublished> publish_lines(std::string_view topic, std::string lines, std::size_t count,
                                                     Ids ids, std::string_view schedule = {});

  /// Sends a GET and returns its answer if that is a 2xx; `accept` may be empty.
  [[nodiscard]] Result<HttpResponse> get(std::string_view target, std::string_view accept);

  /// Sends a request that only the leader accepts, and follows redirects (307) to it. Tried again only while it
  /// certainly reached nobody who acts on it.
  [[nodiscard]] Result<HttpResponse> ask_leader(const HttpRequest& request);
  /// The same for a request that may be carried out twice without harm: also tried again when its answer was lost.
  [[nodiscard]] Result<HttpResponse> ask_twice(const HttpRequest& request);

  /// Asks the current member for the list of members; best effort. Publishing and reading do this by themselves.
  void learn_members();
  /// Takes the members from the current one's response to GET /v1/cluster. Fails only if it is of another cluster.
  [[nodiscard]] Result<void> learn_from(const HttpResponse& response);

  /// Makes the member that a broker named the current one. Returns false if there is a token and this is no known
  /// member, because nobody else may see the token, or if Members does not accept it.
  bool go_to(const Endpoint& endpoint);

  /// The members that this client knows, and the one that it talks to.
  [[nodiscard]] Members& members() { return members_; }
  [[nodiscard]] const Members& members() const { return members_; }
  /// As they were given.
  [[nodiscard]] const ClientOptions& options() const { return options_; }
  /// Who vouches for the servers: for other connections of the same program.
  [[nodiscard]] const Trust& trust() const { return trust_; }
  /// Where the token comes from: for other connections of the same program.
  [[nodiscard]] TokenSource& tokens() { return tokens_; }

  /// What `claim` keeps from one call to the next.
  [[nodiscard]] GroupMemory& group_memory() { return groups_; }

 private:
  enum class Repeat { always_safe, before_handover };
  struct Call;

  Result<HttpResponse> send(const HttpRequest& request, Repeat repeat, std::string_view what);
  Result<HttpResponse> send(const HttpRequest& request, Call& call);
  std::optional<Result<HttpResponse>> attempt(const HttpRequest& request, Call& call);
  std::optional<Result<HttpResponse>> judge(HttpResponse response, Call& call);
  std::optional<Result<HttpResponse>> lost_answer(Error error, Call& call);
  bool follow(const Endpoint& leader);
  bool reach(HttpConnection& member, Call& call);
  Result<HttpResponse> post(std::string_view topic, const OutgoingEvent& event);
  HttpConnection& connection();
  Result<void> learn_over(HttpConnection& connection, Deadline deadline, std::chrono::milliseconds silence_max);

  ClientOptions options_;
  Members members_;
  Trust trust_;
  TokenSource tokens_;
  GroupMemory groups_;
  NewestCursor newest_;
  std::optional<HttpConnection> connection_;  // replaced when its endpoint is not members_.current()
  bool learned_ = false;                      // members were learned since the last change of member
};

/// Returns "/v1/events/" and the topic or pattern, escaped.
[[nodiscard]] std::string events_target(std::string_view topic);

}  // namespace weir::client
