import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { accepts } from "./parser.ts";
import { PACKAGES } from "./samples.ts";
import { TARGETS } from "./targets.ts";

/** The decoders that no target imports. */
const UNFUZZED = [
  // These read entries that the replica has written itself, from pages whose digests it has verified.
  "core/key-value/index-entry: decodeIndexEntry",
  "core/key-value/pending-deletion: decodeDeletion",
  "core/replica/execution/time/time-record: decodeTime",
  "core/replica/state/failures/failure: decodeKeptFailure",
  "core/service/interface/failures: decodeFailure",
  "core/service/collections/level-9/text-entry: decodeEntry",
  "core/service/plain-state/state-json: decodeStateJson",
  // A target reaches these through their callers, or has the decoder that they call.
  "core/replica/state/events/event-questions: decodeAll",
  "core/replica/checkpoints/transfer/tree-collecting: decodeCertified",
  "core/wire/range-views: decodeRange",
  "signer/journal/journal-record: decodeRecord",
  "signer/journal/record-content: decodeContent",
  "operator/history/audit-pages: decodeStoredRecord",
];

test("a target has each decoder that the product exports", () => {
  const targets = globSync(join(import.meta.dirname, "targets/*.ts")).map((path) =>
    readFileSync(path, "utf8"),
  );
  const missing: string[] = [];
  for (const path of globSync("*/src/**/*.ts", {
    cwd: PACKAGES,
    exclude: ["**/*.test.ts"],
  })) {
    const module = path.replace("/src", "").replace(/\.ts$/, "");
    const source = readFileSync(join(PACKAGES, path), "latin1");
    for (const [name] of source.matchAll(/(?<=^export function\*? )decode[A-Z]\w*/gm))
      if (!targets.some((text) => text.includes(`/${module}"`) && new RegExp(`\\b${name}\\b`).test(text)))
        missing.push(`${module}: ${name}`);
  }
  expect(missing.sort()).toEqual(UNFUZZED.toSorted());
});

describe.each(TARGETS)("$name", ({ name, load }) => {
  test("each parser has samples, and accepts them", async () => {
    const refused: string[] = [];
    for (const [key, parser] of Object.entries((await load()).PARSERS)) {
      if (parser.samples.length === 0) refused.push(`${key}: no samples`);
      for (const [index, sample] of parser.samples.entries()) {
        const strict = { ...parser, errors: [] };
        const outcome = await Promise.try(accepts, strict, sample).catch((error) => error.cause ?? error);
        if (outcome !== true) refused.push(`${key}, sample ${index}: ${outcome}`);
      }
    }
    expect(refused).toEqual([]);
  });

  // Every parser gets the input, because the number in its first byte changes when a parser is added.
  test.each(globSync(join(import.meta.dirname, "../failed", name, "*")))("%s passes", async (path) => {
    for (const parser of Object.values((await load()).PARSERS))
      await accepts(parser, readFileSync(path).subarray(1));
  });
});
