import { readFileSync } from "node:fs";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeRequest, type StoreRequest } from "@destiny/core/key-value/requests";
import { decodeResult } from "@destiny/core/key-value/results";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { describe, expect, test } from "vitest";
import { Simulation, type SimulationOptions } from "../simulation.ts";
import { request, Stage, timed } from "./stage.ts";

const SECOND = 1_000_000;
const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const START = 1_000 * DAY;

const commandOf = (body: StoreRequest): Uint8Array[] => [
  encodeOperation(OperationKind.Command, encodeRequest(body)),
];

/** The id and the remaining time of the lease in a reply; null if the store has refused. */
function leaseIn(
  results: readonly Uint8Array[] | null | undefined,
): { lease: number; remainingMillis: number } | null {
  const outcome = decodeOutcome(present(results?.[0], "a reply"));
  const result = outcome.ok ? decodeResult(outcome.result) : null;
  return result?.type === "lease" ? result : null;
}

/** Simulated replicas of the key-value store. */
class Cluster extends Simulation<KeyValue> {
  constructor(options: Partial<SimulationOptions<KeyValue>> = {}) {
    const protocol = present(loadedProtocol("destiny"), "a protocol");
    super({ protocol, n: 3, seed: 1, service: () => new KeyValue(), retryMicros: SECOND, ...options });
    this.world.run(SECOND / 2);
  }

  call(body: StoreRequest): ReturnType<typeof leaseIn> {
    const { engine } = this.world;
    const submission = (this.clients[0] ?? this.addClient(0)).submit(commandOf(body));
    engine.run(engine.now + 30 * SECOND, () => submission.results !== null);
    return leaseIn(submission.results);
  }

  grant(ttlMillis: number): number {
    return present(this.call({ type: "grant", ttlMillis }), "a lease").lease;
  }

  remaining(lease: number): number | undefined {
    return this.call({ type: "timeToLive", lease })?.remainingMillis;
  }

  setClocks(offset: number): void {
    for (const { self } of this.world.hosts) this.world.setClockOffset(self, offset);
  }

  /** Checks that a lease has about the time left that a stopwatch gives. */
  expectOnTime(lease: number, endsAt: number): void {
    const remaining = this.remaining(lease) ?? Number.NaN;
    expect(Math.abs(endsAt - this.world.wallTime - remaining)).toBeLessThan(1_000);
  }
}

