import { present } from "../../kernel/invariant.ts";
import { toHex } from "../../wire/hex.ts";
import { isWellFormed } from "../../wire/utf8.ts";
import { readersOf } from "../interface/event-readers.ts";
import type { FailureAction } from "../interface/failures.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { JobProgress } from "../interface/job-work.ts";
import { ID_PREFIX } from "../interface/scheduled-id.ts";
import { tagOfVersion, withOldestReader, withVersion } from "../interface/version-tag.ts";
import { decodeJson, type Json, PlainDataError } from "../values/canonical-json.ts";
import type { CheckedData } from "../values/checked-data.ts";
import { applyToCopy } from "../values/constraints/direct-checks.ts";
import { StateOutsideCommandError } from "../values/data-errors.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countSize } from "../values/function-guard.ts";
import { pooledJsonOf } from "../values/json-writer.ts";
import { copyData, encodeWrapped, readData } from "../values/plain-data.ts";
import type { StandardSchema } from "../values/standard-schema.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { agreedRandom } from "./agreed-random.ts";
import { eraseReference } from "./attachment.ts";
import type { Channel } from "./channel-types.ts";
import { Sendings } from "./channels.ts";
import type { FunctionParts } from "./checked-function.ts";
import type { CallingUser, FailureSettling, NamedCommandContext, RisingId } from "./context.ts";
import { listFailures, settleFailure } from "./failure-calls.ts";
import { progressOfJob, type ServiceJobs, startJob } from "./job-calls.ts";
import { risingIdOf } from "./rising-id.ts";
import { requireRole } from "./roles.ts";
import { Cancellations } from "./scheduled-ids.ts";
import { notedOutput } from "./unchecked-labels.ts";

/**
 * The commands, queries and events that a service has declared. `emit` and `schedule` are checked against
 * them.
 */
export interface Declarations {
  readonly commands: ReadonlyMap<string, FunctionParts>;
  readonly queries: ReadonlyMap<string, FunctionParts>;
  /**
   * The types of events with their schemas. Empty if the service declares none, and may therefore emit any.
   */
  readonly events: ReadonlyMap<string, StandardSchema | undefined>;
  /** The queries that decide about uploads and downloads, if the service declares attachments. */
  readonly attachments?: ReadonlyMap<string, FunctionParts> | undefined;
  readonly channels?: ReadonlyMap<string, Channel> | undefined;
  /** The version with which events and scheduled commands are tagged. */
  readonly taggedVersion?: string | undefined;
  /** The oldest earlier version whose readers can take an event as it is. */
  readonly oldestReader?: (type: string) => string | undefined;
}

/** Where a context takes its id, and the seed of its random numbers. */
export type CallIdentity = Pick<Invocation, "id" | "seed">;

/** What a context has of its call. */
export interface ContextParts {
  /** The encoded call. */
  readonly bytes: Uint8Array;
  readonly roles: readonly string[] | undefined;
  readonly jobs: ServiceJobs;
  /** The invocation's own if absent. The entries of a job's command each have another. */
  readonly identity: CallIdentity | undefined;
}

/** The latest time that a `Date` can hold. */
const TIME_MAX = 8_640_000_000_000_000;
const NO_KEY = new Uint8Array(0);

/**
 * Thrown when a context is used after its call has ended. It extends `StateOutsideCommandError`, because a
 * replica survives errors of that class even if they are thrown in a callback.
 */
class ContextOutsideCommandError extends StateOutsideCommandError {
  override readonly message =
    "the context was used after its command or query had ended: do not keep it in outer variables, callbacks or promises";
}
freezeClass(ContextOutsideCommandError);

/** A method would be visible to services. */
let invocationOf: (context: CallContext, member: string) => Invocation;

/**
 * The {@link NamedCommandContext} of one command or query. Every member is a getter, so that only the members that
 * a function reads are computed, and so that the context can be destructured. The texts of errors become part
 * of replies, so changing one needs a new feature level.
 */
export class CallContext implements NamedCommandContext, RisingId, CallingUser, FailureSettling {
  readonly #invocation: Invocation | undefined;
  /** The service's declarations; null in a query, which may neither emit nor schedule. */
  readonly #declarations: Declarations | null;
  readonly #declaredRoles: readonly string[] | undefined;
  readonly #call: ContextParts;
  #cancellations: Cancellations | undefined;
  #sendings: Sendings | undefined;
  #hasEnded = false;
  #caller: string | undefined;
  #id: string | undefined;
  #risingId: string | undefined;
  #random: (() => number) | undefined;

