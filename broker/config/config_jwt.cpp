// The settings for signed tokens. Their files are read here, at the start and on SIGHUP.
#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <functional>
#include <utility>

#include "broker/config/config.hpp"
#include "broker/config/config_rows.hpp"
#include "broker/service/access/openid_configuration.hpp"
#include "tls/outgoing/server.hpp"
#include "values/rate.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"
#include "values/typed.hpp"
#include "values/url.hpp"

namespace weir::broker {
namespace {

/// Each member fetches for itself, and identity providers limit the rate of requests.
constexpr std::uint64_t kKeyRefreshMsMin = 1000;
/// A clock that is further off needs repair, not leeway.
constexpr std::uint64_t kLeewayMsMax = 600'000;

std::expected<std::string, values::InputError> read_key_file(const std::string& path) {
  // `--jwt-secret-file "$FILE"` without that variable must not open the broker to everybody.
  if (path.empty()) { return std::unexpected("must name a file"); }
  std::ifstream in(path, std::ios::binary);
  std::string text(kJwtKeysBytesMax + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!in.is_open() || in.bad()) { return std::unexpected(values::unreadable_file(path, errno)); }
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.size() > kJwtKeysBytesMax) { return std::unexpected(path + " is larger than 256 KiB"); }
  const auto content = values::as_secret(text);
  if (!content) { return std::unexpected(path + ": " + content.error()); }
  return std::string(*content);
}

row::Parsed set_jwt_secret(Config& config, std::string_view path) {
  config.tokens.jwt_secret_file = path;
  const auto text = read_key_file(config.tokens.jwt_secret_file);
  if (!text) { return std::unexpected(text.error()); }
  auto key = JwtKey::of_secret(*text);
  if (!key) { return std::unexpected(config.tokens.jwt_secret_file + ": " + key.error()); }
  config.tokens.jwt.secret = *std::move(key);
  if (values::is_open_to_others(config.tokens.jwt_secret_file)) {
    config.remarks.push_back("every user of this machine may read " + config.tokens.jwt_secret_file +
                             ", and so sign tokens; chmod 600 " + config.tokens.jwt_secret_file);
  }
  return {};
}

row::Parsed set_jwt_keys(Config& config, std::string_view path) {
  config.tokens.jwt_keys_file = path;
  const auto text = read_key_file(config.tokens.jwt_keys_file);
  if (!text) { return std::unexpected(text.error()); }
  auto keys = JwtKey::public_keys(*text);
  if (!keys) { return std::unexpected(config.tokens.jwt_keys_file + ": " + keys.error()); }
  const std::string& file = config.tokens.jwt_keys_file;
  for (const JwtKey& key : *keys) {
    if (!key.is_usable()) { config.remarks.push_back(file + ": " + key.flaw() + "; it is skipped"); }
  }
  std::erase_if(*keys, [](const JwtKey& key) { return !key.is_usable(); });
  if (keys->empty()) { config.remarks.push_back(file + " has no signing key, so it lets nobody sign in"); }
  config.tokens.jwt.keys = *std::move(keys);
  config.tokens.jwt.has_keys_file = true;
  return {};
}

/// Runs after the rows of issuer and URL.
row::Parsed set_jwt_keys_ca(Config& config, std::string_view path) {
  KeyServer& server = config.tokens.key_server;
  if (path.empty()) { return std::unexpected("must name a file"); }
  if (server.address.scheme != Scheme::https) { return std::unexpected("needs a key server with https://"); }
  server.ca_file = path;
  return row::choose(server.trust, tls::client_context(server.ca_file));
}

/// Runs after the row of the URL.
row::Parsed set_jwt_keys_proxy(Config& config, std::string_view text) {
  KeyServer& server = config.tokens.key_server;
  if (text.empty()) { return std::unexpected("must not be empty"); }
  if (const auto proxy = outgoing::read_proxy(text); !proxy) { return std::unexpected(proxy.error()); }
  if (server.address.scheme != Scheme::https) { return std::unexpected("needs a key server with https://"); }
  server.proxy = values::trim(text);
  return {};
}

/// Runs after the rows of the key files, and before that of the URL, which replaces the one that follows from this.
row::Parsed set_issuer(Config& config, std::string_view text) {
  // An empty variable must not turn the check off.
  if (text.empty()) { return std::unexpected("must not be empty"); }
  config.tokens.jwt.issuer = text;
  const std::string_view base = text.substr(0, text.find_last_not_of('/') + 1);
  KeyServer discovered;
  if (!config.tokens.jwt.has_keys() &&
      set_key_server_url(discovered, std::string(base).append(kOpenIdConfigurationPath))) {
    config.tokens.key_server = std::move(discovered);
  }
  return {};
}

/// Only commas separate them, as an audience may be any text. For the same reason the whole text counts too, as the
/// first.
row::Parsed set_audiences(Config& config, std::string_view list) {
  if (list.empty()) { return std::unexpected("must not be empty"); }
  std::vector<std::string>& audiences = config.tokens.jwt.audiences;
  audiences = {std::string(list)};
  for (std::size_t begin = 0; list.contains(',') && begin < list.size();) {
    const std::size_t end = std::min(list.find(',', begin), list.size());
    audiences.emplace_back(values::trim(list.substr(begin, end - begin)));
    begin = end + 1;
  }
  return {};
}

row::Parsed set_token_types(Config& config, std::string_view list) {
  std::vector<std::string>& types = config.tokens.jwt.types;
  types = values::split_list(list);
  if (types.empty()) { return std::unexpected("must not be empty"); }
  std::ranges::transform(types, types.begin(), jwt_type);
  return {};
}

row::Parsed set_required_claims(Config& config, std::string_view list) {
  std::vector<RequiredClaim>& required = config.tokens.jwt.required;
  required.clear();
  for (const std::string& text : values::split_list(list)) {
    if (text.starts_with('=') || text.find('=') == text.size() - 1) {
      return std::unexpected("has " + values::quoted(text) + ", which is neither CLAIM nor CLAIM=VALUE");
    }
    const std::size_t equals = text.find('=');
    required.push_back(
        {.path = text.substr(0, equals), .value = equals == std::string::npos ? "" : text.substr(equals + 1)});
  }
  if (required.empty()) { return std::unexpected("must not be empty"); }
  return {};
}

row::Parsed set_leeway(Config& config, std::string_view text) {
  const auto leeway_ms = values::parse_ms(text, 0, kLeewayMsMax);
  if (!leeway_ms) { return std::unexpected("must be " + leeway_ms.error()); }
  config.tokens.jwt.leeway_ms = *leeway_ms;
  return {};
}

row::Parsed set_rights(std::vector<RightTemplate>& rights, std::string_view list) {
  rights.clear();
  for (const std::string& text : values::split_list(list)) {
    auto right = RightTemplate::parse(text);
    if (!right) { return std::unexpected("has " + values::quoted(text) + ": " + right.error()); }
    rights.push_back(*std::move(right));
  }
  if (rights.size() <= wire::kGrantsMax) { return {}; }
  return std::unexpected("must have at most " + std::to_string(wire::kGrantsMax) + " rights");
}

template <class Items, class Text>
std::string show_jwt_list(const Items& items, Text text) {
  std::string list;
  for (const auto& item : items) { list.append(list.empty() ? "" : ",").append(std::invoke(text, item)); }
  return list;
}

constexpr Setting repeatable(Setting setting) {
  setting.shape = SettingShape::list;
  return setting;
}

template <auto kRights>
constexpr Setting rights_row(std::string_view key, std::string_view flag, const SettingText& text) {
  return {.key = key,
          .flag = flag,
          .shape = SettingShape::list,
          .text = text,
          .set = [](Config& config, std::string_view list) { return set_rights(config.tokens.jwt.*kRights, list); },
          .show = [](const Config& config) { return show_jwt_list(config.tokens.jwt.*kRights, &RightTemplate::text); }};
}

constexpr std::array kSignedTokens = row::section(
    "Signed tokens",
    std::array{
        row::other(
            "jwt.secret_file", "jwt-secret-file",
            {.help = "File with the secret of JWTs that are signed with HS256, HS384 or HS512. With it, "
                     "everybody needs a token",
             .values = "A text file with at least 32 bytes, without the white space around them",
             .preset = "none",
             .advice = "Give all members the same [settings for signed tokens](api/access.md#signed-tokens). The file "
                       "is read again on SIGHUP."},
            set_jwt_secret, [](const Config& c) { return c.tokens.jwt_secret_file; }),
        row::other("jwt.keys_file", "jwt-keys-file",
                   {.help = "File with the public keys of JWTs. With it, everybody needs a token",
                    .values = "A JWK Set, or a PEM file with up to 32 keys",
                    .preset = "none",
                    .advice = "It is read again on SIGHUP. To rotate keys, add the new one on all members before you "
                              "sign with it."},
                   set_jwt_keys, [](const Config& c) { return c.tokens.jwt_keys_file; }),
        row::other(
            "jwt.issuer", "jwt-issuer",
            {.help = "What the claim `iss` of a JWT must be",
             .values = "Any text",
             .preset = "not checked",
             .advice = "If it is a URL and no setting names keys, they are [discovered](api/access.md#key-servers) "
                       "there, and everybody needs a token."},
            set_issuer, [](const Config& c) { return c.tokens.jwt.issuer; }),
        repeatable(row::other(
            "jwt.audience", "jwt-audience",
            {.help = "What the claim `aud` of a JWT must be or contain. Without `aud`, `client_id` or `azp` counts. "
                     "The flag can be repeated",
             .values = "A list of texts, separated by commas, of which one must match",
             .preset = "none, and a JWT with `aud` is refused",
             .advice = "Set it if your tokens have `aud`, or the same keys sign tokens for other services."},
            set_audiences,
            [](const Config& c) { return c.tokens.jwt.audiences.empty() ? "" : c.tokens.jwt.audiences.front(); })),
        repeatable(row::other(
            "jwt.require", "jwt-require",
            {.help = "Claims that a JWT must have. The flag can be repeated",
             .values = "A list of claims, each with or without a value, such as `sub,token_use=access`",
             .preset = "none",
             .advice = "Require `sub` if the same key signs tokens that are public, such as an anonymous API key."},
            set_required_claims,
            [](const Config& c) { return show_jwt_list(c.tokens.jwt.required, &RequiredClaim::text); })),
        repeatable(row::other(
            "jwt.types", "jwt-types",
            {.help = "What the header `typ` of a JWT may be. A token without it has the type JWT. The flag can be "
                     "repeated",
             .values = "A list of types, such as `at+jwt`",
             .preset = "not checked",
             .advice = "Logout tokens are always refused."},
            set_token_types, [](const Config& c) { return show_jwt_list(c.tokens.jwt.types, std::identity{}); })),
        row::other("jwt.leeway", "jwt-leeway",
                   {.help = "How long a JWT is accepted before its `nbf` and after its `exp`, as clocks differ",
                    .values = "A time from `0s` to `10m`",
                    .preset = "5 s before, and not after"},
                   set_leeway,
                   [](const Config& c) { return c.tokens.jwt.leeway_ms.transform(values::show_age).value_or(""); }),
        row::bytes<[](auto& c) -> auto& { return c.tokens.jwt.token_bytes_max; }, kJwtBytesMax>(
            "jwt.token_bytes", "jwt-token-bytes",
            {.help = "Length of a JWT. Longer ones get 401",
             .advice = "Raise it for users who are in many groups. A token must also fit into `limits.header_bytes`, "
                       "together with the other headers."}),
        row::other(
            "jwt.keys_url", "jwt-keys-url",
            {.help = "URL of a JWK Set with the public keys of JWTs, or of an OpenID configuration. With it, everybody "
                     "needs a token",
             .values = "An HTTPS URL, or an HTTP URL with a loopback address",
             .preset = "that of jwt.issuer, if there are no other keys",
             .advice = "It needs `jwt.issuer` and `jwt.audience`. See [key servers](api/access.md#key-servers)."},
            [](Config& c, std::string_view url) -> row::Parsed { return set_key_server_url(c.tokens.key_server, url); },
            [](const Config& c) { return c.tokens.key_server.url; }),
        row::other("jwt.keys_ca", "jwt-keys-ca",
                   {.help = "File with the certificate authority of the server at jwt.keys_url",
                    .values = "A PEM file",
                    .preset = "the authorities that this machine trusts",
                    .advice = "It is read again on SIGHUP."},
                   set_jwt_keys_ca, [](const Config& c) { return c.tokens.key_server.ca_file; }),
        row::other("jwt.keys_proxy", "jwt-keys-proxy",
                   {.help = "HTTP proxy for requests to the key server",
                    .values = "A URL such as http://proxy.example:3128, or file:PATH",
                    .preset = "none",
                    .advice = "See [proxies](guides/security.md#outgoing-requests)."},
                   set_jwt_keys_proxy, [](const Config& c) { return c.tokens.key_server.proxy; }),
        row::other(
            "jwt.keys_refresh", "jwt-keys-refresh",
            {.help = "How often the keys at jwt.keys_url are fetched",
             .values = "A time from `1s` to `1d`",
             .advice = "A key that the server has removed is accepted for up to this long."},
            [](Config& c, std::string_view text) {
              return row::assign(c.tokens.key_server.refresh_ms, values::parse_ms(text, kKeyRefreshMsMin, row::kMsMax));
            },
            [](const Config& c) { return values::show_age(c.tokens.key_server.refresh_ms); }),
        rights_row<&JwtRules::allow>(
            "jwt.allow", "jwt-allow",
            {.help = "Rights that every valid JWT has. The flag can be repeated",
             .values = "A list of rights, in which a claim can stand for a level: `sub:users/{sub}/**`",
             .preset = "none"}),
        rights_row<&JwtRules::allow_max>(
            "jwt.allow_max", "jwt-allow-max",
            {.help = "The most that a JWT can give itself with the claim weir_allow. The flag can be repeated",
             .values = "A list of rights, such as `sub:rooms/**`",
             .preset = "none"}),
        row::other(
            "jwt.rate", "jwt-rate",
            {.help = "Events that each subject of JWTs may publish on this node. More get 429",
             .values = "`off`, or a rate such as `20/s`",
             .advice = "A second's worth may come at once. See [rate limits](api/access.md#rate-limits)."},
            [](Config& c, std::string_view text) {
              return row::assign(c.tokens.jwt.rate.events_per_s, values::parse_event_rate(text));
            },
            [](const Config& c) { return values::show_event_rate(c.tokens.jwt.rate.events_per_s); }),
        row::other(
            "jwt.burst", "jwt-burst",
            {.help = "Events that each subject of JWTs may publish at once. A request with more gets 413",
             .values = "`off`, or a count such as `40`",
             .advice =
                 "It needs `jwt.rate`. Without it, one request may have any number of events, and leaves a debt."},
            [](Config& c, std::string_view text) {
              return row::set_limit(c.tokens.jwt.burst, text, [](std::string_view count) {
                return values::parse_count(count, 1, row::kCountMax);
              });
            },
            [](const Config& c) {
              return row::show_limit(c.tokens.jwt.burst, [](std::uint64_t count) { return std::to_string(count); });
            }),
        row::other(
            "jwt.byte_rate", "jwt-byte-rate",
            {.help = "Bytes that each subject of JWTs may publish on this node. More get 429",
             .values = "`off`, or a rate such as `1MiB/s`"},
            [](Config& c, std::string_view text) {
              return row::assign(c.tokens.jwt.rate.bytes_per_s, values::parse_byte_rate(text));
            },
            [](const Config& c) { return values::show_byte_rate(c.tokens.jwt.rate.bytes_per_s); }),
    });

}  // namespace

