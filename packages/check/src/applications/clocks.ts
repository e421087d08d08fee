import { COUNTER_MAX, type Digest, type Micros, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { encodeReading } from "@destiny/core/wire/clock-reading";
import { Forward } from "@destiny/core/wire/forward";
import { Request } from "@destiny/core/wire/request";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Harness } from "../harness/harness.ts";
import type { ClockDecision, ClockLie, LyingClockDecision } from "../plan/decisions.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";

const HOUR_MILLIS = 3_600_000;
/** A lie of this size lies within the tolerance of a right clock. */
const SLIGHT_MILLIS = 900;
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
};

/** Sets the clocks of correct replicas wrong, and lets those of faulty replicas lie. `round` gives the newest round of the agreed time. */
export function applyClocks(harness: Harness, round: () => number, tally: Tally): void {
  for (const decision of harness.plan.decisions) {
    if (decision.kind === "clock") setWrong(harness, decision, tally);
    if (decision.kind !== "lying-clock") continue;
    const random = new Random(decision.seed);
    harness.lyingClocks.set(decision.replica, () => {
      tally.fault("lying clock");
      return LIES[decision.lie](harness.world.wallTime, random);
    });
    if (decision.lie === "forging") forgeReadings(harness, decision, round, tally);
  }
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

/** Sends peers readings that nobody has asked for: of past, present and future rounds, and different ones with one timestamp. */
function forgeReadings(
  harness: Harness,
  { replica, seed }: LyingClockDecision,
  round: () => number,
  tally: Tally,
): void {
  const { world, faults } = harness;
  const random = new Random(seed).fork(1);
  const client = present(harness.allHostKeys[replica], "a host key");
  const sign = (digest: Digest): Uint8Array => {
    const result = world.trust.certify(replica, world.host(replica).subsystem, { type: "request", digest });
    return present(result.type === "certified" ? result.certificate : undefined, "a host's signature");
  };
  const forge = (timestamp: number): void => {
    const reading = { round: round() + random.below(4) - 1, clock: erratic(world.wallTime, random) };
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
