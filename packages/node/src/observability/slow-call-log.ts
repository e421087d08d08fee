import type { Digest } from "@destiny/core/kernel/ids";
import { isKeyed } from "@destiny/core/replica/execution/keyed-runner";
import { decodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { type ReplyTimes, timingOf } from "@destiny/core/wire/clients/reply-times";
import { toHex } from "@destiny/core/wire/hex";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { functionNameOf } from "@destiny/runtime/determinism/output/function-name";
import { reportText } from "@destiny/runtime/determinism/output/service-report";
import type { HostLog } from "@destiny/system/host-log";

const THRESHOLD_MILLIS = 1_000;
/** The most lines about slow calls in one second. */
const LINES_PER_SECOND = 10;

const CALL_KINDS: ReadonlySet<number | undefined> = new Set([
  OperationKind.Command,
  OperationKind.Query,
  OperationKind.Read,
  OperationKind.Cursor,
]);

/** Logs the calls that have spent at least a threshold at this replica. A line never has an argument. */
export class SlowCallLog {
  readonly #log: HostLog;
  readonly #thresholdMillis: number;
  #room = LINES_PER_SECOND;
  #omitted = 0;

  constructor(log: HostLog, thresholdMillis: number = THRESHOLD_MILLIS) {
    this.#log = log;
    this.#thresholdMillis = thresholdMillis;
  }

  isSlow({ admission = 0, order = 0, execution }: ReplyTimes): boolean {
    return admission + order + execution >= this.#thresholdMillis;
  }

  /** Logs the calls of a slow request or read. Those that have run longest come first, as they delay the others. */
  add(caller: Digest, operations: readonly Uint8Array[], times: ReplyTimes): void {
    const looked = this.#room > 0 && times.longRuns ? operations : operations.slice(0, this.#room);
    const hex = toHex(caller);
    const calls = looked.flatMap((operation) => {
      const body = bodyOf(operation);
      if (body === undefined) return [];
      const callId = callIdOf(hex, body);
      return { body, callId, timing: timingOf(times, callId) };
    });
    calls.sort((a, b) => b.timing.runMillis - a.timing.runMillis);
    const logged = calls.slice(0, this.#room);
    this.#room -= logged.length;
    this.#omitted += operations.length - looked.length + calls.length - logged.length;
    for (const { body, callId, timing } of logged) {
      const name = functionNameOf(body);
      const named = name !== null && { command: reportText(name).replaceAll("\n", " ") };
      this.#log("info", "slow call", { callId, ...named, caller: hex, ...timing });
    }
  }

  /** To be called once a second. */
  renew(): void {
    if (this.#omitted > 0) {
      const message = `slow calls were omitted: the limit is ${LINES_PER_SECOND} a second`;
      this.#log("info", message, { count: this.#omitted });
    }
    this.#room = LINES_PER_SECOND;
    this.#omitted = 0;
  }
}

/** The bytes that the service gets; undefined for an operation that is no call. */
function bodyOf(operation: Uint8Array): Uint8Array | undefined {
  const plain = operation[0] === OperationKind.Receipt ? operation.subarray(1) : operation;
  if (isKeyed(plain)) return unlessMalformed(() => decodeKeyedCommand(plain))?.body;
  return CALL_KINDS.has(plain[0]) && plain.length > 1 ? plain.subarray(1) : undefined;
}
