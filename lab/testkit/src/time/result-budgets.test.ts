import { ownRequestRefusal } from "@destiny/core/key-value/refusal";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { PagedMap } from "@destiny/core/service/storage/paged-map";
import { SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import type { ResultBudget } from "@destiny/core/wire/clients/result-budget";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { keyOf, Stage } from "./stage.ts";

const FIRST = { bytes: 1_024, follows: false };
const FOLLOWS = { bytes: 1_024, follows: true };
const { Returned } = OutcomeCode;

function calls(timestamp: number, budget: ResultBudget | undefined, ...texts: string[]): Request {
  const operations = texts.map((text) => encodeOperation(OperationKind.Command, Buffer.from(text)));
  const fields = { client: keyOf("a") + "s".repeat(SESSION_BYTES), timestamp, budget, operations };
  return Object.assign(
    Request.create(fields, digestOf, () => new Uint8Array(64)),
    { valid: true },
  );
}

/** `run` executes an entry, and returns "ok" or the code for each operation of each reply. */
function open(after?: Stage) {
  const ran: string[] = [];
  const apply: Service["apply"] = (operation, invocation) => {
    const text = Buffer.from(operation).toString();
    if (text === "alone") throw ownRequestRefusal();
    if (text === "costly" && invocation?.work) invocation.work.units += 50_000;
    ran.push(text);
    return new Uint8Array(text === "large" ? 600 : 1);
  };
  const service = { state: new PagedMap(), apply, query: apply };
  const stage = new Stage({}, { service, ...(after && { after }) });
  const run = (...requests: Request[]) =>
    stage
      .execute(...requests)
      .map((results) => results.map(decodeOutcome).map((each) => (each.ok ? "ok" : each.code)));
  return { stage, ran, run };
}

test.each([FIRST, FOLLOWS, { bytes: 1_048_576, follows: true }, undefined])(
  "the budget %o survives encoding",
  (budget) => {
    const { bytes, client } = calls(1, budget, "a", "b");
    const read = Request.read(new Reader(new Writer(256).bytes(bytes).finish()), digestOf);
    expect(read).toMatchObject({ budget, client, count: 2 });
  },
);

test("after a budget is reached, nothing that follows runs until the client begins anew", () => {
  const { run, ran } = open();
  const replies = run(
    calls(1, FIRST, "large", "large", "a"),
    calls(2, undefined, "other lane"),
    calls(3, FOLLOWS, "b"),
    calls(4, FIRST, "a"),
    calls(5, FOLLOWS, "b"),
  );
  expect(replies).toEqual([["ok", "ok", Returned], ["ok"], [Returned], ["ok"], ["ok"]]);
  expect(ran).toEqual(["large", "large", "other lane", "a", "b"]);
});

test.each([
  ["small", "ok"],
  ["large", Returned],
])("after a %s last result and a restart, a request that follows gives %s", (last, expected) => {
  const { stage, run } = open();
  run(calls(1, FIRST, "large", last));
  expect(open(stage).run(calls(2, FOLLOWS, "a"))).toEqual([[expected]]);
});

test("a request that follows is returned if the client has no record, as after an eviction", () => {
  expect(open().run(calls(1, FOLLOWS, "a"))).toEqual([[Returned]]);
});

test("a budget counts the results of earlier turns, and returns the deferred requests that follow", () => {
  const before = open();
  expect(before.run(calls(1, FIRST, "large", "costly", "large", "a"), calls(2, FOLLOWS, "b"))).toEqual([]);
  const { stage, run } = open(before.stage);
  expect(run(...stage.readings(1e12))).toEqual([["ok", "ok", "ok", Returned], [Returned]]);
});

test("no operation overtakes one that needs a request of its own", () => {
  expect(open().run(calls(1, FIRST, "a", "alone", "b"))).toEqual([["ok", Returned, Returned]]);
});
