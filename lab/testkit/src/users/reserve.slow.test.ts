import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeDelete, encodePut } from "@destiny/core/key-value/plain-operations";
import type { Parameters } from "@destiny/core/parameters";
import type { ClientPolicy } from "@destiny/core/replica/state/clients/client-policy";
import { CHARGE_BYTES } from "@destiny/core/replica/state/quota/charges";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { SESSION_BYTES, USER_PREFIX } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { toHex } from "@destiny/core/wire/hex";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { keyOf, request, Stage, timed } from "../time/stage.ts";

const NOW = 1_800_000_000_000;
const QUOTA = 4_000_000;
const ROW = 10_000;
const range = (length: number) => Array.from({ length }, (_, at) => at);
/** A certified key is named `organisation/user`. */
const USERS = [...range(8).map((at) => `acme/${at}`), "beta/0", "gamma/0", "delta/0", "late/0"];
const sessionOf = (name: string): string =>
  keyOf(name) + `${name.includes("/") ? USER_PREFIX : ""}0`.padEnd(SESSION_BYTES);

function listOf(keys: string[], organisations: string[] = []): ClientPolicy {
  const issuers = new Map(organisations.map((name) => [name, keyOf(name)]));
  return {
    type: "list",
    clients: new Set(["carrier", ...keys].map(keyOf)),
    // The key `acme-app` belongs to acme.
    owners: new Map(
      keys.filter((key) => key.includes("-")).map((key) => [keyOf(key), key.split("-")[0] ?? ""]),
    ),
    issuers: { keys: issuers, cluster: keyOf("cluster"), verify: () => true },
  };
}
const FOUR = listOf(["acme-app", "acme-gateway"], ["acme", "beta", "gamma", "delta"]);

function registration(name: string): Uint8Array {
  const [organisation = "", user = ""] = name.split("/");
  const keys = { cluster: keyOf("cluster"), issuer: keyOf(organisation), key: keyOf(name) };
  const signature = new Uint8Array(64);
  const times = { issuedAt: NOW, expiresAt: NOW + 1e7 };
  const certificate = { ...keys, ...times, organisation, user, roles: [], signature };
  return encodeUserOperation({ type: "register", registration: { certificate, consent: signature } });
}

const rows = defineService({
  name: "rows",
  collections: { rows: collection<string>() },
  commands: {
    set: ({ rows }, [key, length]: [string, number]) => void rows.set(key, "x".repeat(length)),
    remove: ({ rows }, key: string) => void rows.delete(key),
    accrue({ rows }) {
      for (const [key, text] of [...rows.entries({ limit: 1_000 })]) rows.set(key, `${text}x`);
    },
    later: (_, [key, length]: [string, number], context) =>
      context.schedule(NOW + 1_000, "set", [key, length]),
    wait: (_, length: number, context) => context.schedule(2 * NOW, "remove", "x".repeat(length)),
  },
});

class Cluster {
  stage: Stage;
  #timestamp = 0;
  #parameters: Partial<Parameters>;
  #clientPolicy: ClientPolicy;
  readonly #create: () => Service;

