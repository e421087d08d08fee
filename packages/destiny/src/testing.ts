// `destiny/testing`: tests of a service, in this process or on a cluster of real processes.

import { OperationFailedError } from "@destiny/client/calls/operation-result";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type { AnyEvents } from "@destiny/core/service/calling/event-kinds";
import type { CollectionProgress } from "@destiny/core/service/interface/background-work";
import type { Failure } from "@destiny/core/service/interface/failures";
import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { originalOf } from "@destiny/core/service/values/original-error";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { User } from "@destiny/core/wire/clients/user-id";
import { LIMITS } from "@destiny/core/wire/limits";
import { checkFoundingValue } from "@destiny/node/genesis/founding-data";
import { revealFrames } from "@destiny/runtime/determinism/output/hidden-stacks";
import { isOverflow, whyStackIsSmall } from "@destiny/runtime/realm/metering/stack-room";
import { Connection } from "./connection.ts";
import type { Calls, Service } from "./define-service.ts";
import { badArgument, DestinyError, toDestinyError } from "./errors.ts";
import { refusalOfOperation } from "./sealed/call-refusals.ts";
import type { Sealing } from "./sealed/types.ts";
import type { ClusterOptions, TestCluster } from "./testing/cluster-types.ts";
import { loadVersion } from "./testing/load-version.ts";
import { testAttachments } from "./testing/test-attachments.ts";
import { testId, testNames } from "./testing/test-keys.ts";
import type { TestMessage } from "./testing/test-messages.ts";
import { type Ran, TestReplica } from "./testing/test-replica.ts";
import { testSealing } from "./testing/test-sealing.ts";
import { type ReadonlyState, readonlyState } from "./testing/test-state.ts";
import { testUser, testUserId, type UserOptions } from "./testing/test-users.ts";
import type { Transport } from "./transport.ts";

export {
  type ClusterOptions,
  loadVersion,
  type TestCluster,
  type TestMessage,
  testId,
  testUserId,
  type UserOptions,
};

/**
 * Starts a cluster of real processes on free ports of this machine, in a temporary folder, and connects a
 * client. End it with `stop` or `await using`. If this process dies first, the replicas end and the folder is
 * deleted. Rejects with a `DestinyError` for a wrong option, program or founding data.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  // Tests that use only `testService` do not load the operator's tools.
  return (await import("./testing/running-cluster.ts")).start(options);
}

/** Options of {@link testService}. */
export interface TestOptions {
  /** The founding data, as the file of `destiny init --with` would hold it. */
  readonly with?: unknown;
  /** The agreed time at the start: milliseconds since 1970, or a date. The present time if absent. */
  readonly now?: number | Date | undefined;
  /**
   * For each `context.callerName`, the clients that have it, such as `{ acme: ["alice", "bob"] }`. Other
   * clients have no name.
   */
  readonly names?: Readonly<Record<string, readonly string[]>> | undefined;
  /**
   * Whether the service's file is loaded into a realm, as at a replica. A call that depends on a module's variable
   * then rejects, and mocks and spies do not reach the service. If absent, true for a service that the test
   * imports, unless it allows files, processes or the network.
   */
  readonly realm?: boolean | undefined;
}

export type { CollectionProgress };

/** Options of {@link TestedService.upgrade}. */
export interface UpgradeOptions {
  /**
   * How many background steps run before `upgrade` returns; all if absent. With 0, entries are unconverted.
   */
  readonly steps?: number | undefined;
  /**
   * Whether indexes and sums are built before the switch, as in a cluster. Otherwise they refuse lookups
   * until the background steps have run. True by default, unless `steps` is given for a version that names `previous`.
   */
  readonly prepare?: boolean | undefined;
}

/** An event that a command has emitted. */
export type TestEvent<Events = AnyEvents> = {
  readonly [Type in keyof Events & string]: {
    readonly type: Type;
    readonly data: Events[Type];
    /** The keys and names of the clients that get the event; absent if all do. */
    readonly readers?: readonly string[];
    /** The roles among the readers; absent if there is none. */
    readonly roles?: readonly { readonly role: string; readonly organisation?: string }[];
  };
}[keyof Events & string];

/** A scheduled command that `advance` has run. */
export interface ScheduledRun {
  /** The command's name. */
  readonly command: string;
  /** The time for which the command was scheduled. */
  readonly at: number;
  /**
   * Why the command failed; absent if it returned. A failed command has changed nothing. It runs again
   * if it has met an unfinished index or conversion, and otherwise stays in `failures`.
   */
  readonly error?: DestinyError;
}

