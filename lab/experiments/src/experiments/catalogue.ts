import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Parameters } from "@destiny/core/parameters";
import { openWan } from "@destiny/system/wan/wan";
import { openProfile } from "../profiles/open-profile.ts";
import { profileVariants } from "../profiles/variants.ts";
import { FIRST_PRIMARY } from "../run/crowd.ts";
import type { Scenario } from "../run/scenario.ts";
import type { Course } from "./course.ts";
import type { Plan } from "./plan.ts";
import { plannedCourse } from "./plan.ts";
import { exists, shownAs } from "./protocols.ts";
import { paperScenario, withParameters } from "./scenarios.ts";
import { loadForShare, TYPICAL_SEARCH } from "./search.ts";
import type {
  CountSpecification,
  Grid,
  SlowSpecification,
  Specification,
  Specifications,
} from "./specification.ts";
import { SECOND } from "./specification.ts";
import { PRODUCT_PROFILE } from "./specifications/common.ts";
import { FIG2 } from "./specifications/fig2.ts";
import { FIG7 } from "./specifications/fig7.ts";
import { FIG8, FIG9 } from "./specifications/fig8.ts";
import { FIG10 } from "./specifications/fig10.ts";
import { HEADLINES } from "./specifications/headlines.ts";
import { SLOW } from "./specifications/slow.ts";
import { sweepCourses } from "./sweep.ts";
import { timelineCourses } from "./timeline.ts";

type Variant = Pick<Scenario, "protocol" | "replicas"> & Pick<Parameters, "ordering">;

/** Nothing waits for company. */
const NO_DELAY = { batchDelay: 0, orderBatchDelay: 0 } as const;

/** The figures that can be regenerated. */
export const FIGURES = ["fig2", "fig3", "fig7", "fig8", "fig9", "fig10", "slow", "headlines"] as const;
export type FigureName = (typeof FIGURES)[number];

/** What each figure runs; Figure 3 runs nothing. */
export const SPECIFICATIONS: Readonly<Record<FigureName, Specifications | null>> = {
  fig2: FIG2,
  fig3: null,
  fig7: FIG7,
  fig8: FIG8,
  fig9: FIG9,
  fig10: FIG10,
  slow: SLOW,
  headlines: HEADLINES,
};

/** The courses of a specification, for the protocols that exist. */
export function coursesOf(specification: Specification): Course[] {
  switch (specification.kind) {
    case "sweep":
      return sweepCourses(specification);
    case "timeline":
      return timelineCourses(specification);
    case "count":
      return countCourses(specification);
    case "slow":
      return slowCourses(specification);
    case "headlines": {
      const { parts, wan, profile, protocols } = specification;
      const variants = profileVariants(openProfile(profile)).map(({ scale }) => ({ scale }));
      const courses = [{}, ...variants, { profile: PRODUCT_PROFILE }].flatMap((machine) =>
        parts.flatMap((part) => coursesOf({ ...onNetwork(part, wan), ...machine })),
      );
      return courses.filter(({ protocol }) => protocols.includes(protocol));
    }
  }
}

/** What of a figure is to be run; without either, all of it. */
export interface Selection {
  /** These protocols alone, whether or not the specification names them. */
  readonly protocols?: readonly string[];
  /** Clusters of these sizes alone, of those that the specification has. */
  readonly sizes?: readonly number[];
}

/** The same for a part of it. Throws {@link ConfigurationError} if it has no cluster of such a size. */
export function restrictedTo(specification: Specification, { protocols, sizes }: Selection): Specification {
  const chosen = protocols === undefined ? specification : { ...specification, protocols };
  if (sizes === undefined) return chosen;
  const known = sizesOf(specification);
  if (!sizes.some((size) => known.includes(size)))
    throw new ConfigurationError(
      `no clusters of ${sizes.join(", ")} here: give --replicas one of ${known.join(", ")}`,
    );
  const within = (size: number): boolean => sizes.includes(size);
  switch (chosen.kind) {
    case "sweep": {
      const grids = chosen.grids.map((grid) => ({ ...grid, replicas: sizesIn(grid).filter(within) }));
      return { ...chosen, grids };
    }
    case "timeline": {
      const moments = within(chosen.kills.cluster.replicas) ? chosen.kills.moments : 0;
      const clusters = chosen.clusters.filter(({ replicas }) => within(replicas));
      return { ...chosen, clusters, kills: { ...chosen.kills, moments } };
    }
    case "count":
      return { ...chosen, replicas: chosen.replicas.filter(within) };
    case "slow":
      return chosen;
    case "headlines": {
      const parts = chosen.parts.filter((part) => sizesOf(part).some(within));
      return { ...chosen, parts: parts.map((part) => restrictedTo(part, { sizes })) };
    }
  }
}

