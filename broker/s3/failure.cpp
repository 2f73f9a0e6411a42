#include "broker/s3/failure.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>

namespace weir::broker::s3 {
namespace {

/// Servers refuse signatures that are 15 minutes off, some after 5.
constexpr std::time_t kSkewSMax = 300;
constexpr std::size_t kQuotedBytesMax = 200;
/// Hiding a shorter text would garble the message, and give it away.
constexpr std::size_t kHiddenBytesMin = 4;

/// AWS sends these with the status 400, or inside the 200 of a copy. The last one means a body damaged in transit.
constexpr std::array<std::string_view, 6> kTransientCodes = {
    "InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout", "IncompleteBody", "XAmzContentSHA256Mismatch"};

/// The object is in an archive class, such as Glacier.
constexpr std::string_view kArchivedCode = "InvalidObjectState";
constexpr std::string_view kNoBucketCode = "NoSuchBucket";

Cause cause_of(unsigned status, const std::string& code) {
  // A 404 without its code may come from a proxy, and says nothing about the object.
  if (code == "NoSuchKey" || code == kArchivedCode || status == 416) { return Cause::bad_object; }
  const bool is_transient = (status >= 500 && status != 501) || status == 408 || status == 429 ||
                            std::ranges::find(kTransientCodes, code) != kTransientCodes.end();
  return is_transient ? Cause::server : Cause::refused;
}

/// Makes the server's words fit for a log line.
std::string quotable(std::string text, const Credentials& credentials) {
  constexpr std::string_view kHidden = "***";
  for (const std::string* value : {&credentials.session_token, &credentials.secret, &credentials.key_id}) {
    if (value->size() < kHiddenBytesMin) { continue; }
    for (std::size_t at = text.find(*value); at != std::string::npos; at = text.find(*value, at + kHidden.size())) {
      text.replace(at, value->size(), kHidden);
    }
  }
  text.resize(std::min(text.size(), kQuotedBytesMax));
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, ' ');
  return text;
}

/// Empty unless the header Date shows that the clocks differ.
std::string clock_advice(const std::string& date, std::time_t now) {
  std::tm parts{};
  if (strptime(date.c_str(), "%a, %d %b %Y %H:%M:%S", &parts) == nullptr) { return {}; }
  const std::time_t ahead_s = now - timegm(&parts);
  if (std::abs(ahead_s) < kSkewSMax) { return {}; }
  return "this machine's clock is " + std::to_string((std::abs(ahead_s) + 30) / 60) + " min " +
         (ahead_s > 0 ? "ahead of" : "behind") + " the server's; synchronize the clocks";
}

std::string advice_on(const ResponseHead& head, const ErrorDocument& error, const Signed& request) {
  const std::string& region = error.region.empty() ? head.bucket_region : error.region;
  std::string advice;
  if (!region.empty() && region != request.region) {
    advice = "; the bucket is in the region " + quotable(region, request.credentials) + ", not " + request.region +
             "; set bucket.region";
  }
  if (head.status / 100 == 3) {
    const std::string target =
        error.endpoint.empty() ? head.location.substr(0, head.location.find('?')) : error.endpoint;
    return advice + "; weir follows no redirect" +
           (target.empty() ? "" : ", so point bucket.url at " + quotable(target, request.credentials));
  }
  if (!advice.empty()) { return advice; }
  if (error.code == kNoBucketCode) { return "; create the bucket, or correct bucket.url"; }
  if (const std::string clock = clock_advice(head.date, request.at); !clock.empty()) { return "; " + clock; }
  if (error.code == "RequestTimeTooSkewed") { return "; synchronize this machine's clock"; }
  if (error.code == "AuthorizationHeaderMalformed") { return "; check bucket.region, which is " + request.region; }
  if (error.code == "InvalidAccessKeyId" || error.code == "SignatureDoesNotMatch") { return "; check the access key"; }
  return {};
}

}  // namespace

Failure failure_of(const ResponseHead& head, const ErrorDocument& error, const Signed& request) {
  Failure failure{.cause = cause_of(head.status, error.code), .text = "status " + std::to_string(head.status)};
  if (!error.code.empty()) { failure.text += ' ' + quotable(error.code, request.credentials); }
  if (!error.message.empty()) { failure.text += " (" + quotable(error.message, request.credentials) + ')'; }
  if (failure.cause == Cause::refused) { failure.text += advice_on(head, error, request); }
  if (error.code == kArchivedCode) { failure.text += "; move the object back from its archive class"; }
  if (error.code == kNoBucketCode) { failure.outage = storage::Outage::no_bucket; }
  if (head.status == 403 && error.code == "AccessDenied") { failure.outage = storage::Outage::denied; }
  return failure;
}

}  // namespace weir::broker::s3