describe("in a cluster", () => {
  test.each([DAY, -DAY, 5_000, -5_000])(
    "leases keep their time when all clocks step by %i ms and return",
    (offset) => {
      const cluster = new Cluster();
      const lease = cluster.grant(HOUR);
      const endsAt = cluster.world.wallTime + HOUR;
      for (const each of [offset, 0]) {
        cluster.setClocks(each);
        cluster.world.run(65 * SECOND);
        cluster.expectOnTime(lease, endsAt);
        const short = cluster.grant(3_000);
        cluster.world.run(2 * SECOND);
        expect(cluster.replica(0).status().time.scheduled).toBe(2);
        cluster.world.run(1.2 * SECOND);
        expect(cluster.replica(0).status().time.scheduled).toBe(1);
        expect(cluster.remaining(short)).toBeUndefined();
      }
    },
  );

  test("leases keep their time when the clocks step one after the other", () => {
    const cluster = new Cluster({ protocol: present(loadedProtocol("dqpbft"), "a protocol"), n: 4 });
    const lease = cluster.grant(HOUR);
    const endsAt = cluster.world.wallTime + HOUR;
    for (const self of [3, 2, 1, 0]) {
      cluster.world.setClockOffset(self, -DAY);
      for (let count = 0; count < 3; count += 1) {
        cluster.world.run(2 * SECOND);
        cluster.expectOnTime(lease, endsAt);
      }
    }
  });

  test("a step survives a state transfer, and a restart of all replicas", () => {
    const cluster = new Cluster({
      parameters: { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 },
    });
    cluster.crash(2);
    const lease = cluster.grant(HOUR);
    const endsAt = cluster.world.wallTime + HOUR;
    cluster.setClocks(-DAY);
    for (let count = 0; count < 20; count += 1) cluster.expectOnTime(lease, endsAt);
    for (const self of [0, 1]) cluster.crash(self);
    for (const self of [0, 1, 2]) cluster.restart(self);
    cluster.world.run(10 * SECOND);
    expect(cluster.replica(2).status().transfers).toBe(1);
    cluster.crash(1);
    for (let count = 0; count < 5; count += 1) cluster.expectOnTime(lease, endsAt);
    const [first, , third] = [0, 1, 2].map((self) => cluster.replica(self).status());
    expect(third?.checkpoint).toEqual(first?.checkpoint);
  });

  test.each([DAY, -DAY])(
    "a lease ends in an idle cluster whose clocks have moved by %i ms while it was down",
    (offset) => {
      const cluster = new Cluster();
      cluster.grant(5_000);
      for (const self of [0, 1, 2]) cluster.crash(self);
      cluster.setClocks(offset);
      for (const self of [0, 1, 2]) cluster.restart(self);
      // An outage extends a lease by at most 10 s.
      cluster.world.run(22 * SECOND);
      expect(cluster.replica(0).status().time.scheduled).toBe(0);
    },
  );

  test("leases keep their time when all replicas start with clocks that are ahead for a moment", () => {
    const cluster = new Cluster();
    const lease = cluster.grant(HOUR);
    const endsAt = cluster.world.wallTime + HOUR;
    for (const self of [0, 1, 2]) cluster.crash(self);
    cluster.setClocks(DAY);
    for (const self of [0, 1, 2]) cluster.restart(self);
    cluster.world.run(3 * SECOND);
    cluster.setClocks(0);
    cluster.expectOnTime(lease, endsAt);
  });

  test.each([
    ["two of three replicas", [1, 2], 0],
    ["all replicas", [0, 1, 2], 0],
    ["all replicas for a day", [0, 1, 2], DAY],
  ])(
    "a lease of 5 s outlasts a longer outage of %s, and ends later in the idle cluster",
    (_, down, offset) => {
      const cluster = new Cluster();
      const lease = cluster.grant(5_000);
      for (const self of down) cluster.crash(self);
      cluster.world.run(20 * SECOND);
      cluster.setClocks(offset);
      for (const self of down) cluster.restart(self);
      cluster.world.run(8 * SECOND);
      expect(cluster.call({ type: "keepAlive", lease })).toMatchObject({ remainingMillis: 5_000 });
      cluster.world.run(16 * SECOND);
      const { scheduled, leaseExtensionMillis } = cluster.replica(0).status().time;
      expect(scheduled).toBe(0);
      expect(leaseExtensionMillis).toBeGreaterThan(20_000 + offset);
    },
  );

  test("an idle cluster agrees on the time every 10 s while it has a long lease, and never without leases", () => {
    const cluster = new Cluster();
    const roundsIn35Seconds = (): number => {
      const times = new Set<number>();
      for (let second = 0; second < 35; second += 1) {
        cluster.world.run(SECOND);
        times.add(cluster.replica(0).status().time.agreed);
      }
      return times.size - 1;
    };
    const lease = cluster.grant(HOUR);
    expect(roundsIn35Seconds()).toBe(3);
    cluster.call({ type: "revoke", lease });
    expect(roundsIn35Seconds()).toBe(0);
    cluster.grant(HOUR);
    expect(cluster.replica(0).status().time.leaseExtensionMillis).toBe(0);
  });

  test("the time goes on if only one of the running replicas has seen a step", () => {
    const cluster = new Cluster();
    const lease = cluster.grant(HOUR);
    for (const self of [1, 2]) cluster.crash(self);
    cluster.setClocks(-DAY);
    // The witness reads after its peer, when their newest readings are a period apart.
    cluster.world.setClockOffset(1, 400 - DAY);
    cluster.restart(1);
    expect(cluster.remaining(lease)).toBeGreaterThan(HOUR - 30_000);
    expect(cluster.replica(0).status().time.clocksDisagree).toBe(false);
  });
});