function sizesIn({ replicas, onRequest = [] }: Grid): number[] {
  return [...replicas, ...onRequest];
}

/** The sizes of cluster that a selection may name. */
export function sizesOf(specification: Specification): readonly number[] {
  switch (specification.kind) {
    case "sweep":
      return [...new Set(specification.grids.flatMap(sizesIn))];
    case "timeline":
      return [...specification.clusters, specification.kills.cluster].map(({ replicas }) => replicas);
    case "count":
      return specification.replicas;
    case "slow":
      return [specification.replicas];
    case "headlines":
      return [...new Set(specification.parts.flatMap(sizesOf))];
  }
}

/**
 * The same on another network. Where load rises in some regions only, it does in all but the last. Throws
 * `ConfigurationError`.
 */
export function onNetwork(specification: Specification, wan: string): Specification {
  const { regions } = openWan(wan);
  if (specification.kind !== "timeline") return { ...specification, wan };
  const doubled = regions.length === 1 ? regions : regions.slice(0, -1);
  return { ...specification, wan, doubling: { ...specification.doubling, regions: doubled } };
}

/** Protocols that a specification names and the catalogue does not have yet. */
export function missingFrom({ protocols }: Specification): string[] {
  return protocols.filter((name) => !exists(name));
}

/**
 * For each protocol that exists and each size one run with one request at a time, in which nothing takes time
 * but the way; two where there are two ways to order, the optimistic and the pessimistic one (DQBFT section
 * 3.2.1).
 */
function countCourses(specification: CountSpecification): Course[] {
  return specification.protocols.filter(exists).flatMap((protocol) => {
    const { label, family } = shownAs(protocol);
    const orderings =
      family === "dqbft" ? (["optimistic", "pessimistic"] as const) : (["optimistic"] as const);
    return specification.replicas.flatMap((replicas) =>
      orderings.map((ordering): Course => {
        const scenario = countScenario(specification, { protocol, replicas, ordering });
        return {
          protocol,
          label: `${label}, N = ${replicas}, ${ordering}`,
          weight: replicas,
          expectedRuns: 1,
          next: (outcomeOf) => (outcomeOf(scenario) === undefined ? [scenario] : []),
        };
      }),
    );
  });
}

function countScenario(
  specification: CountSpecification,
  { protocol, replicas, ordering }: Variant,
): Scenario {
  const { payloadBytes, seed, warmUp, measured } = specification;
  const choice = { protocol, replicas, batch: 1, payloadBytes, seed, load: 1, warmUp };
  const scenario = paperScenario(specification, { ...choice, duration: warmUp + measured });
  const parameters = { ...NO_DELAY, ordering };
  return { ...scenario, without: ["cpu", "bandwidth", "jitter"], exact: true, parameters };
}

/** For each protocol a search for its peak, then one run for each choice of slow replicas. */
function slowCourses(specification: SlowSpecification): Course[] {
  const { replicas, counts, countsWithPrimary, duration } = specification;
  const runs = counts.length + countsWithPrimary.length;
  const expectedRuns = TYPICAL_SEARCH.runs + runs;
  const seconds = (TYPICAL_SEARCH.runs * TYPICAL_SEARCH.seconds + (runs * duration) / SECOND) / expectedRuns;
  return specification.protocols.filter(exists).map((protocol) => {
    const label = `${shownAs(protocol).label}, N = ${replicas}, slow replicas`;
    const about = { protocol, label, weight: replicas * seconds, expectedRuns };
    return plannedCourse(about, () => slowPlan(specification, protocol));
  });
}

function* slowPlan(specification: SlowSpecification, protocol: string): Plan {
  const { replicas, batch, payloadBytes, seed, counts, countsWithPrimary } = specification;
  const { share, delay, slowFrom, warmUp, duration, parameters } = specification;
  const subject = { protocol, replicas, batch, payloadBytes, seed };
  const load = yield* loadForShare(specification, subject, share);
  // Neighbours by number are in different regions.
  const last = (count: number): number[] => Array.from({ length: count }, (_, each) => replicas - 1 - each);
  const choices = [
    ...counts.map(last),
    ...countsWithPrimary.map((count) => [FIRST_PRIMARY, ...last(count - 1)]),
  ];
  yield choices.map((slow): Scenario => {
    const events = [{ at: slowFrom, type: "lag", replicas: slow, delay } as const];
    const scenario = paperScenario(specification, { ...subject, load, warmUp, duration, events });
    return withParameters(scenario, parameters);
  });
}
