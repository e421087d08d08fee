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
import { Debtors } from "./debtors.ts";
import { GateRefusals, type GateReport } from "./gate-report.ts";
import { Lines } from "./lines.ts";
import { type Permit, type Place, Places } from "./places.ts";
import { type Line, newSession, type Session, waits } from "./session.ts";

const USER_SESSIONS_MAX = 1_024;
/** Further sessions are told to wait, but get no turn. */
const ASKING_MAX = {
  keys: SESSIONS_MAX,
  key: SESSIONS_MAX / 4,
  users: SESSIONS_MAX,
  user: USER_SESSIONS_MAX,
} as const;
/** Each request that finds no place withdraws so many standing permits. All at once would fill a thin link. */
const WITHDRAWN_EACH = 16;

/** What a gate uses of its replica. */
export interface GateParts extends Callers {
  /** Without a clock, the gate is always open. */
  readonly now: (() => Micros) | undefined;
  /** Lets a waiting request be proposed. Returns false if that request waits no longer. */
  release(request: Request): boolean;
  /** Whether this replica has yet to propose or to execute the request. */
  isPending(request: Request): boolean;
  /** Whether the request is ordered, and waits for its own account's work, writes or due commands: its debt. */
  waitsForDebt(request: Request): boolean;
  coordinates(client: ClientId): boolean;
  /** Whether a request of the client waits here for an assignment that the orderer has not dropped. */
  awaitsAssignmentOf(client: ClientId): boolean;
  /** Sends a client its notice. A `wait` of 0 is the permit. */
  tell(client: ClientId, wait?: Micros): void;
}

/**
 * Limits a coordinator's requests between signing and execution (docs/design.md#admission-control). While there is
 * room, each notice is a standing permit. Once a queue forms, clients ask for a permit before they sign.
 * The gate measures only the cluster's time: from a request's arrival, and not while it waits for its own account.
 */
