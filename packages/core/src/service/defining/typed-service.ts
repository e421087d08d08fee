import { ConfigurationError } from "../../kernel/configuration-error.ts";
import { rulesOf } from "../../kernel/rules.ts";
import { LIMITS } from "../../wire/limits.ts";
import { DecodeError } from "../../wire/reader.ts";
import { takeReferences, withoutTaken } from "../calling/attachment.ts";
import {
  CallContext,
  type CallIdentity,
  type Declarations,
  ErasingContext,
} from "../calling/call-context.ts";
import { applyResultSchema, type FunctionParts, internalCommandError } from "../calling/checked-function.ts";
import type { ServiceJobs } from "../calling/job-calls.ts";
import type { DeclaredJobs } from "../calling/job-declarations.ts";
import { plainContext } from "../calling/plain-context.ts";
import { requireRole } from "../calling/roles.ts";
import { checkWriters, setCallRunning, setCallUndeclared } from "../calling/sealed.ts";
import { endLabelWatch, refuseUnchecked, watchLabels } from "../calling/unchecked-labels.ts";
import { type Invocation, isGuarded } from "../interface/invocation.ts";
import { JOB_NAME_PREFIX, type JobCall, jobOfCall } from "../interface/job-work.ts";
import { checkFirstSize } from "../interface/plain-limit.ts";
import {
  InvalidArguments,
  MalformedOperation,
  type PagedState,
  type Service,
  type ServiceId,
} from "../interface/service.ts";
import type { ServiceDescription } from "../interface/service-description.ts";
import { tagOfVersion, versionOf } from "../interface/version-tag.ts";
import type { HeldState } from "../storage/held-state.ts";
import { decodeJson, type Json, PlainDataError } from "../values/canonical-json.ts";
import { applyToCopy } from "../values/constraints/direct-checks.ts";
import { withDeclared } from "../values/declared/declared-schema.ts";
import { referencesIn } from "../values/declared/references.ts";
import { functionGuard } from "../values/function-guard.ts";
import { jsonWithin } from "../values/json-writer.ts";
import { readData } from "../values/plain-data.ts";
import { type DeclaredRefusal, Refusal } from "../values/refusal.ts";
import { WORK } from "../values/work.ts";
import type { Contract } from "../versions/contract.ts";
import type { StoredForm } from "../versions/conversion.ts";
import { convertBack, convertForward, type Route, routeOfCall } from "../versions/routes.ts";
import { describeService } from "./describe-service.ts";
import { type Beginning, foundState } from "./founding.ts";
import { type JobCommand, runJobCommand } from "./job-command.ts";

/** The parts of a service's definition that `defineService` passes to the state machine. */
export interface ServiceParts<State> extends Declarations {
  /** How the service's first state is made, with or without founding data. */
  readonly beginning: Beginning<State>;
  /** The user's `initial` function. It is kept only to refuse an async one; `beginning` calls it. */
  readonly initial: unknown;
  readonly refusals: readonly DeclaredRefusal[];
  readonly roles?: readonly string[] | undefined;
  readonly contract: Contract;
  readonly jobs: DeclaredJobs | undefined;
  readonly recurring?: Service["recurring"];
}

/** A call as a client has sent it, with the function that it names. */
interface ParsedCall {
  readonly bytes: Uint8Array;
  readonly route: Route;
  readonly args: unknown;
  readonly target: FunctionParts;
  /** Whether the result gets a version tag. A client that sends no tag gets none. */
  readonly isTagged: boolean;
}

/** The state machine of a service that `defineService` made. */
export class TypedService<State> implements Service {
  readonly id: ServiceId;
  readonly recurring: Service["recurring"];
  readonly state: PagedState;
  readonly #heldState: HeldState<State>;
  #parts: ServiceParts<State>;
  /** What commands may emit and schedule. */
  #declarations: Declarations;
  /** Whether the state is still the one that the constructor made. */
  #isProvisional = true;
  /** Whether the constructor could not make a state, because `initial` needs the founding data. */
  #awaitsFounding = false;

