#include "clients/cli/push/push_endpoint.hpp"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <utility>

#include "values/quantity.hpp"

namespace weir::cli {
namespace {

/// How long the body of a response may take. It means nothing, but must be read to keep the connection.
constexpr outgoing::Timer::Clock::duration kResponseBodyPatience = std::chrono::seconds(1);

/// Standard Webhooks: these ask a sender to slow down.
bool shows_overload(unsigned status) {
  return status == 429 || (status >= 502 && status <= 504);
}

std::optional<std::chrono::system_clock::time_point> parse_http_date(const std::string& text) {
  // RFC 9110 §5.6.7: recipients accept the two obsolete forms too.
  for (const char* form : {"%a, %d %b %Y %H:%M:%S GMT", "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %d %H:%M:%S %Y"}) {
    std::tm parts{};
    const char* end = ::strptime(text.c_str(), form, &parts);
    // The clock cannot hold dates after 2262.
    constexpr int kYearsSince1900Max = 300;
    parts.tm_year = std::clamp(parts.tm_year, 0, kYearsSince1900Max);
    if (end != nullptr && *end == '\0') { return std::chrono::system_clock::from_time_t(::timegm(&parts)); }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::chrono::milliseconds> parse_retry_after(std::string_view text,
                                                           std::chrono::system_clock::time_point now) {
  using std::chrono::milliseconds;
  std::uint32_t seconds = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (!text.empty() && end == text.data() + text.size()) {
    return error == std::errc() ? std::min<milliseconds>(std::chrono::seconds(seconds), kPushDelayMax) : kPushDelayMax;
  }
  const auto date = parse_http_date(std::string(text));
  if (!date) { return std::nullopt; }
  return std::clamp<milliseconds>(std::chrono::ceil<milliseconds>(*date - now), milliseconds(0), kPushDelayMax);
}

client::Result<void> PushEndpoint::post(const PushMessage& message) {
  outgoing::Timer timer({.total = options_.timeout});
  auto response = client_.send({.method = "POST",
                                .target = options_.target,
                                .headers = headers_of(message),
                                .body = message.body,
                                .needs_only_head = true},
                               timer);
  if (!response) {
    // Otherwise an outage would use up a delivery of every event in the backlog.
    if (response.error().fault != outgoing::Fault::exchange) { pause(options_.throttle); }
    return client::failure(client::errc::unreachable, describe(response.error(), timer));
  }
  response->discard(std::min(kResponseBodyPatience, timer.left()));
  const outgoing::Head& head = response->head();
  if (head.status / 100 == 2) { return {}; }
  client::Problem problem;
  problem.status = head.status;
  problem.title = "HTTP " + std::to_string(head.status);
  problem.retry_after =
      parse_retry_after(outgoing::header_in(head.headers, "retry-after"), std::chrono::system_clock::now());
  if (shows_overload(head.status)) { pause(problem.retry_after.value_or(options_.throttle)); }
  return std::unexpected(client::refusal("", std::move(problem)));
}

client::Deadline PushEndpoint::paused_until() const {
  const std::scoped_lock lock(mutex_);
  return paused_until_;
}

outgoing::Headers PushEndpoint::headers_of(const PushMessage& message) const {
  outgoing::Headers headers = options_.headers ? options_.headers->current() : outgoing::Headers();
  if (outgoing::header_in(headers, "user-agent").empty()) { headers.emplace_back("User-Agent", "weir-client"); }
  headers.insert(headers.end(), message.headers.begin(), message.headers.end());
  const std::string timestamp = std::to_string(std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()));
  if (std::string signature = options_.signer.sign(message.id, timestamp, message.body); !signature.empty()) {
    headers.emplace_back("webhook-signature", std::move(signature));
  }
  headers.emplace_back("webhook-id", message.id);
  headers.emplace_back("webhook-timestamp", timestamp);
  return headers;
}

std::string PushEndpoint::describe(const outgoing::Error& error, const outgoing::Timer& timer) const {
  if (error.fault == outgoing::Fault::exchange && timer.is_over()) {
    return "timeout: no response within " + values::show_age(static_cast<std::uint64_t>(options_.timeout.count()));
  }
  const bool is_tls = error.fault == outgoing::Fault::tls;
  return options_.server.authority + ": " + error.text +
         (is_tls ? "; check the URL's host, and the CAs in --endpoint-ca FILE" : "");
}

void PushEndpoint::pause(std::chrono::milliseconds span) {
  const std::scoped_lock lock(mutex_);
  paused_until_ = std::max(paused_until_, client::Clock::now() + span);
}

}  // namespace weir::cli
