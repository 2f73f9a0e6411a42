// Checks /openapi.json and /asyncapi.json of the broker at argv[2]: that they are valid, that each example in them gets
// an answer that they describe, and that a client made from them works. Prints what is wrong; exit 1 if anything is.
import addFormats from "ajv-formats";
import Ajv2020 from "ajv/dist/2020.js";
import Ajv from "ajv";
import { createRequire } from "node:module";
import OpenApiClient from "openapi-client-axios";
import { Validator } from "@seriousme/openapi-schema-validator";
import WebSocket from "ws";

const address = process.argv[2];
const base = `http://${address}`;
const json = async (path) => (await fetch(base + path)).json();
const { epoch, cluster_id: clusterId } = await json("/v1/cluster");
const wrong = [];
const check = (holds, text) => {
  if (!holds) wrong.push(text);
  return holds;
};

// Operations that need what others have made, and those that take something away. All others run in between.
const FIRST = ["publish", "id_claim", "topic_put", "topic_change", "group_put", "batch", "group_commit"];
const LAST = [
  "group_claim", "events_remove", "group_remove", "topic_remove", "transfer", "verify", "drain", "drain_end",
  "token_put",
];
const WITH_TOKEN = ["tokens", "head_tokens", "session_begin", "session_end", "token_remove"];
// Nearly every operation takes these, so they go with every request.
const COMMON = ["Weir-Request-Id", "Weir-Cluster", "Prefer"];
const isAlwaysSent = (parameter) => parameter.required || COMMON.includes(parameter.name);
// Parameters that are valid only together with others.
const NEXT = { next_lease: ["next"], claim_id: ["next"], max_bytes: ["next"], data: ["next"] };
const EXPECT = { partition: ["expect"] };
const MARKS = { ttl: ["key"], replace: ["key", "delay"] };
const COMPANIONS = {
  batch: { ...NEXT, ...MARKS },
  group_commit: NEXT,
  group_claim: { order: ["topic"], lanes: ["topic", "order"] },
  publish: { ...EXPECT, ...MARKS, "Weir-Ttl": ["key"] },
  key_delete: EXPECT,
  read: { removals: ["follow"] },
  read_several: { removals: ["follow"] },
  head: { removals: ["follow"] },
  head_several: { removals: ["follow"] },
  events_remove: { partition: ["offset"], after: ["key"], dry_run: ["key"], timeout: ["key"] },
};
// A batch takes `next` only with a commit.
const COMMIT = { group: "billing", cursor: "e22qpnbaw.1" };
// What a broker that is alone cannot do, what is gone after the first request, and what other parameters do not find.
const REFUSED = {
  "publish expect": 412,
  "publish expect partition": 412,
  "publish If-Match": 412,
  "publish If-None-Match": 412,
  "publish Weir-Expect": 412,
  "key_delete If-Match": 412,
  "key_delete If-None-Match": 412,
  "key_delete Weir-Expect": 412,
  "key_delete expect": 412,
  "key_delete expect partition": 412,
  "key_delete id": 422,
  "key_delete Idempotency-Key": 422,
  "batch key": 422,
  "batch key ttl": 422,
  "batch key delay replace": 422,
  "batch Weir-Key": 422,
  "group_commit lease": 409,
  "group_claim topic order": 409,
  "group_claim topic order lanes": 409,
  "id_find source": 404,
  "topic_put If-None-Match": 409,
  "topic_put If-Match": 412,
  "topic_change If-Match": 412,
  "topic_remove If-Match": 404,
  "topic_remove timeout": 404,
  "topic_remove dry_run": 404,
  "topic_remove Weir-Call-Id": 404,
  "group_remove timeout": 404,
  "group_remove Weir-Call-Id": 404,
  "revocation_lift timeout": 404,
  "revocation_lift Weir-Call-Id": 404,
  events_remove: 400,
  connection_close: 404,
  group_renew: 409,
  group_nack: 409,
  group_waiting: 409,
  transaction: 404,
  transaction_abort: 404,
  member_add: 503,
  member_remove: 404,
  give_up: 409,
  drain: 409,
  token_remove: 409,
  websocket: 426,
};

const escaped = (name) => encodeURIComponent(String(name).replaceAll("~", "~0").replaceAll("/", "~1"));
const filled = (text) => text.replaceAll("e22qpnbaw", epoch).replace(/^0123456789abcdef$/, clusterId);

