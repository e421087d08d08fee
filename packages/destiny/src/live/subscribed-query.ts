import { OperationFailedError } from "@destiny/client/calls/operation-result";
import type { Subscriber } from "@destiny/client/live/audience";
import { LiveStream } from "@destiny/client/live/live-stream";
import { checkOptionNames } from "@destiny/core/kernel/options";
import { errorText } from "@destiny/core/kernel/thrown";
import { badArgument, DestinyError, toErrorAfterReply } from "../errors.ts";
import type { LiveQuery, LiveSnapshot } from "./types.ts";

const LOADING = Object.freeze({ status: "loading" } as const);

/** A {@link LiveQuery}. Making one has no effect, so a component may do that while it renders. */
export class SubscribedQuery<T, Outcomes> implements LiveQuery<T> {
  readonly #open: (subscriber: Subscriber<Outcomes>) => () => void;
  readonly #present: (outcomes: Outcomes) => T;
  readonly #explain: typeof explain;
  readonly #listeners = new Set<() => void>();
  #snapshot: LiveSnapshot<T> = LOADING;
  #close: (() => void) | undefined;

  constructor(
    open: (subscriber: Subscriber<Outcomes>) => () => void,
    present: (outcomes: Outcomes) => T,
    withId = (error: DestinyError): DestinyError => error,
  ) {
    this.#explain = (cause) =>
      cause instanceof OperationFailedError ? withId(explain(cause)) : explain(cause);
    this.#open = open;
    this.#present = present;
  }

  readonly getSnapshot: LiveQuery<T>["getSnapshot"] = () =>
    this.#listeners.size > 0 ? this.#snapshot : LOADING;

  readonly getServerSnapshot: LiveQuery<T>["getServerSnapshot"] = () => LOADING;

  readonly subscribe: LiveQuery<T>["subscribe"] = (listener) => {
    if (typeof listener !== "function") throw badArgument("subscribe takes a function");
    let told: LiveSnapshot<T> = LOADING;
    const notify = (): void => {
      if (!this.#listeners.has(notify) || told === this.#snapshot) return;
      told = this.#snapshot;
      listener(told);
    };
    this.#listeners.add(notify);
    if (this.#close === undefined) this.#start();
    else queueMicrotask(notify);
    return () => {
      // React removes a component's listener just before it adds that of the component that replaces it.
      if (this.#listeners.delete(notify)) queueMicrotask(() => this.#stopIfUnused());
    };
  };

  readonly values: LiveQuery<T>["values"] = (options) => {
    checkOptionNames(options, { signal: true }, badArgument);
    const signal = options?.signal;
    if (signal !== undefined && typeof signal?.addEventListener !== "function")
      throw badArgument("signal must be an AbortSignal, such as controller.signal");
    return new LiveStream({ subscribe: this.#open, present: this.#present, explain: this.#explain, signal });
  };

  [Symbol.asyncIterator](): AsyncIterableIterator<T> {
    return this.values();
  }

  #start(): void {
    const end = (error: unknown): void => {
      this.#close = undefined;
      if (this.#listeners.size > 0) this.#show({ status: "failed", error: explain(error) });
    };
    let latest: LiveSnapshot<T> = LOADING;
    let isStale = false;
    const show = (): void => this.#show(isStale ? { ...latest, isStale } : latest);
    const next = (outcomes: Outcomes): void => {
      latest = this.#snapshotOf(outcomes);
      show();
    };
    const onRefused = (error: unknown): void => {
      latest = { status: "failed", error: explain(error) };
      show();
    };
    const onStale = (value: boolean): void => {
      isStale = value;
      show();
    };
    try {
      this.#close = this.#open({ next, onStale, onRefused, end });
    } catch (error) {
      end(error);
    }
  }

  #stopIfUnused(): void {
    if (this.#listeners.size > 0) return;
    this.#close?.();
    this.#close = undefined;
    this.#snapshot = LOADING;
  }

  #snapshotOf(outcomes: Outcomes): LiveSnapshot<T> {
    try {
      return { status: "ready", value: this.#present(outcomes) };
    } catch (error) {
      return { status: "failed", error: this.#explain(error) };
    }
  }

  /** Each listener has a task of its own, so one that throws keeps no other from its call. */
  #show(snapshot: LiveSnapshot<T>): void {
    this.#snapshot = snapshot;
    for (const notify of this.#listeners) queueMicrotask(notify);
  }
}

/** A query changes nothing, so no error has `mayHaveExecuted`. */
function explain(cause: unknown): DestinyError {
  const told = toErrorAfterReply(cause);
  if (!(told instanceof DestinyError))
    return new DestinyError("UNKNOWN_OPERATION", errorText(cause), { cause });
  return told.mayHaveExecuted ? new DestinyError(told.code, told.message, { cause }) : told;
}
