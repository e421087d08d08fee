import { REPORT_MICROS } from "@destiny/core/kernel/flow";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { encodeClientMessage, INQUIRED_MAX } from "@destiny/core/wire/clients/client-protocol";
import { MILLIS } from "../../ranking/durations.ts";
import type { RequestSigner } from "../requests/request-signer.ts";
import type { SessionOptions, SessionPort } from "../requests/session-port.ts";
import type { Submission } from "../requests/submission.ts";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";
import { Stopwatch } from "./stopwatch.ts";
import type { Submissions } from "./submissions.ts";

/** The parts of a session that all its other parts use. */
export interface SessionParts {
  readonly options: SessionOptions;
  readonly port: SessionPort;
  readonly signer: RequestSigner;
  readonly links: Links;
  readonly submissions: Submissions;
  readonly coordination: Coordination;
}

/**
 * Sends each request once on a connection. While the reply is missing, it asks about the request by its digest, at
 * intervals that double. A replica gets a request again only if it says that it lacks the request, or if it has
 * not reported its queue.
 */
export class RequestSender {
  /** Whether the oldest request needs the other replicas too. Only this class changes it. */
  asksAll = false;
  /** Whether the coordinator has refused a request as busy. Nothing is signed until the next reminder. */
  isPaused = false;
  readonly #parts: SessionParts;
  readonly #sinceReminder: Stopwatch;
  #interval: Micros;
  #wasBusy = false;
  #hasReminded = false;

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.#sinceReminder = new Stopwatch(parts.port);
    this.#interval = parts.options.retryMicros;
  }

  /** When {@link remind} is due. The inquiries of a crowd would delay its replies. */
  get at(): Micros {
    const { links, coordination } = this.#parts;
    const isInCrowd =
      links.report(coordination.coordinator ?? -1)?.isContended && !this.asksAll && !this.isPaused;
    return this.#sinceReminder.reaches(Math.max(this.#interval, isInCrowd ? REPORT_MICROS : 0));
  }

  /** Sends the reminder if its time has come. */
  remind(now: Micros): void {
    const { links, submissions, coordination, options } = this.#parts;
    this.isPaused &&= submissions.underWay;
    if (now < this.at || !submissions.underWay) return;
    this.#restart(2 * this.#interval);
    this.#hasReminded = true;
    const [oldest] = submissions.signed();
    const asksAll = this.asksAll || (options.plainReplies && oldest?.hasReply === true);
    for (const replica of links.up())
      if (asksAll || replica === coordination.coordinator) this.#inquire(replica);
    // A reply that was not accepted needs a proof or equal replies from others.
    if (oldest?.hasReply === true && oldest.proofsUnderWay === 0 && !options.plainReplies) this.askAll();
  }

  /** Runs at the end of each event. */
  advance(now: Micros): void {
    this.#sinceReminder.run(this.#parts.submissions.underWay, now);
  }

  /** Sends a request that has just been signed. */
  sendNew(submission: Submission): void {
    const { links, coordination } = this.#parts;
    if (this.asksAll) for (const replica of links.up()) this.sendTo(replica, [submission]);
    else if (coordination.coordinator !== null) this.sendTo(coordination.coordinator, [submission]);
  }

  /** Sends what the connection to a replica has not carried. Others than the coordinator get long requests by digest. */
  sendTo(replica: ReplicaId, submissions: Iterable<Submission> = this.#parts.submissions.signed()): void {
    const connection = this.#parts.links.connection(replica);
    if (connection === undefined) return;
    this.#sendAssignment(replica);
    const inquired: Submission[] = [];
    for (const each of submissions) {
      if (each.sentOn.includes(connection)) continue;
      if (this.#needs(replica, each)) this.#sendWhole(replica, each);
      else inquired.push(each);
    }
    this.#inquire(replica, inquired);
  }

  /** Turns to all replicas until the oldest request is answered. */
  askAll(): void {
    const { links, submissions, options } = this.#parts;
    if (this.asksAll || !submissions.underWay) return;
    this.asksAll = true;
    this.#restart(Math.min(this.#interval, 2 * options.retryMicros));
    links.dialAll();
    for (const replica of links.up()) this.sendTo(replica);
  }

  /** Shows all replicas a request that too few of them have refused. */
  dispute(submission: Submission): void {
    submission.isDisputed = true;
    this.askAll();
    for (const replica of this.#parts.links.up()) this.sendTo(replica, [submission]);
  }

  /** Makes all replicas prove a reply again. */
  askForProof(submission: Submission): void {
    for (const replica of this.#parts.links.up()) this.#inquire(replica, [submission]);
    this.askAll();
  }

  /** Sends the requests that a replica asks for in answer to an inquiry, once for each inquiry. */
  onNotice(replica: ReplicaId, { lacks = [], passed = [] }: Notice): void {
    const { submissions, coordination } = this.#parts;
    for (const each of submissions.signed()) {
      // The oldest request suffices to show that a primary censors.
      const isNeeded = lacks.includes(each.digest)
        ? this.#needs(replica, each) || (!coordination.offersChoice(replica) && submissions.isOldest(each))
        : passed.includes(each.digest);
      if (isNeeded && each.inquiredAt?.delete(replica) === true) this.#sendWhole(replica, each);
    }
  }

  /** Called when the coordinator names another replica. In answer to a reminder, that asks for the assignment. */
  onRedirect(coordinator: ReplicaId): void {
    if (this.#hasReminded) this.#sendAssignment(coordinator, true);
    this.#hasReminded = false;
  }

  /** Called when the coordinator has no room for a request. The first reminders then come early. */
  onBusy(): void {
    if (!this.#wasBusy) this.#restart(MILLIS.noise * 1000);
    this.isPaused = true;
    this.#wasBusy = true;
  }

  /** Called when the client has another coordinator. */
  onMoved(coordinator: ReplicaId): void {
    for (const replica of this.#parts.links.up()) this.#sendAssignment(replica);
    this.sendTo(coordinator);
    this.#beginAnew();
  }

  /** Called when the oldest request has been answered. */
  onServed(): void {
    this.asksAll = false;
    if (!this.isPaused) this.#beginAnew();
  }

  #beginAnew(): void {
    const { options, submissions } = this.#parts;
    this.#wasBusy = false;
    this.#hasReminded = false;
    this.#restart(Math.max(options.retryMicros, submissions.window.replyMicros));
  }

  #restart(interval: Micros): void {
    this.isPaused = false;
    this.#interval = Math.min(interval, this.#parts.options.retryMaxMicros);
    this.#sinceReminder.reset();
  }

  #needs(replica: ReplicaId, { isDisputed }: Submission): boolean {
    const { coordination, submissions } = this.#parts;
    return replica === coordination.coordinator || isDisputed || !submissions.hasLongInFlight;
  }

  #sendWhole(replica: ReplicaId, { message, sentOn }: Submission): void {
    const connection = this.#parts.links.connection(replica);
    if (message === null || connection === undefined) return;
    if (!sentOn.includes(connection)) sentOn.push(connection);
    this.#parts.port.send(replica, message);
  }

  #inquire(
    replica: ReplicaId,
    submissions: readonly Submission[] = [...this.#parts.submissions.signed()],
  ): void {
    const { port, signer, links } = this.#parts;
    if (links.report(replica) === undefined) {
      for (const each of submissions) this.#sendWhole(replica, each);
      return;
    }
    for (const each of submissions) each.inquiredAt = (each.inquiredAt ?? new Set<ReplicaId>()).add(replica);
    for (let first = 0; first < submissions.length; first += INQUIRED_MAX) {
      const requests = submissions.slice(first, first + INQUIRED_MAX);
      const inquiry = { client: signer.client, isOverdue: this.asksAll, requests };
      port.send(replica, encodeClientMessage({ type: "inquire", inquiry }));
    }
  }

  #sendAssignment(replica: ReplicaId, isAskedFor = false): void {
    const { coordination, links, port } = this.#parts;
    const assign = coordination.reassignment;
    const connection = links.connection(replica);
    if (assign === null || connection === undefined || (connection.nonce === assign.nonce && !isAskedFor))
      return;
    connection.nonce = assign.nonce;
    port.send(replica, encodeClientMessage({ type: "assign", assign }));
  }
}
