// `weir apply`: topics, groups and tokens as code (docs/guides/deploying.md).
#pragma once

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

void add_apply(CLI::App& root, Invocation& invocation);

}  // namespace weir::cli
