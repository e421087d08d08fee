import type { Digest } from "@destiny/core/kernel/ids";
import type { ChargePlan } from "@destiny/core/replica/state/quota/charges";
import { Parties } from "@destiny/core/replica/state/quota/parties";
import { lackInPlain, textOfLack } from "@destiny/core/replica/state/quota/quota-limits";
import { growthOfPages, Reserve, type Room } from "@destiny/core/replica/state/quota/reserve";
import type { CommandQuota } from "@destiny/core/replica/state/quota/state-quota";
import { plainLimitFor } from "@destiny/core/service/interface/plain-limit";
import type { PagedState } from "@destiny/core/service/interface/service";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import type { Entries } from "@destiny/core/state-tree/state-tree";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";

/** Limits a plain state as a cluster does. A test has no quota, and no disks that could fill. */
export class TestQuota implements CommandQuota {
  readonly size = undefined;
  readonly areDisksFull = false;
  readonly #stateOf: () => PagedState;
  readonly #reserve: Reserve;
  /** An upgrade replaces the state, which is then measured again. */
  #measured: PagedState | undefined;
  #bytes = 0;
  #limitBytes: number | undefined;
  #command = { caller: "" as Digest, isScheduled: false };
  #growth = 0;
  #plan: ChargePlan | null = null;
  #refusal: string | null = null;

  constructor(stateOf: () => PagedState, records: Entries) {
    this.#stateOf = stateOf;
    this.#reserve = new Reserve(records, new Parties({ type: "list", clients: new Set() }, digestOf));
  }

  get isActive(): boolean {
    return this.limitsPages;
  }

  get limitsPages(): boolean {
    return this.#stateOf().moveInto === undefined;
  }

  begin(caller: Digest, isScheduled: boolean): void {
    const state = this.#stateOf();
    if (state !== this.#measured) this.#bytes = pagesOf(state).reduce((sum, page) => sum + page.length, 0);
    this.#measured = state;
    this.#command = { caller, isScheduled };
    this.#growth = 0;
    this.#plan = null;
    this.#refusal = null;
  }

  reserve(growth: number): void {
    this.#limitBytes ??= plainLimitFor(this.#bytes);
    const room: Room = { kind: "plain", bytes: this.#limitBytes, freeBytes: this.#limitBytes - this.#bytes };
    const verdict = this.#reserve.judge({ ...this.#command, ...growthOfPages(growth) }, [room]);
    this.#refusal = lackInPlain(room, growth, this.#command.isScheduled);
    if (verdict !== null && "room" in verdict) this.#refusal ??= textOfLack(verdict);
    else this.#plan = verdict;
    if (this.#refusal !== null) throw new Error(this.#refusal);
    this.#growth = growth;
  }

  allowExcess(): void {
    this.#command.isScheduled = true;
  }

  commit(): null {
    this.#bytes += this.#growth;
    if (this.#plan !== null) this.#reserve.charges.apply(this.#plan);
    return null;
  }

  abort(): Outcome | null {
    return this.#refusal === null
      ? null
      : { ok: false, code: OutcomeCode.QuotaExceeded, text: this.#refusal };
  }

  refusalOfUpload(): null {
    return null;
  }

  commitUpload(): void {
    // Attachments are no part of a plain state.
  }
}
