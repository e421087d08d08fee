import type { Client } from "@destiny/client/calls/client";
import type { Digest } from "@destiny/core/kernel/ids";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { EpochCluster } from "../../epochs/cluster.ts";
import { oneOf } from "../../plan/plan.ts";
import type { Stage } from "../stage.ts";
import { CountedSubscriptions, type QueryCall } from "./counted-subscriptions.ts";
import { GATEWAY_LIES, lyingGateway, withoutOffer } from "./gateway-lies.ts";

const START_MILLIS_MAX = 3_000;
/** The chance that a gateway lies about a push during the trouble. */
const GATEWAY_LIE = 0.1;
/** The chance that a run has a replica which offers no pushes. */
const WITHHOLDER = 0.25;

/** A query of a workload's service, and its model. */
export interface ModelledQuery {
  readonly call: QueryCall;
  /** The result as JSON for this key, in each version of the model so far. */
  results(key: Digest): readonly (string | undefined)[];
}

/** A subscription whose results the stage judges. */
export interface JudgedQuery {
  readonly name: string;
  isCurrent(): boolean;
  stop(): void;
}

/** Connects two programs, a page behind a lying gateway, and a page whose gateway drops the offers of pushes. */
export function connectSubscribers(stage: Stage, draw: () => readonly ModelledQuery[]): void {
  const { random, tally, cluster } = stage;
  const withholder = random.chance(WITHHOLDER) ? random.below(cluster.plan.n) : undefined;
  if (withholder !== undefined) tally.add("runs with a replica without pushes");
  const gateway = lyingGateway(stage, () => {
    if (!stage.isTroubled || !random.chance(GATEWAY_LIE)) return undefined;
    tally.fault("lying gateway");
    return oneOf(Object.values(GATEWAY_LIES), random);
  });
  for (const passOn of [undefined, undefined, gateway, withoutOffer]) {
    const client = connectSubscriber(stage, draw(), passOn === withoutOffer);
    stage.intercept(client, (sent, replica) => {
      const read = passOn?.(sent) ?? sent;
      return replica === withholder ? withoutOffer(read) : read;
    });
  }
}

/** Connects a program that subscribes to each query twice, at random moments. In the end all must be current. */
export function connectSubscriber(
  stage: Stage,
  queries: readonly ModelledQuery[],
  lacksPushes = false,
): Client {
  const subscriptions = new CountedSubscriptions(stage.connect());
  for (const query of [...queries, ...queries])
    stage.timing.after(stage.random.below(START_MILLIS_MAX), () => {
      const { name, isCurrent } = judgeLiveQuery(stage, subscriptions, query, {
        end: stage.fail,
        lacksPushes,
      });
      stage.told.mustBecomeCurrent(name, isCurrent);
    });
  return subscriptions.client;
}

/**
 * Subscribes to a query. The first result is judged as a read, and each further one must be of a later state.
 * Without pushes, each is also judged as a read that began at the result before it.
 */
export function judgeLiveQuery(
  { told, tally, fail }: Stage,
  subscriptions: CountedSubscriptions,
  { call, results }: ModelledQuery,
  { end, lacksPushes = false }: { end(error: unknown): void; readonly lacksPushes?: boolean },
): JudgedQuery {
  const name = `the live query ${call.filter((each) => each !== null).join(" of ")}`;
  const { id } = subscriptions.client;
  const order = {};
  let tell = told.begin(name, order);
  let shown: string | undefined;
  const next = (outcome: Outcome, isPushed: boolean): void => {
    const isFirst = shown === undefined;
    const text = outcome.ok ? decodeUtf8(outcome.result) : "a refusal";
    shown = text;
    if (userRefusalIn(outcome) !== undefined) return tally.add("live results: refused users");
    if (!outcome.ok) return fail(new Error(`${name} fails with the code ${outcome.code}`));
    tally.add(`live results: ${originOf({ lacksPushes, isFirst, isPushed })}`);
    const versions = (): number[] => results(id).flatMap((each, version) => (each === text ? version : []));
    tell({ text, versions, mayLag: !isFirst && !lacksPushes });
    tell = told.begin(name, order);
  };
  const stop = subscriptions.subscribe(call, next, end);
  return { name, stop, isCurrent: () => shown !== undefined && shown === results(id).at(-1) };
}

function originOf({
  lacksPushes,
  isFirst,
  isPushed,
}: Record<"lacksPushes" | "isFirst" | "isPushed", boolean>): string {
  if (lacksPushes) return "without pushes";
  if (isFirst) return "first";
  return isPushed ? "pushed" : "read as a fallback";
}

/** Counts the results that replicas now keep for several keys, and those that depend on the caller. */
export function countAudiences({ newest, tally }: EpochCluster): void {
  for (const self of newest.replicas.filter((each) => newest.serves(each))) {
    for (const { watchers, parts, result } of newest.replica(self).reads.live.audiences) {
      if (result === undefined) continue;
      if (new Set([...watchers].map(({ client }) => client)).size > 1) tally.add("audiences: shared");
      if (parts !== 0) tally.add("audiences: personal");
    }
  }
}
