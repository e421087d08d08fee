import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { COUNTER_MAX, type Micros, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch, requestsOf } from "@destiny/core/wire/peers/batch";
import { batchReadingFields, batchReadingOf, isBatchReading } from "@destiny/core/wire/peers/batch-reading";
import { encodeReading, readingOf } from "@destiny/core/wire/peers/clock-reading";
import { Forward } from "@destiny/core/wire/peers/forward";
import type { Value } from "@destiny/core/wire/value";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import type { Harness } from "../harness/harness.ts";
import type { ModelTime } from "../oracles/model/model-time.ts";
import type { ClockDecision, ClockJumpDecision, ClockLie, LyingClockDecision } from "../plan/decisions.ts";
import { encodeKeyed } from "../plan/operations.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";

const SHIFTS_MILLIS = [-5_000, -1_000, 1_000, 5_000];

const HOUR_MILLIS = 3_600_000;
/** A lie of this size lies within the tolerance of a right clock. */
const SLIGHT_MILLIS = 900;
const FALSE_STEPS_MILLIS = [SLIGHT_MILLIS, -SLIGHT_MILLIS, -SLIGHT_MILLIS, 5_000, -5_000];
const BURSTS = 20;
const FORGERIES = 25;
const FORGERY_PERIOD: Micros = 300_000;

/** What each kind of lying clock shows when a right clock shows `now`. */
const LIES: Readonly<Record<ClockLie, (now: number, random: Random) => number>> = {
  "far ahead": (now) => now + HOUR_MILLIS,
  "far behind": (now) => now - HOUR_MILLIS,
  "slightly ahead": (now) => now + SLIGHT_MILLIS,
  "slightly behind": (now) => now - SLIGHT_MILLIS,
  erratic,
  forging: erratic,
  "false steps": (now) => now,
  bursting: (now) => now - HOUR_MILLIS,
};

/** The newest round and the newest agreed time. */
type TimeSoFar = Pick<ModelTime, "round" | "now">;

/** The newest round in which a batch has the reading of a correct replica; 0 if it has none. */
export function newestRoundIn(batch: Value, { allHostKeys, faulty }: Harness): number {
  const hosts = allHostKeys.filter((_, self) => !faulty.has(self));
  const requests = requestsOf(batch, digestOf).filter(({ client, valid }) => valid && hosts.includes(client));
  return Math.max(0, ...requests.map((request) => readingOf(request)?.round ?? 0));
}

/** Sets the clocks of correct replicas wrong, and lets those of faulty replicas lie. */
export function applyClocks(harness: Harness, time: TimeSoFar, tally: Tally): void {
  for (const decision of harness.plan.decisions) {
    if (decision.kind === "clock") setWrong(harness, decision, tally);
    if (decision.kind === "clock-jump") jumpAhead(harness, decision, time, tally);
    if (decision.kind !== "lying-clock") continue;
    lie(harness, decision, time, tally);
    if (decision.lie === "forging") forgeReadings(harness, decision, () => time.round, tally);
    misuseReadings(harness, decision, tally);
    if (decision.lie === "bursting") sendBursts(harness, decision, tally);
  }
}

/**
 * The monotonic clock follows the lies, so that the replica's code reports no steps. For false steps, it
 * alone steps in each round.
 */
function lie(
  harness: Harness,
  { replica, lie: kind, seed }: LyingClockDecision,
  time: TimeSoFar,
  tally: Tally,
): void {
  const random = new Random(seed);
  let round = 0;
  let stepped = 0;
  harness.clocks.liars.set(replica, () => {
    tally.fault("lying clock");
    const clock = LIES[kind](harness.world.wallTime, random);
    if (kind === "false steps" && round !== time.round) stepped += oneOf(FALSE_STEPS_MILLIS, random);
    round = time.round;
    return { clock, monotonic: clock - stepped };
  });
}

/** Replicas cannot judge a jump before their first agreed time, so the clocks jump only if there is one. */
function jumpAhead(
  { world, clocks }: Harness,
  { from, until }: ClockJumpDecision,
  time: TimeSoFar,
  tally: Tally,
): void {
  world.engine.after(from, () => {
    if (time.now === 0) return;
    tally.fault("jump of all clocks");
    clocks.jumpMillis = 24 * HOUR_MILLIS;
  });
  world.engine.after(until, () => {
    clocks.jumpMillis = 0;
  });
}

/**
 * A client of the faulty replica sends more requests that read the time than may wait, as fast as that
 * replica proposes them.
 */
