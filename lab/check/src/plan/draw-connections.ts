import { Random } from "@destiny/core/kernel/random";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { type ConnectDecision, type Decision, faultyIn } from "./decisions.ts";
import { drawOperation } from "./draw.ts";
import { lightened, suspectsIn } from "./draw-changes.ts";
import { oneOf, type Plan, shuffled } from "./plan.ts";

/** Keeps this random stream apart from those of the rest of the plan. */
const STREAM = 5_000;
const CONNECTS_MAX = 4;
const TWIN_CALLS = 4;
const TWIN_PAUSE_MICROS = 200_000;
/** A client table of this size allows each identity two sessions. */
const FEW_SESSIONS = 32;
/** Right, or a second or an hour off. */
const CLOCK_OFFSETS = [0, 0, 1_000, -1_000, 3_600_000, -3_600_000];

/**
 * The plan with clients that connect again and share keys, and with replicas that lie to clients. Half of the
 * plans begin at the oldest feature level. Half of a plan's changes remove a client's
 * key or admit it again.
 */
export function withConnections(plan: Plan, maxFaulty: number): Plan {
  const random = new Random(plan.seed).fork(STREAM);
  const level = random.chance(0.5) && { featureLevel: OLDEST_FEATURE_LEVEL };
  const table = random.chance(0.3) && { clientsMax: FEW_SESSIONS };
  const parameters = { ...level, ...table, ...plan.parameters };
  const mayClone = plan.applications !== true;
  const liars = drawLiars(random.fork(3), plan, maxFaulty);
  const [home = random.below(plan.n)] = faultyIn(liars);
  const decisions = [
    ...(plan.changes === true
      ? withClientChanges(random.fork(1), plan)
      : lightened(random.fork(1), plan.decisions)),
    ...drawConnects(random.fork(2), plan),
    ...drawTwins(random.fork(4), plan, { home, isClone: mayClone && random.chance(0.5) }),
    ...liars,
  ];
  return { ...plan, connections: true, parameters, decisions };
}

/**
 * The model of the agreed time does not know what becomes of a removed key's leases, so plans with
 * applications keep their changes.
 */
function withClientChanges(random: Random, { decisions, applications }: Plan): readonly Decision[] {
  if (applications === true) return decisions;
  return decisions.map((each) =>
    each.kind === "change" && random.chance(0.5)
      ? { ...each, type: "clients", position: random.below(2) }
      : each,
  );
}

function drawConnects(random: Random, { homes, n, troubleMicros }: Plan): ConnectDecision[] {
  const sharesKeys = random.chance(0.5);
  return homes.flatMap((_, client) =>
    Array.from(
      { length: random.below(CONNECTS_MAX + 1) },
      (): ConnectDecision => ({
        kind: "connect",
        at: random.chance(0.2) ? 0 : random.below(troubleMicros),
        client,
        keyOf: sharesKeys ? random.below(Math.min(2, homes.length)) : client,
        home: random.below(n),
        clockOffsetMillis: random.chance(0.25) ? null : oneOf(CLOCK_OFFSETS, random),
        seed: random.next(),
      }),
    ),
  );
}

/**
 * Two processes that start together with one key and right clocks, and make their calls at the same moments,
 * as two gateways may. Clones also draw the same session. Only the digest tells their requests apart, so
 * clones put different values, and then connect anew.
 */
function drawTwins(
  random: Random,
  { homes, troubleMicros }: Plan,
  { home, isClone }: { home: number; isClone: boolean },
): Decision[] {
  if (homes.length < 2 || random.chance(0.25)) return [];
  const start = random.below(troubleMicros - TWIN_CALLS * TWIN_PAUSE_MICROS);
  const connect = (client: number, at: number): ConnectDecision => {
    return {
      kind: "connect",
      at,
      client,
      keyOf: 0,
      home,
      clockOffsetMillis: 0,
      seed: random.next(),
    };
  };
  const common = drawOperation(random, 2);
  const original = connect(0, start);
  return [0, 1].flatMap((client): Decision[] => {
    const calls = Array.from({ length: TWIN_CALLS }, (_, index): Decision => {
      const own = { type: "put", key: 0, value: random.next() } as const;
      const operation = isClone || index % 2 === 1 ? own : common;
      return { kind: "command", at: start + index * TWIN_PAUSE_MICROS, client, operations: [operation] };
    });
    if (!isClone) return [connect(client, start), ...calls];
    return [
      { ...original, client, isClone },
      ...calls,
      connect(client, start + TWIN_CALLS * TWIN_PAUSE_MICROS),
    ];
  });
}

/** The replicas that are faulty anyway, and others while there is room among the f. */
export function drawLiars(random: Random, { decisions, n }: Plan, maxFaulty: number): Decision[] {
  if (random.chance(0.2)) return [];
  const suspects = suspectsIn(decisions);
  const others = shuffled(n, random).filter((replica) => !suspects.has(replica));
  const liars = [...faultyIn(decisions), ...others.slice(0, Math.max(0, maxFaulty - suspects.size))];
  return liars.map((replica) => ({ kind: "lying-server", replica, seed: random.next() }));
}