/** A validator for the schema at this place of a document. */
function schemaAt(ajv, document, ...steps) {
  return ajv.compile({ $ref: `${document}#/${steps.map(escaped).join("/")}` });
}

async function validDocuments() {
  const openapi = await json("/openapi.json");
  const asyncapi = await json("/asyncapi.json");
  const result = await new Validator().validate(structuredClone(openapi));
  check(result.valid, `/openapi.json: ${JSON.stringify(result.errors)}`);
  const ajv = new Ajv({ strict: false });
  addFormats(ajv);
  const isAsyncApi = ajv.compile(createRequire(import.meta.url)("@asyncapi/specs/schemas/3.0.0-without-$id.json"));
  check(isAsyncApi(asyncapi), `/asyncapi.json: ${JSON.stringify(isAsyncApi.errors)}`);
  check(!isAsyncApi({ ...asyncapi, channels: 1 }), "the validator takes everything");
  return [openapi, asyncapi];
}

class Examples {
  constructor(openapi) {
    this.openapi = openapi;
    this.ajv = new Ajv2020({ strict: false });
    addFormats(this.ajv);
    this.ajv.addSchema(openapi, "openapi");
    this.token = undefined;
  }

  resolved(value) {
    return value.$ref ? value.$ref.slice(2).split("/").reduce((place, step) => place[step], this.openapi) : value;
  }

  operations() {
    return Object.entries(this.openapi.paths).flatMap(([path, item]) =>
      Object.entries(item)
        .filter(([method]) => method !== "parameters")
        .map(([method, operation]) => {
          const parameters = [...(item.parameters ?? []), ...(operation.parameters ?? [])];
          return { path, method, ...operation, parameters: parameters.map((one) => this.resolved(one)) };
        }),
    );
  }

  /** The request with all required parameters and these others. */
  request(operation, extra, type) {
    let path = operation.path;
    const query = new URLSearchParams();
    const headers = this.token ? { Authorization: `Bearer ${this.token}` } : {};
    for (const parameter of [...operation.parameters.filter(isAlwaysSent), ...extra]) {
      check(parameter.example !== undefined, `${operation.operationId}: ${parameter.name} has no example`);
      const values = [parameter.example].flat().map((value) => filled(String(value)));
      if (parameter.in === "path") path = path.replace(`{${parameter.name}}`, values[0]);
      if (parameter.in === "query") values.forEach((value) => query.append(parameter.name, value));
      if (parameter.in === "header") headers[parameter.name] = values[0];
    }
    let example = operation.requestBody?.content[type]?.example;
    if (query.has("next") && example.publish) example = { ...example, commit: COMMIT };
    check(!operation.requestBody || example !== undefined, `${operation.operationId}: ${type} has no example`);
    if (example !== undefined) headers["Content-Type"] = type;
    const body = typeof example === "string" ? example : JSON.stringify(example);
    const options = { method: operation.method.toUpperCase(), headers, redirect: "manual" };
    return [`${base}${path}${query.size ? `?${query}` : ""}`, { ...options, body: body && filled(body) }];
  }

  async run(operation, extra = [], type = Object.keys(operation.requestBody?.content ?? {})[0], accept) {
    const what = [operation.operationId, ...extra.map((one) => one.name)].join(" ");
    const [url, options] = this.request(operation, extra, type);
    if (accept) options.headers.Accept = accept;
    const answer = await fetch(url, options);
    const { status } = answer;
    const follows = operation.method === "get" && extra.some((one) => one.name === "follow");
    const isStream = operation.operationId === "raft_watch" || follows;
    const text = isStream ? await this.beginning(answer) : await answer.text();
    const told = `${what} (${options.method} ${url} ${accept ?? type ?? ""}): ${status} ${text.slice(0, 300)}`;
    const described = operation.responses[status];
    if (!check(described !== undefined, `not described: ${told}`)) return text;
    check(status < 400 || (REFUSED[what] ?? REFUSED[operation.operationId]) === status, told);
    if (!text || isStream) return text;
    const shown = answer.headers.get("content-type").split(";")[0];
    const content = this.resolved(described).content ?? {};
    if (!check(shown in content, `no ${shown} is described: ${told}`)) return text;
    if (!shown.endsWith("json")) return text;
    const place = described.$ref?.slice(2).split("/") ?? ["paths", operation.path, operation.method, "responses", status];
    const isRight = schemaAt(this.ajv, "openapi", ...place, "content", shown, "schema");
    const values = shown === "application/x-ndjson" ? text.trim().split("\n") : [text];
    for (const value of values) check(isRight(JSON.parse(value)), `${told}: ${JSON.stringify(isRight.errors)}`);
    return text;
  }

