import { present } from "@destiny/core/kernel/invariant";
import type { Scenario } from "../run/scenario.ts";
import { kneeOf, type LoadPoint } from "../statistics/knee.ts";
import type { Course, Lookup } from "./course.ts";
import { exists, shownAs } from "./protocols.ts";
import { crashedReplicas, loadPointOf, paperScenario } from "./scenarios.ts";
import type { Effort, Grid, LoadSteps, SweepSpecification } from "./specification.ts";

/** Loads that bring no more before the sweep ends. */
const PATIENCE = 2;

interface Line {
  readonly protocol: string;
  readonly replicas: number;
  readonly batch: number;
  readonly payloadBytes: number;
}

/** The courses of a sweep, for the protocols that exist. */
export function sweepCourses(specification: SweepSpecification): Course[] {
  return specification.grids.flatMap((grid) =>
    linesOf(grid, specification.protocols.filter(exists)).map((line) => new Sweep(specification, line)),
  );
}

function linesOf(grid: Grid, protocols: readonly string[]): Line[] {
  const { replicas, batches, payloadBytes } = grid;
  const wanted = protocols.filter((name) => isMeant(grid, name) && !grid.except?.includes(name));
  return wanted.flatMap((protocol) =>
    replicas.flatMap((n) =>
      batches.flatMap((batch) =>
        payloadBytes.map((bytes) => ({ protocol, replicas: n, batch, payloadBytes: bytes })),
      ),
    ),
  );
}

/** One protocol in one setting: the load is raised, then repeated at the knee with other seeds. */
class Sweep implements Course {
  readonly protocol: string;
  readonly label: string;
  readonly weight: number;
  readonly expectedRuns: number;
  readonly #specification: SweepSpecification;
  readonly #line: Line;
  readonly #effort: Effort;

  constructor(specification: SweepSpecification, line: Line) {
    const { protocol, replicas, batch, payloadBytes } = line;
    this.#specification = specification;
    this.#line = line;
    this.#effort = present(
      specification.efforts.find((effort) => isFor(effort, line)),
      `an effort for ${replicas} replicas`,
    );
    this.protocol = protocol;
    this.label = `${shownAs(protocol).label}, N = ${replicas}, ${batch} x ${payloadBytes} B`;
    this.weight = (replicas * replicas * (this.#effort.warmUp + this.#effort.measured)) / batch;
    this.expectedRuns = Math.ceil(this.#effort.steps.loads.length / 2) + this.#effort.seeds.length - 1;
  }

  next(outcomeOf: Lookup): readonly Scenario[] {
    const points: LoadPoint[] = [];
    const wanted = climb(this.#effort.steps, (load) => {
      const outcome = outcomeOf(this.#scenario(load, this.#firstSeed));
      if (outcome === undefined) return undefined;
      const point = loadPointOf(outcome);
      points.push(point);
      return point;
    });
    if (wanted !== undefined) return [this.#scenario(wanted, this.#firstSeed)];
    const knee = kneeOf(points).load;
    return this.#effort.seeds
      .map((seed) => this.#scenario(knee, seed))
      .filter((scenario) => outcomeOf(scenario) === undefined);
  }

  get #firstSeed(): number {
    return present(this.#effort.seeds[0], "a seed");
  }

  #scenario(load: number, seed: number): Scenario {
    const { loadFrom = 0, measured } = this.#effort;
    const warmUp = loadFrom + this.#effort.warmUp;
    const { crashed } = this.#specification;
    const { protocol, replicas } = this.#line;
    const scenario = paperScenario(this.#specification, {
      ...this.#line,
      load,
      seed,
      warmUp,
      duration: warmUp + measured,
      events:
        crashed === "none" ? [] : [{ at: 0, type: "crash", replicas: crashedReplicas(protocol, replicas) }],
    });
    return loadFrom === 0 ? scenario : { ...scenario, loadFrom };
  }
}

function isFor(effort: Effort, { protocol, replicas, batch }: Line): boolean {
  const { replicasMax, batchMax = Number.POSITIVE_INFINITY } = effort;
  return isMeant(effort, protocol) && replicas <= replicasMax && batch <= batchMax;
}

function isMeant({ families, protocols }: Grid | Effort, protocol: string): boolean {
  return protocols?.includes(protocol) ?? families?.includes(shownAs(protocol).family) ?? true;
}

type PointAt = (load: number) => LoadPoint | undefined;

/** The next load to try; undefined once the steps have ended. */
function climb(
  { loads, gain, saturation = Number.POSITIVE_INFINITY }: LoadSteps,
  pointAt: PointAt,
): number | undefined {
  let best = 0;
  let vain = 0;
  for (const load of loads) {
    const point = pointAt(load);
    if (point === undefined) return load;
    vain = point.throughput > best * (1 + gain) ? 0 : vain + 1;
    best = Math.max(best, point.throughput);
    if (vain === PATIENCE || !point.settled || (point.busy ?? 0) >= saturation) return undefined;
  }
  return undefined;
}
