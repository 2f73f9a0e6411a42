#include "broker/s3/name_lookup.hpp"

#include <boost/asio/io_context.hpp>
#include <thread>

namespace weir::broker::s3 {
namespace {

Attempted<Addresses> ask_resolver(const Endpoint& endpoint) {
  using Resolver = boost::asio::ip::tcp::resolver;
  boost::asio::io_context context;
  boost::system::error_code code;
  const auto entries =
      Resolver(context).resolve(endpoint.host, std::to_string(endpoint.port), Resolver::numeric_service, code);
  if (code) { return std::unexpected(Failure{Cause::network, "cannot resolve the host: " + code.message()}); }
  Addresses addresses;
  for (const auto& entry : entries) { addresses.push_back(entry.endpoint()); }
  return addresses;
}

}  // namespace

Attempted<Addresses> NameLookup::resolve(const CallTimer& timer) {
  if (is_address(endpoint_)) { return Addresses{{boost::asio::ip::make_address(endpoint_.host), endpoint_.port}}; }
  const auto lookup = join_or_begin();
  while (lookup.wait_for(CallTimer::kSlice) != std::future_status::ready) {
    if (timer.is_over()) {
      return std::unexpected(Failure{Cause::unreachable, "cannot resolve the host: " + timer.why_over()});
    }
  }
  return lookup.get();
}

std::shared_future<Attempted<Addresses>> NameLookup::join_or_begin() {
  const std::scoped_lock lock(mutex_);
  if (!latest_.valid() || latest_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
    std::packaged_task<Attempted<Addresses>()> task([endpoint = endpoint_] { return ask_resolver(endpoint); });
    auto result = task.get_future();
    std::thread(std::move(task)).detach();
    latest_ = result.share();
  }
  return latest_;
}

}  // namespace weir::broker::s3
