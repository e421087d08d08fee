import type { InstanceId, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import type { Message } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import type { Parcel } from "@destiny/simulator/network/network";
import type { Observer } from "../harness/observer.ts";
import { demand } from "./violation.ts";

/** What the oracle reads of a replica. */
export interface Position {
  readonly executed: SequenceNumber;
  readonly instances: readonly {
    readonly instance: InstanceId;
    readonly view: View;
    readonly primary: ReplicaId | null;
    readonly low: SequenceNumber;
  }[];
}

export interface ViewsOptions {
  readonly n: number;
  readonly faulty: ReadonlySet<ReplicaId>;
  /**
   * Whether trusted counters certify the votes. The counters then prevent new votes in a view that was left,
   * and an old vote may be sent at any time.
   */
  readonly trusted: boolean;
  readonly position: (replica: ReplicaId) => Position;
}

type Traits = Message & {
  readonly view?: View;
  readonly seq?: SequenceNumber;
  readonly digest?: string;
};

interface Known {
  executed: SequenceNumber;
  readonly views: View[];
  readonly lows: SequenceNumber[];
  /**
   * By instance: the view of the replica's last announced view change. It binds the replica after a crash
   * too.
   */
  readonly leftFor: Map<InstanceId, View>;
}

/**
 * S7: views, watermarks and execution never go back, and who has left a view votes in it no more, not even
 * after a restart.
 */
export class Views implements Observer {
  readonly #options: ViewsOptions;
  readonly #known = new Map<ReplicaId, Known>();
  readonly #entered = new Set<string>();
  /** Votes sent so far: an old one may be sent again. */
  readonly #votes = new Set<string>();
  /** Whether any instance ever had a primary: without one there is nothing to change. */
  led = false;

  constructor(options: ViewsOptions) {
    this.#options = options;
  }

  /** Views above 0 that a correct replica came to, counted once per instance. */
  get changes(): number {
    return this.#entered.size;
  }

  started(replica: ReplicaId): void {
    const leftFor = this.#known.get(replica)?.leftFor ?? new Map<InstanceId, View>();
    this.#known.set(replica, { executed: 0, views: [], lows: [], leftFor });
  }

  /** Forgets the replica's views, because it has lost its disk and its new subsystem has promised nothing. */
  wiped(replica: ReplicaId): void {
    this.#known.delete(replica);
  }

  stepped(replica: ReplicaId): void {
    const known = this.#known.get(replica);
    if (known === undefined || this.#options.faulty.has(replica)) return;
    const { executed, instances } = this.#options.position(replica);
    this.#demand(replica, executed >= known.executed, () => `executed ${executed} after ${known.executed}`);
    known.executed = executed;
    for (const { instance, view, low, primary } of instances) {
      if (primary !== null) this.led = true;
      const views = known.views[instance] ?? known.leftFor.get(instance) ?? 0;
      const lows = known.lows[instance] ?? 0;
      this.#demand(replica, view >= views, () => `is in view ${view} of instance ${instance} after ${views}`);
      this.#demand(replica, low >= lows, () => `has watermark ${low} of instance ${instance} after ${lows}`);
      known.views[instance] = view;
      known.lows[instance] = low;
      if (view > 0) this.#entered.add(`${instance} ${view}`);
    }
  }

  sent({ from, to, instance, content }: Parcel): void {
    const { n, faulty, trusted } = this.#options;
    const known = this.#known.get(from);
    if (to >= n || known === undefined || faulty.has(from)) return;
    const message = content as Traits;
    const { kind, view, seq, digest } = message;
    const entry = MESSAGES[kind];
    const next = entry?.leavesFor?.(message, from) ?? 0;
    if (next > 0) known.leftFor.set(instance, Math.max(next, known.leftFor.get(instance) ?? 0));
    if (trusted || view === undefined || entry?.roles?.includes("vote") !== true) return;
    const vote = `${from} ${instance} ${kind} ${view} ${seq} ${digest}`;
    const left = known.leftFor.get(instance) ?? 0;
    this.#demand(
      from,
      view >= left || this.#votes.has(vote),
      () => `votes in view ${view} of instance ${instance} after leaving for ${left}`,
    );
    this.#votes.add(vote);
  }

  #demand(replica: ReplicaId, condition: boolean, what: () => string): void {
    demand(condition, "S7 view monotonicity", () => `replica ${replica} ${what()}`);
  }
}
