#include "broker/service/service.hpp"

#include <algorithm>
#include <atomic>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

namespace weir::broker {

namespace asio = boost::asio;

namespace {

/// How often the certificate's files are looked at, which takes a system call for each.
constexpr std::chrono::seconds kCertificatePause{5};

struct Goodbye : std::enable_shared_from_this<Goodbye> {
  Goodbye(asio::io_context& net, std::size_t threads, std::move_only_function<void()> then)
      : timer(net), left(threads), done(std::move(then)) {}

  void one_is_empty() {
    if (left.fetch_sub(1) > 1) { return; }
    asio::post(timer.get_executor(), [self = shared_from_this()] { self->timer.cancel(); });
  }
  void finish() {
    if (done) { std::exchange(done, nullptr)(); }
  }

  asio::steady_timer timer;
  std::atomic<std::size_t> left;
  std::move_only_function<void()> done;
};

}  // namespace

/// Notices when the certificate's files change, and gives each net thread the certificate in force. Runs on the first
/// of them.
class CertificateWatch : public std::enable_shared_from_this<CertificateWatch> {
 public:
  CertificateWatch(std::shared_ptr<ServiceState> state, std::vector<std::shared_ptr<NetThread>> threads)
      : state_(std::move(state)), threads_(std::move(threads)), timer_(threads_.front()->net()) {}

  void start() {
    show();
    look_later();
  }
  void read_again() { reload(&ReloadedCredential::read_again); }

 private:
  void reload(bool (ReloadedCredential::*how)()) {
    const ServiceConfig& config = state_->config;
    for (ReloadedCredential* one :
         {config.member_credential.get(), static_cast<ReloadedCredential*>(config.certificates.get())}) {
      if (one != nullptr && (one->*how)()) { show(); }
    }
  }

  void look_later() {
    timer_.expires_after(kCertificatePause);
    timer_.async_wait([weak = weak_from_this()](boost::system::error_code) {
      const auto self = weak.lock();
      if (!self) { return; }
      self->reload(&ReloadedCredential::look);
      self->look_later();
    });
  }

  void show() {
    if (const auto& members = state_->config.member_credential) {
      state_->metrics.member_certificate_end_s.store(members->end_s(), std::memory_order_relaxed);
    }
    if (!state_->config.certificates) { return; }
    const Certificates& certificates = *state_->config.certificates;
    state_->metrics.certificate_end_s.store(certificates.end_s(), std::memory_order_relaxed);
    for (const auto& thread : threads_) {
      asio::dispatch(thread->net(),
                     [thread, encryption = certificates.encryption()] { thread->set_encryption(encryption); });
    }
  }

  std::shared_ptr<ServiceState> state_;
  std::vector<std::shared_ptr<NetThread>> threads_;
  asio::steady_timer timer_;
};

Service::Service(ServiceConfig config, Gateway& gateway, const std::vector<asio::io_context*>& nets)
    : state_(std::make_shared<ServiceState>(std::move(config), gateway)) {
  for (asio::io_context* const net : nets) {
    threads_.push_back(std::make_shared<NetThread>(threads_.size(), *net, state_));
    state_->threads.emplace_back(threads_.back());
  }
  if (state_->config.certificates || state_->config.member_credential) {
    certificate_watch_ = std::make_shared<CertificateWatch>(state_, threads_);
    // Each thread knows the certificate before its first connection, as both come from the first thread in this order.
    asio::post(threads_.front()->net(), [watch = certificate_watch_] { watch->start(); });
  }
}

Service::~Service() {
  state_->offload.join();  // its results go to the net threads' contexts, which live only a little longer
}

std::expected<std::uint16_t, std::string> Service::listen(Port port) {
  return listeners_.emplace_back(std::make_shared<Listener>(std::move(port), threads_))->start();
}

void Service::set_tokens(const std::shared_ptr<const TokenTable>& table) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, table] { thread->credentials().set(table); });
  }
}

void Service::set_revoked(const RevokedSubjects& revoked) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, revoked] { thread->credentials().set_revoked(revoked); });
  }
}

void Service::set_jwt(const JwtRules& rules, const KeyRequest& request_key) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, rules, request_key] { thread->credentials().set_jwt(rules, request_key); });
  }
}

void Service::set_admin(const AdminToken& admin) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, admin] { thread->credentials().set_admin(admin); });
  }
}

void Service::set_senders(const std::shared_ptr<const SenderTable>& table) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, table] { thread->set_senders(table); });
  }
}

void Service::set_kafka_configs(const std::shared_ptr<const KafkaConfigTable>& table) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, table] { thread->set_kafka_configs(table); });
  }
}

void Service::knows_all_tokens() {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread] { thread->credentials().complete(); });
  }
}

void Service::read_certificates_again() {
  if (!certificate_watch_) { return; }
  asio::post(threads_.front()->net(), [watch = certificate_watch_] { watch->read_again(); });
}

void Service::set_limits(const HttpLimits& limits) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, limits] { thread->set_limits(limits); });
  }
}

std::uint64_t Service::fit_memory(std::uint64_t in_use, std::uint64_t allowed) {
  state_->metrics.memory_in_use.store(in_use, std::memory_order_relaxed);
  state_->metrics.memory_allowed.store(allowed, std::memory_order_relaxed);
  const std::uint64_t rest = in_use - std::min<std::uint64_t>(in_use, state_->budget.held());
  const std::uint64_t left = allowed - std::min(allowed, rest);
  state_->budget.fit_into(left);
  return left;
}

void Service::set_staleness(Staleness staleness, const Destinations& ready) {
  staleness_ = staleness;
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, staleness, ready] {
      thread->departures().set_staleness(staleness, SteadyClock::now());
      thread->departures().set_destinations(ready);
    });
  }
}

void Service::send_away(const Destinations& to) {
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, to] { thread->send_away(to); });
  }
}

void Service::stop(const Destinations& to, std::uint32_t timeout_ms, std::move_only_function<void()> done) {
  for (const auto& listener : listeners_) { listener->stop(); }
  auto goodbye = std::make_shared<Goodbye>(threads_.front()->net(), threads_.size(), std::move(done));
  goodbye->timer.expires_after(std::chrono::milliseconds(timeout_ms));
  goodbye->timer.async_wait([goodbye, threads = threads_](boost::system::error_code ec) {
    if (!ec) {
      for (const auto& thread : threads) {
        asio::post(thread->net(), [thread] { thread->kill_all(); });
      }
    }
    goodbye->finish();
  });
  for (const auto& thread : threads_) {
    asio::post(thread->net(), [thread, to, goodbye] { thread->drain(to, [goodbye] { goodbye->one_is_empty(); }); });
  }
}

}  // namespace weir::broker