  constructor(
    policy: ClientPolicy,
    parameters: Partial<Parameters> = {},
    create: () => Service = () => rows.create(),
  ) {
    this.#parameters = { quotaBytes: QUOTA, ...parameters };
    this.#clientPolicy = policy;
    this.#create = create;
    this.stage = new Stage(this.#parameters, { service: create(), overrides: { clientPolicy: policy } });
    this.#register();
  }

  get status() {
    return this.stage.state.quota.status;
  }

  /** The part of the quota that the data takes. */
  get used(): number {
    return this.status.bytes / QUOTA;
  }

  restart(epoch?: { number: number; slotsBefore: number }): void {
    const overrides = { clientPolicy: this.#clientPolicy };
    const options = { service: this.#create(), overrides, after: this.stage, ...(epoch && { epoch }) };
    this.stage = new Stage(this.#parameters, options);
  }

  change(parameters: Partial<Parameters>, policy = this.#clientPolicy): void {
    this.#parameters = { ...this.#parameters, ...parameters };
    this.#clientPolicy = policy;
    this.restart({ number: 1, slotsBefore: this.stage.seq });
    this.#register();
  }

  /** Returns "ok", or the text of the refusal. */
  run(name: string, command: Uint8Array): string {
    const call = request(sessionOf(name), ++this.#timestamp, [
      encodeOperation(OperationKind.Command, command),
    ]);
    const outcome = decodeOutcome(this.stage.execute(...timed(NOW, call)).flat()[0] ?? Uint8Array.of());
    if (!outcome.ok) expect(outcome.code, outcome.text).toBe(OutcomeCode.QuotaExceeded);
    return outcome.ok ? "ok" : (outcome.text ?? "");
  }

  set(name: string, key: string, length = ROW): string {
    return this.run(name, rows.command("set", [key, length]));
  }

  /** Stores rows named `NAME N` until one is refused. Returns their number. */
  fill(name: string, length = ROW): number {
    let count = 0;
    while (this.set(name, `${name} ${count}`, length) === "ok") count += 1;
    return count;
  }

  #register(): void {
    const users = USERS.filter((name) => this.#clientPolicy.issuers?.keys.has(name.split("/")[0] ?? ""));
    const call = request(sessionOf("carrier"), ++this.#timestamp, users.map(registration));
    if (users.length > 0) this.stage.execute(call);
    for (const _ of range(2)) this.stage.agree(NOW);
  }
}

test("a sole client uses nearly all of the quota, and a key that is admitted later has room", () => {
  const cluster = new Cluster(listOf(["ann"]));
  cluster.fill("ann");
  expect(cluster.used).toBeCloseTo(15 / 16, 2);
  expect(cluster.set("ann", "more")).toMatch(
    /reserved for other clients.*raise the quota with destiny quota/,
  );
  cluster.change({}, listOf(["ann", "bob"]));
  expect(cluster.fill("bob")).toBeGreaterThanOrEqual(11);
  cluster.change({ quotaBytes: 2 * QUOTA });
  expect(cluster.set("ann", "more")).toBe("ok");
});

test("an organisation has one part with all its users and keys, of which one user gets half", () => {
  const cluster = new Cluster(FOUR);
  cluster.fill("acme/0");
  expect(cluster.used).toBeCloseTo(1 / 2 + 1 / 16, 2);
  expect(cluster.set("acme/0", "more")).toContain("reserved for other callers");
  expect(cluster.fill("acme/1")).toBeGreaterThan(15);
  for (const name of [...USERS.slice(2, 8), "acme-app", "acme-gateway"]) cluster.fill(name);
  expect(cluster.used).toBeCloseTo(1 / 2 + 1 / 8, 2);
  const [first] = cluster.status.reserve?.parties ?? [];
  expect((first?.bytes ?? 0) / (first?.limitBytes ?? 1)).toBeGreaterThan(0.97);

  for (const name of ["beta/0", "gamma/0", "delta/0"]) expect(cluster.fill(name)).toBeGreaterThan(12);
  cluster.change({}, listOf([], ["acme", "beta", "gamma", "delta", "late"]));
  expect(cluster.fill("late/0")).toBeGreaterThan(8);
});

test("where anyone may submit, all strangers are one party beside a named key", () => {
  const cluster = new Cluster({
    type: "anyone",
    clientsMax: 1_000,
    owners: new Map([[keyOf("ann"), "ann"]]),
  });
  const counts = range(20).map((at) => cluster.fill(`stranger ${at}`));
  expect(counts.slice(1, 3)).not.toContain(0);
  expect(cluster.used).toBeLessThan(15 / 16);
  expect(cluster.fill("ann")).toBeGreaterThanOrEqual(5);
});

test("tiny entries pay for their records, and so leave the others their room", () => {
  const cluster = new Cluster(listOf(["ann", "bob"]), { quotaBytes: 160_000 });
  cluster.set("ann", "large", 140_000);
  expect(cluster.fill("ann", 1)).toBeLessThan(100);
  expect(cluster.set("bob", "own", 4_500)).toBe("ok");
});

test("a job that enlarges everybody's rows pays only for what it adds", () => {
  const cluster = new Cluster(FOUR);
  const count = cluster.fill("acme/0");
  expect(cluster.run("beta/0", rows.command("accrue"))).toBe("ok");
  expect(cluster.status.reserve?.parties[1]?.bytes).toBeLessThan(count + 100);
  expect(cluster.set("acme/0", "more")).toContain("reserved");
});

test("a producer gets its room back from another party's deletions, beside a party that takes all it can", () => {
  const cluster = new Cluster(FOUR);
  cluster.fill("acme/0");
  for (const at of range(100)) {
    expect(cluster.set("beta/0", `job ${at}`)).toBe("ok");
    expect(cluster.run("gamma/0", rows.command("remove", `job ${at}`))).toBe("ok");
    expect(cluster.set("acme/0", `more ${at}`)).not.toBe("ok");
  }
});

test("a caller at its limit overwrites and shrinks, and gets room by deleting what it had stored before the reserve", () => {
  const cluster = new Cluster(FOUR);
  cluster.fill("acme/0");
  expect([cluster.set("acme/0", "acme/0 0"), cluster.set("acme/0", "acme/0 1", 10)]).toEqual(["ok", "ok"]);
  cluster.run("acme/0", rows.command("remove", "acme/0 2"));
  expect(cluster.set("acme/0", "more")).toBe("ok");
});

test("a scheduled command of a caller at its limit runs in time, and scheduled commands leave the others room", () => {
  const cluster = new Cluster(listOf(["ann", "bob"]));
  cluster.fill("ann");
  for (const at of range(30)) cluster.run("ann", rows.command("later", [`late ${at}`, ROW]));
  for (const _ of range(5)) cluster.stage.agree(NOW + 2_000);
  expect(cluster.stage.state.time.scheduled).toBe(30 - 12);
  // They stop within one row of one and a half parts. A part is half of the reserve.
  const left = 1.5 * (QUOTA / 16) - (cluster.status.reserve?.parties[0]?.bytes ?? 0);
  expect(left).toBeGreaterThanOrEqual(0);
  expect(left).toBeLessThan(ROW + CHARGE_BYTES.record);
  expect(cluster.used).toBeLessThan(0.97);
});

test("on disks that are smaller than the quota, neither data nor scheduled commands take the others' room", () => {
  const cluster = new Cluster(listOf(["ann", "bob", "eve"]), { quotaBytes: 2 ** 36 });
  const { stage } = cluster;
  stage.execute(...[0, 1].map((host) => stage.reading(`host ${host}`, QUOTA, { round: DISK_ROUND })));
  cluster.fill("ann");
  expect(cluster.set("ann", "more")).toMatch(/disks are nearly full, and the remaining room is reserved/);
  const waiting = range(40).filter(() => cluster.run("eve", rows.command("wait", ROW)) === "ok");
  expect(waiting.length).toBeLessThan(13);
  expect(cluster.fill("bob")).toBeGreaterThanOrEqual(5);
});

test.each([
  ["at level 9", { featureLevel: 9 }],
  ["with a share of its own", { shares: { [toHex(keyOf("ann"))]: QUOTA } }],
])("%s, a client reaches the quota", (_, parameters) => {
  const cluster = new Cluster(listOf(["ann"]), parameters);
  cluster.fill("ann");
  expect(cluster.used).toBeCloseTo(1, 2);
});

test("among several organisations, one that floods the events is slowed, and a sole organisation is not", () => {
  const waits = [listOf(["acme-a", "acme-b", "beta-a"]), listOf(["acme-a", "acme-b"])].map((policy) => {
    const cluster = new Cluster(policy, {}, () => new KeyValue());
    const first = "acme-a";
    const last = policy.owners?.size === 3 ? "beta-a" : "acme-b";
    cluster.run(last, encodeEtcdRequest({ type: "puts", puts: [] }));
    cluster.run(last, encodePut("other", new Uint8Array(10)));
    const mustWait = (name: string) =>
      cluster.stage.state.quota.sequences?.pace.mustWait(keyOf(name)) === true;
    for (let at = 0; at < 60 && !mustWait(first); at += 1)
      cluster.run(first, encodePut("own", new Uint8Array(100_000)));
    return ["acme-a", "acme-b", "beta-a"].map(mustWait);
  });
  expect(waits).toEqual([
    [true, true, false],
    [false, false, false],
  ]);
});

test("after any writes, a restarted replica has the same state, and deleting the data frees the reserve", async () => {
  const names = ["acme/0", "acme/1", "acme-app", "beta/0"];
  const write = fc.tuple(
    fc.constantFrom(...names),
    fc.nat(11),
    fc.option(fc.nat(3_000), { freq: 4 }),
    fc.boolean(),
  );
  const property = fc.property(fc.array(write, { minLength: 30, maxLength: 60 }), (writes) => {
    const both = range(2).map(() => new Cluster(FOUR, { quotaBytes: 100_000 }, () => new KeyValue()));
    for (const cluster of both) cluster.run("beta/0", encodePut("base", new Uint8Array(45_000)));
    for (const [name, key, length, restarts] of writes) {
      if (restarts) {
        // A restart takes a checkpoint, which writes to the tree.
        both[0]?.stage.checkpoint();
        both[1]?.restart();
      }
      const command = length === null ? encodeDelete(`${key}`) : encodePut(`${key}`, new Uint8Array(length));
      expect(both[0]?.run(name, command)).toBe(both[1]?.run(name, command));
    }
    expect(both[0]?.stage.checkpoint().root).toBe(both[1]?.stage.checkpoint().root);
    for (const key of range(12)) both[0]?.run("beta/0", encodeDelete(`${key}`));
    expect(both[0]?.status.reserve).toBeUndefined();
  });
  await fc.assert(property, { numRuns: 6 });
});
