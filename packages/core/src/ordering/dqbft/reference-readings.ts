import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import type { Request } from "../../wire/clients/request.ts";
import { requestsOf } from "../../wire/peers/batch.ts";
import { endsWithOneReading, subjectOf } from "../../wire/peers/batch-reading.ts";
import type { Value } from "../../wire/value.ts";
import type { OrdererContext } from "../orderer.ts";
import type { Headers } from "./headers.ts";

/**
 * The O-primary's readings of its clock for batches that have only their coordinator's
 * (docs/design.md#the-agreed-time). A reference waits only for this replica's own signature, so no peer can make a
 * correct O-primary seem slow.
 */
export class ReferenceReadings {
  /** Whether a signature has become ready, so that a reference may be proposed. */
  hasNews = false;
  readonly #context: OrdererContext;
  readonly #headers: Headers;
  readonly #readings = new WeakMap<Value, Request | "signing" | null>();

  constructor(context: OrdererContext, headers: Headers) {
    this.#context = context;
    this.#headers = headers;
  }

  /** The reading for the reference to a slot; null if it gets none. The first call begins to sign. */
  of(instance: ReplicaId, seq: SequenceNumber): Request | "signing" | null {
    const { self, hash, superior } = this.#context;
    const value = instance === self ? null : this.#headers.batchOf(instance, seq);
    if (value === null || superior.readClock === undefined) return null;
    const requests = requestsOf(value, hash);
    if (!endsWithOneReading(requests)) return null;

    if (!this.#readings.has(value)) {
      this.#readings.set(value, "signing");
      superior.readClock(subjectOf(requests, hash), (reading) => {
        this.#readings.set(value, reading);
        this.hasNews = true;
      });
    }
    return this.#readings.get(value) ?? null;
  }
}
