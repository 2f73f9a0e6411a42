// A program with the client that openapi-typescript makes of /openapi.json; generated_client_test.py compiles it.
import createClient from "openapi-fetch";
import type {paths} from "./weir.js";

declare const process: {argv: string[]};

const weir = createClient<paths>({baseUrl: process.argv[2]});
const path = {topic: "orders/new"};

for (const id of ["o-1", "o-2", "o-2"]) {
  const {data} = await weir.POST("/v1/events/{topic}", {params: {path, query: {id}}, body: {sku: id}});
  // @ts-expect-error: an answer has no such member
  if (data?.nothing) throw new Error("the types take everything");
  if (data && "offset" in data) console.log(data.offset, data.duplicate);
}

// @ts-expect-error: without `Accept`, the response would be ndjson
const withoutAccept: paths["/v1/events/{topic}"]["get"]["parameters"] = {path};
void withoutAccept;

const header = {Accept: "application/json"};
const {data: page} = await weir.GET("/v1/events/{topic}", {params: {path, header, query: {from: "earliest", limit: 10}}});
if (typeof page === "object" && "events" in page && !("specversion" in page)) {
  for (const event of page.events) console.log(event.offset, event.id, JSON.stringify(event.data));
}

const {error} = await weir.POST("/v1/events/{topic}", {params: {path, query: {id: "o-1"}}, body: "other"});
console.log(error?.status, error?.type, error?.safe_to_retry);
