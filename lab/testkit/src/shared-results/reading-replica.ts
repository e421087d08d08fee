import type { Effect } from "@destiny/core/effects/effects";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { LiveFeeds } from "@destiny/core/replica/reads/live/live-feeds";
import { SharedResults } from "@destiny/core/replica/reads/live/shared-results";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { decodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { keyOf, request, Stage } from "../time/stage.ts";
import { openFeed } from "./open-feed.ts";

/** Far more ticks than the budgets for live queries need for a few small queries. */
const TICKS_MAX = 100;

/** The name of a function, and its argument. */
export type Call = readonly [name: string, argument?: Json];

/** One replica's execution of a service, with its shared results and live feeds. Outcomes are given as texts. */
export class ReadingReplica {
  readonly stage: Stage;
  readonly service: Service;
  /** How many queries have run outside the order. */
  runs = 0;
  readonly #results: SharedResults;
  readonly #feeds: LiveFeeds;
  readonly #effects: Effect[] = [];

  /** With `after`, the replica continues the state of that one. */
  constructor(service: Service, after?: ReadingReplica) {
    this.service = service;
    service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
    this.stage = new Stage({}, { service, ...(after && { after: after.stage }) });
    const { options, state } = this.stage;
    const onCall = (): void => {
      this.runs += 1;
    };
    const runner = new OperationRunner({ ...options, events: state.events, quota: state.quota, onCall });
    this.#results = new SharedResults({ ...options, runner });
    this.#feeds = new LiveFeeds({
      results: this.#results,
      hash: digestOf,
      barriers: { polls: undefined, drawSecret: () => 0 },
      port: { setTimer() {} },
      outbox: { push: (effect) => void this.#effects.push(effect) },
      readerOf: (key) => runner.callerOf(key),
      isServing: () => true,
      position: () => ({ seq: this.stage.seq, entry: 0 }),
      slots: () => ({ first: this.stage.seq, last: this.stage.seq }),
    });
  }

  command(call: Call): string {
    const [outcome] = this.#order("writer", [operationOf(OperationKind.Command, call)]);
    this.#results.onExecuted();
    return present(outcome, "an outcome");
  }

  /** Ends a round, which runs a background step if one is pending. */
  step(): void {
    this.stage.agree(this.stage.seq + 1);
    this.#results.onExecuted();
  }

  checkpoint(): void {
    this.#results.onCheckpoint();
  }

  /** Runs the queries in a slot, which shares nothing. */
  readOrdered(client: string, queries: readonly Call[]): string[] {
    return this.#order(client, queries.map(queryOf));
  }

  /** Answers the queries as reads without a slot. */
  read(client: string, queries: readonly Call[]): string[] {
    return queries.map((query) => this.#read(client, query));
  }

  /** Opens a feed. The returned list has the last pushed outcome of each query. */
  watch(client: string, queries: readonly Call[]): readonly string[] {
    const shown = queries.map(() => "nothing yet");
    const { refusals } = openFeed(this.#feeds, keyOf(client), queries.map(queryOf), ({ id, pieces }) => {
      for (const { bytes } of pieces) shown[id] = textOf(decodeOutcome(bytes));
    });
    invariant(refusals.length === 0, "the replica takes the queries");
    return shown;
  }

  /** Lets time pass until no live query waits for a run, and all pushes are delivered. */
  settle(): void {
    for (let tick = 0; tick < TICKS_MAX; tick += 1) {
      const hasAllResults = [...this.#feeds.audiences].every(({ result }) => result !== undefined);
      this.#feeds.tick();
      this.#feeds.endPause();
      this.#feeds.proceed();
      if (hasAllResults && this.#effects.length === 0) return;
      for (const effect of this.#effects.splice(0)) if (effect.type === "answer") effect.deliver();
    }
  }

  #read(client: string, query: Call): string {
    return textOf(present(this.#results.read(queryOf(query), keyOf(client)), "no need for a slot"));
  }

  #order(client: string, operations: readonly Uint8Array[]): string[] {
    const [results] = this.stage.execute(request(client, this.stage.seq + 1, operations));
    return present(results, "a reply").map((bytes) => textOf(decodeOutcome(bytes)));
  }
}

function operationOf(kind: OperationKind, call: Call): Uint8Array {
  return encodeOperation(kind, encodeJson(call as Json));
}

function queryOf(call: Call): Uint8Array {
  return operationOf(OperationKind.Query, call);
}

function textOf(outcome: Outcome): string {
  return outcome.ok ? decodeUtf8(outcome.result) : `failed: ${outcome.text}`;
}
