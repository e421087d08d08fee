import type { Port } from "../../effects/port.ts";
import type { Micros, ReplicaId, SequenceNumber, TimerId } from "../../kernel/ids.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import { HeaderRelay } from "../../wire/composition.ts";
import { type Proposal, Pull } from "../../wire/messages.ts";
import { chosenFor, seedOf } from "../passing-on.ts";
import type { Headers } from "./headers.ts";
import type { InstanceTable } from "./instances.ts";
import type { OrderLog } from "./order-log.ts";

export interface RelaysOptions {
  readonly self: ReplicaId;
  readonly n: number;
  readonly port: Port;
  readonly timer: TimerId;
  /**
   * Time that a slot has to be decided and ordered before its header is relayed, and the interval between
   * relays.
   */
  readonly delay: Micros;
  /** Replicas that each replica passes a header on to: `r`. */
  readonly fanout: number;
  readonly headers: Headers;
  readonly instances: InstanceTable;
  readonly log: OrderLog;
  /** Whether this D-instance's protocol answers a Pull. */
  readonly answersPulls: boolean;
  /** A slot of this D-instance is decided and was not ordered for the time of a delay. */
  readonly unordered: (instance: ReplicaId) => void;
}

/** Headers that one tick passes on, the lowest slots of each D-instance first. */
const RELAYS_PER_TICK = 64;
/**
 * Maximum relays of one peer that are verified per tick. The factor allows for each header arriving twice and
 * for ticks that are not aligned between replicas.
 */
const ADMITTED_PER_TICK: number = 4 * RELAYS_PER_TICK;

/**
 * Relays the headers of D-proposals (DQBFT 3.2.4, 3.2.5 case 2; dqbft.md 7). A header goes once to a few
 * peers, so that all replicas learn of a proposal that only some received, and repeatedly to the O-primary
 * until it is ordered. The receiver pulls the batch from the relaying peer.
 *
 * Deviation: only the headers of late slots are relayed, so there are no relays without faults. Correctness
 * never depends on relays: evidence is embedded in O-proposals, and missing data is pulled (dqbft.md 7).
 */
export class Relays {
  readonly #options: RelaysOptions;
  #timing = false;
  /** For each D-instance, the highest slot known at the last tick. Later slots are not late yet. */
  readonly #rule: SequenceNumber[];
  /** By D-instance: headers up to this slot were passed on to a few. */
  readonly #flooded: SequenceNumber[];
  /** By D-instance: batches up to this slot were asked for since the last tick. */
  readonly #asked = new Map<ReplicaId, SequenceNumber>();
  /** Number of relays with new headers from each peer since the last tick. */
  readonly #admitted = new Map<ReplicaId, number>();
  /** By D-instance: its next slot to be ordered, if that was decided at the last tick; else 0. */
  readonly #waiting: SequenceNumber[];

  constructor(options: RelaysOptions) {
    this.#options = options;
    this.#rule = new Array<SequenceNumber>(options.n).fill(0);
    this.#flooded = [...this.#rule];
    this.#waiting = [...this.#rule];
  }

  /** Arms the timer after a header or a decision, to check later that the slot is decided and ordered. */
  onSlot(): void {
    this.#time();
  }

  /** A D-instance has left its view: its headers are void. */
  onLeft(instance: ReplicaId): void {
    this.#flooded[instance] = 0;
    this.#rule[instance] = 0;
  }

  /**
   * Sends the O-primary a header of the D-instance's current view. The header proves that the view exists, so
   * the O-primary can fetch its NewView.
   */
  showView(instance: ReplicaId): void {
    const { self, port, instances, headers } = this.#options;
    const { primary } = instances.order;
    const [header] = headers.above(instance, 0);
    if (header !== undefined && primary !== self) port.send(primary, new HeaderRelay(instance, header));
  }

  /** Whether a relay should be verified: its header may be new, and its sender is within the rate limit. */
  admits(from: ReplicaId, relay: HeaderRelay): boolean {
    const { n, port } = this.#options;
    if (relay.instance < n && !this.#isNews(relay)) return false;
    const count = (this.#admitted.get(from) ?? 0) + 1;
    this.#admitted.set(from, count);
    this.#time();
    if (count === ADMITTED_PER_TICK + 1) port.report(from, Misbehaviour.TooManyRelays);
    return count <= ADMITTED_PER_TICK;
  }

  #isNews({ instance, header }: HeaderRelay): boolean {
    const { known } = this.#options.instances.of(instance);
    return header.seq > Math.max(known, this.#asked.get(instance) ?? 0);
  }

  /** Handles a relayed header by pulling its batch from the sender. */
  onRelay(from: ReplicaId, relay: HeaderRelay): void {
    if (!this.#isNews(relay)) return;
    const { instances, answersPulls } = this.#options;
    const { instance, header } = relay;
    const { seq } = header;
    const agreement = instances.of(instance);
    this.#asked.set(instance, seq);
    agreement.pursue(seq);
    if (answersPulls) instances.port(instance).send(from, new Pull(seq, seq, true));
    this.#time();
  }

  expire(): void {
    this.#timing = false;
    this.#asked.clear();
    this.#admitted.clear();
    let budget = RELAYS_PER_TICK;
    let any = false;
    for (let instance = 0; instance < this.#options.n; instance += 1) {
      any = this.#lookForUnordered(instance) || any;
      const late = this.#late(instance);
      for (const header of late) {
        any = true;
        if (header.seq > (this.#rule[instance] ?? 0) || budget <= 0) continue;
        budget -= 1;
        this.#pass(instance, header);
      }
      this.#rule[instance] = this.#options.instances.of(instance).known;
    }
    if (any) this.#time();
  }

  #lookForUnordered(instance: ReplicaId): boolean {
    const { instances, log, unordered } = this.#options;
    const next = log.next(instance);
    const before = this.#waiting[instance];
    this.#waiting[instance] = instances.of(instance).hasDecided(next) ? next : 0;
    if (this.#waiting[instance] === 0) return false;
    if (before === next) unordered(instance);
    return true;
  }

  /** Headers of slots that are not both decided and ordered. */
  #late(instance: ReplicaId): readonly Proposal[] {
    const { headers, instances, log } = this.#options;
    const { decided } = instances.of(instance);
    return headers.above(instance, Math.min(decided, log.next(instance) - 1));
  }

  #pass(instance: ReplicaId, header: Proposal): void {
    const { self, n, port, fanout, instances, log } = this.#options;
    const { seq, digest } = header;
    const { primary } = instances.order;
    const chosen = chosenFor(seedOf(digest), self, n, fanout);
    if (seq >= log.next(instance) && primary !== self) {
      const ours = instances.of(instance).primary === self;
      if (ours || chosen.includes(primary)) port.send(primary, new HeaderRelay(instance, header));
    }
    if (seq <= (this.#flooded[instance] ?? 0)) return;
    this.#flooded[instance] = seq;
    for (const to of chosen) port.send(to, new HeaderRelay(instance, header));
  }

  #time(): void {
    if (this.#timing) return;
    this.#timing = true;
    this.#options.port.setTimer(this.#options.timer, this.#options.delay);
  }
}
