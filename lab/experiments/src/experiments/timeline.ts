import type { Micros } from "@destiny/core/kernel/ids";
import type { Scenario, ScenarioEvent } from "../run/scenario.ts";
import type { Course } from "./course.ts";
import { plannedCourse } from "./plan.ts";
import { exists, shownAs } from "./protocols.ts";
import { paperScenario, withParameters } from "./scenarios.ts";
import { loadForShare, TYPICAL_SEARCH } from "./search.ts";
import { SECOND, type TimelineCluster, type TimelineSpecification } from "./specification.ts";

/**
 * How long nobody is suspected of being slow, and how long a view change may take. Not compressed: round
 * trips are not either.
 */
const TIME_OUTS = { suspicionDelay: 2 * SECOND, viewChangeDelay: 2 * SECOND } as const;

/** The replica that presides over a protocol with one primary when a run begins. */
const FIRST_PRIMARY = 0;

/**
 * One run for each protocol that exists, and each size; then those in which a replica is killed at one of
 * many moments.
 */
export function timelineCourses(specification: TimelineSpecification): Course[] {
  const protocols = specification.protocols.filter(exists);
  const runs = protocols.flatMap((protocol) =>
    specification.clusters.map((cluster) => ({ protocol, cluster })),
  );
  const courses = runs.map(({ protocol, cluster }): Course => {
    const { batch, payloadBytes, seed, share, duration, compression } = specification;
    const { replicas } = cluster;
    const expectedRuns = TYPICAL_SEARCH.runs + 1;
    const seconds = TYPICAL_SEARCH.runs * TYPICAL_SEARCH.seconds + duration / compression / SECOND;
    const label = `${shownAs(protocol).label}, N = ${replicas}`;
    const about = { protocol, label, weight: (replicas * seconds) / expectedRuns, expectedRuns };
    return plannedCourse(about, function* () {
      const load = yield* loadForShare(
        specification,
        { protocol, replicas, batch, payloadBytes, seed },
        share,
      );
      yield [timelineScenario(specification, protocol, cluster, load)];
    });
  });
  return [...courses, ...protocols.map((protocol) => killCourse(specification, protocol))];
}

function killCourse(specification: TimelineSpecification, protocol: string): Course {
  const { cluster, moments, from, step, watched } = specification.kills;
  const scenarios = Array.from({ length: moments }, (_, index) =>
    killScenario(specification, protocol, from + index * step),
  );
  return {
    protocol,
    label: `${shownAs(protocol).label}, N = ${cluster.replicas}, ${moments} ${moments === 1 ? "kill" : "kills"}`,
    weight: (cluster.replicas * (from + watched)) / SECOND,
    expectedRuns: moments,
    next: (outcomeOf) => scenarios.filter((scenario) => outcomeOf(scenario) === undefined),
  };
}

/** A run that is measured from the kill on. */
function killScenario(specification: TimelineSpecification, protocol: string, at: Micros): Scenario {
  const { batch, payloadBytes, seed, kills } = specification;
  const { replicas, load, victim } = kills.cluster;
  const scenario = paperScenario(specification, {
    protocol,
    replicas,
    batch,
    payloadBytes,
    seed,
    load,
    warmUp: at,
    duration: at + kills.watched,
    events: [{ at, type: "crash", replicas: [killedOf(protocol, victim)] }],
  });
  return withParameters(scenario, TIME_OUTS);
}

/** Who is killed where the specification names a victim. */
function killedOf(protocol: string, victim: number): number {
  return shownAs(protocol).family === "single-primary" ? FIRST_PRIMARY : victim;
}

function timelineScenario(
  specification: TimelineSpecification,
  protocol: string,
  { replicas, victim }: TimelineCluster,
  load: number,
): Scenario {
  const { batch, payloadBytes, seed, compression, duration, doubling, killedAt } = specification;
  const compressed = (at: Micros): Micros => Math.round(at / compression);
  const events: ScenarioEvent[] = [
    { at: compressed(doubling.at), type: "scale-load", factor: 2, regions: doubling.regions },
    { at: compressed(killedAt), type: "crash", replicas: [killedOf(protocol, victim)] },
  ];
  const scenario = paperScenario(specification, {
    protocol,
    replicas,
    batch,
    payloadBytes,
    seed,
    load,
    // New requests are spread over half of it.
    warmUp: compressed(doubling.at / 4),
    duration: compressed(duration),
    events,
  });
  return withParameters(scenario, TIME_OUTS);
}
