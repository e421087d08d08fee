import { keyOf, request, Stage, timed } from "@destiny/testkit/time/stage";
import { expect, test } from "vitest";
import { present } from "../../../kernel/invariant.ts";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../../kernel/rules.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { encodeDelete, encodePut } from "../../../key-value/plain-operations.ts";
import { agreedRandom } from "../../../service/calling/agreed-random.ts";
import { collection } from "../../../service/collections/collection.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import type { Service } from "../../../service/interface/service.ts";
import { Convertible } from "../../../service/versions/convertible.ts";
import { decodeOutcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import { SERVICE_CALLER } from "../../../wire/clients/service-caller.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { toHex } from "../../../wire/hex.ts";
import { StorageShares } from "../retention/storage-shares.ts";
import { PAYERS_MAX } from "./payers.ts";

/** A length of 0 deletes the entry. */
type Write = [key: string, length: number];

const wordsOf = (length: number): string[] => Array.from({ length: length % 7 }, (_, at) => `w${at}`);
const shared = {
  name: "notes",
  rules: "0.7",
  collections: {
    notes: collection<{ text: string }>().withIndexes({
      byWord: { keys: ({ text }) => wordsOf(text.length) },
    }),
  },
} as const;
const notes = defineService({
  ...shared,
  commands: {
    write({ notes }, [key, length]: Write) {
      if (length === 0) notes.delete(key);
      else notes.set(key, { text: "x".repeat(length) });
    },
    later: (_, write: Write, { schedule }) => void schedule(1, "write", write),
    begin: (_state, _, { startJob }) => void startJob("append"),
  },
  jobs: {
    append: {
      over: "notes",
      each(_, [, note]) {
        note.text += "appends";
      },
    },
  },
});

interface Subject {
  create(): Service;
  encode(write: Write): Uint8Array;
}

const STORE: Subject = {
  create: () => new KeyValue(),
  encode: ([key, length]) => (length === 0 ? encodeDelete(key) : encodePut(key, new Uint8Array(length))),
};
const NOTES: Subject = { create: () => notes.create(), encode: (write) => notes.command("write", write) };
/** What the store counts for a key of one letter, beside the value. */
const KEY_BYTES = 8;

/** A cluster in which the named clients have a share, and others have none. */
class Cluster {
  stage: Stage;
  service: Service;
  readonly #subject: Subject;
  readonly #parameters: { shares: Record<string, number>; featureLevel: number };
  #timestamp = 0;

  constructor(subject: Subject, names: string[], shareBytes: number, featureLevel = NEWEST_FEATURE_LEVEL) {
    const shares = Object.fromEntries(names.map((name) => [toHex(keyOf(name)), shareBytes]));
    this.#subject = subject;
    this.#parameters = { shares, featureLevel };
    this.service = subject.create();
    this.stage = new Stage(this.#parameters, { service: this.service });
  }

  /** In the order of the names. */
  get usages(): number[] {
    return this.stage.state.quota.status.shares.map(({ bytes }) => bytes);
  }

  /** Returns whether the write has found room. */
  write(name: string, ...write: Write): boolean {
    const [results] = this.stage.execute(this.#request(name, this.#subject.encode(write)));
    const outcome = decodeOutcome(present(results?.[0], "a result"));
    if (!outcome.ok) expect(outcome.code, outcome.text).toBe(OutcomeCode.QuotaExceeded);
    return outcome.ok;
  }

  /** Runs a command, and what that leaves to the background. */
  start(name: string, command: Uint8Array): void {
    this.stage.execute(...timed(1, this.#request(name, command)));
    for (let round = 0; round < 5; round += 1) this.stage.agree(2_000);
  }

  reopen(how: "restart" | "raise" | "restore", service = this.#subject.create()): void {
    const epoch = {
      number: 1,
      slotsBefore: this.stage.seq,
      ...(how === "restore" && { restoredAt: 1.8e12 }),
    };
    this.#parameters.featureLevel = NEWEST_FEATURE_LEVEL;
    this.service = service;
    this.stage = new Stage(this.#parameters, {
      service,
      after: this.stage,
      ...(how !== "restart" && { epoch }),
    });
  }

  #request(name: string, command: Uint8Array) {
    this.#timestamp += 1;
    return request(name, this.#timestamp, [encodeOperation(OperationKind.Command, command)]);
  }
}

const sumOf = (numbers: number[]): number => numbers.reduce((sum, each) => sum + each, 0);

test.each([
  ["the store", STORE, 3],
  ["the store", STORE, PAYERS_MAX],
  ["collections", NOTES, 3],
])("in %s, a share grows only by what its client adds, and the shares add up (%#)", (_, subject, count) => {
  const SHARE = 1_500;
  const names = Array.from({ length: count }, (_, at) => `client ${at}`);
  const cluster = new Cluster(subject, names, SHARE);
  // One client without a limit makes the same writes, so its usage is the size of all entries.
  const alone = new Cluster(subject, ["ann"], 2 ** 30);
  const random = agreedRandom(`${count}`.padEnd(32), 0);
  const below = (end: number): number => Math.floor(random() * end);
  const lengths = new Map<string, number>();
  let refusals = 0;
  for (let step = 1; step <= 400; step += 1) {
    const [writer, key] = [below(count), `${below(6)}`];
    const length = below(12) === 0 ? 0 : 1 + below(2_000);
    const [before, sizeBefore] = [cluster.usages, sumOf(alone.usages)];
    alone.write("ann", key, length);
    const growth = sumOf(alone.usages) - sizeBefore;
    const fits = cluster.write(names[writer] as string, key, length);
    expect(fits).toBe((before[writer] as number) + growth <= SHARE);
    if (fits) lengths.set(key, length);
    else alone.write("ann", key, lengths.get(key) ?? 0);
    refusals += Number(!fits);
    const added = cluster.usages.map((bytes, at) => bytes - (before[at] as number));
    if (fits && growth < 0) expect(Math.max(...added)).toBeLessThanOrEqual(0);
    else expect(added).toEqual(names.map((_, at) => (fits && at === writer ? growth : 0)));
    expect(sumOf(cluster.usages)).toBe(sumOf(alone.usages));
    if (step % 50 === 0) cluster.reopen(step % 100 === 0 ? "restore" : "restart");
  }
  for (const key of lengths.keys()) cluster.write("stranger", key, 0);
  expect([sumOf(cluster.usages), refusals > 10]).toEqual([0, true]);
});

test("freed bytes are first those that nobody pays for, then the writer's, and the creator's last", () => {
  const cluster = new Cluster(STORE, ["ann", "bob", "cy"], 1_000);
  const after = (name: string, bytes: number): number[] => {
    cluster.write(name, "k", bytes - KEY_BYTES);
    return cluster.usages;
  };
  expect([after("ann", 100), after("bob", 130), after("cy", 150), after("stranger", 160)].at(-1)).toEqual([
    100, 30, 20,
  ]);
  expect([after("bob", 150), after("bob", 140), after("stranger", 110), after("bob", 90)]).toEqual([
    [100, 30, 20],
    [100, 20, 20],
    [100, 10, 0],
    [90, 0, 0],
  ]);
});

test("an entry with the most payers takes a further one, who pays for the smallest part too", () => {
  const names = Array.from({ length: PAYERS_MAX + 1 }, (_, at) => `client ${at}`);
  const cluster = new Cluster(STORE, names, 1_000);
  const parts = names.map((_, at): number => (at === 0 ? 9 : at === 5 ? 10 : 20));
  for (const [at, name] of names.entries())
    cluster.write(name, "k", sumOf(parts.slice(0, at + 1)) - KEY_BYTES);
  expect(cluster.usages).toEqual(parts.with(5, 0).with(-1, 30));
});

test("a scheduled command's caller pays for what it adds to the entry of another", () => {
  const cluster = new Cluster(NOTES, ["ann", "bob"], 1_000);
  cluster.write("ann", "k", 700);
  const [paid] = cluster.usages;
  cluster.start("bob", notes.command("later", ["k", 707]));
  expect(cluster.usages).toEqual([paid, 7]);
});

test("a job's starter pays for what it adds, and gets that back when the creator deletes", () => {
  const cluster = new Cluster(NOTES, ["ann", "bob"], 10_000);
  for (const key of "abc") cluster.write("ann", key, 700);
  const [paid] = cluster.usages;
  cluster.start("bob", notes.command("begin"));
  expect(cluster.usages).toEqual([paid, 21]);
  for (const key of "abc") cluster.write("ann", key, 0);
  expect(cluster.usages).toEqual([0, 0]);
});

test("the share for each client does not apply to recurring commands", () => {
  const shares = new StorageShares({ shareBytes: 1_000 });
  expect([keyOf("ann"), accountOf(SERVICE_CALLER)].map((each) => shares.of(each))).toEqual([
    1_000,
    undefined,
  ]);
});

test("a share counts an entry's rows in indexes", () => {
  const cluster = new Cluster(NOTES, ["ann"], 100_000);
  const { status } = cluster.stage.state.quota;
  for (let at = 0; at < 10; at += 1) cluster.write("ann", `${at}`.padEnd(500), 6);
  expect(sumOf(cluster.usages) / (cluster.stage.state.quota.status.bytes - status.bytes)).toBeCloseTo(1, 1);
});

test.each([
  ["enlarges", (text: string) => text.repeat(2), 0],
  ["shortens", (text: string) => text.slice(140), 140],
])("a conversion that %s entries leaves them with their payers", (_, convert, freed) => {
  const cluster = new Cluster(NOTES, ["ann", "bob"], 1_000);
  cluster.write("ann", "kept", 700);
  cluster.write("bob", "deleted", 700);
  const [paid = 0] = cluster.usages;
  const next = defineService({
    ...shared,
    version: 2,
    previous: notes,
    convert: ({ notes }) => void notes.delete("deleted"),
    convertEach: { notes: ({ text }) => ({ text: convert(text) }) },
    commands: {},
  });
  new Convertible(cluster.service, [notes, next]).prepare("2")();
  cluster.reopen("restart", next.create());
  while (cluster.service.state.background?.isPending()) cluster.stage.agree(cluster.stage.seq);
  expect(cluster.usages).toEqual([freed === 0 ? paid : expect.closeTo(paid - freed, -1), 0]);
});

test("at feature level 9 an entry moves to its last enlarger, with whom it stays after a raise", () => {
  const cluster = new Cluster(STORE, ["ann", "bob"], 1_000, OLDEST_FEATURE_LEVEL);
  cluster.write("ann", "k", 100 - KEY_BYTES);
  cluster.write("bob", "k", 101 - KEY_BYTES);
  expect(cluster.usages).toEqual([0, 101]);
  cluster.reopen("raise");
  cluster.write("ann", "k", 103 - KEY_BYTES);
  while (cluster.stage.state.quota.sizes.move !== undefined) cluster.stage.agree(cluster.stage.seq);
  expect(cluster.usages).toEqual([2, 101]);
});
