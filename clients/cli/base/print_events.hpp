// Prints events for the commands that read. The thread rule is that of the Client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/pages.hpp"

namespace weir::cli {

/// What is printed of an event, with the line break: for print_raw.
[[nodiscard]] std::string event_text(const client::ReceivedEvent& event, Format format, Label label = Label::id);
[[nodiscard]] client::Payload payload_for(Format format);

/// Adds --key, --key-base64, --header and --source to a verb that reads or removes.
void add_filter_options(CLI::App& verb, client::EventFilter& filter);
/// Decodes a key that cannot be an argument. Throws CLI::ValidationError.
[[nodiscard]] std::string key_from_base64(const std::string& text);
/// Reads an offset as offset_text() prints it: moves the partition of PARTITION:OFFSET from `text` to `partition`.
/// Other texts stay. Throws CLI::ValidationError if `partition` is another one already.
void take_partition(std::string& text, std::optional<std::uint32_t>& partition);
/// The same for a text that must be an offset, which is returned.
[[nodiscard]] std::uint64_t take_offset(std::string text, std::optional<std::uint32_t>& partition,
                                        const std::string& option = "OFFSET");

struct PrintedPages {
  ExitCode code = ExitCode::ok;
  std::string resume = {};  ///< the options with which a command continues; empty: no event is left
};

/// Prints up to `wanted.limit` stored events, in as many pages as that takes. Reports errors.
[[nodiscard]] PrintedPages print_pages(client::Client& broker, std::string_view pattern, client::PageOptions wanted,
                                       Format format);

}  // namespace weir::cli
