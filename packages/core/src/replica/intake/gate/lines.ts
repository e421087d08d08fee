import { FairQueue } from "../../../kernel/fair-queue.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { Owner } from "./places.ts";
import type { Line, Session } from "./session.ts";

/** At a contended gate, so many signed requests pass for each permit. */
const SIGNED_TURNS = 15;

/** Whether a user or an account has reached a limit of its own. */
type OwnLimit = (holder: Digest) => boolean;
/** Where a session waits apart. */
type Apart = readonly [lines: Map<Digest, FairQueue<Session>>, holder: Digest];

/**
 * The sessions that wait at a gate. A session that waits only for the permits or the debt of its own user or
 * account waits apart, so that it is no queue for anybody else.
 */
export class Lines {
  readonly #common = new FairQueue<Session>();
  readonly #forDebt = new Map<Digest, FairQueue<Session>>();
  readonly #forPermits = new Map<Digest, FairQueue<Session>>();
  readonly #isAtDebtLimit: OwnLimit;
  readonly #isAtPermitLimit: OwnLimit;
  readonly #signedTurns = new WeakMap<FairQueue<Session>, number>();

  constructor(isAtDebtLimit: OwnLimit, isAtPermitLimit: OwnLimit) {
    this.#isAtDebtLimit = isAtDebtLimit;
    this.#isAtPermitLimit = isAtPermitLimit;
  }

  /** The number of waits for a place that everybody shares. */
  get size(): number {
    return this.#common.size;
  }

  waitsForDebt(account: Digest): boolean {
    return this.#forDebt.has(account);
  }

  waitsForPermits({ caller, account }: Owner): boolean {
    return this.#forPermits.has(caller) || this.#forPermits.has(account);
  }

  /** Whether the session would wait apart in this line. */
  isApart(line: Line, session: Session): boolean {
    return this.#apart(line, session, true) !== undefined;
  }

  /** A session that waits in this line already keeps its turn. */
  add(line: Line, session: Session): void {
    this.#put(line, session, this.#apart(line, session, true));
  }

  delete(line: Line, session: Session): void {
    const path = pathOf(line, session);
    this.#common.delete(path);
    deleteFrom(this.#forDebt, session.account, path);
    deleteFrom(this.#forPermits, session.caller, path);
    deleteFrom(this.#forPermits, session.account, path);
  }

  /** Removes the wait whose turn it is. */
  take(isContended: boolean): readonly [Line, Session] | undefined {
    this.#rejoin(this.#forDebt, this.#isAtDebtLimit);
    this.#rejoin(this.#forPermits, this.#isAtPermitLimit);
    while (this.#common.size > 0) {
      const [line, session] = this.#next(this.#common, isContended);
      const apart = this.#apart(line, session, false);
      if (apart === undefined) return [line, session];
      this.#put(line, session, apart);
    }
    return undefined;
  }

  /** Moves one session of each holder that is below its limit again to the common lines. */
  #rejoin(lines: Map<Digest, FairQueue<Session>>, isAtLimit: OwnLimit): void {
    for (const [holder, queue] of lines) {
      for (let hasJoined = isAtLimit(holder); !hasJoined && queue.size > 0;) {
        const [line, session] = this.#next(queue, true);
        const apart = this.#apart(line, session, false);
        this.#put(line, session, apart);
        hasJoined = apart === undefined;
      }
      if (queue.size === 0) lines.delete(holder);
    }
  }

  /** A signed request that waits too long has an unknown outcome, whereas an unsigned one is only refused. */
  #next(queue: FairQueue<Session>, prefersSigned: boolean): readonly [Line, Session] {
    let first: Line | undefined;
    if (prefersSigned && queue.has("signed") && !queue.has("urgent")) {
      const turn = ((this.#signedTurns.get(queue) ?? 0) + 1) % (SIGNED_TURNS + 1);
      this.#signedTurns.set(queue, turn);
      if (turn > 0) first = "signed";
    }
    return queue.take(first) as readonly [Line, Session];
  }

  /** Where the session must wait apart. A new wait also stays behind the earlier ones there. */
  #apart(line: Line, { caller, account }: Owner, isNew: boolean): Apart | undefined {
    if (this.#isAtDebtLimit(account) || (isNew && this.#forDebt.has(account)))
      return [this.#forDebt, account];
    if (line === "signed") return undefined;
    for (const holder of [caller, account])
      if (this.#isAtPermitLimit(holder) || (isNew && this.#forPermits.has(holder)))
        return [this.#forPermits, holder];
    return undefined;
  }

  #put(line: Line, session: Session, apart: Apart | undefined): void {
    if (apart === undefined) return this.#common.add(pathOf(line, session), session);
    const [lines, holder] = apart;
    const queue = lines.get(holder) ?? new FairQueue();
    queue.add(pathOf(line, session), session);
    lines.set(holder, queue);
  }
}

function deleteFrom(lines: Map<Digest, FairQueue<Session>>, holder: Digest, path: string[]): void {
  const queue = lines.get(holder);
  queue?.delete(path);
  if (queue?.size === 0) lines.delete(holder);
}

const pathOf = (line: Line, { account, caller, client }: Session): string[] => [
  line,
  account,
  caller,
  client,
];
