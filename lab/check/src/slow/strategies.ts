import { type Micros, ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { ExecSig } from "@destiny/core/wire/peers/messages";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import type { LinkFault } from "@destiny/simulator/network/link-end";
import type { Parcel } from "@destiny/simulator/network/network";
import { PutLoad } from "../links/put-load.ts";
import type { SlowCluster } from "./slow-cluster.ts";
import type { SlowPlan, StrategyName } from "./slow-plan.ts";

const HOUR: Micros = 3_600_000_000;
const BALLAST_STREAM = 998;

/** The faulty replica's side of a run. */
interface Scene {
  readonly plan: SlowPlan;
  readonly delay: Micros;
  /** The time since the fault began. */
  elapsed(): Micros;
  /** Whether a parcel goes from the faulty replica to a peer that it serves slowly. */
  isForVictim(parcel: Parcel): boolean;
  /** Whether this address is a client that the faulty replica serves slowly. */
  isSlowedClient(address: number): boolean;
  /** Counts a message of a client, and returns whether that message is one to delay. */
  isTurnOf(address: number): boolean;
}

interface Strategy {
  readonly delayOf?: (parcel: Parcel) => Micros;
  /** Applies to the connections to the victims. */
  readonly linkFault?: LinkFault;
  /** What the faulty replica tells its clients, beyond that it makes progress. */
  readonly notice?: (real: Notice) => Partial<Notice>;
  /** The puts of a client that never leaves the faulty replica, so that the replica always has batches. */
  readonly ballast?: { readonly perSecond: number; readonly bytes: number };
}

const SHORT_BALLAST = { perSecond: 10, bytes: 100 };

const STRATEGIES: Record<StrategyName, (scene: Scene) => Strategy> = {
  /** Sends values at a low rate, and votes at once. */
  trickle: ({ plan: { bytesPerSecond, every } }) => ({
    linkFault: { bytesPerSecond },
    ballast: { perSecond: 1 / every ** 2, bytes: 25_000 * every ** 2 },
  }),
  /** Delays all messages of the instance that it leads for its own batches. */
  "delay-batches": ({ plan, delay, isForVictim }) => ({
    delayOf: (parcel) => (isForVictim(parcel) && parcel.instance === plan.faulty ? delay : 0),
    ballast: SHORT_BALLAST,
  }),
  /** Delays the messages of all other instances, among them DQBFT's ordering instance. */
  "delay-order": ({ plan, delay, isForVictim }) => ({
    delayOf: (parcel) => (isForVictim(parcel) && ![plan.faulty, ROOT].includes(parcel.instance) ? delay : 0),
  }),
  /** Sends its victims nothing for a while, and then works correctly for a while. */
  pause: ({ plan, delay, elapsed, isForVictim }) => ({
    delayOf: (parcel) =>
      isForVictim(parcel) ? Math.max(0, delay - (elapsed() % (delay * plan.every + delay / 10))) : 0,
    ballast: SHORT_BALLAST,
  }),
  "hold-requests": ({ plan, delay, isTurnOf }) => ({
    delayOf: ({ from, to, content }) =>
      to === plan.faulty && typeOf(content) === "submit" && isTurnOf(from) ? delay : 0,
  }),
  "hold-replies": ({ plan, delay, isTurnOf }) => ({
    delayOf: ({ from, to, content }) =>
      from === plan.faulty && typeOf(content) !== "notice" && isTurnOf(to) ? delay : 0,
  }),
  /**
   * Reports full links and long queues to peers and clients, gives no credit, and is as slow as those queues
   * would make it.
   */
  "false-rates": ({ plan, delay, isForVictim, isSlowedClient }) => ({
    delayOf: (parcel) =>
      isForVictim(parcel) ||
      (parcel.to === plan.faulty && isSlowedClient(parcel.from) && typeOf(parcel.content) === "submit")
        ? delay
        : 0,
    linkFault: { inventedBytes: 30_000_000, falsify: (ack) => ({ ...ack, arrivedAt: 2 * ack.arrivedAt }) },
    notice: ({ uploadWait }) => ({
      moveTo: plan.faulty,
      queue: { wait: 5_000_000, batchBytes: 1, isProgressing: true, isContended: true },
      ...(uploadWait !== undefined && { uploadWait: 1_000_000 }),
    }),
    ballast: { perSecond: 4, bytes: 5_000 },
  }),
};

/**
 * Makes the plan's faulty replica slow from now on. With every strategy it also signs no results for others,
 * joins no complaint, and tells its clients that it makes progress.
 */
export function beginSlowFault(cluster: SlowCluster, plan: SlowPlan): void {
  const { world } = cluster;
  const { faulty, victims } = plan;
  const scene = sceneOf(cluster, plan);
  const { delayOf, linkFault, notice, ballast } = STRATEGIES[plan.strategy](scene);
  cluster.reckless = faulty;
  world.network.drop(
    ({ from, content }) => from === faulty && (content instanceof ExecSig || content instanceof Complaint),
  );
  world.network.meddle((parcel) =>
    parcel.from === faulty || parcel.to === faulty
      ? { delays: [delayOf?.(parcel) ?? 0], overtakes: true }
      : null,
  );
  world.network.transcribe((parcel) => {
    const { from, to, content } = parcel;
    if (from !== faulty || !scene.isSlowedClient(to) || !("notice" in content)) return parcel;
    const real = content.notice as Notice;
    const queue = { wait: 0, batchBytes: 0, isProgressing: true };
    return { ...parcel, content: { ...content, notice: { ...real, queue, lacks: [], ...notice?.(real) } } };
  });
  if (linkFault)
    for (const to of victims) present(world.mesh, "a mesh").misuse({ from: faulty, to }, linkFault);
  if (ballast === undefined) return;
  const loyal = cluster.connect(0, faulty, {
    leavesSlow: false,
    retryMillis: HOUR / 1_000,
    retryMaxMillis: HOUR / 1_000,
  });
  new PutLoad(cluster.timing, world.random.fork(BALLAST_STREAM)).offer(
    [loyal],
    ballast.perSecond,
    ballast.bytes,
  );
}

function sceneOf({ world, n, clients }: SlowCluster, plan: SlowPlan): Scene {
  const began = world.engine.now;
  // Later sessions of a slowed key are slowed too.
  const slowedKeys = clients.filter((_, at) => !(plan.sparesClients && at % 2 === 1)).map(({ id }) => id);
  const counts = new Map<number, number>();
  const isSlowedClient = (address: number): boolean =>
    slowedKeys.some((key) => key === clients[address - n]?.id);
  return {
    plan,
    isSlowedClient,
    delay: plan.delayMillis * 1_000,
    elapsed: () => world.engine.now - began,
    isForVictim: ({ from, to }) => from === plan.faulty && plan.victims.includes(to),
    isTurnOf: (address) => {
      const count = (counts.get(address) ?? 0) + 1;
      counts.set(address, count);
      return isSlowedClient(address) && count % plan.every === 0;
    },
  };
}

function typeOf(content: object): unknown {
  return "type" in content ? content.type : undefined;
}
