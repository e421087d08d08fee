import { COUNTER_MAX, DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { versionLevelOf } from "../../../parameters.ts";
import { checkReaders, textsOfReader } from "../../../service/interface/event-readers.ts";
import type {
  EncodedFailure,
  FailureAction,
  FailureFilter,
  FailurePage,
} from "../../../service/interface/failures.ts";
import { lastingDataOf } from "../../../service/interface/final-event.ts";
import {
  type Invocation,
  type OutgoingMessage,
  type SendingResult,
  type ServiceEvent,
  type StateSize,
  TimeNeeded,
} from "../../../service/interface/invocation.ts";
import { WORK, type WorkMeter } from "../../../service/values/work.ts";
import type { Attachment } from "../../../wire/attachments.ts";
import type { Outcome } from "../../../wire/clients/reply.ts";
import type { User } from "../../../wire/clients/user-id.ts";
import { encodeUtf8, isWellFormed } from "../../../wire/utf8.ts";
import { Writer } from "../../../wire/writer.ts";
import { AttachmentChanges } from "./attachment-changes.ts";
import { FailureChanges } from "./failure-changes.ts";
import { INVOCATION_LIMITS } from "./limits.ts";
import { MessageChanges } from "./message-changes.ts";
import { runMessageOperation } from "./message-operations.ts";
import { type InvocationOptions, NO_TIME, type Occasion } from "./occasion.ts";
import { ScheduleChanges } from "./schedule-changes.ts";
import { Surroundings } from "./surroundings.ts";

const NO_KEY = new Uint8Array(0);
const ID_PREFIX = encodeUtf8("destiny operation id");
/** What is hashed for an id: the prefix, the origin and the operation's index. Only the last two change. */
const ID_INPUT = new Uint8Array(ID_PREFIX.length + DIGEST_BYTES + 4);
ID_INPUT.set(ID_PREFIX);
const ID_FIELDS = ID_INPUT.subarray(ID_PREFIX.length);
const SEED_PREFIX = encodeUtf8("destiny operation seed");
/** The error is created once and reused, because capturing a stack trace costs more than most commands. */
const TIME_NEEDED = new TimeNeeded("the replicas must first agree on the time");

/**
 * The `Invocation` that the service gets with the running operation. One object is reused for all operations,
 * and computes ids and seeds only on demand.
 */
export class RunningInvocation implements Invocation {
  readonly work: WorkMeter;
  isBundled = false;
  /** Whether this operation has called `now`. */
  hasAskedTime = false;
  readonly #around: Surroundings;
  readonly #eventsBytesMax: number;
  #operationIndex = 0;
  #isInCommand = false;
  #needsTime = false;
  #repetition: "none" | "requested" | "running" = "none";
  #events: ServiceEvent[] = [];
  #eventBytes = 0;
  #scheduleChanges: ScheduleChanges | null = null;
  #failureChanges: FailureChanges | null = null;
  #attachmentChanges: AttachmentChanges | null = null;
  #messageChanges: MessageChanges | null = null;

  constructor(options: InvocationOptions, eventsBytesMax: number = INVOCATION_LIMITS.eventsBytesMax) {
    this.#eventsBytesMax = eventsBytesMax;
    this.#around = new Surroundings(options);
    this.work = { units: 0, skipsCollections: options.parameters?.uncountedCollections === true };
  }

  /** What this operation has read beside the service's state. */
  get reads(): Readonly<Pick<Surroundings, "callerReads" | "hasReadReplica">> {
    return this.#around;
  }

  get caller(): Digest {
    return this.#around.caller;
  }

  get clientName(): string | undefined {
    return this.#around.clientName;
  }

  get user(): User | undefined {
    return this.#around.user;
  }

  get isScheduled(): boolean {
    return this.#around.occasion.isScheduled;
  }

  get isForOldLibrary(): boolean | undefined {
    return this.#around.occasion.isForOldLibrary;
  }

  get isOrdered(): boolean {
    return this.#around.occasion.origin !== null;
  }

  get restoreMark(): number {
    return this.#around.restoreMark;
  }

  get featureLevel(): number | undefined {
    return this.#around.settings.parameters?.featureLevel;
  }

  get versionLevel(): number {
    return versionLevelOf(this.#around.settings.parameters ?? {});
  }

  get reserve(): Invocation["reserve"] {
    const quota = this.#quotaOfCommand;
    if (quota?.limitsPages !== true) return undefined;
    return (bytes, isWhole) => quota.reserve(bytes, isWhole === true, this.#eventBytes, this.#pendingBytes);
  }

  get requestStep(): Invocation["requestStep"] {
    if (!this.#isInCommand || this.#around.replica.schedule?.runsSteps !== true) return undefined;
    return () => {
      this.#changesOfSchedule().wantsStep = true;
    };
  }

  /** Whether `now` or `id` has thrown {@link TimeNeeded} in this operation. */
  get needsTime(): boolean {
    return this.#needsTime;
  }

  /** Begins the operation with this index in its request. */
  begin(occasion: Occasion, index: number, isBundled = false): void {
    this.#around.begin(occasion);
    this.isBundled = isBundled;
    this.#operationIndex = index;
    this.hasAskedTime = false;
    this.#needsTime = false;
    this.#repetition = "none";
  }

  repeat(): boolean {
    if (this.#repetition === "running") return false;
    this.#repetition = "requested";
    return true;
  }

  /** Begins the operation again if {@link repeat} has asked for that, and returns whether it has. */
  beginRepetition(): boolean {
    if (this.#repetition !== "requested") return false;
    this.#repetition = "running";
    this.#needsTime = false;
    return true;
  }

  provisionalTime(): number | undefined {
    const { time, origin } = this.#around.occasion;
    if (typeof time === "number" || origin === null || this.#repetition === "running") return undefined;
    return this.#around.replica.schedule?.latestTime ?? 0;
  }

  /** Allows events and scheduled commands until {@link endCommand}. */
  beginCommand(): void {
    this.#isInCommand = true;
    const { quota } = this.#around.replica;
    if (quota?.isActive === true)
      quota.begin(this.caller, this.isScheduled && this.#around.occasion.isOfJob !== true);
  }

  /**
   * Passes the command's events and scheduled commands on if the command has returned and fits the quota, and
   * drops them otherwise. Returns the outcome of a command that the quota refuses.
   */
  endCommand(hasReturned: boolean): Outcome | null {
    const quota = this.#quotaOfCommand;
    let refusal: Outcome | null = null;
    if (quota?.isActive === true)
      refusal = hasReturned ? quota.commit(this.#eventBytes, this.#pendingBytes) : quota.abort();
    this.#isInCommand = false;
    if (hasReturned && refusal === null) {
      this.#attachmentChanges?.commit();
      this.#failureChanges?.commit();
      this.#messageChanges?.commit();
    }
    this.#attachmentChanges = null;
    this.#failureChanges = null;
    this.#messageChanges = null;
    if (this.#events.length === 0 && this.#scheduleChanges === null) return refusal;
    const events = this.#events;
    const scheduleChanges = this.#scheduleChanges;
    this.#events = [];
    this.#scheduleChanges = null;
    this.#eventBytes = 0;
    if (!hasReturned || refusal !== null) return refusal;
    for (const event of events) this.#around.replica.events?.append(event, this.caller);
    scheduleChanges?.commit();
    return null;
  }

  stateSize(): StateSize | undefined {
    return this.#around.replica.quota?.size;
  }

  id(): Digest {
    const origin = this.#around.occasion.origin ?? this.#liveOrigin();
    new Writer(ID_FIELDS).digest(origin).u32(this.#operationIndex);
    return this.#around.settings.hash(ID_INPUT);
  }

  /** Differs between queries, callers and times, as the digests of their ordered reads would. */
  #liveOrigin(): Digest {
    const { liveQuery } = this.#around.occasion;
    if (liveQuery === undefined) return this.#postpone();
    const { hash } = this.#around.settings;
    const query = hash(liveQuery);
    const time = this.now();
    return hash(Writer.pooled(128).digest(query).digest(this.caller).u48(time).finish());
  }

  seed(): Digest {
    const { seq, entry } = this.#around.occasion;
    return this.#around.settings.hash(
      Writer.pooled(64).raw(SEED_PREFIX).digest(this.id()).u48(seq).u16(entry).finish(),
    );
  }

  now(): number {
    this.hasAskedTime = true;
    const { time, serviceTime } = this.#around.occasion;
    if (typeof time === "number") return serviceTime ?? time;
    if (time !== null) throw new Error(time);
    return this.#postpone();
  }

  /** Interrupts the operation, which must run again when the order has given it what it lacks. */
  #postpone(): never {
    this.#needsTime = true;
    throw TIME_NEEDED;
  }

  check(): void {
    if (this.#needsTime) throw TIME_NEEDED;
  }

  emit(event: ServiceEvent): void {
    const { type, key, data, readers: named } = event;
    const { eventsMax, eventTypeLengthMax } = INVOCATION_LIMITS;
    if (!this.#isInCommand) throw new Error("only a command can emit events, and a query cannot");
    if (typeof type !== "string" || type.length > eventTypeLengthMax || !isWellFormed(type))
      throw new Error(`the type of an event must be a text of at most ${eventTypeLengthMax} characters`);
    if (!(key instanceof Uint8Array && data instanceof Uint8Array))
      throw new Error("the key and the data of an event must be Uint8Arrays");
    if (this.#events.length >= eventsMax) throw new Error(`a command can emit at most ${eventsMax} events`);
    let bytes = this.#eventBytes + type.length + key.length + data.length;
    let readers: ServiceEvent["readers"];
    if (named !== undefined) {
      readers = checkReaders(named);
      // The log stores each text after its length.
      for (const text of readers.flatMap(textsOfReader)) bytes += 4 + encodeUtf8(text).length;
    }
    if (bytes > this.#eventsBytesMax)
      throw new Error(`the events of a command can have at most ${this.#eventsBytesMax} bytes together`);

    this.work.units += WORK.event + (bytes - this.#eventBytes) / WORK.storedBytesPerUnit;
    this.#eventBytes = bytes;
    this.#events.push({
      type,
      key: key.length === 0 ? NO_KEY : new Uint8Array(key),
      data: lastingDataOf(event),
      readers,
    });
  }

  schedule(at: number, command: Uint8Array): number {
    const { scheduledBytesMax } = INVOCATION_LIMITS;
    if (!this.#isInCommand) throw new Error("only a command can schedule commands, and a query cannot");
    if (!Number.isFinite(at) || at > COUNTER_MAX)
      throw new Error(
        `the time of a scheduled command must be milliseconds since 1970, up to ${COUNTER_MAX}`,
      );
    if (!(command instanceof Uint8Array) || command.length > scheduledBytesMax)
      throw new Error(`a scheduled command can have at most ${scheduledBytesMax} bytes`);
    this.work.units += WORK.event + command.length / WORK.storedBytesPerUnit;
    return this.#changesOfSchedule().add(Math.ceil(at), new Uint8Array(command));
  }

  cancel(number: number, isOwnOnly = false): boolean | null {
    if (!this.#isInCommand) throw new Error("only a command can cancel commands, and a query cannot");
    return this.#changesOfSchedule().cancel(number, isOwnOnly);
  }

  send(message: OutgoingMessage): SendingResult {
    const { messages } = this.#around.replica;
    if (!this.#isInCommand) throw new Error("only a command can send messages, and a query cannot");
    if (messages === undefined) throw new Error("messages need feature level 10: run destiny upgrade");
    this.work.units += WORK.write + WORK.event + message.body.length / WORK.storedBytesPerUnit;
    this.#messageChanges ??= new MessageChanges(messages, this.#around.settings.hash, {
      caller: this.caller,
      id: this.id(),
      time: this.now(),
    });
    return this.#messageChanges.add(message);
  }

  /** Runs a gateway's command or query on its organisation's messages, in place of the service. */
  runOnMessages(operation: Uint8Array): Outcome {
    return runMessageOperation(operation, this.#around, this.work);
  }

  listFailures(filter: FailureFilter, isOfAnyCaller: boolean): FailurePage<EncodedFailure> {
    const { failures } = this.#around.replica;
    if (failures === undefined) return { failures: [], next: null };
    const owner = isOfAnyCaller ? undefined : failures.ownerOf(this.caller);
    return failures.page({ ...filter, owner }, filter.limit, this.work);
  }

  settleFailure(action: FailureAction, number: number, isOfAnyCaller: boolean): boolean | null {
    const { failures } = this.#around.replica;
    if (!this.#isInCommand) throw new Error(`only a command can ${action} failures, and a query cannot`);
    if (failures === undefined) return false;
    this.#failureChanges ??= new FailureChanges(failures, this.work);
    return this.#failureChanges.add(action, number, isOfAnyCaller ? undefined : this.caller);
  }

  takeAttachment(reference: Attachment): string | null {
    return this.#changesOfAttachments().take(reference, this.caller);
  }

  eraseAttachment(id: string): boolean {
    const isErased = this.#changesOfAttachments().erase(id);
    if (isErased) this.#around.replica.quota?.allowExcess();
    return isErased;
  }

  #changesOfAttachments(): AttachmentChanges {
    const { attachments } = this.#around.replica;
    if (!this.#isInCommand)
      throw new Error("only a command can take or erase attachments, and a query cannot");
    this.work.units += WORK.attachment;
    this.#attachmentChanges ??= new AttachmentChanges(present(attachments, "a table of attachments"));
    return this.#attachmentChanges;
  }

  /** What the command's scheduled commands and messages add to the state. */
  get #pendingBytes(): number {
    return (this.#scheduleChanges?.addedBytes ?? 0) + (this.#messageChanges?.addedBytes ?? 0);
  }

  get #quotaOfCommand(): InvocationOptions["quota"] {
    return this.#isInCommand ? this.#around.replica.quota : undefined;
  }

  #changesOfSchedule(): ScheduleChanges {
    const { schedule } = this.#around.replica;
    if (schedule === undefined) throw new Error(NO_TIME);
    const { scheduledBytes } = this.#around.occasion;
    this.#scheduleChanges ??= new ScheduleChanges(schedule, this.caller, scheduledBytes, this.user);
    return this.#scheduleChanges;
  }
}
