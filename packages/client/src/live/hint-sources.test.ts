import { randomBytes } from "node:crypto";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { encodeOffer } from "@destiny/core/wire/clients/live-messages";
import { keyAgreementOf } from "@destiny/crypto/agreement/key-agreement";
import { expect, test } from "vitest";
import { Ranking } from "../ranking/ranking.ts";
import type { Poll } from "../reads/read-links.ts";
import { HintSources, type LiveClient } from "./hint-sources.ts";

const OFFER = {
  publicKey: keyAgreementOf(randomBytes(32)).publicKey,
  signature: new Uint8Array(0),
  serial: 1,
};

/** The sources of a client of four replicas, whose coordinator is replica 0. */
function scene() {
  const polls = new Set<Poll>();
  const opened = new WeakSet<Poll>();
  const closed: number[] = [];
  const troubles = new Map<number, string>();
  const start = (poll: Poll) => {
    polls.add(poll);
    return () => polls.delete(poll);
  };
  const timing = { runningMillis: () => 0, atEndOfTurn() {} };
  const links = { client: "c".repeat(32), start, closeUnused: (replica: number) => closed.push(replica) };
  const reader = { links, timing, troubles, cluster: { faults: { n: 4, oneCorrect: 2 } } };
  const key = { publicKey: new Uint8Array(32) };
  const client = { reader, timing, key, calls: {}, coordinator: 0, ranking: new Ranking(4) };
  const listener = { queries: new Map(), onHint() {}, onLeft() {}, onFeedsChanged() {}, orderBarrier() {} };
  const sources = new HintSources(client as unknown as LiveClient, listener);
  const openAll = (isCrowded: boolean, except?: number): void => {
    for (const poll of polls) {
      if (opened.has(poll) || poll.replica === except) continue;
      opened.add(poll);
      poll.onPush?.({ head: encodeOffer({ ...OFFER, isCrowded }), bodies: [] }, () => undefined);
    }
  };
  const replicas = () => [...polls].map(({ replica }) => replica);
  sources.choose();
  return { client, sources, polls, closed, troubles, openAll, replicas };
}

test.each([
  { isCrowded: false, replicas: [1, 2], closed: [0], pollSeconds: 5 },
  { isCrowded: true, replicas: [0, 1], closed: [], pollSeconds: 21 },
])("after a change of the coordinator, feeds (crowded: $isCrowded) are at $replicas", (row) => {
  const { client, sources, closed, openAll, replicas } = scene();
  for (const coordinator of [0, 1, 1]) {
    client.coordinator = coordinator;
    sources.choose();
    openAll(row.isCrowded);
  }
  expect([replicas(), closed]).toEqual([row.replicas, row.closed]);
  sources.replace(1, "failed");
  expect([sources.areEnough, Math.ceil(sources.pollSeconds)]).toEqual([false, row.pollSeconds]);
});

test("a feed that does not open gets a substitute after two seconds", () => {
  const { sources, openAll, replicas } = scene();
  openAll(false, 1);
  sources.tick();
  expect(replicas()).toEqual([0, 1]);
  sources.tick();
  openAll(false, 1);
  expect([replicas(), sources.areEnough]).toEqual([[0, 1, 2], true]);
});

test.each(["no feed has opened", "the open feed is crowded"])("while %s, none gets a substitute", (state) => {
  const { sources, openAll, replicas } = scene();
  if (state === "the open feed is crowded") openAll(true, 1);
  for (let second = 0; second < 5; second += 1) sources.tick();
  expect([replicas(), sources.areEnough, sources.mayBeEnough]).toEqual([[0, 1], false, true]);
});

test("feeds may be enough until all replicas but f have failed", () => {
  const { sources, polls } = scene();
  const states = [0, 1, 2].map((failing) => {
    [...polls].find(({ replica }) => replica === failing)?.done(ReadRefusal.Unavailable);
    return sources.mayBeEnough;
  });
  expect(states).toEqual([true, true, false]);
});

test.each([false, true])("hints wait longer beside a crowded replica: %s", (isCrowded) => {
  const { sources, openAll } = scene();
  openAll(isCrowded, 1);
  openAll(false);
  expect(sources.graceSeconds > 0).toBe(isCrowded);
});

test.each([
  { failure: "old replicas", reasons: [ReadRefusal.Unsupported, ReadRefusal.Unsupported], cannotSync: true },
  { failure: "full rooms", reasons: [ReadRefusal.Busy, ReadRefusal.Busy], cannotSync: true },
  { failure: "a liar in an outage", reasons: [ReadRefusal.Busy, ReadRefusal.Unavailable], cannotSync: false },
])("with $failure, first results are read at once: $cannotSync", ({ reasons, cannotSync }) => {
  const { sources, polls } = scene();
  for (const [at, poll] of [...polls].entries()) poll.done(reasons[at] as number);
  expect(sources.cannotSync).toBe(cannotSync);
});

test.each([3, 4])("a client is cut off only if no link is up: %i are down", (down) => {
  const { sources, polls, troubles } = scene();
  for (let replica = 0; replica < down; replica += 1) troubles.set(replica, "down");
  for (const poll of polls) poll.done(ReadRefusal.Unavailable);
  expect(sources.isCutOff).toBe(down === 4);
});
