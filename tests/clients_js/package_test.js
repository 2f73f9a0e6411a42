// The client as users get it: from a package or a clone, with its README carried out and its types read.

import assert from "node:assert/strict";
import {execFile} from "node:child_process";
import {readFileSync} from "node:fs";
import {cp, readFile, writeFile} from "node:fs/promises";
import {join} from "node:path";
import {test} from "node:test";
import {fileURLToPath} from "node:url";
import {promisify} from "node:util";

import {kBoundMs, startCluster, temporaryFolder} from "./cluster.js";
import {needs} from "./skips.js";

const kPackage = fileURLToPath(new URL("../../clients/js", import.meta.url));
const kReadme = readFileSync(join(kPackage, "README.md"), "utf8");
const kQuiet = ["--offline", "--no-audit", "--no-fund", "--no-update-notifier"];
const run = promisify(execFile);

/** A new project, and npm in it. */
async function startProject() {
  const folder = temporaryFolder();
  await writeFile(join(folder, "package.json"), '{"type": "module"}');
  const options = {cwd: folder, env: {...process.env, npm_config_cache: join(folder, "cache")}};
  return {folder, npm: (...words) => run("npm", [...words, ...kQuiet], options)};
}

/** Installs what `npm pack` makes; returns the names of its files, too. */
async function installPackage() {
  const {folder, npm} = await startProject();
  const [{filename, files}] = JSON.parse((await npm("pack", "--json", kPackage)).stdout);
  await npm("install", `./${filename}`);
  return {folder, files: files.map(({path}) => path)};
}

/** Clones a repository with the client beside a new project, and installs it in the README's first or second way. */
async function installClone({hasBranch = false} = {}) {
  const {folder, npm} = await startProject();
  const repository = temporaryFolder();
  await cp(kPackage, join(repository, "clients/js"), {recursive: true});
  const author = ["-c", "user.name=weir", "-c", "user.email=weir@localhost"];
  for (const line of [["init", "--quiet"], ["add", "."], [...author, "commit", "--quiet", "--message", "client"]]) {
    await run("git", line, {cwd: repository});
  }
  await run("git", ["clone", "--quiet", `file://${repository}`, join(folder, "weir")]);
  const [place, url] = Array.from(kReadme.matchAll(/^npm install (\S+)/gm), ([, source]) => source);
  if (hasBranch) {
    const [line] = /^git -C weir subtree .+/m.exec(kReadme);
    await run("git", line.split(" ").slice(1), {cwd: folder});
    await npm(.../^npm (config set .+?) +#/m.exec(kReadme)[1].split(" "));
  }
  await npm("install", hasBranch ? url.replace("https://HOST/weir.git", `file://${folder}/weir`) : place);
  return {folder};
}

/** The JavaScript of the README, and what each piece prints. */
function examples() {
  const found = [];
  for (const [, language, text] of kReadme.matchAll(/```(\w+)\n(.*?)```/gs)) {
    if (language === "js") found.push({code: text, prints: ""});
    if (language === "text") found.at(-1).prints = text;
  }
  return found;
}

/** Runs the README's examples in the project `folder`, in which the client is installed. */
async function checkExamples(t, folder) {
  const {servers} = await startCluster(t, {nodes: 2});
  const [{code: opening}, ...others] = examples();
  assert.ok(others.length > 8);
  let runAll = "";
  for (const [number, {code}] of others.entries()) {
    const script = (opening + code).replace("localhost:7400", servers[0]).replace("localhost:7402", servers[1]);
    await writeFile(join(folder, `${number}.js`), script);
    runAll += `await import("./${number}.js");\nconsole.log("---");\n`;
  }
  await writeFile(join(folder, "all.js"), runAll);
  const {stdout} = await run("node", ["all.js"], {cwd: folder, timeout: kBoundMs});
  assert.deepEqual(stdout.split("---\n"), [...others.map(({prints}) => prints), ""]);
}

test("a clone does what the README shows", async (t) => {
  const {folder} = await installClone();
  await checkExamples(t, folder);
});

test("a git URL installs what the README shows", async (t) => {
  const {folder} = await installClone({hasBranch: true});
  const {dependencies} = JSON.parse(await readFile(join(folder, "package.json"), "utf8"));
  assert.match(dependencies["weir-client"], /^git\+file:/);
  assert.match(await readFile(join(folder, ".npmrc"), "utf8"), /^allow-git=root$/m);
  await checkExamples(t, folder);
});

test("the package", async (t) => {
  const {folder, files} = await installPackage();

  await t.test("holds what it needs and nothing else", () => {
    const isModule = (name) => /^\w+\.js$/.test(name);
    assert.ok(files.includes("weir.js"));
    const others = files.filter((name) => !isModule(name)).sort();
    assert.deepEqual(others, ["LICENSE", "README.md", "package.json", "weir.d.ts"]);
  });

  await t.test("does what its README shows", (t) => checkExamples(t, folder));

  await t.test("has types that hold", needs("tsc"), async () => {
    await run("tsc", ["--project", kPackage]).catch(({stdout}) => assert.fail(stdout));
    const program = await readFile(new URL("program.ts", import.meta.url), "utf8");
    await writeFile(join(folder, "program.ts"), program);
    const line = ["--noEmit", "--strict", "--target", "es2022", "--module", "node16"];
    await run("tsc", [...line, "program.ts"], {cwd: folder}).catch(({stdout}) => assert.fail(stdout));
  });
});
