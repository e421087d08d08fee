import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { encodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { Value } from "@destiny/core/wire/value";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ResultLog } from "../../store/log/result-log.ts";
import { ReplayCheck } from "./replay-check.ts";
import { StateChecksums } from "./state-checksums.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "replay-"));
});
afterEach(() => rmSync(dir, { recursive: true }));

/** What an edit makes the command `add` do with amounts above 10. */
type Edit = "none" | "throws" | "skips";

function isSkipped(edit: Edit, amount: number): boolean {
  if (edit === "throws" && amount > 10) throw new Error("above the limit");
  return edit === "skips" && amount > 10;
}

function plain(edit: Edit): Service {
  const add = (state: { sum: number }, amount: number): void => {
    if (!isSkipped(edit, amount)) state.sum += amount;
  };
  return defineService({ name: "sum", initial: () => ({ sum: 0 }), commands: { add } }).create();
}

function withCollections(edit: Edit): Service {
  return defineService({
    name: "sum",
    collections: { sums: collection<number>() },
    commands: {
      add: ({ sums }, amount: number) => {
        if (!isSkipped(edit, amount)) sums.set("sum", (sums.get("sum") ?? 0) + amount);
      },
    },
  }).create();
}

function resultOf(service: Service, body: Uint8Array): Uint8Array {
  try {
    return encodeOutcome({ ok: true, result: service.apply(body) });
  } catch (error) {
    return encodeOutcome({ ok: false, code: OutcomeCode.ServiceFailed, text: (error as Error).message });
  }
}

interface Life {
  readonly isClean?: boolean;
  readonly isKilled?: boolean;
  readonly accept?: (text: string) => void;
  /** Whose state replaces the replica's own at the end. */
  readonly transferred?: Service;
}

/** One life of a replica, which executes the same three slots each time. */
function run(given: Service, how: Life = {}): void {
  const checksums = new StateChecksums(given);
  const { service } = checksums;
  service.state.moveInto?.(new StateTree(new HotNodes(digestOf, new MemoryNodes())));
  const log = new ResultLog(dir, () => 0);
  const check = new ReplayCheck({ log, checksums, accept: how.accept });
  try {
    for (const [at, amount] of [1, 50, 2].entries()) {
      const body = Buffer.from(JSON.stringify(["add", amount]));
      const operations = [encodeOperation(OperationKind.Command, body)];
      const fields = { client: "k".repeat(32), timestamp: at + 1, operations };
      const request = Request.create(fields, digestOf, () => new Uint8Array(64));
      const delivery = { seq: at + 1, entry: 0, coordinator: 0, value: Value.of(body, digestOf) };
      check.onResults(delivery, [{ request, results: [resultOf(service, body)] }]);
    }
    if (how.isKilled === true) return;
    if (how.transferred !== undefined) service.state.load([how.transferred.state.page(0)]);
    if (how.isClean === true) check.recordState();
  } finally {
    if (how.isKilled !== true) log.close();
  }
}

test("a replay with another result is refused, and names slot, command and the way out", () => {
  run(plain("none"));
  expect(() => run(plain("throws"))).toThrow(
    /slot 2: the command \["add",50\] now fails with "above the limit".*previous code.*--accept-changed-results/,
  );
  expect(() => run(plain("throws"))).toThrow(/slot 2/);
  run(plain("none"));
});

test("the results of a user's service are recorded at once, so a killed process has recorded them all", () => {
  run(plain("none"), { isKilled: true });
  expect(() => run(plain("throws"))).toThrow(/slot 2/);
});

test("accepted results replace the recorded ones", () => {
  run(plain("none"), { isClean: true });
  const told: string[] = [];
  run(plain("throws"), { accept: (text) => told.push(text) });
  expect(told[0]).toMatch(/slot 2/);
  run(plain("throws"));
  expect(() => run(plain("none"))).toThrow(/slot 2/);
});

test("other writes to a collection are refused although the results are the same", () => {
  run(withCollections("none"));
  run(withCollections("none"));
  expect(() => run(withCollections("skips"))).toThrow(/slot 2: other data is written by .*\["add",50\]/);
});

test("another plain state than at the clean stop is refused although the results are the same", () => {
  run(plain("none"), { isClean: true });
  run(plain("none"), { isClean: true });
  expect(() => run(plain("skips"))).toThrow(/slot 3: the state after/);
});

test("a state that was transferred after the last entry is not recorded as the state after that entry", () => {
  run(plain("none"), { isClean: true, transferred: plain("none") });
  run(plain("none"));
});

test("an observed service learns the feature level of its cluster", () => {
  const levels: number[] = [];
  const service = withCollections("none");
  service.state.setFeatureLevel = (level) => void levels.push(level);
  new StateChecksums(service).service.state.setFeatureLevel?.(3);
  expect(levels).toEqual([3]);
});

test("records that are torn or missing leave their slots unchecked, and refuse nothing", () => {
  run(plain("none"));
  const path = join(dir, "results-0.log");
  const whole = readFileSync(path);
  for (const torn of [whole.subarray(0, 50), Buffer.from(whole).fill(0, 50), Buffer.alloc(whole.length)]) {
    for (const name of readdirSync(dir)) rmSync(join(dir, name));
    writeFileSync(path, torn);
    run(plain("throws"));
  }
});

test("records that a saved checkpoint covers are deleted, and later ones stay", () => {
  let saved = 0;
  const log = new ResultLog(dir, () => saved);
  const results = new Array<number>(10_000).fill(7);
  for (let seq = 1; seq <= 100; seq += 1) {
    log.append({ seq, entry: 0, batch: 0, results, writes: null, state: null });
    log.write();
    saved = Math.max(0, seq - 10);
  }
  log.close();
  expect(readdirSync(dir).length).toBeLessThanOrEqual(3);
  const again = new ResultLog(dir, () => saved);
  for (let seq = 91; seq <= 100; seq += 1) expect(again.take({ seq, entry: 0 })?.seq).toBe(seq);
});
