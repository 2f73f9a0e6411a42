#include "broker/app/jwt_key_ring.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/app/key_fetch.hpp"
#include "broker/runtime/wall_clock.hpp"
#include "broker/service/service.hpp"
#include "storage/thread_start.hpp"

namespace weir::broker {
namespace {

/// Anybody can send an unknown key id, so this protects the key server. A failed fetch is retried as often.
constexpr std::chrono::milliseconds kKeyFetchPause{5000};
/// Enough for a server that works. One that hangs must not keep a member out of its cluster.
constexpr std::chrono::seconds kFirstKeyFetchWait{2};
/// Beyond this all are forgotten, which only makes their refusal transient again.
constexpr std::size_t kUnknownKeyIdsMax = 1024;

std::string key_ids_text(const std::vector<JwtKey>& keys) {
  std::string text;
  for (const JwtKey& key : keys) { text += (text.empty() ? "" : ",") + (key.id().empty() ? "(none)" : key.id()); }
  return text;
}

}  // namespace

void take_key_files(TokenSettings& in_force, const TokenSettings& read) {
  if (read.jwt_secret_file == in_force.jwt_secret_file) { in_force.jwt.secret = read.jwt.secret; }
  if (read.jwt_keys_file == in_force.jwt_keys_file) { in_force.jwt.keys = read.jwt.keys; }
  if (read.key_server.ca_file == in_force.key_server.ca_file) { in_force.key_server.trust = read.key_server.trust; }
}

JwtKeyRing::JwtKeyRing(const TokenSettings& settings, Service& service, const Log& log)
    : service_(service), log_(log), server_(settings.key_server), rules_(settings.jwt) {
  if (server_.url.empty()) { return; }
  publish();
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void JwtKeyRing::wait_for_first_fetch() {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, kFirstKeyFetchWait, [this] { return server_.url.empty() || !outcome_.empty(); });
}

void JwtKeyRing::take(const TokenSettings& settings) {
  const std::scoped_lock lock(mutex_);
  if (!rules_.has_keys()) { return; }
  rules_.secret = settings.jwt.secret;
  rules_.keys = settings.jwt.keys;
  server_.trust = settings.key_server.trust;
  publish();
  log_.info("read the keys of signed tokens", {{"keys_in_files", rules_.keys.size() + (rules_.secret ? 1 : 0)}});
  refresh_at_ = Clock::now();
  changed_.notify_all();
}

void JwtKeyRing::run(const std::stop_token& stop) {
  storage::begin_thread("weir-keys");
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const Clock::time_point now = Clock::now();
    if (const Clock::time_point due = next_fetch(); due > now) {
      changed_.wait_until(lock, stop, due, [this, due] { return next_fetch() < due; });
      continue;
    }
    if (std::exchange(is_requested_, false)) { next_request_at_ = now + kKeyFetchPause; }
    refresh_at_ = Clock::time_point::max();
    ++fetches_begun_;
    ++service_.metrics().key_fetches;
    const KeyServer server = server_;
    lock.unlock();
    auto keys = fetch_keys(server, stop);
    lock.lock();
    if (!stop.stop_requested()) { finish_fetch(std::move(keys)); }
  }
}

bool JwtKeyRing::request(std::string_view key_id, std::uint64_t known_fetch) {
  const std::scoped_lock lock(mutex_);
  if (!std::exchange(is_requested_, true)) { changed_.notify_all(); }
  if (unknown_ids_.size() >= kUnknownKeyIdsMax) { unknown_ids_.clear(); }
  const auto seen = unknown_ids_.try_emplace(std::hash<std::string_view>{}(key_id), fetches_begun_).first;
  // Only a fetch that began after the token was made proves that the server lacks its key.
  return known_fetch <= seen->second;
}

JwtKeyRing::Clock::time_point JwtKeyRing::next_fetch() const {
  return is_requested_ ? std::min(refresh_at_, next_request_at_) : refresh_at_;
}

void JwtKeyRing::finish_fetch(std::expected<std::vector<JwtKey>, std::string> keys) {
  const std::chrono::milliseconds refresh(server_.refresh_ms);
  refresh_at_ = std::min(refresh_at_, Clock::now() + (keys ? refresh : std::min(refresh, kKeyFetchPause)));
  const std::string outcome = keys ? key_ids_text(*keys) : keys.error();
  const bool is_new = std::exchange(outcome_, outcome) != outcome;
  if (keys) {
    rules_.fetched = *std::move(keys);
    last_good_fetch_ = fetches_begun_;
    publish();
    service_.metrics().keys_fetched_s = wall_clock_ms() / 1000;
    if (is_new) { log_.info("fetched the keys of signed tokens", {{"url", server_.url}, {"ids", outcome}}); }
  } else {
    ++service_.metrics().key_fetches_failed;
    if (is_new) {
      log_.warn("the keys of signed tokens cannot be fetched; known keys stay in force",
                {{"url", server_.url}, {"why", outcome}});
    }
  }
  changed_.notify_all();
}

void JwtKeyRing::publish() {
  service_.set_jwt(rules_, [this, fetch = last_good_fetch_](std::string_view id) { return request(id, fetch); });
}

}  // namespace weir::broker
