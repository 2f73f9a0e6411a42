// The commands of `weir topic` that take a request for each page or step.
#pragma once

#include "clients/cli/topics/topic.hpp"

namespace weir::cli {

[[nodiscard]] ExitCode run_topic_rm_matching(const TopicOptions& options, const Invocation& invocation);
[[nodiscard]] ExitCode run_topic_usage(const TopicOptions& options, const Invocation& invocation);
[[nodiscard]] ExitCode run_topic_delayed(const TopicOptions& options, const Invocation& invocation);

}  // namespace weir::cli
