import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { fetchStatuses } from "../cluster/statuses.ts";
import { Failure } from "../output/failure.ts";
import type { Drive, Writers } from "./writers.ts";

/** What a crash under load came to. */
export interface Crash {
  /** Those that were killed: the one that ordered, and another coordinator if the cluster can do without two. */
  readonly replicas: readonly ReplicaId[];
  readonly write: Drive;
  /** The longest time in which no client was answered. */
  readonly silentSeconds: number;
  /** From the crash until every client was answered something that it asked after the crash. */
  readonly servedSeconds: number;
  /** View of the instance that orders, afterwards, and who is its primary. */
  readonly view: number;
  readonly primary: ReplicaId;
  readonly instancesMoved: number;
  /** Who coordinates each client now. */
  readonly coordinators: readonly (ReplicaId | null)[];
  /** Answers in each quarter of a second from the beginning of writing, and in which of them the crash came. */
  readonly answers: readonly number[];
  readonly crashedIn: number;
}

/** Of {@link Crash.answers}. */
export const INTERVAL_MILLIS = 250;

export interface CrashPlan {
  /** Key to begin with, and how many to write. */
  readonly first: number;
  readonly count: number;
  /** The crash comes after so many answers. */
  readonly after: number;
  /** Keys to write in a second: so that the crash is seen in the middle of steady work. */
  readonly perSecond: number;
  /** Told right before. */
  readonly onCrash: (replicas: readonly ReplicaId[]) => void;
}

/** Kills replicas in the middle of writing, which goes on. */
export async function crashUnderLoad(
  cluster: LocalCluster,
  writers: Writers,
  { first, count, after, perSecond, onCrash }: CrashPlan,
): Promise<Crash> {
  const replicas = victimsOf(await fetchViews(cluster), cluster.description.faults);
  const clock = new CrashClock(writers.clients.length);
  let answers = 0;
  let killing: Promise<unknown> = Promise.resolve();
  const onAnswer = (client: number, sentAt: number): void => {
    answers += 1;
    clock.answered(client, sentAt);
    if (answers !== after) return;
    onCrash(replicas);
    clock.crashed();
    killing = Promise.all(replicas.map((id) => cluster.kill(id)));
  };
  const write = await writers.write(first, count, { onAnswer, perSecond });
  await killing;
  const { view, primary, instancesMoved } = await fetchViews(cluster);
  const coordinators = writers.coordinators();
  return { replicas, write, ...clock.report(), view, primary, instancesMoved, coordinators };
}

/** What the replicas that answer say of the views of all instances. */
interface ViewsReport extends Pick<Crash, "view" | "primary" | "instancesMoved"> {
  readonly instances: number;
}

async function fetchViews(cluster: LocalCluster): Promise<ViewsReport> {
  const statuses = (await fetchStatuses(cluster.genesis)).filter((status) => status !== null);
  const orders = statuses.flatMap(({ instances }) => instances.at(-1) ?? []);
  const [highest] = orders.sort((a, b) => b.view - a.view);
  if (highest === undefined) throw new Failure("no replica answers");
  const moved = new Set<number>();
  for (const { instances } of statuses) {
    for (const { instance, view } of instances) if (view > 0) moved.add(instance);
  }
  // Where no replica leads, any one will do.
  const { view, primary } = highest;
  return {
    view,
    primary: primary ?? 0,
    instancesMoved: moved.size,
    instances: statuses[0]?.instances.length ?? 0,
  };
}

/** Whom the demonstration kills: a second coordinator too, where there is one and the cluster can do without two replicas. */
function victimsOf(
  { primary, instances }: ViewsReport,
  { n, f }: { readonly n: number; readonly f: number },
): readonly ReplicaId[] {
  return f > 1 && instances > 1 ? [primary, (primary + n - 1) % n] : [primary];
}

/** Times answers, and those after a crash. */
class CrashClock {
  readonly #startedAt = performance.now();
  readonly #answers: number[] = [];
  readonly #served: number[];
  #crashedAt = Number.POSITIVE_INFINITY;
  #lastAt = 0;
  #silentMillis = 0;

  constructor(clients: number) {
    this.#served = Array.from({ length: clients }, () => Number.POSITIVE_INFINITY);
  }

  crashed(): void {
    this.#crashedAt = performance.now();
    this.#lastAt = this.#crashedAt;
  }

  answered(client: number, sentAt: number): void {
    const now = performance.now();
    const interval = this.#intervalOf(now);
    while (this.#answers.length <= interval) this.#answers.push(0);
    this.#answers[interval] = (this.#answers[interval] ?? 0) + 1;
    if (now < this.#crashedAt) return;
    this.#silentMillis = Math.max(this.#silentMillis, now - this.#lastAt);
    this.#lastAt = now;
    if (sentAt >= this.#crashedAt) this.#served[client] = Math.min(this.#served[client] ?? now, now);
  }

  #intervalOf(time: number): number {
    return Math.floor((time - this.#startedAt) / INTERVAL_MILLIS);
  }

  report(): Pick<Crash, "silentSeconds" | "servedSeconds" | "answers" | "crashedIn"> {
    const servedAt = Math.max(...this.#served);
    return {
      silentSeconds: this.#silentMillis / 1000,
      servedSeconds: (servedAt - this.#crashedAt) / 1000,
      answers: this.#answers,
      crashedIn: this.#intervalOf(this.#crashedAt),
    };
  }
}
