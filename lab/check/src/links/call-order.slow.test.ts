import { getEventListeners } from "node:events";
import type { Calls, ExecuteOptions } from "@destiny/client/calls/calls";
import { resultOf } from "@destiny/client/calls/operation-result";
import { DeadlineError, OverloadedError } from "@destiny/client/client-errors";
import type { Executed } from "@destiny/client/proofs/verified-reply";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { constantLatency } from "@destiny/simulator/network/latency";
import { seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { LinkedCluster } from "./linked-cluster.ts";
import { DELAYS } from "./simulate-links.ts";

const N = 3;
const PATIENT = { deadlineMillis: 120_000 };
const GET = encodeOperation(OperationKind.Query, encodeGet("key"));

const putOf = (value: number, bytes = 1): Uint8Array =>
  encodeOperation(OperationKind.Command, encodePut("key", new Uint8Array(bytes).fill(value)));

/** A cluster with the value 0, and a client that has seen a result of each kind. */
async function begin(seed: number, pipeline = 8) {
  const cluster = new LinkedCluster({
    protocol: present(loadedProtocol("destiny"), "a protocol"),
    n: N,
    seed,
    delays: DELAYS,
    parameters: newClusterParameters(N, { replies: "proven" }),
    latency: () => constantLatency(20_000),
  });
  cluster.world.start();
  cluster.run(1e6);
  const calls = cluster.connect(40_000, undefined, { pipeline }).configure({ isOrdered: true });
  for (const operation of [putOf(0), GET]) void calls.execute(operation, PATIENT);
  void calls.execute(GET, { ...PATIENT, lane: "reads" });
  await cluster.timing.run(1e6);
  return { cluster, calls, timing: cluster.timing, client: present(cluster.clients[0], "a client") };
}

/** A get, or a put of the call's own number. */
interface Made {
  readonly number: number;
  readonly isPut: boolean;
  readonly mayFail: boolean;
  executed?: Executed;
  error?: unknown;
}

/** Makes a random call, which its caller may give up, and sometimes a read that is outside the order. */
function makeCall(calls: Calls, { timing }: LinkedCluster, random: Random, number: number): Made {
  const kind = random.below(10);
  const made: Made = { number, isPut: random.below(2) === 0, mayFail: kind < 2 };
  const aborter = new AbortController();
  if (kind === 0) timing.after(random.below(200), () => aborter.abort("given up"));
  const options =
    kind === 1 ? { deadlineMillis: 1 + random.below(300) } : { ...PATIENT, signal: aborter.signal };
  calls.execute(made.isPut ? putOf(number, random.below(8) === 0 ? 20_000 : 1) : GET, options).then(
    (executed) => Object.assign(made, { executed }),
    (error: unknown) => Object.assign(made, { error }),
  );
  if (kind === 2) void calls.execute(GET, { ...PATIENT, lane: "reads" });
  if (kind === 3) void calls.execute(GET, { ...PATIENT, sequencing: { isUrgent: true } });
  return made;
}

/** 250 calls in bursts, while the client's messages get lost and its coordinator crashes. */
async function simulate(seed: number): Promise<Made[]> {
  const { cluster, calls, timing, client } = await begin(seed);
  const random = new Random(seed);
  const loss = cluster.drop(({ from, to }) => Math.max(from, to) >= N && random.below(12) === 0);
  timing.after(random.below(3_000), () => cluster.crash(client.coordinator ?? 0));
  const made: Made[] = [];
  while (made.length < 250) {
    made.push(makeCall(calls, cluster, random, made.length + 1));
    if (random.below(5) === 0) await timing.run(random.below(150_000));
  }
  loss.lift();
  for (let second = 0; second < 130 && !calls.queue.isEmpty; second += 1) await timing.run(1e6);
  return made;
}

const isUnsent = (error: unknown): boolean =>
  error instanceof OverloadedError || (error instanceof DeadlineError && !error.sent);

/** Each get must see the last acknowledged put before it, or a put in between whose outcome is unknown. */
function checkGets(made: readonly Made[]): void {
  let possible = [0];
  for (const { number, isPut, executed, error } of made) {
    if (isPut && !isUnsent(error)) possible = executed ? [number] : [...possible, number];
    if (isPut || executed === undefined) continue;
    const [seen = -1] = decodeValue(resultOf(executed.reply.outcomes[executed.position])) ?? [];
    expect(possible, `the get ${number}`).toContain(seen);
    possible = [seen];
  }
}

test.each(seedsFrom(0, 5))(
  "a client's calls execute in their order, despite lost messages, a crash, and callers that give up: seed %i",
  async (seed) => {
    const made = await simulate(seed);
    expect(made.filter(({ executed, error, mayFail }) => !executed && !(mayFail && error))).toEqual([]);
    const slots = made.flatMap(({ executed }) => executed?.reply.seq ?? []);
    expect(slots).toEqual(slots.toSorted((a, b) => a - b));
    checkGets(made);
    if (seed === 0) expect(JSON.stringify(await simulate(seed))).toBe(JSON.stringify(made));
  },
);

test("an urgent command takes the next free place, and no lane waits until another is empty", async () => {
  const { calls, timing, client } = await begin(1, 1);
  const answered: string[] = [];
  const ask = (name: string, options: Partial<ExecuteOptions>): void =>
    void calls.execute(GET, { ...PATIENT, resultBytesMax: 2e6, ...options }).then(() => answered.push(name));
  for (const lane of ["commands", "reads", "largeReads"] as const)
    for (let count = 0; count < 3; count += 1) ask(lane, { lane });
  await timing.run(1_000);
  for (let count = 0; count < 3; count += 1) void client.submit(GET).then(() => answered.push("request"));
  ask("urgent", { sequencing: { isUrgent: true } });
  await timing.run(4e6);
  expect(answered).toHaveLength(13);
  expect(answered.slice(0, 2)).toEqual(["commands", "urgent"]);
  expect(answered.slice(2, 6).toSorted()).toEqual(["commands", "largeReads", "reads", "request"]);
});

test("a thousand calls share their timers and their signal's listener, and none is sent once it is cancelled", async () => {
  const { calls, timing } = await begin(1, 1);
  const aborter = new AbortController();
  const { signal } = aborter;
  const timers: unknown[] = [];
  Object.assign(timing, {
    Countdown: class extends timing.Countdown {
      readonly number = timers.push(this);
    },
  });
  void calls.execute(putOf(1), PATIENT);
  await timing.run(1_000);
  const cancelled = Promise.allSettled(
    Array.from({ length: 1_000 }, (_, i) => calls.execute(putOf(2), { deadlineMillis: 9_000 - i, signal })),
  );
  await timing.run(30_000);
  expect(timers.length).toBeLessThan(4);
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  aborter.abort("given up");
  expect(await cancelled).toEqual(Array(1_000).fill({ status: "rejected", reason: "given up" }));
  expect(getEventListeners(signal, "abort")).toHaveLength(0);
  const read = calls.submit([GET], 9_000);
  await timing.run(1e6);
  expect(decodeValue(resultOf((await read).outcomes[0]))).toEqual(Uint8Array.of(1));
});
