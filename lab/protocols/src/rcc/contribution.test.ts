import { Verdict } from "@destiny/core/agreement/agreement";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, noop } from "@destiny/core/wire/peers/batch";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { digest, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { encodeFiller, fillerOf, judgeContribution } from "./contribution.ts";

const N = 4;
const HOME_VIEW = N;
const FOREIGN_VIEW = N + 1;

function move(valid: boolean | null): AssignRequest {
  const fields = { client: digest("7"), coordinator: 2, nonce: 3, signature: new Uint8Array(64).fill(9) };
  return Object.assign(new AssignRequest(fields), { valid });
}

function judge(value: Value, view = HOME_VIEW): Verdict {
  return judgeContribution({ view, value }, N, hash);
}

/** The same bytes, as they come from elsewhere. */
function received(value: Value): Value {
  return Value.of(value.bytes.slice(), hash);
}

test("rcc.md 2: a filler is read as it was written, in these bytes", () => {
  const value = encodeFiller(300, [move(true)], hash);
  expect(Buffer.from(value.bytes.subarray(0, 12)).toString("hex")).toBe("ffffffff2c01000001000000");
  expect(value.bytes).toHaveLength(12 + 104);
  const { rounds, moves } = fillerOf(received(value)) ?? {};
  expect(rounds).toBe(300);
  expect(moves).toEqual([move(null)]);
});

test("rcc.md 2: batches and the no-op are no fillers", () => {
  expect(fillerOf(noop(hash))).toBeNull();
  expect(fillerOf(Value.of(Uint8Array.of(0, 0, 0, 0), hash))).toBeNull();
  expect(judge(noop(hash), FOREIGN_VIEW)).toBe(Verdict.Accept);
});

test("rcc.md 2: a substitute proposes no commands", () => {
  const fields = { client: digest("7"), timestamp: 1, operations: [Uint8Array.of(0)] };
  const request = Request.create(fields, hash, () => new Uint8Array(64));
  request.valid = true;
  const value = encodeBatch([request], hash);
  expect([judge(value), judge(value, FOREIGN_VIEW)]).toEqual([Verdict.Accept, Verdict.Fault]);
});

test("rcc.md 2: backups refuse a filler of no rounds or too many, and one with a bad signature", () => {
  const bytes = encodeFiller(1024, [], hash).bytes;
  const withRounds = (rounds: number): Value => {
    const changed = bytes.slice();
    new DataView(changed.buffer).setUint32(4, rounds, true);
    return Value.of(changed, hash);
  };
  expect([1, 1024].map((rounds) => judge(withRounds(rounds)))).toEqual([Verdict.Accept, Verdict.Accept]);
  for (const rounds of [0, 1025, 0xffff_ffff]) {
    expect(judge(withRounds(rounds))).toBe(Verdict.Fault);
    expect(fillerOf(withRounds(rounds))?.rounds).toBe(1);
  }
  expect(judge(encodeFiller(1, [move(true)], hash))).toBe(Verdict.Accept);
  expect(judge(encodeFiller(1, [move(false)], hash))).toBe(Verdict.Fault);
});
