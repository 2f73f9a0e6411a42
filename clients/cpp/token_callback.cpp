#include "clients/cpp/token_callback.hpp"

#include <mutex>

#include "clients/cpp/sign_in.hpp"

namespace weir::client {

struct TokenCallback::Shared {
  Function function;
  std::mutex mutex;  // for sign_in
  std::weak_ptr<SignIn> sign_in;
};

std::shared_ptr<TokenCallback::Shared> TokenCallback::share(Function function) {
  if (!function) { return nullptr; }
  auto shared = std::make_shared<Shared>();
  shared->function = std::move(function);
  return shared;
}

Result<std::string> TokenCallback::operator()() const {
  if (!shared_) { throw std::bad_function_call(); }
  return shared_->function();
}

std::shared_ptr<SignIn> TokenCallback::sign_in() const {
  if (!shared_) { return nullptr; }
  const std::scoped_lock lock(shared_->mutex);
  auto sign_in = shared_->sign_in.lock();
  if (!sign_in) { shared_->sign_in = sign_in = std::make_shared<SignIn>(*this); }
  return sign_in;
}

}  // namespace weir::client
