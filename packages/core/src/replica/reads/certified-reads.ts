import type { ReplicaId } from "../../kernel/ids.ts";
import { rulesOf } from "../../kernel/rules.ts";
import type { Parameters } from "../../parameters.ts";
import { ReadRefusal } from "../../wire/client-reads.ts";
import type { ReadAsk, ReadShare } from "../../wire/read-messages.ts";
import { unlessMalformed } from "../../wire/reader.ts";
import type { ReadSource } from "../base/read-source.ts";
import { READ_TIMER } from "../base/root-timers.ts";
import { type ClientPolicy, isAdmitted } from "../state/clients/client-policy.ts";
import { TICK_MICROS } from "./read-budget.ts";
import { ReadCollector, type ReadCollectorOptions } from "./read-collector.ts";
import { ReadSigner } from "./read-signer.ts";
import { type ClientRead, WaitingReads } from "./waiting-reads.ts";

export interface CertifiedReadsOptions extends ReadCollectorOptions {
  readonly parameters: Pick<Parameters, "featureLevel">;
  readonly clientPolicy: ClientPolicy;
}

/**
 * Answers clients' reads with a certificate of f + 1 replicas and without a slot
 * (docs/adr/certified-reads.md). `WaitingReads` turns requests into questions, `ReadCollector` has the
 * answers certified, and `ReadSigner` signs for the collectors of the peers. Without readers there is no
 * timer and no message.
 */
export class CertifiedReads {
  readonly #options: CertifiedReadsOptions;
  readonly #sources: ReadonlyMap<number, ReadSource>;
  readonly #collector: ReadCollector;
  readonly #signer: ReadSigner;
  readonly #waiting: WaitingReads;
  #isTicking = false;
  #hasExecuted = false;

  constructor(options: CertifiedReadsOptions, sources: readonly ReadSource[]) {
    this.#options = options;
    const served = rulesOf(options.parameters).applications ? sources : [];
    this.#sources = new Map(served.map((source) => [source.topic, source]));
    this.#collector = new ReadCollector(options);
    this.#signer = new ReadSigner({ ...options, sources: this.#sources });
    this.#waiting = new WaitingReads(this.#collector, options.hash);
  }

  /** Begins a client's read. Drivers must treat this call as an event. */
  open(read: ClientRead): void {
    const { clientPolicy } = this.#options;
    const source = this.#sources.get(read.topic);
    if (source === undefined) return read.reply(ReadRefusal.Unsupported);
    const isAllowed =
      isAdmitted(clientPolicy, read.client) &&
      unlessMalformed(() => source.allows(read.client, read.request));
    if (isAllowed !== true)
      return read.reply(isAllowed === null ? ReadRefusal.Malformed : ReadRefusal.Forbidden);

    this.#waiting.add(read, source);
    this.#setTimerIfBusy();
  }

  /** Forgets a read without a reply. Drivers must treat this call as an event. */
  cancel(read: ClientRead): void {
    this.#waiting.remove(read);
  }

  onAsk(from: ReplicaId, ask: ReadAsk): void {
    this.#signer.onAsk(from, ask);
    this.#setTimerIfBusy();
  }

  onShare(from: ReplicaId, share: ReadShare): void {
    this.#collector.onShare(from, share);
  }

  /** Notes that the state has changed. The reads continue in {@link proceed}, outside the execution. */
  onExecuted(): void {
    this.#hasExecuted = this.#isTicking;
  }

  /** Retries the waiting reads and questions, if anything has executed since the last call. */
  proceed(): void {
    if (!this.#hasExecuted) return;
    this.#hasExecuted = false;
    this.#signer.retry();
    this.#waiting.onNews();
  }

  tick(): void {
    this.#isTicking = false;
    this.#signer.tick();
    this.#collector.tick();
    this.#waiting.tick();
    this.#setTimerIfBusy();
  }

  #setTimerIfBusy(): void {
    if (this.#isTicking || (this.#waiting.isIdle && this.#collector.isIdle && this.#signer.isIdle)) return;
    this.#isTicking = true;
    this.#options.port.setTimer(READ_TIMER, TICK_MICROS);
  }
}
