// Why each headline result differs from the paper's, and the runs that show the cause.
import { present } from "@destiny/core/kernel/invariant";
import type { Course, Lookup } from "../experiments/course.ts";
import { type Plan, plannedCourse } from "../experiments/plan.ts";
import { loadPointOf } from "../experiments/scenarios.ts";
import { SECOND } from "../experiments/specification.ts";
import type { RunResult } from "../run/run-result.ts";
import type { Scenario } from "../run/scenario.ts";
import { saturationLoadOf } from "../statistics/equal-clients.ts";
import type { Line } from "../statistics/line.ts";
import { reactionOf, timelineOf } from "../statistics/timeline.ts";
import { type Evidence, MissingEvidence } from "./evidence.ts";
import { DESTINY, DQPBFT, DQSBFT, MIRBFT, PRIME, RCC, RCC_SBFT } from "./metrics/names.ts";

interface Cause {
  readonly reason: string;
  /** Repeats runs of the figures with the cause switched, and says what they show. */
  readonly trial?: (evidence: Evidence) => Plan<string>;
}

const LARGEST = 301;
/** The size of Figure 10, and of the paper's figures for the use of processors. */
const MIDDLE = 97;

/** By the id of the headline. */
const CAUSES: Readonly<Record<string, Cause>> = {
  throughput: {
    reason:
      "The paper's ratio is that to systems whose event loop counts two or three votes of every replica for each batch, whereas Prime counts one, and RCC over SBFT none.",
    *trial(evidence) {
      const [destiny, prime, rcc, linear] = linesOf(evidence, LARGEST, DESTINY, PRIME, RCC, RCC_SBFT);
      const { scenario } = prime.knee.outcome;
      // Fewer answers a second make each one later, so the run needs longer.
      const longer = { warmUp: scenario.duration, duration: 3 * scenario.duration - 2 * scenario.warmUp };
      const { throughput } = yield* pointOf({ ...scenario, ...longer, scale: { "receive.PrimeAcks": 2 } });
      return `At 301 replicas RCC over SBFT has ${times(linear.peak.throughput / rcc.peak.throughput)} the throughput of RCC over PBFT. If a vote of Prime costs as much as two, Destiny has ${times(destiny.peak.throughput / throughput)} its throughput. The authors' Prime is slower than ours: its event loop hashes an N × N matrix for each summary that it receives. That is read in their code, and not simulated.`;
    },
  },
  latency: {
    reason:
      "Distance decides the ratio to Prime, whereas the votes of one round of all 301 replicas keep the event loop of RCC, MirBFT and Dispel busy for over half a second. The paper does not name the loads that it compares.",
    *trial(evidence) {
      const [destiny, prime, rcc] = linesOf(evidence, LARGEST, DESTINY, PRIME, RCC);
      const own = yield* networkLatency(destiny);
      const ofPrime = times(own / (yield* networkLatency(prime)));
      return `If processors take no time, Destiny has ${ofPrime} the latency of Prime, and ${times(own / (yield* networkLatency(rcc)))} that of RCC.`;
    },
  },
  "throughput-dqsbft": {
    reason:
      "Both peaks are limited by the one certificate that each replica verifies for a batch, but DQSBFT answers later, and so needs more clients to reach its peak.",
    *trial(evidence) {
      const lines = linesOf(evidence, MIDDLE, DESTINY, DQSBFT);
      const load = {
        type: "closed",
        clientsPerRegion: Math.round(saturationLoadOf(lines[0])),
        inFlight: 1,
      } as const;
      const equal = yield lines.map(({ knee }) => ({ ...knee.outcome.scenario, load }));
      const [own, other] = equal.map(processorUse);
      const [destiny, dqsbft] = linesOf(evidence, LARGEST, DESTINY, DQSBFT);
      const free = ({ knee }: Line) => pointOf({ ...knee.outcome.scenario, scale: { combine: 0 } });
      const ratio = (yield* free(destiny)).throughput / (yield* free(dqsbft)).throughput;
      return `With equal clients at 97 replicas, Destiny uses ${own} of its processors and DQSBFT ${other}. The paper reports 95 % and 65 %, so we infer that it compared the two in this way. Its own explanation is the combining of shares; if combining costs nothing, the ratio of the peaks at 301 replicas is ${times(ratio)}.`;
    },
  },
  "latency-dqsbft": {
    reason:
      "Destiny waits for the nearer half of the replicas and DQSBFT for the farthest one, which gives up to 40 %, but 70 % needs an overloaded DQSBFT.",
    *trial(evidence) {
      const [destiny, dqsbft] = linesOf(evidence, LARGEST, DESTINY, DQSBFT);
      const distance = (yield* networkLatency(destiny)) / (yield* networkLatency(dqsbft));
      const top = present(dqsbft.points.at(-1), "a point");
      const { load, latencyMs } =
        destiny.points.find((each) => each.load >= saturationLoadOf(destiny)) ?? destiny.peak;
      return `If processors take no time, the ratio at 301 replicas is ${times(distance)}. If DQSBFT has ${times(top.load / load)} the clients of a saturated Destiny, it is ${times(latencyMs / top.latencyMs)}.`;
    },
  },
  scale: {
    reason:
      "Destiny scales as the paper says, but so does every protocol in which a replica's work for a batch does not grow with N, so its lead is as small as in claim 3.",
  },
  "uneven-load": {
    reason:
      "In large clusters, RCC and MirBFT gain less from any further load, even or uneven. Ours propose an empty batch where a replica has no command, whereas the authors' RCC waits for that replica, and Prime has no rounds.",
    *trial(evidence) {
      const scenario = evidence.scenario({ figure: "fig10", protocol: RCC, replicas: MIDDLE });
      const [waiting] = yield [{ ...scenario, protocol: "rcc-waiting", duration: endOfLoad(scenario) }];
      const [own, mirbft, rcc, ofWaiting] = [
        evidence.reaction(DQPBFT, MIDDLE),
        evidence.reaction(MIRBFT, MIDDLE),
        evidence.reaction(RCC, MIDDLE),
        reactionOf(timelineOf(present(waiting, "an outcome"))),
      ].map(({ before, after }) => times(after / before));
      return `If nine of ten regions double their load, DQPBFT with 97 replicas gains ${own}, MirBFT ${mirbft} and RCC ${rcc}. If RCC waits, it gains ${ofWaiting}; the paper reports no gain.`;
    },
  },
  "slow-replica": {
    reason:
      "The paper infers this claim from its uneven load, whereas here all messages of one replica take 300 ms longer, which delays every round of RCC and MirBFT, and neither DQPBFT nor Prime.",
  },
};

