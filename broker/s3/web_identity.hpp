// Exchanges the token that a platform such as Kubernetes keeps in a file for a role's access key, with STS's
// AssumeRoleWithWebIdentity. Any thread.
#pragma once

#include <expected>
#include <string>

#include "broker/s3/bucket_settings.hpp"
#include "broker/s3/key_renewal.hpp"
#include "values/input_error.hpp"
#include "values/source.hpp"

namespace weir::broker::s3 {

inline constexpr const char* kIdentityFileVariable = "AWS_WEB_IDENTITY_TOKEN_FILE";

/// Reads AWS's variables and checks the token's file, but makes no request. The error names the variable.
[[nodiscard]] std::expected<KeyIssuer, values::InputError> web_identity(const BucketSettings& settings,
                                                                        const values::Environment& environment);

}  // namespace weir::broker::s3
