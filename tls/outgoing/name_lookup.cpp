#include "tls/outgoing/name_lookup.hpp"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <thread>

#include "values/signal_stack.hpp"

namespace weir::outgoing {
namespace {

Result<Addresses> ask_resolver(const values::Address& host) {
  using Resolver = boost::asio::ip::tcp::resolver;
  boost::asio::io_context context;
  boost::system::error_code code;
  const auto entries = Resolver(context).resolve(host.host, std::to_string(host.port), Resolver::numeric_service, code);
  if (code) { return std::unexpected(Error{Fault::connect, "cannot resolve the host: " + code.message()}); }
  Addresses addresses;
  for (const auto& entry : entries) { addresses.push_back(entry.endpoint()); }
  return addresses;
}

}  // namespace

std::shared_future<Result<Addresses>> begin_lookup(const values::Address& host) {
  std::packaged_task<Result<Addresses>()> task([host] {
    values::SignalStack::give_to_this_thread();
    return ask_resolver(host);
  });
  auto result = task.get_future().share();
  std::thread(std::move(task)).detach();
  return result;
}

Result<Addresses> NameLookup::resolve(const Timer& timer) {
  boost::system::error_code is_name;
  const auto address = boost::asio::ip::make_address(host_.host, is_name);
  if (!is_name) { return Addresses{{address, host_.port}}; }
  const auto lookup = join_or_begin();
  while (lookup.wait_for(timer.slice()) != std::future_status::ready) {
    if (timer.is_over()) {
      return std::unexpected(Error{Fault::connect, "cannot resolve the host: " + timer.why_over()});
    }
  }
  auto addresses = lookup.get();
  if (addresses) {
    const std::scoped_lock lock(mutex_);
    std::ranges::stable_partition(*addresses,
                                  [this](const auto& one) { return std::ranges::count(avoided_, one) == 0; });
  }
  return addresses;
}

void NameLookup::avoid(Addresses failed) {
  const std::scoped_lock lock(mutex_);
  avoided_ = std::move(failed);
}

std::shared_future<Result<Addresses>> NameLookup::join_or_begin() {
  const std::scoped_lock lock(mutex_);
  if (!latest_.valid() || latest_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) {
    latest_ = begin_lookup(host_);
  }
  return latest_;
}

}  // namespace weir::outgoing
