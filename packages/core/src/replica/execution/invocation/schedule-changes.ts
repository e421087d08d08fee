import type { Digest } from "../../../kernel/ids.ts";
import { type User, writeUser } from "../../../wire/clients/user-id.ts";
import { Writer } from "../../../wire/writer.ts";
import { INVOCATION_LIMITS } from "./limits.ts";

/** The size of a scheduled command's entry in the tree, apart from the command. */
export const SCHEDULED_ENTRY_BYTES = 52;

/** A command that runs when the agreed time has reached `at`. */
export interface ScheduledCommand {
  readonly at: number;
  readonly caller: Digest;
  /** Present if the caller is a user's id. */
  readonly user?: User | undefined;
  readonly command: Uint8Array;
}

/** The size by which a scheduled command counts. */
export function scheduledBytesOf({ user, command }: Omit<ScheduledCommand, "at">): number {
  return command.length + (user === undefined ? 0 : writeUser(new Writer(128), user).finish().length);
}

/**
 * The room that one command needs: `count` commands of `bytes` bytes in total, less its caller's commands
 * that it has cancelled.
 */
export interface ScheduleDemand {
  readonly caller: Digest;
  readonly count: number;
  readonly bytes: number;
  /** The size of the running command, if that command was scheduled and has just left the schedule. */
  readonly replacedBytes?: number | undefined;
}

/** The schedule, to which a command's changes are applied. */
export interface ScheduleSink {
  /** The time on which the replicas have agreed last. */
  readonly latestTime?: number;
  /** Whether every call needs a time, which shows that no waiting command must run first. */
  readonly hasDeadline?: boolean;
  /** The number of the command that was added last. No number is used twice. */
  readonly lastNumber: number;
  /** The reason why the commands cannot be scheduled; null if they can. */
  refusal(demand: ScheduleDemand): string | null;
  /** Adds a command under the number after `lastNumber`. */
  add(scheduled: ScheduledCommand): void;
  /** The command with this number, unless that command has run or was cancelled. */
  find(number: number): ScheduledCommand | undefined;
  /** Removes a command that `find` finds. */
  remove(number: number): void;
  /** Whether rounds can run the steps of the store's deletions. */
  readonly runsSteps?: boolean;
  /** Has the next round run a step, as work of this identity. */
  requestStep?(identity: Digest): void;
}

/**
 * What one running command has scheduled and cancelled. The schedule does not change before {@link commit}.
 */
export class ScheduleChanges {
  wantsStep = false;
  readonly #schedule: ScheduleSink;
  readonly #added: ScheduledCommand[] = [];
  readonly #cancelled = new Set<number>();
  readonly #user: User | undefined;
  #demand: ScheduleDemand;

  constructor(schedule: ScheduleSink, caller: Digest, replacedBytes: number | undefined, user?: User) {
    this.#user = user;
    this.#schedule = schedule;
    this.#demand = { caller, count: 0, bytes: 0, replacedBytes };
  }

  /** By how much the schedule grows. A scheduled command may pass on its own room. */
  get addedBytes(): number {
    const { count, bytes, replacedBytes } = this.#demand;
    const freed = replacedBytes === undefined ? 0 : SCHEDULED_ENTRY_BYTES + replacedBytes;
    return Math.max(0, count * SCHEDULED_ENTRY_BYTES + bytes - freed);
  }

  /** Returns the number that the command will have in the schedule. Throws if a limit is exceeded. */
  add(at: number, command: Uint8Array): number {
    const { schedulesMax } = INVOCATION_LIMITS;
    if (this.#added.length >= schedulesMax)
      throw new Error(`a command can schedule at most ${schedulesMax} commands`);
    const scheduled = { at, caller: this.#demand.caller, ...(this.#user && { user: this.#user }), command };
    const demand = this.#demandWith(1, scheduledBytesOf(scheduled));
    const refusal = this.#schedule.refusal(demand);
    if (refusal !== null) throw new Error(refusal);

    this.#demand = demand;
    this.#added.push(scheduled);
    return this.#schedule.lastNumber + this.#added.length;
  }

  /** Returns whether a command with this number was waiting, or null as `Invocation.cancel` does. */
  cancel(number: number, isOwnOnly: boolean): boolean | null {
    if (this.#cancelled.has(number)) return false;
    const { lastNumber } = this.#schedule;
    const found = number > lastNumber ? this.#added[number - lastNumber - 1] : this.#schedule.find(number);
    if (found === undefined) return false;
    const isOwn = found.caller === this.#demand.caller;
    if (isOwnOnly && !isOwn) return null;

    this.#cancelled.add(number);
    if (isOwn) this.#demand = this.#demandWith(-1, -scheduledBytesOf(found));
    return true;
  }

  commit(): void {
    // A command that was cancelled at once is added too, so that no later command gets its number.
    for (const each of this.#added) this.#schedule.add(each);
    for (const number of this.#cancelled) this.#schedule.remove(number);
    if (this.wantsStep) this.#schedule.requestStep?.(this.#demand.caller);
  }

  #demandWith(count: number, bytes: number): ScheduleDemand {
    return { ...this.#demand, count: this.#demand.count + count, bytes: this.#demand.bytes + bytes };
  }
}
