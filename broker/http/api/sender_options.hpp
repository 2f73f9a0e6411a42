// How to read the requests of tools that cannot be told weir's own form: `lines=data`, `id_from=` and others, in the
// URL or among the settings of the topic (docs/api/senders.md). Pure: no thread rule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "broker/http/inputs/reader.hpp"
#include "broker/http/message/request.hpp"
#include "values/input_error.hpp"
#include "values/topic_settings.hpp"
#include "wire/topic.hpp"

namespace weir::broker::http {

/// A place in a request where an event's id stands, or a part of it.
struct IdPlace {
  std::string header;              ///< in lower case; empty: the id stands in the body
  std::string field;               ///< of a form; empty: the body is JSON
  std::vector<std::string> steps;  ///< the names and numbers that lead to it in JSON (RFC 6901)
  std::string text;                ///< as the client wrote it
};

struct SenderOptions {
  bool lines_are_data = false;    ///< each line, or each element of an array, is a payload
  std::vector<IdPlace> id_from;   ///< if there are several, their values together are the id
  std::vector<std::string> keep;  ///< request headers to store with the event, in lower case
  // --- What the URL does not say is the topic's setting. It gives way to what a request says in another way: an id of
  // its own, or a body that is one event.
  bool lines_are_of_topic = false;
  bool id_from_is_of_topic = false;
  std::uint8_t flags = 0;  ///< of wire::SenderFlag

  [[nodiscard]] bool has(wire::SenderFlag flag) const { return (flags & static_cast<std::uint8_t>(flag)) != 0; }
};

/// `of_topic`: the topic's settings, which hold for what the query does not say. The error is the detail of a 400
/// response.
[[nodiscard]] std::expected<SenderOptions, values::InputError> parse_sender_options(
    const Inputs& given, const Request& request, const wire::SenderSettings& of_topic = {});
/// True if the topic says `query=ignore`, and that holds for this sender.
[[nodiscard]] bool ignores_query(const Request& request, const wire::SenderSettings& of_topic);
/// Check what somebody wants to be a topic's setting. The result is what wire::SenderSettings holds.
[[nodiscard]] std::expected<std::string, std::string> check_id_place(std::string_view text);
[[nodiscard]] std::expected<std::string, std::string> check_kept_name(std::string_view text);

/// The id of one event, made of what stands at the places of `id_from`. `sent`: the event's JSON as it was sent,
/// checked; empty if it is not JSON. `index`: how many events of the request come before it. An id longer than
/// `bytes_max` becomes its SHA-256. The error names the place where there is no value.
[[nodiscard]] std::expected<std::string, std::string> id_at(const SenderOptions& options, const Request& request,
                                                            std::string_view sent, std::size_t index,
                                                            std::size_t bytes_max);

}  // namespace weir::broker::http
