import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { lineInRealm, placeInRealm } from "@destiny/runtime/placement/placement";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import type { SimulatedClient } from "@destiny/testkit/simulated-client";
import { Simulation } from "@destiny/testkit/simulation";

/** The size of the simulated cluster of `dqpbft`. */
export const REPLICAS = 4;

const ACCOUNTS = 500;
const WARMUP_ROUNDS = 3;
const ROUNDS = 12;
const STEP_MICROS = 1_000;

interface Application {
  create(): Service;
  /** The command that stores the first state. */
  readonly first: Uint8Array;
  draw(random: Random): Uint8Array;
}

/** In each round, each client sends one request with `bundle` commands. */
interface Load {
  readonly name: string;
  readonly application: Application;
  readonly clients: number;
  readonly bundle: number;
}

const anyAccount = (random: Random): string => `account-${random.below(ACCOUNTS)}`;

const STORE: Application = {
  create: () => new KeyValue(),
  first: encodePut("first", new Uint8Array(512)),
  draw: (random) => encodePut(anyAccount(random), new Uint8Array(512)),
};

const paymentModules = modulesOf(
  join(import.meta.dirname, "../../../lab/benchmarks/applications/payments.ts"),
);

const PAYMENTS: Application = {
  create() {
    const version = present(lineInRealm(paymentModules)?.at(-1), "a service in the realm");
    const placed = placeInRealm(paymentModules, version);
    if (typeof placed === "string") throw new Error(placed);
    const service = new RealmService(placed);
    tellLevel(service.state, { featureLevel: NEWEST_FEATURE_LEVEL }, {});
    return service;
  },
  first: encodeJson(["open", Array.from({ length: ACCOUNTS }, (_, at) => `account-${at}`)]),
  draw: (random) => encodeJson(["pay", { from: anyAccount(random), to: anyAccount(random), amount: 1 }]),
};

/** A call that is alone, 64 calls on one connection, and many users with one call each. */
export const LOADS: readonly Load[] = [
  { name: "put-1", application: STORE, clients: 1, bundle: 1 },
  { name: "put-64", application: STORE, clients: 1, bundle: 64 },
  { name: "users-put-32", application: STORE, clients: 32, bundle: 1 },
  { name: "pay-1", application: PAYMENTS, clients: 1, bundle: 1 },
  { name: "pay-64", application: PAYMENTS, clients: 1, bundle: 64 },
  { name: "users-pay-32", application: PAYMENTS, clients: 32, bundle: 1 },
];

/** A simulated cluster that has the first state of a load, and has run a few of its rounds. */
export class SimulatedLoad {
  readonly #load: Load;
  readonly #cluster: Simulation<Service>;
  readonly #clients: readonly SimulatedClient[];
  readonly #random = new Random(1);

  constructor(load: Load) {
    this.#load = load;
    this.#cluster = new Simulation({
      protocol: present(loadedProtocol("dqpbft"), "the protocol dqpbft"),
      n: REPLICAS,
      seed: 1,
      parameters: newClusterParameters(REPLICAS),
      service: load.application.create,
    });
    this.#clients = Array.from({ length: load.clients }, () => this.#cluster.addClient(0));
    this.#send(() => [load.application.first]);
    for (let round = 0; round < WARMUP_ROUNDS; round += 1) this.#round();
  }

  /** Runs the counted rounds. */
  run(): { commands: number; slots: number; messages: number } {
    const executed = () => this.#cluster.replica(0).status().executed;
    const before = executed();
    let messages = 0;
    this.#cluster.world.network.watch(({ from, to }) => {
      if (from < REPLICAS && to < REPLICAS) messages += 1;
    });
    for (let round = 0; round < ROUNDS; round += 1) this.#round();
    const commands = ROUNDS * this.#load.clients * this.#load.bundle;
    return { commands, slots: executed() - before, messages };
  }

  #round(): void {
    const { application, bundle } = this.#load;
    this.#send(() => Array.from({ length: bundle }, () => application.draw(this.#random)));
  }

  /** Lets each client send these commands, and runs the cluster until all of them have succeeded. */
  #send(commands: () => Uint8Array[]): void {
    const submissions = this.#clients.map((client) =>
      client.submit(commands().map((body) => encodeOperation(OperationKind.Command, body))),
    );
    while (submissions.some(({ results }) => results === null)) this.#cluster.run(STEP_MICROS);
    for (const outcome of submissions.flatMap(({ results }) => results ?? []).map(decodeOutcome))
      if (!outcome.ok) throw new Error(`a command has failed: ${JSON.stringify(outcome)}`);
  }
}