  constructor(invocation: Invocation | undefined, declarations: Declarations | null, call: ContextParts) {
    this.#call = call;
    this.#declaredRoles = call.roles;
    this.#invocation = invocation;
    this.#declarations = declarations;
  }

  static {
    invocationOf = (context, member) => context.#invocationFor(member);
  }

  /** Ends the context: every later use of a member throws. */
  end(): void {
    this.#hasEnded = true;
  }

  /** Throws if the command, which has returned, has sent only to organisations whose backlogs are full. */
  checkSent(): void {
    this.#sendings?.checkRoom();
  }

  get caller(): string {
    const invocation = this.#invocationFor("caller");
    this.#caller ??= invocation.callerName ?? toHex(invocation.caller);
    return this.#caller;
  }

  get callerName(): string {
    return this.#invocationFor("callerName").clientName ?? this.caller;
  }

  get now(): number {
    return this.#invocationFor("now").now();
  }

  get id(): string {
    const identity = this.#identityFor("id");
    this.#id ??= toHex(identity.id());
    return this.#id;
  }

  get scheduled(): boolean {
    return this.#invocationFor("scheduled").isScheduled;
  }

  get random(): () => number {
    return () => {
      const identity = this.#identityFor("random");
      this.#random ??= agreedRandom(identity.seed(), 0);
      return this.#random();
    };
  }

