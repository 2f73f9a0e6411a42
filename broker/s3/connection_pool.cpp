#include "broker/s3/connection_pool.hpp"

#include <stdexcept>

namespace weir::broker::s3 {
namespace {

/// About as many as threads call at once.
constexpr std::size_t kIdleConnectionsMax = 16;
/// AWS closes idle connections after about 20 s, and a firewall may drop them without a word.
constexpr std::chrono::seconds kIdleMax{15};

}  // namespace

Attempted<std::unique_ptr<Connection>> ConnectionPool::connect(CallTimer& timer) {
  try {
    const auto addresses = lookup_.resolve(timer);
    if (!addresses) { return std::unexpected(addresses.error()); }
    auto connection = std::make_unique<Connection>();
    const auto opened = connection->open(*addresses, trust_.get(), host_, timer);
    if (!opened) { return std::unexpected(opened.error()); }
    return connection;
  } catch (const std::runtime_error& error) {
    // The process is out of file descriptors or threads.
    return std::unexpected(Failure{Cause::network, std::string("cannot connect: ") + error.what()});
  }
}

std::unique_ptr<Connection> ConnectionPool::take() {
  const std::scoped_lock lock(mutex_);
  const auto oldest = CallTimer::Clock::now() - kIdleMax;
  while (!idle_.empty() && idle_.front().since < oldest) { idle_.pop_front(); }
  if (idle_.empty()) { return nullptr; }
  auto connection = std::move(idle_.back().connection);
  idle_.pop_back();
  return connection;
}

void ConnectionPool::give_back(std::unique_ptr<Connection> connection) {
  const std::scoped_lock lock(mutex_);
  if (!connection->is_reusable() || idle_.size() == kIdleConnectionsMax) { return; }
  idle_.push_back({.connection = std::move(connection), .since = CallTimer::Clock::now()});
}

void ConnectionPool::clear() {
  const std::scoped_lock lock(mutex_);
  idle_.clear();
}

}  // namespace weir::broker::s3
