import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { readRecord, writeRecord } from "../../state/tree/long-record.ts";
import { type DirectPart, Part } from "../../state/tree/tree-parts.ts";
import type { UnfinishedCommand } from "./unfinished-command.ts";
import { WORK_LIMITS } from "./work-limits.ts";

/** This bit of the stored total debt says that the latest caller follows. */
const HAS_LATEST = 2 ** 31;
/** This bit has `isIdle`. */
const IS_IDLE = 2 ** 30;

/**
 * The replicated state that bounds work (docs/design.md#work-limits): the recent work of each identity, called
 * its debt, and the identities whose deferred requests wait for a turn. Rounds of clock readings repay debts.
 * A round cannot end before a correct replica has executed the end of the round before, so no coordinator can
 * order work faster than that replica executes it.
 *
 * The users of an organisation have one debt and one turn. Within that turn, they take turns themselves.
 */
export class WorkTurns implements DirectPart {
  readonly part: Part = Part.Work;
  /** The identities that wait for a turn, the next one first. */
  readonly waiting: Set<Digest> = new Set();
  /** Set by a round that runs jobs, and cleared by each request. */
  isIdle = false;
  /** Its bytes lie inside this part's record. */
  readonly #unfinished: UnfinishedCommand;
  readonly #debts = new Map<Digest, number>();
  /** The accounts in debt whose latest work was a long operation. Not replicated: only `hasBacklog` reads it. */
  readonly #repaying = new Set<Digest>();
  #totalDebt = 0;
  /** The work that is left of the running turn; infinite outside turns. */
  #turnLeft = Number.POSITIVE_INFINITY;
  #entries: Entries | null = null;
  /** The identity whose request has run last, and the rounds since a request of another one. */
  #latest: { readonly identity: Digest; rounds: number } | null = null;

  constructor(unfinished: UnfinishedCommand) {
    this.#unfinished = unfinished;
  }

