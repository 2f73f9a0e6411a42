#include "broker/http/message/content_coding.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/http/message/weighted_names.hpp"
#include "values/typed.hpp"

namespace weir::broker::http {

std::expected<std::optional<values::Compression>, std::string> content_coding(const Request& request) {
  using Coding = std::pair<std::string_view, values::Compression>;
  static constexpr std::array<Coding, 6> kCodings = {{{"gzip", values::Compression::gzip},
                                                      {"x-gzip", values::Compression::gzip},
                                                      {"deflate", values::Compression::deflate},
                                                      {"zstd", values::Compression::zstd},
                                                      {"snappy", values::Compression::snappy},
                                                      {"x-snappy-framed", values::Compression::snappy}}};
  std::optional<values::Compression> compression;
  const auto header = request.list("content-encoding");
  if (!header) { return compression; }
  for (const std::string& name : values::split_list(to_lower(*header))) {
    if (name.empty() || name == "identity") { continue; }
    const auto* const known = std::ranges::find(kCodings, name, &Coding::first);
    if (known == kCodings.end() || compression) { return std::unexpected(*header); }
    compression = known->second;
  }
  return compression;
}

/// `*` is left to mean no compression: programs that send it seldom know zstd, and some know no coding at all.
std::optional<values::Compression> accepted_coding(const Request& request) {
  const std::vector<WeightedName> names = weighted_names(request.list("accept-encoding").value_or(""));
  const auto weight_of = [&names](std::string_view name) {
    const auto found = std::ranges::find(names, name, &WeightedName::name);
    return found == names.end() ? 0 : found->weight;
  };
  const int best = std::max(weight_of("zstd"), weight_of("gzip"));
  if (best == 0 || best < weight_of("identity")) { return std::nullopt; }
  return best == weight_of("zstd") ? values::Compression::zstd : values::Compression::gzip;
}

}  // namespace weir::broker::http
