#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "clients/cli/base/invocation.hpp"
#include "clients/cpp/filter.hpp"

namespace weir::cli {

struct ReadOptions {
  std::string topic;
  std::string offset_text;  ///< as it was given
  std::uint64_t offset = 0;
  std::optional<std::uint32_t> partition;
  std::string id;
  std::string source;
  bool cancels = false;
  // For a `get` of a page.
  std::string order;
  std::string from;
  client::EventFilter filter;
  std::uint64_t count = 1;
};

struct RaftLogOptions {
  std::optional<std::uint64_t> from;
  std::optional<std::uint64_t> limit;
};

/// The first words of two-word verbs such as `topic ls`, so that several files can add to them.
struct Parents {
  CLI::App& topic;
  CLI::App& group;
  CLI::App& cluster;
  CLI::App& raft;
};

/// `get`, `id` and `topic ls`.
void add_reading(CLI::App& root, const Parents& parents, Invocation& invocation, ReadOptions& options);

/// `cluster status` and `raft log`.
void add_cluster(const Parents& parents, Invocation& invocation, RaftLogOptions& options);

/// Sends one GET with a new client, which uses the servers and the time limit of `invocation`.
[[nodiscard]] client::Result<client::HttpResponse> fetch(const Invocation& invocation, std::string_view target,
                                                         std::string_view accept);

/// Prints a JSON answer for -o json, or the items of its array `name` for -o ndjson, one per line.
void print_json(std::string_view body, std::string_view name, Format format);

}  // namespace weir::cli
