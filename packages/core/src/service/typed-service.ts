import { ConfigurationError } from "../kernel/configuration-error.ts";
import { hasFeature } from "../kernel/features.ts";
import { LIMITS } from "../wire/limits.ts";
import { DecodeError } from "../wire/reader.ts";
import { decodeJson, encodeJson, PlainDataError } from "./canonical-json.ts";
import type { HeldState } from "./held-state.ts";
import { MalformedOperation, type PagedState, type Service, type ServiceId } from "./service.ts";

type ServiceFunction<State> = (state: State, args: never) => unknown;

/** What `defineService` takes from a definition. */
export interface ServiceParts<State> {
  /** Runs `initial` and returns the resulting state. */
  readonly hold: (plainReferences: boolean) => HeldState<State>;
  readonly initial: unknown;
  readonly commands: ReadonlyMap<string, ServiceFunction<State>>;
  readonly queries: ReadonlyMap<string, ServiceFunction<State>>;
}

/** The state machine of a service that `defineService` made. */
export class TypedService<State> implements Service {
  readonly id: ServiceId;
  readonly state: PagedState;
  readonly #held: HeldState<State>;
  readonly #parts: ServiceParts<State>;
  #refusesPromises = true;
  /** Whether the state is still the result of the constructor's call of `initial`. */
  #isProvisional = true;

  constructor(id: ServiceId, parts: ServiceParts<State>) {
    this.id = id;
    this.#parts = parts;
    // The feature level is not known yet, and an old cluster needs the initial state with which it began.
    this.#held = parts.hold(false);
    this.#held.plainReferences = true;
    this.state = this.#held.pages;
    this.state.setFeatureLevel = (featureLevel) => this.#setFeatureLevel(featureLevel);
  }

  apply(operation: Uint8Array): Uint8Array {
    const run = parseCall(operation, this.#parts.commands);
    this.#isProvisional = false;
    // The result is encoded inside the change, so that a result that cannot be encoded undoes the command.
    return this.#held.change((state) => encodeResult(this.#checkResult(run(state))));
  }

  query(question: Uint8Array): Uint8Array {
    const run = parseCall(question, this.#parts.queries);
    return this.#held.read((state) => encodeResult(this.#checkResult(run(state))));
  }

  #checkResult(result: unknown): unknown {
    if (typeof result !== "object" || tagOf(result) !== "Promise") return result;
    // The caller gets an error in any case, so a rejection must not also end the process.
    (result as PromiseLike<unknown>).then(undefined, () => undefined);
    if (!this.#refusesPromises) return result;
    throw new PlainDataError("a command or query must not be async or return a promise");
  }

  #setFeatureLevel(featureLevel: number): void {
    this.#refusesPromises = hasFeature({ featureLevel }, "guardedCommands");
    this.#held.plainReferences = hasFeature({ featureLevel }, "plainReferences");
    if (this.#refusesPromises) this.#refuseAsyncFunctions();
    if (this.#held.plainReferences && this.#isProvisional) this.#initializeAgain();
    this.#isProvisional = false;
  }

  #refuseAsyncFunctions(): void {
    const { initial, commands, queries } = this.#parts;
    const names = [["initial", initial] as const, ...commands, ...queries]
      .filter(([, each]) => tagOf(each) === "AsyncFunction" || tagOf(each) === "AsyncGeneratorFunction")
      .map(([name]) => name);
    if (names.length === 0) return;
    throw new ConfigurationError(
      `the service "${this.id.name}" has async functions (${names.join(", ")}): remove async and await, ` +
        "and let the client wait for input and pass it as an argument",
    );
  }

  /** Runs `initial` under the same rules as a command, which include the caller's guard against the clock and randomness. */
  #initializeAgain(): void {
    let pages: PagedState;
    try {
      pages = this.#parts.hold(true).pages;
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      throw new ConfigurationError(`the function initial of the service "${this.id.name}" failed: ${cause}`);
    }
    this.state.load(Array.from({ length: pages.pageCount }, (_, index) => pages.page(index)));
  }
}

function tagOf(value: unknown): unknown {
  return (value as { readonly [Symbol.toStringTag]?: unknown } | null | undefined)?.[Symbol.toStringTag];
}

/** A call as clients send it: a list of the name and, if there are any, the arguments. */
function parseCall<State>(
  bytes: Uint8Array,
  functions: ReadonlyMap<string, ServiceFunction<State>>,
): (state: State) => unknown {
  const call = parse(bytes);
  if (!Array.isArray(call) || call.length > 2)
    throw new MalformedOperation("not a list of a name and arguments");
  const run = functions.get(call[0]);
  if (run === undefined) throw new MalformedOperation("nothing of this name");
  return (state) => run(state, call[1] as never);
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

function encodeResult(value: unknown): Uint8Array {
  const result = encodeJson(value === undefined ? null : value);
  // Below the limit, not at it: a reply spends a byte on saying that the command succeeded.
  if (result.length >= LIMITS.resultBytesMax) {
    throw new Error(`the result has ${result.length} bytes, and may have ${LIMITS.resultBytesMax - 1}`);
  }
  return result;
}
