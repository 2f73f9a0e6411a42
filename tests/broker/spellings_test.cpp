// What people type means the same wherever they type it: flag, environment, file, query, JSON.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/http/api/read_query.hpp"
#include "broker/http/api/topic_settings.hpp"
#include "broker/runtime/time_text.hpp"
#include "clients/cpp/endpoint.hpp"
#include "values/address.hpp"
#include "values/quantity.hpp"
#include "values/time.hpp"
#include "values/typed.hpp"

namespace weir::broker {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

/// The value as `weir config show` prints it, or the error.
struct Read {
  std::string value;
  std::string error;
};
using Reader = std::function<Read(const std::string& text)>;

struct Place {
  std::string name;
  Reader read;
};

/// A row of a table: what is typed, and what it is; "": it is refused, by a message that repeats it.
struct Spelling {
  std::string text;
  std::string value;
};

const Setting& setting_of(std::string_view key) {
  return *std::ranges::find(settings(), key, &Setting::key);
}

Read shown(std::string_view key, const std::expected<LoadedConfig, values::InputError>& loaded) {
  if (!loaded) { return {.value = {}, .error = loaded.error().text}; }
  return {.value = std::ranges::find(loaded->settings, key, &EffectiveSetting::key)->value, .error = {}};
}

std::string toml_text(const std::string& text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') { out += '\\'; }
    out += c == '\n' ? "\\n" : c == '\r' ? "\\r" : std::string(1, c);
  }
  return out + '"';
}

/// The places of a broker's setting: its flag, both of its variables, its line in a file.
std::vector<Place> places_of(const std::string& key) {
  std::vector<Place> places;
  const std::string flag(setting_of(key).flag);
  places.push_back({"flag", [key, flag](const std::string& text) {
                      return shown(key, load_config({.flags = {{flag, text}}, .environment = {}}));
                    }});
  for (const std::string& variable : environment_names(setting_of(key))) {
    places.push_back({variable, [key, variable](const std::string& text) {
                        const auto environment = [&](const std::string& name) {
                          return name == variable ? std::optional(text) : std::nullopt;
                        };
                        return shown(key, load_config({.flags = {}, .environment = environment}));
                      }});
  }
  places.push_back({"file", [key](const std::string& text) {
                      const std::string path =
                          ::testing::TempDir() + "weir_spelling_" + std::to_string(::getpid()) + ".toml";
                      std::ofstream(path) << key << " = " << toml_text(text) << "\n";
                      const auto loaded = load_config({.flags = {{"config", path}}, .environment = {}});
                      std::filesystem::remove(path);
                      return shown(key, loaded);
                    }});
  return places;
}

/// A topic's setting, as `show` prints the broker's.
Place json_place(const std::string& name, wire::Setting wire::TopicSettings::* field,
                 std::string (*show)(std::uint64_t)) {
  return {"JSON", [=](const std::string& text) -> Read {
            const std::string body = R"({"retention":{")" + name + "\":" + toml_text(text) + "}}";
            const auto settings = http::parse_settings(body, {});
            if (!settings) { return {.value = {}, .error = settings.error().detail}; }
            const wire::Setting& setting = settings->settings.*field;
            return {.value = setting.kind == wire::Setting::Kind::off ? "off" : show(setting.value), .error = {}};
          }};
}

void expect_all(const std::vector<Place>& places, const std::vector<Spelling>& table) {
  for (const Place& place : places) {
    for (const Spelling& row : table) {
      const Read read = place.read(row.text);
      EXPECT_EQ(read.value, row.value) << place.name << ": '" << row.text << "' " << read.error;
      const std::string repeated = row.value.empty() ? "'" + row.text + "'" : "";
      EXPECT_THAT(read.error, HasSubstr(repeated)) << place.name;
    }
  }
}

