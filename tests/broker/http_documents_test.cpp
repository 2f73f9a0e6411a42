// The descriptions of the API for programs: complete, and made from the route table.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <fstream>
#include <set>
#include <sstream>
#include <string>

#include "broker/http/documents/api_documents.hpp"
#include "broker/http/router.hpp"
#include "tests/broker/http_fixture.hpp"

namespace weir::broker::http {
namespace {

/// Every `$ref` in a document.
void collect_references(const boost::json::value& value, std::set<std::string>& references) {
  if (value.is_array()) {
    for (const auto& element : value.get_array()) { collect_references(element, references); }
  }
  if (!value.is_object()) { return; }
  for (const auto& [name, member] : value.get_object()) {
    if (name == "$ref") { references.emplace(member.as_string().c_str()); }
    collect_references(member, references);
  }
}

void expect_references_to_lead_somewhere(const boost::json::value& document) {
  std::set<std::string> references;
  collect_references(document, references);
  EXPECT_FALSE(references.empty());
  for (const std::string& reference : references) {
    ASSERT_TRUE(reference.starts_with('#')) << reference;
    boost::system::error_code code;
    EXPECT_NE(document.find_pointer(reference.substr(1), code), nullptr) << reference;
  }
}

TEST(Documents, EveryRouteIsDescribed) {
  const boost::json::value document = boost::json::parse(openapi_document());
  std::set<std::string> ids;
  std::size_t operations = 0;
  for (const auto& [path, methods] : document.at("paths").as_object()) {
    for (const auto& [method, operation] : methods.as_object()) {
      if (method == "parameters") { continue; }
      ++operations;
      EXPECT_TRUE(operation.as_object().contains("summary")) << path << " has no summary";
      EXPECT_TRUE(ids.emplace(operation.at("operationId").as_string().c_str()).second) << path;
    }
    if (std::string(path).contains('{')) {
      EXPECT_TRUE(methods.as_object().contains("parameters")) << path << " has no name in api_documents.cpp";
    }
  }
  EXPECT_EQ(operations, all_routes().size());
  expect_references_to_lead_somewhere(document);
}

TEST(Documents, MessagesAreDescribed) {
  const boost::json::value document = boost::json::parse(asyncapi_document());
  EXPECT_STREQ(document.at("channels").at("read").at("address").as_string().c_str(), "/v1/events/{topic}");
  EXPECT_EQ(document.at("channels").as_object().size(), 3U);
  expect_references_to_lead_somewhere(document);
}

constexpr InputList kPaintInputs = {in::number("coats", {1, 3}, "2", "How many coats.").at(kAnywhere).required(),
                                    in::kTimeout};
constexpr Operation kPaint{
    .handle = nullptr, .inputs = kPaintInputs, .description = R"({"summary":"Paint","example":{"coats":2}})"};
constexpr WsMessageType kPaintMessage{"paint", "Paint", kPaintInputs, R"("coats":2)", nullptr};

TEST(Documents, OneDeclarationIsInBoth) {
  const std::array routes = {Route{"paint", Method::post, "/v1/paint", Needs::admin, &kPaint, kReadsBody}};
  const boost::json::value coats =
      boost::json::parse(R"({"type":"integer","minimum":1,"maximum":3,"description":"How many coats."})");

  const boost::json::value operation = boost::json::parse(openapi_of(routes)).at("paths").at("/v1/paint").at("post");
  EXPECT_EQ(operation.at_pointer("/parameters/0/name"), "coats");
  EXPECT_EQ(operation.at_pointer("/parameters/0/schema/maximum"), 3);
  EXPECT_EQ(operation.at_pointer("/parameters/1/name"), "timeout");
  EXPECT_EQ(operation.at_pointer("/requestBody/content/application~1json/schema/properties"),
            (boost::json::object{{"coats", coats}}));

  const boost::json::value payload =
      boost::json::parse(asyncapi_of(routes, {&kPaintMessage, 1})).at_pointer("/components/messages/paint/payload");
  EXPECT_EQ(payload.at("required"), boost::json::parse(R"(["op","coats"])"));
  EXPECT_EQ(payload.at("properties").at("coats"), coats);
  EXPECT_FALSE(payload.at("properties").as_object().contains("timeout"));
}

TEST(Documents, EveryReadOfStateTakesConsistencyAndTimeout) {
  for (const Route& route : route_table()) {
    const auto takes = [&route](std::string_view name) {
      return std::ranges::contains(route.operation->inputs, name, &InputRow::name);
    };
    EXPECT_TRUE(!route.is(kReadsState | kReadsEvents) || (takes("consistency") && takes("timeout"))) << route.name;
  }
}

TEST(Documents, AreServed) {
  const TestBroker broker;
  EXPECT_EQ(ask(broker, "GET /openapi.json").body, openapi_document());
  EXPECT_EQ(ask(broker, "GET /asyncapi.json").body, asyncapi_document());
  for (const std::string name : {"client.fbs", "entry.fbs"}) {
    std::stringstream file;
    file << std::ifstream("../../wire/" + name).rdbuf();
    ASSERT_TRUE(file.str().contains("namespace weir.wire.fbs;"));
    EXPECT_EQ(ask(broker, "GET /v1/schema/" + name).body, file.str());
  }
  EXPECT_EQ(ask(broker, "GET /v1/schema/raft.fbs").status, 404U);
}

}  // namespace
}  // namespace weir::broker::http
