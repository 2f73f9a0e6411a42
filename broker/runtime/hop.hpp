// Lets a coroutine run work on another executor and resume on its own. Callable on any executor.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <functional>
#include <tuple>
#include <type_traits>
#include <utility>

namespace weir::broker {

/// Awaits an operation of Asio; errors come back beside the result and are not thrown.
constexpr auto kAwait = boost::asio::as_tuple(boost::asio::use_awaitable);

/// Starts a coroutine that nobody awaits. Only failed allocations throw in one, and a node without the memory to serve
/// a client must not limp on.
inline void spawn(const boost::asio::any_io_executor& executor, boost::asio::awaitable<void> coroutine) {
  boost::asio::co_spawn(executor, std::move(coroutine), [](const std::exception_ptr& thrown) {
    if (thrown) { std::rethrow_exception(thrown); }
  });
}

/// Calls `start` with a callback for the result. The callback must run later, on the coroutine's own executor.
template <class Result, class Start>
boost::asio::awaitable<Result> call_and_wait(Start start) {
  return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(Result)>(
      [start = std::move(start)](auto handler) mutable {
        start([handler = std::move(handler)](Result result) mutable { std::move(handler)(std::move(result)); });
      },
      boost::asio::use_awaitable);
}

/// The parameter of the callback that a call takes last.
template <class... Parameters>
struct ResultOf : ResultOf<std::tuple_element_t<sizeof...(Parameters) - 1, std::tuple<Parameters...>>> {};
template <class Result>
struct ResultOf<std::move_only_function<void(Result)>> : std::type_identity<Result> {};
template <class... Parameters>
struct ResultOf<void(Parameters...)> : ResultOf<Parameters...> {};

/// Lets a coroutine await a member function that takes a callback as its last parameter, by the rules of
/// call_and_wait(): `co_await result_of(session, &ClientSession::write, request, options)`.
template <class Object, class Base, class... Parameters, class... Arguments>
auto result_of(Object& object, void (Base::*call)(Parameters...), Arguments... arguments) {
  return call_and_wait<typename ResultOf<Parameters...>::type>(
      [&object, call, ... arguments = std::move(arguments)](auto done) mutable {
        (object.*call)(std::move(arguments)..., std::move(done));
      });
}

/// A callback for another thread to call once. It passes its argument on to `callback`, which runs on `executor`.
template <class Callback>
[[nodiscard]] auto reply_on(boost::asio::any_io_executor executor, Callback callback) {
  return [executor = std::move(executor), callback = std::move(callback)](auto result) mutable {
    boost::asio::post(executor, [callback = std::move(callback), result = std::move(result)]() mutable {
      callback(std::move(result));
    });
  };
}

/// Runs `start` on `there` with a callback for the result; the coroutine resumes on its own executor. Does not track
/// work: whoever runs the executors keeps them running until their coroutines have ended.
template <class Result, class Start>
boost::asio::awaitable<Result> hop_and_wait(boost::asio::any_io_executor there, Start start) {
  return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(Result)>(
      [](auto handler, const boost::asio::any_io_executor& on, Start begin) {
        boost::asio::post(on, [handler = std::move(handler), begin = std::move(begin)]() mutable {
          begin([handler = std::move(handler)](Result result) mutable {
            const auto caller = boost::asio::get_associated_executor(handler);
            boost::asio::post(caller, [handler = std::move(handler), result = std::move(result)]() mutable {
              std::move(handler)(std::move(result));
            });
          });
        });
      },
      boost::asio::use_awaitable, std::move(there), std::move(start));
}

/// The same for functions that return their result directly.
template <class Result, class Compute>
boost::asio::awaitable<Result> hop(boost::asio::any_io_executor there, Compute compute) {
  return hop_and_wait<Result>(std::move(there), [compute = std::move(compute)](auto done) mutable { done(compute()); });
}

}  // namespace weir::broker
