import { OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson, encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { oneOf } from "../../plan/plan.ts";
import { Connection } from "../connection.ts";
import type { Stage } from "../stage.ts";
import { JOBS, type JobName, RANKS, ROWS, TAGS } from "./journal.ts";

/** Keeps a run short, and a clerk within its share of the unfinished jobs. */
const STARTS_MAX = 4;
const MOVES_MAX = 20;
/** Some keys are beyond those of the founding. */
const KEYS = ROWS + 30;
const PLACES: Readonly<Record<JobName, number>> = { byKey: KEYS, byRank: RANKS, byTag: TAGS };

/** A program that starts and cancels jobs, changes their entries, sends messages and repeats failures. */
export class Clerk {
  readonly #stage: Stage;
  readonly #connection: Connection;
  /** The jobs that this clerk may cancel. */
  readonly #runs: number[] = [];
  #starts = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#connection = new Connection(stage);
  }

  /** Makes a few calls. Resolves with whether all were answered. */
  work(): Promise<boolean> {
    return this.#connection.burst(async () => {
      const { random } = this.#stage;
      if (this.#starts < STARTS_MAX && random.chance(this.#starts === 0 ? 1 : 0.15)) await this.#start();
      else await this.#call(this.#draw());
    });
  }

  async #start(): Promise<void> {
    const { random } = this.#stage;
    this.#starts += 1;
    const job = oneOf(JOBS, random);
    const third = Math.floor(PLACES[job] / 3);
    const [from, to] = random.chance(0.5)
      ? [0, PLACES[job]]
      : [random.below(third), PLACES[job] - random.below(third)];
    const run = (await this.#call(["start", { job, from, to, endsBadly: random.chance(0.25) }])) as number;
    if (random.chance(0.2)) await this.#call(["cancel", run]);
    else this.#runs.push(run);
  }

  #draw(): Json {
    const { random } = this.#stage;
    const some = <Item>(max: number, draw: () => Item): Item[] =>
      Array.from({ length: 1 + random.below(max) }, draw);
    const choice = random.below(20);
    if (choice < 9) return ["move", some(MOVES_MAX, () => [random.below(KEYS), random.below(RANKS)])];
    if (choice < 12)
      return ["put", { key: random.below(KEYS), rank: random.below(RANKS), isBad: random.chance(0.4) }];
    if (choice < 14) return ["remove", random.below(KEYS)];
    if (choice < 17) return ["send", some(3, () => 2 * random.below(2) + Number(random.chance(0.3)))];
    if (choice < 19 || this.#runs.length === 0) return ["repeatFailures", 1 + random.below(5)];
    return ["cancel", oneOf(this.#runs, random)];
  }

  async #call(call: Json): Promise<Json> {
    return decodeJson(await this.#connection.execute(OperationKind.Command, encodeJson(call)));
  }
}
