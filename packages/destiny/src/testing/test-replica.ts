import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { DownloadRefusal } from "@destiny/core/replica/execution/attachment-runner";
import { awaitedAnswersIn } from "@destiny/core/replica/execution/invocation/message-operations";
import type { Occasion } from "@destiny/core/replica/execution/invocation/occasion";
import type { ScheduledCommand } from "@destiny/core/replica/execution/invocation/schedule-changes";
import { JobRunner } from "@destiny/core/replica/execution/job-runner";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { CommandScheduler } from "@destiny/core/replica/execution/time/command-scheduler";
import type { Schedule } from "@destiny/core/replica/execution/time/schedule";
import { UnfinishedCommand } from "@destiny/core/replica/execution/time/unfinished-command";
import { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import type { CollectionProgress } from "@destiny/core/service/interface/background-work";
import { decodeFailure, type Failure } from "@destiny/core/service/interface/failures";
import {
  cancelThrough,
  type Invocation,
  type ServiceEvent,
  sendThrough,
  withAttachments,
  withFailures,
} from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import type { StateView } from "@destiny/core/service/interface/state-view";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { withOriginal } from "@destiny/core/service/values/original-error";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import type { Entries } from "@destiny/core/state-tree/state-tree";
import { traitsOf } from "@destiny/core/traits/traits-of";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { accountOf, type User, userIdOf } from "@destiny/core/wire/clients/user-id";
import { toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ClientNames } from "@destiny/node/genesis/genesis";
import { CallUpgrade } from "@destiny/runtime/conversions/call-upgrade";
import { DataCheck } from "@destiny/runtime/conversions/data-check";
import { flawOfNewVersion } from "@destiny/runtime/conversions/new-version";
import { listUnfit, type PreparedCode, Preparer } from "@destiny/runtime/conversions/preparer";
import { SavedBuiltIns } from "@destiny/runtime/determinism/built-ins/saved-built-ins";
import {
  guardStoredFunctions,
  withDeterminismGuard,
} from "@destiny/runtime/determinism/guard/determinism-guard";
import { setGuardPolicy } from "@destiny/runtime/determinism/guard/guard-policy";
import { runConversion, tryConversion } from "@destiny/runtime/determinism/guard/guarded-conversion";
import { runGuarded } from "@destiny/runtime/determinism/guard/guarded-invocation";
import { setFunctionObserver } from "@destiny/runtime/determinism/output/function-observer";
import { installPortableBuiltIns } from "@destiny/runtime/determinism/portable/portable-built-ins";
import { readTimeZones } from "@destiny/runtime/determinism/portable/time-zones";
import { sourceOf } from "@destiny/runtime/placement/module-sources";
import { inScope } from "@destiny/runtime/program/command-scope";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { refusingLateErrors } from "@destiny/runtime/realm/late-rejections";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { DroppedReferences } from "./dropped-references.ts";
import { TestMessages } from "./test-messages.ts";
import { TestQuota } from "./test-quota.ts";
import { TestedVersion } from "./tested-version.ts";

const CONSOLE_METHODS = ["log", "info", "debug", "warn", "error", "dir", "table", "trace"] as const;

// Now, because a test imports its service and the service's libraries next.
guardStoredFunctions();

/** Scheduled commands that one call of `advance` runs. */
const RUNS_MAX = 100_000;
const JOB_STEPS_MAX = 10_000;
/** After so many scheduled commands, `advance` compares the built-ins only once more, at its end. */
const CHECKED_RUNS_MAX = 1_000;

/** The checked options of `testService`. */
export interface TestSetup {
  readonly founding: Json | undefined;
  readonly now: number;
  readonly names: ClientNames;
  readonly realm: boolean | undefined;
}

/** How a call has ended. */
export interface Ended {
  readonly outcome: Outcome;
  /** What the service threw. */
  readonly error: unknown;
}

/** A scheduled command that has run. */
export interface Ran extends Ended {
  readonly scheduled: ScheduledCommand;
}

/**
 * Executes a service with a replica's own operation runner and guard, and with a clock that only `advance`
 * moves.
 */
export class TestReplica {
  readonly events: ServiceEvent[] = [];
  readonly clientNames: ClientNames;
  readonly messages: TestMessages;
  readonly #runner: OperationRunner;
  readonly #founding: Json | undefined;
  readonly #realm: boolean | undefined;
  #version: TestedVersion;
  readonly #parameters = { featureLevel: NEWEST_FEATURE_LEVEL, versionLevel: NEWEST_FEATURE_LEVEL };
  readonly #commands: CommandScheduler;
  readonly #attachments = new AttachmentTable({
    self: 0,
    faults: FaultModel.hybrid(3),
    hostKeys: [],
    hash: digestOf,
    ownerOf: accountOf,
  });
  readonly #dropped = new DroppedReferences(this.#attachments, () => this.#commands.commands());
  readonly #contents = new Map<Digest, readonly Uint8Array[]>();
  readonly #names = new Map<Digest, string>();
  /** The built-ins as they were before the running call. */
  #builtIns: SavedBuiltIns | undefined;
  #now: number;
  #operations = 0;
  /** The call of the last operation, if that was a command. */
  #command: Uint8Array | undefined;
  /** What the last call or conversion threw. */
  #thrown: unknown;

  /** Throws a `ConfigurationError` for a service with which a replica would not start. */
  constructor(version: ServiceVersion, { founding, now, names, realm }: TestSetup) {
    refuseFlaw(version, [version]);
    this.#parameters.versionLevel = levelOf(version);
    this.clientNames = names;
    this.#now = now;
    this.#founding = founding;
    this.#realm = realm;
    this.#version = new TestedVersion(version, realm);
    const service = this.#service;
    this.#guarded(() =>
      inScope("guarded service", () => service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, founding)),
    );
    const guarded = (method: "apply" | "query") => (body: Uint8Array, given?: Invocation) => {
      const invocation = present(given, "the invocation of a new cluster");
      const callerName = this.#names.get(invocation.caller);
      if (method === "apply") this.#command = body;
      const run = (inner: Invocation): Uint8Array =>
        runGuarded(
          withCheck(inner, () => this.#builtIns?.refuseChanges()),
          (own) => this.#service[method](body, own),
          callerName,
        );
      return this.#version.run({ method, body, invocation, callerName, time: this.#now, run });
    };
    this.#dropped.watch(service.state);
    this.#attachments.open(entriesInMemory());
    const keyNames = new Map(Object.entries(names).map(([id, name]) => [digestOf(encodeUtf8(id)), name]));
    this.messages = new TestMessages(entriesInMemory(), (operation, gateway, organisation) => {
      keyNames.set(this.callerOf(gateway, undefined), organisation);
      return this.execute(operation, gateway).outcome;
    });
    this.#commands = this.#scheduler(keyNames);
    this.#commands.awaited = () => awaitedAnswersIn(this.messages.table);
    this.#followRecurring();
    this.#runner = new OperationRunner({
      messages: this.messages.table,
      attachments: this.#attachments,
      service: { state: service.state, apply: guarded("apply"), query: guarded("query") },
      parameters: this.#parameters,
      clientPolicy: { names: keyNames },
      quota: new TestQuota(() => this.#service.state, entriesInMemory()),
      explainsFailures: true,
      onCall: ({ error }) => {
        this.#thrown = error;
      },
      hash: digestOf,
      events: { append: (event) => this.events.push(event) },
      schedule: this.#commands,
      failures: this.#commands.failures,
    });
  }

  /** In a cluster too, the keys of one name are one organisation. */
  #scheduler(names: ReadonlyMap<Digest, string>): CommandScheduler {
    const now = (): number => this.#now;
    const commands = new CommandScheduler(
      {
        hash: digestOf,
        parameters: this.#parameters,
        traits: traitsOf(this.#service),
        unfinished: new UnfinishedCommand(),
        clientPolicy: { names, owners: names },
        textOfCaller: (caller) => this.#names.get(caller) ?? toHex(caller),
        onDropped: (command) => this.#dropped.onRemoved(command),
      },
      {
        get serviceTime() {
          return now();
        },
        leaseTime: undefined,
        onChange: () => undefined,
      },
    );
    commands.open(entriesInMemory());
    return commands;
  }

  /** Begins, changes and ends the series of recurring commands as the version in force declares. */
  #followRecurring(): void {
    this.#commands.serve(this.#service, (name) => readTimeZones()(name));
    this.#commands.recurring.follow(this.#now);
  }

  get #schedule(): Schedule {
    return present(this.#commands.pending, "an open schedule");
  }

  /** The failures of all callers. */
  get failures(): Failure[] {
    const { failures } = this.#commands;
    return Array.from(failures.select({ after: 0 }), (number) => decodeFailure(failures.shown(number)));
  }

  get #service(): Service {
    return this.#version.service;
  }

  /** What clients check their calls and uploads against. */
  get checks(): ServiceChecks {
    return this.#version.checksAt(this.#parameters.versionLevel);
  }

  get now(): number {
    return this.#now;
  }

  /**
   * Converts the data as the replicas of a cluster do, and goes on with a later version. Throws a
   * `ConfigurationError`, and changes nothing, if a replica would not be ready for that version.
   */
  upgrade(given: ServiceVersion, prepares: boolean): void {
    const next = this.#version.followedBy(given);
    const { id = null } = this.#service;
    const place = lineOf(next).findIndex((each) => isSameService(each, id));
    if (place < 0 || place === lineOf(next).length - 1) {
      throw new ConfigurationError(
        `${describeService(next)} does not follow ${describeService(id)}: ${next.inPlace ? `upgrade to version ${next.inPlace.follows.version} first` : "name that version as previous"}`,
      );
    }
    refuseFlaw(given, lineOf(next).slice(place));
    const version = new TestedVersion(next, this.#realm);
    const { service } = version;
    service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, this.#founding, true);
    const { line, converters } = version.evaluate();
    const running = new Convertible(this.#service, line.slice(place));
    running.follow(line.slice(place), converters);
    const calls = new CallUpgrade(line.slice(place), this.#commands.forUpgrade);
    this.#thrown = undefined;
    const { state } = this.#service;
    const pages = state.background && pagesOf(state).map((page) => page.slice());
    const failure = calls.run(() =>
      this.#guarded(
        () =>
          tryConversion(running, next.version) ??
          new DataCheck().complete(calls.triedOn(running)) ??
          (prepares ? this.#prepare({ line: line.slice(place), converters }) : null) ??
          runConversion(running, next.version),
      ),
    );
    if (failure !== null && pages) this.#service.state.load(pages);
    if (failure !== null) throw withOriginal(new ConfigurationError(failure), this.#thrown);
    service.state.load(pagesOf(running.state));
    this.#version = version;
    this.#parameters.versionLevel = levelOf(given);
    this.#followRecurring();
    this.#dropped.watch(service.state);
    this.#guarded(() => this.#dropped.afterUpgrade(next.version, service.state));
  }

  /** Builds the next version's indexes and sums. Returns which entries do not fit, or null. */
  #prepare(code: PreparedCode): string | null {
    const preparer = new Preparer(this.#service);
    while (!preparer.step(0, () => code))
      if (this.#service.state.background?.preparation.phase() === "settled")
        return listUnfit(present(preparer.progress ?? undefined, "a preparation")).join("; ");
    return null;
  }

  /** Runs a function on the present state. Conversions of entries and `restore` need the guard. */
  read<Result>(run: (view: StateView) => Result): Result {
    const { view } = this.#version.readableState();
    if (view === undefined) throw new Error("only a state that defineService has made can be read");
    return this.#guarded(() => runGuarded(undefined, () => run(view())));
  }

  get conversions(): CollectionProgress[] {
    return this.#service.state.background?.progress() ?? [];
  }

  /** Runs background steps until none is left, or `count` have run. */
  runSteps(count: number): void {
    const { background } = this.#service.state;
    this.#guarded(() => {
      let left = count;
      for (; left > 0 && background?.isPending() === true; left -= 1)
        runGuarded(undefined, () => background.step());
      this.#runJobs(left);
    });
  }

  /** Runs steps of the jobs until none can go on, or `count` have run. */
  #runJobs(count = Number.POSITIVE_INFINITY): void {
    const jobs = this.#service.state.background?.jobs;
    if (jobs === undefined) return;
    const runner = new JobRunner({
      jobs,
      commands: this.#commands,
      traits: this.#runner.traits,
      hash: digestOf,
      now: () => this.#now,
      run: (operation, occasion) => {
        this.#runner.work.units = 0;
        const { outcome } = this.#run(operation, occasion);
        this.#dropped.afterCommand(operation.subarray(1), this.#service.state);
        return { outcome, units: this.#runner.work.units };
      },
    });
    for (let done = 0; done < count && runner.hasWork; done += 1) {
      if (done === JOB_STEPS_MAX)
        throw new Error(`jobs have run ${done} steps: does a job start itself again?`);
      runner.runRound();
    }
  }

  /** Runs an operation of the caller with this name. */
  execute(operation: Uint8Array, name: string, user?: User): Ended {
    const caller = this.callerOf(name, user);
    return this.#guarded(() => {
      const ended = this.#run(operation, { caller, user, isScheduled: false });
      if (this.#command !== undefined) this.#dropped.afterCommand(this.#command, this.#service.state);
      return ended;
    });
  }

  /** Makes an announced attachment available. */
  hold(id: Digest, chunks: readonly Uint8Array[]): void {
    this.#contents.set(id, chunks);
    this.#attachments.advance(present(this.#attachments.get(id), "an announced attachment"), "available");
  }

  /** The chunks of an attachment, if the service gives them to this caller, and what the service threw. */
  download(
    id: Digest,
    name: string,
    user?: User,
  ): { answer: readonly Uint8Array[] | DownloadRefusal; error: unknown } {
    const caller = this.callerOf(name, user);
    const occasion = { caller, user, origin: null, isScheduled: false, seq: 0, entry: 0, time: this.#now };
    const nameOf = (uploader: Digest): string => present(this.#names.get(uploader), "an uploader's name");
    const refusal = this.#guarded(() => this.#runner.attachments?.refusalOfDownload(id, occasion, nameOf));
    this.#version.refuseDependence();
    return { answer: refusal ?? this.#contents.get(id) ?? "unknown", error: this.#thrown };
  }

  /** The id of the caller with this name. */
  callerOf(name: string, user: User | undefined): Digest {
    const caller = user ? userIdOf(user.organisation, user.user, digestOf) : digestOf(encodeUtf8(name));
    this.#names.set(caller, name);
    return caller;
  }

  /** Moves the clock to `end`, and runs each scheduled command that becomes due at that command's time. */
  advanceTo(end: number): Ran[] {
    const ran: Ran[] = [];
    this.#guarded(() => {
      for (this.#runJobs(); this.#schedule.due <= end; this.#runJobs()) {
        if (ran.length === RUNS_MAX) {
          throw new Error(
            `advance has run ${RUNS_MAX} scheduled commands: does a command schedule itself without a delay, or recur every minute?`,
          );
        }
        if (ran.length === CHECKED_RUNS_MAX) this.#builtIns = undefined;
        const next = this.#schedule.take();
        this.#now = next.at;
        const operation = encodeOperation(OperationKind.Command, next.command);
        const { outcome, error } = this.#run(operation, {
          caller: next.caller,
          user: next.user,
          isScheduled: true,
        });
        ran.push({ scheduled: next, outcome, error });
        this.#commands.end(next, outcome);
        this.#dropped.onRemoved(next.command);
        this.#dropped.afterCommand(next.command, this.#service.state);
      }
      this.#now = end;
      this.#runJobs();
    });
    while (this.#attachments.totals.uploads > 0 && this.#attachments.dueTime <= end)
      this.#attachments.expire(end);
    return ran;
  }

  /** Runs code of the service under the guard. Undoes changes to the built-ins, and then throws. */
  #guarded<Result>(run: () => Result): Result {
    return withDeterminismGuard(() => {
      const removePortableBuiltIns = installPortableBuiltIns();
      const restoreGuard = setGuardPolicy({ allow: this.#service.allow ?? [] });
      const observer = setFunctionObserver((_, error) => {
        this.#thrown = error;
      });
      const restoreConsole = unguardConsole();
      const saved = new SavedBuiltIns();
      this.#builtIns = saved;
      const service = this.#service;
      try {
        return service instanceof RealmService
          ? refusingLateErrors(service.version.program.realm, run)
          : run();
      } finally {
        try {
          saved.refuseChanges();
        } finally {
          restoreConsole();
          setFunctionObserver(observer);
          restoreGuard();
          removePortableBuiltIns();
        }
      }
    });
  }

  #run(operation: Uint8Array, given: Pick<Occasion, "caller" | "user" | "isScheduled">): Ended {
    this.#thrown = undefined;
    this.#command = undefined;
    this.#operations += 1;
    const seq = this.#operations;
    const origin = digestOf(encodeUtf8(`operation ${seq}`));
    const occasion = { origin, ...given, seq, entry: 0, time: this.#now };
    const outcome = this.#runner.runOne(operation, occasion, 0) ?? undefined;
    this.#version.refuseDependence();
    return { outcome: present(outcome, "a test always has a time"), error: this.#thrown };
  }
}

/** A built file may hold a version that came into force under the last release. */
function levelOf(given: ServiceVersion): number {
  return sourceOf(given) === undefined ? NEWEST_FEATURE_LEVEL : OLDEST_FEATURE_LEVEL;
}

/** A built file has passed the checks of its own release, and cannot change once its version is in force. */
function refuseFlaw(given: ServiceVersion, line: readonly ServiceVersion[]): void {
  const flaw = sourceOf(given) === undefined ? flawOfNewVersion(line) : null;
  if (flaw !== null) throw new ConfigurationError(flaw);
}

/** A service calls `check` before it commits a command, so a check that throws undoes the command. */
function withCheck(inner: Invocation, check: () => void): Invocation {
  return {
    caller: inner.caller,
    clientName: inner.clientName,
    user: inner.user,
    isScheduled: inner.isScheduled,
    featureLevel: inner.featureLevel,
    versionLevel: inner.versionLevel,
    isOrdered: inner.isOrdered,
    work: inner.work,
    reserve: inner.reserve,
    id: () => inner.id(),
    seed: () => inner.seed(),
    now: () => inner.now(),
    emit: (event) => inner.emit(event),
    schedule: (at, command) => inner.schedule(at, command),
    cancel: (number, isOwnOnly) => cancelThrough(inner, number, isOwnOnly),
    send: (message) => sendThrough(inner, message),
    listFailures: (...given) => withFailures(inner).listFailures(...given),
    settleFailure: (...given) => withFailures(inner).settleFailure(...given),
    takeAttachment: (reference) => withAttachments(inner).takeAttachment(reference),
    eraseAttachment: (id) => withAttachments(inner).eraseAttachment(id),
    check() {
      check();
      inner.check();
    },
  };
}

function entriesInMemory(): Entries {
  const entries = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  return {
    get: (key) => entries.get(key.join())?.value,
    put(key, value) {
      const existed = entries.has(key.join());
      entries.set(key.join(), { key: key.slice(), value: value.slice() });
      return existed;
    },
    delete: (key) => entries.delete(key.join()),
    entries: () => entries.values(),
  };
}

/**
 * Lets the console run outside the guard, because a test runner's console uses clocks and timers. Returns a
 * function that restores the console.
 */
function unguardConsole(): () => void {
  const originals = CONSOLE_METHODS.map((name) => [name, Reflect.get(console, name)] as const);
  for (const [name, method] of originals)
    Reflect.set(console, name, (...args: unknown[]) =>
      inScope("replica", () => Reflect.apply(method, console, args)),
    );
  return () => {
    for (const [name, method] of originals) Reflect.set(console, name, method);
  };
}
