// The tables of docs/api/errors.md are made from the broker's rows. WEIR_REWRITE=1 writes them anew.
#include <gtest/gtest.h>

#include <cstdlib>
#include <format>
#include <fstream>
#include <string>
#include <vector>

#include "broker/http/api/error_rows.hpp"

namespace weir::broker::http {
namespace {

std::string table_of_errors(Retry retry) {
  std::string table = "| type | status | cause | remedy |\n|---|---|---|---|\n";
  for (const ErrorRow& row : error_rows()) {
    if (row.retry != retry || row.cause.empty()) { continue; }
    table += std::format("| `{}` | {} | {} | {} |\n", row.type, row.status, row.cause, row.remedy);
  }
  return table;
}

std::string table_of_reasons() {
  std::string table = "| `reason` | type | cause | remedy |\n|---|---|---|---|\n";
  for (const ReasonRow& row : reason_rows()) {
    table += std::format("| `{}` | {} | {} | {} |\n", row.name, row.types, row.cause, row.remedy);
  }
  return table;
}

TEST(ErrorsPage, HasTheTablesOfTheBroker) {
  const std::string path = "../../docs/api/errors.md";
  const std::vector tables = {table_of_errors(Retry::safe), table_of_errors(Retry::unsafe), table_of_reasons()};
  std::string written;
  std::string wanted;
  std::size_t count = 0;
  std::ifstream page(path);
  for (std::string line; std::getline(page, line);) {
    written += line + '\n';
    if (line.starts_with("|---")) { wanted += tables.at(count++); }
    if (!line.starts_with('|')) { wanted += line + '\n'; }
  }
  ASSERT_EQ(count, tables.size());
  if (std::getenv("WEIR_REWRITE") != nullptr) {  // NOLINT(concurrency-mt-unsafe): nothing writes the environment
    std::ofstream(path) << wanted;
    return;
  }
  EXPECT_EQ(written, wanted) << "WEIR_REWRITE=1 writes the tables anew";
}

}  // namespace
}  // namespace weir::broker::http
