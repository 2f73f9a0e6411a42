// Finds the members of a JSON object: as values/ does it, and with simdjson, whose parser is kept from call to call
// here. check_json is what every body costs the broker besides. The argument is the size of the object in bytes.
#include "values/json_slices.hpp"

#include <simdjson.h>

#include <memory>
#include <string>
#include <string_view>

#include "bench/micro/samples.hpp"
#include "broker/service/write/json_check.hpp"

namespace weir::bench::micro {
namespace {

/// An event as a client sends it, with as many items in its payload as fit.
std::string event_object(const benchmark::State& state) {
  constexpr std::string_view kItem = R"({"sku":"A1","n":2,"price":1.0})";
  std::string text = R"({"id":"0123abcd-17","key":"k1","topic":"orders","data":[)" + std::string(kItem);
  while (text.size() + kItem.size() + 3 <= static_cast<std::size_t>(state.range(0))) { (text += ',') += kItem; }
  return text + "]}";
}

/// Reports the speed of `find`, which must return what values::json_members does.
template <class Find>
void measure(benchmark::State& state, const std::string& text, Find find) {
  WEIR_CHECK(find() == values::json_members(text), text.size());
  for (auto _ : state) { benchmark::DoNotOptimize(find()); }
  report(state, 1, text.size());
}

void check_json(benchmark::State& state) {
  const std::string text = event_object(state);
  for (auto _ : state) { benchmark::DoNotOptimize(broker::find_json_fault(text, 64)); }
  report(state, 1, text.size());
}
BENCHMARK(check_json)->Arg(100)->Arg(100 << 10);

void find_members(benchmark::State& state) {
  const std::string text = event_object(state);
  measure(state, text, [&] { return values::json_members(text); });
}
BENCHMARK(find_members)->Arg(100)->Arg(100 << 10);

std::string_view raw_json(simdjson::ondemand::value value) {
  switch (value.type().value()) {
    case simdjson::ondemand::json_type::object:
      return value.get_object().value().raw_json();
    case simdjson::ondemand::json_type::array:
      return value.get_array().value().raw_json();
    default:
      return value.raw_json_token();
  }
}

/// The text must be copied, because simdjson reads behind its end.
void find_members_on_demand(benchmark::State& state) {
  const std::string text = event_object(state);
  simdjson::ondemand::parser parser;
  std::string padded;
  measure(state, text, [&] {
    padded.reserve(text.size() + simdjson::SIMDJSON_PADDING);
    padded = text;
    simdjson::ondemand::document document = parser.iterate(padded.data(), padded.size(), padded.capacity());
    std::optional<values::JsonMembers> members(std::in_place);
    for (auto field : document.get_object()) {
      const std::string_view name = field.unescaped_key();
      members->emplace_back(name, raw_json(field.value()));
    }
    return members;
  });
}
BENCHMARK(find_members_on_demand)->Arg(100)->Arg(100 << 10);

/// simdjson's first stage lists the places of brackets, commas, colons and of the first byte of each scalar. It needs
/// no copy, but it is an internal interface.
void find_members_stage1(benchmark::State& state) {
  const std::string text = event_object(state);
  std::unique_ptr<simdjson::internal::dom_parser_implementation> parser;
  const auto made = simdjson::get_active_implementation()->create_dom_parser_implementation(text.size(), 64, parser);
  WEIR_CHECK(made == simdjson::SUCCESS, made);
  measure(state, text, [&] {
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(text.data());
    const auto listed = parser->stage1(bytes, text.size(), simdjson::stage1_mode::regular);
    WEIR_CHECK(listed == simdjson::SUCCESS, listed);
    const std::uint32_t* at = parser->structural_indexes.get();
    std::optional<values::JsonMembers> members(std::in_place);
    const auto trimmed = [&](std::uint32_t begin, std::uint32_t end) {
      while (text[end - 1] <= ' ') { --end; }
      return std::string_view(text).substr(begin, end - begin);
    };
    // A member is its name, a colon, and a value up to the next comma or bracket at its level.
    for (++at; text[*at] == '"'; ++at) {
      const std::string_view name = trimmed(at[0], at[1]);
      const std::uint32_t begin = at[2];
      at += 2;
      for (std::size_t depth = 0; depth > 0 || (text[*at] != ',' && text[*at] != '}'); ++at) {
        const char c = text[*at];
        depth += static_cast<std::size_t>(c == '{' || c == '[') - static_cast<std::size_t>(c == '}' || c == ']');
      }
      members->emplace_back(name.substr(1, name.size() - 2), trimmed(begin, *at));
      if (text[*at] == '}') { break; }
    }
    return members;
  });
}
BENCHMARK(find_members_stage1)->Arg(100)->Arg(100 << 10);

}  // namespace
}  // namespace weir::bench::micro
