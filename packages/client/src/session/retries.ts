import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/client-link";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";
import type { RequestSender } from "./request-sender.ts";
import type { RequestSigner } from "./request-signer.ts";
import { type BusyPause, type RetrySchedule, RetryStep } from "./retry-schedule.ts";
import { SHORT_BYTES_MAX, type Submission } from "./submission.ts";
import type { Submissions } from "./submissions.ts";
import type { Witnesses } from "./witnesses.ts";

interface RetryParts {
  readonly signer: RequestSigner;
  readonly links: Links;
  readonly submissions: Submissions;
  readonly coordination: Coordination;
  readonly sender: RequestSender;
  readonly schedule: RetrySchedule;
  readonly busyPause: BusyPause;
  readonly witnesses: Witnesses;
}

/**
 * What a session does while its requests have no replies: it asks its coordinator, then all replicas, and
 * then moves to another coordinator.
 */
export class Retries {
  readonly #parts: RetryParts;
  /**
   * Short requests sent before this time have waited for a failover, so their latency says nothing about
   * the links.
   */
  #recoveredAt: Micros = 0;
  /** Whether the coordinator has made a claim of progress that counts, since it was last asked. */
  #hasClaimed = false;

  constructor(parts: RetryParts) {
    this.#parts = parts;
  }

  /** Ends the pause after `Busy` and takes the next step, if their times have come. */
  tick(now: Micros): void {
    const { busyPause, schedule, sender, submissions } = this.#parts;
    if (now >= busyPause.until) {
      busyPause.end();
      sender.remindCoordinator();
    }
    if (now >= schedule.at && submissions.underWay) this.#retry(now);
  }

  #retry(now: Micros): void {
    const { schedule, sender, submissions, coordination, witnesses } = this.#parts;
    const hasClaimed = this.#hasClaimed;
    this.#hasClaimed = false;
    if (this.#mayWaitInQueue() && (hasClaimed || witnesses.areEnough(now))) {
      schedule.again(now);
      return sender.broadcast();
    }
    const step = schedule.advance(now);
    if (step === RetryStep.Resend && coordination.coordinator !== null) sender.remindCoordinator();
    else if (step <= RetryStep.Broadcast) sender.broadcast();
    else this.#reassign();
    // An inquiry waits behind the requests, so silence says little before the first measurement.
    if (submissions.window.replyMicros === 0 && this.#mayWaitInQueue())
      schedule.allowFor(submissions.bytesInFlight);
  }

  /** Called when a reply is accepted, before its submission is settled. */
  onAnswered(submission: Submission, now: Micros): void {
    const { busyPause, schedule, submissions, coordination } = this.#parts;
    if (schedule.step >= RetryStep.Broadcast) this.#recoveredAt = now;
    // On full links every long request is that late. Without its latency, calls would be sent only to time out.
    if (submission.sentAt >= this.#recoveredAt || submission.bytes > SHORT_BYTES_MAX)
      submissions.window.onAnswered(submission, now);
    busyPause.reset();
    if (!submissions.isOldest(submission)) return;
    this.#parts.witnesses.reset();
    schedule.reset(now, submissions.window.replyMicros);
    coordination.served(submission.timestamp);
  }

  /** Takes a replica's report of progress, and sends the requests that the replica asks for. */
  onNotice(from: ReplicaId, notice: Notice, now: Micros): void {
    const { coordination, submissions, schedule, sender, witnesses } = this.#parts;
    const isProgressing = notice.queue?.isProgressing === true;
    const mayWait = this.#mayWaitInQueue();
    if (isProgressing && mayWait) witnesses.add(from, now);
    sender.onNotice(from, notice, mayWait && witnesses.has(from, now));
    if (!isProgressing || from !== coordination.coordinator) return;
    // The coordinator's progress does not help a request which needs the answers of other replicas.
    const [oldest] = submissions.signed();
    if (oldest?.hasReply !== false || oldest.isDisputed) return;
    // Claims have put off the inquiries, so the other replicas are asked once more after the last one that counts.
    if (schedule.postpone(now, submissions.bytesInFlight)) this.#hasClaimed = true;
  }

  /** Whether all replicas are asked about long requests, which a reachable coordinator may yet serve. */
  #mayWaitInQueue(): boolean {
    const { coordination, submissions, schedule, links } = this.#parts;
    const isReachable = coordination.coordinator !== null && links.isUp(coordination.coordinator);
    return schedule.step >= RetryStep.Broadcast && isReachable && submissions.hasLongInFlight;
  }

  onBusy(from: ReplicaId, now: Micros): void {
    const { coordination, busyPause, schedule } = this.#parts;
    if (from === coordination.coordinator && busyPause.begin(now)) schedule.again(now);
  }

  /** Asks all replicas about a request that too few of them have refused. */
  onDisputed(submission: Submission, now: Micros): void {
    submission.isDisputed = true;
    this.broadcastNow(now);
    this.#parts.sender.sendToRest(submission);
  }

  /**
   * Reassigns the client at once if f + 1 replicas report that its coordinator is away and another
   * coordinator is available (dqbft.md H25). Otherwise broadcasts the requests.
   */
  onNoCoordinator(from: ReplicaId, away: readonly ReplicaId[], now: Micros): void {
    const { coordination, links, schedule } = this.#parts;
    coordination.hintAway(from, away);
    if (!coordination.mustLeave((replica) => links.isUp(replica))) return this.broadcastNow(now);
    schedule.advance(now, RetryStep.Reassign);
    this.#reassign();
  }

  /**
   * Called while the link to the coordinator is down. Moves as soon as a replica is linked that lets clients
   * choose.
   */
  onUnreachable(now: Micros): void {
    const { coordination, links, schedule, submissions, signer } = this.#parts;
    if (!submissions.underWay) return;
    const may = (replica: ReplicaId): boolean => links.isUp(replica) && coordination.mayChoose(replica);
    // Links that keep closing must not make the client sign assignments without a pause.
    const mayMove = !coordination.hasTriedAllReplicas && !signer.timestamps.exhausted;
    if (!mayMove || coordination.successor(may) === undefined) return this.broadcastNow(now);
    if (schedule.step < RetryStep.Reassign) schedule.advance(now, RetryStep.Reassign);
    this.#reassign(may);
  }

  /** Skips ahead to the broadcast step. */
  broadcastNow(now: Micros): void {
    const { schedule, submissions, sender } = this.#parts;
    if (schedule.step >= RetryStep.Broadcast || !submissions.underWay) return;
    schedule.advance(now, RetryStep.Broadcast);
    sender.broadcast();
  }

  /**
   * Requests assignment to the next coordinator that `may` accepts, and broadcasts the requests in flight.
   */
  #reassign(may = (replica: ReplicaId): boolean => this.#parts.links.isUp(replica)): void {
    const { coordination, signer, sender, submissions } = this.#parts;
    // Clients with long requests disperse, because together they would fill the next coordinator's link too.
    const disperses = submissions.hasLongInFlight && coordination.reassignment === null;
    const after = disperses ? signer.client.charCodeAt(signer.client.length - 1) : coordination.coordinator;
    const next = coordination.successor((replica) => may(replica) && sender.mayAssignTo(replica), after);
    if (next !== undefined) {
      // Nonces come from the clock, which may have been set back since the last assignment request that the
      // cluster executed.
      if (coordination.hasTriedAllReplicas) signer.timestamps.leap();
      coordination.requestReassignment(signer.assign(next));
      this.#parts.schedule.renewPatience();
      this.#parts.witnesses.reset();
    }
    sender.broadcast();
  }
}