  get emit(): (type: string, data: unknown, options?: unknown) => void {
    return (type, data, options) => {
      const invocation = this.#invocationFor("emit");
      const readers = readersOf(options, this.#declaredRoles, invocation);
      const { events, taggedVersion, oldestReader } = this.#declarationsFor("emit");
      const json = pooledJsonOf(eventData(events, type, data), tagOfVersion(taggedVersion));
      const event = { type, key: NO_KEY, data: withOldestReader(notedOutput(json), oldestReader?.(type)) };
      invocation.emit(readers === undefined ? event : { ...event, readers });
    };
  }

  get schedule(): (at: number, command: string, args?: unknown, options?: unknown) => string {
    return (at, command, args, options) => {
      const invocation = this.#invocationFor("schedule");
      if (options !== undefined) throw new Error("context.schedule takes no options");
      const { commands, taggedVersion } = this.#declarationsFor("schedule");
      const roles = commands.get(command)?.roles;
      if (roles !== undefined) requireRole(roles, invocation.user, `the scheduled command ${command}`);
      const number = invocation.schedule(
        checkTime(at),
        withVersion(notedOutput(encodeScheduled(commands, command, args)), taggedVersion),
      );
      return `${ID_PREFIX}${number}`;
    };
  }

  get cancel(): (id: unknown) => boolean {
    return (id) => {
      const invocation = this.#invocationFor("cancel");
      this.#declarationsFor("cancel");
      this.#cancellations ??= new Cancellations(this.#call.bytes);
      return this.#cancellations.cancel(id, invocation, this.#call.jobs.stored);
    };
  }

  /** Only the commands of a service with channels see this member. */
  get send(): (channel: unknown, message: unknown) => string {
    return (channel, message) => {
      const invocation = this.#invocationFor("send");
      const { channels, taggedVersion } = this.#declarationsFor("send");
      this.#sendings ??= new Sendings(present(channels, "channels"), present(taggedVersion, "a version"));
      return this.#sendings.send(channel, message, invocation);
    };
  }

  get failures(): FailureSettling["failures"] {
    return (options) => listFailures(options, this.#invocationFor("failures"));
  }

  get repeatFailure(): (id: unknown) => boolean {
    return (id) => this.#settle("repeat", id);
  }

  get dismissFailure(): (id: unknown) => boolean {
    return (id) => this.#settle("dismiss", id);
  }

  get startJob(): (name: unknown, argument?: unknown) => string {
    return (name, argument) => {
      const invocation = this.#invocationFor("startJob");
      this.#declarationsFor("startJob");
      return startJob(this.#call.jobs, name, argument, invocation);
    };
  }

  get job(): (id: unknown) => JobProgress | undefined {
    return (id) => {
      this.#invocationFor("job");
      return progressOfJob(this.#call.jobs, id);
    };
  }

  get user(): string | undefined {
    return this.#invocationFor("user").user?.user;
  }

  get roles(): readonly string[] {
    // The list is copied, because the replica's own list must not reach the service's realm.
    const certified = [...(this.#invocationFor("roles").user?.roles ?? [])];
    countSize(SIZE_STEPS.item * (6 + certified.length + (this.#declaredRoles?.length ?? 0)));
    return Object.freeze(this.#declaredRoles?.filter((role) => certified.includes(role)) ?? certified);
  }

  get risingId(): string {
    const { now } = this;
    this.#risingId ??= risingIdOf(now, this.#identityFor("risingId").id());
    return this.#risingId;
  }

  #settle(action: FailureAction, id: unknown): boolean {
    const invocation = this.#invocationFor(`${action}Failure`);
    this.#declarationsFor(`${action}Failure`);
    return settleFailure(action, id, invocation);
  }

  #identityFor(member: string): CallIdentity {
    const invocation = this.#invocationFor(member);
    return this.#call.identity ?? invocation;
  }

  #invocationFor(member: string): Invocation {
    if (this.#hasEnded) throw new ContextOutsideCommandError();
    countSize(SIZE_STEPS.context);
    if (this.#invocation !== undefined) return this.#invocation;
    throw new Error(`context.${member} needs a replica: in a unit test, use testService of destiny/testing`);
  }

  #declarationsFor(member: string): Declarations {
    if (this.#declarations !== null) return this.#declarations;
    throw new Error(`a query cannot call context.${member}: only a command can`);
  }
}

freezeClass(CallContext);

/** The context of a command whose service declares attachments. Other services must not see a further member. */
export class ErasingContext extends CallContext {
  get erase(): (reference: unknown) => boolean {
    return (reference) => eraseReference(reference, invocationOf(this, "erase"));
  }
}

freezeClass(ErasingContext);

function eventData(events: Declarations["events"], type: string, data: unknown): CheckedData {
  if (typeof type === "string") countSize(SIZE_STEPS.character * type.length);
  if (typeof type !== "string" || type === "" || !isWellFormed(type)) {
    throw new Error("emit: the first argument must be the type of the event, a text that is not empty");
  }
  if (events.size > 0 && !events.has(type)) {
    throw new Error(`emit: the service declares no event "${type}", only ${[...events.keys()].join(", ")}`);
  }
  const subject = `emit ${type}`;
  const schema = events.get(type);
  return withSubjectInError(subject, () => {
    if (schema === undefined) return readData(data ?? null, ["data"]);
    // The schema gets a copy: the data may be a proxy of the state, which a schema must not change and whose
    // objects may lack the inherited members that a schema uses.
    const copy = data === undefined ? data : copyData(data, ["data"]);
    return readData(applyToCopy(schema, copy, subject) ?? null, ["data"]);
  });
}

function checkTime(at: unknown): number {
  if (typeof at === "number" && at >= 0 && at <= TIME_MAX) return Math.ceil(at);
  const given = typeof at === "number" ? String(at) : `a value of the type ${typeof at}`;
  throw new Error(
    `schedule: the time must be milliseconds since 1970, such as context.now + 1000, not ${given}`,
  );
}

/**
 * Encodes a scheduled call. Its arguments are validated now, so that a mistake fails the scheduling command,
 * whose client gets the error. Nobody would get the error when the scheduled command runs.
 */
function encodeScheduled(commands: Declarations["commands"], name: string, args: unknown): Uint8Array {
  if (typeof name !== "string")
    throw new Error("schedule: the second argument must be the name of a command");
  const command = commands.get(name);
  if (command === undefined) throw new Error(`schedule: the service has no command "${name}"`);
  const subject = `schedule ${name}`;
  const call = withSubjectInError(subject, () =>
    encodeWrapped(args === undefined ? [name] : [name, args], ["argument"]),
  );
  if (command.schema !== undefined) applyToCopy(command.schema, (decodeJson(call) as Json[])[1], subject);
  return call;
}

/** Runs `encode`. If it throws a `PlainDataError`, the error's message is prefixed with `subject`. */
function withSubjectInError<Encoded>(subject: string, encode: () => Encoded): Encoded {
  try {
    return encode();
  } catch (error) {
    throw error instanceof PlainDataError ? new PlainDataError(`${subject}: ${error.message}`) : error;
  }
}
