import { hash } from "node:crypto";
import { expect, test } from "vitest";
import type { Digest } from "../../../kernel/ids.ts";
import { Request } from "../../../wire/clients/request.ts";
import { readyFields } from "../../../wire/members/ready.ts";
import {
  digestOfReconfiguration,
  encodeReconfiguration,
  type Reconfiguration,
  reconfigurationOf,
} from "../../../wire/members/reconfiguration.ts";
import type { HistoryObserver } from "../../base/history-observer.ts";
import { historyInEpoch } from "../../epochs/slot-offset.ts";
import { EpochState, type EpochStateOptions, Readiness } from "./epoch-state.ts";
import { Membership } from "./membership.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const keyOf = (name: string): Digest => name.repeat(32);
const SIGNATURE = new Uint8Array(64);
const CHANGE: Reconfiguration = {
  epoch: 3,
  serial: 1,
  description: Uint8Array.of(1),
  required: [keyOf("x"), keyOf("y")],
};

/** Epoch 2, which begins after slot 100. Two of the administrators a, b and c must approve. */
function createState(options: Partial<EpochStateOptions> = {}): EpochState {
  const members = new Membership({ self: 0, hash: digestOf, identities: null, push: () => {} });
  const administrators = { keys: ["a", "b", "c"].map(keyOf), threshold: 2 };
  const epoch = { number: 2, slotsBefore: 100, administrators };
  return new EpochState({ epoch, hostKeys: [keyOf("x")], hash: digestOf, members, ...options });
}

/** Each letter of `approvers` is one approval. The signature of a capital letter is invalid. */
function proposal(
  change: Reconfiguration,
  approvers = "ab",
  digest = digestOfReconfiguration(change, digestOf),
): Request {
  const approvals = [...approvers].map((name) => ({
    key: keyOf(name.toLowerCase()),
    signature: SIGNATURE,
    valid: null,
  }));
  const operations = [encodeReconfiguration({ change, digest, approvals })];
  const request = Request.create({ client: keyOf("o"), timestamp: 1, operations }, digestOf, () => SIGNATURE);
  for (const [index, approval] of reconfigurationOf(request)?.approvals.entries() ?? [])
    approval.valid = /[a-z]/.test(approvers[index] ?? "");
  return request;
}

function ready(host: string, change: Reconfiguration = CHANGE): Request {
  const fields = readyFields(keyOf(host), { ...change, change: digestOfReconfiguration(change, digestOf) });
  return Request.create(fields, digestOf, () => SIGNATURE);
}

function withPending(options: Partial<EpochStateOptions> = {}): EpochState {
  const state = createState(options);
  state.propose(proposal(CHANGE));
  return state;
}

test("a change needs valid approvals of enough different administrators, over its own digest", () => {
  const state = createState();
  expect(state.accepts(proposal(CHANGE, "cAb"))).toBe(true);
  for (const approvers of ["a", "aa", "aB", "az"])
    expect(state.accepts(proposal(CHANGE, approvers))).toBe(false);
  expect(state.accepts(proposal(CHANGE, "ab", keyOf("d")))).toBe(false);
  expect(createState({ epoch: undefined }).accepts(proposal(CHANGE))).toBe(false);
});

test.each<Partial<Reconfiguration>>([
  { epoch: 2 },
  { epoch: 4 },
  { serial: 2 },
  { required: [] },
  { required: [keyOf("x"), keyOf("x")] },
  { description: new Uint8Array(0) },
])("a change with %o is not accepted", (flaw) => {
  expect(createState().accepts(proposal({ ...CHANGE, ...flaw }))).toBe(false);
});

test("a cancelled change cannot be replayed, and its Ready has no effect", () => {
  const state = withPending();
  const cancellation = proposal({ epoch: 3, serial: 2, description: new Uint8Array(0), required: [] });
  expect(state.accepts(cancellation)).toBe(true);
  state.propose(cancellation);
  expect(state.accepts(proposal(CHANGE))).toBe(false);
  for (const host of "xy") state.executeReady(ready(host), 105);
  expect([state.pending, state.hasEnded]).toEqual([null, false]);
});

test("only the Ready of every required member for this very change ends the epoch", () => {
  const state = withPending();
  for (const request of [ready("x"), ready("x"), ready("z"), ready("y", { ...CHANGE, serial: 2 })])
    state.executeReady(request, 105);
  expect(state.pending?.readiness).toEqual([Readiness.Ready, Readiness.Awaited]);
  expect([state.awaits(ready("x")), state.awaits(ready("y"))]).toEqual([false, true]);
  state.onCheckpoint();
  state.executeReady(ready("y"), 107);
  expect([state.finalSlot, state.isCheckpointDue]).toEqual([107, true]);
});

test("a member that is readmitted is no longer ready, and cannot become so", () => {
  const state = withPending();
  state.executeReady(ready("x"), 105);
  state.onReadmitted(keyOf("x"));
  for (const host of "xy") state.executeReady(ready(host), 106);
  expect(state.hasEnded).toBe(false);
});

test("a conversion that fails cancels the change", () => {
  const state = withPending({ convert: () => false });
  for (const host of "xy") state.executeReady(ready(host), 105);
  expect([state.pending, state.hasEnded, state.serial]).toEqual([null, false, 1]);
});

test("the page keeps the readiness and the end, and the next epoch begins without them", () => {
  const state = withPending();
  const copy = createState();
  state.executeReady(ready("x"), 105);
  copy.load([state.page(0)]);
  copy.executeReady(ready("y"), 107);
  state.load([copy.page(0)]);
  expect(state.finalSlot).toBe(107);

  const next = createState();
  next.enter(() => next.load([state.page(0)]));
  expect(next.page(0)).toEqual(createState().page(0));
  expect([next.hasEnded, next.isCheckpointDue]).toEqual([false, true]);
});

test("a Ready without a change is awaited from members, until the epoch's first checkpoint", () => {
  const state = createState();
  state.enter(() => {});
  const opening = (host: string, epoch = 2): Request => ready(host, { ...CHANGE, epoch, serial: 0 });
  expect([opening("x"), opening("z"), opening("x", 1)].map((each) => state.awaits(each))).toEqual([
    true,
    false,
    false,
  ]);
  state.onCheckpoint();
  expect(state.awaits(opening("x"))).toBe(false);
});

test("the history counts slots from the genesis, and learns of no slot after the end", () => {
  const state = withPending();
  const told: string[] = [];
  const observer = {
    onRoot: (seq: number) => void told.push(`root ${seq}`),
    onCheckpoint: (seq: number) => void told.push(`checkpoint ${seq}`),
    onFinished: (seq: number) => void told.push(`finished ${seq}`),
  } as unknown as HistoryObserver;
  const history = historyInEpoch(observer, state);
  for (const host of "xy") state.executeReady(ready(host), 107);
  for (const seq of [7, 8]) {
    history?.onCheckpoint(seq, SIGNATURE);
    history?.onRoot(seq, keyOf("r"));
    history?.onFinished(seq);
  }
  expect(told).toEqual(["checkpoint 107", "root 107", "finished 107", "finished 107"]);
});