/** One service with its own state, clock and events. */
export interface TestedService<Commands, Queries, Events = AnyEvents, State = unknown> {
  /** The calls of a client, as `service(db)` gives them. Its id is `testId(name)`, as in `startCluster`. */
  client(name: string): Calls<Commands> & Calls<Queries>;
  /** The calls of a signed-in user, whose `context.user` is `name`. Throws for a role that the service lacks. */
  user(name: string, options?: UserOptions): Calls<Commands> & Calls<Queries>;
  /**
   * Moves the clock forward, runs each scheduled or recurring command that is due at its own time, and returns those
   * commands in order. Jobs run to their end before the clock moves.
   */
  advance(millis: number): ScheduledRun[];
  /**
   * Does what `destiny upgrade` does: converts the data, and returns the service in the later version, with
   * the same clock, events and scheduled commands. Calls through this object are then calls of an old client.
   * If the conversion fails, or a scheduled command could not run, throws and changes nothing. Single entries
   * for which `convertEach` or a new index fails do not stop the upgrade, and are listed in `conversions`.
   */
  upgrade<NextCommands, NextQueries, NextEvents, NextState = unknown>(
    next: Service<NextCommands, NextQueries, NextEvents, NextState>,
    options?: UpgradeOptions,
  ): TestedService<NextCommands, NextQueries, NextEvents, NextState>;
  /**
   * Runs `count` background steps, or all that are left. A step converts up to 1,000 entries, or fewer with
   * indexes. The steps of jobs follow, each with some hundred entries.
   */
  runSteps(count?: number): void;
  /** The collections whose conversions or indexes are unfinished, as `destiny status --json` lists them. */
  readonly conversions: CollectionProgress[];
  /** The work of all callers that has failed while no client waited, and that no command has settled. */
  readonly failures: Failure[];
  /**
   * The state in the version in force: a frozen copy of a plain state, or the collections without `set`,
   * `insert` and `delete`. A state with its own `snapshot` is a restored copy.
   */
  readonly state: ReadonlyState<State>;
  /** The agreed time, which only `advance` changes. */
  readonly now: number;
  /** All events so far, the oldest first. */
  readonly events: TestEvent<Events>[];
  /** The messages that commands have sent and that are not delivered, by organisation and channel, the oldest first. */
  readonly messages: TestMessage[];
  /**
   * Does what a gateway does when the receiver has taken the message with this id and returned `answer`. Then advances
   * the clock by 1 ms, so that the channel's answer command runs, and returns as `advance`.
   */
  deliver(id: string, answer?: unknown): ScheduledRun[];
}

const TEST_OPTIONS: OptionNames<TestOptions> = { with: true, now: true, names: true, realm: true };
const UPGRADE_OPTIONS: OptionNames<UpgradeOptions> = { steps: true, prepare: true };

/**
 * Runs a service in this process, under the rules of a replica of a new cluster. Calls reject with the errors
 * that a client would get, whose `cause` is what the service threw. Built-in functions such as `Date.now`
 * differ only while a function of the service runs. Throws a `DestinyError` if a replica would not start
 * with the service or the founding data.
 */
export function testService<Commands, Queries, Events, State = unknown>(
  service: Service<Commands, Queries, Events, State>,
  options: TestOptions = {},
): TestedService<Commands, Queries, Events, State> {
  return testedOn(start(service, options), service);
}

function testedOn<Commands, Queries, Events, State>(
  replica: TestReplica,
  service: Service<Commands, Queries, Events, State>,
): TestedService<Commands, Queries, Events, State> {
  return {
    upgrade(next, options) {
      checkOptionNames(options, UPGRADE_OPTIONS, badArgument);
      const steps = checkSteps(options?.steps);
      if (typeof next?.create !== "function") throw badArgument("upgrade takes what defineService returns");
      try {
        replica.upgrade(next, isPrepared(next, options));
      } catch (error) {
        throw withCause(error, error);
      }
      replica.runSteps(steps);
      return testedOn(replica, next);
    },
    runSteps: (count) => replica.runSteps(checkSteps(count)),
    get conversions() {
      return replica.conversions;
    },
    get failures() {
      return replica.failures;
    },
    client: (name) => bind(service, transportTo(replica, testId(name))),
    user(name, options) {
      const user = testUser(name, options, service.describe().roles);
      return bind(service, transportTo(replica, testUserId(name, options), user));
    },
    advance: (millis) =>
      replica.advanceTo(replica.now + checkMillis("the argument of advance", millis)).map(toRun),
    get state() {
      return readonlyState((run) => replica.read(run)) as ReadonlyState<State>;
    },
    get now() {
      return replica.now;
    },
    get messages() {
      return replica.messages.waiting;
    },
    deliver(id, answer) {
      replica.messages.acknowledge(id, answer);
      return testedOn(replica, service).advance(1);
    },
    get events() {
      return replica.events.map(({ type, data, readers }) => ({
        type,
        data: decodeJson(data),
        ...(readers && splitReaders(readers)),
      })) as TestEvent<Events>[];
    },
  };
}