/** The runs that show the causes, for the figures that are recorded. */
export function causeCourses(evidence: Evidence): Course[] {
  return Object.entries(CAUSES).flatMap(([label, { trial }]) => {
    const first = trial && unlessMissing(() => trial(evidence).next([]).value[0]);
    if (trial === undefined || typeof first !== "object") return [];
    const about = { protocol: first.protocol, label, weight: first.replicas, expectedRuns: 3 };
    const { next } = plannedCourse(about, () => trial(evidence));
    return { ...about, next: (lookup) => unlessMissing(() => next(lookup)) ?? [] };
  });
}

/** The cause of a headline's difference, and what its runs show if they are recorded. */
export function causeText(id: string, evidence: Evidence, lookup: Lookup): string {
  const { reason, trial } = present(CAUSES[id], `a cause for ${id}`);
  if (trial === undefined) return reason;
  const shown = unlessMissing(() => resultOf(trial(evidence), lookup));
  return `${reason} ${shown ?? "The runs that test this cause are missing."}`;
}

function resultOf(plan: Plan<string>, lookup: Lookup): string | undefined {
  let step = plan.next([]);
  while (!step.done) {
    const outcomes = step.value.flatMap((scenario) => lookup(scenario) ?? []);
    if (outcomes.length < step.value.length) return undefined;
    step = plan.next(outcomes);
  }
  return step.value;
}

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MissingEvidence) return undefined;
    throw error;
  }
}

function linesOf<Names extends readonly string[]>(evidence: Evidence, replicas: number, ...protocols: Names) {
  return protocols.map((protocol) => evidence.line({ figure: "fig8", protocol, replicas })) as {
    [Index in keyof Names]: Line;
  };
}

function* pointOf(scenario: Scenario): Plan<{ throughput: number; latencyMs: number }> {
  return loadPointOf(present((yield [scenario])[0], "an outcome"));
}

/** The mean latency at the lowest load, if processors take no time. */
function* networkLatency({ points }: Line): Plan<number> {
  const { scenario } = present(points[0], "a point").outcome;
  return (yield* pointOf({ ...scenario, warmUp: SECOND, duration: 2 * SECOND, without: ["cpu"] })).latencyMs;
}

/** The time after the kill is not read, and costs much to simulate. */
function endOfLoad({ events }: Scenario): number {
  return Math.max(...events.map(({ at }) => at)) + SECOND;
}

function processorUse({ roles, scenario }: RunResult): string {
  const busy = roles.reduce((sum, { replicas, busy }) => sum + replicas * busy.processors, 0);
  return `${Math.round((100 * busy) / scenario.replicas)} %`;
}

function times(value: number): string {
  return `${value.toFixed(2)}×`;
}
