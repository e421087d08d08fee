import type { Effect } from "@destiny/core/effects/effects";
import type { SlotClaim } from "@destiny/core/wire/claim";
import { noop } from "@destiny/core/wire/peers/batch";
import { type Message, MessageKind, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { DispelBatch } from "@destiny/protocols/dispel/messages";
import { PROFILE, SOURCE } from "@destiny/testkit/machine/test-profile";
import { expect, test } from "vitest";
import { WEIGHTLESS } from "../network/shipment.ts";
import { fastDigest } from "../trust/fast-digest.ts";
import { Bills } from "./bills.ts";
import { type CostProfile, parseProfile } from "./cost-profile.ts";
import type { Incoming } from "./machine.ts";
import { ModelledMachine } from "./modelled-machine.ts";
import { Pool } from "./processors.ts";
import { priceList } from "./tariff.ts";

/** {@link PROFILE} with prices for waking, reading and flushing, which a lone message pays in full. */
const LONE = parseProfile({
  ...PROFILE,
  other: {
    wake: { loop: { micros: 50 }, ...SOURCE },
    read: { loop: { micros: 4 }, ...SOURCE },
    flush: { loop: { micros: 3 }, ...SOURCE },
  },
});

function machine(cpu = true, profile: CostProfile = PROFILE): ModelledMachine {
  const prices = priceList(profile, cpu);
  const carried = () => ({ bytes: 0, requests: 0 });
  const sizes = { ...WEIGHTLESS, message: () => 1_000, messagesIn: () => 1, smallest: 0, carried };
  return new ModelledMachine({
    self: 0,
    prices,
    bills: new Bills({ prices, sizes, bundle: 10, macs: false, payloadInside: false }),
    checksOf: () => [],
    lanes: profile.lanes,
    n: 4,
    sizes,
    bundle: 10,
    requestBytes: 1_000,
    workers: new Pool(PROFILE.processors.workers),
    shared: false,
  });
}

function incoming(kind: MessageKind): Incoming {
  return { instance: 0, kind, content: { kind }, bytes: 0 };
}

function vote(): Vote {
  return new Vote({ kind: MessageKind.CommitSig, view: 0, seq: 1, digest: "", share: new Uint8Array(0) });
}

function claim(instance: number): SlotClaim {
  return { type: "slot", instance, value: { view: 0, seq: 1 }, message: new Uint8Array(0) };
}

test("the loop takes messages one after the other, with all that they lead to", () => {
  const each = machine();
  const broadcast: Effect = { type: "broadcast", instance: 0, message: vote() };
  expect(each.handle(incoming(MessageKind.CommitSig), 1, [], 0)).toBe(10);
  expect(each.handle(incoming(MessageKind.CommitSig), 1, [broadcast], 1)).toBe(10 + 10 + 3 * 2);
  each.execute(20, 0);
  expect(each.handle(incoming(MessageKind.CommitSig), 1, [], 100)).toBe(100 + 10 + 20);
  expect(each.account().sentMessages[MessageKind.CommitSig]).toBe(3);
});

test("a worker looks at a certificate before the loop does; votes go straight to the loop", () => {
  const each = machine();
  expect([0, 1, 2].map((now) => each.arrive(incoming(MessageKind.Commit), now))).toEqual([100, 101, 200]);
  expect(each.arrive(incoming(MessageKind.CommitSig), 3)).toBe(3);
});

test("one counter signs one thing after the other, two counters sign at once", () => {
  const each = machine();
  expect([each.certify(claim(0), 0), each.certify(claim(0), 0), each.certify(claim(1), 200)]).toEqual([
    200, 400, 400,
  ]);
});

test("the way to the trusted subsystem delays a signature, and not the next one", () => {
  const each = machine(true, { ...PROFILE, lanes: { ...PROFILE.lanes, delayMicros: 30 } });
  expect([each.certify(claim(0), 0), each.certify(claim(0), 0)]).toEqual([230, 430]);
});

test("the records of a round share one sync, and the batches of any protocol cost by their size", () => {
  const other = {
    record: { loop: { nanosPerByte: 1 }, ...SOURCE },
    sync: { loop: { micros: 50 }, ...SOURCE },
  };
  const each = machine(true, { ...PROFILE, other });
  const batch = DispelBatch.of(
    { epoch: 1, proposer: 0, value: noop(fastDigest), assignments: [] },
    fastDigest,
  );
  const persist = (message: Message): Effect => ({
    type: "persist",
    record: { instance: 0, seq: 1, message },
  });
  expect(each.handleOwn("expiry", [persist(vote()), persist(vote())], 0)).toBe(100);
  expect(each.handleOwn("expiry", [persist(batch)], 1_000)).toBe(1_000 + 100 + 2);
});

test("a proposer pays for the bytes of its Prepare once, with the draft", () => {
  const each = machine(true, { ...PROFILE, other: { record: { loop: { nanosPerByte: 1 }, ...SOURCE } } });
  const value = noop(fastDigest);
  const logged = (seq: number, certificate: Uint8Array): number => {
    const place = { kind: MessageKind.Prepare, view: 0, seq, digest: value.digest, extension: 0 };
    const message = new Proposal({ ...place, certificate, share: certificate, value, evidence: [] });
    return each.handleOwn("expiry", [{ type: "persist", record: { instance: 0, seq, message } }], 0);
  };
  const none = new Uint8Array(0);
  const some = new Uint8Array(64);
  expect([logged(1, none), logged(1, some), logged(2, some)]).toEqual([2, 2, 4]);
});

test("a worker writes a record, and the loop does not wait for it", () => {
  const each = machine(true, { ...PROFILE, other: { record: { beside: { micros: 7 }, ...SOURCE } } });
  const record = { instance: 0, seq: 1, message: vote() };
  expect(each.handleOwn("expiry", [{ type: "note", record }], 0)).toBe(0);
  expect(each.account().workers.busy).toBe(2 * 7);
});

test("the loop pays its part of combining", () => {
  const each = machine(true, {
    ...PROFILE,
    combine: { default: { loop: { microsPerShare: 7 }, ...SOURCE } },
  });
  const shares = [0, 1].map((signer) => ({ signer, share: new Uint8Array(0) }));
  const effect: Effect = { type: "combine", job: { instance: 0, ticket: 1 }, claim: claim(0), shares };
  expect(each.handleOwn("expiry", [effect], 0)).toBe(2 * 2 * 7);
});

test("counted votes wake the loop, and cost at most one read for each peer in a round", () => {
  const each = machine(true, LONE);
  const busyAfter = (count: number, now: number): number => {
    each.handleCounted(incoming(MessageKind.CommitSig), count, now);
    return each.account().loop.busy;
  };
  expect(busyAfter(2, 0)).toBe(2 * (50 + 2 * 4 + 2 * 5));
  expect(busyAfter(5, 0)).toBe(136 + 2 * (4 + 5 * 5));
  expect(busyAfter(5, 1)).toBe(194 + 2 * (3 * 4 + 5 * 5));
});

test("combining grows with the shares", () => {
  expect(machine().combine(claim(0), 3, 0)).toBe(2 * (30 + 9));
});

test("without processors everything is done at once", () => {
  const each = machine(false);
  expect(each.arrive(incoming(MessageKind.Commit), 7)).toBe(7);
  expect(each.handle(incoming(MessageKind.CommitSig), 1, [], 7)).toBe(7);
  expect(each.certify(claim(0), 7)).toBe(7);
});

test("a message that finds the loop idle wakes it; one that finds it busy does not", () => {
  const each = machine(true, LONE);
  const take = (from: number, now: number): number =>
    each.handle(incoming(MessageKind.CommitSig), from, [], now);
  expect(take(1, 0)).toBe(2 * (50 + 4 + 5));
  expect(take(1, 1)).toBe(118 + 2 * (4 + 5));
  expect(take(1, 2)).toBe(136 + 2 * 5);
  expect(take(2, 3)).toBe(146 + 2 * (4 + 5));
  expect(take(1, 164)).toBe(164 + 2 * (50 + 4 + 5));
});

test("each receiver costs one flush in a round, for any number of messages", () => {
  const each = machine(true, LONE);
  const broadcast: Effect = { type: "broadcast", instance: 0, message: vote() };
  const send: Effect = { type: "send", to: 2, instance: 0, message: vote() };
  expect(each.handleOwn("expiry", [send, broadcast, send], 0)).toBe(2 * (3 * 3 + 5 * 1));
  expect(each.handleOwn("expiry", [send], 0)).toBe(28 + 2);
  expect(each.handleOwn("expiry", [send], 1)).toBe(30 + 2 * (3 + 1));
  expect(each.handleOwn("expiry", [broadcast], 2)).toBe(38 + 2 * (2 * 3 + 3 * 1));
});
