import { expect, test } from "vitest";
import type { Micros } from "../kernel/ids.ts";
import type { LinkScheduler } from "./link-scheduler.ts";
import { ScheduledLinks } from "./scheduled-links.ts";
import { Lane, type Traffic, trafficOfLog } from "./traffic.ts";

const BULK: Traffic = { lane: Lane.Bulk, instance: 0, isSmall: false, names: [], duplicateOf: null };
const BACKGROUND: Traffic = { ...BULK, lane: Lane.Background };
const MIB = 1_048_576;

/** A replica whose links share one uplink with an unlimited buffer. Its peers acknowledge each chunk. */
class Uplink {
  now: Micros = 0;
  isBusy = false;
  returnDelay: Micros = 0;
  roundTrip: Micros;
  readonly links = new ScheduledLinks<string>({ now: () => this.now, isBusy: () => this.isBusy });
  readonly #bytesPerMicro: number;
  readonly #acks: { at: Micros; to: LinkScheduler<string> }[] = [];
  readonly #sources: { to: LinkScheduler<string>; name: string; traffic: Traffic; waiting: number }[] = [];
  #freeAt: Micros = 0;
  #peers = 0;

  constructor(mbit: number, roundTripMillis: number) {
    this.#bytesPerMicro = mbit / 8;
    this.roundTrip = roundTripMillis * 1_000;
  }

  /** Adds a peer for which messages of each name always wait. */
  addPeer(sources: Record<string, Traffic> = {}): LinkScheduler<string> {
    const to = this.links.open(this.#peers++, 64 * MIB);
    if (Object.keys(sources).length > 0 && to.probe() !== null)
      this.#acks.push({ at: Math.max(this.#freeAt, this.now) + this.roundTrip, to });
    for (const [name, traffic] of Object.entries(sources))
      this.#sources.push({ to, name, traffic, waiting: 0 });
    return to;
  }

  /** Returns each name's fraction of the uplink's rate, and the mean time for which a vote would have waited. */
  run(seconds: number): { shares: Record<string, number>; voteMillis: number } {
    const result = { shares: {}, voteMillis: 0 };
    for (let step = 0; step < seconds * 1_000; step += 1) {
      this.now += 1_000;
      this.#acknowledge();
      for (const source of this.#sources) {
        for (; source.waiting < 4; source.waiting += 1) source.to.push(source.name, 200_000, source.traffic);
        this.#send(source.to, result.shares, seconds);
      }
      result.voteMillis += Math.max(0, this.#freeAt - this.now) / 1e6 / seconds;
    }
    return result;
  }

  #acknowledge(): void {
    for (
      let ack = this.#acks[0];
      ack !== undefined && ack.at + this.returnDelay <= this.now;
      ack = this.#acks[0]
    ) {
      this.#acks.shift();
      // The peers' clocks are ahead, and run faster.
      ack.to.onAck({ chunks: 1, arrivedAt: 7e9 + 1.0005 * ack.at, heldMicros: 0, isBusy: false });
    }
  }

  #send(to: LinkScheduler<string>, shares: Record<string, number>, seconds: number): void {
    for (const { item, bytes, restBytes } of released(to)) {
      const micros = bytes / this.#bytesPerMicro;
      this.#freeAt = Math.max(this.#freeAt, this.now) + micros;
      this.#acks.push({ at: this.#freeAt + this.roundTrip, to });
      const source = this.#sources.find((each) => each.to === to && each.name === item);
      if (source === undefined) continue;
      shares[source.name] = (shares[source.name] ?? 0) + micros / 1e6 / seconds;
      if (restBytes === 0) source.waiting -= 1;
    }
  }
}

function released(scheduler: LinkScheduler<string>) {
  const chunks = [];
  for (let chunk = scheduler.next(); chunk !== null; chunk = scheduler.next()) chunks.push(chunk);
  return chunks;
}

test.for([
  { mbit: 4, millis: 1, peers: 1 },
  { mbit: 20, millis: 1, peers: 6 },
  { mbit: 20, millis: 150, peers: 6 },
  { mbit: 1_000, millis: 150, peers: 1 },
  { mbit: 1_000, millis: 1, peers: 2 },
])("endless bulk for $peers peers fills $mbit Mbit/s at $millis ms, and delays votes little", (link) => {
  const uplink = new Uplink(link.mbit, link.millis);
  for (let peer = 0; peer < link.peers; peer += 1) uplink.addPeer({ bulk: BULK });
  uplink.run(2);
  const { shares, voteMillis } = uplink.run(60);
  expect(shares["bulk"]).toBeGreaterThan(0.95);
  expect(voteMillis).toBeLessThan(120 + link.millis / 2);
});

