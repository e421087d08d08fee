import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { Engine, Occurrence } from "../engine/engine.ts";
import type { Instant } from "../machine/machine.ts";
import { Inboxes, SLICE } from "./inboxes.ts";
import type { Address } from "./latency.ts";
import { type Links, NEVER } from "./links.ts";
import type { ChargeVotes, Deliver, Shipment, VoteCounter, Way } from "./shipment.ts";

/** Up to this size all replicas fit into the processor's cache together. */
const SMALL = 16;
/** Replicas are far from each other if a message takes at least this long. */
const FAR: Micros = 6 * SLICE;

/** A kind of message is one byte. */
const KINDS = 256;

/** A message on its way to one replica, or to all. */
interface Sent {
  readonly shipment: Shipment;
  /** Copied from the shipment: for most votes nothing else is read. */
  readonly ballot: VoteCounter | null;
  readonly kind: number;
  readonly from: Address;
  readonly toAll: boolean;
  /** The sender's life, and when the last bit of the last copy leaves its interface. */
  readonly life: number;
  readonly departure: Instant;
}

/** Whether {@link TimeSlices} are faster and change little: the cluster is large, and most of its replicas are far from each other. */
export function suitsTimeSlices(links: Links): boolean {
  const { n } = links;
  let far = 0;
  for (let from = 0; from < n; from += 1) {
    for (let to = 0; to < n; to += 1) if (links.distance(from, to) >= FAR) far += 1;
  }
  return n > SMALL && far > 0.6 * n * n;
}

/**
 * Carries messages over {@link Links}, and runs one replica after the other for a {@link SLICE} of virtual time, each on an engine of its own.
 * A replica's memory then stays in the processor's cache from one of its events to the next.
 *
 * What a replica sends arrives in the next slice at the earliest. So a message that takes less than a slice is up to a slice late; all others
 * are exact. Clients run on the world's engine, a slice ahead.
 */
export class TimeSlices extends Occurrence {
  /** By replica. */
  readonly engines: readonly Engine[];
  readonly #world: Engine;
  readonly #links: Links;
  readonly #deliver: Deliver;
  readonly #chargeVotes: ChargeVotes;
  /** Votes that are counted and not charged yet: one of each kind, and by kind how many. */
  readonly #votes: Shipment[] = [];
  readonly #voteCounts = new Int32Array(KINDS);
  readonly #inboxes: Inboxes<Sent>;
  readonly #arrivals: Float64Array;
  /** Region by region: replicas of one region get the same messages in a slice. */
  readonly #order: readonly ReplicaId[];

  constructor(world: Engine, links: Links, deliver: Deliver, chargeVotes: ChargeVotes) {
    super();
    this.engines = Array.from({ length: links.n }, () => new Engine({ small: true }));
    this.#world = world;
    this.#links = links;
    this.#deliver = deliver;
    this.#chargeVotes = chargeVotes;
    this.#inboxes = new Inboxes(links.n);
    this.#arrivals = new Float64Array(links.n);
    this.#order = [...this.engines.keys()].sort((a, b) => links.regionOf(a) - links.regionOf(b));
    world.schedule(SLICE - 1, this);
  }

  /** To one, when it is ready to leave. */
  send(shipment: Shipment, { from, to }: Way, at: Instant): void {
    const arrival = this.#links.unicast(from, to, shipment.bytes, at);
    if (arrival === NEVER) return;
    const sent = this.#sent(shipment, from, false);
    if (to < this.#links.n) this.#inboxes.add(to, arrival, sent);
    else this.#toClient(to, arrival, sent);
  }

  /** To all other replicas. */
  broadcast(shipment: Shipment, from: ReplicaId, at: Instant): void {
    const arrivals = this.#arrivals;
    this.#links.broadcast(from, shipment.bytes, at, arrivals);
    const sent = this.#sent(shipment, from, true);
    for (const to of this.#order) {
      const arrival = arrivals[to] as number;
      if (to !== from && arrival !== NEVER) this.#inboxes.add(to, arrival, sent);
    }
  }

  /** The world is at the last microsecond of a slice: the replicas catch up. */
  happen(): void {
    const { now } = this.#world;
    this.#inboxes.close();
    for (const replica of this.#order) {
      const engine = this.engines[replica] as Engine;
      const count = this.#inboxes.read(replica);
      for (let place = 0; place < count; ) {
        engine.run(this.#inboxes.timeAt(place));
        const next = this.#countVotes(replica, place, count);
        if (next === place) this.#arrive(replica, place);
        place = Math.max(next, place + 1);
      }
      engine.run(now);
    }
    this.#world.schedule(now + SLICE, this);
  }

  /** Counts votes from a place on, until anything else happens at the replica, and charges for them together. The place after them. */
  #countVotes(to: ReplicaId, first: number, end: number): number {
    const inboxes = this.#inboxes;
    if (inboxes.itemAt(first).ballot === null) return first;
    const counts = this.#voteCounts;
    const until = (this.engines[to] as Engine).next;
    let place = first;
    for (; place < end && inboxes.timeAt(place) < until; place += 1) {
      const sent = inboxes.itemAt(place);
      if (sent.ballot === null || this.#isTakenBack(sent, to) || !sent.ballot.count(to)) break;
      if (counts[sent.kind] === 0) this.#votes.push(sent.shipment);
      counts[sent.kind] = (counts[sent.kind] as number) + 1;
    }
    for (let vote = this.#votes.pop(); vote !== undefined; vote = this.#votes.pop()) {
      const count = counts[vote.kind] as number;
      counts[vote.kind] = 0;
      this.#links.ingress(to, vote.bytes, inboxes.timeAt(place - 1), count);
      this.#chargeVotes(vote, count, to);
    }
    return place;
  }

  /** A replica may run beyond the slice for a message that queues at its interface, since nothing overtakes that message. */
  #arrive(to: ReplicaId, place: number): void {
    const sent = this.#inboxes.itemAt(place);
    if (this.#isTakenBack(sent, to)) return;
    const at = this.#inboxes.timeAt(place);
    const through = Math.floor(this.#links.ingress(to, sent.shipment.bytes, at));
    if (through > at) (this.engines[to] as Engine).run(through);
    this.#deliver(sent.shipment, sent.from, to);
  }

  #toClient(to: Address, arrival: Micros, sent: Sent): void {
    this.#world.after(Math.max(0, arrival - this.#world.now), () => {
      if (!this.#isTakenBack(sent, to)) this.#deliver(sent.shipment, sent.from, to);
    });
  }

  #sent(shipment: Shipment, from: Address, toAll: boolean): Sent {
    const { ballot, kind } = shipment;
    return {
      shipment,
      ballot,
      kind,
      from,
      toAll,
      life: this.#links.lifeOf(from),
      departure: this.#links.departure(from),
    };
  }

  #isTakenBack(sent: Sent, to: Address): boolean {
    const links = this.#links;
    if (sent.life === links.lifeOf(sent.from)) return false;
    const { shipment, from, toAll, life, departure } = sent;
    const left = toAll ? links.departureOfCopy({ from, to }, shipment.bytes, departure) : departure;
    return links.isTakenBack(from, life, left);
  }
}
