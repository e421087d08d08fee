import { REPORT_MICROS, STALE_MICROS } from "@destiny/core/kernel/flow";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/client-link";
import { isLate, PermitSurvey, type StatedWait, type SurveyParts } from "./permit-survey.ts";
import { lateError } from "./queue/backlog.ts";
import type { SessionOptions } from "./session-port.ts";
import type { Submission } from "./submission.ts";
import type { Submissions } from "./submissions.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** Without a permit for one to two times these multiples of `retryMaxMicros`, a client moves, and sends anyway. */
const PATIENCE = { leave: 3, send: 15 };

interface PermitParts extends SurveyParts, Pick<SessionOptions, "retryMaxMicros"> {
  readonly submissions: Submissions;
  moveTo(replica: ReplicaId, now: Micros): void;
}

/**
 * Asks the coordinator before a long request is signed, unless a recent reply shows that the links have room.
 * Many connections would otherwise fill a link with one request each, and none of these calls could be
 * refused any more (docs/adr/waiting-clients.md).
 */
export class UploadPermit {
  /** When {@link tick} is due. */
  at: Micros = NEVER;
  /** The size of the call that waits for a permit. */
  heldBytes = 0;
  readonly #parts: PermitParts;
  readonly #survey: PermitSurvey;
  readonly #patience: Micros;
  #measuredUntil: Micros = 0;
  #contendedUntil: Micros = 0;
  /** The coordinator at which the client has a place. */
  #asked: ReplicaId | null = null;
  #askedAt: Micros = 0;
  #answer: StatedWait | null = null;
  #silentSince: Micros = NEVER;
  /** Since when the client has tried to send, whichever calls were refused in between. */
  #heldSince: Micros = NEVER;
  #checkedAt: Micros = 0;
  #leftAt: Micros = 0;

  constructor(parts: PermitParts) {
    this.#parts = parts;
    this.#survey = new PermitSurvey(parts);
    this.#patience = Math.ceil(parts.retryMaxMicros * (1 + parts.seed / 256));
  }

