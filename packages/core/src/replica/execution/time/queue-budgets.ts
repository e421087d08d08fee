import type { Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";
import {
  type QueuedPlace,
  type QueueId,
  readQueueId,
  type ScheduleOrder,
  writeQueueId,
} from "./schedule-order.ts";
import { QUEUE_LIMITS } from "./work-limits.ts";

/**
 * The replicated count of the work for which each queue of scheduled commands has made other accounts wait
 * (docs/design.md#scheduled-work). A budget is renewed by the times for which the commands were scheduled, so an
 * outage uses up no budget.
 */
export class QueueBudgets {
  readonly #order: ScheduleOrder;
  readonly #spent = new Map<QueueId, { readonly units: number; readonly at: number }>();
  /**
   * The time of the call that has found the schedule empty. If that call had none, the next agreed time, and 0
   * until then: the time before may be very old, and the call could spread its commands over the past. Earlier
   * times renew nothing.
   */
  #renewsFrom = 0;

  constructor(order: ScheduleOrder) {
    this.#order = order;
  }

  /** Whether the queue has no budget left for this command. */
  isUsedUp({ queue, at }: QueuedPlace): boolean {
    return this.#spentAt(queue, at) >= QUEUE_LIMITS.budget;
  }

  /** Counts the work of a command that has run. */
  spend({ queue, at }: QueuedPlace, work: number): void {
    const { commandMin, cheapUnits, cheapDivisor, spentMax } = QUEUE_LIMITS;
    const cheap = Math.min(Math.max(work, commandMin), cheapUnits);
    const counted = Math.ceil(cheap / cheapDivisor + Math.max(0, work - cheapUnits));
    this.#spent.set(queue, {
      units: Math.min(this.#spentAt(queue, at) + counted, spentMax),
      at: Math.max(at, this.#renewsFrom, this.#spent.get(queue)?.at ?? 0),
    });
  }

  /** Called when a call adds a command to an empty schedule. */
  onFirstCommand(): void {
    this.#renewsFrom = 0;
  }

  /** Whether the time from which budgets are renewed is still unknown. */
  get awaitsTime(): boolean {
    return this.#renewsFrom === 0 && this.#order.first !== undefined;
  }

  /** Called with each new agreed time. Forgets the queues whose budgets are whole again. */
  onTime(now: number): void {
    // A restore can set the time back.
    if (this.#renewsFrom === 0 || this.#renewsFrom > now) this.#renewsFrom = now;
    const earliest = Math.min(now, this.#order.first?.at ?? now);
    for (const [queue, { at }] of this.#spent) {
      const isWhole = this.#spentAt(queue, earliest) === 0 && !this.#order.behind.has(queue);
      if (isWhole || at > now) this.#spent.delete(queue);
    }
  }

  /** Writes the budgets, and which queues are behind. */
  write(out: Writer): void {
    out.u48(this.#renewsFrom).u32(this.#spent.size);
    for (const [queue, { units, at }] of this.#spent) writeQueueId(out, queue).u32(units).u48(at);
    out.u32(this.#order.behind.size);
    for (const queue of this.#order.behind) writeQueueId(out, queue);
  }

  read(input: Reader): void {
    this.#renewsFrom = input.u48();
    for (let left = input.u32(); left > 0; left -= 1)
      this.#spent.set(readQueueId(input), { units: input.u32(), at: input.u48() });
    for (let left = input.u32(); left > 0; left -= 1) this.#order.setBehind(readQueueId(input));
  }

  #spentAt(queue: QueueId, time: number): number {
    const spent = this.#spent.get(queue);
    if (spent === undefined) return 0;
    return Math.max(0, spent.units - QUEUE_LIMITS.renewedPerMilli * Math.max(0, time - spent.at));
  }
}
