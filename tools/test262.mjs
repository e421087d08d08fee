// Checks that the rewriting of a service's code keeps its meaning: a language test of test262 that fails when
// rewritten must also fail as it is written, unless differences.json says why not. Needs a build.
//   node --no-warnings --experimental-vm-modules tools/test262.mjs [PATTERN]
import { readFileSync } from "node:fs";
import { failureOf, rewritten, unchanged } from "./test262/run-case.mjs";
import { casesOf } from "./test262/suite.mjs";

/** A broken harness would fail both runs of every test. */
const PASSED_MIN = 35_000;

const [pattern = ""] = process.argv.slice(2);
const known = JSON.parse(readFileSync(new URL("test262/differences.json", import.meta.url), "utf8"));
const counts = { passed: 0, failed: 0, known: 0, uncompared: 0 };
const met = new Set();

function fail(line) {
  counts.failed += 1;
  console.log(`FAILED ${line}`);
}

// Tests leave rejected promises on purpose.
process.on("unhandledRejection", () => undefined).on("rejectionHandled", () => undefined);

for (const test of casesOf(new RegExp(pattern))) {
  const failure = await failureOf(test, rewritten);
  if (failure && (await failureOf(test, unchanged))) {
    counts.uncompared += 1;
    continue;
  }
  const listed = failure && known.flatMap(({ tests }) => tests).find((each) => test.name.match(each));
  if (listed) met.add(listed);
  if (failure && !listed) fail(`${test.name} as ${test.modules[0].path.slice(-3)}: ${failure}`);
  else counts[listed ? "known" : "passed"] += 1;
}
if (counts.passed < (pattern ? 1 : PASSED_MIN)) fail("too few tests have passed");
for (const each of pattern ? [] : known.flatMap(({ tests }) => tests))
  if (!met.has(each)) fail(`no test differs that matches ${each}: remove it from differences.json`);

console.log(`${counts.known} runs differ as listed, and ${counts.uncompared} fail also without rewriting`);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 ? 0 : 1;