  constructor(id: ServiceId, parts: ServiceParts<State>) {
    this.id = id;
    this.recurring = parts.recurring;
    this.#parts = parts;
    this.#declarations = { ...parts, taggedVersion: id.version };
    this.#heldState = this.#provisionalState();
    this.state = this.#heldState.pages;
    this.state.setFeatureLevel = (featureLevel, founding, continues = false) => {
      const isFirst = !continues && (this.#awaitsFounding || this.#isProvisional);
      this.#heldState.useLevel?.(featureLevel);
      this.#start(founding, continues, featureLevel);
      if (isFirst && rulesOf({ featureLevel }).reserves) checkFirstSize(id.name, this.state);
    };
  }

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    const [name, args] = this.#decode(operation, invocation);
    const job = invocation?.isScheduled === true ? this.#jobOf(name, args) : undefined;
    if (job !== undefined) return this.#applyJob(job, args as JobCall, operation, invocation as Invocation);
    const call = this.#find({ bytes: operation, name, args }, this.#parts.commands, invocation);
    if (this.#awaitsFounding) this.#makeFirstState(undefined);
    this.#isProvisional = false;
    // The result is encoded inside the change, so that a result that cannot be encoded undoes the command.
    return this.#heldState.change(
      (state) => functionGuard().call(() => this.#run(call, state, invocation, this.#declarations)),
      invocation,
    );
  }

  query(question: Uint8Array, invocation?: Invocation): Uint8Array {
    // No client causes a query that is marked as scheduled: it is the replica's question about an attachment.
    const { queries, attachments = queries } = this.#parts;
    const [name, args] = this.#decode(question, invocation);
    const functions = invocation?.isScheduled === true ? attachments : queries;
    const call = this.#find({ bytes: question, name, args }, functions, invocation);
    if (this.#awaitsFounding) this.#makeFirstState(undefined);
    return this.#heldState.read(
      (state) => functionGuard().call(() => this.#run(call, state, invocation, null)),
      invocation,
    );
  }

  /** Continues on the same state with the functions of an equal definition. */
  useFunctions(parts: ServiceParts<State>, form: StoredForm): void {
    this.#parts = parts;
    this.#declarations = { ...parts, taggedVersion: this.id.version };
    this.#heldState.useFunctions?.(form);
  }

  describe(versionLevel?: number): ServiceDescription {
    return describeService(this.id, this.#parts, isGuarded({ versionLevel }));
  }

  #decode(bytes: Uint8Array, invocation: Invocation | undefined): ReturnType<typeof parseCall> {
    const work = invocation?.work;
    if (work !== undefined) work.units += WORK.typedCall + bytes.length / WORK.decodedBytesPerUnit;
    return parseCall(bytes);
  }

  /** The job for which the replica has made a command, if it has. */
  #jobOf(name: string, args: unknown): string | undefined {
    return this.#parts.commands.has(name) || this.#heldState.jobs === undefined
      ? undefined
      : jobOfCall(name, args);
  }

  #applyJob(name: string, call: JobCall, bytes: Uint8Array, invocation: Invocation): Uint8Array {
    const inContext: JobCommand["inContext"] = (identity, code) => {
      const context = this.#contextOf(invocation, this.#declarations, bytes, identity);
      try {
        checkResult(code(plainContext(context, true, this.#parts.channels !== undefined, invocation)));
        context.checkSent();
      } finally {
        context.end();
      }
    };
    const run = (state: State): Uint8Array => {
      try {
        setCallRunning(true);
        return encodeResult(
          runJobCommand(this.#jobs, { name, call, state, invocation, inContext }),
          undefined,
        );
      } finally {
        setCallRunning(false);
        invocation.check();
      }
    };
    if (invocation.work?.usage !== undefined) invocation.work.usage.name = JOB_NAME_PREFIX + name;
    return this.#heldState.change((state) => functionGuard().call(() => run(state)), invocation);
  }

  get #jobs(): ServiceJobs {
    return { declared: this.#parts.jobs, stored: this.#heldState.jobs };
  }

  #contextOf(
    invocation: Invocation | undefined,
    declarations: Declarations | null,
    bytes: Uint8Array,
    identity?: CallIdentity,
  ): CallContext {
    const Context = declarations?.attachments === undefined ? CallContext : ErasingContext;
    return new Context(invocation, declarations, {
      bytes,
      roles: this.#parts.roles,
      jobs: this.#jobs,
      identity,
    });
  }

  /**
   * Looks up the function that takes a call. Throws if this version does not take calls of the caller's version, or if
   * the caller lacks the function's role.
   */
  #find(
    { bytes, name, args }: { bytes: Uint8Array; name: string; args: unknown },
    functions: Declarations["commands"],
    invocation?: Invocation,
  ): ParsedCall {
    const work = invocation?.work;
    const tag = versionOf(bytes);
    // An upgrade tags the scheduled commands, so one without a tag is of this version.
    const isOwn = tag === undefined && invocation?.isScheduled === true;
    const route = routeOfCall(this.#parts.contract, isOwn ? this.id.version : tag || undefined, name);
    const target = functions.get(route.name);
    if (target === undefined) throw new MalformedOperation("nothing of this name");
    if (work?.usage !== undefined) {
      work.usage.name = route.name;
      // The check for stale queries runs a query twice, and its rows count once.
      work.usage.rowsRead = 0;
    }
    if (target.isInternal === true && invocation?.isScheduled !== true)
      throw internalCommandError(`the command ${route.name}`);
    if (target.roles !== undefined) requireRole(target.roles, invocation?.user, route.name);
    return { bytes, route, args, target, isTagged: tag !== undefined };
  }

  #run(
    call: ParsedCall,
    state: State,
    invocation: Invocation | undefined,
    declarations: Declarations | null,
  ): Uint8Array {
    const { route, args, target, isTagged } = call;
    const { run, resultSchema } = target;
    const isCommand = declarations !== null;
    const sends = declarations?.channels !== undefined;
    const context = this.#contextOf(invocation, declarations, call.bytes);
    try {
      setCallRunning(true);
      const given = convertForward(route, args);
      const checked = this.#checkArgument(given, call, { invocation, context, isCommand });
      const returned = checkResult(run(state, checked, plainContext(context, isCommand, sends, invocation)));
      context.checkSent();
      refuseUnchecked(route.name, this.#heldState);
      const result = resultSchema ? applyResultSchema(resultSchema, returned, route.name) : returned;
      const version = isTagged ? route.version : undefined;
      const bytes = encodeResult(convertBack(route, result), version);
      // A replica copies the result at once. A caller without an invocation may keep it.
      return invocation === undefined ? bytes.slice() : bytes;
    } finally {
      endLabelWatch();
      setCallUndeclared(false);
      setCallRunning(false);
      context.end();
      // Throws `TimeNeeded` again, in case the function has caught it and then returned or thrown another
      // error.
      invocation?.check();
    }
  }

  /** Applies the schema, checks the writers of sealed values, and takes a command's attachments. */
  #checkArgument(
    given: unknown,
    { route, target: { schema } }: ParsedCall,
    {
      invocation,
      context,
      isCommand,
    }: { invocation: Invocation | undefined; context: CallContext; isCommand: boolean },
  ): unknown {
    const sent = isCommand && this.#parts.attachments !== undefined ? referencesIn(given) : [];
    const { output, found } = withDeclared(() =>
      schema === undefined ? given : applyToCopy(schema, given, route.name, InvalidArguments),
    );
    setCallUndeclared(
      invocation?.isScheduled !== true && !found.some(({ declaration }) => declaration.sealed),
    );
    // The service itself has chosen the argument of a scheduled command.
    if (sent.length + found.length === 0 || invocation?.isScheduled === true) return output;
    checkWriters(found, context);
    if (!isCommand) return output;
    if (isGuarded(invocation)) watchLabels(found);
    takeReferences(
      withoutTaken(sent, found),
      schema || isGuarded(invocation) ? found : undefined,
      invocation,
    );
    return output;
  }

  /** Makes the state that holds until the founding data is known. */
  #provisionalState(): HeldState<State> {
    const { hold, empty, parameter, schema } = this.#parts.beginning;
    try {
      if (schema === undefined) return hold(undefined, true);
    } catch (error) {
      if (parameter === "none") throw error;
    }
    this.#awaitsFounding = true;
    return empty();
  }

  #start(founding: Json | undefined, continues: boolean, featureLevel: number): void {
    this.#refuseAsyncFunctions();
    if (continues) this.#awaitsFounding = false;
    else if (this.#awaitsFounding || this.#isProvisional) this.#makeFirstState(founding, featureLevel);
    this.#isProvisional = false;
  }

  #refuseAsyncFunctions(): void {
    const { initial, commands, queries } = this.#parts;
    const functions = [...commands, ...queries].map(([name, { run }]) => [name, run] as const);
    const names = [["initial", initial] as const, ...functions]
      .filter(([, each]) => tagOf(each) === "AsyncFunction" || tagOf(each) === "AsyncGeneratorFunction")
      .map(([name]) => name);
    if (names.length === 0) return;
    throw new ConfigurationError(
      `the service "${this.id.name}" has async functions (${names.join(", ")}): remove async and await, ` +
        "and let the client wait for input and pass it as an argument",
    );
  }

