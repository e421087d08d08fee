import type { Digest } from "../../../kernel/ids.ts";
import { rulesOf } from "../../../kernel/rules.ts";
import type { Parameters } from "../../../parameters.ts";
import type { Service } from "../../../service/interface/service.ts";
import { WORK } from "../../../service/values/work.ts";
import { NEEDS_SLOT } from "../../../wire/live-messages.ts";
import { encodeOutcome } from "../../../wire/reply.ts";
import type { Hash } from "../../../wire/value.ts";
import { ReadBudget } from "../../base/read-budget.ts";
import type { OperationRunner } from "../../execution/operation-runner.ts";
import { Dependencies } from "./dependencies.ts";
import { LIVE_LIMITS } from "./limits.ts";
import { SetMap } from "./set-map.ts";

/** The work of a run beside the query's own. */
const RUN_UNITS = 30;

/** A query that a client has subscribed to. */
export interface WatchedQuery {
  readonly client: Digest;
  readonly operation: Uint8Array;
  /** The digest of the last outcome; empty before the first run. */
  digest: Digest;
}

export interface LiveRunsOptions {
  readonly service: Pick<Service, "state">;
  readonly parameters?: Pick<Parameters, "featureLevel" | "uncountedCollections">;
  readonly runner: Pick<OperationRunner, "runUnordered" | "work">;
  readonly hash: Hash;
}

/** Runs the live queries that are new or outdated. Keys take turns, within budgets of work. */
export class LiveRuns<Query extends WatchedQuery> {
  readonly dependencies: Dependencies<Query>;
  readonly #options: LiveRunsOptions;
  readonly #due = new SetMap<Digest, Query>();
  readonly #totalBudget = new ReadBudget<null>(LIVE_LIMITS.unitsPerTick);
  readonly #keyBudget = new ReadBudget<Digest>(LIVE_LIMITS.keyUnitsPerTick);

  constructor(options: LiveRunsOptions) {
    this.#options = options;
    const { service, parameters } = options;
    // Outside the realm, a query may take entries from a cache that commands keep current.
    const isInRealm = rulesOf(parameters).serviceRealm && parameters?.uncountedCollections !== true;
    const isObserved = isInRealm && service.state.observe !== undefined;
    this.dependencies = new Dependencies(isObserved, (query) => this.add(query));
  }

  /** Whether a tick would change nothing. */
  get isIdle(): boolean {
    return this.#totalBudget.isIdle && this.#keyBudget.isIdle;
  }

  add(query: Query): void {
    this.#due.add(query.client, query);
  }

  remove(query: Query): void {
    this.#due.remove(query.client, query);
    this.dependencies.forget(query);
  }

  tick(): void {
    this.#totalBudget.tick();
    this.#keyBudget.tick();
  }

  /** Returns the queries whose outcomes have changed. Must be called between entries. */
  runDue(): Query[] {
    const changed: Query[] = [];
    for (const [client, queries] of this.#due) {
      if (!this.#totalBudget.allows(null)) break;
      const [query] = queries;
      if (query === undefined || !this.#keyBudget.allows(client)) continue;
      // The key moves to the end, where this loop meets it again.
      this.#due.delete(client);
      queries.delete(query);
      if (queries.size > 0) this.#due.set(client, queries);
      const digest = this.#run(query);
      if (digest !== query.digest) changed.push(query);
      query.digest = digest;
    }
    return changed;
  }

  #run(query: Query): Digest {
    const { runner, hash } = this.#options;
    const { client, operation } = query;
    runner.work.units = 0;
    const { result, readCount } = this.dependencies.record(query, () =>
      runner.runUnordered(operation, client),
    );
    const encoded = result && encodeOutcome(result);
    const units =
      RUN_UNITS +
      runner.work.units +
      readCount * WORK.read +
      (encoded?.length ?? 0) / WORK.decodedBytesPerUnit;
    this.#totalBudget.spend(null, units);
    this.#keyBudget.spend(client, units);
    return encoded === null ? NEEDS_SLOT : hash(encoded);
  }
}
