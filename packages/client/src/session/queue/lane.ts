import type { Micros } from "@destiny/core/kernel/ids";
import type { Settlement } from "../requests/session-port.ts";
import type { Submission } from "../requests/submission.ts";
import { Backlog } from "./backlog.ts";
import { type Call, rejectCall } from "./call.ts";
import type { Takers } from "./takers.ts";

/** The calls of one request, from the time that a session takes them. */
export interface Bundle {
  readonly submission: Submission;
  readonly calls: readonly Call[];
  /** Whether the session keeps retrying the signed request after all its calls were cancelled. */
  readonly outlastsCalls: boolean;
  /** Settles or repeats the calls. */
  end(settlement: Settlement): void;
}

/** Calls that wait for a session in the order of their arrival, unless the {@link Backlog} refuses them. */
export abstract class Lane<Item extends Call = Call> {
  waiting: Set<Item> = new Set();
  protected readonly takers: Takers;
  protected readonly backlog: Backlog<Item>;
  /** Whether the lane has not been empty since the sessions last had no room for its calls. */
  protected isBacklogged = false;

  constructor(takers: Takers) {
    this.takers = takers;
    this.backlog = new Backlog<Item>({
      items: () => this.refusable(),
      replyMicros: () => takers.replyMicros,
      deadlineOf: ({ deadline }) => deadline,
      refuse: (call, error) => this.reject(call, error),
    });
  }

  /** The size of the bundle that {@link take} would give, or 0. */
  abstract nextBytes(bytesMax: number): number;

  /** Removes and returns the next bundle, if one is due and has at most `bytesMax` bytes. */
  abstract take(bytesMax: number): Bundle | undefined;

  /** Removes and rejects a waiting call. */
  reject(call: Item, reason: unknown): void {
    this.remove(call);
    rejectCall(call, reason);
  }

  /** The calls that may be refused because of overload, oldest first. */
  protected refusable(): Iterable<Item> {
    return this.waiting;
  }

  protected remove(call: Item): void {
    if (this.waiting.delete(call)) this.backlog.bytes -= call.bytes;
    if (this.waiting.size > 0 || !this.isBacklogged) return;
    this.isBacklogged = false;
    this.backlog.restart();
  }

  /** Lets the sessions take what they have room for. */
  protected offer(now: Micros): void {
    this.takers.offer(now);
    this.isBacklogged = this.waiting.size > 0;
  }
}
