import type { Digest } from "../../../kernel/ids.ts";
import { labelOfReader } from "../../../service/interface/event-readers.ts";
import type { EventFilter } from "../../../service/interface/invocation.ts";
import type { Service } from "../../../service/interface/service.ts";
import type { ServiceTraits } from "../../../service/interface/service-traits.ts";
import { DamagedStateError } from "../../../state-tree/hot-nodes.ts";
import { ANSWER_BYTES_MAX } from "../../../wire/clients/read-messages.ts";
import { accountOf, isUserOrOrganisation } from "../../../wire/clients/user-id.ts";
import { toHex } from "../../../wire/hex.ts";
import { NOTHING } from "../../../wire/peers/messages.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { type PagedLog, type ReadSource, ReadTopic } from "../../base/read-source.ts";
import { type ClientPolicy, isAdmitted } from "../clients/client-policy.ts";
import type { UserTable } from "../users/user-table.ts";
import { type EventLog, RECENT_KEYS } from "./event-log.ts";
import {
  type Audience,
  decodeEvent,
  decodeEventQuestion,
  decodeEventRequest,
  type EventQuestion,
  encodeEvent,
  encodeEventPage,
  encodeEventQuestion,
  encodeEventRequest,
  encodeLogFacts,
  keyOfEvent,
  type PageQuestion,
  passes,
} from "./event-questions.ts";

/** The maximum number of events that one page covers, whether they pass the page's filter or not. */
const PAGE_EVENTS_MAX = 1_024;
/** The maximum total size of the events that one page covers. A larger event has a page of its own. */
const PAGE_EVENT_BYTES_MAX = 524_288;
/** Reading this many events from the tree counts as one unit of work against the reader's budget. */
const EVENTS_PER_UNIT = 64;

/** The encoded events up to the number `last` that pass a filter. */
interface KeptPage {
  readonly events: Map<number, Uint8Array>;
  readonly last: number;
}

/** The clients of an epoch, whom events can name as their readers. */
export interface EpochClients extends Pick<ServiceTraits, "suitsOldLibrary"> {
  readonly epoch: number;
  readonly policy: ClientPolicy;
  /** False at a level without the rule `eventOrigin`. */
  readonly mayAskOrigin?: boolean;
  readonly users?: Pick<UserTable, "organisations" | "keys" | "actsAs"> | undefined;
}

/** Which events a page considers. */
interface Selection {
  readonly filter: EventFilter;
  /** The labels of the key, name and roles by which an event can name the page's reader; null in a page for everyone. */
  readonly readers: readonly string[] | null;
  /** Whether the reader can decode an event with this key. */
  readonly suits?: ServiceTraits["suitsOldLibrary"];
}

/** Answers certified reads from the event log. */
export class EventSource implements ReadSource {
  readonly topic: ReadTopic = ReadTopic.Events;
  readonly log: PagedLog = {
    end: () => this.#log.count,
    positionOf: (request) => {
      const { after } = decodeEventRequest(request);
      return after === "origin" ? null : after;
    },
    requestAfter: (request, after) => encodeEventRequest({ ...decodeEventRequest(request), after }),
    lastOf: (question) => decodeEventQuestion(question).last,
  };
  readonly #log: EventLog;
  readonly #clients: EpochClients;
  readonly #unfinished: { readonly isPending: boolean };
  readonly #service: Pick<Service, "id" | "mayReadEvents">;
  /**
   * The number of the last event of the newest page. Pages for slower readers end at the same event, so that
   * all readers then ask for the same next page, which is certified once.
   */
  #newestPageEnd = 0;

  constructor(
    log: EventLog,
    service: Pick<Service, "id" | "mayReadEvents">,
    unfinished: { readonly isPending: boolean },
    clients: EpochClients,
  ) {
    this.#clients = clients;
    this.#unfinished = unfinished;
    this.#log = log;
    this.#service = service;
  }