  /** Whether an identity will soon have to wait unless a round ends. */
  get wantsEarlyRound(): boolean {
    for (const debt of this.#debts.values()) if (debt >= WORK_LIMITS.earlyRoundDebt) return true;
    return false;
  }

  /** Whether turns keep entries busy. Rounds that only repay a long operation have no work. */
  get hasBacklog(): boolean {
    for (const caller of this.waiting) if (!this.#repaying.has(accountOf(caller))) return true;
    for (const [account, debt] of this.#debts)
      if (debt >= WORK_LIMITS.earlyRoundDebt && !this.#repaying.has(account)) return true;
    return false;
  }

  /** Called before a request of the identity begins or continues. */
  onRequest(caller: Digest): void {
    this.isIdle = false;
    const identity = accountOf(caller);
    if (this.#latest?.identity !== identity) this.#latest = { identity, rounds: 0 };
  }

  #divisorOf(identity: Digest): number {
    const isAlone = this.#latest?.identity === identity && this.#latest.rounds === WORK_LIMITS.aloneRounds;
    return isAlone ? WORK_LIMITS.aloneDivisor : 1;
  }

  /** The work after which the identity begins no further operation; at most 0 if the identity must wait. */
  allowanceOf(caller: Digest): number {
    if (this.waiting.has(caller)) return 0;
    const identity = accountOf(caller);
    const own = WORK_LIMITS.identityMax - (this.#debts.get(identity) ?? 0);
    return this.#divisorOf(identity) * Math.min(own, WORK_LIMITS.totalMax - this.#totalDebt, this.#turnLeft);
  }

  /** Whether the debt of the caller's account lets it begin no operation. */
  isAtLimit(caller: Digest): boolean {
    return (this.#debts.get(accountOf(caller)) ?? 0) >= WORK_LIMITS.identityMax;
  }

  /** Whether the caller's account has so much debt that its deferred requests wait for that, and not for others. */
  isInDebt(caller: Digest): boolean {
    return (this.#debts.get(accountOf(caller)) ?? 0) >= WORK_LIMITS.earlyRoundDebt;
  }

  /** Whether the caller's account has a debt that only rounds repay. */
  hasLongDebt(caller: Digest): boolean {
    return (this.#debts.get(accountOf(caller)) ?? 0) > WORK_LIMITS.longDebt;
  }

  /** Counts work for the identity alone. Scheduled commands have their own total limit. */
  addDebt(caller: Digest, work: number): void {
    const identity = accountOf(caller);
    const debt = (this.#debts.get(identity) ?? 0) + Math.ceil(work);
    this.#debts.set(identity, Math.min(debt, WORK_LIMITS.debtMax));
    if (work > WORK_LIMITS.totalMax) this.#repaying.add(identity);
    else this.#repaying.delete(identity);
  }

  /** Counts the work of a request. */
  charge(identity: Digest, work: number): void {
    const beyondTurn = Math.max(0, work - WORK_LIMITS.totalMax);
    const units = Math.ceil((work - beyondTurn) / this.#divisorOf(accountOf(identity)) + beyondTurn);
    this.addDebt(identity, units);
    // One long operation must not make the other identities wait for a round.
    this.#totalDebt += Math.min(units, WORK_LIMITS.identityMax);
    this.#turnLeft -= units;
  }

  /** Called after the new requests of each entry. */
  repay(hasRoundEnded: boolean): void {
    const units = hasRoundEnded ? WORK_LIMITS.identityMax : WORK_LIMITS.perEntry;
    this.#totalDebt = hasRoundEnded ? 0 : Math.max(0, this.#totalDebt - units);
    if (hasRoundEnded && this.#latest !== null)
      this.#latest.rounds = Math.min(this.#latest.rounds + 1, WORK_LIMITS.aloneRounds);
    if (this.#debts.size === 0) return;
    this.#reduceDebts(units, hasRoundEnded);
  }

  #reduceDebts(units: number, includesLong: boolean): void {
    for (const [identity, debt] of this.#debts) {
      if (!includesLong && this.hasLongDebt(identity)) continue;
      if (debt > units) this.#debts.set(identity, debt - units);
      else {
        this.#debts.delete(identity);
        this.#repaying.delete(identity);
      }
    }
  }

  /**
   * Divides the available work equally among the accounts of the waiting callers. `run` adds a caller that has
   * more to do to `waiting` again.
   */
  giveTurns(run: (caller: Digest) => void): void {
    const accounts = new Map<Digest, Digest[]>();
    for (const caller of this.waiting) {
      const account = accountOf(caller);
      if (accounts.get(account)?.push(caller) === undefined) accounts.set(account, [caller]);
    }
    const share = Math.ceil((WORK_LIMITS.totalMax - this.#totalDebt) / accounts.size);
    for (const [account, callers] of accounts) {
      this.#turnLeft = share;
      if (this.#mayWork(account)) this.#giveTurn(account, callers, run);
    }
    this.#turnLeft = Number.POSITIVE_INFINITY;
  }

  #giveTurn(account: Digest, callers: readonly Digest[], run: (caller: Digest) => void): void {
    let served = 0;
    for (const caller of callers) {
      this.waiting.delete(caller);
      run(caller);
      served += 1;
      if (!this.#mayWork(account)) break;
    }
    // The whole account moves to the end, and its next turn begins with the users that this one has left out.
    for (const caller of [...callers.slice(served), ...callers.slice(0, served)])
      if (this.waiting.delete(caller)) this.waiting.add(caller);
  }

  #mayWork(account: Digest): boolean {
    return this.#turnLeft > 0 && this.#totalDebt < WORK_LIMITS.totalMax && !this.isAtLimit(account);
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.isIdle = false;
    this.#totalDebt = 0;
    this.#latest = null;
    this.#debts.clear();
    this.#repaying.clear();
    this.waiting.clear();
    const record = readRecord(entries);
    if (record === null) return this.#unfinished.read(null);
    const input = new Reader(record);
    const word = input.u32();
    this.#totalDebt = word % IS_IDLE;
    this.isIdle = word % HAS_LATEST >= IS_IDLE;
    if (word >= HAS_LATEST) this.#latest = { identity: input.digest(), rounds: input.u8() };
    for (let left = input.u32(); left > 0; left -= 1) this.#debts.set(input.digest(), input.u32());
    this.#unfinished.read(input);
    while (input.remaining > 0) this.waiting.add(input.digest());
  }

  /** Without a latest caller, debts, waiting identities and an unfinished command, this part has no entries. */
  flush(): void {
    if (this.#entries === null) return;
    const out = new Writer(64);
    const latest = this.#latest;
    const word = this.#totalDebt + (this.isIdle ? IS_IDLE : 0);
    if (latest !== null || word + this.#debts.size + this.waiting.size > 0 || this.#unfinished.isPending) {
      if (latest === null) out.u32(word);
      else
        out
          .u32(word + HAS_LATEST)
          .digest(latest.identity)
          .u8(latest.rounds);
      out.u32(this.#debts.size);
      for (const [identity, debt] of this.#debts) out.digest(identity).u32(debt);
      this.#unfinished.write(out);
      for (const identity of this.waiting) out.digest(identity);
    }
    writeRecord(this.#entries, out.finish());
  }
}
