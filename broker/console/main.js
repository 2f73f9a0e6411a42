// The page around the views: which one is shown, how the cluster is, and the login.
import {address} from "./address.js";
import {html, put, say} from "./draw.js";
import {clock, count, duration, rate, things} from "./text.js";
import {Weir, consoleOf, isDrained} from "./weir.js";

/**
 * A module in views/. Unless it `followsAddress` by itself, it starts again when the reader changes the address.
 * @typedef {{title: string, followsAddress?: boolean, start: (root: HTMLElement, weir: Weir) => () => void}} View
 */

/** @typedef {import("./rights.js").Rights} Rights */

let hasPlayground = false;
/** The view for an address that names none; null until it is known whether this is `weir dev`. */
let home = /** @type {string | null} */ (null);
/** @type {{name: string, title: string, isFor: (rights: Rights) => boolean}[]} */
const kViews = [
  {name: "topics", title: "Topics", isFor: (rights) => rights.sees("**")},
  {
    name: "groups",
    title: "Groups",
    isFor: (rights) => rights.patterns("group").length > 0 || rights.patterns("txn").length > 0,
  },
  {name: "cluster", title: "Cluster", isFor: () => true},
  {name: "live", title: "Raft", isFor: (rights) => rights.isAdmin},
  {name: "timeline", title: "Timeline", isFor: (rights) => rights.isAdmin},
  {name: "clients", title: "Clients", isFor: (rights) => rights.isAdmin},
  {name: "tokens", title: "Tokens", isFor: (rights) => rights.isAdmin},
  {name: "playground", title: "Playground", isFor: (rights) => rights.isAdmin && hasPlayground},
];

const weir = new Weir();
const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const nav = /** @type {HTMLElement} */ (document.querySelector("nav"));

let shown = "";
let stop = () => {};
let followsAddress = false;

/** @type {Rights | null} */
let shownFor = null;

/** The views that the token can use. */
const offered = () => kViews.filter((view) => weir.rights && view.isFor(weir.rights));

function showLinks() {
  put(nav, ...offered().map(({name, title}) => html("a", {href: "#" + name}, title)));
}

async function show() {
  const wanted = address().view || home;
  const views = wanted === null ? [] : offered();
  const name =
    weir.access === "login" ? "login" : ((views.find((view) => view.name === wanted) ?? views[0])?.name ?? "");
  for (const link of nav.children) {
    if (link.getAttribute("href") !== "#" + name) link.removeAttribute("aria-current");
    else link.setAttribute("aria-current", "page");
  }
  if (name === shown) return;
  shown = name;
  stop();
  [stop, followsAddress, weir.isStale] = [() => {}, false, false];
  document.querySelector("dialog")?.close();
  // Each view gets a new root, so one that is still loading cannot write into the next.
  const root = html("div", {class: "view " + name});
  put(element("main"), root);
  if (name === "") return;
  try {
    /** @type {View} */
    const view = await import(`./views/${name}.js`);
    if (!root.isConnected) return;
    document.title = `${view.title} · weir`;
    followsAddress = Boolean(view.followsAddress);
    stop = view.start(root, weir);
  } catch (error) {
    // A module that could not be loaded is not asked for again by the same page.
    put(
      root,
      html(
        "p",
        {class: "bad"},
        "This view could not be loaded. ",
        html("a", {href: location.pathname + location.hash, onclick: () => location.reload()}, "Try again"),
      ),
    );
  }
}

