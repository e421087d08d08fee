import { join } from "node:path";
import { expect, test } from "vitest";
import { FROM_SOURCES } from "../../support/from-sources.ts";
import { run } from "../../support/shell.ts";

// Version 0.9.0 has computed these digests. A change that alters one would split a cluster during its rolling upgrade.
// After an edit in this folder, copy the folder into a built checkout of that version, and run run-main.ts there.
test.each([
  [
    "market",
    {
      isInRealm: true,
      succeeded: 1249,
      failed: 479,
      unfit: 5,
      states: "b7c921cae39aecf0",
      results: "620af56b398512ee",
      work: "320c6b8d5b6531c1",
    },
  ],
  [
    "poll",
    {
      isInRealm: true,
      succeeded: 744,
      failed: 371,
      unfit: 0,
      states: "e7f7f52ec73b3864",
      results: "1df6e43403667ce4",
      work: "2803f74d3c7056d0",
    },
  ],
  [
    "market-outside",
    {
      isInRealm: false,
      succeeded: 1255,
      failed: 473,
      unfit: 5,
      states: "f6ca1830e2b83995",
      results: "474deb19ff78c316",
      work: "8453ffd84f0f26bb",
    },
  ],
  [
    "poll-outside",
    {
      isInRealm: false,
      succeeded: 748,
      failed: 367,
      unfit: 0,
      states: "6faf9156e02b6485",
      results: "5818228284d0af9d",
      work: "e138dd7a342dd551",
    },
  ],
])("at level 9, %s has the states, results and counted work of 0.9.0", async (name, recorded) => {
  const program = join(import.meta.dirname, `${name}.mjs`);
  const printed = await run(import.meta.dirname, process.execPath, ...FROM_SOURCES, "run-main.ts", program);
  expect(JSON.parse(printed)).toEqual(recorded);
});
