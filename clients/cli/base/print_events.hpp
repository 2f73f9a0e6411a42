// Prints events for the commands that read. The thread rule is that of the Client.
#pragma once

#include <string>
#include <string_view>

#include "clients/cli/base/invocation.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cpp/pages.hpp"

namespace weir::cli {

/// What is printed of an event, with the line break: for print_raw.
[[nodiscard]] std::string event_text(const client::ReceivedEvent& event, Format format, Label label = Label::id);
[[nodiscard]] client::Payload payload_for(Format format);

/// Adds --key and --header to a verb that reads.
void add_filter_options(CLI::App& verb, client::EventFilter& filter);

struct PrintedPages {
  ExitCode code = ExitCode::ok;
  std::string resume = {};  ///< the options with which a command continues; empty: no event is left
};

/// Prints up to `wanted.limit` stored events, in as many pages as that takes. Reports errors.
[[nodiscard]] PrintedPages print_pages(client::Client& broker, std::string_view pattern, client::PageOptions wanted,
                                       Format format);

}  // namespace weir::cli
