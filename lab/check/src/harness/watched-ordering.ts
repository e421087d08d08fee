import type { Effect } from "@destiny/core/effects/effects";
import type { Outbox } from "@destiny/core/effects/port";
import type { ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { Delivery, Orderer, OrdererContext, OrderingProtocol } from "@destiny/core/ordering/orderer";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import type { Value } from "@destiny/core/wire/value";
import { intercept } from "@destiny/simulator/recording/intercept";
import type { Observer } from "./observer.ts";

/** Wraps an ordering, and reports its calls to the surrounding replica. */
export function watchedOrdering(
  ordering: OrderingProtocol,
  markers: Markers,
  observer: Required<Observer>,
  created: (orderer: Orderer) => void,
): OrderingProtocol {
  return {
    ...ordering,
    create: (context) => {
      const orderer = ordering.create({ ...context, superior: watchedSuperior(context, markers, observer) });
      created(orderer);
      return watchedTransfers(orderer, context, markers, observer);
    },
  };
}

/** Makes the orderer propose what `censor` makes of each batch. */
export function censorBatches(orderer: Orderer, censor: (batch: Value) => Value): void {
  const propose = orderer.propose.bind(orderer);
  orderer.propose = (batches) =>
    propose({
      get waiting() {
        return batches.waiting;
      },
      next(idle) {
        const batch = batches.next(idle);
        return batch === null ? null : censor(batch);
      },
    });
}

function watchedSuperior(
  context: OrdererContext,
  markers: Markers,
  observer: Required<Observer>,
): OrdererContext["superior"] {
  const { self, outbox, superior } = context;
  return intercept(superior, {
    execute(delivery: Delivery) {
      markers.push(outbox, () => observer.delivered(self, delivery));
      superior.execute(delivery);
    },
    assign(request: AssignRequest) {
      markers.push(outbox, () => observer.assigned(self, request));
      superior.assign(request);
    },
    checkpoint(seq: SequenceNumber, part: Uint8Array) {
      markers.push(outbox, () => observer.checkpointed(self, seq));
      superior.checkpoint(seq, part);
    },
  });
}

function watchedTransfers(
  orderer: Orderer,
  { self, outbox }: { readonly self: ReplicaId; readonly outbox: Outbox },
  markers: Markers,
  observer: Required<Observer>,
): Orderer {
  const stabilise = orderer.stabilise.bind(orderer);
  orderer.stabilise = (anchor, own) => {
    if (own === null) {
      markers.push(outbox, () => {
        observer.transferred(self);
        observer.resumedFrom(self, anchor.seq);
      });
    }
    return stabilise(anchor, own);
  };
  return orderer;
}

/** No client has this key. */
const NOBODY = "";

/**
 * Calls that take the place of effects, so that they are made only when everything before them is durable. A
 * replica may compute on what it has not stored yet: a crash takes that back, and no oracle may hold it to
 * it.
 */
export class Markers {
  readonly #calls = new WeakMap<Reply, () => void>();

  /** Calls once everything that was pushed before is durable; never, if the replica crashes before. */
  push(outbox: Outbox, call: () => void): void {
    const reply: Reply = { type: "plain", client: NOBODY, timestamp: 0, seq: 0, entry: 0, results: [] };
    this.#calls.set(reply, call);
    outbox.push({ type: "reply", reply });
  }

  /** Whether the effect is a marker, whose call is then made. */
  redeem(effect: Effect): boolean {
    const call = effect.type === "reply" ? this.#calls.get(effect.reply) : undefined;
    call?.();
    return call !== undefined;
  }

  isMarker(effect: Effect): boolean {
    return effect.type === "reply" && this.#calls.has(effect.reply);
  }
}