test("a link whose round trip rises from 1 to 200 ms returns to its full rate, and reports both", () => {
  const uplink = new Uplink(80, 1);
  uplink.addPeer({ bulk: BULK });
  uplink.run(1);
  uplink.roundTrip = 200_000;
  uplink.run(10);
  expect(Math.abs(uplink.links.of(0).rate - 10e6)).toBeLessThan(1e6);
  expect(uplink.links.of(0).roundTrip / 1e6).toBeCloseTo(0.25, 1);
});

test("18 links fill an uplink of 1 Mbit/s, and votes wait less than a second from the start", () => {
  const uplink = new Uplink(1, 1);
  const peers = Array.from({ length: 18 }, () => uplink.addPeer({ bulk: BULK }));
  uplink.run(0.001);
  expect(peers.reduce((sum, peer) => sum + peer.inFlightBytes, 0)).toBeLessThan(135_000);
  uplink.returnDelay = 200_000;
  const { shares, voteMillis } = uplink.run(30);
  expect(shares["bulk"]).toBeGreaterThan(0.85);
  expect(voteMillis).toBeLessThan(600);
});

test("links that have never been full reach their rate behind another program's queue of 600 ms", () => {
  const uplink = new Uplink(20, 1);
  for (let peer = 0; peer < 3; peer += 1) uplink.addPeer({ bulk: BULK });
  uplink.roundTrip = 600_000;
  uplink.run(30);
  expect(uplink.run(20).shares["bulk"]).toBeGreaterThan(0.8);
});

test("a queue on the way back does not lower the rate", () => {
  const uplink = new Uplink(20, 1);
  uplink.addPeer({ bulk: BULK });
  uplink.run(1);
  uplink.returnDelay = 200_000;
  uplink.run(1.5);
  expect(uplink.run(2).shares["bulk"]).toBeGreaterThan(0.9);
});

test("a delay at a busy processor neither lowers the rate nor saturates the links", () => {
  const uplink = new Uplink(80, 1);
  uplink.isBusy = true;
  uplink.addPeer({ bulk: BULK });
  uplink.run(1);
  uplink.roundTrip = 150_000;
  expect(uplink.run(3).shares["bulk"]).toBeGreaterThan(0.9);
  expect(uplink.links.areSaturated).toBe(false);
});

test("links are saturated only while bulk waits on more than half of them", () => {
  const uplink = new Uplink(20, 1);
  uplink.addPeer({ bulk: BULK });
  const idle = uplink.addPeer();
  idle.push("once", 5_000, BULK);
  released(idle);
  uplink.run(2);
  expect(uplink.links.areSaturated).toBe(false);
  uplink.addPeer({ bulk: BULK });
  uplink.run(2);
  expect(uplink.links.areSaturated).toBe(true);
  uplink.now += 2e6;
  expect(uplink.links.areSaturated).toBe(false);
});

test("background traffic fills an idle uplink, and its senders share a quarter of a saturated one", () => {
  const uplink = new Uplink(20, 1);
  uplink.addPeer({ guest: BACKGROUND });
  expect(uplink.run(2).shares["guest"]).toBeGreaterThan(0.95);
  uplink.addPeer({ bulk: BULK });
  uplink.addPeer({ bulk: BULK, member: BACKGROUND });
  uplink.run(3);
  const { shares } = uplink.run(10);
  for (const name of ["guest", "member"]) expect(shares[name]).toBeCloseTo(0.125, 1);
});

test("an answer is dropped while the same one is queued or unacknowledged, and sent afterwards", () => {
  const link = new Uplink(20, 1).addPeer();
  const answer = (name: string): boolean => link.push(name, 5_000, trafficOfLog(0, 1, 7));
  answer("first");
  answer("queued");
  expect(released(link)).toMatchObject([{ item: "first" }]);
  answer("unacknowledged");
  link.onAck({ chunks: 1, arrivedAt: 0, heldMicros: 0, isBusy: false });
  answer("later");
  expect(released(link)).toMatchObject([{ item: "later" }]);
});

