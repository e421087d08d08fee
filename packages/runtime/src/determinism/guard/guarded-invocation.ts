import type { Digest } from "@destiny/core/kernel/ids";
import { agreedRandom } from "@destiny/core/service/calling/agreed-random";
import type {
  EncodedFailure,
  FailureAction,
  FailureFilter,
  FailurePage,
} from "@destiny/core/service/interface/failures";
import {
  cancelThrough,
  type Invocation,
  type OutgoingMessage,
  type SendingResult,
  type ServiceEvent,
  type StateSize,
  sendThrough,
  withAttachments,
  withFailures,
} from "@destiny/core/service/interface/invocation";
import type { Attachment } from "@destiny/core/wire/attachments";
import { inScope, setScope } from "../../program/command-scope.ts";

let runningInvocation: GuardedInvocation | undefined;

/**
 * The agreed values of the command or query that is running. Undefined in `initial` and outside the service.
 */
export function agreedValues(): Pick<GuardedInvocation, "now" | "random"> | undefined {
  return runningInvocation;
}

/** How often the running command or query has read a part of its caller. */
export function callerReadCount(): number {
  return runningInvocation?.callerReads ?? 0;
}

/**
 * Runs a command or query under the guard, which takes the agreed time and random numbers from the
 * invocation. Only unit tests give a `callerName`.
 */
export function runGuarded<Result>(
  invocation: Invocation | undefined,
  run: (invocation: Invocation | undefined) => Result,
  callerName?: string,
): Result {
  const outer = runningInvocation;
  const own = invocation && new GuardedInvocation(invocation, callerName);
  runningInvocation = own;
  const scope = setScope("guarded service");
  try {
    return run(own);
  } finally {
    setScope(scope);
    runningInvocation = outer;
  }
}

/**
 * An invocation whose methods leave the guard: they may read the replica's store, which needs the real clock
 * and timers.
 */
class GuardedInvocation implements Invocation {
  readonly callerName: string | undefined;
  callerReads = 0;
  readonly #inner: Invocation;
  #random: (() => number) | undefined;

  constructor(inner: Invocation, callerName: string | undefined) {
    this.callerName = callerName;
    this.#inner = inner;
  }

  get caller(): Digest {
    this.callerReads += 1;
    return this.#inner.caller;
  }

  get clientName(): string | undefined {
    this.callerReads += 1;
    return this.#inner.clientName;
  }

  get user(): Invocation["user"] {
    this.callerReads += 1;
    return this.#inner.user;
  }

  get isScheduled(): boolean {
    return this.#inner.isScheduled;
  }

  get isOrdered(): boolean | undefined {
    return this.#inner.isOrdered;
  }

  get work(): Invocation["work"] {
    return this.#inner.work;
  }

  get restoreMark(): number | undefined {
    return this.#inner.restoreMark;
  }

  get featureLevel(): number | undefined {
    return this.#inner.featureLevel;
  }

  get versionLevel(): number | undefined {
    return this.#inner.versionLevel;
  }

  get reserve(): Invocation["reserve"] {
    const { reserve } = this.#inner;
    return reserve && ((bytes, isWhole) => inScope("replica", () => reserve(bytes, isWhole)));
  }

  get requestStep(): Invocation["requestStep"] {
    return this.#inner.requestStep;
  }

  stateSize(): StateSize | undefined {
    return inScope("replica", () => this.#inner.stateSize?.());
  }

  id(): Digest {
    return inScope("replica", () => this.#inner.id());
  }

  seed(): Digest {
    return inScope("replica", () => this.#inner.seed());
  }

  now(): number {
    return inScope("replica", () => this.#inner.now());
  }

  emit(event: ServiceEvent): void {
    inScope("replica", () => this.#inner.emit(event));
  }

  schedule(at: number, command: Uint8Array): ReturnType<Invocation["schedule"]> {
    return inScope("replica", () => this.#inner.schedule(at, command));
  }

  cancel(number: number, isOwnOnly?: boolean): boolean | null {
    return inScope("replica", () => cancelThrough(this.#inner, number, isOwnOnly));
  }

  send(message: OutgoingMessage): SendingResult {
    return inScope("replica", () => sendThrough(this.#inner, message));
  }

  listFailures(filter: FailureFilter, isOfAnyCaller: boolean): FailurePage<EncodedFailure> {
    return inScope("replica", () => withFailures(this.#inner).listFailures(filter, isOfAnyCaller));
  }

  settleFailure(action: FailureAction, number: number, isOfAnyCaller: boolean): boolean | null {
    return inScope("replica", () => withFailures(this.#inner).settleFailure(action, number, isOfAnyCaller));
  }

  takeAttachment(reference: Attachment): string | null {
    return inScope("replica", () => withAttachments(this.#inner).takeAttachment(reference));
  }

  eraseAttachment(id: string): boolean {
    return inScope("replica", () => withAttachments(this.#inner).eraseAttachment(id));
  }

  check(): void {
    this.#inner.check();
  }

  withoutAgreedValues<Result>(run: () => Result): Result {
    return runGuarded(undefined, run);
  }

  random(): number {
    this.#random ??= agreedRandom(this.seed(), 1);
    return this.#random();
  }
}