TEST(Spellings, OfSizes) {
  auto places = places_of("retention.bytes");
  places.push_back(json_place("bytes", &wire::TopicSettings::bytes, values::show_size));
  expect_all(places, {{"65536", "64KiB"},
                      {"1GB", "1000000000"},
                      {"1gb", "1000000000"},
                      {"1G", "1000000000"},
                      {"1 GiB", "1GiB"},
                      {"1Gi", "1GiB"},
                      {"1TiB", "1024GiB"},
                      {"1.5GiB", "1536MiB"},
                      {" 8MiB\r", "8MiB"},
                      {"100 bytes", "100"},
                      {"1000000000.0", "1000000000"},
                      {"Off", "off"},
                      {"false", "off"},
                      {"63", ""},
                      {"2TiB", ""},
                      {"1.500MB", ""},
                      {"1,5GB", ""},
                      {"-1GB", ""},
                      {"1GBit", ""},
                      {"0.3KiB", ""},
                      {"lots", ""}});
}

TEST(Spellings, OfAges) {
  auto places = places_of("retention.age");
  places.push_back(json_place("age", &wire::TopicSettings::age_ms, values::show_age));
  expect_all(places, {{"7d", "7d"},
                      {"7 days", "7d"},
                      {"7D", "7d"},
                      {"1w", "7d"},
                      {"1h30m", "90m"},
                      {"1 h 30 min", "90m"},
                      {"36h", "36h"},
                      {"1.5 hours", "90m"},
                      {"250ms", "250ms"},
                      {"OFF", "off"},
                      {"7", ""},
                      {"0d", ""},
                      {"1M", ""},
                      {"30m1h", ""},
                      {"1h30", ""},
                      {"-1d", ""},
                      {"99999999999d", ""},
                      {"7 dais", ""}});
}

TEST(Spellings, OfCounts) {
  auto places = places_of("retention.count");
  places.push_back(
      json_place("count", &wire::TopicSettings::count, [](std::uint64_t count) { return std::to_string(count); }));
  expect_all(places, {{"1000", "1000"},
                      {"1000.0", "1000"},
                      {" 1000 ", "1000"},
                      {"off", "off"},
                      {"0", ""},
                      {"1,000", ""},
                      {"1.000", ""},
                      {"1k", ""},
                      {"-5", ""}});
}

TEST(Spellings, OtherNotationsOfNumbersAreRefusedWithTheRule) {
  for (const Place& place : places_of("retention.count")) {
    for (const char* text : {"1e3", "1.5E+09", "1.000", "1,000"}) {
      EXPECT_THAT(place.read(text).error, HasSubstr("no exponent or separator")) << place.name << ' ' << text;
    }
  }
}

TEST(Spellings, QuotesAndInvisibleCharactersAreNamed) {
  for (const char* key : {"retention.bytes", "jwt.audience", "jwt.require", "bucket.kms_key"}) {
    for (const Place& place : places_of(key)) {
      for (const char* text : {"\"8MiB\"", "'a, b'", "a,\"b\"", "\"\""}) {
        EXPECT_THAT(place.read(text).error, HasSubstr("it has quotes around it")) << key << ' ' << text;
      }
      EXPECT_THAT(place.read("8MiB\xe2\x80\x8b").error, HasSubstr("invisible character <U+200B>")) << key;
    }
  }
  EXPECT_THAT(values::parse_size("8\xc2\xa0MB", values::kSizeMax).error(), EndsWith("not '8<U+00A0>MB'"));
}

TEST(Spellings, AnEmptyValueIsNoValue) {
  // A variable that is empty is one that is not set; everywhere else somebody meant something.
  for (const std::string key : {"retention.age", "retention.bytes", "retention.count"}) {
    for (const Place& place : places_of(key)) {
      const bool is_variable = place.name.starts_with("WEIR_");
      EXPECT_EQ(place.read("").value, is_variable ? "off" : "") << key << " " << place.name;
    }
  }
  for (const char* body : {R"({"retention":{"age":""}})", R"({"retention":{"bytes":""}})", R"({"dedup":""})",
                           R"({"lines":""})", R"({"id_from":""})", R"({"keep":""})"}) {
    EXPECT_FALSE(http::parse_settings(body, {})) << body;
  }
}