export class Gate {
  /** Whether the standing permits are withdrawn. Only this class changes it. */
  isContended = false;
  readonly #parts: GateParts;
  readonly #places = new Places();
  readonly #debtors = new Debtors();
  readonly #lines = new Lines(
    (account) => this.#debtors.isAtLimit(account, this.#places.countOf(account)),
    (holder) => this.#places.isAtPermitLimit(holder),
  );
  readonly #sessions = new Map<ClientId, Session>();
  readonly #accounts = new Counts<Digest>();
  readonly #asking: ClientPlaces;
  /** The clients that may believe that they have a standing permit. */
  readonly #standing = new Set<ClientId>();
  readonly #refusals = new GateRefusals();
  #wasEmpty = true;

  constructor(parts: GateParts) {
    this.#parts = parts;
    this.#asking = new ClientPlaces(ASKING_MAX, parts);
  }

  /** Whether the gate is contended, and somebody still waits. */
  get hasQueue(): boolean {
    return this.isContended && this.#lines.size > 0;
  }

  /** Whether the client has no standing permit, also if only its own account's requests wait. */
  isContendedFor(client: ClientId): boolean {
    return this.isContended || this.#lines.waitsForDebt(accountOf(this.#asking.holderOf(client)));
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
    if (session.permit !== null || this.#hasRoom(line, session, bytes)) return this.#grant(session);
    this.#wait(line, session);
    const wait = Math.ceil(1 + (this.#lines.size * this.#places.latency) / Math.max(1, this.#places.count));
    this.#tell(client, this.#lines.isApart(line, session) ? Math.max(wait, REPORT_MICROS) : wait);
  }

  /**
   * Ends a client's wait, and takes back an unused permit. `isRefused` if the client has failed its calls. The place stays
   * free until the next execution or status period: clients that give up together would otherwise all get a
   * permit for that place, and take it as the answer to their next question.
   */
  withdraw(client: ClientId, isRefused = false): void {
    const session = this.#sessions.get(client);
    if (session === undefined) return;
    if (isRefused && session.ask !== null) this.#refusals.add(session.account);
    this.#endAsk(session);
    if (!this.#awaitsAssignment(session)) this.#endPermit(session);
    this.#dropIfIdle(session);
  }

  /** Returns whether the request has a place. Otherwise the gate releases the request when its turn comes. */
  enter(request: Request): boolean {
    if (this.#parts.now === undefined) return true;
    const session = this.#sessionOf(request.client);
    if (session.passed.has(request)) return true;
    const { length } = request.bytes;
    // Further calls may have joined the request since the client has asked.
    const isPermitted = session.permit !== null && length <= session.permit.statedBytes + WINDOW_BYTES_MIN;
    this.#endPermit(session, length);
    const hasPlace =
      session.waiting.length === 0 && (isPermitted || this.#hasRoom("signed", session, length));
    if (hasPlace) this.#place(session, request);
    else this.#hold(session, request);
    return hasPlace;
  }

  /** Frees the places of the executed requests, and of their sessions' earlier ones. */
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
      if (session !== undefined) this.#returnPlacesOfDebt(session);
    }
    this.#open();
  }

  /**
   * Releases a request that waits for its account's debt, because a peer times it. The peers would otherwise
   * replace this coordinator. The request then waits in the order, where it holds no place.
   */
  onForwarded(client: ClientId): void {
    const session = this.#sessions.get(client);
    if (session === undefined || !this.#lines.isApart("signed", session)) return;
    this.#lines.delete("signed", session);
    this.#releaseOldest(session);
  }

  /** Frees the places of a client that has moved away, because the client decides when its requests go on. */
  onMovedAway(client: ClientId): void {
    const session = this.#sessions.get(client);
    if (session === undefined) return;
    for (const [request, place] of session.passed) if (place !== null) this.#free(session, request, place);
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

  /** Whether a signed request of the client waits for a place. */
  isWaiting(client: ClientId): boolean {
    return (this.#sessions.get(client)?.waiting.length ?? 0) > 0;
  }

  /** The requests that clients have asked to sign. A stated size counts only up to that of real requests. */
  *asks(): Iterable<{ readonly client: ClientId; readonly bytes: { readonly length: number } }> {
    const bytesMax = Math.max(WINDOW_BYTES_MIN, this.#places.bytesEach);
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
    if (!isAnyPending) this.#places.onNonePending();
    this.#debtors.renew();
    this.#open();
    const isEmpty = this.#lines.size === 0;
    if (isEmpty && this.#wasEmpty) this.isContended = false;
    this.#wasEmpty = isEmpty;
    this.#refusals.renew(now);
  }

  report(): GateReport {
    const waiting = [...this.#sessions.values()].filter(waits).map(({ account }) => account);
    return {
      places: Math.ceil(this.#places.countMax),
      taken: this.#places.count,
      waiting: waiting.length,
      refused: this.#refusals.total,
      accounts: this.#refusals.accounts(waiting),
    };
  }

  #settle(session: Session, timestamp: number, now: Micros): void {
    for (const [request, place] of session.passed) {
      if (request.timestamp > timestamp) continue;
      if (place === null) this.#debtors.onExecuted(session.account);
      else if (request.timestamp === timestamp) this.#places.onExecuted(place, now, request.count);
      this.#free(session, request, place);
    }
  }

  #sweep(session: Session, now: Micros): void {
    const { isPending } = this.#parts;
    const { ask, permit } = session;
    if (ask !== null && now - ask.at >= STALE_MICROS) this.#endAsk(session);
    if (permit !== null) this.#checkPermit(session, permit, now);
    this.#returnPlacesOfDebt(session);
    for (const [request, place] of session.passed) {
      const isLost = place !== null && now - place.since >= LOST_MICROS;
      if (isLost || !isPending(request)) this.#free(session, request, place);
      else if (place !== null) this.#places.onPending(place.since, now);
    }
    session.waiting = session.waiting.filter(isPending);
    if (session.waiting.length === 0) this.#lines.delete("signed", session);
  }

  #returnPlacesOfDebt(session: Session): void {
    for (const [request, place] of session.passed) {
      if (place === null || !this.#parts.waitsForDebt(request)) continue;
      this.#places.free(place);
      this.#debtors.add(session.account, 1);
      session.passed.set(request, null);
    }
  }

  /** The request of a client that moves here enters only when the assignment has executed. */
  #awaitsAssignment({ permit, movingSince, client }: Session): boolean {
    return permit !== null && movingSince !== undefined && this.#parts.awaitsAssignmentOf(client);
  }

  #checkPermit(session: Session, permit: Permit, now: Micros): void {
    const isMoving = this.#awaitsAssignment(session);
    if (now - permit.since >= (isMoving ? LOST_MICROS : REPORT_MICROS)) this.#endPermit(session);
    else if (isMoving) this.#places.onPending(session.movingSince ?? now, now);
  }

  #waitsForOthers(session: Session): boolean {
    const line = session.waiting.length > 0 ? "signed" : session.ask?.line;
    return line !== undefined && !this.#lines.isApart(line, session);
  }

  #hasRoom(line: Line, session: Session, bytes: number): boolean {
    if (this.#lines.isApart(line, session)) return false;
    if (this.#lines.size === 0 && !this.#places.isFull) return true;
    // A move costs the ordering primary more than a call, and cannot help while nothing executes.
    if (this.#places.isStalled && !this.#parts.coordinates(session.client)) return false;
    return this.#places.isModest(session.account, bytes, this.#accounts.size);
  }

  #open(): void {
    while (!this.#places.isFull) {
      const next = this.#lines.take(this.isContended);
      if (next === undefined) return;
      if (next[0] === "signed") this.#releaseOldest(next[1]);
      else this.#grant(next[1]);
    }
  }

  #releaseOldest(session: Session): void {
    const request = session.waiting.shift();
    if (request !== undefined && this.#parts.release(request)) this.#place(session, request);
    if (session.waiting.length > 0) this.#lines.add("signed", session);
  }

  #grant(session: Session): void {
    session.servedAt = this.#now();
    session.permit ??= this.#places.permit(session, session.ask?.bytes ?? 0, session.servedAt);
    this.#endAsk(session);
    this.#tell(session.client, 0);
  }

  #place(session: Session, request: Request): void {
    session.servedAt = this.#now();
    session.passed.set(request, this.#places.take(session.account, request.bytes.length, session.servedAt));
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
    if (this.#lines.size <= this.#places.room) return;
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

  #endPermit(session: Session, usedBytes = 0): void {
    const { permit } = session;
    if (permit === null) return;
    session.permit = null;
    this.#places.endPermit(permit);
    const held = this.#now() - permit.since;
    if (this.#lines.size > 0) this.#places.addSpare(permit.bytes, held);
    // An owner that waits for its own permits gets more only for what it sends.
    else if (usedBytes > 0 && this.#lines.waitsForPermits(session))
      this.#places.addSpare(Math.min(permit.bytes, usedBytes), held);
  }

  #free(session: Session, request: Request, place: Place | null): void {
    session.passed.delete(request);
    if (place === null) this.#debtors.add(session.account, -1);
    else this.#places.free(place);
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
    if (waits(session) || session.permit !== null || session.passed.size > 0) return;
    this.#sessions.delete(session.client);
    this.#accounts.add(session.account, -1);
    this.#asking.free(session.client);
  }

  #now(): Micros {
    return this.#parts.now?.() ?? 0;
  }
}
