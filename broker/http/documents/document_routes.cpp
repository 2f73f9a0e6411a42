// The descriptions of the API for programs. Like the console, they say nothing about this broker's data.
#include "broker/http/api/problem.hpp"
#include "broker/http/documents/api_documents.hpp"
#include "broker/http/routes/operations.hpp"

namespace weir::broker::http {

namespace {

Answer openapi_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string /*name*/) {
  co_return Response{.content_type = "application/json", .body = openapi_document(), .caching = Caching::revalidate};
}

Answer asyncapi_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string /*name*/) {
  co_return Response{.content_type = "application/json", .body = asyncapi_document(), .caching = Caching::revalidate};
}

Answer schema_route(std::shared_ptr<Connection> /*connection*/, SharedRequest /*request*/, std::string name) {
  const std::string_view text = schema_document(name);
  if (text.empty()) { co_return to_response(not_found("the schemas are client.fbs and entry.fbs")); }
  co_return Response{
      .content_type = "text/plain; charset=utf-8", .body = std::string(text), .caching = Caching::revalidate};
}

}  // namespace

constexpr Operation kSchemaOperation{
    .handle = schema_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "The schema of the binary messages of `weir.bin.v1`",
  "responses": {"200": {"description": "A FlatBuffers schema.", "content": {"text/plain": {"schema": {"type": "string"}}}}},
  "problems": [404]
})json",
};

constexpr Operation kOpenapiOperation{
    .handle = openapi_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "This document",
  "responses": {"200": {"description": "OpenAPI 3.1.", "content": {"application/json": {"schema": {"type": "object"}}}}}
})json",
};

constexpr Operation kAsyncapiOperation{
    .handle = asyncapi_route,
    .reading = Reading::lenient,
    .description = R"json({
  "summary": "The messages of WebSockets",
  "responses": {"200": {"description": "AsyncAPI 3.0.", "content": {"application/json": {"schema": {"type": "object"}}}}}
})json",
};

}  // namespace weir::broker::http
