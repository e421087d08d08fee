import { DIGEST_BYTES, type Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { PendingCommands } from "../../../service/interface/pending-commands.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Holdings } from "../../../wire/clients/accounts.ts";
import { isUserOrOrganisation, readUser, writeUser } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { Held } from "../../state/failures/failure-index.ts";
import {
  SCHEDULED_ENTRY_BYTES,
  type ScheduleDemand,
  type ScheduledCommand,
  scheduledBytesOf,
} from "../invocation/schedule-changes.ts";
import { fits, TIME_LIMITS, type Usage } from "./limits.ts";
import { isBefore, type Place, queueIdOf, ScheduleOrder } from "./schedule-order.ts";

/** First byte of the key of a scheduled command. */
const SCHEDULED = 1;

/** Selects commands by their numbers. */
type Selector = (number: number) => boolean;

/** The scheduled commands: one entry of the tree for each, and their order in memory. */
export class Schedule implements PendingCommands {
  readonly order: ScheduleOrder = new ScheduleOrder();
  readonly #entries: Entries;
  readonly #kindOf: ((command: Uint8Array) => number) | undefined;
  readonly #countMax: number;
  readonly #counts = new Holdings();
  readonly #bytes = new Holdings();

  /** Without `kindOf`, all commands are in one queue. */
  constructor(
    entries: Entries,
    countMax: number = TIME_LIMITS.scheduledMax,
    kindOf?: (command: Uint8Array) => number,
  ) {
    this.#kindOf = kindOf;
    this.#countMax = countMax;
    this.#entries = entries;
    for (const { key, value } of entries.entries()) {
      if (key[0] !== SCHEDULED) continue;
      const scheduled = decodeEntry(value);
      this.#push(placeOf(key), scheduled);
      this.#account(scheduled.caller, 1, value.length - DIGEST_BYTES);
    }
  }

  get size(): number {
    return this.order.places.size;
  }

  /** What the commands take in the state tree. */
  get storedBytes(): number {
    return this.#bytes.total + this.size * SCHEDULED_ENTRY_BYTES;
  }

  /** What the commands of a caller's account take in the state tree. */
  bytesOfAccount(caller: Digest): number {
    return this.#bytes.ofAccount(caller) + this.#counts.ofAccount(caller) * SCHEDULED_ENTRY_BYTES;
  }

  /** The time of the first command of the common order; infinite if there is none. */
  get due(): number {
    return this.order.first?.at ?? Number.POSITIVE_INFINITY;
  }

  /** Whether any other account has a scheduled command. */
  hasOtherThan(account: Digest): boolean {
    return this.#counts.ofAccount(account) < this.size;
  }

  /** The reason why the commands cannot be scheduled; null if they can. Failed commands keep their room. */
  refusal({ caller, count, bytes, replacedBytes }: ScheduleDemand, failed?: Held): string | null {
    const { scheduledBytesMax } = TIME_LIMITS;
    // A command may pass on its own room and the room of what it has cancelled, even if other clients have since reduced its caller's
    // share. Otherwise they could end a command that repeats itself, such as the check of a lease.
    const needsCount = count > (replacedBytes === undefined ? 0 : 1);
    const needsBytes = bytes > (replacedBytes ?? 0);
    const usageOf = (waiting: Holdings, kept: Holdings | undefined, added: number): Usage => ({
      own: waiting.counted(caller, added) + (kept?.counted(caller) ?? 0),
      total: waiting.total + added + (kept?.total ?? 0),
    });
    const failures = failed?.counts.ofAccount(caller) ?? 0;
    const remedy = failures === 0 ? "" : `, and ${failures} that have failed: see destiny failures`;
    const counted = usageOf(this.#counts, failed?.counts, count);
    if (needsCount && !fits(counted, this.#countMax))
      return shareRefusal(caller, `${this.#counts.ofAccount(caller)}`) + remedy;
    const sized = usageOf(this.#bytes, failed?.bytes, bytes);
    if (!needsBytes || fits(sized, scheduledBytesMax)) return null;
    return shareRefusal(caller, `${this.#bytes.ofAccount(caller)} bytes`) + remedy;
  }

  add(scheduled: ScheduledCommand, number: number): void {
    const { at, caller } = scheduled;
    const value = encodeEntry(scheduled);
    this.#entries.put(keyOf({ at, number }), value);
    this.#push({ at, number }, scheduled);
    this.#account(caller, 1, value.length - DIGEST_BYTES);
  }

  /** Removes and returns the first command. */
  take(): ScheduledCommand & Place {
    return this.remove(present(this.order.first, "a command must be scheduled").number);
  }

  /** The command with this number, unless that command has run or was cancelled. */
  find(number: number): ScheduledCommand | undefined {
    const item = this.order.places.get(number);
    return item && this.#read(item);
  }

  /** Removes and returns the command with this number, which must exist. */
  remove(number: number): ScheduledCommand & Place {
    const item = present(this.order.places.get(number), "the command must be scheduled");
    const scheduled = this.#read(item);
    const key = keyOf(item);
    this.#entries.delete(key);
    this.order.remove(number);
    this.#account(scheduled.caller, -1, -scheduledBytesOf(scheduled));
    return scheduled;
  }

  #read({ at, number }: Place): ScheduledCommand & Place {
    const stored = present(this.#entries.get(keyOf({ at, number })), "the entry of a scheduled command");
    return { ...decodeEntry(new Uint8Array(stored)), at, number };
  }

  /** The first `count` commands that run after a place, in their order. Reads only those from the tree. */
  *following(after: Place | undefined, count: number): Generator<ScheduledCommand & Place> {
    const firstOf = (places: Place[]): Place[] =>
      places.sort((a, b) => (isBefore(a, b) ? -1 : 1)).slice(0, count);
    let found: Place[] = [];
    let last: Place | undefined;
    for (const place of this.order.places.values()) {
      if ((after !== undefined && !isBefore(after, place)) || isBefore(last, place)) continue;
      if (found.push(place) < 2 * count) continue;
      found = firstOf(found);
      last = found.at(-1);
    }
    for (const place of firstOf(found)) yield this.#read(place);
  }

  *commands(includes: Selector = () => true): Iterable<Uint8Array> {
    for (const { key, value } of this.#entries.entries())
      if (key[0] === SCHEDULED && includes(placeOf(key).number)) yield decodeEntry(value).command;
  }

  rewrite(change: (command: Uint8Array) => Uint8Array, includes: Selector = () => true): void {
    const changed: (readonly [key: Uint8Array, value: Uint8Array])[] = [];
    for (const { key, value } of this.#entries.entries()) {
      if (key[0] !== SCHEDULED || !includes(placeOf(key).number)) continue;
      const { caller, user, command: before } = decodeEntry(value);
      const after = change(before);
      if (after === before) continue;
      changed.push([key.slice(), encodeEntry({ caller, user, command: after })]);
      this.#account(caller, 0, after.length - before.length);
    }
    for (const [key, value] of changed) this.#entries.put(key, value);
  }

  /**
   * Replaces each command for which `replace` returns another, and makes that one due by `at`. Returns their
   * number.
   */
  bringForward(at: number, replace: (scheduled: ScheduledCommand) => Uint8Array | null): number {
    let count = 0;
    for (const place of [...this.order.places.values()].sort((a, b) => a.number - b.number)) {
      const scheduled = this.#read(place);
      const command = replace(scheduled);
      if (command === null) continue;
      this.remove(place.number);
      this.add({ ...scheduled, at: Math.min(at, place.at), command }, place.number);
      count += 1;
    }
    return count;
  }

  #account(caller: Digest, count: number, bytes: number): void {
    this.#counts.add(caller, count);
    this.#bytes.add(caller, bytes);
  }

  #push(place: Place, { caller, command }: Omit<ScheduledCommand, "at">): void {
    this.order.add(place, this.#kindOf === undefined ? "" : queueIdOf(caller, this.#kindOf(command)));
  }
}

function shareRefusal(caller: Digest, held: string): string {
  return isUserOrOrganisation(caller)
    ? `this user or its organisation has used up its share of the scheduled commands: the organisation has ${held} that have not run`
    : `this client has used up its share of the scheduled commands, with ${held} that have not run`;
}

function keyOf({ at, number }: Place): Uint8Array {
  return new Writer(13).u8(SCHEDULED).u48(at).u48(number).finish();
}

function placeOf(key: Uint8Array): Place {
  const input = new Reader(key.subarray(1));
  return { at: input.u48(), number: input.u48() };
}

function encodeEntry({ caller, user, command }: Omit<ScheduledCommand, "at">): Uint8Array {
  const out = new Writer(DIGEST_BYTES + command.length).digest(caller);
  if (isUserOrOrganisation(caller)) writeUser(out, present(user, "the user of a user's id"));
  return out.raw(command).finish();
}

function decodeEntry(value: Uint8Array): Omit<ScheduledCommand, "at"> {
  const input = new Reader(value);
  const caller = input.digest();
  return {
    caller,
    ...(isUserOrOrganisation(caller) && { user: readUser(input) }),
    command: input.raw(input.remaining),
  };
}
