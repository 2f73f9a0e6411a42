#include "clients/cpp/token_callback.hpp"

#include "clients/cpp/sign_in.hpp"

namespace weir::client {
namespace {

/// The target of a TokenCallback. All state is in here, so that swap() and assignments of std::function take it along.
struct CallbackTarget {
  std::shared_ptr<SignIn::Callback> callback;
  std::shared_ptr<SignIn> one_user = {};

  Result<std::string> operator()() const { return callback->function(); }
};

CallbackTarget target_for(TokenCallback::Function function) {
  if (const auto* target = function.target<CallbackTarget>()) { return *target; }
  CallbackTarget target{.callback = std::make_shared<SignIn::Callback>()};
  target.callback->function = std::move(function);
  return target;
}

}  // namespace

TokenCallback::Function TokenCallback::share(Function given) {
  if (const auto* wrapped = given.target<TokenCallback>()) { return static_cast<const Function&>(*wrapped); }
  return given ? Function(target_for(std::move(given))) : nullptr;
}

TokenCallback TokenCallback::for_one_user() const {
  if (!*this) { return nullptr; }
  CallbackTarget shared = target_for(static_cast<const Function&>(*this));
  if (!shared.one_user) { shared.one_user = std::make_shared<SignIn>(shared.callback); }
  return shared;
}

std::shared_ptr<SignIn> TokenCallback::sign_in() const {
  return *this ? for_one_user().target<CallbackTarget>()->one_user : nullptr;
}

}  // namespace weir::client
