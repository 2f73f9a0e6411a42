// Checks Kubernetes manifests: node manifests.mjs FILE... Prints what is wrong with each, and one line for each that is fine.
import { readFileSync, writeFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";

let literals = "";
for (const file of process.argv.slice(2)) {
  for (const document of parseAllDocuments(readFileSync(file, "utf8"))) {
    if (document.errors.length > 0) throw document.errors[0];
    const manifest = document.toJS();
    const model = `kubernetes-models/${manifest.apiVersion}/${manifest.kind}`;
    new ((await import(model))[manifest.kind])(manifest).validate();
    console.log(`${manifest.kind} ${manifest.metadata.name}`);
    const name = `I${manifest.kind}`;
    literals += `{ const manifest: import("${model}").${name} = ${JSON.stringify(manifest)}; void manifest; }\n`;
  }
}
// For tsc, which also knows fields that do not exist.
writeFileSync("manifests.ts", `export {};\n${literals}`);
