// The one way for a test in JavaScript to be skipped (tests/README.md#skipped-tests). tests/run.py reports each skip.
// Each function returns the options of a test.

import assert from "node:assert/strict";
import {spawnSync} from "node:child_process";
import {appendFileSync} from "node:fs";

/** For what a machine may lack by nature: root, a feature of the kernel. */
export function unless(holds, why) {
  if (holds) return {};
  if (process.env.WEIR_SKIPS) appendFileSync(process.env.WEIR_SKIPS, `${why}\n`);
  return {skip: why};
}

/** For a program that .ci/packages.txt installs. */
export function needs(command) {
  const isThere = spawnSync("sh", ["-c", 'command -v "$0"', command]).status === 0;
  const isCi = !["", "0", "false"].includes(process.env.CI ?? "");
  assert.ok(isThere || !isCi, `${command} is not installed; that is an error because CI is set (see .ci/packages.txt)`);
  return unless(isThere, `${command} is not installed`);
}