const connections = new WeakMap<object, Connection>();

function bind<Bound extends object>(service: (db: Connection) => Bound, transport: Transport): Bound {
  const db = new Connection(transport);
  const calls = service(db);
  connections.set(calls, db);
  return calls;
}

/**
 * Seals and opens values as the caller that `client` or `user` of `testService` has returned. Every organisation has a key. A user
 * opens what its roles allow, and a client all that is for its name.
 */
export function sealingOf(caller: object): Omit<Sealing, "disclose"> {
  return connectionOf(caller);
}

/** Uploads and downloads as the caller that `client` or `user` of `testService` has returned. */
export function attachmentsOf(caller: object): Pick<Connection, "upload" | "download" | "grantAttachment"> {
  return connectionOf(caller);
}

function connectionOf(caller: object): Connection {
  const db = connections.get(caller);
  if (db === undefined)
    throw badArgument("sealingOf and attachmentsOf take what client() or user() of testService has returned");
  return db;
}

function start(service: ServiceVersion, options: TestOptions): TestReplica {
  if (typeof service?.create !== "function") {
    throw badArgument("testService takes what defineService returns");
  }
  checkOptionNames(options, TEST_OPTIONS, badArgument);
  const { with: founding, now = Date.now(), realm } = options;
  if (realm !== undefined && typeof realm !== "boolean")
    throw badArgument("the option realm must be true or false");
  const time = checkMillis("the option now", now instanceof Date ? now.getTime() : now);
  try {
    if (founding !== undefined) checkFoundingValue(founding, "the option with");
    const names = testNames(options.names);
    return new TestReplica(service, { founding: founding as Json | undefined, now: time, names, realm });
  } catch (error) {
    throw withCause(error, error);
  }
}

/** A test gives `steps` in order to see an index that is being built. */
function isPrepared({ previous, contract }: ServiceVersion, options: UpgradeOptions | undefined): boolean {
  return (
    options?.prepare ??
    (options?.steps === undefined || previous === undefined || contract?.isInPlace === true)
  );
}

function checkSteps(count: number | undefined): number {
  if (count === undefined || (Number.isInteger(count) && count >= 0))
    return count ?? Number.POSITIVE_INFINITY;
  throw badArgument(`the number of steps must be a whole number from 0 on, not ${count}`);
}

function checkMillis(name: string, millis: number): number {
  if (Number.isSafeInteger(millis) && millis >= 0) return millis;
  throw badArgument(`${name} must be a whole number of milliseconds from 0 on, not ${millis}`);
}

function transportTo(replica: TestReplica, key: string, user?: User): Transport {
  return {
    id: key,
    attachments: { timeoutMillis: 60_000, client: () => testAttachments(replica, key, user) },
    sealing: {
      ...testSealing(user?.organisation ?? replica.clientNames[key] ?? key, user),
      checks: async () => replica.checks,
    },
    async execute({ bytes }) {
      if (bytes.length > LIMITS.operationBytesMax) {
        throw badArgument(`the call has ${bytes.length} bytes, and may have ${LIMITS.operationBytesMax}`);
      }
      const refusal = refusalOfOperation(replica.checks, bytes);
      if (refusal !== undefined) throw refusal;
      const { outcome, error } = replica.execute(bytes, key, user);
      if (!outcome.ok) throw withCause(new OperationFailedError(outcome.code, outcome.text), error);
      const outcomes = [outcome];
      return { reply: { client: "", timestamp: 0, seq: 0, entry: 0, outcomes, proof: null }, position: 0 };
    },
    close: async () => undefined,
  };
}

function toRun({ scheduled: { command, at }, outcome, error }: Ran): ScheduledRun {
  const [name] = decodeJson(command) as [string];
  if (outcome.ok) return { command: name, at };
  return {
    command: name,
    at,
    error: withCause(new OperationFailedError(outcome.code, outcome.text), error) as DestinyError,
  };
}

/** The error that a user gets for a failure, with what the service's own function threw as its cause. */
function withCause(failure: unknown, thrown: unknown): unknown {
  const error = toDestinyError(failure);
  if (!(error instanceof DestinyError) || error === failure || thrown === undefined) return error;
  error.cause = revealFrames(originalOf(thrown));
  const why = isOverflow(error.cause) ? whyStackIsSmall() : null;
  if (why !== null) error.message += `. This test has a smaller stack than a replica, because ${why}`;
  return error;
}

function splitReaders(all: readonly unknown[]): object {
  const roles = all.filter((reader) => typeof reader !== "string");
  return { readers: all.filter((reader) => typeof reader === "string"), ...(roles.length > 0 && { roles }) };
}
