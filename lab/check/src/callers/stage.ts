import type { Client } from "@destiny/client/calls/client";
import { SharedPages } from "@destiny/client/events/shared-pages";
import type { CertifiedUser } from "@destiny/client/users/certified-user";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { pause } from "@destiny/system/time/waits";
import type { EpochCluster } from "../epochs/cluster.ts";
import { startClient, verifierOf } from "../links/simulated-client.ts";
import { VirtualTiming } from "../links/virtual-timing.ts";
import { Told } from "../oracles/told.ts";
import { oneOf, shuffled } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import { CallerLinks, type HelloJudge } from "./caller-links.ts";

/** Keeps the callers' random stream and keys apart from all others. */
const STREAM = 7_000;
const PAUSE_MILLIS_MAX = 600;
const CUT_MILLIS_MAX = 3_000;
/** The chance that all correct machines restart at the answer to a write. */
const POWER_FAILURE = 0.25;

/** A client's key in a run. */
export interface StagedKey {
  readonly id: Digest;
  connect(user?: CertifiedUser): Client;
}

/** What a workload gets from a run. */
export class Stage {
  readonly timing: VirtualTiming;
  readonly random: Random;
  readonly tally: Tally;
  readonly told: Told;
  /** For each caller, the function that makes it read a key. */
  readonly witnesses: ((key: string) => Promise<unknown>)[] = [];
  /** False once the faults and the changes of the plan are over. */
  isTroubled = true;
  readonly cluster: EpochCluster;
  readonly #clients = new Map<Client, CallerLinks>();
  /** A process refers to these caches weakly, and a run must not depend on the garbage collector. */
  readonly #caches: SharedPages[] = [];
  #keys = 0;

  constructor(cluster: EpochCluster) {
    this.cluster = cluster;
    this.timing = new VirtualTiming(cluster.engine);
    this.random = new Random(cluster.plan.seed).fork(STREAM);
    this.tally = cluster.tally;
    this.told = new Told(cluster.trace, cluster.tally);
  }

  /** Starts the library's client in a process of its own, which may be cut off from some replicas for a while. */
  connect(userOf?: (key: Digest) => CertifiedUser): Client {
    const { id, connect } = this.addKey();
    return connect(userOf?.(id));
  }

  /** Makes a key with its links. To be called in the first epoch; the key can connect at any time. */
  addKey(judge?: HelloJudge): StagedKey {
    const { newest, epochs, plan } = this.cluster;
    const random = new Random(this.random.next());
    const id = newest.world.trust.clientKey(STREAM + this.#keys++);
    const pool = new CallerLinks(this.cluster, this.timing, { key: id, judge }, random);
    const began = this.cluster.engine.now;
    const connect: StagedKey["connect"] = (user) => {
      const first = oneOf([...newest.replicas, ...newest.faulty], random);
      const client = startClient(newest, {
        id,
        random,
        pool,
        first,
        user,
        timing: this.timing.ofNewProcess(),
        proofs: (epoch) => verifierOf(present(epochs[epoch], "an epoch that has begun")),
      });
      const keepCache = (): void => void this.#caches.push(SharedPages.ofCluster(client));
      keepCache();
      pool.epochs?.listen({ leave() {}, enter: keepCache });
      this.#clients.set(client, pool);
      if (plan.isDirected !== true && this.cluster.engine.now === began && random.chance(0.5))
        this.#cutLater(pool, random);
      return client;
    };
    return { id, connect };
  }

  /** The links of a client in the epoch that it is in. */
  linksOf(client: Client): CallerLinks["current"] {
    return present(this.#clients.get(client), "a client of this stage").current;
  }

  /** Changes a client's reads in all epochs. */
  intercept(client: Client, interception: CallerLinks["intercept"]): void {
    present(this.#clients.get(client), "a client of this stage").intercept = interception;
  }

  /** Has one caller read a key beside its write, and again at the write's answer, when a stale read is most likely. */
  async witnessed(key: string, write: Promise<void>): Promise<void> {
    const read = oneOf(this.witnesses, this.random);
    const readAfter = (): Promise<unknown> =>
      this.#failsPower() ? Promise.all(this.witnesses.map((each) => each(key))) : read(key);
    await Promise.all([this.random.chance(0.5) && read(key), write.then(readAfter)]);
  }

  /** Repeats a step with pauses, until it has begun after the trouble and has resolved with true. */
  async repeat(step: () => Promise<boolean>): Promise<void> {
    for (let isDone = false; !isDone;) {
      await pause(this.timing, this.random.below(PAUSE_MILLIS_MAX));
      const { isTroubled } = this;
      isDone = (await step()) && !isTroubled;
    }
  }

  /** Ends the run with this error. A `Violation` names its oracle, and any other error counts as a crash. */
  readonly fail = (error: unknown): void => {
    if (this.#clients.size === 0) return;
    this.timing.after(0, () => {
      throw error;
    });
  };

  /** Closes all clients. Later errors of callers do not count. */
  close(): void {
    for (const client of this.#clients.keys()) void client.close();
    this.#clients.clear();
  }

  /** Sometimes restarts the correct machines, which then have executed less than their callers were told. */
  #failsPower(): boolean {
    const { engine, plan, newest } = this.cluster;
    const isLate = engine.now > 0.7 * plan.troubleMicros && engine.now < plan.troubleMicros;
    if (plan.forgesVouches !== true || !isLate || !this.random.chance(POWER_FAILURE)) return false;
    this.tally.fault("power failure after a write");
    this.timing.after(0, () => {
      for (const machine of this.cluster.machines)
        if (!newest.faulty.has(machine.number) && machine.crash(0)) machine.start();
    });
    return true;
  }

  #cutLater(links: CallerLinks, random: Random): void {
    const { n, troubleMicros } = this.cluster.plan;
    this.timing.after(random.below(troubleMicros) / 1_000, () => {
      const { cut } = links.current;
      for (const replica of shuffled(n, random).slice(1 + random.below(n - 1))) cut.add(replica);
      this.tally.fault("caller cut off");
      this.timing.after(random.below(CUT_MILLIS_MAX), () => cut.clear());
    });
  }
}
