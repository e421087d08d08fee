import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { BYTES_PER_MEGABIT } from "../links/simulate-links.ts";

/** A higher load; no message passes between replicas; replica 0 ends for good; all replicas are down. */
export const TRIGGERS = ["spike", "pause", "kill", "restart"] as const;
/** What the faulty replicas do. `faulty-replicas.ts` describes it. */
export const FAULTS = ["none", "refuse", "stall", "silent", "permit", "delay", "trickle"] as const;

/** One run with a crowd. Loads are multiples of the capacity. */
export interface CrowdPlan {
  readonly seed: number;
  readonly protocol: string;
  readonly replicas: number;
  /** Each user has a key and connections of its own. */
  readonly users: number;
  /** Whether users begin at each replica in turn, as those of different sites do, or all at replica 0. */
  readonly spread: boolean;
  readonly mbit: number;
  /** The round trip between any two machines, in milliseconds. */
  readonly rtt: number;
  readonly bytes: number;
  /** In puts per second. If absent, it is measured with eight busy connections. */
  readonly capacity?: number;
  readonly base: number;
  readonly spike: number;
  readonly trigger: (typeof TRIGGERS)[number];
  /** How long the trigger lasts. */
  readonly seconds: number;
  /** The seconds for which a run goes on without a recovery, after the time allowed for it. */
  readonly overtime?: number;
  readonly fault: (typeof FAULTS)[number];
}

const PROTOCOLS = ["dqpbft", "dqpbft", "destiny", "destiny", "dqhybster", "dqsbft", "single-pbft"];
/** Small clusters and crowds are more frequent, because large ones take minutes to simulate. */
const REPLICAS = [4, 4, 4, 4, 4, 5, 7, 7, 10, 19];
const USERS = [50, 100, 200, 200, 300, 500, 1_000, 1_500, 5_000];
const USERS_PER_MEGABIT_MAX = 300;
const REPLICAS_PER_MEGABIT_MAX = 5;
/** The values that one link can carry in a second. */
const VALUES_PER_SECOND = { min: 30, max: 700 };

/** Draws a plan. What is `given` replaces the drawn value, and the later draws suit it. */
export function drawCrowdPlan(seed: number, given: Partial<CrowdPlan> = {}): CrowdPlan {
  const random = new Random(seed);
  const draw = <Name extends keyof CrowdPlan>(
    name: Name,
    list: readonly CrowdPlan[Name][],
  ): CrowdPlan[Name] => {
    const drawn = list[random.below(list.length)];
    return present(given[name] ?? drawn, `a value for ${name}`);
  };
  const protocol = draw("protocol", PROTOCOLS);
  const replicas = draw("replicas", REPLICAS);
  const users = draw("users", USERS);
  const thinnest = Math.ceil(Math.max(users / USERS_PER_MEGABIT_MAX, replicas / REPLICAS_PER_MEGABIT_MAX));
  const mbit = draw("mbit", [thinnest, 2 * thinnest, 4 * thinnest]);
  const sizeAt = (perSecond: number): number => Math.round((mbit * BYTES_PER_MEGABIT) / perSecond);
  const sizes = [500, 900, 2_000, 8_000, 30_000].map((size) =>
    Math.min(Math.max(size, sizeAt(VALUES_PER_SECOND.max)), sizeAt(VALUES_PER_SECOND.min)),
  );
  const trigger = draw("trigger", ["spike", ...TRIGGERS]);
  const mayHaveFault = random.chance(0.5) && faultyOf({ protocol, replicas, trigger }).length > 0;
  return {
    ...given,
    seed,
    protocol,
    replicas,
    users,
    mbit,
    trigger,
    bytes: draw("bytes", sizes),
    rtt: draw("rtt", [10, 20, 60]),
    spread: draw("spread", [false, true]),
    base: draw("base", [0.1, 0.2, 0.3]),
    spike: draw("spike", [1.5, 2, 3, 5]),
    seconds: draw("seconds", [5, 10]),
    fault: draw("fault", mayHaveFault ? FAULTS.slice(1) : ["none"]),
  };
}

/** The replicas that have a plan's fault: the first f, where most users begin, except one that is killed. */
export function faultyOf({
  protocol,
  replicas,
  trigger,
}: Pick<CrowdPlan, "protocol" | "replicas" | "trigger">): number[] {
  const { f } = present(loadedProtocol(protocol), "a protocol of the catalogue").faults(replicas, 0);
  return Array.from({ length: f }, (_, replica) => replica).slice(trigger === "kill" ? 1 : 0);
}
