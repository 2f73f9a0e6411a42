// The chat's only backend: it exchanges a password for a token. Start it with `docs/examples/run chat`.
import {createHmac} from "node:crypto";
import {readFile} from "node:fs/promises";
import {json} from "node:stream/consumers";
import {serve} from "../site.mjs";

const secret = (await readFile(process.env.WEIR_JWT_SECRET_FILE, "utf8")).trim();
const passwords = new Map([["ann", "ann"], ["bob", "bob"]]);  // stands in for your user database

// The token lasts five minutes. Without `iat`, a user who was signed out could not sign in again.
function sign(user) {
  const now = Math.floor(Date.now() / 1000);
  const parts = [{alg: "HS256"}, {sub: user, iat: now, exp: now + 300}];
  const message = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${message}.${createHmac("sha256", secret).update(message).digest("base64url")}`;
}

serve(new URL("index.html", import.meta.url), async (request, response) => {
  const {user, password} = await json(request);
  if (password && passwords.get(user) === password) response.end(sign(user));
  else response.writeHead(403).end();
});
