#include "clients/cpp/token_callback.hpp"

#include "clients/cpp/sign_in.hpp"

namespace weir::client {

std::shared_ptr<SharedCallback> TokenCallback::share(Function function) {
  if (!function) { return nullptr; }
  auto shared = std::make_shared<SharedCallback>();
  shared->function = std::move(function);
  return shared;
}

TokenCallback TokenCallback::for_one_user() const {
  TokenCallback copy = *this;
  copy.one_user_ = sign_in();
  return copy;
}

std::shared_ptr<SignIn> TokenCallback::sign_in() const {
  return one_user_ || !callback_ ? one_user_ : std::make_shared<SignIn>(callback_);
}

}  // namespace weir::client
