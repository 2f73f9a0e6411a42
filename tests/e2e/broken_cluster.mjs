// Breaks the cluster of a `weir dev --playground` from its console, as people do, and checks what the pages show of it.
//
//   node broken_cluster.mjs CHROMIUM FOLDER ADDRESS…     FOLDER takes the saved timeline; ADDRESS: of each node
//
// WEIR_PICTURES=FOLDER writes pictures of the playground there. WEIR_CONSOLE=broker/console shows the files of that
// folder in place of those in the binary.
import assert from "node:assert/strict";
import {createRequire} from "node:module";
import {readFile} from "node:fs/promises";
import {join} from "node:path";
import {chromium} from "playwright-core";

const [executablePath, folder, ...addresses] = process.argv.slice(2);
const {WEIR_PICTURES: pictures, WEIR_CONSOLE: files} = process.env;
const kDesk = {width: 1280, height: 800};
const kPhone = {width: 390, height: 844};
const kBoundMs = 40_000;
/** Events that must come after a fault before it counts as survived. */
const kMore = 10;

/** What browsers write to their console: errors of scripts, failed requests, what a policy forbids. */
const complaints = [];

const browser = await chromium.launch({executablePath});
try {
  await main();
  assert.deepEqual(complaints, []);
} catch (error) {
  for (const page of browser.contexts().flatMap((context) => context.pages())) {
    console.error(`--- ${page.url()}\n${await page.locator("body").innerText()}`);
  }
  console.error("--- complaints", complaints);
  throw error;
} finally {
  await browser.close();
}

async function main() {
  let cluster;
  await until(
    async () => (cluster = await (await fetch(`http://${addresses[0]}/v1/cluster`)).json()).leader,
    "a leader is known",
  );
  const {node: own, http} = cluster.members.find((member) => member.node !== cluster.leader);
  const context = await browser.newContext({viewport: kDesk});
  context.setDefaultTimeout(kBoundMs);
  context.on("console", (message) => ["error", "warning"].includes(message.type()) && complaints.push(message.text()));
  context.on("weberror", (error) => complaints.push(String(error.error())));
  if (files) await context.route("**/ui/**", showFiles);
  const open = async (view) => {
    const page = await context.newPage();
    await page.goto(`http://${http}/ui/#${view}`);
    return page;
  };

  const page = await open("live");
  await publish(page, cluster);
  await page.goto(`http://${http}/ui/#playground`);
  await see(page, ".playground output", /./); // empty until the page has drawn it
  await until(async () => (await checked(page)) > 0, "the checker works");
  const tail = await open("topics/playground/checker");
  await killLeader(page, tail, own);
  await mend(page);
  const cut = await cutOff(page);
  await take(page, "cut-off");
  await heal(page, cut);
  await skew(page);
  await goesOn(page, tail);
  await take(page, "healed");
  await axe(page);
  await replay(page, await open("timeline"), cut);
}

// An event that is published is seen in the log of every node.
async function publish(page, {members}) {
  await see(page, "#state", /leads term/);
  await page.fill(".publish [name=topic]", "orders/new");
  await page.fill(".publish [name=data]", '{"sku":"A1","n":2}');
  await page.getByRole("button", {name: "Publish"}).click();
  await see(page, ".publish + .answer", /^Stored as orders\/new 0, on disk on a majority/);
  const names = members.map((member) => member.node);
  await see(page, ".open", new RegExp(`SET +orders/new 0 .* on ${names.join(" ")}$`));
  const lanes = () =>
    page
      .locator(".lanes g")
      .evaluateAll((all) =>
        all.map((lane) =>
          [...lane.querySelectorAll(".cell:not(.none)")].map((cell) => cell.classList.contains("applied")),
        ),
      );
  const isEverywhere = (all) => all.length === names.length && all.every((lane) => String(lane) === String(all[0]));
  await until(
    async () => isEverywhere(await lanes()) && !(await lanes()).flat().includes(false),
    "it is committed in all lanes",
  );
}

// The others elect a leader, and nobody misses anything. The pages come from `own`, which must go on.
async function killLeader(page, tail, own) {
  await goesOn(page, tail);
  let old;
  await until(async () => {
    old = await leads(page);
    if (old.name === own) await fetch(new URL("/v1/cluster/transfer", page.url()), {method: "POST"});
    return old.name !== "" && old.name !== own;
  }, `another than ${own} leads`);
  await page.getByRole("button", {name: `Stop ${old.name}`}).click();
  // A slow machine may need more than one election until a leader stays.
  await until(
    async () => {
      const {name, term} = await leads(page);
      const since = await page.locator(".playground .since").textContent();
      const wanted = new RegExp(`^term ${term} since .*,\\safter [\\d.,]+ m?s without a leader$`);
      return term > old.term && name !== old.name && wanted.test(since);
    },
    () => `a leader after ${old.name} and term ${old.term}`,
  );
  await goesOn(page, tail);
  await take(page, "killed");
}

// A leader without a majority takes an event, which never commits.
async function cutOff(page) {
  const dropped = page.locator(".lanes .dropped").first().waitFor({state: "attached"});
  await page.getByRole("button", {name: "Show: A leader cut off"}).click();
  await dropped;
  const said = await see(
    page,
    ".happened > p",
    /^Entry [\d,]+ is only on n\d, and never commits\. n\d leads .* term \d+/,
  );
  const [, index, old, next, term] = /Entry ([\d,]+) is only on (n\d).*\. (n\d) leads.* term (\d+)/.exec(said);
  return {index, old, next, term};
}

