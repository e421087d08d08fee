import { expect, test } from "vitest";
import type { FaultModel } from "../../kernel/fault-model.ts";
import { UNMEASURED_LINKS } from "../../kernel/peer-links.ts";
import { ClientBalancer } from "./client-balancer.ts";

/**
 * The balancers of a cluster whose clients always have a request waiting, and follow advice after the period.
 */
class Stage {
  readonly links = {
    areSaturated: true,
    of: (peer: number) => ({ ...UNMEASURED_LINKS.of(peer), isUp: peer !== this.down, incomingBytes: 1 }),
  };
  readonly transit = { isBacklogged: false, batchSeconds: 1, recentSenders: [] as number[] };
  readonly away: number[] = [];
  readonly unheard = new Set<number>();
  readonly pinned = new Set<string>();
  readonly light = new Set<string>();
  readonly parked = new Set<string>();
  readonly advice = new Map<string, number>();
  readonly balancers: ClientBalancer[];
  down = -1;
  stalled = -1;
  moves = 0;
  readonly #places: Map<string, number>;
  readonly #progress;

  constructor(counts: readonly number[]) {
    const n = counts.length;
    const places = counts.flatMap((count, replica) => Array<number>(count).fill(replica));
    this.#places = new Map(places.map((replica, index) => [`c${index}`, replica]));
    const clients = [...this.#places.keys()];
    this.#progress = counts.map((_, peer) => ({
      peer,
      executed: 0,
      stable: 0,
      routing: { away: this.away },
    }));
    this.balancers = this.#progress.map(
      (orderer, self) =>
        new ClientBalancer(
          { self, faults: { n, oneCorrect: 2 } as FaultModel, hash: () => "", transit: this.transit },
          {
            orderer,
            links: this.links,
            silence: this,
            status: { peers: this.#progress.filter(({ peer }) => peer !== self) },
            notices: {
              send: (client, members) => void this.advice.set(client, members?.moveTo ?? -1),
            },
            handler: {
              coordinatorOf: (client) => this.#places.get(client) ?? 0,
              admissionControl: { isContended: false, asks: () => [] },
              queue: {
                held: () => this.#requestsAt(self),
                yield: (ours) => clients.map((client) => ours(client) || this.parked.add(client)),
                adoptParked: (ours) => void clients.filter(ours).map((client) => this.parked.delete(client)),
              },
            },
          },
        ),
    );
  }

  /** Returns the number of clients at each replica afterwards. */
  run(periods: number, executes = true): number[] {
    for (let i = 0; i < periods; i += 1) {
      if (executes) this.#execute();
      this.advice.clear();
      for (const balancer of this.balancers) balancer.renew();
      for (const [client, to] of this.advice) this.#follow(client, to);
    }
    return this.balancers.map((_, replica) => this.#requestsAt(replica).length);
  }

  #execute(): void {
    for (const progress of this.#progress) {
      if (progress.peer !== this.stalled) progress.executed += 10;
      for (const balancer of this.balancers) balancer.count(progress.peer, this.#requestsAt(progress.peer));
    }
  }

  #follow(client: string, to: number): void {
    if (this.pinned.has(client) || this.#places.get(client) === to) return;
    this.moves += 1;
    this.#places.set(client, to);
    for (const balancer of this.balancers) balancer.onAssigned(client);
  }

  #requestsAt(replica: number) {
    const clients = [...this.#places].filter(([, at]) => at === replica);
    return clients.map(([client]) => ({ client, bytes: { length: this.light.has(client) ? 100 : 32_768 } }));
  }
}

test.each([
  [7, 2],
  [19, 1],
])("%i coordinators get %i clients each in one period, before anything has executed", (n, each) => {
  const stage = new Stage([n * each, ...Array<number>(n - 1).fill(0)]);
  expect(stage.run(1, false)).toEqual(Array(n).fill(each));
  stage.run(20);
  expect(stage.moves).toBe((n - 1) * each);
});

test("several full coordinators fill each gap once, and a difference of one client remains", () => {
  const stage = new Stage([3, 3, 3, 3, 1, 1]);
  expect(stage.run(20)).toEqual([2, 2, 3, 3, 2, 2]);
  expect(stage.moves).toBe(2);
});

test("no client gets advice while the links are not saturated", () => {
  const stage = new Stage([9, 0, 0]);
  stage.links.areSaturated = false;
  expect([stage.run(5), stage.advice.size]).toEqual([[9, 0, 0], 0]);
});

test("replicas that are down, away or unheard get no clients", () => {
  const stage = new Stage([6, 0, 0, 0, 0]);
  stage.down = 1;
  stage.away.push(2);
  stage.unheard.add(3);
  expect(stage.run(1)).toEqual([3, 0, 0, 0, 3]);
});

test("a replica that cannot keep up sends all its clients away, and gets none back", () => {
  const stage = new Stage([2, 2, 2]);
  stage.stalled = 0;
  stage.links.areSaturated = false;
  expect(stage.run(3)).toEqual([0, 3, 3]);
  stage.links.areSaturated = true;
  stage.run(20);
  expect(stage.moves).toBe(2);
});

test("when clients ignore advice, others move in their place", () => {
  const stage = new Stage([3, 0, 0]);
  stage.pinned.add("c2");
  expect(stage.run(4)).toEqual([1, 1, 1]);
});

test("clients that send few bytes stay together", () => {
  const stage = new Stage([6, 0, 0]);
  for (const client of ["c3", "c4", "c5"]) stage.light.add(client);
  expect(stage.run(10)).toEqual([4, 1, 1]);
});

test("the requests of a client that takes advice are parked, until its assignment is overdue", () => {
  const stage = new Stage([2, 0, 0]);
  stage.pinned.add("c1");
  stage.run(1);
  for (const client of ["c0", "c1"]) stage.balancers[0]?.onLeaving({ client, coordinator: 1 });
  expect([stage.run(14), [...stage.parked]]).toEqual([[2, 0, 0], ["c1"]]);
  stage.run(1);
  expect(stage.parked.size).toBe(0);
});

test("a backlog spreads the clients although busy processors hide the saturation of the links", () => {
  const stage = new Stage([3, 0, 0]);
  stage.links.areSaturated = false;
  stage.transit.isBacklogged = true;
  expect(stage.run(1, false)).toEqual([1, 1, 1]);
});

test("before anything has executed, two coordinators send their clients to different replicas that send nothing", () => {
  const stage = new Stage([3, 3, 0, 0, 0, 0, 0]);
  stage.transit.recentSenders = [0, 1];
  expect(stage.run(1, false)).toEqual([1, 1, 1, 1, 1, 1, 0]);
});

test("where a batch takes 5 s, a replica keeps its clients until it is two batches behind", () => {
  const stage = new Stage([2, 2, 2]);
  stage.transit.batchSeconds = 5;
  stage.stalled = 0;
  expect(stage.run(10)).toEqual([2, 2, 2]);
  expect(stage.run(1)).toEqual([0, 3, 3]);
});

test("many sessions with few bytes each get no advice, because admission control spreads them", () => {
  const stage = new Stage([40, 0, 0, 0]);
  for (let client = 0; client < 40; client += 1) stage.light.add(`c${client}`);
  expect(stage.run(3)).toEqual([40, 0, 0, 0]);
  stage.light.clear();
  expect(stage.run(10)).toEqual([10, 10, 10, 10]);
});
