#include "clients/cpp/trust.hpp"

#include <mutex>
#include <utility>

#include "tls/context.hpp"

namespace weir::client {

struct Trust::State {
  std::string ca_file;
  std::once_flag once;
  std::expected<tls::SharedContext, values::InputError> context;  // valid after `once`
};

Trust::Trust(std::string ca_file) : state_(std::make_shared<State>()) {
  state_->ca_file = std::move(ca_file);
}

Trust::Trust(tls::SharedContext context) : state_(std::make_shared<State>()) {
  std::call_once(state_->once, [this, &context] { state_->context = std::move(context); });
}

std::expected<tls::SharedContext, std::string> Trust::context() const {
  std::call_once(state_->once, [this] { state_->context = tls::client_context(state_->ca_file); });
  if (!state_->context) { return std::unexpected(state_->context.error().text); }
  return *state_->context;
}

}  // namespace weir::client
