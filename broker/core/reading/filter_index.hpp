// Finds the filters that match an event, without visiting the others. A filter is listed under each of its keys, or
// else under each value of one of its headers. Equal conditions on headers are evaluated once for an event.
// Deterministic; one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/core/reading/event_filter.hpp"

namespace weir::broker {

class FilterIndex {
 public:
  /// The base of whatever has a filter.
  struct Owner {};
  /// The work of all searches so far.
  struct Counts {
    std::uint64_t visits = 0;       ///< of filters
    std::uint64_t evaluations = 0;  ///< of conditions on headers
  };

  /// A search looks at the filters of one `scope`. Requires a filter with a term, which lives until it is removed.
  void add(std::uint64_t scope, const EventFilter& filter, Owner& owner);
  void remove(std::uint64_t scope, const EventFilter& filter, const Owner& owner);
  /// Replaces `found` by the owners whose filters match, each once. An event is known by its position.
  void find(std::uint64_t scope, const ReadEvent& event, std::vector<Owner*>& found);

  [[nodiscard]] bool is_empty() const { return rows_.empty() && results_.empty(); }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  /// Shared by the filters with equal headers.
  struct Result {
    std::size_t filter_count = 0;
    Position of = {};  ///< the event that was evaluated last
    bool matches = false;
  };
  struct Row {
    Owner* owner = nullptr;
    const EventFilter* filter = nullptr;
    Result* result = nullptr;  ///< null if the filter has no headers
  };
  /// A scope, the name of a header or none for the key, and a value.
  using Term = std::tuple<std::uint64_t, std::string, std::string>;
  using TermView = std::tuple<std::uint64_t, std::string_view, std::string_view>;

  /// The header whose values have the fewest rows. Filters that differ in only one header are thus listed under it.
  [[nodiscard]] const EventFilter::Headers::value_type& rarest_header(std::uint64_t scope,
                                                                      const EventFilter& filter) const;
  void unlist(const TermView& term, const Owner& owner);
  void visit(const TermView& term, const ReadEvent& event, std::vector<Owner*>& found);
  [[nodiscard]] bool matches_headers(const Row& row, const ReadEvent& event);

  std::map<Term, std::vector<Row>, std::less<>> rows_;
  std::map<EventFilter::Headers, Result> results_;
  std::vector<std::string> names_;  ///< of the headers of the event at `names_of_`
  Position names_of_;
  Counts counts_;
};

}  // namespace weir::broker