function showState() {
  const {cluster, raft, access} = weir;
  element("login").hidden = !weir.isLoggedIn;
  const stale = `Stale: ${cluster?.node ?? "this node"} may lack recent changes. What is shown is its own data.`;
  say(element("stale"), weir.isStale ? stale : "");
  if (weir.rights?.name) {
    const {name, expires} = weir.rights;
    say(element("rights"), `${name}: ${weir.rights}` + (expires ? `, until ${clock(expires, "s")}` : ""));
    element("rights").title = element("rights").textContent ?? "";
  }
  if (access === "login") return put(element("state"), "no token yet");
  if (access === "unreachable")
    return put(
      element("state"),
      mark("bad"),
      `${cluster?.node ?? "the broker"}: ${weir.why}`,
      ...otherConsoles(cluster),
    );
  if (!cluster) return;
  const away = [...raft.nodes.values()].filter((node) => node.away !== null).length;
  const size = cluster.members.length;
  const own = cluster.members.find((/** @type {any} */ member) => member.node === cluster.node);
  // A node that is cut off does not know who leads the others.
  const {name, term} = raft.leader ?? {name: cluster.leader, term: cluster.term};
  const leads = name === null ? `no leader in term ${count(term)}` : `${name} leads term ${count(term)}`;
  const isLost = name !== null && raft.nodes.get(cluster.node)?.leader !== name;
  const drained = cluster.members.filter((/** @type {any} */ member) => isDrained(member, cluster));
  const unhealthy = cluster.members.filter(
    (/** @type {any} */ member) =>
      member.healthy === false && raft.nodes.get(member.node)?.away === null && !drained.includes(member),
  );
  const troubles = troublesOf(cluster);
  const parts = [
    `${size - away} of ${things(size, "node")}`,
    leads,
    ...(isLost ? [`${cluster.node} does not hear it`] : []),
    ...unhealthy.map((/** @type {any} */ member) => `${member.node} is not healthy`),
    ...drained.map((/** @type {any} */ member) => `${member.node} is out of service`),
    ...troubles,
    things(cluster.position, "event") + " published",
    rate(weir.rate),
  ];
  if (own?.fsync_p99_us) parts.push(`flush p99 ${duration(own.fsync_p99_us)}`);
  const isWell = away === 0 && !isLost && unhealthy.length + drained.length === 0 && troubles.length === 0;
  const tone = name === null || cluster.writes_refused ? "bad" : isWell ? "good" : "warn";
  put(element("state"), mark(tone), parts.join(" · "));
  say(element("news"), leads);
}

/**
 * What this node reports of itself although all members are up, in its own words.
 * @param {any} cluster
 * @returns {string[]}
 */
function troublesOf(cluster) {
  const {node, writes_refused, disk, throttled_by, bucket} = cluster;
  const {cluster_warnings = [], setting_warnings = [], durability_warnings = []} = cluster;
  return [
    writes_refused && `writes are refused: ${writes_refused}`,
    disk && `${node}: ${disk}`,
    throttled_by && `publishers wait for packing on ${throttled_by}`,
    // It qualifies what every view says of disks.
    durability_warnings.length > 0 && `“on disk” is not durable here: ${durability_warnings.join("; ")}`,
    ...cluster_warnings,
    ...setting_warnings,
    (bucket?.down || bucket?.trouble) && "the bucket fails",
  ].filter(Boolean);
}

/** @param {string} kind */
const mark = (kind) => html("span", {class: "mark " + kind, "aria-hidden": "true"}, kind === "good" ? "●" : "▲");

/**
 * The page may not ask other nodes, but people can go there.
 * @param {any} cluster
 */
function otherConsoles(cluster) {
  const others = (cluster?.members ?? []).filter(
    (/** @type {any} */ member) => member.node !== cluster.node && consoleOf(member, cluster),
  );
  if (others.length === 0) return [];
  const links = others.flatMap((/** @type {any} */ member) => [
    " ",
    html("a", {href: consoleOf(member, cluster) + location.hash}, member.node),
  ]);
  return ["; go on at", ...links];
}

/** `weir dev` opens on Raft, and may have a playground. */
async function lookForDev() {
  const found = weir.rights?.isAdmin ? await weir.get("/ui/playground.json").catch(() => ({})) : {};
  hasPlayground = Boolean(found.address);
  home = hasPlayground || found.dev ? "live" : "topics";
  if (hasPlayground) showLinks();
  show();
}

addEventListener("hashchange", () => {
  if (!followsAddress) shown = "";
  show();
});
element("skip").addEventListener("click", (event) => {
  // The address names the view.
  event.preventDefault();
  element("main").focus();
});
element("login").append(html("button", {id: "logout", class: "plain small", onclick: () => weir.logOut()}, "Log out"));
weir.listen(() => {
  showState();
  if (weir.rights !== shownFor) {
    shownFor = weir.rights;
    showLinks();
    if (weir.rights) lookForDev();
  } else if ((weir.access === "login") === (shown === "login")) return;
  show();
});
weir.begin();
