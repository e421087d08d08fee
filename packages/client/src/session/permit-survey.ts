import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/client-link";
import type { Ranking } from "../ranking/ranking.ts";
import type { Coordination } from "./coordination.ts";
import type { Links } from "./links.ts";
import { SPEED_UP_MAX } from "./queue/backlog.ts";
import type { RequestSender } from "./request-sender.ts";
import type { SessionOptions } from "./session-port.ts";
import type { Submission } from "./submission.ts";

/** The wait in a queue whose rate is not known. */
const UNKNOWN_WAIT: Micros = 1;

/** How long a replica has said that a permit takes. */
export interface StatedWait {
  readonly from: ReplicaId;
  readonly wait: Micros;
  readonly at: Micros;
}

/** What a survey uses of its session. */
export interface SurveyParts extends Pick<SessionOptions, "faults" | "retryMicros"> {
  /** A byte that differs among clients. */
  readonly seed: number;
  readonly links: Links;
  readonly ranking: Ranking;
  readonly coordination: Coordination;
  readonly sender: RequestSender;
}

type Verdict =
  | { readonly type: "refuse"; readonly wait: Micros }
  | { readonly type: "move"; readonly to: ReplicaId }
  | { readonly type: "send" }
  | { readonly type: "wait"; readonly until: Micros };

/** Whether a permit with this wait would not come before `lastAt`. */
export function isLate({ wait, at }: StatedWait, lastAt: Micros, now: Micros): boolean {
  return wait > 0 && Math.max(now, at + wait / SPEED_UP_MAX) >= lastAt;
}

/**
 * Asks all replicas for their waits when the coordinator's permit would be late, because the coordinator may
 * have made up its queue (docs/adr/waiting-clients.md).
 */
export class PermitSurvey {
  readonly #parts: SurveyParts;
  readonly #asked = new Set<ReplicaId>();
  readonly #waits = new Map<ReplicaId, StatedWait>();
  #beganAt: Micros = Number.NEGATIVE_INFINITY;

  constructor(parts: SurveyParts) {
    this.#parts = parts;
  }

  /** Takes the first answer of a replica that was asked. */
  onNotice(from: ReplicaId, { assigns, queue, uploadWait }: Notice, now: Micros): void {
    if (uploadWait === undefined || !this.#asked.has(from) || this.#waits.has(from)) return;
    // With one primary, the other replicas have no queues, and can only see that the links are full.
    const seesLoad = queue !== undefined && (queue.isProgressing || queue.batchBytes > 0);
    const witnessed = seesLoad ? UNKNOWN_WAIT : 0;
    this.#waits.set(from, { from, wait: assigns ? uploadWait : witnessed, at: now });
  }

  /** Makes the next late permit begin a new survey. */
  end(): void {
    this.#beganAt = Number.NEGATIVE_INFINITY;
  }

  /** Decides on a call that needs its permit before `lastAt`, and whose coordinator has stated a later one. */
  judge(stated: StatedWait, { bytes, deadline }: Submission, lastAt: Micros, now: Micros): Verdict {
    const { faults, retryMicros, ranking } = this.#parts;
    if (now >= this.#beganAt + ranking.durations.memory) this.#begin(now);
    this.#waits.set(stated.from, stated);
    const late = [...this.#waits.values()].filter((each) => isLate(each, lastAt, now));
    // Faulty replicas cannot raise the least of the f + 1 longest waits above that of a correct replica.
    const wait = late.map((each) => each.wait).sort((a, b) => b - a)[faults.f];
    if (wait !== undefined) return { type: "refuse", wait: wait === UNKNOWN_WAIT ? 0 : wait };

    const answersDueAt = this.#beganAt + Math.min(retryMicros, Math.floor((deadline - this.#beganAt) / 4));
    if (!this.#askAll(bytes, now) && now < answersDueAt) return { type: "wait", until: answersDueAt };
    const until = now < lastAt ? lastAt : Math.floor((lastAt + deadline) / 2);
    return (
      this.#findRoom(lastAt, now) ?? (now < until ? { type: "wait", until } : { type: "refuse", wait: 0 })
    );
  }

  #begin(now: Micros): void {
    this.#beganAt = now;
    this.#asked.clear();
    this.#waits.clear();
  }

  /** Returns whether every replica has answered or cannot be reached. */
  #askAll(bytes: number, now: Micros): boolean {
    const { links, sender } = this.#parts;
    links.dialAll();
    for (const from of links.up()) {
      if (this.#asked.has(from) || this.#waits.has(from)) continue;
      this.#asked.add(from);
      if (!sender.takesInquiries(from)) this.#waits.set(from, { from, wait: 0, at: now });
      // The client gives up its place at once, so that it holds up no client of that replica.
      sender.askPermit(from, bytes);
      sender.askPermit(from, 0);
    }
    return !links.isDialling && links.up().every((replica) => this.#waits.has(replica));
  }

  #findRoom(lastAt: Micros, now: Micros): Verdict | undefined {
    const { coordination, links, faults, seed } = this.#parts;
    const hasRoom = (replica: ReplicaId): boolean => {
      const stated = this.#waits.get(replica);
      const mayChoose = links.isUp(replica) && coordination.mayChoose(replica);
      return mayChoose && stated !== undefined && !isLate(stated, lastAt, now);
    };
    const to = coordination.hasNoChoice ? undefined : coordination.successor(hasRoom, seed);
    if (to !== undefined) return { type: "move", to };
    const idle = [...this.#waits.values()].filter(({ wait }) => wait === 0);
    return idle.length >= faults.oneCorrect ? { type: "send" } : undefined;
  }
}
