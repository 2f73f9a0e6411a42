#include "broker/http/message/weighted_names.hpp"

#include "broker/http/message/request.hpp"

namespace weir::broker::http {

namespace {

/// The `q` of one element, in thousandths; 1000 when there is none, 0 when it is not a number.
int quality(std::string_view parameters) {
  while (!parameters.empty()) {
    const auto end = parameters.find(';');
    const std::string_view parameter = trim(parameters.substr(0, end));
    parameters.remove_prefix(end == std::string_view::npos ? parameters.size() : end + 1);
    if (!parameter.starts_with("q=") && !parameter.starts_with("Q=")) { continue; }
    const std::string_view value = parameter.substr(2);
    if (value.starts_with('1')) { return 1000; }
    int thousandths = 0;
    int weight = 100;
    for (std::size_t i = 2; i < value.size() && i < 5; ++i, weight /= 10) {
      if (value[i] < '0' || value[i] > '9') { return 0; }
      thousandths += (value[i] - '0') * weight;
    }
    return thousandths;
  }
  return 1000;
}

}  // namespace

std::vector<WeightedName> weighted_names(std::string_view list) {
  std::vector<WeightedName> names;
  while (!list.empty()) {
    const auto end = list.find(',');
    const std::string_view element = list.substr(0, end);
    list.remove_prefix(end == std::string_view::npos ? list.size() : end + 1);
    const std::string_view name = element.substr(0, element.find(';'));
    names.push_back({.name = to_lower(trim(name)), .weight = quality(element.substr(name.size()))});
  }
  return names;
}

}  // namespace weir::broker::http
