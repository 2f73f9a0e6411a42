// The manual as a site, in build/site/html. The build fails at a dead link, anchor or image.

import {rmSync} from "node:fs";
import {join} from "node:path";
import {defineConfig} from "@rspress/core";
import {contents, writePages} from "./pages.js";

const kBuild = join(import.meta.dirname, "../build/site");
const sections = contents();

/** llms.txt has the table of contents, and links to each page's Markdown. */
function llmsTxt({title, description}) {
  const line = ({text, link, about}) => `- [${text}](${link.replace(/\/$/, "/index")}.md)${about ? `: ${about}` : ""}\n`;
  const lines = (items) => items.flatMap((item) => [item, ...(item.items ?? [])]).map(line).join("");
  return [`# ${title}\n\n> ${description}\n`, ...sections.map(({text, items}) => `## ${text}\n\n${lines(items)}`)].join("\n");
}

rmSync(kBuild, {recursive: true, force: true});
await writePages(join(kBuild, "pages"));

export default defineConfig({
  title: "weir",
  description: "A durable event streaming broker for curl, browsers and Kafka clients",
  root: join(kBuild, "pages"),
  outDir: join(kBuild, "html"),
  globalStyles: join(import.meta.dirname, "style.css"),
  // Any server of static files can serve pages that end in .html.
  route: {cleanUrls: false},
  markdown: {shiki: {fallbackLanguage: "text"}},
  llms: {llmsTxt},
  // The site has no public address, which a sitemap and links to other services would need.
  sitemap: false,
  themeConfig: {
    nav: [{text: "Contents", link: "/docs/", activeMatch: "^/docs/(index.html)?$"}, {text: "Glossary", link: "/docs/glossary"}],
    sidebar: {"/": sections},
    llmsUI: {viewOptions: false},
  },
  builderConfig: {
    output: {cleanDistPath: false},
    // The pages lie outside this directory, and import the generator's runtime.
    tools: {rspack: {resolve: {modules: ["node_modules", join(import.meta.dirname, "node_modules")]}}},
  },
});
