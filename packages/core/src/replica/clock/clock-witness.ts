import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import type { Request } from "../../wire/clients/request.ts";
import { batchReadingFields, ClockAnswer, type ClockAsk } from "../../wire/peers/batch-reading.ts";
import type { PartContext } from "../base/part-context.ts";
import { signHostRequest } from "../base/sign-host-request.ts";
import type { AgreedTime } from "../execution/time/agreed-time.ts";
import type { CountedReading } from "../execution/time/agreement.ts";
import { withinRange } from "../execution/time/local-clock.ts";

/** The most readings that one peer gets in a status period. */
export const ANSWERS_MAX = 2_048;

/** Signs readings of this replica's clock for batches (docs/design.md#the-agreed-time). */
export class ClockWitness {
  readonly #context: PartContext;
  readonly #time: AgreedTime;
  readonly #read: () => CountedReading | null;
  readonly #answers = new Map<ReplicaId, number>();

  /** `read` returns null while the replica does not believe its clock. */
  constructor(context: PartContext, time: AgreedTime, read: () => CountedReading | null) {
    this.#context = context;
    this.#time = time;
    this.#read = read;
  }

  /** Calls back with a signed reading, or with null if there is none. */
  sign(subject: Digest, then: (reading: Request | null) => void): void {
    const time = this.#time;
    const { hostKeys, epoch } = time.batchRule;
    const host = hostKeys[this.#context.self];
    const shown = time.isAvailable ? this.#read() : null;
    if (host === undefined || shown === null) return then(null);
    const { clock, offset } = shown;
    const fields = batchReadingFields(host, { epoch, clock, elapsed: withinRange(clock - offset), subject });
    const onSigned = (request: Request): void => {
      request.valid = true;
      then(request);
    };
    signHostRequest(this.#context, fields, onSigned, () => then(null));
  }

  onAsk(from: ReplicaId, { subject }: ClockAsk): void {
    const count = this.#answers.get(from) ?? 0;
    if (count === ANSWERS_MAX) return;

    this.#answers.set(from, count + 1);
    this.sign(subject, (reading) => reading && this.#context.port.send(from, new ClockAnswer({ reading })));
  }

  /** Begins a status period. */
  renew(): void {
    this.#answers.clear();
  }
}