function sendBursts(harness: Harness, { replica, seed }: LyingClockDecision, tally: Tally): void {
  const { world, plan, parameters } = harness;
  const client = harness.addByzantineClient(replica);
  const operations = [encodeOperation(OperationKind.Receipt, encodeKeyed({ type: "get", key: 1_000 }))];
  let timestamp = 0;
  world.engine.after(new Random(seed).below(plan.troubleMicros), () =>
    client.every(plan.latency.max, BURSTS, () => {
      tally.fault("burst of requests for the time");
      for (let count = 0; count < parameters.pipeline; count += 1) {
        timestamp += 1;
        client.send(replica, { type: "submit", request: client.request(timestamp, operations) });
      }
    }),
  );
}

function erratic(now: number, random: Random): number {
  if (random.chance(0.2)) return oneOf([0, COUNTER_MAX], random);
  return now + random.below(5_000) - 2_500;
}

/** The offsets of several decisions for one replica add up. */
function setWrong(
  { world }: Harness,
  { replica, from, until, offsetMillis }: ClockDecision,
  tally: Tally,
): void {
  const shift = (millis: number): void =>
    world.setClockOffset(replica, world.clockOf(replica) - world.wallTime + millis);
  world.engine.after(from, () => {
    tally.fault("wrong clock");
    shift(offsetMillis);
  });
  if (until !== null) world.engine.after(until, () => shift(-offsetMillis));
}

/**
 * Sends peers readings that nobody has asked for: of past, present and future rounds, and different ones with
 * one timestamp.
 */
function forgeReadings(
  harness: Harness,
  { replica, seed }: LyingClockDecision,
  round: () => number,
  tally: Tally,
): void {
  const { world, faults } = harness;
  const random = new Random(seed).fork(1);
  const client = present(harness.allHostKeys[replica], "a host key");
  const sign = hostSigner(harness, replica);
  const forge = (timestamp: number): void => {
    const reading = {
      round: round() + random.below(4) - 1,
      clock: erratic(world.wallTime + harness.clocks.leapMillis(), random),
      elapsed: random.chance(0.5) ? erratic(world.wallTime, random) : undefined,
    };
    const request = Request.create(
      { client, timestamp, operations: [encodeReading(reading)] },
      digestOf,
      sign,
    );
    const to = (replica + 1 + random.below(faults.n - 1)) % faults.n;
    world.network.send({ from: replica, to, instance: ROOT, content: new Forward(request) });
    tally.fault("forged reading");
  };
  for (let count = 1; count <= FORGERIES; count += 1) {
    world.engine.after(count * FORGERY_PERIOD, () => {
      forge(count * 10);
      forge(count * 10);
    });
  }
}

/** Signs requests with a faulty replica's host key. */
function hostSigner({ world }: Harness, replica: ReplicaId): (digest: Digest) => Uint8Array {
  return (digest) => {
    const result = world.trust.certify(replica, world.host(replica).subsystem, { type: "request", digest });
    return present(result.type === "certified" ? result.certificate : undefined, "a host's signature");
  };
}

/**
 * Lets a faulty proposer replace the readings of its batches: by those of its first batch, by several false
 * ones of its own, or by a false one beside those of its peers.
 */
function misuseReadings(harness: Harness, { replica, seed }: LyingClockDecision, tally: Tally): void {
  const random = new Random(seed).fork(2);
  const host = present(harness.allHostKeys[replica], "a host key");
  const shifted = (genuine: Request, millis: number): Request => {
    const reading = batchReadingOf(genuine);
    const clock = harness.world.wallTime + harness.clocks.leapMillis() + millis;
    const fields = batchReadingFields(host, { ...reading, clock, elapsed: clock });
    return Object.assign(Request.create(fields, digestOf, hostSigner(harness, replica)), { valid: true });
  };
  let first: readonly Request[] | undefined;
  const censor = harness.censors.get(replica);
  harness.censors.set(replica, (proposed) => {
    const batch = censor?.(proposed) ?? proposed;
    const requests = requestsOf(batch, valueHash);
    const readings = requests.filter(isBatchReading);
    const [genuine] = readings;
    if (genuine === undefined) return batch;
    first ??= readings;
    tally.fault("misused readings of a batch");
    const shift = oneOf(SHIFTS_MILLIS, random);
    const own = Array.from({ length: harness.faults.n }, (_, index) => shifted(genuine, shift + index));
    const instead = oneOf([first, own, [...readings, shifted(genuine, shift)]], random);
    return encodeBatch([...requests.filter((each) => !isBatchReading(each)), ...instead], valueHash);
  });
}
