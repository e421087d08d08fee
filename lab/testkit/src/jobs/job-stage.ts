import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Parameters } from "@destiny/core/parameters";
import { endOfPrefix } from "@destiny/core/service/collections/changes";
import type { JobProgress } from "@destiny/core/service/interface/job-work";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import type { CollectionMap } from "@destiny/core/service/storage/collection-map";
import { ORDERED_MARK } from "@destiny/core/service/storage/entry-map";
import { decodeJson, encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { Convertible } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { request, Stage, timed } from "../time/stage.ts";

const ROUNDS_MAX = 5_000;

/** A failure as the tests compare it. */
export interface SeenFailure {
  readonly number: number;
  readonly source: string | null;
  readonly key: Json | undefined;
  readonly error: string;
}

/** The execution state of a cluster whose service has jobs, and a query `progress`. It goes through restarts and epochs. */
export class JobStage {
  stage: Stage;
  version: ServiceVersion;
  clock = 1_800_000_000_000;
  /** Gives further units of work for each command of the service. */
  extraUnits: (command: Json[]) => number = () => 0;
  readonly #parameters: Partial<Parameters>;
  #service!: Service;
  #epoch = 0;
  #timestamp = 0;

  constructor(version: ServiceVersion, parameters: Partial<Parameters> = {}) {
    this.version = version;
    this.#parameters = parameters;
    this.stage = new Stage(parameters, { service: this.#create(false) });
  }

  request(client: string, name: string, argument?: unknown, copies = 1): Request {
    this.#timestamp += 1;
    const kind = this.version.contract?.queries.has(name) ? OperationKind.Query : OperationKind.Command;
    const operation = encodeOperation(kind, encodeJson(argument === undefined ? [name] : [name, argument]));
    return request(
      client,
      this.#timestamp,
      Array.from({ length: copies }, () => operation),
    );
  }

  /** Returns the result of a call, or throws its error. Ends rounds only while the client waits for its turn. */
  call<Result = Json>(name: string, argument?: unknown, client = "anna"): Result {
    let [results] = this.stage.execute(...timed(this.clock, this.request(client, name, argument)));
    while (results === undefined) [results] = this.round();
    const outcome = decodeOutcome(present(results[0], "a result"));
    if (!outcome.ok) throw new Error(outcome.text);
    return decodeJson(outcome.result) as Result;
  }

  progress(id: string): JobProgress {
    return this.call<JobProgress>("progress", id, "reader");
  }

  /** Ends a round if any work wants that, and returns the results of its replies. */
  round(millis = 1): (readonly Uint8Array[])[] {
    this.clock += millis;
    return this.stage.execute(...this.stage.readings(this.clock));
  }

  /** Ends rounds until no job can go on at once. Returns their number. */
  settle(): number {
    const { rounds } = this.stage.state.executor;
    for (let count = 0; count < ROUNDS_MAX; count += 1) {
      if (!rounds.wants({ clock: this.clock + 1, offset: 0 })) return count;
      this.round();
    }
    throw new Error("the work does not end");
  }

  get failures(): SeenFailure[] {
    const { failures } = this.stage.state.time.commands;
    return Array.from(failures.select({ after: 0 }), (number) => {
      const { command, error, source = null } = failures.read(number);
      const [, { key }] = decodeJson(command) as [string, { key?: Json }];
      return { number, source, key, error };
    });
  }

  /** The stored keys of the service's collections that begin with a prefix, which ends with a number sign. */
  keysWith(prefix: string): string[] {
    const from = ORDERED_MARK + prefix;
    return (this.#service.state as CollectionMap).names({
      from,
      to: endOfPrefix(from),
      reverse: false,
      limit: 1_000,
    });
  }

  /** Does what an operator's command does with all failures. */
  forAllFailures(action: "repeat" | "dismiss"): void {
    for (const { number } of this.failures) this.stage.state.time.commands.failures[action](number);
  }

  /** Takes a checkpoint, and continues from it with nothing in memory, as after a restart or a state transfer. */
  restart(): void {
    this.stage = new Stage(this.#parameters, { service: this.#create(true), after: this.stage });
  }

  /** Begins an epoch, as a change of members does. With `restoredAt`, the state comes from an export. */
  enterEpoch(restoredAt?: number): void {
    this.#epoch += 1;
    const epoch = { number: this.#epoch, slotsBefore: this.stage.seq, ...(restoredAt && { restoredAt }) };
    this.stage = new Stage(this.#parameters, { service: this.#create(true), after: this.stage, epoch });
  }

  upgrade(next: ServiceVersion): void {
    new Convertible(this.#service, [this.version, next]).prepare(next.version)();
    this.version = next;
    this.enterEpoch();
  }

  #create(continues: boolean): Service {
    const service = this.version.create();
    service.state.setFeatureLevel?.(
      this.#parameters.featureLevel ?? NEWEST_FEATURE_LEVEL,
      undefined,
      continues,
    );
    const apply = service.apply.bind(service);
    service.apply = (command, invocation) => {
      if (invocation?.work) invocation.work.units += this.extraUnits(decodeJson(command) as Json[]);
      return apply(command, invocation);
    };
    this.#service = service;
    return service;
  }
}
