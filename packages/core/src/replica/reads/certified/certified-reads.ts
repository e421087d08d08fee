import type { ReplicaId } from "../../../kernel/ids.ts";
import type { Callers } from "../../../wire/clients/accounts.ts";
import { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import { ReadAsk, type ReadFollow, ReadShare } from "../../../wire/clients/read-messages.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import { TICK_MICROS } from "../../base/read-budget.ts";
import type { ReadCounts } from "../../base/read-plan.ts";
import { type ClientRead, HISTORY_TOPICS, type ReadSource } from "../../base/read-source.ts";
import { READ_TIMER } from "../../base/root-timers.ts";
import type { ExecutionState } from "../../execution/execution-state.ts";
import { type ClientPolicy, isAdmitted, isTrustedReader } from "../../state/clients/client-policy.ts";
import type { UserTable } from "../../state/users/user-table.ts";
import { OwnShares } from "./own-shares.ts";
import { PagesAhead, type PagesAheadOptions } from "./pages-ahead.ts";
import { ReadCollector } from "./read-collector.ts";
import { ReadSigner } from "./read-signer.ts";
import { SharesAhead } from "./shares-ahead.ts";
import { WaitingReads } from "./waiting-reads.ts";

export interface CertifiedReadsOptions extends PagesAheadOptions, Callers {
  readonly clientPolicy: ClientPolicy;
  readonly readCounts?: ReadCounts | undefined;
}

/**
 * Answers clients' reads with a certificate of f + 1 replicas and without a slot
 * (docs/design.md#certified-reads). `WaitingReads` turns requests into questions, `ReadCollector` has the
 * answers certified, and `ReadSigner` signs for the collectors of the peers. Without readers there is no
 * timer and no message.
 */
export class CertifiedReads {
  readonly #options: CertifiedReadsOptions;
  readonly #users: UserTable;
  readonly #sources: ReadonlyMap<number, ReadSource>;
  readonly #collector: ReadCollector;
  readonly #signer: ReadSigner;
  readonly #waiting: WaitingReads;
  readonly #ahead: { readonly pages: PagesAhead; readonly shares: SharesAhead };
  #isTicking = false;
  #hasExecuted = false;

  constructor(options: CertifiedReadsOptions, { users, sources }: Pick<ExecutionState, "users" | "sources">) {
    this.#users = users;
    this.#options = options;
    this.#sources = new Map(sources.map((source) => [source.topic, source]));
    const signed = new Map([...this.#sources].filter(([, source]) => source.isUncertified !== true));
    const shares = new OwnShares(options.jobs);
    this.#collector = new ReadCollector(options, shares);
    this.#signer = new ReadSigner(options, signed, shares);
    this.#ahead = {
      pages: new PagesAhead(options, this.#collector),
      shares: new SharesAhead(options, signed, this.#signer),
    };
    this.#waiting = new WaitingReads(this.#collector, options.hash, this.#ahead.pages, {
      callerOf: options.callerOf,
      allows: (read, source) => this.#allows(read, source),
      denialOf: (read) => this.#denialOf(read),
    });
  }

  /** Begins a client's read. */
  open(read: ClientRead): void {
    const source = this.#sources.get(read.topic);
    if (source === undefined) return read.reply(ReadRefusal.Unsupported);
    const isAllowed = unlessMalformed(() => this.#allows(read, source));
    if (isAllowed !== true)
      return read.reply(isAllowed === null ? ReadRefusal.Malformed : this.#denialOf(read));

    if (source.isUncertified !== true) this.#options.readCounts?.add("past");
    this.#waiting.add(read, source);
    this.#setTimerIfBusy();
  }

  /** `Forbidden` ends a client's stream. An ended key may be renewed, and learns the reason when it is dropped. */
  #denialOf({ client }: ClientRead): ReadRefusal {
    return this.#users.refusalOfKey(client) ? ReadRefusal.Unavailable : ReadRefusal.Forbidden;
  }

  #allows({ client, topic, request }: ClientRead, source: ReadSource): boolean {
    const { clientPolicy } = this.#options;
    const users = this.#users;
    const certified = users.keys.get(client);
    if (certified)
      return users.refusalOfKey(client) === null && source.allows(certified.caller, request, client);
    const isTrusted = HISTORY_TOPICS.includes(topic) && isTrustedReader(clientPolicy, client);
    return (isTrusted || isAdmitted(clientPolicy, client)) && source.allows(client, request);
  }

  /** Forgets a read without a reply. */
  cancel(read: ClientRead): void {
    this.#waiting.remove(read);
  }

  receive(from: ReplicaId, message: ReadAsk | ReadFollow | ReadShare): void {
    if (message instanceof ReadShare) return this.#collector.onShare(from, message);
    if (message instanceof ReadAsk) this.#signer.onAsk(from, message);
    else this.#ahead.shares.onFollow(from, message);
    this.#setTimerIfBusy();
  }

  /** Called after each entry. The waiting reads continue in {@link proceed}, outside the execution. */
  onExecuted(): void {
    this.#hasExecuted = this.#isTicking;
    if (!this.#isTicking) return;
    this.#ahead.pages.onExecuted();
    this.#ahead.shares.onExecuted();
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
    this.#ahead.pages.tick();
    this.#ahead.shares.tick();
    this.#waiting.tick();
    this.#setTimerIfBusy();
  }

  #setTimerIfBusy(): void {
    if (this.#isTicking) return;
    const parts = [this.#waiting, this.#collector, this.#signer, this.#ahead.pages, this.#ahead.shares];
    if (parts.every((part) => part.isIdle)) return;
    this.#isTicking = true;
    this.#options.port.setTimer(READ_TIMER, TICK_MICROS);
  }
}
