import { deepStrictEqual, ok } from "node:assert";
import type { Protocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import type { Submission } from "../simulated-client.ts";
import { Simulation } from "../simulation.ts";
import { textsOf } from "../time/diary.ts";
import { type Step, stock } from "./stock.ts";
import { StockModel } from "./stock-model.ts";

const SECOND = 1_000_000;
const QUOTA_BYTES = 90_000;
/** The replicas count at most so many times the model's bytes. */
const OVERHEAD_MAX = 6;
const PARAMETERS = {
  checkpointPeriod: 4,
  orderWindow: 8,
  disseminationWindow: 16,
  quotaBytes: QUOTA_BYTES,
};
/** Each client has its own keys and index keys, so its results do not depend on the order among clients. */
const OWNERS = ["anna", "zoë", "李"];
/** The last two have one order in UTF-16, and the other in UTF-8. */
const WORDS = ["", "a", "a b", 'a"\\\n', "é", "e\u0301", "倉庫", "📦", "ｚ"];
const COUNTS = [0, 1, 2, 10, -1, -2.5, 1e12];
const ORDERS = ["key", "shelf", "count"] as const;
const KEYS_PER_WORD = 14;
const COMMANDS_PER_PHASE = 16;
const FAULTS = ["restart", "restart of all", "absence"] as const;

/** One seed of the campaign with collections. It throws where the cluster differs from the model. */
export class StockRun {
  readonly #model = new StockModel();
  readonly #cluster: Simulation<Service>;
  readonly #random: Random;
  readonly #replicas: readonly number[];
  readonly #unjudged: [Step[], Submission][] = [];
  #transfers = 0;

  constructor(protocol: Protocol, featureLevel: number, seed: number) {
    const n = protocol.faults(4).kind === "hybrid" ? 3 : 4;
    const service = (): Service => {
      const created = stock.create();
      created.state.setFeatureLevel?.(featureLevel);
      return created;
    };
    const parameters = { ...PARAMETERS, featureLevel };
    this.#cluster = new Simulation({ protocol, n, seed, service, parameters, retryMicros: SECOND });
    this.#random = new Random(seed);
    this.#replicas = Array.from({ length: n }, (_, self) => self);
    for (const client of OWNERS.keys()) this.#cluster.addClient(client);
  }

  /** Fills the quota, deletes everything, and writes again. Returns how often each event has occurred. */
  play(): Record<string, number> {
    for (const fault of [this.#pick(FAULTS), this.#pick(FAULTS), ...FAULTS, this.#pick(FAULTS)])
      this.#phase(fault);
    this.#compareAll();
    for (const owner of OWNERS) {
      const keys = this.#model.keys.filter((key) => key.startsWith(owner));
      this.#submit(
        owner,
        keys.map((key) => ({ kind: "delete", key })),
      );
    }
    this.#judge();
    const { refused } = this.#model.seen;
    this.#phase(this.#pick(FAULTS));
    ok(this.#model.seen.refused === refused, "deletions free the quota");
    this.#compareAll();
    return { ...this.#model.seen, transfers: this.#transfers };
  }

  #phase(fault: (typeof FAULTS)[number]): void {
    const cluster = this.#cluster;
    const { refused } = this.#model.seen;
    for (let count = 0; count < COMMANDS_PER_PHASE; count += 1)
      for (const owner of OWNERS) this.#submit(owner, this.#drawCommand(owner));
    const [, trigger] = this.#pick(this.#unjudged.slice(0, COMMANDS_PER_PHASE));
    this.#await("a command is answered", () => trigger.results !== null);
    const victims = fault === "restart of all" ? this.#replicas : [this.#pick(this.#replicas)];
    for (const self of victims) cluster.crash(self);
    if (fault === "absence") this.#judge();
    for (const self of victims) cluster.restart(self);
    this.#judge();
    this.#awaitEqualStates();
    for (const self of victims) this.#transfers += cluster.replica(self).status().transfers;

    const { bytes } = this.#model;
    ok(bytes <= QUOTA_BYTES, `${bytes} bytes exceed the quota`);
    ok(
      this.#model.seen.refused === refused || bytes * OVERHEAD_MAX > QUOTA_BYTES,
      `writes are refused at ${bytes} bytes`,
    );
  }

  #drawCommand(owner: string): Step[] {
    const random = this.#random;
    const drawKey = (): string => `${owner}/${this.#pick(WORDS)}${random.below(KEYS_PER_WORD)}`;
    let key = drawKey();
    const steps = Array.from({ length: 1 + random.below(12) }, () => {
      if (random.chance(0.7)) key = drawKey();
      return this.#drawStep(owner, key);
    });
    return random.chance(0.15) ? [...steps, { kind: "fail" }] : steps;
  }

  #drawStep(owner: string, key: string): Step {
    const random = this.#random;
    const place = { shelf: this.#pick(WORDS), count: this.#pick(COUNTS) };
    const text = this.#pick(WORDS).repeat(random.below(120));
    if (random.chance(0.4)) return { kind: "set", key, item: { owner, place, notes: [text] } };
    return this.#pick<Step>([
      { kind: "move", key, ...place },
      { kind: "note", key, text },
      { kind: "get", key },
      { kind: "delete", key },
      {
        kind: "list",
        by: this.#pick(ORDERS),
        owner,
        reverse: random.chance(0.5),
        limit: 1 + random.below(8),
      },
    ]);
  }

  #compareAll(): void {
    for (const owner of OWNERS)
      for (const by of ORDERS)
        this.#submit(owner, [{ kind: "list", by, owner, reverse: false, limit: 1_000 }]);
    const size = this.#send(0, stock.size());
    this.#judge();
    deepStrictEqual(textsOf(size.results), [`${this.#model.keys.length}`]);
    this.#awaitEqualStates();
  }

  #submit(owner: string, steps: Step[]): void {
    this.#unjudged.push([steps, this.#send(OWNERS.indexOf(owner), stock.run(steps))]);
  }

  #send(client: number, command: Uint8Array): Submission {
    return present(this.#cluster.clients[client], "a client").submit([
      encodeOperation(OperationKind.Command, command),
    ]);
  }

  #judge(): void {
    this.#await("all commands are answered", () =>
      this.#cluster.clients.every(({ outstanding }) => outstanding === 0),
    );
    for (const [steps, { results }] of this.#unjudged.splice(0))
      this.#model.judge(steps, decodeOutcome(present(results?.[0], "an outcome")));
  }

  #awaitEqualStates(): void {
    const stateOf = (self: number): string => {
      const { executed, checkpoint } = this.#cluster.replica(self).status();
      return JSON.stringify([executed, checkpoint]);
    };
    for (let tries = 0; new Set(this.#replicas.map(stateOf)).size > 1; tries += 1) {
      ok(tries < 300, "the replicas do not reach the same checkpoint");
      this.#cluster.world.run(SECOND / 5);
    }
  }

  #await(what: string, holds: () => boolean): void {
    const { engine } = this.#cluster.world;
    if (!holds()) engine.run(engine.now + 300 * SECOND, holds);
    ok(holds(), `the time has run out before ${what}`);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}
