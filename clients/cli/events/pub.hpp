#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "clients/cli/base/invocation.hpp"

namespace weir::cli {

/// The options of `weir pub`.
struct PubOptions {
  std::string topic;
  std::optional<std::string> data;  ///< not set: read standard input or `from_file`
  std::string id;
  std::string id_template;
  std::string key;
  std::string content_type;
  std::vector<std::string> headers;  ///< "Name: value"
  std::string from_file;
  std::string delay;
  std::string deliver_at;
  std::string ttl;
  std::optional<std::uint64_t> expect;  ///< the topic's next offset
  std::optional<std::uint32_t> expected_partition;
  bool last = false;
  bool replace = false;
  bool lines = false;
  bool quiet = false;
  double rate = 0;  ///< events per second; 0: no limit
};

void add_pub(CLI::App& root, Invocation& invocation, PubOptions& options);

/// Publishes every line of an open file as one event, in atomic batches. `pattern` holds what all of them share.
ExitCode publish_lines(int descriptor, const PubOptions& options, const client::OutgoingEvent& pattern,
                       const Invocation& invocation);

/// Prints one result of `pub`.
void print_published(const client::Published& published, std::chrono::nanoseconds took, Format format);

}  // namespace weir::cli
