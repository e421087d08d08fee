import { FairQueue } from "../../../kernel/fair-queue.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { Owner } from "./credit-pool.ts";
import type { Line, Session } from "./session.ts";

/** Under contention, so many signed requests pass for each credit. */
const SIGNED_TURNS = 15;

/** Whether a user or an account has reached a limit of its own. */
type OwnLimit = (holder: Digest) => boolean;
/** Where a session waits apart. */
type Apart = readonly [lines: Map<Digest, FairQueue<Session>>, holder: Digest];

/**
 * The sessions that wait for a credit. A session that waits only because its own user or account is throttled, or has
 * too many unspent credits, waits apart, so that it is no queue for anybody else.
 */
export class Lines {
  readonly #common = new FairQueue<Session>();
  readonly #throttled = new Map<Digest, FairQueue<Session>>();
  readonly #forCredits = new Map<Digest, FairQueue<Session>>();
  readonly #isAtThrottledLimit: OwnLimit;
  readonly #isAtCreditLimit: OwnLimit;
  readonly #signedTurns = new WeakMap<FairQueue<Session>, number>();

  constructor(isAtThrottledLimit: OwnLimit, isAtCreditLimit: OwnLimit) {
    this.#isAtThrottledLimit = isAtThrottledLimit;
    this.#isAtCreditLimit = isAtCreditLimit;
  }

  /** The number of waits for a credit for which everybody competes. */
  get size(): number {
    return this.#common.size;
  }

  hasThrottled(account: Digest): boolean {
    return this.#throttled.has(account);
  }

  waitsForCredits({ caller, account }: Owner): boolean {
    return this.#forCredits.has(caller) || this.#forCredits.has(account);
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
    deleteFrom(this.#throttled, session.account, path);
    deleteFrom(this.#forCredits, session.caller, path);
    deleteFrom(this.#forCredits, session.account, path);
  }

  /** Removes the wait whose turn it is. */
  take(isContended: boolean): readonly [Line, Session] | undefined {
    this.#rejoin(this.#throttled, this.#isAtThrottledLimit);
    this.#rejoin(this.#forCredits, this.#isAtCreditLimit);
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
    if (this.#isAtThrottledLimit(account) || (isNew && this.#throttled.has(account)))
      return [this.#throttled, account];
    if (line === "signed") return undefined;
    for (const holder of [caller, account])
      if (this.#isAtCreditLimit(holder) || (isNew && this.#forCredits.has(holder)))
        return [this.#forCredits, holder];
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