TEST(Spellings, OfBooleans) {
  auto places = places_of("topics.auto_create");
  places.push_back({"query", [](const std::string& text) -> Read {
                      http::Request request;
                      request.query = http::split_query("from=earliest&follow=" + text);
                      const auto plan = http::parse_read(request, "a", {}, 0);
                      if (!plan) { return {.value = {}, .error = plan.error().detail}; }
                      return {.value = plan->mode == Mode::stream ? "true" : "false", .error = {}};
                    }});
  expect_all(places, {{"true", "true"},
                      {"True", "true"},
                      {"1", "true"},
                      {"YES", "true"},
                      {"on", "true"},
                      {"false", "false"},
                      {"0", "false"},
                      {"No", "false"},
                      {"off", "false"},
                      {"maybe", ""},
                      {"2", ""}});
}

TEST(Spellings, OfWords) {
  expect_all(places_of("log.level"), {{"INFO", "info"},
                                      {"Warning", "warn"},
                                      {"warn", "warn"},
                                      {"ERR", "error"},
                                      {"Debug", "debug"},
                                      {"OFF", "off"},
                                      {"loud", ""}});
  expect_all(places_of("log.format"), {{"JSON", "json"}, {"Text", "text"}, {"xml", ""}});
  expect_all(places_of("disk.durability"),
             {{"One-Flush", "one-flush"}, {"two_flushes", "two-flushes"}, {"OS", "os"}, {"none", ""}});
}

TEST(Spellings, OfTimesInMilliseconds) {
  expect_all(
      places_of("limits.idle_timeout_ms"),
      {{"5000", "5000"}, {"5s", "5000"}, {"1.5 s", "1500"}, {"2 min", "120000"}, {"0", ""}, {"2d", ""}, {"soon", ""}});
}

TEST(Spellings, OfAddresses) {
  const Place a_client{"a client", [](const std::string& text) -> Read {
                         const auto endpoint = client::parse_endpoint(text);
                         if (!endpoint) { return {.value = {}, .error = endpoint.error().text}; }
                         return {.value = endpoint->text(), .error = {}};
                       }};
  auto places = places_of("http.listen");
  expect_all(places, {{"https://127.0.0.1:7499", ""}});
  places.push_back(a_client);
  expect_all(places, {{"127.0.0.1:7499", "127.0.0.1:7499"},
                      {" 127.0.0.1:7499\r\n", "127.0.0.1:7499"},
                      {"http://127.0.0.1:7499/", "127.0.0.1:7499"},
                      {"[::1]:7499", "[::1]:7499"},
                      {"127.0.0.1", ""},
                      {"7499", ""},
                      {":7499", ""},
                      {"::1:7499", ""},
                      {"127.0.0.1:99999", ""}});
  expect_all({a_client}, {{"https://127.0.0.1:7499", "https://127.0.0.1:7499"}});
}

TEST(Spellings, OfLists) {
  const std::vector<std::string> both{"127.0.0.1:1", "127.0.0.1:2"};
  for (const char* text : {"127.0.0.1:1,127.0.0.1:2", "127.0.0.1:1, 127.0.0.1:2,", "127.0.0.1:1;127.0.0.1:2",
                           "127.0.0.1:1 127.0.0.1:2", "127.0.0.1:1\r\n127.0.0.1:2\r\n"}) {
    EXPECT_EQ(values::split_list(text), both) << text;
    EXPECT_EQ(client::parse_endpoints(text)->size(), 2U) << text;
  }
  expect_all(places_of("http.origins"),
             {{"http://a.example/", "http://a.example"},
              {"HTTPS://A.example:443, http://b.example:80", "https://a.example,http://b.example"},
              {"http://localhost:3000", "http://localhost:3000"},
              {"*", "*"},
              {"null", "null"},
              {"a.example", ""},
              {"https://a.example/app", ""}});
}

/// `from=` in a query, and where a group begins, in JSON: both are read by parse_from().
std::optional<std::uint64_t> time_of(const std::string& text) {
  const auto from = http::parse_from(text, 1'800'000'000'000);
  const auto* time = from ? std::get_if<FromTime>(&*from) : nullptr;
  return time == nullptr ? std::nullopt : std::optional(time->time_ms);
}