  /**
   * Whether this submission, which is the next one, may be signed now. It is rejected if its permit would be
   * late, and the survey finds no replica with room.
   */
  check(submission: Submission, now: Micros): boolean | "refused" {
    const { coordination, links, sender, submissions } = this.#parts;
    const { coordinator } = coordination;
    const isOld = coordinator !== null && links.isUp(coordinator) && !sender.takesInquiries(coordinator);
    if (isOld || (now < this.#measuredUntil && now >= this.#contendedUntil))
      return this.#allow(submission, now);
    if (submissions.hasLongInFlight) return false;
    // A closed connection starts the failover at once, unless many others wait and would do the same.
    const isDown = coordinator !== null && links.isDown(coordinator);
    if ((isDown && this.#answer === null) || this.#answer?.wait === 0) return this.#allow(submission, now);

    this.#hold(now);
    this.heldBytes = submission.bytes;
    if (now >= this.#sendAt) return this.#allow(submission, now);
    const waited = now - Math.max(this.#heldSince, this.#leftAt);
    if (isDown || waited >= PATIENCE.leave * this.#patience) this.#leave(now);
    return this.#wait(submission, now);
  }

  /** Takes a notice of any replica. */
  onNotice(from: ReplicaId, notice: Notice, now: Micros): void {
    if (from !== this.#parts.coordination.coordinator) return this.#survey.onNotice(from, notice, now);
    const { queue, uploadWait } = notice;
    if (queue?.isContended === true) this.#contendedUntil = now + REPORT_MICROS;
    if (uploadWait === undefined || from !== this.#asked) return;
    this.#answer = { from, wait: uploadWait, at: now };
    this.#silentSince = NEVER;
  }

  /** Gives back a permit for which no call has waited any longer. */
  returnUnused(): void {
    if (this.#answer?.wait !== 0) return;
    this.#withdraw();
    this.#answer = null;
  }

  /** Called for the reply to a request that is not short. After a prompt one, no permit is needed for a while. */
  onAnswered({ sentAt, heldMicros }: Submission, now: Micros): void {
    // Permits keep the coordinator's queue short, so a quick reply after a long wait for one shows no room.
    this.#measuredUntil = heldMicros + now - sentAt < this.#parts.retryMaxMicros ? now + STALE_MICROS : 0;
  }

  tick(now: Micros): void {
    if (now >= this.at) this.at = NEVER;
  }

  /** Since when the client has waited for the permit that it is asking for; infinity if it asks for none. */
  get waitingSince(): Micros {
    return this.#asked === null ? NEVER : this.#heldSince;
  }

  get #sendAt(): Micros {
    const lastAt = this.#heldSince + PATIENCE.send * this.#patience;
    return Math.min(this.#silentSince + 2 * this.#parts.retryMicros, lastAt);
  }

  #hold(now: Micros): void {
    // A caller that has paused for long begins a new wait.
    if (now - this.#checkedAt > PATIENCE.send * this.#patience) this.#endWait();
    this.#checkedAt = now;
    this.#heldSince = Math.min(this.#heldSince, now);
  }

  #wait(submission: Submission, now: Micros): boolean | "refused" {
    const { deadline } = submission;
    const { coordination, submissions, retryMaxMicros, moveTo } = this.#parts;
    const answer = this.#answer;
    const isCurrent = answer?.from === coordination.coordinator && now < answer.at + REPORT_MICROS;
    const needed = Math.max(
      submissions.window.replyMicros,
      Math.min(retryMaxMicros, (deadline - this.#heldSince) / 2),
    );
    const lastAt = isCurrent ? Math.floor(deadline - needed) : NEVER;
    if (!isCurrent || !isLate(answer, lastAt, now)) return this.#waitUntil(lastAt, submission, now);

    const verdict = this.#survey.judge(answer, submission, lastAt, now);
    switch (verdict.type) {
      case "wait":
        return this.#waitUntil(verdict.until, submission, now);
      case "send":
        return this.#allow(submission, now);
      case "move":
        moveTo(verdict.to, now);
        return this.#waitUntil(NEVER, submission, now);
      case "refuse":
        this.#withdraw();
        submissions.settle(submission, { ok: false, error: lateError(verdict.wait) });
        return "refused";
    }
  }

  #waitUntil(until: Micros, { bytes }: Submission, now: Micros): false {
    this.#ask(bytes, now);
    this.at = Math.min(until, this.#sendAt, this.#asked === null ? NEVER : this.#askedAt + REPORT_MICROS);
    return false;
  }

  #ask(bytes: number, now: Micros): void {
    const { coordination, links, sender } = this.#parts;
    const { coordinator } = coordination;
    const isUp = coordinator !== null && links.isUp(coordinator);
    if (!isUp || this.#asked !== coordinator) this.#withdraw();
    if (this.#asked !== null && now < this.#askedAt + REPORT_MICROS) return;
    this.#silentSince = Math.min(this.#silentSince, now);
    if (!isUp) return;
    this.#asked = coordinator;
    this.#askedAt = now;
    sender.askPermit(coordinator, bytes);
  }

  #withdraw(): void {
    if (this.#asked !== null) this.#parts.sender.askPermit(this.#asked, 0);
    this.#asked = null;
  }

  /** Moves to the best coordinator that can be reached. The demotion makes f moves pass all faulty ones. */
  #leave(now: Micros): void {
    const { coordination, links, sender, ranking, moveTo } = this.#parts;
    if (coordination.coordinator === null || coordination.hasNoChoice) return;
    const next = coordination.successor((replica) => !links.isDown(replica) && sender.mayAssignTo(replica));
    if (next === undefined) return;
    if (!links.isUp(next)) return links.dial(next);
    ranking.demote(coordination.coordinator, now);
    this.#leftAt = now;
    moveTo(next, now);
  }

  #allow(submission: Submission, now: Micros): true {
    submission.heldMicros = Math.max(0, now - this.#heldSince);
    this.#endWait();
    return true;
  }

  #endWait(): void {
    if (this.#answer?.wait !== 0) this.#withdraw();
    this.#asked = null;
    this.#answer = null;
    this.#survey.end();
    this.heldBytes = 0;
    [this.at, this.#silentSince, this.#heldSince] = [NEVER, NEVER, NEVER];
  }
}
