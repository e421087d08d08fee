import { intervalOf } from "@destiny/core/key-value/bytes";
import { type EtcdRequest, encodeEtcdRequest, isEtcdQuery } from "@destiny/core/key-value/etcd/requests";
import { encodeDelete, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import {
  type Comparison,
  encodeRequest,
  type Operator,
  onlyReads,
  type Step,
  type StoreRequest,
} from "@destiny/core/key-value/requests";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeUtf8 } from "@destiny/core/wire/utf8";

/** A put, get or delete. Values are single bytes, so that comparisons often hold. */
export type KeyStep =
  | { readonly type: "put"; readonly key: string; readonly value: number; readonly leased: boolean }
  | { readonly type: "get" | "delete"; readonly key: string };

/** A range covers the keys from `key` on that begin with {@link STORE_PREFIX}. */
export type PlannedStep =
  KeyStep | { readonly type: "range" | "deleteRange"; readonly key: string; readonly limit: number };

export interface PlannedComparison {
  readonly key: string;
  readonly target: Exclude<Comparison["target"], "digest">;
  readonly operator: Operator;
  readonly operand: number;
}

/**
 * A request of etcd's API. `operand` is the value of a put, or a revision. A range and a delete cover the
 * keys as in a {@link PlannedStep}.
 */
interface EtcdAction {
  readonly type: "etcd";
  readonly call: "put" | "range" | "delete" | "compact";
  readonly key: string;
  readonly operand: number;
}

/**
 * What an operation asks of the store. An operation on a lease means the newest lease that its client knows
 * of.
 */
export type StoreAction =
  | EtcdAction
  | { readonly type: "plain"; readonly step: KeyStep }
  | {
      readonly type: "transaction";
      readonly compare: readonly PlannedComparison[];
      readonly success: readonly PlannedStep[];
      readonly failure: readonly PlannedStep[];
    }
  | { readonly type: "grant"; readonly ttlMillis: number }
  | { readonly type: "keepAlive" | "revoke" | "timeToLive" };

/** An operation of a plan with applications. A receipt shows the agreed time to the client. */
export interface StoreOperation {
  readonly type: "store";
  readonly action: StoreAction;
  readonly withReceipt: boolean;
}

/** All keys of store operations begin with this prefix, and no other key of a plan does. */
export const STORE_PREFIX = "t";

/** The operation as a client submits it. `lease` is the id of the client's lease. */
export function encodeStoreOperation({ action, withReceipt }: StoreOperation, lease: number): Uint8Array {
  const operation = action.type === "plain" ? encodePlain(action.step) : encodeAction(action, lease);
  return withReceipt ? encodeOperation(OperationKind.Receipt, operation) : operation;
}

export function describeStoreOperation({ action, withReceipt }: StoreOperation): string {
  return `${describeAction(action)}${withReceipt ? " with a receipt" : ""}`;
}

function encodePlain(step: KeyStep): Uint8Array {
  if (step.type === "get") return encodeOperation(OperationKind.Query, encodeGet(step.key));
  const body = step.type === "put" ? encodePut(step.key, Uint8Array.of(step.value)) : encodeDelete(step.key);
  return encodeOperation(OperationKind.Command, body);
}

function encodeAction(action: Exclude<StoreAction, { type: "plain" }>, lease: number): Uint8Array {
  if (action.type === "etcd") {
    const etcd = etcdRequestOf(action);
    return encodeOperation(
      isEtcdQuery(etcd) ? OperationKind.Query : OperationKind.Command,
      encodeEtcdRequest(etcd),
    );
  }
  const request = requestOf(action, lease);
  const kind = onlyReads(request) ? OperationKind.Query : OperationKind.Command;
  return encodeOperation(kind, encodeRequest(request));
}

function etcdRequestOf({ call, key, operand }: EtcdAction): EtcdRequest {
  if (call === "compact") return { type: call, revision: operand };
  const keys = intervalOf({ prefix: STORE_PREFIX, from: key, to: null });
  const steps = {
    put: { type: "put", key: encodeUtf8(key), value: Uint8Array.of(operand), lease: 0, withPrevious: true },
    range: { type: "range", keys, revision: operand, take: 2, withValues: true },
    delete: { type: "delete", keys, withPrevious: true },
  } as const;
  return { type: "transaction", compare: [], success: [steps[call]], failure: [] };
}

function requestOf(action: Exclude<StoreAction, { type: "plain" | "etcd" }>, lease: number): StoreRequest {
  if (action.type === "grant") return action;
  if (action.type !== "transaction") return { type: action.type, lease };
  return {
    type: "transaction",
    withRevisions: false,
    compare: action.compare.map(comparisonOf),
    success: action.success.map((step) => stepOf(step, lease)),
    failure: action.failure.map((step) => stepOf(step, lease)),
  };
}

function comparisonOf({ key, target, operator, operand }: PlannedComparison): Comparison {
  if (target === "value") return { key, operator, target, operand: Uint8Array.of(operand) };
  return { key, operator, target, operand };
}

function stepOf(step: PlannedStep, lease: number): Step {
  if (step.type === "put")
    return { type: "put", key: step.key, value: Uint8Array.of(step.value), lease: step.leased ? lease : 0 };
  if (!("limit" in step)) return step;
  const selection = { prefix: STORE_PREFIX, from: step.key, to: null, limit: step.limit };
  if (step.type === "deleteRange") return { type: "deleteRange", ...selection };
  return { type: "range", ...selection, after: null, reverse: false, keysOnly: false };
}

function describeAction(action: StoreAction): string {
  if (action.type === "plain") return describeStep(action.step);
  if (action.type === "etcd") return `etcd's ${action.call} of ${action.key} with ${action.operand}`;
  if (action.type === "grant") return `grant a lease of ${action.ttlMillis} ms`;
  if (action.type !== "transaction") return `${action.type} of its lease`;
  const compare = action.compare.map(
    (each) => `${each.target} of ${each.key} ${each.operator} ${each.operand}`,
  );
  const [success, failure] = [action.success, action.failure].map((steps) =>
    steps.map(describeStep).join("; "),
  );
  if (compare.length === 0) return `transaction { ${success} }`;
  return `if (${compare.join(" and ")}) { ${success} } else { ${failure} }`;
}

function describeStep(step: PlannedStep): string {
  if (step.type === "put") return `put ${step.key} ${step.value}${step.leased ? " with its lease" : ""}`;
  return "limit" in step ? `${step.type} of ${step.limit} from ${step.key}` : `${step.type} ${step.key}`;
}
