// Finds the filters that match an event, without visiting the others. A filter is listed under terms, of which each
// matching event has one: its keys, the values of one of its headers, or the pairs of both. Sources count as the values
// of a header without a name. Equal conditions on headers are evaluated once for an event. Adding and removing a filter
// cost its own terms, however many others share them.
// Deterministic; one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "broker/core/reading/event_filter.hpp"

namespace weir::broker {

class FilterIndex {
 public:
  /// The base of whatever has a filter.
  struct Owner {};
  /// The work of all searches so far.
  struct Counts {
    std::uint64_t lookups = 0;      ///< of terms
    std::uint64_t visits = 0;       ///< of filters
    std::uint64_t evaluations = 0;  ///< of conditions on headers
  };

  /// A search looks at the filters of one `scope`. Requires a filter with a term, which lives until it is removed, and
  /// an owner that has no other.
  void add(std::uint64_t scope, const EventFilter& filter, Owner& owner);
  void remove(const Owner& owner);
  /// Replaces `found` by the owners whose filters match, each once. An event is known by its position.
  void find(std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found);

  [[nodiscard]] bool is_empty() const { return rows_.empty() && listings_.empty() && results_.empty(); }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  /// Shared by the filters with equal headers.
  struct Result {
    std::size_t filter_count = 0;
    Position of = {};  ///< the event that was evaluated last
    bool matches = false;
  };
  /// The hash of a scope with a key, a header, or both. A visit checks the filter itself, so a collision does no harm.
  using Term = std::uint64_t;
  struct Listing;
  using Rows = std::list<Listing*>;
  using RowsByTerm = std::map<Term, Rows>;
  struct Listing {
    Owner* owner = nullptr;
    std::uint64_t scope = 0;
    const EventFilter* filter = nullptr;
    Result* result = nullptr;                                                ///< null if the filter has no headers
    std::uint64_t visited_in = 0;                                            ///< the last search that did
    std::vector<std::pair<RowsByTerm::iterator, Rows::iterator>> rows = {};  ///< so removing searches nothing
  };

  /// Of all ways to list the filter, the one that shares the fewest rows. Filters that differ in only one header, or
  /// only in their keys, are thus listed under that.
  [[nodiscard]] std::vector<Term> rarest_terms(std::uint64_t scope, const EventFilter& filter) const;
  void visit(Term term, std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found);
  [[nodiscard]] bool matches_headers(const Listing& listing, const ReadEvent& event);

  RowsByTerm rows_;
  std::map<const Owner*, Listing> listings_;
  std::map<EventFilter::Headers, Result> results_;
  std::vector<std::uint64_t> headers_;  ///< the hashes of those of the event at `headers_of_`, each once
  Position headers_of_;
  std::size_t source_filter_count_ = 0;
  std::uint64_t searches_ = 0;
  Counts counts_;
};

}  // namespace weir::broker
