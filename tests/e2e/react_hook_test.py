#!/usr/bin/env python3
"""The React hooks of the JavaScript client's README, with npm's React and a real broker."""

import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import npm  # noqa: E402  (the path comes first)
import skips  # noqa: E402
from cluster import TIME_FACTOR, Cluster  # noqa: E402

CLIENT = Path(__file__).resolve().parents[2] / "clients/js"
# It prints what the component shows after each step, and ends only if the hooks have closed their tables.
PROGRAM = """import {createElement} from "react";
import renderer from "react-test-renderer";
import {useTable, useWeirState} from "./hooks.mjs";

const {connect} = await import(process.argv[2]);
const weir = connect({servers: process.argv[3], deadline: 60_000});
let onRender = () => {};

function Prices({topic}) {
  const {rows, error} = useTable(weir, topic);
  const text = [useWeirState(weir), ...rows.map(({key, data}) => `${key}=${data}`), error?.code ?? ""].join(" ").trim();
  onRender(text);
  return text;
}

async function shows(wanted, step) {
  const shown = new Promise((resolve) => onRender = (text) => text === wanted && resolve(text));
  await step();
  console.log(JSON.stringify(await shown));
}

let page;
await weir.publish("tea", 2, {key: "cup"});
await shows("live cup=2", () => page = renderer.create(createElement(Prices, {topic: "tea"})));
await shows("live cup=2 pot=5", () => weir.publish("tea", 5, {key: "pot"}));
await shows("idle bad-request", () => page.update(createElement(Prices, {topic: "no topic"})));
await shows("live", () => page.update(createElement(Prices, {topic: "cake"})));
page.unmount();
"""


class ReactHooks(unittest.TestCase):
    def test_a_component_follows_a_table_and_the_state_until_it_is_unmounted(self):
        node = skips.node()
        with Cluster(1) as cluster:
            (cluster.folder / "package.json").write_text("{}")
            npm.install(cluster.folder, "react@19", "react-test-renderer@19")
            (hooks,) = re.findall(r"```jsx\n(.*?)```", (CLIENT / "README.md").read_text(), re.S)
            (cluster.folder / "hooks.mjs").write_text(hooks)
            (cluster.folder / "program.mjs").write_text(PROGRAM)
            line = [node, "program.mjs", (CLIENT / "weir.js").as_uri(), cluster["n1"].http_address]
            said = subprocess.check_output(line, cwd=cluster.folder, text=True, timeout=60 * TIME_FACTOR)
        shown = [json.loads(line) for line in said.splitlines()]
        self.assertEqual(shown, ["live cup=2", "live cup=2 pot=5", "idle bad-request", "live"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
