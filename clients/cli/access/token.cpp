#include "clients/cli/access/token.hpp"

#include <unistd.h>

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "clients/cli/access/token_sign.hpp"
#include "clients/cli/base/output_file.hpp"
#include "clients/cli/base/read.hpp"
#include "clients/cli/base/text_format.hpp"
#include "clients/cli/base/token_file.hpp"
#include "clients/cpp/json_fields.hpp"
#include "clients/cpp/text.hpp"
#include "values/principal.hpp"
#include "values/secret.hpp"

namespace weir::cli {
namespace {

constexpr std::string_view kTokenNameRule =
    "a token's name is 1 to 32 of a-z, 0-9 and '-'; in weir_NAME_SECRET it is the part in the middle";

client::HttpRequest token_request(std::string method, const std::string& name, std::string body = {}) {
  client::HttpRequest request{.method = std::move(method),
                              .target = "/v1/tokens/" + client::percent_encode(name, client::Slash::escape),
                              .body = std::move(body)};
  request.headers.emplace_back("Accept", "application/json");
  if (!request.body.empty()) { request.headers.emplace_back("Content-Type", "application/json"); }
  return request;
}

std::string creation_body(const TokenOptions& options, const std::string& digest) {
  boost::json::array allow;
  for (const auto& right : options.allow) { allow.emplace_back(right); }
  boost::json::object body{{"allow", std::move(allow)}};
  if (!options.expires.empty()) { body["expires"] = options.expires; }
  if (options.in_url) { body["in_url"] = true; }
  if (!options.rate.empty()) { body["rate"] = options.rate; }
  if (!options.byte_rate.empty()) { body["byte_rate"] = options.byte_rate; }
  body["digest"] = digest;
  return boost::json::serialize(body);
}

bool wants_json(const Invocation& invocation) {
  return invocation.output() == Format::json || invocation.output() == Format::ndjson;
}

/// The token, which nobody can show again; or, if it is in a file, which file.
std::string new_token_text(const TokenOptions& options, const Invocation& invocation, const std::string& token,
                           std::string_view answer) {
  if (wants_json(invocation)) {
    auto object = client::json_object(answer).value_or(boost::json::object{{"name", options.name}});
    if (options.out.empty()) { object["token"] = token; }
    return boost::json::serialize(object) + "\n";
  }
  if (options.out.empty()) { return token + "\n"; }
  return escape(options.name) + " created; the token is in " + escape(options.out) + "\n";
}

/// Whether the token goes to stdout before it is created. The last permanent admin cannot be revoked if that fails.
bool is_printed_first(const TokenOptions& options, const Invocation& invocation) {
  const bool may_be_last_admin = options.expires.empty() && std::ranges::count(options.allow, "admin") > 0;
  return may_be_last_admin && options.out.empty() && !wants_json(invocation) && !is_terminal(Stream::data);
}

/// For a token that was created and could not be printed. If it stays in force, stderr is the last place for it.
ExitCode revoke_undelivered(client::ClientOptions settings, const std::string& name, const std::string& token,
                            const std::string& why) {
  // The first token has closed the cluster to requests without one.
  if (settings.token.empty()) { settings.token = token; }
  if (client::Client(settings).ask_leader(token_request("DELETE", name))) {
    return refuse(why + "; nobody has received the token, so it was revoked");
  }
  return refuse(why + "; the token was created and could not be revoked, so here it is: " + token);
}

ExitCode run_token_create(const TokenOptions& options, const Invocation& invocation) {
  const auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  const auto secret = values::random_secret();
  if (!secret) { return refuse(secret.error()); }
  const std::string token = values::token_text(options.name, *secret);
  // The output comes first where it can: if it cannot be written, there must not be a token that nobody has.
  const bool is_handed_over = !options.out.empty() || is_printed_first(options, invocation);
  if (is_handed_over) {
    const auto written = options.out.empty() ? deliver(token + "\n") : write_token_file(options.out, token);
    if (!written) { return refuse(written.error() + "; no token was created"); }
  }
  // The digest makes it safe to repeat: the broker recognises the token that it has already.
  const std::string digest = values::to_text(values::sha256(token));
  const auto created =
      client::Client(*settings).ask_twice(token_request("PUT", options.name, creation_body(options, digest)));
  if (!created && created.error().code != client::errc::outcome_unknown) {
    if (!options.out.empty()) { ::unlink(options.out.c_str()); }
    const ExitCode code = report(created.error());
    if (is_handed_over && options.out.empty()) { say("weir: the token that was printed is not valid"); }
    return code;
  }
  // Even with an unknown outcome the token may be valid, and may be the only one that can create others.
  const std::string text = new_token_text(options, invocation, token, created ? created->body : "");
  if (!is_handed_over) {
    const auto shown = deliver(text);
    if (!shown && created) { return revoke_undelivered(*settings, options.name, token, shown.error()); }
    if (!shown) { say("weir: " + shown.error() + "; the token may be valid, so here it is: " + token); }
    if (shown && !wants_json(invocation) && is_terminal(Stream::data)) { say("keep it: it cannot be shown again"); }
  } else if (created && !options.out.empty()) {
    print_data(text);
  }
  if (created) { return ExitCode::ok; }
  say("weir: " + escape(created.error().text) + "; the outcome is unknown: try the token with 'weir cluster status'");
  return ExitCode::outcome_unknown;
}

ExitCode run_token_generate(const TokenOptions& options, const Invocation& invocation) {
  if (!values::is_token_name(options.name)) { return refuse(kTokenNameRule); }
  const auto secret = values::random_secret();
  if (!secret) { return refuse(secret.error()); }
  const std::string token = values::token_text(options.name, *secret);
  const std::string digest = values::to_text(values::sha256(token));
  if (!options.out.empty()) {
    if (const auto written = write_token_file(options.out, token); !written) { return refuse(written.error()); }
  }
  boost::json::object object{{"name", options.name}, {"digest", digest}};
  if (options.out.empty()) { object["token"] = token; }
  const std::string text = (options.out.empty() ? token + "\n" : "") + "digest = \"" + digest + "\"\n";
  print_data(wants_json(invocation) ? boost::json::serialize(object) + "\n" : text);
  return ExitCode::ok;
}

/// The texts of an array; `-` if there are none.
std::string rights_of(const boost::json::object& token) {
  std::string text;
  const auto* const rights = client::json_at(token, "allow");
  if (rights == nullptr || !rights->is_array()) { return "-"; }
  for (const auto& right : rights->get_array()) {
    if (right.is_string()) { text += (text.empty() ? "" : " ") + escape(std::string(right.get_string())); }
  }
  return text.empty() ? "-" : text;
}

std::string rates_of(const boost::json::object& token) {
  std::string text;
  for (const std::string_view name : {"rate", "byte_rate"}) {
    if (const auto rate = client::json_text(token, name)) {
      text.append(" (").append(name).append(" ").append(escape(*rate)).append(")");
    }
  }
  return text;
}

ExitCode run_token_ls(const Invocation& invocation) {
  const auto response = fetch(invocation, "/v1/tokens", "application/json");
  if (!response) { return report(response.error()); }
  if (invocation.output() != Format::table) {
    print_json(response->body, "tokens", invocation.output());
    return ExitCode::ok;
  }
  const auto answer = client::json_object(response->body);
  const auto* const tokens = answer ? client::json_at(*answer, "tokens") : nullptr;
  if (tokens == nullptr || !tokens->is_array()) { return refuse("the answer is not a list of tokens"); }
  using enum Table::Align;
  Table table({{"TOKEN", left}, {"CREATED", left}, {"EXPIRES", left}, {"ALLOWS", left}});
  for (const auto& one : tokens->get_array()) {
    if (!one.is_object()) { continue; }
    const auto& token = one.get_object();
    const auto text = [&token](std::string_view name) { return client::json_text(token, name); };
    const bool in_url = client::json_bool(token, "in_url").value_or(false);
    table.add({escape(text("name").value_or("-")), escape(text("created").value_or("-")),
               escape(text("expires").value_or("never")),
               rights_of(token) + rates_of(token) + (in_url ? " (also in URLs)" : "")});
  }
  print_data(table.text());
  return ExitCode::ok;
}

ExitCode run_token_rm(const TokenOptions& options, const Invocation& invocation) {
  if (options.name.starts_with(values::kUserPrefix)) {
    return refuse(options.name + " is a user, not a token; sign the user out with: weir revocation add " +
                  shell_word(options.name) + " --for 24h" + broker_flags(invocation));
  }
  const std::string name(values::bare_token_name(options.name));
  // It may be the secret alone, which must not travel in a URL.
  if (!values::is_token_name(name)) { return refuse(kTokenNameRule); }
  const auto settings = client_options(invocation);
  if (!settings) { return report(settings.error()); }
  const auto removed = client::Client(*settings).ask_leader(token_request("DELETE", name));
  if (!removed) { return report(removed.error()); }
  print_data(invocation.output() == Format::table
                 ? escape(name) + " removed\n"
                 : boost::json::serialize(boost::json::object{{"name", name}, {"removed", true}}) + "\n");
  return ExitCode::ok;
}

}  // namespace

void add_tokens(CLI::App& parent, Invocation& invocation, TokenOptions& options) {
  auto* create = parent.add_subcommand("create", "Create a token and print it, this one time");
  create->add_option("NAME", options.name, "Names the token in lists and messages; a-z, 0-9 and '-'")->required();
  create
      ->add_option("--allow", options.allow,
                   "A right: pub:PATTERN, pub-self:PATTERN (only as itself), sub:PATTERN, topic:PATTERN (settings and "
                   "removal), group:NAME, group:BEGIN*, txn:ID, txn:BEGIN*, metrics or admin; may be repeated")
      ->required()
      ->allow_extra_args(false)
      ->check(check_not_empty, "", "");
  create->add_option("--expires", options.expires, "How long it is valid, such as 90d (default: until it is removed)")
      ->check(check_not_empty, "", "");
  create->add_option("--rate", options.rate, "The events that it may publish on each node, such as 20/s")
      ->check(check_not_empty, "", "");
  create->add_option("--byte-rate", options.byte_rate, "The same in bytes, such as 1MiB/s")
      ->check(check_not_empty, "", "");
  create->add_flag("--in-url", options.in_url,
                   "Accept it also as ?access_token=, for senders that cannot set a header. Proxies may log URLs, so "
                   "allow it little");
  create
      ->add_option("--out", options.out,
                   "Write the token to this new file, which only you can read; '-' is standard output")
      ->check(check_not_empty, "", "");
  add_shared_options(*create, invocation);
  create->footer("The first token must be an admin that does not expire. From then on, every request needs a token.");
  create->callback([&] {
    if (options.out == "-") { options.out.clear(); }
    invocation.exit_code = run_token_create(options, invocation);
  });

  auto* generate = parent.add_subcommand("generate", "Make a token and its digest for 'weir apply', without a broker");
  generate->add_option("NAME", options.name, "As in the file that declares it")->required();
  generate
      ->add_option("--out", options.out,
                   "Write the token to this new file, which only you can read; '-' is standard output")
      ->check(check_not_empty, "", "");
  add_output_option(*generate, invocation);
  generate->callback([&] {
    if (options.out == "-") { options.out.clear(); }
    invocation.exit_code = run_token_generate(options, invocation);
  });

  auto* ls = parent.add_subcommand("ls", "List the tokens and what they allow");
  add_shared_options(*ls, invocation);
  ls->callback([&] { invocation.exit_code = run_token_ls(invocation); });

  auto* rm = parent.add_subcommand("rm", "Remove a token, which also ends the connections that use it");
  rm->add_option("NAME", options.name)->required();
  add_shared_options(*rm, invocation);
  rm->callback([&] { invocation.exit_code = run_token_rm(options, invocation); });

  add_token_sign(parent, invocation);
}

}  // namespace weir::cli