TEST(Spellings, OfPointsInTime) {
  const std::vector<Spelling> table{{"2026-11-20T22:50:01.123Z", "2026-11-20T22:50:01.123Z"},
                                    {"2026-11-20T23:50:01.123999+01:00", "2026-11-20T22:50:01.123Z"},
                                    {"2026-11-20T23:50:01.1+0100", "2026-11-20T22:50:01.100Z"},
                                    {"2026-11-20t23:50+01", "2026-11-20T22:50:00.000Z"},
                                    {"2026-11-20 22:50:01Z", "2026-11-20T22:50:01.000Z"},
                                    {"2026-11-20+22:50:01Z", "2026-11-20T22:50:01.000Z"},
                                    {"2026-11-20 21:50-0100", "2026-11-20T22:50:00.000Z"},
                                    {"2026-12-18", "2026-12-18T00:00:00.000Z"},
                                    {"1h30m", "2027-01-15T06:30:00.000Z"},
                                    {"-1h", "2027-01-15T07:00:00.000Z"},
                                    {"1 day", "2027-01-14T08:00:00.000Z"}};
  for (const Spelling& row : table) {
    const auto time = time_of(row.text);
    ASSERT_TRUE(time) << row.text;
    EXPECT_EQ(format_time(*time), row.value) << row.text;
  }
  for (const char* text :
       {"", "2026-11-20T22:50:01", "2026-13-20T22:50:01Z", "2026-02-30T00:00:00Z", "2026-11-20T24:00:00Z",
        "2026-11-20T22:50:01.Z", "1969-12-31T23:59:59Z", "2026-11-20T22:50:01Zx", "2026-11-20T22:50[Europe/Berlin]",
        "2026-11-20T23:50+01:00[Europe/Berlin]", "2026-11-20 22:50:01 UTC", "2026-11-20T23:50:01 01:00", "20.11.2026",
        "11/20/2026"}) {
    EXPECT_FALSE(values::parse_time(text)) << text;
    EXPECT_FALSE(time_of(text)) << text;
  }
  EXPECT_THAT(http::parse_from("20.11.2026", 0).error(), EndsWith("'20.11.2026'"));
  EXPECT_THAT(http::parse_from("2026-11-20T22:50:01.5", 0).error(), HasSubstr("the time zone is missing"));
  EXPECT_THAT(http::parse_until("2026-11-20 22:50", 0).error(), HasSubstr("the time zone is missing"));
}

TEST(Spellings, OfPlacesToBegin) {
  EXPECT_TRUE(std::holds_alternative<FromEarliest>(*http::parse_from("Earliest", 0)));
  EXPECT_TRUE(std::holds_alternative<FromLatest>(*http::parse_from(" LATEST\r\n", 0)));
  EXPECT_EQ(std::get<FromOffset>(*http::parse_from(" 7 ", 0)).offset, Offset{7});
  EXPECT_EQ(std::get<FromLast>(*http::parse_from("-7", 0)).count, 7U);
}

TEST(Spellings, SecondsSince1970AreNoOffsets) {
  http::Request request;
  for (const char* query : {"from=1797559226", "from=1797559226000", "from=1797559226000000", "until=1797559226"}) {
    request.query = http::split_query(query);
    const auto plan = http::parse_read(request, "a", {}, 0);
    ASSERT_TRUE(plan) << plan.error().detail;
    const auto checked = check_offsets(*plan, Offset{1});
    ASSERT_FALSE(checked) << query;
    EXPECT_THAT(checked.error(), HasSubstr("if it is a time"));
    EXPECT_TRUE(check_offsets(*plan, Offset{1'797'559'226'000'000})) << "a topic may have so many";
  }
  for (const char* query : {"from=5000", "from=9007199254740991", "until=9007199254740991"}) {
    request.query = http::split_query(query);
    EXPECT_TRUE(check_offsets(*http::parse_read(request, "a", {}, 0), Offset{1})) << query;
  }
}

}  // namespace
}  // namespace weir::broker
