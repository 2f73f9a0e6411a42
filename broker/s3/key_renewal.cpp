#include "broker/s3/key_renewal.hpp"

#include <algorithm>
#include <system_error>

#include "broker/runtime/clock.hpp"
#include "storage/thread_start.hpp"
#include "values/time.hpp"

namespace weir::broker::s3 {
namespace {

using std::chrono::milliseconds;

/// Protects the issuer, however many requests are refused.
constexpr milliseconds kRenewalPauseMin{1000};
/// After failures the pause doubles up to this, which is short against the 15 minutes that AWS's keys last at least.
constexpr milliseconds kRenewalBackoffMax{30'000};
/// A policy that denies one kind of request does so for ever, and must not keep the issuer busy.
constexpr milliseconds kRenewalPauseInDoubt{15'000};
/// Also for keys that never expire, as they may be rotated.
constexpr milliseconds kRenewalPauseMax{3'600'000};

/// Half of what is left of the key, so that the issuer may be down for the other half. nullopt: it has expired.
std::optional<milliseconds> pause_after(const IssuedKey& key) {
  if (!key.expires_ms) { return kRenewalPauseMax; }
  const std::uint64_t now_ms = machine_clock_ms();
  if (*key.expires_ms <= now_ms) { return std::nullopt; }
  return std::min(milliseconds(static_cast<std::int64_t>((*key.expires_ms - now_ms) / 2)), kRenewalPauseMax);
}

}  // namespace

std::expected<IssuedKey, std::string> issued_key(Credentials credentials, const std::string& expiration) {
  if (credentials.key_id.empty() || credentials.secret.empty()) {
    return std::unexpected("lacks AccessKeyId or SecretAccessKey");
  }
  if (!fits_headers(credentials)) {
    return std::unexpected("must have only ASCII without blanks in AccessKeyId and SessionToken");
  }
  const auto expires_ms = values::parse_time(expiration);
  if (!expires_ms && !expiration.empty()) { return std::unexpected("has an Expiration that is no RFC 3339 time"); }
  return IssuedKey{.credentials = std::move(credentials), .expires_ms = expires_ms};
}

Credentials KeyRenewal::current() const {
  const std::scoped_lock lock(mutex_);
  return credentials_;
}

std::string KeyRenewal::complaint() const {
  const std::scoped_lock lock(mutex_);
  return complaint_;
}

bool KeyRenewal::replace(const Credentials& unusable, const outgoing::Timer& timer) {
  std::unique_lock lock(mutex_);
  if (credentials_ != unusable) { return true; }
  try {
    if (!thread_.joinable()) {
      thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
    }
  } catch (const std::system_error& error) {
    complaint_ = std::string("no thread can be started: ") + error.what();
    return false;
  }
  is_wanted_ = true;
  changed_.notify_all();
  const std::uint64_t before = renewal_count_;
  while (renewal_count_ == before && !timer.is_over()) { changed_.wait_for(lock, timer.slice()); }
  return credentials_ != unusable;
}

void KeyRenewal::renew_soon() {
  const std::scoped_lock lock(mutex_);
  is_doubted_ = true;
  changed_.notify_all();
}

void KeyRenewal::run(const std::stop_token& stop) {
  storage::begin_thread("weir-access-key");
  milliseconds backoff = kRenewalPauseMin;
  while (!stop.stop_requested()) {
    auto key = issuer_(stop);
    const Clock::time_point ended = Clock::now();
    const std::optional<milliseconds> pause = key ? pause_after(*key) : std::nullopt;
    const Clock::time_point due = ended + pause.value_or(backoff);
    backoff = pause ? kRenewalPauseMin : std::min(2 * backoff, kRenewalBackoffMax);

    const std::string why = key ? "" : key.error();
    if (report_ && why != complaint() && !stop.stop_requested()) { report_(why); }
    std::unique_lock lock(mutex_);
    complaint_ = why;
    if (key) { credentials_ = std::move(key->credentials); }
    ++renewal_count_;
    is_wanted_ = is_doubted_ = false;
    changed_.notify_all();
    changed_.wait_until(lock, stop, ended + kRenewalPauseMin, [] { return false; });
    changed_.wait_until(lock, stop, std::min(due, ended + kRenewalPauseInDoubt), [this] { return is_wanted_; });
    changed_.wait_until(lock, stop, due, [this] { return is_wanted_ || is_doubted_; });
  }
}

}  // namespace weir::broker::s3