async function heal(page, {index, old}) {
  await page.getByRole("button", {name: "Show: Healing"}).click();
  await see(
    page,
    ".happened > p",
    new RegExp(`^${old} has dropped its entries from .* Its entry ${index} is now one of`),
  );
}

// The leader's clock is wrong, and events get the right time.
async function skew(page) {
  await page.getByRole("button", {name: "Show: A wrong clock"}).click();
  await see(page, ".happened > p", /^The event has the right time/);
}

async function mend(page) {
  const button = page.getByRole("button", {name: "Mend everything"});
  await button.click();
  await until(() => button.isDisabled(), "everything works again");
}

// The publisher and the subscriber of the playground go on, and so does the page that reads the same events.
async function goesOn(page, tail) {
  const [before, read] = [await checked(page), await readBy(tail)];
  await until(async () => (await checked(page)) >= before + kMore, "the checker goes on");
  await until(async () => (await readBy(tail)) >= read + kMore, "the reader goes on");
}

/** How many events the checker has seen stored. It must have lost none and got none twice. */
async function checked(page) {
  const said = await page.locator(".playground output").textContent();
  assert.match(said, /^[\d,]+ acknowledged · 0 lost · 0 doubled$/);
  return numberOf(said);
}
async function readBy(tail) {
  const said = await tail.locator(".tail .read").textContent();
  assert.match(said, /^$|^[\d,]+ read · 0 missed$/);
  return numberOf(said);
}
function numberOf(text) {
  return Number.parseInt(text.replaceAll(",", "") || "0");
}

/** What the head of the page says of the leader. */
async function leads(page) {
  const [, name, term] = / (n\d) leads term (\d+)/.exec(await page.locator("#state").textContent()) ?? ["", "", "0"];
  return {name, term: Number(term)};
}

// The timeline of the partition is saved, opened from the file, and replayed.
async function replay(page, other, {old, next, term}) {
  await page.goto(page.url().replace("#playground", "#timeline"));
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", {name: "Save"}).click(),
  ]);
  const file = join(folder, "partition.ndjson");
  await download.saveAs(file);
  await other.locator("input[type=file]").setInputFiles(file);
  await see(other, ".timeline", /From the file partition\.ndjson: [\d,]+ steps/);
  const step = (node, text) =>
    other
      .getByRole("row")
      .filter({hasText: text})
      .filter({has: other.getByRole("cell", {name: node, exact: true})});
  await step(old, "drops its entries from").last().waitFor();
  await step(next, `wants to lead term ${term}`).getByRole("button").last().click();
  // The page shows the chosen moment with its next picture. Until then, the ring shows the end of the file.
  await other.locator(".steps .current").waitFor();
  const stood = () => other.locator(".ring").getAttribute("aria-label");
  const isNext = new RegExp(`^${next} leads term ${term}`);
  assert.doesNotMatch(await stood(), isNext);
  await other.getByRole("button", {name: "Replay"}).click();
  await until(async () => isNext.test(await stood()), "the election is replayed");
  await other.close();
}

async function axe(page) {
  const script = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
  await page.evaluate(script);
  for (const [colorScheme, size] of [
    ["light", kDesk],
    ["dark", kPhone],
  ]) {
    await page.emulateMedia({colorScheme});
    await page.setViewportSize(size);
    const found = await page.evaluate(async () =>
      (await axe.run()).violations.flatMap(({id, nodes}) =>
        nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
      ),
    );
    assert.deepEqual(found, []);
  }
}

/** Waits until the text of an element is like this, and returns it. */
async function see(page, selector, wanted) {
  const element = page.locator(selector).first();
  let text = "";
  await until(
    async () => wanted.test((text = (await element.textContent()).trim())),
    () => `${wanted}, not '${text}'`,
  );
  return text;
}

async function until(holds, what) {
  for (const end = Date.now() + kBoundMs; !(await holds());) {
    assert.ok(Date.now() < end, `not within ${kBoundMs / 1000} s: ${typeof what === "function" ? what() : what}`);
    await new Promise((done) => setTimeout(done, 50));
  }
}

async function take(page, name) {
  if (!pictures) return;
  for (const colorScheme of ["light", "dark"]) {
    for (const [place, size] of Object.entries({desk: kDesk, phone: kPhone})) {
      await page.emulateMedia({colorScheme});
      await page.setViewportSize(size);
      await page.screenshot({path: join(pictures, `playground-${name}-${place}-${colorScheme}.png`), fullPage: true});
    }
  }
  await page.emulateMedia({colorScheme: null});
  await page.setViewportSize(kDesk);
}

// The page itself comes from the broker: browsers let only pages of this machine ask for others of it.
async function showFiles(route) {
  const name = new URL(route.request().url()).pathname.slice("/ui/".length);
  const contentType = {css: "text/css", js: "text/javascript"}[name.split(".").at(-1)];
  if (contentType) await route.fulfill({path: join(files, name), contentType});
  else await route.continue();
}
