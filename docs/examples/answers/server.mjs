// Publishes each answer to a topic of its own, word by word. Start it with `docs/examples/run answers`.
import {text} from "node:stream/consumers";
import {connect} from "../../../clients/js/weir.js";
import {serve, servers} from "../site.mjs";
import {generate} from "./model.mjs";

const weir = connect({servers, deadline: 60_000});
// An answer's topic is removed an hour after its last event.
await weir.request("PUT", "/v1/topics/answers/*", {body: {expire: "1h"}, repeat: true});

async function answer(topic, question) {
  let status = "Failed";
  try {
    for await (const words of generate(question)) await weir.publish(topic, {words});
    status = "Done";
  } finally {
    await weir.publish(topic, {status}, {last: true});  // closes the topic
  }
}

serve(new URL("index.html", import.meta.url), async (request, response) => {
  const question = new URLSearchParams(await text(request)).get("question");
  const id = crypto.randomUUID();
  await weir.publish(`answers/${id}`, {question, status: "Writing…"});
  answer(`answers/${id}`, question).catch(console.error);
  response.writeHead(303, {Location: `/?answer=${id}`}).end();
});