describe("in the replicated state", () => {
  let timestamp = 0;
  const storeOf = (options: ConstructorParameters<typeof Stage>[1] = {}): Stage =>
    new Stage({}, { ...options, service: new KeyValue() });

  function call(stage: Stage, body: StoreRequest, clock: number): ReturnType<typeof leaseIn> {
    timestamp += 1;
    const [refused] = stage.execute(request("a", timestamp, commandOf(body)));
    return leaseIn(refused ?? stage.execute(...stage.readings(clock))[0]);
  }

  test.each([900, -900])("a faulty replica cannot move the elapsed time by %i ms in each round", (lie) => {
    const stage = storeOf();
    const { lease } = present(call(stage, { type: "grant", ttlMillis: HOUR }, START), "a lease");
    for (let second = 1; second <= 20; second += 1) {
      timestamp += 1;
      stage.execute(request("a", timestamp, commandOf({ type: "timeToLive", lease })));
      const clock = START + second * 1_000;
      const elapsed = clock - stage.state.time.elapsed.offset + lie;
      const [reply] = stage.execute(
        stage.reading("host 0", clock),
        stage.reading("host 1", clock, { elapsed }),
      );
      expect(leaseIn(reply)?.remainingMillis).toBe(HOUR - second * 1_000);
    }
  });

  test("a faulty replica cannot hide a step, and its reading keeps its meaning across a restart", () => {
    const before = storeOf();
    const { lease } = present(call(before, { type: "grant", ttlMillis: HOUR }, START), "a lease");
    before.execute(request("b", 1, commandOf({ type: "timeToLive", lease })));
    const stepped = { elapsed: START + 2_000 };
    const readings = [before.reading("host 0", START + DAY, stepped), before.reading("host 1", START + DAY)];
    expect(before.execute(...readings)).toEqual([]);
    const stage = storeOf({ after: before });
    const [reply] = stage.execute(stage.reading("host 2", START + DAY, stepped));
    expect(leaseIn(reply)?.remainingMillis).toBe(HOUR - 2_000);
  });

  test("ten minutes without a round take ten seconds of a lease of an hour, also after a restart", () => {
    const before = storeOf();
    const { lease } = present(call(before, { type: "grant", ttlMillis: HOUR }, START), "a lease");
    expect(call(before, { type: "timeToLive", lease }, START + 600_000)?.remainingMillis).toBe(HOUR - 10_000);
    const later = call(storeOf({ after: before }), { type: "timeToLive", lease }, START + 611_000);
    expect(later?.remainingMillis).toBe(HOUR - 11_000);
  });

  test("one replica's late clock extends no lease, and a primary that delays every round cannot keep a lease", () => {
    const stage = storeOf();
    const { time } = stage.state;
    call(stage, { type: "grant", ttlMillis: 5_000 }, START);
    stage.execute(stage.reading("host 2", START + HOUR), ...stage.readings(START + 1_000));
    expect(time.leaseTime).toMatchObject({ now: START + 1_000, pausedMillis: 0 });
    for (let round = 1; round <= 4; round += 1) {
      expect(time.scheduled).toBe(1);
      stage.agree(START + round * 60_000);
    }
    expect(time.scheduled).toBe(0);
  });

  test("an identity renews a lease in each round while 2,100 of its leases expire", () => {
    const stage = storeOf();
    const { time } = stage.state;
    const { lease } = present(call(stage, { type: "grant", ttlMillis: 2_000 }, START), "a lease");
    const grants = Array.from({ length: 100 }, () => commandOf({ type: "grant", ttlMillis: 1_000 })).flat();
    for (let count = 0; count < 21; count += 1) {
      timestamp += 1;
      stage.execute(request("a", timestamp, grants));
      stage.execute(...stage.readings(START));
    }
    for (const [round, left] of [1_101, 101, 1].entries()) {
      expect(call(stage, { type: "keepAlive", lease }, START + 1_000 + round)).toMatchObject({ lease });
      expect([time.scheduled, time.serviceTime]).toEqual([left, START + 1_000 + round]);
    }
  });

  test("the pending leases of a cluster of level 3 whose time is ahead end in time once it is restored", () => {
    // Its agreed time is a day after START. The leases 1 and 2 have 1 s and 3 s left, and a request waits for the time.
    const saved = JSON.parse(readFileSync(new URL("leases-of-level-3.json", import.meta.url), "utf8"));
    let stage = storeOf({ saved, epoch: { number: 0, slotsBefore: 9, restoredAt: 1_800_000_000_000 } });
    expect(stage.execute(...stage.readings(START + 10_000))).toHaveLength(1);
    stage = storeOf({ after: stage });
    for (const millis of [11_000, 12_000, 12_999]) stage.agree(START + millis);
    expect(stage.state.time.scheduled).toBe(1);
    stage.agree(START + 13_000);
    expect(call(stage, { type: "timeToLive", lease: 2 }, START + 13_000)).toBeNull();
  });
});

