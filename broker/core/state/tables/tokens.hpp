// The tokens of the cluster, as TOKEN entries create, change and remove them (docs/design/state.md#tokens).
// Runs on the core strand, except for the tables that it hands out: these never change, and any thread may read them.
// Deterministic: the only clock is the log time that it is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/state/saving/row_totals.hpp"
#include "broker/core/state/saving/state_image.hpp"
#include "broker/core/state/saving/table_saving.hpp"
#include "values/shared_name_map.hpp"
#include "wire/outcome.hpp"
#include "wire/token.hpp"

namespace weir::broker {

struct Token {
  wire::TokenDigest digest{};
  std::vector<wire::Grant> grants;
  std::uint64_t created_ms = 0;
  std::uint64_t expires_ms = 0;  ///< 0 = never
  bool in_url = false;
  wire::PublishRate rate{};
  friend bool operator==(const Token&, const Token&) = default;

  [[nodiscard]] static Token of(const wire::TokenChange& asked, std::uint64_t created_ms);
};

/// By name. Never empty again once there was a token: the last admin cannot be removed.
using TokenTable = values::SharedNameMap<Token>;

class Tokens {
 public:
  /// Expiries and names, ascending.
  using Expiries = std::set<std::pair<std::uint64_t, std::string>>;

  /// Never null. Replaced, not changed, by each change.
  [[nodiscard]] const std::shared_ptr<const TokenTable>& table() const;
  /// Of the tokens that expire.
  [[nodiscard]] const Expiries& expiries() const { return expiries_; }
  /// There has never been a token.
  [[nodiscard]] bool empty() const { return tokens_.empty(); }
  /// Of everything in the table; 0 while there has never been a token, as before there were any.
  [[nodiscard]] std::uint64_t digest() const { return totals_.digest(); }

  /// Does what a TOKEN entry with this log time asks.
  wire::Outcome change(const wire::TokenChange& asked, std::uint64_t time_ms);

  // --- checkpoints
  void save(ImageWriter& image) const;
  /// Saves in steps. The result is that of save() at this moment, whatever changes before the last step.
  void begin_saving() { saving_.begin(tokens_.size()); }
  /// True = nothing is left to write.
  [[nodiscard]] bool go_on_saving(std::size_t& looks, ImageWriter& image);
  /// How much save() writes, without the count.
  [[nodiscard]] std::size_t saved_bytes() const { return totals_.bytes(); }
  /// Requires an empty object. False = what was saved makes no sense.
  [[nodiscard]] bool restore(ImageReader& image);

 private:
  wire::Outcome create(const wire::TokenChange& asked, std::uint64_t time_ms);
  wire::Outcome replace(const wire::TokenChange& asked);
  wire::Outcome remove(const std::string& name);
  void take_out(const std::string& name, const Token& token);
  void add(const std::string& name, Token token);

  TokenTable tokens_;
  /// A copy of `tokens_`, made when somebody asks for it; null = nobody has since the last change.
  mutable std::shared_ptr<const TokenTable> table_;
  Expiries expiries_;
  std::size_t lasting_admins_ = 0;
  RowTotals totals_;
  TableSaving<std::string> saving_;
};

[[nodiscard]] wire::Refused token_exists(const std::string& name);

}  // namespace weir::broker
