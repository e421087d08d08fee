import type { Digest, InstanceId, ReplicaId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import {
  type Counter,
  type CounterValue,
  compareCounterValues,
  continuingStatement,
  identityStatement,
  independentStatement,
  type Preamble,
  trustedMacStatement,
  voteStatement,
} from "@destiny/core/wire/statement";
import { type IdentitySigner, type ShareSigner, sha256 } from "../cryptography.ts";
import { type Binding, isSound, withBinding } from "./binding.ts";
import { CounterHistory } from "./counter-history.ts";
import {
  type CertifyOutcome,
  type CertifyRequest,
  type CounterEntry,
  isCounted,
  objection,
  type Refusal,
} from "./request.ts";

/** How many certified values per counter can be re-issued, unless told otherwise. */
export const HISTORY_SIZE = 512;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The identity, the range of instances and the two keys of a trusted subsystem. */
export interface ThreshSignOptions {
  readonly preamble: Preamble;
  readonly replica: ReplicaId;
  readonly bootEpoch: number;
  /**
   * It certifies for the instances 0 to `instances` − 1 and refuses all others. With 0 it signs nothing until
   * it advances.
   */
  readonly instances: number;
  /** Entries remembered per counter, at least 1; {@link HISTORY_SIZE} if absent. */
  readonly historySize?: number;
  readonly shares: ShareSigner;
  readonly identity: IdentitySigner;
  /** SHA-256; that of `node:crypto` if absent. */
  readonly hash?: (bytes: Uint8Array) => Digest;
}

/** The decision on a request: a refusal, or the statements that remain to be signed. */
export type Step =
  | { readonly ok: false; readonly refusal: Refusal }
  | {
      readonly ok: true;
      /** The entry that must be durable before the certificate is released; absent if no entry was added. */
      readonly moved?: CounterEntry | undefined;
      /** The statement to sign with the share key; independent certificates and votes only. */
      readonly share?: Uint8Array | undefined;
      /** The statement to sign with the identity key; absent if only the share was asked for. */
      readonly identity?: Uint8Array;
      readonly old?: CounterValue;
    };

/** All that a trusted subsystem remembers: plain data, oldest entries of each counter first. */
export interface ThreshSignState {
  readonly entries: readonly CounterEntry[];
  /** The binding of the last {@link ThreshSign.advance} to a later epoch; absent if there was none. */
  readonly binding?: Binding | undefined;
}

/**
 * The trusted subsystem's state machine (ThreshSign of linear-hybster.md 1, a superset of TrInX): counters
 * and two keys, no input or output. It promises *uniqueness*: it never signs two messages at one value of one
 * counter as independent, because it hashes the message itself and puts the hash, the counter and the value
 * into one statement.
 *
 * **Re-issue.** A request that repeats kind, value and message of one of the last `historySize` entries of its counter
 * gets the same certificate again, bit for bit, a continuing one with its original old value. The spec asks for this
 * at the current value only. Any older value is as sound: it is the same statement under a deterministic signature, so
 * whoever sees it learns nothing that the first answer did not say, and a host may always keep and resend that first
 * answer. It buys a host that has many certificates under way: it may crash before it stored any of them and later ask
 * for all of them again from its intent log, not only for the last. Once forgotten, a value is refused for ever.
 *
 * The share key signs independent statements and votes. Votes have a purpose of their own and no counter: no
 * such share is of use where a counter is asked for.
 */
export class ThreshSign {
  readonly #born: ThreshSignOptions;
  /** The options with the current binding. */
  #options: ThreshSignOptions;
  readonly #historySize: number;
  readonly #histories = new Map<number, CounterHistory>();

  constructor(options: ThreshSignOptions) {
    this.#born = options;
    this.#options = options;
    this.#historySize = options.historySize ?? HISTORY_SIZE;
    invariant(
      Number.isInteger(this.#historySize) && this.#historySize >= 1,
      "a history holds at least one entry",
    );
  }

  /** Decides and signs in one call, for callers that keep no journal. */
  certify(request: CertifyRequest): CertifyOutcome {
    return this.sign(this.step(request));
  }

  /** Decides a request and moves its counter. The answer may leave only when `moved` is durable. */
  step(request: CertifyRequest): Step {
    const refusal = objection(request, this.#options.instances);
    if (refusal !== undefined) return { ok: false, refusal };
    if (this.#options.instances === 0) return { ok: false, refusal: "unknownInstance" };

    const message = (this.#born.hash ?? sha256)(request.message);
    const { kind, instance } = request;
    if (isCounted(kind)) return this.#count(request, message);
    if (kind === "trustedMac") {
      return { ok: true, identity: this.#identify(trustedMacStatement(this.#preamble, instance, message)) };
    }
    const share = voteStatement(this.#preamble, instance, message);
    return { ok: true, share, identity: this.#identify(share) };
  }

  /** Signs what {@link step} decided. */
  sign(step: Step): CertifyOutcome {
    return this.#finish(step, step.ok && step.share ? this.#options.shares.signSync(step.share) : undefined);
  }

  /** Signs what {@link step} decided, the shares of all of them together. */
  async signAll(steps: readonly Step[]): Promise<CertifyOutcome[]> {
    const statements: Uint8Array[] = [];
    for (const step of steps) if (step.ok && step.share) statements.push(step.share);
    if (statements.length < 2) return steps.map((step) => this.sign(step));

    const shares = (await this.#options.shares.sign(statements)).values();
    return steps.map((step) => this.#finish(step, step.ok && step.share ? shares.next().value : undefined));
  }

  /** The epoch for which the subsystem signs now, and its position there. */
  get binding(): Binding {
    const { preamble, replica, instances } = this.#options;
    return { epoch: preamble.configuration, replica, instances };
  }

  /**
   * Enters a later epoch: all counters start again, and no statement of an earlier epoch is signed any more.
   * Uniqueness holds, because every statement names its epoch. A repetition of the current binding changes
   * nothing, and any other binding is refused. After `advanced`, no answer may leave until the exported state
   * is durable.
   */
  advance(next: Binding): "advanced" | "repeated" | "refused" {
    const { epoch, replica, instances } = this.binding;
    if (!isSound(next) || next.epoch < epoch) return "refused";
    if (next.epoch === epoch)
      return next.replica === replica && next.instances === instances ? "repeated" : "refused";

    this.importState({ entries: [], binding: next });
    return "advanced";
  }

  /** The counter's value, `[0|0]` if it never moved. */
  current(instance: InstanceId, counter: Counter): CounterValue {
    return this.#history(instance, counter).current;
  }

  /** Exports all counter histories, for the journal and for tests that clone or roll back a subsystem. */
  exportState(): ThreshSignState {
    const entries = [...this.#histories.values()].flatMap((history) => [...history.entries()]);
    return this.#options === this.#born ? { entries } : { entries, binding: this.binding };
  }

  /**
   * Replaces the binding and all counter histories by an exported state. The state is trusted, so the host
   * must never be able to call this method.
   */
  importState(state: ThreshSignState): void {
    this.#options = state.binding === undefined ? this.#born : withBinding(this.#born, state.binding);
    this.#histories.clear();
    for (const entry of state.entries) this.replay(entry);
  }

  /** Applies a recorded entry again. Throws an `InvariantViolation` if the entry breaks the counter rules. */
  replay(entry: CounterEntry): void {
    const history = this.#history(entry.instance, entry.counter);
    const order = compareCounterValues(entry.value, history.current);
    invariant(order > 0 || (order === 0 && entry.kind === "continuing"), "a counter never moves back");
    history.push(entry);
  }

  get #preamble(): Preamble {
    return this.#options.preamble;
  }

  #count(request: CertifyRequest, message: Digest): Step {
    const { instance, counter } = request;
    const kind = request.kind === "continuing" ? "continuing" : "independent";
    const value = { view: request.value.view, seq: request.value.seq }; // A copy: the host may change its own while we wait for the disk.
    const history = this.#history(instance, counter);
    const asked: CounterEntry = { kind, instance, counter, value, old: history.current, message };
    const known = history.find(asked);
    if (known !== undefined) return this.#signable(request, known, undefined);

    const order = compareCounterValues(value, asked.old);
    if (order < 0 || (order === 0 && asked.kind === "independent")) {
      return { ok: false, refusal: order === 0 || history.used(value) ? "valueUsed" : "valueBehind" };
    }
    history.push(asked);
    return this.#signable(request, asked, asked);
  }

  #signable({ kind, shareOnly }: CertifyRequest, entry: CounterEntry, moved: CounterEntry | undefined): Step {
    if (entry.kind === "independent") {
      const statement = independentStatement(this.#preamble, entry, entry.message);
      const share = kind === "unique" ? undefined : statement;
      if (shareOnly === true && share !== undefined) return { ok: true, moved, share };
      return { ok: true, moved, share, identity: this.#identify(statement) };
    }
    const statement = continuingStatement(this.#preamble, entry, entry.message);
    return { ok: true, moved, identity: this.#identify(statement), old: entry.old };
  }

  #identify(statement: Uint8Array): Uint8Array {
    return identityStatement(this.#preamble, this.#options, statement);
  }

  #finish(step: Step, share: Uint8Array | undefined): CertifyOutcome {
    if (!step.ok) return step;
    const certificate = step.identity === undefined ? NO_BYTES : this.#options.identity.sign(step.identity);
    if (share !== undefined) return { ok: true, certificate, share };
    return step.old === undefined ? { ok: true, certificate } : { ok: true, certificate, old: step.old };
  }

  #history(instance: InstanceId, counter: Counter): CounterHistory {
    const key = instance * 2 + counter;
    let history = this.#histories.get(key);
    if (history === undefined) {
      history = new CounterHistory(this.#historySize);
      this.#histories.set(key, history);
    }
    return history;
  }
}
