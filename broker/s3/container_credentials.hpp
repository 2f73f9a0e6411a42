// Gets the access key from the agent that ECS or EKS Pod Identity names in a container's variables. Any thread.
#pragma once

#include <expected>
#include <string>

#include "broker/s3/key_renewal.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"

namespace weir::broker::s3 {

/// No agent is ever asked unless a variable names it.
[[nodiscard]] bool names_container_agent(const values::Environment& environment);
/// Reads AWS's variables and checks the token, but makes no request. The error names the variable.
[[nodiscard]] std::expected<KeyIssuer, values::InputError> container_credentials(
    const values::Environment& environment);

}  // namespace weir::broker::s3
