import { addCount } from "../kernel/counts.ts";
import { STALE_MICROS } from "../kernel/flow.ts";
import type { InstanceId, Micros } from "../kernel/ids.ts";
import type { Traffic } from "./traffic.ts";

/** Stale messages are dropped down to these bytes. On a slow link, even a few large values take long. */
const KEPT_BYTES = 4_194_304;

/** A message in a lane. */
export interface QueuedMessage<Item> {
  readonly item: Item;
  readonly bytes: number;
  readonly traffic: Traffic;
  readonly queuedAt: Micros;
}

/** The messages of one lane that are not wholly sent, in the order of sending. */
export class LaneQueue<Item> {
  readonly messages: QueuedMessage<Item>[] = [];
  /** The number of messages of each instance. */
  readonly instances: Map<InstanceId, number> = new Map();
  /** The bytes of the first message that are sent. */
  offset = 0;
  /** The bytes that are not sent. */
  bytes = 0;

  push(message: QueuedMessage<Item>): void {
    if (message.traffic.isState === true) {
      let index = this.offset === 0 ? 0 : 1;
      while (this.messages[index]?.traffic.isState === true) index += 1;
      this.messages.splice(index, 0, message);
    } else this.messages.push(message);
    this.bytes += message.bytes;
    addCount(this.instances, message.traffic.instance, 1);
  }

  /** Marks further bytes of the first message as sent. */
  advance(bytes: number): void {
    this.bytes -= bytes;
    this.offset += bytes;
    const first = this.messages[0];
    if (first === undefined || this.offset < first.bytes) return;
    this.messages.shift();
    this.offset = 0;
    addCount(this.instances, first.traffic.instance, -1);
  }

  /** Removes and returns the first message of which nothing is sent, if it is stale. */
  takeStale(now: Micros): QueuedMessage<Item> | null {
    const index = this.offset === 0 ? 0 : 1;
    const oldest = this.messages[index];
    if (oldest === undefined || this.bytes <= KEPT_BYTES) return null;
    if (now - oldest.queuedAt < STALE_MICROS) return null;
    this.messages.splice(index, 1);
    this.bytes -= oldest.bytes;
    addCount(this.instances, oldest.traffic.instance, -1);
    return oldest;
  }
}