describe("with the time of batches", () => {
  let timestamp = 0;
  function call(stage: Stage, millis: number, body: StoreRequest): ReturnType<typeof leaseIn> | undefined {
    timestamp += 1;
    const [results] = stage.execute(...timed(START + millis, request("a", timestamp, commandOf(body))));
    return results && leaseIn(results);
  }
  const restarted = (after: Stage): Stage => new Stage({}, { service: new KeyValue(), after });
  function withLease(ttlMillis: number): { stage: Stage; ask: StoreRequest } {
    const stage = new Stage({}, { service: new KeyValue() });
    const { lease } = present(call(stage, 0, { type: "grant", ttlMillis }), "a lease");
    return { stage, ask: { type: "timeToLive", lease } };
  }

  test("a lease is granted, counts down and ends without a round", () => {
    const { stage, ask } = withLease(2_000);
    expect(call(stage, 1_500, ask)?.remainingMillis).toBe(500);
    expect(call(restarted(stage), 1_000, ask)?.remainingMillis).toBe(500);
    expect(call(stage, 2_000, ask)).toBeNull();
  });

  test("readings that were collected during an outage do not hide it", () => {
    const { stage, ask } = withLease(8_000);
    for (let millis = 1_000; millis <= 20_000; millis += 1_000) stage.execute(...timed(START + millis));
    stage.execute(...stage.readings(START + 20_000));
    expect(call(stage, 20_000, ask)?.remainingMillis).toBe(5_000);
  });

  test("a round that batches have overtaken is no step of the clocks", () => {
    const { stage, ask } = withLease(HOUR);
    const early = stage.readings(START + 1_000);
    call(stage, 9_000, ask);
    const next = restarted(stage);
    next.execute(...early);
    expect(next.state.time.round).toBe(2);
    expect(call(next, 9_000, ask)?.remainingMillis).toBe(HOUR - 9_000);
  });

  test("clocks that were set back unnoticed need a round, after which leases count on", () => {
    const { stage, ask } = withLease(8_000);
    expect(call(stage, -HOUR, ask)).toBeUndefined();
    stage.execute(...stage.readings(START - HOUR));
    expect(stage.state.time.elapsed.offset).toBe(-HOUR);
  });

  test("a short lease late in a long interval shows no outage", () => {
    const { stage } = withLease(HOUR);
    call(stage, 9_000, { type: "grant", ttlMillis: 2_000 });
    stage.execute(...stage.readings(START + 9_500));
    expect(stage.state.time.leaseTime).toMatchObject({ now: START + 9_500, pausedMillis: 0 });
  });
});
