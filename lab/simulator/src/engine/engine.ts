import type { Micros } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { EventHeap } from "./event-heap.ts";
import { HORIZON, TimeWheel } from "./time-wheel.ts";

/**
 * The engine's private record of an occurrence. All tickets have one shape, whatever the occurrence's class,
 * because the engine reads millions of them.
 */
class Ticket {
  readonly occurrence: Occurrence;
  readonly background: boolean;
  state: "idle" | "scheduled" | "cancelled" = "idle";
  /** The time under which the ticket is queued. `due`, when the occurrence happens, is never earlier. */
  queuedAt: Micros = 0;
  due: Micros = 0;

  constructor(occurrence: Occurrence, background: boolean) {
    this.occurrence = occurrence;
    this.background = background;
  }
}

/**
 * An event in virtual time. An occurrence may be scheduled again while or after it happens, so a recurring
 * event needs only one object.
 */
export abstract class Occurrence {
  /** Only the engine uses this field. */
  readonly ticket: Ticket;

  /**
   * A `background` occurrence recurs for ever, like a heartbeat, and does not keep the world from being at
   * rest.
   */
  constructor(background = false) {
    this.ticket = new Ticket(this, background);
  }

  get background(): boolean {
    return this.ticket.background;
  }

  /** Whether the occurrence is outside the queue, queued, or queued but cancelled. */
  get state(): "idle" | "scheduled" | "cancelled" {
    return this.ticket.state;
  }

  abstract happen(): void;
}

/** An occurrence that calls a function. */
export class Call extends Occurrence {
  readonly #call: () => void;

  constructor(call: () => void) {
    super();
    this.#call = call;
  }

  happen(): void {
    this.#call();
  }
}

/**
 * A set of pending events, which are called its members. A member is a number, because an object for each
 * event would cost too much.
 */
export interface Fleet {
  /** Called when a member is due. The member may be scheduled again. */
  happen(member: number): void;
  /** Called shortly before a member is due, so that its data can be loaded into the processor's cache. */
  approach(member: number): void;
}

/**
 * How many members get {@link Fleet.approach} together. Their cache misses then overlap, and cost little more
 * than one.
 */
const ANNOUNCED = 16;

/**
 * Runs scheduled events one at a time, in the order of their virtual times, which are whole microseconds.
 * Events of one microsecond run in the order in which they were scheduled.
 */
export class Engine {
  /**
   * The wheel holds the near future, and the heap the events that were further away when they were scheduled.
   * At equal times, the heap's events therefore come first.
   */
  readonly #wheel: TimeWheel | null;
  readonly #heap = new EventHeap<number>();
  /**
   * The queues hold numbers: `2 * i` for the ticket at index i of this array, `2 * m + 1` for member m of the
   * fleet.
   */
  readonly #tickets: (Ticket | null)[] = [];
  readonly #free: number[] = [];
  #fleet: Fleet | null = null;
  /** The next queue entries of the present microsecond. `#announcedCount` of them have not happened yet. */
  readonly #announced = new Int32Array(ANNOUNCED);
  #announcedCount = 0;
  #now: Micros = 0;
  #pressing = 0;
  #happened = 0;

  /**
   * A `small` engine has no time wheel, which takes half a megabyte. Use it when there are hundreds of
   * engines.
   */
  constructor({ small }: { readonly small: boolean } = { small: false }) {
    this.#wheel = small ? null : new TimeWheel();
  }

  get now(): Micros {
    return this.#now;
  }

  /** Whether only background occurrences are scheduled. */
  get atRest(): boolean {
    return this.#pressing === 0;
  }

  /** The number of events that have happened. */
  get happened(): number {
    return this.#happened;
  }

