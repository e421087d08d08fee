import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { readRecord, writeRecord } from "../../state/tree/long-record.ts";
import { type DirectPart, Part } from "../../state/tree/tree-parts.ts";
import type { UnfinishedCommand } from "./unfinished-command.ts";
import { WORK_LIMITS } from "./work-limits.ts";

/** This bit of the stored total deficit says that the latest caller follows. */
const HAS_LATEST = 2 ** 31;
/** This bit has `isIdle`. */
const IS_IDLE = 2 ** 30;

/**
 * The replicated state that bounds work (docs/design.md#work-limits): a token bucket for each identity, and a
 * round robin of the identities whose deferred requests wait for tokens. A token is a unit of work. A bucket is
 * stored as its *deficit*: the tokens that are spent and not yet refilled. Rounds of clock readings refill buckets.
 * A round cannot end before a correct replica has executed the end of the round before, so no coordinator can
 * order work faster than that replica executes it.
 *
 * The users of an organisation have one bucket and one turn. Within that turn, they take turns themselves.
 */
export class WorkLimiter implements DirectPart {
  readonly part: Part = Part.Work;
  /** The identities that wait for a turn, the next one first. */
  readonly waiting: Set<Digest> = new Set();
  /** Set by a round that runs jobs, and cleared by each request. */
  isIdle = false;
  /** Its bytes lie inside this part's record. */
  readonly #unfinished: UnfinishedCommand;
  readonly #deficits = new Map<Digest, number>();
  /** The accounts with a deficit whose latest work was a long operation. Not replicated: only `hasBacklog` reads it. */
  readonly #refilling = new Set<Digest>();
  #totalDeficit = 0;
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
    for (const deficit of this.#deficits.values()) if (deficit >= WORK_LIMITS.earlyRoundDeficit) return true;
    return false;
  }

  /** Whether turns keep entries busy. Rounds that only make up for a long operation have no work. */
  get hasBacklog(): boolean {
    for (const caller of this.waiting) if (!this.#refilling.has(accountOf(caller))) return true;
    for (const [account, deficit] of this.#deficits)
      if (deficit >= WORK_LIMITS.earlyRoundDeficit && !this.#refilling.has(account)) return true;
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
    const own = WORK_LIMITS.identityMax - (this.#deficits.get(identity) ?? 0);
    return (
      this.#divisorOf(identity) * Math.min(own, WORK_LIMITS.totalMax - this.#totalDeficit, this.#turnLeft)
    );
  }

  /** Whether the deficit of the caller's account lets it begin no operation. */
  isAtLimit(caller: Digest): boolean {
    return (this.#deficits.get(accountOf(caller)) ?? 0) >= WORK_LIMITS.identityMax;
  }

  /** Whether the caller's account has so large a deficit that its deferred requests wait for that, and not for others. */
  isThrottled(caller: Digest): boolean {
    return (this.#deficits.get(accountOf(caller)) ?? 0) >= WORK_LIMITS.earlyRoundDeficit;
  }

  /** Whether the caller's account has a deficit that only rounds reduce. */
  hasLongDeficit(caller: Digest): boolean {
    return (this.#deficits.get(accountOf(caller)) ?? 0) > WORK_LIMITS.longDeficit;
  }

  /** Counts work for the identity alone. Scheduled commands have their own total limit. */
  spend(caller: Digest, work: number): void {
    const identity = accountOf(caller);
    const deficit = (this.#deficits.get(identity) ?? 0) + Math.ceil(work);
    this.#deficits.set(identity, Math.min(deficit, WORK_LIMITS.deficitMax));
    if (work > WORK_LIMITS.totalMax) this.#refilling.add(identity);
    else this.#refilling.delete(identity);
  }

  /** Counts the work of a request. */
  charge(identity: Digest, work: number): void {
    const beyondTurn = Math.max(0, work - WORK_LIMITS.totalMax);
    const units = Math.ceil((work - beyondTurn) / this.#divisorOf(accountOf(identity)) + beyondTurn);
    this.spend(identity, units);
    // One long operation must not make the other identities wait for a round.
    this.#totalDeficit += Math.min(units, WORK_LIMITS.identityMax);
    this.#turnLeft -= units;
  }

  /** Called after the new requests of each entry. */
  refill(hasRoundEnded: boolean): void {
    const units = hasRoundEnded ? WORK_LIMITS.identityMax : WORK_LIMITS.perEntry;
    this.#totalDeficit = hasRoundEnded ? 0 : Math.max(0, this.#totalDeficit - units);
    if (hasRoundEnded && this.#latest !== null)
      this.#latest.rounds = Math.min(this.#latest.rounds + 1, WORK_LIMITS.aloneRounds);
    if (this.#deficits.size === 0) return;
    this.#refillBuckets(units, hasRoundEnded);
  }

  #refillBuckets(units: number, includesLong: boolean): void {
    for (const [identity, deficit] of this.#deficits) {
      if (!includesLong && this.hasLongDeficit(identity)) continue;
      if (deficit > units) this.#deficits.set(identity, deficit - units);
      else {
        this.#deficits.delete(identity);
        this.#refilling.delete(identity);
      }
    }
  }

  /**
   * Divides the available work equally among the accounts of the waiting callers. `run` adds a caller that has
   * more to do to `waiting` again.
   */
  serveRoundRobin(run: (caller: Digest) => void): void {
    const accounts = new Map<Digest, Digest[]>();
    for (const caller of this.waiting) {
      const account = accountOf(caller);
      if (accounts.get(account)?.push(caller) === undefined) accounts.set(account, [caller]);
    }
    const share = Math.ceil((WORK_LIMITS.totalMax - this.#totalDeficit) / accounts.size);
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
    return this.#turnLeft > 0 && this.#totalDeficit < WORK_LIMITS.totalMax && !this.isAtLimit(account);
  }

  open(entries: Entries): void {
    this.#entries = entries;
    this.isIdle = false;
    this.#totalDeficit = 0;
    this.#latest = null;
    this.#deficits.clear();
    this.#refilling.clear();
    this.waiting.clear();
    const record = readRecord(entries);
    if (record === null) return this.#unfinished.read(null);
    const input = new Reader(record);
    const word = input.u32();
    this.#totalDeficit = word % IS_IDLE;
    this.isIdle = word % HAS_LATEST >= IS_IDLE;
    if (word >= HAS_LATEST) this.#latest = { identity: input.digest(), rounds: input.u8() };
    for (let left = input.u32(); left > 0; left -= 1) this.#deficits.set(input.digest(), input.u32());
    this.#unfinished.read(input);
    while (input.remaining > 0) this.waiting.add(input.digest());
  }

  /** Without a latest caller, deficits, waiting identities and an unfinished command, this part has no entries. */
  flush(): void {
    if (this.#entries === null) return;
    const out = new Writer(64);
    const latest = this.#latest;
    const word = this.#totalDeficit + (this.isIdle ? IS_IDLE : 0);
    if (latest !== null || word + this.#deficits.size + this.waiting.size > 0 || this.#unfinished.isPending) {
      if (latest === null) out.u32(word);
      else
        out
          .u32(word + HAS_LATEST)
          .digest(latest.identity)
          .u8(latest.rounds);
      out.u32(this.#deficits.size);
      for (const [identity, deficit] of this.#deficits) out.digest(identity).u32(deficit);
      this.#unfinished.write(out);
      for (const identity of this.waiting) out.digest(identity);
    }
    writeRecord(this.#entries, out.finish());
  }
}
