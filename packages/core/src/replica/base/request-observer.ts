// A driver measures the times of calls through these interfaces, because the core reads no clock for that. No
// outcome depends on them. Their methods are on the hot path, and must not throw or call the replica.
import type { Digest } from "../../kernel/ids.ts";
import type { Request } from "../../wire/clients/request.ts";

/** Is told when the calls of one request, or of one read, run. They may run in several stretches. */
export interface RunObserver {
  /** `count` is the number of all calls of the request or read. */
  onRunning(caller: Digest, count: number): void;
  onStopped(): void;
}

/** Is told of the stages that requests pass at this replica. */
export interface RequestObserver {
  /** This replica has taken the requests for a batch. */
  onTaken(requests: readonly Request[]): void;
  /** The entry with these requests begins to execute. */
  onOrdered(requests: readonly Request[]): void;
  /** Undefined for a request that is not measured. */
  runOf(request: Request): RunObserver | undefined;
  /** An entry has executed, and these requests have all their results. */
  onFinished(finished: readonly { readonly request: Request }[]): void;
}