  /**
   * Schedules an occurrence for a time that is not in the past, after all events already scheduled for that
   * time.
   */
  schedule(at: Micros, occurrence: Occurrence): void {
    const { ticket } = occurrence;
    invariant(Number.isInteger(at) && at >= this.#now, "a whole microsecond, not in the past");
    invariant(ticket.state === "idle", "an occurrence that is not scheduled yet");
    ticket.state = "scheduled";
    if (!ticket.background) this.#pressing += 1;
    ticket.due = at;
    this.#push(at, ticket);
  }

  /**
   * Moves a queued occurrence to the time `at`, and revives it if it was cancelled. Returns false and changes
   * nothing if the occurrence is not queued, or is queued for a later time. Repeated calls are cheap, because
   * the queue entry moves only when its original time comes.
   */
  postpone(at: Micros, { ticket }: Occurrence): boolean {
    if (ticket.state === "idle" || at < ticket.queuedAt) return false;
    if (ticket.state === "cancelled" && !ticket.background) this.#pressing += 1;
    ticket.state = "scheduled";
    ticket.due = at;
    return true;
  }

  /** Sets the fleet to which {@link scheduleMember} refers. An engine has at most one fleet. */
  launch(fleet: Fleet): void {
    invariant(this.#fleet === null, "one fleet");
    this.#fleet = fleet;
  }

  /**
   * Like {@link schedule}, for a member of the fleet that is not scheduled. Members are small, reused
   * numbers.
   */
  scheduleMember(at: Micros, member: number): void {
    this.#pressing += 1;
    this.#queue(at, 2 * member + 1);
  }

  /** Calls a function after a delay. */
  after(delay: Micros, call: () => void): void {
    this.schedule(this.#now + delay, new Call(call));
  }

  /** Cancels an occurrence. Does nothing if the occurrence is not scheduled. */
  cancel({ ticket }: Occurrence): void {
    if (ticket.state !== "scheduled") return;
    ticket.state = "cancelled";
    if (!ticket.background) this.#pressing -= 1;
  }

  get #near(): Micros {
    return this.#wheel === null ? Number.POSITIVE_INFINITY : this.#wheel.firstTime(this.#now);
  }

  /** Runs until the time `end`. Stops earlier if `enough` returns true after an event. */
  run(end: Micros, enough?: () => boolean): void {
    const wheel = this.#wheel;
    for (;;) {
      const far = this.#heap.firstTime;
      const near = this.#near;
      const at = Math.min(far, near);
      if (at > end) break;
      const number = wheel === null || far <= near ? this.#heap.pop() : this.#take(wheel, near);
      this.#now = at;
      const happened = (number & 1) === 1 ? this.#sail(number >>> 1) : this.#happen(at, number >>> 1);
      if (happened && enough?.()) return;
    }
    this.#now = Math.max(this.#now, end);
  }

  #push(at: Micros, ticket: Ticket): void {
    ticket.queuedAt = at;
    const place = this.#free.pop() ?? this.#tickets.length;
    this.#tickets[place] = ticket;
    this.#queue(at, 2 * place);
  }

  #queue(at: Micros, number: number): void {
    if (this.#wheel !== null && at - this.#now < HORIZON) this.#wheel.push(at, number);
    else this.#heap.push(at, number);
  }

  #take(wheel: TimeWheel, at: Micros): number {
    if (this.#announcedCount === 0) this.#announce(wheel, at);
    this.#announcedCount -= 1;
    return wheel.pop(at);
  }

  #announce(wheel: TimeWheel, at: Micros): void {
    const count = wheel.peek(at, this.#announced);
    this.#announcedCount = count;
    if (count < 2 || this.#fleet === null) return;
    for (let i = 0; i < count; i += 1) {
      const number = this.#announced[i] as number;
      if ((number & 1) === 1) this.#fleet.approach(number >>> 1);
    }
  }

  #sail(member: number): boolean {
    this.#happened += 1;
    this.#pressing -= 1;
    this.#fleet?.happen(member);
    return true;
  }

  #happen(at: Micros, place: number): boolean {
    const ticket = this.#tickets[place] as Ticket;
    this.#tickets[place] = null;
    this.#free.push(place);
    if (ticket.state === "cancelled") {
      ticket.state = "idle";
      return false;
    }
    if (ticket.due > at) {
      this.#push(ticket.due, ticket);
      return false;
    }
    ticket.state = "idle";
    this.#happened += 1;
    if (!ticket.background) this.#pressing -= 1;
    ticket.occurrence.happen();
    return true;
  }
}
