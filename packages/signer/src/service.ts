import { DecodeError } from "@destiny/core/wire/reader";
import { SignerUnavailable } from "./connection/subsystem.ts";
import type { Binding } from "./counters/binding.ts";
import type { CertifyOutcome, CertifyRequest, CounterEntry } from "./counters/request.ts";
import type { Step, ThreshSign } from "./counters/threshsign.ts";
import {
  KEPT_BYTES_MAX,
  type KeepFrame,
  type KeptRecord,
  KeptRecords,
  weightOf,
} from "./journal/kept-records.ts";

/** Maximum requests per group commit, unless one call has more. Bounds the latency of a group. */
const GROUP_MAX = 256;
/** More records than fit into the answer to one recall. */
const RECALLED_MAX = 8_192;

/** The part of `Journal` that the service uses. */
export interface DurableEntries {
  /** Makes the entries and the host's records durable. If an entry survives a crash, so do all records. */
  commit(entries: readonly CounterEntry[], kept: readonly KeptRecord[]): Promise<void>;
  /** Makes the whole state durable at once, in place of all earlier entries. */
  rewrite(): void;
  close(): void;
}

interface Call {
  readonly requests: readonly CertifyRequest[];
  readonly kept: readonly KeptRecord[];
  /** If present, the call is a group of its own, and runs this function instead. */
  readonly alone?: (() => void) | undefined;
  readonly resolve: (outcomes: readonly CertifyOutcome[]) => void;
  readonly reject: (reason: SignerUnavailable) => void;
}

/**
 * Runs the signer's state machine with group commit. Waiting calls form a group. `ThreshSign.step` decides
 * each request, the group is signed while the journal makes it durable, and the calls resolve when both are
 * done. Groups run one at a time, which preserves the order and ensures that only the last group in a journal
 * can be incomplete.
 */
export class SigningService {
  readonly #machine: ThreshSign;
  readonly #journal: DurableEntries;
  readonly #kept: KeptRecords;
  readonly #waiting: Call[] = [];
  /** The weight of the records in waiting calls. */
  #waitingWeight = 0;
  #running: Promise<void> | undefined;
  #failure: SignerUnavailable | undefined;
  readonly #onFailure: (cause: unknown) => void;

  /** `onFailure` is called with the first error. After that error every call is rejected. */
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
   * Makes the host's records durable no later than the counter entries of any later call. Rejects with
   * `DecodeError` if the host's unreleased records would exceed {@link KEPT_BYTES_MAX}.
   */
  async keep({ run, released, records }: KeepFrame): Promise<void> {
    this.#kept.release(run, released);
    const waiting = this.#waitingWeight + weightOf(records);
    if (this.#kept.weight + waiting > KEPT_BYTES_MAX)
      throw new DecodeError("more records than are kept for a host");
    this.#waitingWeight = waiting;
    await this.#call([], records);
  }

  /**
   * Advances the signer after all earlier calls and before all later ones. Resolves to whether it has this
   * binding durably. The host's records stay, because they expose an old copy of the host's store.
   */
  async advance(binding: Binding): Promise<boolean> {
    let isAccepted = false;
    await this.#call([], [], () => {
      const outcome = this.#machine.advance(binding);
      if (outcome === "advanced") this.#journal.rewrite();
      isAccepted = outcome !== "refused";
    });
    return isAccepted;
  }

  /** Returns the kept records from index `first` on, or at least as many as fill a frame. */
  recall(first: number): readonly KeptRecord[] {
    return this.#kept.all.slice(first, first + RECALLED_MAX);
  }

  #call(
    requests: readonly CertifyRequest[],
    kept: readonly KeptRecord[],
    alone?: () => void,
  ): Promise<readonly CertifyOutcome[]> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ requests, kept, alone, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Waits for pending calls, then closes the journal. Later calls are rejected. */
  async close(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    this.#failure ??= new SignerUnavailable("the signer is closed");
    this.#journal.close();
  }

  async #run(): Promise<void> {
    await Promise.resolve(); // Lets other calls of this tick join the group.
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
      if (calls > 0 && (requests > GROUP_MAX || call.alone !== undefined)) break;
      calls += 1;
      if (call.alone !== undefined) break;
    }
    return this.#waiting.splice(0, calls);
  }

  async #serve(group: readonly Call[]): Promise<void> {
    group[0]?.alone?.();
    const steps: Step[] = [];
    const kept: KeptRecord[] = [];
    for (const call of group) {
      for (const request of call.requests) steps.push(this.#machine.step(request));
      for (const record of call.kept) kept.push(record);
    }
    for (const record of kept) this.#kept.add(record);
    this.#waitingWeight -= weightOf(kept);
    // Start signing first, so that worker threads compute shares while the journal syncs.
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
