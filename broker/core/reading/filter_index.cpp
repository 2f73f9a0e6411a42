#include "broker/core/reading/filter_index.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>

#include "raft/check.hpp"
#include "values/checksum.hpp"
#include "values/little_endian.hpp"

namespace weir::broker {
namespace {

/// In place of the hash of a key or of a header, in a term that has none.
constexpr std::array<std::uint64_t, 1> kAny{};
/// A filter gets pairs of a key and a value as its terms if they are at most so many for each key and value that it
/// has. EventFilter::bytes() covers that many rows.
constexpr std::size_t kPairsPerTerm = 2;

[[nodiscard]] std::uint64_t hash_of_header(std::string_view name, std::string_view value) {
  return xxh3(value, xxh3(name));
}

[[nodiscard]] std::uint64_t term_of(std::uint64_t scope, std::uint64_t key, std::uint64_t header) {
  std::array<char, sizeof key + sizeof header> bytes{};
  little_endian::store(bytes.data(), key);
  little_endian::store(&bytes[sizeof key], header);
  return xxh3(std::string_view(bytes.data(), bytes.size()), scope);
}

[[nodiscard]] std::vector<std::uint64_t> terms_of(std::uint64_t scope, std::span<const std::uint64_t> keys,
                                                  std::span<const std::uint64_t> headers) {
  std::vector<std::uint64_t> terms;
  terms.reserve(keys.size() * headers.size());
  for (const std::uint64_t key : keys) {
    for (const std::uint64_t header : headers) { terms.push_back(term_of(scope, key, header)); }
  }
  return terms;
}

}  // namespace

void FilterIndex::add(std::uint64_t scope, const EventFilter& filter, Owner& owner) {
  WEIR_CHECK(!filter.is_empty());
  const auto [place, is_new] =
      listings_.try_emplace(&owner, Listing{.owner = &owner, .scope = scope, .filter = &filter});
  WEIR_CHECK(is_new);
  Listing& listing = place->second;
  if (!filter.headers.empty()) {
    listing.result = &results_[filter.headers];
    ++listing.result->filter_count;
  }
  source_filter_count_ += filter.sources.empty() ? 0 : 1;
  const std::vector<Term> terms = rarest_terms(scope, filter);
  listing.rows.reserve(terms.size());
  for (const Term term : terms) {
    const auto rows = rows_.try_emplace(term).first;
    listing.rows.emplace_back(rows, rows->second.insert(rows->second.end(), &listing));
  }
}

std::vector<FilterIndex::Term> FilterIndex::rarest_terms(std::uint64_t scope, const EventFilter& filter) const {
  std::vector<std::uint64_t> keys;
  keys.reserve(filter.keys.size());
  for (const std::string& key : filter.keys) { keys.push_back(xxh3(key)); }
  if (filter.headers.empty() && filter.sources.empty()) { return terms_of(scope, keys, kAny); }
  std::vector<std::vector<Term>> ways;
  const auto add_ways = [&](std::string_view name, const EventFilter::Values& wanted) {
    std::vector<std::uint64_t> headers;
    headers.reserve(wanted.size());
    for (const std::string& value : wanted) { headers.push_back(hash_of_header(name, value)); }
    const bool has_pairs =
        !keys.empty() && keys.size() * headers.size() <= kPairsPerTerm * (keys.size() + headers.size());
    ways.push_back(has_pairs ? terms_of(scope, keys, headers) : terms_of(scope, kAny, headers));
    if (!has_pairs && !keys.empty()) { ways.push_back(terms_of(scope, keys, kAny)); }
  };
  for (const auto& [name, wanted] : filter.headers) { add_ways(name, wanted); }
  if (!filter.sources.empty()) { add_ways({}, filter.sources); }
  const auto row_count = [this](const std::vector<Term>& terms) {
    std::size_t count = 0;
    for (const Term term : terms) {
      const auto rows = rows_.find(term);
      count += rows == rows_.end() ? 0 : rows->second.size();
    }
    return count;
  };
  return std::move(*std::ranges::min_element(ways, {}, row_count));
}

void FilterIndex::remove(const Owner& owner) {
  const auto node = listings_.extract(&owner);
  WEIR_CHECK(!node.empty());
  const Listing& listing = node.mapped();
  for (const auto& [rows, row] : listing.rows) {
    rows->second.erase(row);
    if (rows->second.empty()) { rows_.erase(rows); }
  }
  source_filter_count_ -= listing.filter->sources.empty() ? 0 : 1;
  if (listing.result != nullptr && --listing.result->filter_count == 0) { results_.erase(listing.filter->headers); }
}

void FilterIndex::find(std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found) {
  found.clear();
  ++searches_;
  const std::uint64_t key = xxh3(event.entry->key(event.ordinal));
  visit(term_of(scope, key, kAny.front()), scope, event, found);
  const auto visit_header = [&](std::uint64_t header) {
    visit(term_of(scope, kAny.front(), header), scope, event, found);
    visit(term_of(scope, key, header), scope, event, found);
  };
  if (source_filter_count_ > 0) { visit_header(hash_of_header({}, event.entry->source(event.ordinal))); }
  if (results_.empty()) { return; }
  if (std::exchange(headers_of_, event.position) != event.position) {
    headers_.clear();
    for_each_header(event, [this](std::string_view name, std::string_view value) {
      headers_.push_back(hash_of_header(name, value));
    });
    std::ranges::sort(headers_);
    headers_.erase(std::ranges::unique(headers_).begin(), headers_.end());
  }
  std::ranges::for_each(headers_, visit_header);
}

void FilterIndex::visit(Term term, std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found) {
  ++counts_.lookups;
  const auto rows = rows_.find(term);
  if (rows == rows_.end()) { return; }
  counts_.visits += rows->second.size();
  const std::string_view key = event.entry->key(event.ordinal);
  for (Listing* const listing : rows->second) {
    // An event may have a header twice, with two values of one filter.
    if (listing->scope != scope || std::exchange(listing->visited_in, searches_) == searches_) { continue; }
    const bool has_key = listing->filter->matches_key(key);
    if (has_key && listing->filter->matches_source(event.entry->source(event.ordinal)) &&
        (listing->result == nullptr || matches_headers(*listing, event))) {
      found.push_back(listing->owner);
    }
  }
}

bool FilterIndex::matches_headers(const Listing& listing, const ReadEvent& event) {
  Result& result = *listing.result;
  if (result.of != event.position) {
    ++counts_.evaluations;
    result.of = event.position;
    result.matches = listing.filter->matches_headers(event);
  }
  return result.matches;
}

}  // namespace weir::broker