  /** Makes the first state, under any guard against clocks and randomness that the caller has set up. */
  #makeFirstState(founding: Json | undefined, featureLevel?: number): void {
    const { pages } = foundState(this.id.name, this.#parts.beginning, founding, featureLevel);
    this.state.load(Array.from({ length: pages.pageCount }, (_, index) => pages.page(index)));
    this.#awaitsFounding = false;
  }
}

function checkResult(result: unknown): unknown {
  if (result instanceof Refusal) throw result;
  if (typeof result !== "object" || tagOf(result) !== "Promise") return result;
  // The caller gets an error in any case, so a rejection must not also end the process.
  (result as PromiseLike<unknown>).then(undefined, () => undefined);
  throw new PlainDataError("a command or query must not be async or return a promise");
}

function tagOf(value: unknown): unknown {
  return (value as { readonly [Symbol.toStringTag]?: unknown } | null | undefined)?.[Symbol.toStringTag];
}

/** Parses a call, which is the JSON list `[name]` or `[name, args]`. */
function parseCall(bytes: Uint8Array): readonly [name: string, args?: unknown] {
  const call = parse(bytes);
  if (!Array.isArray(call) || call.length > 2)
    throw new MalformedOperation("not a list of a name and arguments");
  if (typeof call[0] !== "string") throw new MalformedOperation("nothing of this name");
  return [call[0], call[1]];
}

function parse(bytes: Uint8Array): unknown {
  if (bytes.length > LIMITS.operationBytesMax) throw new MalformedOperation("an operation above its limit");
  try {
    return decodeJson(bytes);
  } catch (error) {
    if (error instanceof DecodeError) throw new MalformedOperation(error.message);
    throw error;
  }
}

function encodeResult(value: unknown, version: string | undefined): Uint8Array {
  // Below the limit, not at it: a reply spends a byte on saying that the command succeeded.
  const bytesMax = LIMITS.resultBytesMax - 1;
  const result = jsonWithin(bytesMax, readData(value ?? null, ["result"]), tagOfVersion(version));
  if (typeof result === "number") throw new Error(`the result has ${result} bytes, and may have ${bytesMax}`);
  return result;
}
