import type { Micros } from "@destiny/core/kernel/ids";
import type { Chunk, LinkScheduler } from "@destiny/core/link/link-scheduler";
import type { Traffic } from "@destiny/core/link/traffic";
import { type Engine, Occurrence } from "../engine/engine.ts";
import type { Stream } from "./streams.ts";

/** The sizes and times of the node's links. */
const CHUNK_HEADER_BYTES = 24;
const ACK_BYTES = 20;
const LINGER_MICROS: Micros = 20_000;
const HEARTBEAT_MICROS: Micros = 2_000_000;

/** Stands for a message in a queue, and delivers it. */
export type Delivery = () => void;

/**
 * One replica's end of a connection to a peer. It drives the core's scheduler as the node's links do, and
 * happens at each heartbeat.
 */
export class LinkEnd extends Occurrence {
  readonly #engine: Engine;
  readonly #scheduler: LinkScheduler<Delivery>;
  readonly #stream: Stream;
  /** Null unless the connection is open. */
  #other: LinkEnd | null = null;
  #isLingering = false;

  constructor(engine: Engine, scheduler: LinkScheduler<Delivery>, stream: Stream) {
    super(true);
    this.#engine = engine;
    this.#scheduler = scheduler;
    this.#stream = stream;
  }

  open(other: LinkEnd): void {
    this.#other = other;
    this.happen();
  }

  close(): void {
    this.#other = null;
    this.#stream.close();
    this.#engine.cancel(this);
  }

  /** `traffic` is null for an urgent message. */
  send(delivery: Delivery, bytes: number, traffic: Traffic | null): void {
    if (traffic !== null && this.#scheduler.push(delivery, bytes, traffic)) this.#sendChunks();
    else this.#write(bytes, delivery);
  }

  happen(): void {
    const probe = this.#scheduler.probe();
    if (probe !== null) this.#sendChunk(probe);
    // All heartbeats fall together, so that the world can come to rest between them.
    const { now } = this.#engine;
    this.#engine.schedule(now - (now % HEARTBEAT_MICROS) + HEARTBEAT_MICROS, this);
  }

  #sendChunks(): void {
    const scheduler = this.#scheduler;
    for (let chunk = scheduler.next(); chunk !== null; chunk = scheduler.next()) this.#sendChunk(chunk);
    if (scheduler.isHeldBack) this.#linger();
  }

  #sendChunk(chunk: Chunk<Delivery>): void {
    const other = this.#other;
    if (other !== null) this.#write(CHUNK_HEADER_BYTES + chunk.bytes, () => other.#onChunk(chunk));
  }

  #write(bytes: number, arrive: () => void): void {
    this.#acknowledge();
    this.#stream.write(bytes, arrive);
  }

  #onChunk(chunk: Chunk<Delivery>): void {
    this.#scheduler.onChunk(chunk);
    if (chunk.asksForAck) this.#acknowledge();
    else this.#linger();
    if (chunk.restBytes === 0) chunk.item?.();
  }

  #acknowledge(): void {
    const other = this.#other;
    if (other === null || this.#scheduler.chunksToAck === 0) return;
    const ack = this.#scheduler.takeAck();
    this.#stream.write(ACK_BYTES, () => {
      other.#scheduler.onAck(ack);
      other.#sendChunks();
    });
  }

  #linger(): void {
    if (this.#isLingering) return;
    this.#isLingering = true;
    this.#engine.after(LINGER_MICROS, () => {
      this.#isLingering = false;
      if (this.#other === null) return;
      this.#acknowledge();
      this.#sendChunks();
    });
  }
}
