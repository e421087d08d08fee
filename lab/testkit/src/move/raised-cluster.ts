import { deepStrictEqual, ok } from "node:assert";
import type { Protocol } from "@destiny/core/catalogue";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Random } from "@destiny/core/kernel/random";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Parameters } from "@destiny/core/parameters";
import type { ReplicaStatus } from "@destiny/core/replica/replica";
import type { Service } from "@destiny/core/service/interface/service";
import type { World } from "@destiny/simulator/cluster/world";
import { SimulatedNodes } from "@destiny/simulator/disk/nodes";
import type { SimulatedClient, Submission } from "../simulated-client.ts";
import { Simulation } from "../simulation.ts";
import { textsOf } from "../time/diary.ts";
import { RaisedStage } from "./raised-stage.ts";
import type { Subject } from "./subjects.ts";

export const SECOND = 1_000_000;
const SHORT_PERIODS = { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 };

/** A simulated cluster at the beginning of the epoch that has raised its level. Its one client writes and reads. */
export class RaisedCluster {
  readonly simulation: Simulation<Service>;
  readonly world: World;
  readonly all: readonly ReplicaId[];
  readonly #subject: Subject;
  /** Executes the same commands, and stays at the oldest level. */
  readonly #model: RaisedStage;
  readonly #client: SimulatedClient;
  readonly #unjudged: [Submission, expected: string[]][] = [];
  #hasClock = true;

  constructor(
    protocol: Protocol,
    subject: Subject,
    seed: number,
    parameters: Partial<Parameters> = SHORT_PERIODS,
  ) {
    this.#subject = subject;
    this.#model = new RaisedStage(subject);
    const epoch = {
      number: 1,
      slotsBefore: this.#model.stage.seq,
      administrators: { keys: [], threshold: 1 },
    };
    this.simulation = new Simulation({
      protocol,
      n: protocol.faults(4).kind === "hybrid" ? 3 : 4,
      seed,
      parameters: { ...parameters, featureLevel: NEWEST_FEATURE_LEVEL },
      epoch: () => epoch,
      service() {
        const service = subject.create();
        service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
        return service;
      },
      hasClock: () => this.#hasClock,
      retryMicros: SECOND,
    });
    this.world = this.simulation.world;
    this.all = this.simulation.replicas;
    for (const self of this.all) this.simulation.crash(self);
    this.#giveFinalState();
    for (const self of this.all) this.simulation.restart(self);
    this.#client = this.simulation.addClient(1);
  }

  status(self: ReplicaId): ReplicaStatus {
    return this.simulation.replica(self).status();
  }

  runUntil(what: string, holds: () => boolean): void {
    const { engine } = this.world;
    if (!holds()) engine.run(engine.now + 300 * SECOND, holds);
    ok(holds(), `the time has run out before ${what}`);
  }

  /** Restarts the replicas that run. Those that start later get a clock in the same case. */
  restartRunning({ hasClock }: { readonly hasClock: boolean }): void {
    const running = this.all.filter((self) => this.simulation.alive(self));
    this.#hasClock = hasClock;
    for (const self of running) this.simulation.crash(self);
    for (const self of running) this.simulation.restart(self);
  }

  /** Submits a request that sets one number, removes another, and reads a third. */
  write(random: Random): void {
    const { size, set, remove, read } = this.#subject;
    const text = "y".repeat(random.below(300));
    this.#submit([set(random.below(size), text), remove(random.below(size)), read(random.below(size))]);
  }

  /** Waits for all results, and compares them with the model's. */
  awaitWrites(): void {
    this.runUntil("all requests are answered", () => this.#client.outstanding === 0);
    for (const [{ results }, expected] of this.#unjudged.splice(0))
      deepStrictEqual(textsOf(results), expected);
  }

  awaitMove(replicas: readonly ReplicaId[]): void {
    this.runUntil("the data has moved", () => replicas.every((self) => this.status(self).move === undefined));
  }

  /** Compares a sample of the data with the model, and the checkpoints of all replicas with each other. */
  compare(): void {
    const { size, read } = this.#subject;
    for (let first = 0; first < 2 * SHORT_PERIODS.checkpointPeriod; first += 1)
      this.#submit(Array.from({ length: 20 }, (_, at) => read(first + at * Math.floor(size / 21))));
    this.awaitWrites();
    this.world.run(5 * SECOND);
    const [first, ...others] = this.all.map((self) => this.status(self));
    ok(present(first, "a replica").stable > 0, "no checkpoint is stable");
    for (const { checkpoint } of others) deepStrictEqual(checkpoint, first?.checkpoint);
  }

  #submit(operations: Uint8Array[]): void {
    const expected = this.#model.run("client", ...operations);
    ok(!expected.join().includes("error:"), "an operation fails in the model");
    this.#unjudged.push([this.#client.submit(operations), expected]);
  }

  #giveFinalState(): void {
    const { pages } = this.#model.stage.checkpoint();
    const { store } = this.#model.stage;
    const nodes = new SimulatedNodes();
    for (let node = store.read(1); node !== undefined; node = store.read(nodes.end))
      nodes.write(nodes.end, node);
    const makeDurable = nodes.begin();
    makeDurable();
    nodes.save({ seq: 0, pages: [], pageCount: 0, kept: [], nodes: { end: nodes.end, dropped: [] } });
    for (const self of this.all) {
      const { disk } = this.world.host(self);
      disk.putBack({ ...disk.image(), checkpoints: [{ seq: 0, pages }], nodes });
    }
  }
}
