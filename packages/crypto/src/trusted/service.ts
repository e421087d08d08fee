import { DecodeError } from "@destiny/core/wire/reader";
import { KEPT_BYTES_MAX, type KeepFrame, type KeptRecord, KeptRecords } from "./kept-records.ts";
import type { CertifyOutcome, CertifyRequest, CounterEntry } from "./request.ts";
import { SignerUnavailable } from "./subsystem.ts";
import type { Step, ThreshSign } from "./threshsign.ts";

/** Most requests that wait for the same write to the disk: bounds how long the first of them waits for the last. */
const GROUP_MAX = 256;

/** What makes entries durable: a `Journal`. */
export interface DurableEntries {
  /** The entries, and the host's records, of which none is lost if an entry is there. */
  commit(entries: readonly CounterEntry[], kept: readonly KeptRecord[]): Promise<void>;
  close(): void;
}

interface Call {
  readonly requests: readonly CertifyRequest[];
  readonly kept: readonly KeptRecord[];
  readonly resolve: (outcomes: readonly CertifyOutcome[]) => void;
  readonly reject: (reason: SignerUnavailable) => void;
}

/**
 * A state machine with its journal: all calls that wait at one moment become one group, which is signed while the disk
 * makes it durable and released when both are done. A group starts when the one before has ended, so that order is
 * kept and only the last group of a journal can ever be incomplete.
 */
export class SigningService {
  readonly #machine: ThreshSign;
  readonly #journal: DurableEntries;
  readonly #kept: KeptRecords;
  readonly #waiting: Call[] = [];
  #running: Promise<void> | undefined;
  #failure: SignerUnavailable | undefined;
  readonly #onFailure: (cause: unknown) => void;

  /** `onFailure` hears of the first thing that went wrong; from then on every call is rejected. */
  constructor(
    machine: ThreshSign,
    journal: DurableEntries,
    onFailure: (cause: unknown) => void,
    kept: KeptRecords = new KeptRecords(),
  ) {
    this.#machine = machine;
    this.#journal = journal;
    this.#kept = kept;
    this.#onFailure = onFailure;
  }

  /** Certifies in order; rejects with {@link SignerUnavailable} once the disk or a signature has failed. */
  certify(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]> {
    return this.#call(requests, []);
  }

  /**
   * Makes records of the host durable, before any counter that moves for a later call. Rejects with `DecodeError` if the host
   * never says that it has its records itself.
   */
  async keep({ run, released, records }: KeepFrame): Promise<void> {
    this.#kept.release(run, released);
    if (this.#kept.bytes > KEPT_BYTES_MAX) throw new DecodeError("more records than are kept for a host");
    await this.#call([], records);
  }

  /** What is kept, from the record with this index on. */
  recall(first: number): readonly KeptRecord[] {
    return this.#kept.all.slice(first);
  }

  #call(
    requests: readonly CertifyRequest[],
    kept: readonly KeptRecord[],
  ): Promise<readonly CertifyOutcome[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ requests, kept, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Ends after the calls that wait now; later ones are rejected. */
  async close(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    this.#failure ??= new SignerUnavailable("the signer is closed");
    this.#journal.close();
  }

  async #run(): Promise<void> {
    await Promise.resolve(); // Whoever else calls in this tick joins the group.
    while (this.#waiting.length > 0) {
      const group = this.#nextGroup();
      try {
        await this.#serve(group);
      } catch (cause) {
        this.#fail(cause, group);
      }
    }
    this.#running = undefined;
  }

  #nextGroup(): Call[] {
    let requests = 0;
    let calls = 0;
    for (const call of this.#waiting) {
      requests += call.requests.length;
      if (calls > 0 && requests > GROUP_MAX) break;
      calls += 1;
    }
    return this.#waiting.splice(0, calls);
  }

  async #serve(group: readonly Call[]): Promise<void> {
    const steps: Step[] = [];
    const kept: KeptRecord[] = [];
    for (const call of group) {
      for (const request of call.requests) steps.push(this.#machine.step(request));
      for (const record of call.kept) kept.push(record);
    }
    for (const record of kept) this.#kept.add(record);
    // Shares that take threads of their own are made while the disk works.
    const signing = this.#machine.signAll(steps);
    const [outcomes] = await Promise.all([signing, this.#journal.commit(movedBy(steps), kept)]);
    let at = 0;
    for (const call of group) {
      call.resolve(outcomes.slice(at, at + call.requests.length));
      at += call.requests.length;
    }
  }

  #fail(cause: unknown, group: readonly Call[]): void {
    const failure = new SignerUnavailable("the signer failed and cannot go on", { cause });
    this.#failure = failure;
    for (const call of [...group, ...this.#waiting.splice(0)]) call.reject(failure);
    this.#onFailure(cause);
  }
}

function movedBy(steps: readonly Step[]): CounterEntry[] {
  const entries: CounterEntry[] = [];
  for (const step of steps) if (step.ok && step.moved !== undefined) entries.push(step.moved);
  return entries;
}