std::expected<void, std::string> set_key_server_url(KeyServer& server, std::string_view url) {
  const auto parsed = values::parse_url(url);
  if (!parsed || url.contains('#') || values::trim(url) != url) {
    return std::unexpected("must be a URL without user or fragment, such as https://login.example/jwks.json");
  }
  if (!parsed->is_tls && !is_loopback(parsed->server)) {
    return std::unexpected("must begin with https://, unless its host is a loopback address such as 127.0.0.1");
  }
  server.url = url;
  server.address = {.endpoint = parsed->server, .scheme = parsed->is_tls ? Scheme::https : Scheme::http};
  server.authority = parsed->authority;
  server.target = parsed->target;
  return {};
}

std::expected<void, std::string> complete_jwt(TokenSettings& tokens) {
  JwtRules& jwt = tokens.jwt;
  if (!tokens.key_server.url.empty()) {
    if (jwt.issuer.empty() || jwt.audiences.empty()) {
      return std::unexpected(
          "a key server needs --jwt-issuer and --jwt-audience, because a provider signs the tokens of other services "
          "with the same keys");
    }
    jwt.fetched.emplace();
  }
  if (jwt.burst != 0 && jwt.rate.events_per_s == 0) {
    return std::unexpected("jwt.burst needs the rate at which it refills; add --jwt-rate, such as 20/s");
  }
  const bool has_checks = !jwt.issuer.empty() || !jwt.audiences.empty() || !jwt.required.empty() ||
                          !jwt.types.empty() || jwt.leeway_ms || jwt.token_bytes_max != JwtRules{}.token_bytes_max;
  if (!jwt.has_keys() && (has_checks || !jwt.allow.empty() || !jwt.allow_max.empty() || jwt.rate.is_limited())) {
    return std::unexpected(
        "the jwt settings need a key; add --jwt-secret-file, --jwt-keys-file, --jwt-keys-url, or a --jwt-issuer that "
        "begins with https://");
  }
  return {};
}

std::vector<Setting> jwt_settings() {
  return {kSignedTokens.begin(), kSignedTokens.end()};
}

}  // namespace weir::broker
