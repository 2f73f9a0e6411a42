// Turns the repository's Markdown, which is written for a forge, into the generator's input. It starts at README.md and
// follows the links, so the site has all that the manual refers to: a source file or a directory becomes a page too.

import {copyFileSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync} from "node:fs";
import {basename, dirname, extname, join, relative} from "node:path";
import mermaid from "mermaid";

const kRoot = join(import.meta.dirname, "..");
const kContents = "docs/README.md";
const kImages = new Set([".png", ".svg"]);
const kIgnored = new Set(["node_modules", "__pycache__"]);
// Code comes first, so that what looks like a link in it stays as it is.
const kCodeOrLink = /^ *(```+)[^]*?^ *\1$|`[^`\n]*`|\]\(([^)\s#:]+)(#[^)\s]*)?\)/gm;
const kFence = "`".repeat(5);
const kDiagram = /^```mermaid\n([^]*?)^```$/gm;

/** @param {string} path */
function read(path) {
  return readFileSync(join(kRoot, path), "utf8");
}

/**
 * Where a file of the repository lies among the site's pages.
 * @param {string} path
 */
function placeOf(path) {
  if (kImages.has(extname(path))) return path;
  if (extname(path) === ".md") return path.replace(/\bREADME\.md$/, "index.md");
  return `source/${path.replaceAll(".", "-")}.md`;
}

/**
 * The Markdown for a file or a directory. Only the manual's examples are highlighted, which is slow, and only their
 * directories link to their files, or the site would have all the code.
 * @param {string} path
 */
function markdownOf(path) {
  if (extname(path) === ".md") return read(path);
  const head = `---\nsearch: false\n---\n\n# \`${path}\`\n\n`;
  const isExample = path.startsWith("docs/");
  if (!statSync(join(kRoot, path)).isDirectory()) {
    return `${head}${kFence}${(isExample && extname(path).slice(1)) || "text"}\n${read(path)}${kFence}\n`;
  }
  const names = readdirSync(join(kRoot, path)).filter((name) => !kIgnored.has(name));
  const item = (name) => (isExample ? `[${name}](${basename(path)}/${name})` : `\`${name}\``);
  return head + names.map((name) => `- ${item(name)}\n`).join("");
}

/**
 * Draws each diagram into a file beside its page, so that a reader needs no script and a wrong diagram fails the build.
 * @param {string} markdown
 * @param {string} page
 */
async function drawDiagrams(markdown, page) {
  for (const [number, [block, text]] of [...markdown.matchAll(kDiagram)].entries()) {
    const name = `${basename(page, ".md")}-${number + 1}.svg`;
    const {svg, width, height} = await mermaid.render(`diagram-${number + 1}`, text);
    writeFileSync(join(dirname(page), name), svg.replace('width="100%"', `width="${width}" height="${height}"`));
    markdown = markdown.replace(block, `![Diagram](./${name})`);
  }
  return markdown;
}

/** @param {string} directory */
export async function writePages(directory) {
  const paths = new Set(["README.md"]);
  for (const path of paths) {
    const page = join(directory, placeOf(path));
    mkdirSync(dirname(page), {recursive: true});
    if (kImages.has(extname(path))) {
      copyFileSync(join(kRoot, path), page);
      continue;
    }
    const markdown = markdownOf(path).replace(kCodeOrLink, (text, _, link, anchor = "") => {
      if (!link) return text;
      const target = relative(kRoot, join(kRoot, dirname(path), link));
      paths.add(target);
      return `](./${relative(dirname(placeOf(path)), placeOf(target))}${extname(target) === ".md" ? anchor : ""})`;
    });
    writeFileSync(page, await drawDiagrams(markdown, page));
  }
}

/**
 * The sections of the manual's table of contents. Each item of a list is a page, and an indented one is its child.
 * @typedef {{text: string, link: string, about?: string, items?: Entry[], collapsed?: boolean}} Entry
 * @returns {{text: string, items: Entry[]}[]}
 */
export function contents() {
  return read(kContents).split(/^## /m).slice(1).map((section) => {
    const items = [];
    for (const [, indent, text, link, about] of section.matchAll(/^( *)- \[(.+?)\]\((.+?)\)(?:: (.*))?/gm)) {
      const route = `/${placeOf(join(dirname(kContents), link))}`.replace(/(?<=\/)index\.md$|\.md$/, "");
      const entry = {text, link: route, about: about?.replace(/\[(.+?)\]\(.+?\)/g, "$1")};
      if (!indent) items.push(entry);
      else Object.assign(items.at(-1), {collapsed: true, items: [...(items.at(-1).items ?? []), entry]});
    }
    return {text: section.split("\n")[0], items};
  });
}