test("state overtakes the answers that have not begun, and bulk gets an eighth of the link meanwhile", () => {
  const link = new Uplink(20, 1).addPeer();
  link.push("begun", 100_000, BACKGROUND);
  const chunks = released(link);
  link.push("value", 100_000, BACKGROUND);
  for (const name of ["page 1", "page 2"]) link.push(name, 10e6, { ...BACKGROUND, isState: true });
  link.push("bulk", 2.8e6, BULK);
  while (link.onAck({ chunks: 1, arrivedAt: 0, heldMicros: 0, isBusy: false }))
    chunks.push(...released(link));
  const ends = chunks.filter(({ item, restBytes }) => item !== null && restBytes === 0);
  expect(ends.map(({ item }) => item)).toEqual(["begun", "page 1", "bulk", "page 2", "value"]);
});

test("a small message waits only behind its own instance and lane", () => {
  const link = new Uplink(20, 1).addPeer();
  link.push("large", MIB, BULK);
  const small = [BULK, { ...BULK, instance: 1 }, BACKGROUND].map((each) => ({ ...each, isSmall: true }));
  expect(small.map((traffic) => link.push("small", 100, traffic))).toEqual([true, false, false]);
});

test("bulk that is queued behind a full window is announced once", () => {
  const link = new Uplink(20, 1).addPeer();
  link.push("first", 32_768, BULK);
  expect(released(link).at(-1)?.waitingBytes).toBe(0);
  link.push("second", 50_000, BULK);
  expect(released(link)).toMatchObject([{ bytes: 0, waitingBytes: 50_000 }]);
});

test("for a peer that acknowledges nothing, bulk is dropped above the limit and when it is stale", () => {
  const uplink = new Uplink(20, 1);
  const link = uplink.addPeer();
  for (let i = 0; i < 70; i += 1) link.push(`${i}`, MIB, BULK);
  const chunks = released(link).length;
  expect([link.state.queuedBytes, link.droppedCount]).toEqual([64 * MIB, 6]);
  uplink.now += 10e6;
  link.push("new", MIB, BULK);
  expect(link.state).toMatchObject({ queuedBytes: 5 * MIB, queueDelay: 10e6 });
  link.onAck({ chunks, arrivedAt: 0, heldMicros: 0, isBusy: false });
  expect(link.next()?.item, "the message that is sent in part").toBe("0");
});

test.for([
  ["come at once", 1, {}],
  ["feign a distant link without a queue", 100_000, {}],
  ["claim a long hold and a busy processor", 100_000, { heldMicros: 2 ** 32 - 1, isBusy: true }],
  ["give an impossible time", 100_000, { arrivedAt: 2 ** 53 }],
] as const)("acknowledgements that %s raise neither window nor queue above the limit", ([, delay, lie]) => {
  const uplink = new Uplink(20, 1);
  const link = uplink.addPeer();
  const most = { inFlight: 0, waiting: 0 };
  for (let round = 0; round < 20; round += 1) {
    let chunks = 0;
    for (let i = 0; i < 200; i += 1) {
      link.push("bulk", MIB, BULK);
      chunks += released(link).length;
    }
    most.inFlight = Math.max(most.inFlight, link.inFlightBytes);
    most.waiting = Math.max(most.waiting, link.waitingBytes);
    uplink.now += delay;
    expect(link.onAck({ chunks, arrivedAt: uplink.now, heldMicros: 0, isBusy: false, ...lie })).toBe(true);
  }
  expect(Math.floor(most.inFlight / MIB), "the limit, and less than one more chunk").toBe(64);
  expect(Math.ceil(most.waiting / MIB)).toBe(64);
});

test("on a distant link in TCP's slow start, the second message of 1 MB leaves at once", () => {
  const uplink = new Uplink(1_000, 100);
  const link = uplink.addPeer();
  const acknowledge = (): boolean =>
    link.onAck({ chunks: 1, arrivedAt: uplink.now, heldMicros: 0, isBusy: false });
  link.probe();
  uplink.now = 100_000;
  acknowledge();
  link.push("first", 1e6, BULK);
  // TCP sends ten packets in its first round trip, and one more for each acknowledged packet.
  const inKernel = released(link);
  for (let tcpWindow = 14_480, credit = 0; inKernel.length > 0;) {
    uplink.now += 100_000;
    const sent = Math.min(tcpWindow, link.inFlightBytes - credit);
    credit = credit + sent;
    tcpWindow = tcpWindow + sent;
    for (; (inKernel[0]?.bytes ?? MIB) <= credit; acknowledge()) credit -= inKernel.shift()?.bytes ?? 0;
    inKernel.push(...released(link));
  }
  link.push("second", 1e6, BULK);
  released(link);
  expect(link.waitingBytes).toBe(0);
});
