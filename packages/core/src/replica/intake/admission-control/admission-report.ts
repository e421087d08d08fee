import { Counts } from "../../../kernel/counts.ts";
import { SESSIONS_MAX } from "../../../kernel/flow.ts";
import type { Digest, Micros } from "../../../kernel/ids.ts";

const LISTED_MAX = 8;
/** A refusal is listed for one to two times this long. */
const RECENT_MICROS: Micros = 60_000_000;

/** What an operator sees of admission control. */
export interface AdmissionReport {
  /** The limit of credits. Status reports show these names. */
  readonly places: number;
  readonly taken: number;
  /** The sessions that wait for a credit. */
  readonly waiting: number;
  /** How often in this epoch a client has said that it gives up its wait, and fails its calls. */
  readonly refused: number;
  /** The organisations and keys with the most waiting sessions and recent refusals. */
  readonly accounts: readonly {
    readonly account: Digest;
    readonly waiting: number;
    readonly refused: number;
  }[];
}

/** Counts by account the waits that have ended without a credit. */
export class AdmissionRefusals {
  total = 0;
  #recent = new Map<Digest, number>();
  #earlier = new Map<Digest, number>();
  #since: Micros = 0;

  add(account: Digest): void {
    this.total += 1;
    if (this.#recent.size < SESSIONS_MAX) this.#recent.set(account, (this.#recent.get(account) ?? 0) + 1);
  }

  renew(now: Micros): void {
    if (now - this.#since >= RECENT_MICROS) {
      this.#earlier = this.#recent;
      this.#recent = new Map();
      this.#since = now;
    }
  }

  /** `waiting` has the account of each waiting session. */
  accounts(waiting: readonly Digest[]): AdmissionReport["accounts"] {
    const counts = new Counts<Digest>();
    for (const account of waiting) counts.add(account, 1);
    return [...new Set([...waiting, ...this.#recent.keys(), ...this.#earlier.keys()])]
      .map((account) => ({
        account,
        waiting: counts.of(account),
        refused: (this.#recent.get(account) ?? 0) + (this.#earlier.get(account) ?? 0),
      }))
      .sort((a, b) => b.waiting + b.refused - a.waiting - a.refused)
      .slice(0, LISTED_MAX);
  }
}
