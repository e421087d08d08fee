import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Delivery, OrdererContext, OrderingProtocol, Routing } from "@destiny/core/ordering/orderer";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import { intercept } from "@destiny/simulator/recording/intercept";

/** Descriptions kept: one is enough to fail a run, a few help to see why. */
const FOUND_MAX = 20;
/** Entries after which it is time to look what nobody needs any more. */
const FORGET_EVERY = 8_192;

/**
 * The safety oracle of the evaluation: what replicas execute, batches and moves of clients, are prefixes of
 * one sequence. The window over which it remembers what has been executed starts where the slowest live
 * replica is.
 */
export class OneOrder {
  readonly violations: string[] = [];
  /** Who has to propose whose commands, as the last replica sees it. Known once replicas have started. */
  routing: Routing | null = null;
  /** What was executed, from place `first` on. */
  readonly #entries: string[] = [];
  readonly #cursors: Float64Array;
  readonly #live: Set<ReplicaId>;
  /** By slot of a checkpoint: the number of entries up to that slot. */
  readonly #checkpoints = new Map<SequenceNumber, number>();
  #first = 0;

  constructor(n: number) {
    this.#cursors = new Float64Array(n);
    this.#live = new Set(Array.from({ length: n }, (_, replica) => replica));
  }

  /** Entries that some replica has executed. */
  get length(): number {
    return this.#first + this.#entries.length;
  }

  /** It executes nothing any more. */
  crashed(replica: ReplicaId): void {
    this.#live.delete(replica);
  }

  /** The same ordering, under this oracle. */
  watch(ordering: OrderingProtocol): OrderingProtocol {
    return {
      ...ordering,
      create: (context) => {
        const { superior: _, ...rest } = context;
        const orderer = ordering.create({ superior: this.#watched(context), ...rest });
        const stabilise = orderer.stabilise.bind(orderer);
        orderer.stabilise = (anchor, own) => {
          if (own === null) this.#skipTo(context.self, anchor.seq);
          return stabilise(anchor, own);
        };
        this.routing = orderer.routing;
        return orderer;
      },
    };
  }

  #watched({ self, superior }: OrdererContext): OrdererContext["superior"] {
    return intercept(superior, {
      execute: (delivery: Delivery) => {
        this.#execute(self, delivery.value.digest, delivery.seq);
        superior.execute(delivery);
      },
      assign: (request: AssignRequest) => {
        this.#execute(self, request.client, request.nonce);
        superior.assign(request);
      },
      checkpoint: (seq: SequenceNumber, part: Uint8Array) => {
        if (!this.#checkpoints.has(seq)) this.#checkpoints.set(seq, this.#cursors[self] as number);
        superior.checkpoint(seq, part);
      },
    });
  }

  #execute(replica: ReplicaId, what: string, seq: SequenceNumber): void {
    const cursor = this.#cursors[replica] as number;
    this.#cursors[replica] = cursor + 1;
    const known = this.#entries[cursor - this.#first];
    if (known === undefined) {
      this.#entries.push(what);
      if (this.#entries.length % FORGET_EVERY === 0) this.#forget();
    } else if (known !== what && this.violations.length < FOUND_MAX) {
      this.violations.push(`replica ${replica} executed another entry ${cursor} than others, in slot ${seq}`);
    }
  }

  /**
   * A replica has fetched the state after a slot, and so never executes the entries that it lacked up to that
   * slot.
   */
  #skipTo(replica: ReplicaId, seq: SequenceNumber): void {
    this.#cursors[replica] = present(this.#checkpoints.get(seq), "a checkpoint that some replica has taken");
  }

  /** What all live replicas have executed. */
  #forget(): void {
    let least = this.length;
    for (const replica of this.#live) least = Math.min(least, this.#cursors[replica] as number);
    this.#entries.splice(0, least - this.#first);
    this.#first = Math.max(this.#first, least);
  }
}