  allows(client: Digest, request: Uint8Array, signer?: Digest): boolean {
    const { filter, after, audience } = decodeEventRequest(request);
    if (after === "origin") this.#checkOriginRule();
    const { key, isPrefix } = filter;
    if (typeof audience === "object" && audience.key !== client) return false;
    // Two keys of one user may have different roles.
    if (isCertified(audience) && audience.certified.key !== signer) return false;
    if (this.#service.mayReadEvents === undefined) return true;
    try {
      return this.#service.mayReadEvents(client, { key: key.slice(), isPrefix }) === true;
    } catch (error) {
      if (error instanceof DamagedStateError) throw error;
      return false;
    }
  }

  resolve(request: Uint8Array): Uint8Array | null {
    const { filter, after, audience: asked } = decodeEventRequest(request);
    if (after === "origin") return encodeEventQuestion({ type: "origin", last: this.#log.origin });
    const audience = isCertified(asked) ? this.#withPresentRoles(asked) : asked;
    if (audience === null) return null;
    // The client or this replica has yet to enter the other's epoch.
    if (!this.#serves(audience)) return null;
    // A watch from the newest event must not begin between the steps of a deletion.
    if (after === null && this.#unfinished.isPending) return null;
    const question =
      after === null
        ? { type: "facts" as const, last: this.#log.count }
        : this.#questionAfter({ filter, after, audience });
    return question && encodeEventQuestion(question);
  }

  answer(bytes: Uint8Array): Uint8Array | "later" | "unknown" {
    const question = decodeEventQuestion(bytes);
    if (question.type === "origin") return this.#confirmOrigin(question.last);
    const { count, expired, deleted } = this.#log;
    if (question.last > (question.type === "expired" ? expired : count)) return "later";
    if (question.type === "expired") return NOTHING;
    if (question.type === "facts") return this.#facts();
    const { after, last, audience } = question;
    if (!this.#serves(audience)) return "unknown";
    if (this.#statesOtherRoles(audience)) return "later";
    const selection = this.#selectionOf(question);
    if (after < deleted) return this.#pageWithShares(selection, after, last);
    return this.#fitsOnePage(after, last)
      ? this.#page(selection, after, last)
      : this.#refusalOfLongPage(last);
  }

  effort(bytes: Uint8Array): number {
    const question = decodeEventQuestion(bytes);
    if (question.type === "origin") this.#checkOriginRule();
    if (question.type !== "page") return 0;
    const { deleted } = this.#log;
    const selection = this.#selectionOf(question);
    // The search in the quotas costs about as much as a full page.
    let read = question.after < deleted ? 2 * PAGE_EVENTS_MAX : 0;
    for (let number = Math.max(question.after, deleted) + 1; number <= question.last; number += 1) {
      if (!this.#isKnownToFail(selection, number)) read += 1;
    }
    return Math.floor(read / EVENTS_PER_UNIT);
  }

  #facts(): Uint8Array {
    const { id, mayReadEvents } = this.#service;
    return encodeLogFacts({ service: id?.name ?? "", isPublic: mayReadEvents === undefined });
  }

  #confirmOrigin(origin: number): Uint8Array | "unknown" {
    this.#checkOriginRule();
    return origin === this.#log.origin ? NOTHING : "unknown";
  }

  #checkOriginRule(): void {
    if (this.#clients.mayAskOrigin === false) throw new DecodeError("an unknown question about events");
  }

  /**
   * Names change between epochs, so a page for a key is certified only in the epoch that it states. Nor can a
   * faulty replica collect pages for a key before the key is admitted under its name.
   */
  #serves(audience: Audience | undefined): boolean {
    if (audience === undefined || audience === "everyone") return true;
    const { epoch, policy } = this.#clients;
    const { key } = audience;
    return (
      audience.epoch === epoch &&
      (isUserOrOrganisation(key) ? this.#nameOf(key) !== undefined : isAdmitted(policy, key))
    );
  }

  /** Null until this replica has registered the certificate that the reader expects, or a newer one. */
  #withPresentRoles(audience: UserAudience): UserAudience | null {
    const users = this.#clients.users;
    const { key, issuedAt } = audience.certified;
    const roles = users?.actsAs(key, { caller: audience.key, issuedAt }) && users.keys.get(key)?.user.roles;
    return roles ? { ...audience, certified: { key, issuedAt, roles } } : null;
  }

  /** A faulty replica would otherwise withhold events from a reader by leaving out one of its roles. */
  #statesOtherRoles(audience: Audience | undefined): boolean {
    if (!isCertified(audience)) return false;
    const stated = audience.certified.roles;
    const present = this.#withPresentRoles(audience)?.certified.roles;
    return present?.length !== stated.length || present.some((role, index) => role !== stated[index]);
  }

  #nameOf(reader: Digest): string | undefined {
    if (!isUserOrOrganisation(reader)) return this.#clients.policy.names?.get(reader);
    return this.#clients.users?.organisations.nameOf(accountOf(reader));
  }

  #selectionOf({ filter, audience }: Pick<PageQuestion, "filter" | "audience">): Selection {
    if (audience === undefined) return { filter, readers: [], suits: this.#clients.suitsOldLibrary };
    if (audience === "everyone") return { filter, readers: null };
    const name = this.#nameOf(audience.key);
    if (name === undefined) return { filter, readers: [toHex(audience.key)] };
    const roles = audience.certified?.roles.flatMap((role) => [{ role }, { role, organisation: name }]) ?? [];
    return { filter, readers: [toHex(audience.key), name, ...roles.map(labelOfReader)] };
  }

  #questionAfter(asked: Omit<PageQuestion, "type" | "last">): EventQuestion | null {
    const { filter, after } = asked;
    const { count, expired, deleted } = this.#log;
    if (after < deleted) {
      const kept = this.#readShares(filter, after, deleted);
      return kept === null ? { type: "expired", last: expired } : { type: "page", ...asked, last: kept.last };
    }
    const needed = this.#lastNeeded(this.#selectionOf(asked), after);
    if (needed > count) return null;
    if (needed > this.#newestPageEnd) this.#newestPageEnd = count;
    let last = Math.min(this.#newestPageEnd, after + PAGE_EVENTS_MAX);
    while (!this.#fitsOnePage(after, last)) last = after + Math.ceil((last - after) / 2);
    return { type: "page", ...asked, last };
  }

  /**
   * The number of the first event that the next page must include. Above the log's count if the reader should
   * wait.
   */
  #lastNeeded(selection: Selection, after: number): number {
    const { count, capacity } = this.#log;
    // A reader whose filter passes nothing gets an empty page now and then, so that its position does not expire.
    if (count - after > Math.min(RECENT_KEYS, capacity) / 2) return count;
    let number = after + 1;
    while (number <= count && this.#isKnownToFail(selection, number)) number += 1;
    return number;
  }

  #isKnownToFail({ filter, readers }: Selection, number: number): boolean {
    const key = this.#log.recentKey(number);
    if (key === undefined) return false;
    if (!passes(filter, key)) return true;
    const named = this.#log.recentReaders(number);
    return named !== undefined && readers !== null && !readers.some((reader) => named.has(reader));
  }

  #fitsOnePage(after: number, last: number): boolean {
    if (last === after + 1) return true;
    return last - after <= PAGE_EVENTS_MAX && this.#log.bytesOf(after, last) <= PAGE_EVENT_BYTES_MAX;
  }

  /**
   * A replica that is ahead may ask for a long page of events that have left its log, and will leave this log
   * too.
   */
  #refusalOfLongPage(last: number): "later" | "unknown" {
    return this.#log.quotas !== null && last <= this.#log.expired ? "later" : "unknown";
  }

  /**
   * Reads events that have left the log, up to `end` or a full page. Null if an event that may pass the
   * filter was deleted.
   */
  #readShares(filter: EventFilter, after: number, end: number): KeptPage | null {
    const { quotas } = this.#log;
    if (quotas?.covers(filter, after) !== true) return null;
    const events = new Map<number, Uint8Array>();
    let count = 0;
    let bytes = 0;
    for (const { number, encoded } of quotas.after(after)) {
      if (number > end) break;
      count += 1;
      bytes += encoded.length;
      if (count > PAGE_EVENTS_MAX || (count > 1 && bytes > PAGE_EVENT_BYTES_MAX))
        return { events, last: number - 1 };
      if (passes(filter, keyOfEvent(encoded))) events.set(number, encoded);
    }
    return { events, last: end };
  }

  /** Answers for a page that begins before the log's start. */
  #pageWithShares(selection: Selection, after: number, last: number): Uint8Array | "later" | "unknown" {
    const end = Math.min(last, this.#log.deleted);
    const kept = this.#readShares(selection.filter, after, end);
    if (kept?.last !== end) return "unknown";
    if (end < last && !this.#fitsOnePage(end, last)) return this.#refusalOfLongPage(last);
    const page = this.#page(selection, end, last, kept.events);
    return page.length <= ANSWER_BYTES_MAX ? page : "unknown";
  }

  #page(
    selection: Selection,
    after: number,
    last: number,
    events = new Map<number, Uint8Array>(),
  ): Uint8Array {
    for (let number = after + 1; number <= last; number += 1) {
      if (this.#isKnownToFail(selection, number)) continue;
      const encoded = this.#log.read(number);
      if (passes(selection.filter, keyOfEvent(encoded))) events.set(number, encoded);
    }
    if (selection.suits !== undefined)
      for (const [number, encoded] of events)
        if (!selection.suits(keyOfEvent(encoded))) events.delete(number);
    return this.#log.hasRestricted ? restrictedPage(events, selection) : encodeEventPage(events);
  }
}

type UserAudience = Required<Exclude<Audience, string>>;

function isCertified(audience: Audience | undefined): audience is UserAudience {
  return typeof audience === "object" && audience.certified !== undefined;
}

/** A page with only the events that its reader may read, and without their lists of readers. */
function restrictedPage(events: ReadonlyMap<number, Uint8Array>, { readers }: Selection): Uint8Array {
  const shown = new Map<number, Uint8Array>();
  const own = new Set(readers);
  for (const [number, encoded] of events) {
    const { readers: named, ...event } = decodeEvent(encoded);
    if (named === undefined) shown.set(number, encoded);
    else if (readers === null) return NOTHING;
    else if (named.some((reader) => own.has(labelOfReader(reader)))) shown.set(number, encodeEvent(event));
  }
  return encodeEventPage(shown);
}
