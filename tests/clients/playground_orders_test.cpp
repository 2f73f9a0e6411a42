// What the console's pages may ask of the playground, and how its checker counts.
#include "clients/dev/playground/orders.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "clients/dev/playground/checker.hpp"

namespace weir::cli {
namespace {

using ::testing::HasSubstr;

const std::vector<std::string> kThree = {"n1", "n2", "n3"};

/// "n1>n2 n2>n1", or the error.
std::string links_in(std::string_view json) {
  const auto order = parse_order(json, kThree);
  if (!order) { return order.error(); }
  std::string text;
  for (const LinkName& link : std::get<LinkOrder>(*order).links) {
    text += (text.empty() ? "" : " ") + link.from + ">" + link.to;
  }
  return text;
}

std::string refusal_of(std::string_view json) {
  const auto order = parse_order(json, kThree);
  return order ? "accepted" : order.error();
}

TEST(PlaygroundOrders, SayWhichLinksTheyMean) {
  EXPECT_EQ(links_in(R"({"do":"cut","from":"n1","to":"n3"})"), "n1>n3");
  EXPECT_EQ(links_in(R"({"do":"cut","around":["n1"]})"), "n1>n2 n1>n3 n2>n1 n3>n1");
  EXPECT_EQ(links_in(R"({"do":"delay","among":["n2","n3"],"ms":50})"), "n2>n3 n3>n2");
  EXPECT_EQ(links_in(R"({"do":"heal"})"), "n1>n2 n1>n3 n2>n1 n2>n3 n3>n1 n3>n2");
}

TEST(PlaygroundOrders, AddUpUntilALinkIsHealed) {
  const auto after = [](LinkFault fault, std::string_view json) {
    return std::get<LinkOrder>(parse_order(json, kThree).value()).applied_to(fault);
  };
  const LinkFault late = after({}, R"({"do":"delay","ms":50})");
  EXPECT_EQ(late, (LinkFault{.delay = std::chrono::milliseconds(50)}));
  const LinkFault both = after(late, R"({"do":"cut"})");
  EXPECT_EQ(both, (LinkFault{.is_cut = true, .delay = std::chrono::milliseconds(50)}));
  EXPECT_EQ(after(both, R"({"do":"heal"})"), LinkFault{});
}

TEST(PlaygroundOrders, SetClocksAheadAndBehind) {
  const auto ahead = [](std::string_view json) {
    const auto order = parse_order(json, kThree).value();
    return std::get<ClockOrder>(order).node + " " + std::to_string(std::get<ClockOrder>(order).ahead.count());
  };
  EXPECT_EQ(ahead(R"({"do":"skew","node":"n2","ms":60000})"), "n2 60000");
  EXPECT_EQ(ahead(R"({"do":"skew","node":"n1","ms":-86400000})"), "n1 -86400000");
}

TEST(PlaygroundOrders, NameWhatIsWrongWithThem) {
  EXPECT_THAT(refusal_of("stop n1"), HasSubstr("'do' must be stop, start"));
  EXPECT_THAT(refusal_of(R"({"do":"explode","node":"n1"})"), HasSubstr("not 'explode'"));
  EXPECT_EQ(refusal_of(R"({"do":"stop","node":"n9"})"), "there is no node 'n9'; the nodes are n1, n2, n3");
  EXPECT_EQ(refusal_of(R"({"do":"cut","around":["n1","n7"]})"), "there is no node 'n7'; the nodes are n1, n2, n3");
  EXPECT_THAT(refusal_of(R"({"do":"cut","around":"n1"})"), HasSubstr("'around' must be a list of nodes"));
  EXPECT_THAT(refusal_of(R"({"do":"cut","from":"n1"})"), HasSubstr("there is no node ''"));
  EXPECT_THAT(refusal_of(R"({"do":"cut","from":"n1","to":"n1"})"), HasSubstr("from one node to another"));
  EXPECT_THAT(refusal_of(R"({"do":"delay"})"), HasSubstr("'ms' must be"));
  EXPECT_THAT(refusal_of(R"({"do":"delay","ms":10001})"), HasSubstr("up to 10000"));
  EXPECT_THAT(refusal_of(R"({"do":"skew","node":"n1"})"), HasSubstr("'ms' must be a whole number from -86400000"));
  EXPECT_THAT(refusal_of(R"({"do":"skew","node":"n1","ms":86400001})"), HasSubstr("to 86400000"));
  EXPECT_THAT(refusal_of(R"({"do":"publish","node":"n1","topic":"a"})"), HasSubstr("'id'"));
  EXPECT_EQ(refusal_of(R"({"do":"publish","node":"n1","topic":"a","id":"1","data":"sally"})"), "accepted");
  EXPECT_EQ(refusal_of(R"({"do":"mend"})"), "accepted");
}

TEST(NumberCheck, CountsWhatIsMissingAndWhatComesTwice) {
  NumberCheck check(2);
  for (const std::uint64_t number : {2U, 3U, 4U}) { check.saw(number); }
  EXPECT_EQ(check.lost() + check.doubled(), 0U);
  check.saw(7);
  EXPECT_EQ(check.lost(), 2U);
  check.saw(7);
  EXPECT_EQ(check.doubled(), 1U);
  EXPECT_EQ(check.next(), 8U);
}

}  // namespace
}  // namespace weir::cli
