import type { Digest } from "../../../kernel/ids.ts";
import type { Service } from "../../../service/interface/service.ts";
import type { ChangePage, ChangeSpan, PastChanges } from "../../../service/interface/service-traits.ts";
import type { WorkMeter } from "../../../service/values/work.ts";
import { sameBytes } from "../../../wire/clients/reply.ts";
import { type PagedLog, type ReadSource, ReadTopic } from "../../base/read-source.ts";
import {
  type ChangeRequest,
  decodeChangeQuestion,
  decodeChangeRequest,
  encodeChangeQuestion,
  encodeChangeRequest,
} from "./change-questions.ts";
import { type EventLog, RECENT_KEYS } from "./event-log.ts";
import { passes } from "./event-questions.ts";

/** A peer may do more work for a page than the replica that chose it, because it may have later changes to undo. */
const WORK_MAX = { choosing: 10_000, answering: 40_000 } as const;
/** So many of a service's units of work are one unit of a reader's budget. */
const WORK_PER_UNIT = 250;

export interface ChangeSourceParts {
  /** Each change is an event with the same number and key. */
  readonly events: Pick<EventLog, "count" | "capacity" | "recentKey">;
  readonly service: Pick<Service, "mayReadEvents">;
  readonly open: (work: WorkMeter) => PastChanges | null;
}

/** Answers certified reads from the revision log of a service's changes, for the watches of etcd's API. */
export class ChangeSource implements ReadSource {
  readonly topic: ReadTopic = ReadTopic.Changes;
  readonly log: PagedLog = {
    end: () => this.#parts.events.count,
    positionOf: (request) => decodeChangeRequest(request).after,
    requestAfter: (request, after) =>
      encodeChangeRequest({ ...decodeChangeRequest(request), after, wanted: 0 }),
    lastOf: (question) => decodeChangeQuestion(question).last,
  };
  readonly #parts: ChangeSourceParts;
  readonly #work: WorkMeter = { units: 0 };
  /** `resolve` must read a page to find its end, and the question is usually answered next. */
  #resolved: { readonly question: Uint8Array; readonly answer: Uint8Array } | undefined;

  constructor(parts: ChangeSourceParts) {
    this.#parts = parts;
  }

  allows(client: Digest, request: Uint8Array): boolean {
    const { filter } = decodeChangeRequest(request);
    return this.#parts.service.mayReadEvents?.(client, filter) ?? true;
  }

  /** If the revision log lacks the next change, the question has no answer, so the reader is refused at once. */
  resolve(bytes: Uint8Array): Uint8Array | null {
    const request = decodeChangeRequest(bytes);
    const span = { ...request, last: this.#parts.events.count };
    if (span.after > span.last || !(this.#hasNews(request) || this.#hasReached(request))) return null;
    const page = this.#read(this.#parts.open(this.#work), span, WORK_MAX.choosing);
    const question = encodeChangeQuestion({ ...span, through: 0, ...page });
    this.#resolved = page && { question, answer: page.encoded };
    return question;
  }

  answer(bytes: Uint8Array): Uint8Array | "later" | "unknown" {
    if (this.#resolved !== undefined && sameBytes(this.#resolved.question, bytes))
      return this.#resolved.answer;
    const question = decodeChangeQuestion(bytes);
    if (question.last > this.#parts.events.count) return "later";
    const changes = this.#parts.open(this.#work);
    if (changes !== null && question.through > changes.revision) return "later";
    const page = this.#read(changes, question, WORK_MAX.answering);
    return page?.last === question.last && question.through <= page.through ? page.encoded : "unknown";
  }

  takeEffort(): number {
    const units = Math.floor(this.#work.units / WORK_PER_UNIT);
    this.#work.units %= WORK_PER_UNIT;
    return units;
  }

  /** The revision log may have freed changes while a reader waited. The reader needs none that are of other keys. */
  #read(changes: PastChanges | null, span: ChangeSpan, workMax: number): ChangePage | undefined {
    const page = changes?.read(span, workMax);
    if (page !== undefined) return page;
    const after = this.#endOfOthers(span);
    return after > span.after ? changes?.read({ ...span, after }, workMax) : undefined;
  }

  /** The number up to which the span's changes are known to be of other keys. */
  #endOfOthers({ filter, after, last }: ChangeSpan): number {
    for (let number = after; number < last; number += 1) {
      const key = this.#parts.events.recentKey(number + 1);
      if (key === undefined || passes(filter, key)) return number;
    }
    return last;
  }

  #hasReached({ wanted }: ChangeRequest): boolean {
    return wanted > 0 && wanted <= (this.#parts.open({ units: 0 })?.revision ?? wanted);
  }

  #hasNews({ filter, after }: ChangeRequest): boolean {
    const { events } = this.#parts;
    // A reader whose keys do not change gets an empty page now and then, so that its position does not expire.
    if (events.count - after > Math.min(RECENT_KEYS, events.capacity) / 2) return true;
    for (let number = events.count; number > after; number -= 1) {
      const key = events.recentKey(number);
      if (key === undefined || passes(filter, key)) return true;
    }
    return false;
  }
}
