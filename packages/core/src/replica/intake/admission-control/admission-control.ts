import { Counts } from "../../../kernel/counts.ts";
import {
  LOST_MICROS,
  REPORT_MICROS,
  SESSIONS_MAX,
  STALE_MICROS,
  WINDOW_BYTES_MIN,
} from "../../../kernel/flow.ts";
import type { Digest, Micros } from "../../../kernel/ids.ts";
import type { Callers } from "../../../wire/clients/accounts.ts";
import type { ClientId } from "../../../wire/clients/client-id.ts";
import { ClientPlaces } from "../../../wire/clients/client-places.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { AdmissionRefusals, type AdmissionReport } from "./admission-report.ts";
import { type Credit, CreditPool, type SpentCredit } from "./credit-pool.ts";
import { Lines } from "./lines.ts";
import { type Line, newSession, type Session, waits } from "./session.ts";
import { ThrottledRequests } from "./throttled-requests.ts";

const USER_SESSIONS_MAX = 1_024;
/** Further sessions are told to wait, but get no turn. */
const ASKING_MAX = {
  keys: SESSIONS_MAX,
  key: SESSIONS_MAX / 4,
  users: SESSIONS_MAX,
  user: USER_SESSIONS_MAX,
} as const;
/** Each request that finds no credit withdraws so many standing credits. All at once would fill a thin link. */
const WITHDRAWN_EACH = 16;

/** What admission control uses of its replica. */
export interface AdmissionParts extends Callers {
  /** Without a clock, admission control is always open. */
  readonly now: (() => Micros) | undefined;
  /** Lets a waiting request be proposed. Returns false if that request waits no longer. */
  release(request: Request): boolean;
  /** Whether this replica has yet to propose or to execute the request. */
  isPending(request: Request): boolean;
  /** Whether the request is ordered, and waits for its own account's work, writes or due commands. */
  isThrottled(request: Request): boolean;
  coordinates(client: ClientId): boolean;
  /** Whether a request of the client waits here for an assignment that the orderer has not dropped. */
  awaitsAssignmentOf(client: ClientId): boolean;
  /** Sends a client its notice. A `wait` of 0 is the credit. */
  tell(client: ClientId, wait?: Micros): void;
}

/**
 * Limits a coordinator's requests between signing and execution (docs/design.md#admission-control). While there is
 * room, each notice is a standing credit. Once a queue forms, clients ask for a credit before they sign.
 * Admission control measures only the cluster's time: from a request's arrival, and not while it waits for its own account.
 */
