import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Parameters } from "@destiny/core/parameters";
import type { Service } from "@destiny/core/service/interface/service";
import type { MoveProgress } from "@destiny/core/state-tree/move";
import { textsOf } from "../time/diary.ts";
import { request, Stage } from "../time/stage.ts";
import type { Subject } from "./subjects.ts";

/** The commands of one request that fills a service. */
const FILL_COMMANDS = 50;

/** The state of a cluster that has filled a service at the oldest feature level. It goes through restarts and epochs. */
export class RaisedStage {
  stage: Stage;
  create: () => Service;
  #parameters: Partial<Parameters>;
  #epoch = 0;
  #timestamp = 0;

  constructor(subject: Subject, parameters: Partial<Parameters> = {}) {
    this.create = subject.create;
    this.#parameters = { ...parameters, featureLevel: OLDEST_FEATURE_LEVEL };
    this.stage = new Stage(this.#parameters, { service: this.#service(false) });
    const numbers = Array.from({ length: subject.size }, (_, number) => number).values();
    const commands = numbers.map((number) => subject.set(number, "x".repeat(subject.length))).toArray();
    while (commands.length > 0) this.run("filler", ...commands.splice(0, FILL_COMMANDS));
  }

  get move(): MoveProgress | undefined {
    return this.stage.state.quota.sizes.move?.progress;
  }

  raise(parameters: Partial<Parameters> = {}): void {
    this.enterEpoch({ ...parameters, featureLevel: NEWEST_FEATURE_LEVEL });
  }

  enterEpoch(parameters: Partial<Parameters> = {}): void {
    this.#parameters = { ...this.#parameters, ...parameters };
    this.#epoch += 1;
    const epoch = { number: this.#epoch, slotsBefore: this.stage.seq };
    this.stage = new Stage(this.#parameters, { service: this.#service(true), after: this.stage, epoch });
  }

  /** Takes a checkpoint, and continues from it with nothing in memory. */
  restart(): void {
    this.stage = new Stage(this.#parameters, { service: this.#service(true), after: this.stage });
  }

  /** Ends a round, which runs a step. */
  step(): void {
    this.stage.agree(this.stage.seq);
  }

  /** Returns the results of the operations. Ends rounds only while the client waits for its turn. */
  run(client: string, ...operations: Uint8Array[]): string[] {
    this.#timestamp += 1;
    let [results] = this.stage.execute(request(client, this.#timestamp, operations));
    while (results === undefined) [results] = this.stage.execute(...this.stage.readings(this.stage.seq));
    return textsOf(results);
  }

  #service(continues: boolean): Service {
    const service = this.create();
    service.state.setFeatureLevel?.(
      this.#parameters.featureLevel ?? NEWEST_FEATURE_LEVEL,
      undefined,
      continues,
    );
    return service;
  }
}
