#include "broker/runtime/member_names.hpp"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <future>
#include <map>
#include <mutex>

#include "tls/outgoing/name_lookup.hpp"

namespace weir::broker {
namespace {

using SharedLookup = std::shared_future<outgoing::Result<outgoing::Addresses>>;

/// The lookup's thread may outlive every executor, so it wakes nobody. Callers look, ever less often.
constexpr std::chrono::microseconds kFirstLookupPause{250};
constexpr std::chrono::microseconds kLongestLookupPause{50'000};

[[nodiscard]] bool has_result(const SharedLookup& lookup) {
  return lookup.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

[[nodiscard]] SharedLookup join_or_begin_lookup(const Endpoint& member) {
  static std::mutex mutex;
  static std::map<std::string, SharedLookup> in_flight;
  const std::scoped_lock lock(mutex);
  std::erase_if(in_flight, [](const auto& each) { return has_result(each.second); });
  if (const auto known = in_flight.find(member.text()); known != in_flight.end()) { return known->second; }
  return in_flight.emplace(member.text(), outgoing::begin_lookup(member)).first->second;
}

}  // namespace

boost::asio::awaitable<std::expected<MemberEndpoints, std::string>> resolve_member(Endpoint member,
                                                                                   std::function<bool()> is_wanted) {
  boost::system::error_code is_name;
  const auto address = boost::asio::ip::make_address(member.host, is_name);
  if (!is_name) { co_return MemberEndpoints(1, boost::asio::ip::tcp::endpoint(address, member.port)); }
  const SharedLookup lookup = join_or_begin_lookup(member);
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::steady_timer timer(executor);
  for (auto pause = kFirstLookupPause; !has_result(lookup); pause = std::min(2 * pause, kLongestLookupPause)) {
    if (!is_wanted()) { co_return std::unexpected("the lookup of '" + member.host + "' was given up"); }
    timer.expires_after(pause);
    co_await timer.async_wait(boost::asio::use_awaitable);
  }
  const auto& found = lookup.get();
  if (found) { co_return *found; }
  const std::string& why = found.error().text;
  co_return std::unexpected("cannot resolve '" + member.host + "'" + why.substr(std::min(why.find(':'), why.size())));
}

}  // namespace weir::broker