export class AdmissionControl {
  /** Whether the standing credits are withdrawn. Only this class changes it. */
  isContended = false;
  readonly #parts: AdmissionParts;
  readonly #pool = new CreditPool();
  readonly #throttled = new ThrottledRequests();
  readonly #lines = new Lines(
    (account) => this.#throttled.isAtLimit(account, this.#pool.countOf(account)),
    (holder) => this.#pool.isAtCreditLimit(holder),
  );
  readonly #sessions = new Map<ClientId, Session>();
  readonly #accounts = new Counts<Digest>();
  readonly #asking: ClientPlaces;
  /** The clients that may believe that they have a standing credit. */
  readonly #standing = new Set<ClientId>();
  readonly #refusals = new AdmissionRefusals();
  #wasEmpty = true;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#asking = new ClientPlaces(ASKING_MAX, parts);
  }

  /** Whether admission control is contended, and somebody still waits. */
  get hasQueue(): boolean {
    return this.isContended && this.#lines.size > 0;
  }

  /** Whether the client has no standing credit, also if only its own account's requests wait. */
  isContendedFor(client: ClientId): boolean {
    return this.isContended || this.#lines.hasThrottled(accountOf(this.#asking.holderOf(client)));
  }

  /** Called for each notice that is made for a client. */
  onNotice(client: ClientId): void {
    if (!this.isContendedFor(client) && this.#standing.size < 2 * SESSIONS_MAX) this.#standing.add(client);
  }

  /** Answers a client that wants to sign a request of this size. A repeated question keeps its turn. */
  ask(client: ClientId, bytes: number, isUrgent = false): void {
    if (this.#parts.now === undefined) return this.#tell(client, 0);
    if (!this.#asking.take(client)) return this.#tell(client, LOST_MICROS);
    const session = this.#sessionOf(client);
    const line = isUrgent ? "urgent" : "asked";
    if (session.ask?.line !== line) this.#endAsk(session);
    session.ask = { line, bytes, at: this.#now() };
    if (session.credit !== null || this.#hasRoom(line, session, bytes)) return this.#grant(session);
    this.#wait(line, session);
    const wait = Math.ceil(1 + (this.#lines.size * this.#pool.latency) / Math.max(1, this.#pool.count));
    this.#tell(client, this.#lines.isApart(line, session) ? Math.max(wait, REPORT_MICROS) : wait);
  }

  /**
   * Ends a client's wait, and takes back an unused credit. `isRefused` if the client has failed its calls. That credit stays
   * free until the next execution or status period: clients that give up together would otherwise all get
   * it, and take it as the answer to their next question.
   */
  withdraw(client: ClientId, isRefused = false): void {
    const session = this.#sessions.get(client);
    if (session === undefined) return;
    if (isRefused && session.ask !== null) this.#refusals.add(session.account);
    this.#endAsk(session);
    if (!this.#awaitsAssignment(session)) this.#endCredit(session);
    this.#dropIfIdle(session);
  }

  /** Returns whether the request has a credit. Otherwise admission control releases the request when its turn comes. */
  enter(request: Request): boolean {
    if (this.#parts.now === undefined) return true;
    const session = this.#sessionOf(request.client);
    if (session.passed.has(request)) return true;
    const { length } = request.bytes;
    // Further calls may have joined the request since the client has asked.
    const isCovered = session.credit !== null && length <= session.credit.statedBytes + WINDOW_BYTES_MIN;
    this.#endCredit(session, length);
    const hasCredit = session.waiting.length === 0 && (isCovered || this.#hasRoom("signed", session, length));
    if (hasCredit) this.#spendCredit(session, request);
    else this.#hold(session, request);
    return hasCredit;
  }

  /** Frees the credits of the executed requests, and of their sessions' earlier ones. */
  onExecuted(answered: readonly Pick<Request, "client" | "timestamp">[]): void {
    if (this.#sessions.size === 0) return;
    const now = this.#now();
    for (const { client, timestamp } of answered) {
      const session = this.#sessions.get(client);
      if (session === undefined) continue;
      this.#settle(session, timestamp, now);
      this.#dropIfIdle(session);
    }
    this.#open();
  }

  /** Called with the requests of this replica's batch, after those that need not wait have executed. */
  onDelivered(requests: readonly Request[]): void {
    for (const { client } of requests) {
      const session = this.#sessions.get(client);
      if (session !== undefined) this.#freeThrottled(session);
    }
    this.#open();
  }

  /**
   * Releases a request that waits while its account is throttled, because a peer times it. The peers would otherwise
   * replace this coordinator. The request then waits in the order, where it holds no credit.
   */
  onForwarded(client: ClientId): void {
    const session = this.#sessions.get(client);
    if (session === undefined || !this.#lines.isApart("signed", session)) return;
    this.#lines.delete("signed", session);
    this.#releaseOldest(session);
  }

  /** Frees the credits of a client that has moved away, because the client decides when its requests go on. */
  onMovedAway(client: ClientId): void {
    const session = this.#sessions.get(client);
    if (session === undefined) return;
    for (const [request, spent] of session.passed) if (spent !== null) this.#free(session, request, spent);
  }

  /** Says whether the client's assignment to this replica waits to be ordered. */
  setMoving(client: ClientId, isMoving: boolean): void {
    const session = this.#sessions.get(client);
    if (session !== undefined) session.movingSince = isMoving ? this.#now() : undefined;
  }

  /** Called when a client's last connection has closed. Sends nothing. */
  forget(client: ClientId): void {
    const session = this.#sessions.get(client);
    if (session !== undefined) this.#endAsk(session);
    this.#standing.delete(client);
  }

  /** Whether a signed request of the client waits for a credit. */
  isWaiting(client: ClientId): boolean {
    return (this.#sessions.get(client)?.waiting.length ?? 0) > 0;
  }

  /** The requests that clients have asked to sign. A stated size counts only up to that of real requests. */
  *asks(): Iterable<{ readonly client: ClientId; readonly bytes: { readonly length: number } }> {
    const bytesMax = Math.max(WINDOW_BYTES_MIN, this.#pool.bytesEach);
    for (const session of this.#sessions.values())
      if (session.ask !== null && !this.#lines.isApart(session.ask.line, session))
        yield { client: session.client, bytes: { length: Math.min(session.ask.bytes, bytesMax) } };
  }

  /** Begins a status period: frees what clients have left behind, and what has gone to another coordinator. */
  renew(): void {
    const now = this.#now();
    let isAnyPending = false;
    for (const session of this.#sessions.values()) {
      this.#sweep(session, now);
      isAnyPending ||= [...session.passed.values()].some(Boolean) || this.#awaitsAssignment(session);
      if (now - session.servedAt >= REPORT_MICROS && this.#waitsForOthers(session)) this.isContended = true;
      this.#dropIfIdle(session);
    }
    if (!isAnyPending) this.#pool.onNonePending();
    this.#throttled.renew();
    this.#open();
    const isEmpty = this.#lines.size === 0;
    if (isEmpty && this.#wasEmpty) this.isContended = false;
    this.#wasEmpty = isEmpty;
    this.#refusals.renew(now);
  }

  report(): AdmissionReport {
    const waiting = [...this.#sessions.values()].filter(waits).map(({ account }) => account);
    return {
      places: Math.ceil(this.#pool.countMax),
      taken: this.#pool.count,
      waiting: waiting.length,
      refused: this.#refusals.total,
      accounts: this.#refusals.accounts(waiting),
    };
  }

  #settle(session: Session, timestamp: number, now: Micros): void {
    for (const [request, spent] of session.passed) {
      if (request.timestamp > timestamp) continue;
      if (spent === null) this.#throttled.onExecuted(session.account);
      else if (request.timestamp === timestamp) this.#pool.onExecuted(spent, now, request.count);
      this.#free(session, request, spent);
    }
  }

  #sweep(session: Session, now: Micros): void {
    const { isPending } = this.#parts;
    const { ask, credit } = session;
    if (ask !== null && now - ask.at >= STALE_MICROS) this.#endAsk(session);
    if (credit !== null) this.#checkCredit(session, credit, now);
    this.#freeThrottled(session);
    for (const [request, spent] of session.passed) {
      const isLost = spent !== null && now - spent.since >= LOST_MICROS;
      if (isLost || !isPending(request)) this.#free(session, request, spent);
      else if (spent !== null) this.#pool.onPending(spent.since, now);
    }
    session.waiting = session.waiting.filter(isPending);
    if (session.waiting.length === 0) this.#lines.delete("signed", session);
  }

  #freeThrottled(session: Session): void {
    for (const [request, spent] of session.passed) {
      if (spent === null || !this.#parts.isThrottled(request)) continue;
      this.#pool.free(spent);
      this.#throttled.add(session.account, 1);
      session.passed.set(request, null);
    }
  }

  /** The request of a client that moves here enters only when the assignment has executed. */
  #awaitsAssignment({ credit, movingSince, client }: Session): boolean {
    return credit !== null && movingSince !== undefined && this.#parts.awaitsAssignmentOf(client);
  }

  #checkCredit(session: Session, credit: Credit, now: Micros): void {
    const isMoving = this.#awaitsAssignment(session);
    if (now - credit.since >= (isMoving ? LOST_MICROS : REPORT_MICROS)) this.#endCredit(session);
    else if (isMoving) this.#pool.onPending(session.movingSince ?? now, now);
  }

  #waitsForOthers(session: Session): boolean {
    const line = session.waiting.length > 0 ? "signed" : session.ask?.line;
    return line !== undefined && !this.#lines.isApart(line, session);
  }

  #hasRoom(line: Line, session: Session, bytes: number): boolean {
    if (this.#lines.isApart(line, session)) return false;
    if (this.#lines.size === 0 && !this.#pool.isFull) return true;
    // A move costs the ordering primary more than a call, and cannot help while nothing executes.
    if (this.#pool.isStalled && !this.#parts.coordinates(session.client)) return false;
    return this.#pool.isModest(session.account, bytes, this.#accounts.size);
  }

  #open(): void {
    while (!this.#pool.isFull) {
      const next = this.#lines.take(this.isContended);
      if (next === undefined) return;
      if (next[0] === "signed") this.#releaseOldest(next[1]);
      else this.#grant(next[1]);
    }
  }

  #releaseOldest(session: Session): void {
    const request = session.waiting.shift();
    if (request !== undefined && this.#parts.release(request)) this.#spendCredit(session, request);
    if (session.waiting.length > 0) this.#lines.add("signed", session);
  }

  #grant(session: Session): void {
    session.servedAt = this.#now();
    session.credit ??= this.#pool.grant(session, session.ask?.bytes ?? 0, session.servedAt);
    this.#endAsk(session);
    this.#tell(session.client, 0);
  }

  #spendCredit(session: Session, request: Request): void {
    session.servedAt = this.#now();
    session.passed.set(request, this.#pool.spend(session.account, request.bytes.length, session.servedAt));
  }

  #hold(session: Session, request: Request): void {
    if (!session.waiting.includes(request)) session.waiting.push(request);
    session.waiting.sort((a, b) => a.timestamp - b.timestamp);
    this.#wait("signed", session);
    if (!this.isContendedFor(session.client)) return;
    if (this.#standing.has(session.client)) this.#tell(session.client);
    let left = Math.min(WITHDRAWN_EACH, this.#standing.size);
    for (const client of this.#standing) {
      if (left === 0) return;
      left -= 1;
      this.#standing.delete(client);
      if (this.isContendedFor(client)) this.#tell(client);
      else this.#standing.add(client);
    }
  }

  #wait(line: Line, session: Session): void {
    this.#lines.add(line, session);
    // A few busy connections limit themselves by their own windows.
    if (this.#lines.size <= this.#pool.room) return;
    this.isContended = true;
    this.#wasEmpty = false;
  }

  #tell(client: ClientId, wait?: Micros): void {
    this.#standing.delete(client);
    this.#parts.tell(client, wait);
  }

  #endAsk(session: Session): void {
    if (session.ask !== null) this.#lines.delete(session.ask.line, session);
    session.ask = null;
  }

  #endCredit(session: Session, usedBytes = 0): void {
    const { credit } = session;
    if (credit === null) return;
    session.credit = null;
    this.#pool.endCredit(credit);
    const held = this.#now() - credit.since;
    if (this.#lines.size > 0) this.#pool.addSpare(credit.bytes, held);
    // An owner that waits for its own credits gets more only for what it sends.
    else if (usedBytes > 0 && this.#lines.waitsForCredits(session))
      this.#pool.addSpare(Math.min(credit.bytes, usedBytes), held);
  }

  #free(session: Session, request: Request, spent: SpentCredit | null): void {
    session.passed.delete(request);
    if (spent === null) this.#throttled.add(session.account, -1);
    else this.#pool.free(spent);
  }

  #sessionOf(client: ClientId): Session {
    const known = this.#sessions.get(client);
    if (known !== undefined) return known;
    const session = newSession(client, this.#asking.holderOf(client), this.#now());
    this.#sessions.set(client, session);
    this.#accounts.add(session.account, 1);
    return session;
  }

  #dropIfIdle(session: Session): void {
    if (waits(session) || session.credit !== null || session.passed.size > 0) return;
    this.#sessions.delete(session.client);
    this.#accounts.add(session.account, -1);
    this.#asking.free(session.client);
  }

  #now(): Micros {
    return this.#parts.now?.() ?? 0;
  }
}
