#pragma once

#include <chrono>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "clients/cpp/endpoint.hpp"
#include "clients/cpp/silence.hpp"
#include "clients/cpp/trust.hpp"

namespace weir::client {

using Clock = std::chrono::steady_clock;
using Deadline = Clock::time_point;

struct HttpRequest {
  std::string method = "GET";
  std::string target = "/";
  std::vector<std::pair<std::string, std::string>> headers = {};  ///< no CR or LF in any of them
  std::string body = {};
};

/// A request that accepts JSON, and whose body is JSON if it has one.
[[nodiscard]] HttpRequest json_request(std::string method, std::string target, std::string body = {});

struct HttpResponse {
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
  /// Set by a Client: the response to an earlier try was lost, and that one may have been carried out.
  bool is_after_lost_answer = false;

  /// Returns the first header of that name, whatever its case; empty if there is none.
  [[nodiscard]] std::string_view header(std::string_view name) const;
};

/// Sent with every request. Brokers echo it.
inline constexpr std::string_view kRequestIdHeader = "Weir-Request-Id";
/// The id of the client's cluster, once it is known. A broker of another cluster refuses the request.
inline constexpr std::string_view kClusterHeader = "Weir-Cluster";

/// Whether a broker may have acted on a request that got no answer. A broker never acts on a request that was cut
/// before its last byte, because its length was announced.
enum class Handover { no, maybe };

struct TransportError {
  Handover handover = Handover::no;
  std::string text;
  bool certificate_refused = false;  ///< the server did not prove its name, and trying again would not change that
};

/// Returns random digits, for an id that no other call or process has.
[[nodiscard]] std::string random_id();

/// The value of the header Authorization that shows `token`; empty if there is none. Blanks and line ends around the
/// token are left out. One with blanks inside is cut there, so that it cannot become another header.
[[nodiscard]] std::string authorization(std::string_view token);

/// One kept-alive HTTP/1.1 connection, over TLS if the endpoint says so. Blocks, up to the deadline of each call; a
/// host name is resolved by the system with the system's own time limit. One thread at a time. Starts no thread.
/// After fork(), the child opens a connection of its own.
class HttpConnection {
 public:
  /// Larger than any answer the client asks for.
  static constexpr std::size_t kAnswerBytesMax = 64U << 20U;

  /// Every request shows `token`, unless it is empty. Over TLS, the server must prove its name to `trust` first.
  explicit HttpConnection(Endpoint endpoint, std::string_view token = {}, Trust trust = Trust());
  ~HttpConnection();
  HttpConnection(HttpConnection&&) noexcept;
  HttpConnection& operator=(HttpConnection&&) noexcept;

  /// The server that this connection leads to.
  [[nodiscard]] const Endpoint& endpoint() const;
  /// Sends this token with the following requests; empty: none.
  void set_token(std::string_view token);
  /// Likewise for kClusterHeader.
  void set_cluster(std::string_view cluster_id);

  /// Connects unless there is a live connection. A connection that the server has closed meanwhile is replaced.
  /// Here and below, it gives up before the deadline if no byte moves for `silence_max`.
  [[nodiscard]] std::expected<void, TransportError> open(Deadline deadline,
                                                         std::chrono::milliseconds silence_max = kAnySilence);

  /// Opens the connection if necessary, sends the request and returns the answer. An error closes the connection. A
  /// response with the Weir-Request-Id of another request is such an error, with Handover::maybe.
  [[nodiscard]] std::expected<HttpResponse, TransportError> exchange(
      const HttpRequest& request, Deadline deadline, std::chrono::milliseconds silence_max = kAnySilence);

  /// Receives the next bytes of a body; returns false to stop the download.
  using BodySink = std::function<bool(std::string_view bytes)>;
  /// The same for an answer of any length: the body of a 200 goes to `sink`, any other body is in the response. Each
  /// read must bring something within `silence_max`. The connection is closed afterwards.
  [[nodiscard]] std::expected<HttpResponse, TransportError> download(const HttpRequest& request,
                                                                     std::chrono::milliseconds silence_max,
                                                                     const BodySink& sink);

 private:
  struct Impl;
  struct Delete {
    void operator()(Impl* impl) const;
  };
  std::unique_ptr<Impl, Delete> impl_;
};

}  // namespace weir::client
