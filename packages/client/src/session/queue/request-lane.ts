import type { Micros } from "@destiny/core/kernel/ids";
import { OverloadedError } from "../../client-errors.ts";
import type { Settlement } from "../requests/session-port.ts";
import { Submission } from "../requests/submission.ts";
import { type RequestCall, rejectCall } from "./call.ts";
import { type Bundle, Lane } from "./lane.ts";

/** The lane of `Client.submit`. Each call is a request of its own, and is due at once. */
export class RequestLane extends Lane<RequestCall> {
  nextBytes(bytesMax: number): number {
    const [call] = this.waiting;
    return call === undefined || call.bytes > bytesMax ? 0 : Math.max(1, call.bytes);
  }

  /** Queues a call. Rejects it at once if it is malformed, if `queueMax` others wait, or if it would be late. */
  add(call: RequestCall, queueMax: number, now: Micros): void {
    const refusal = this.takers.first.flawOf(call.operations) ?? this.#overloadOf(call, queueMax, now);
    if (refusal !== null) return rejectCall(call, refusal);
    this.waiting.add(call);
    this.backlog.bytes += call.bytes;
    this.offer(now);
  }

  take(bytesMax: number): Bundle | undefined {
    const [call] = this.waiting;
    if (call === undefined || call.bytes > bytesMax) return undefined;
    this.remove(call);
    const submission = new Submission(call.operations, call.deadline);
    return { submission, calls: [call], outlastsCalls: false, end: (ended) => this.#end(call, ended) };
  }

  #overloadOf({ deadline }: RequestCall, queueMax: number, now: Micros): OverloadedError | null {
    const count = this.waiting.size + this.takers.first.unsignedCount;
    if (count >= queueMax)
      return new OverloadedError(`${count} submissions are waiting already`, {}, this.backlog.waitOf(count));
    return this.isBacklogged ? this.backlog.refusalOf(count, deadline - now) : null;
  }

  #end(call: RequestCall, settlement: Settlement): void {
    if (!settlement.ok) return rejectCall(call, settlement.error);
    call.isSettled = true;
    call.resolve({ reply: settlement.reply, position: 0 });
    if (this.isBacklogged)
      this.backlog.onServed({ bytes: call.bytes, count: 1 }, this.waiting.size, settlement.at);
  }
}