  async beginning(answer) {
    const reader = answer.body.getReader();
    const { value } = await reader.read();
    await reader.cancel();
    return new TextDecoder().decode(value);
  }

  /** Each content type, each optional parameter, and each format of the answer. */
  async runAll(operation) {
    const types = Object.keys(operation.requestBody?.content ?? {});
    let text = await this.run(operation);
    for (const type of types.slice(1)) text = await this.run(operation, [], type);
    for (const parameter of operation.parameters.filter((one) => !isAlwaysSent(one))) {
      const names = COMPANIONS[operation.operationId]?.[parameter.name] ?? [];
      const companions = names.map((name) => operation.parameters.find((one) => one.name === name));
      const accept = [parameter.name, ...names].includes("follow") ? "application/x-ndjson" : undefined;
      await this.run(operation, [...companions, parameter], undefined, accept);
    }
    if (operation.operationId.startsWith("read")) {
      const one = operation.parameters.filter((parameter) => parameter.name === "from");
      const limit = { name: "limit", in: "query", example: 1 };
      for (const accept of Object.keys(operation.responses["200"].content)) {
        await this.run(operation, [...one, limit], undefined, accept);
      }
    }
    return text;
  }
}

/** Sends these messages, and checks that each rid is acknowledged, in words that the document has. */
async function exchange(asyncapi, names, token) {
  const ajv = new Ajv2020({ strict: false });
  addFormats(ajv);
  ajv.addSchema(asyncapi, "asyncapi");
  const socket = new WebSocket(`ws://${address}/v1/ws`);
  await new Promise((done, failed) => socket.on("open", done).on("error", failed));
  const rids = new Set();
  const answered = new Promise((done) => {
    socket.on("close", done);
    socket.on("message", (data) => {
      const message = JSON.parse(data);
      check(message.op !== "error", `WebSocket: ${data}`);
      const isRight = schemaAt(ajv, "asyncapi", "components", "messages", message.op, "payload");
      check(isRight(message), `WebSocket: ${data}: ${JSON.stringify(isRight.errors)}`);
      rids.delete(message.rid);
      if (rids.size === 0 && message.rid !== undefined) done();
    });
  });
  for (const name of names) {
    const { payload } = asyncapi.components.messages[name].examples[0];
    if (payload.rid) rids.add(payload.rid);
    if (payload.token) payload.token = token;
    socket.send(filled(JSON.stringify(payload)));
  }
  await answered;
  check(rids.size === 0, `WebSocket: no answer to ${[...rids]}`);
  socket.close();
}

async function generatedClient(openapi) {
  const client = await new OpenApiClient.default({ definition: openapi, axiosConfigDefaults: { baseURL: base } }).init();
  const event = { made: "from the document" };
  await client.publish({ topic: "generated", id: "g-1" }, event, { headers: { "Content-Type": "application/json" } });
  const page = await client.read({ topic: "generated", Accept: "application/json" });
  check(page.data.events?.[0]?.data?.made === event.made, `the generated client read ${JSON.stringify(page.data)}`);
}

const [openapi, asyncapi] = await validDocuments();
const examples = new Examples(openapi);
const all = new Map(examples.operations().map((operation) => [operation.operationId, operation]));
const named = [...FIRST, ...LAST, ...WITH_TOKEN];
named.forEach((id) => check(all.has(id), `there is no operation ${id}`));
await fetch(`${base}/v1/topics/tenants/*/**`, { method: "PUT", body: '{"quota":{"topics":9,"tenant":2}}' });
for (const id of FIRST) await examples.runAll(all.get(id));
await exchange(asyncapi, ["sub", "credit", "pub", "batch", "claim", "commit", "unsub"]);
await generatedClient(openapi);
for (const [id, operation] of all) if (!named.includes(id)) await examples.runAll(operation);
for (const id of LAST.slice(0, -1)) await examples.runAll(all.get(id));
const { token } = JSON.parse(await examples.run(all.get("token_put")));
examples.token = token;
all.get("session_begin").requestBody.content["application/json"].example.token = token;
for (const id of WITH_TOKEN) await examples.runAll(all.get(id));
await exchange(asyncapi, ["auth"], token);
wrong.forEach((text) => console.error(text));
process.exit(wrong.length ? 1 : 0);
