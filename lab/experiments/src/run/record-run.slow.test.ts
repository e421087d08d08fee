import { present } from "@destiny/core/kernel/invariant";
import { type Chain, chainOfWaits } from "@destiny/simulator/recording/chain-of-waits";
import type { Recording } from "@destiny/simulator/recording/format";
import { parseRecording, recordingLines } from "@destiny/simulator/recording/read-recording";
import type { Wait } from "@destiny/simulator/recording/waits";
import { expect, test } from "vitest";
import { SIMULATED } from "./protocols.ts";
import { recordRun } from "./record-run.ts";
import { closedLoad, type Scenario } from "./scenario.ts";
import { simulate } from "./simulate.ts";

const MILLI = 1_000;
const WAN = "uniform:20";
const WANTED = { from: undefined, to: Number.POSITIVE_INFINITY, limit: 100_000, command: "test" };

function scenarioOf(protocol: string, changes: Partial<Scenario> = {}): Scenario {
  return {
    protocol,
    replicas: 4,
    seed: 1,
    wan: WAN,
    profile: "paper-2022",
    without: [],
    exact: true,
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: closedLoad(3, 1, WAN),
    events: [],
    warmUp: 50 * MILLI,
    duration: 450 * MILLI,
    ...changes,
  };
}

function chainsOf(recording: Recording): readonly Chain[] {
  return recording.events.flatMap(({ id }) => chainOfWaits(recording, id) ?? []);
}

function total(waits: readonly Wait[]): number {
  return waits.reduce((sum, { from, to }) => sum + to - from, 0);
}

test.each(SIMULATED.map(({ name }) => name))(
  "%s: recording changes nothing, names every timer, and explains every latency",
  (name) => {
    // `rcc-waiting` executes nothing unless every replica has a client.
    const scenario = scenarioOf(name, { load: closedLoad(4, 1, WAN) });
    const { outcome, recording } = recordRun(scenario, WANTED);
    expect({ ...outcome, wall: null }).toEqual({ ...simulate(scenario), wall: null });
    const timers = recording.events.flatMap((event) => (event.type === "timer" ? event.name : []));
    expect(timers.filter((timer) => /^\d/.test(timer))).toEqual([]);
    const chains = chainsOf(parseRecording([...recordingLines(recording)].join("\n")));
    expect(chains.length).toBeGreaterThan(0);
    for (const { waits, latency } of chains) {
      expect(total(waits)).toBe(latency);
      expect([waits[0]?.text, waits.at(-1)?.text]).toEqual(["Request travels", "Reply travels"]);
      expect(waits.filter(({ kind }) => kind === "unknown")).toEqual([]);
      for (const wait of waits.filter(({ kind }) => kind === "slot"))
        expect(total(wait.parts)).toBe(total([wait]));
    }
  },
);

test("without costs, a command waits for whole hops of the network and for the order delay", () => {
  const changes = {
    without: ["cpu", "bandwidth", "jitter"],
    parameters: { orderBatchDelay: 50 * MILLI },
  } as const;
  const load = { type: "open", requestsPerSecond: 80 } as const;
  const chains = chainsOf(recordRun(scenarioOf("dqpbft", { ...changes, load }), WANTED).recording);
  const delayed = chains.filter(({ waits }) =>
    waits.some(({ kind, isSpliced }) => kind === "timer" && isSpliced),
  );
  expect(delayed.length).toBeGreaterThan(5);
  for (const { waits } of delayed) {
    const timers = waits.filter(({ kind }) => kind === "timer");
    expect(timers).toMatchObject([{ party: 0, text: 'the timer "order delay" runs' }]);
    expect(total(timers)).toBeLessThanOrEqual(50 * MILLI);
    // Messages of one link arrive a microsecond apart.
    for (const hop of waits.filter(({ kind }) => kind === "network"))
      expect(total([hop]) / MILLI).toBeCloseTo(10, 1);
  }
});

/**
 * The share of the latency, of commands of other coordinators, that is spent on replica 3 or waiting for it.
 */
function shareOfSlowReplica(protocol: string): number {
  const events = [{ type: "lag", at: 0, replicas: [3], delay: 200 * MILLI }] as const;
  const { recording } = recordRun(
    scenarioOf(protocol, { events, warmUp: 500 * MILLI, duration: 1_800 * MILLI }),
    WANTED,
  );
  const waits = chainsOf(recording).flatMap((chain) => (chain.waits[0]?.peer === 3 ? [] : chain.waits));
  return total(waits.filter(({ party, peer }) => party === 3 || peer === 3)) / total(waits);
}

test("a slow replica dominates the chains of other coordinators in RCC, and is absent from those in Destiny", () => {
  expect(shareOfSlowReplica("rcc")).toBeGreaterThan(0.8);
  expect(shareOfSlowReplica("destiny")).toBe(0);
});

test("a command that outlives the O-primary waits for the suspicion timer and the view change", () => {
  const events = [{ type: "crash", at: 600 * MILLI, replicas: [0] }] as const;
  const changes = { events, duration: 2_000 * MILLI, parameters: { suspicionDelay: 400 * MILLI } };
  const { recording } = recordRun(scenarioOf("destiny", changes), WANTED);
  expect(recording.header.from).toBe(100 * MILLI);
  const marks = recording.events.flatMap((event) => (event.type === "mark" ? [event.kind] : []));
  expect(marks).toEqual(expect.arrayContaining(["fault", "crash", "view-change", "new-view"]));
  const { waits, latency } = present(
    chainsOf(recording).toSorted((a, b) => b.latency - a.latency)[0],
    "a command",
  );
  expect(total(waits.filter(({ text }) => text.includes('"suspicion"')))).toBeGreaterThan(latency / 2);
  expect(waits.map(({ text }) => text)).toContain("Complaint travels");
});
