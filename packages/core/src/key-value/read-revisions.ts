import type { Rules } from "../kernel/rules.ts";
import type { ReadRevisions } from "../service/interface/service-traits.ts";
import type { PagedMap } from "../service/storage/paged-map.ts";
import { encodeUtf8 } from "../wire/utf8.ts";
import { contains, type Interval, intervalOf } from "./bytes.ts";
import { decodeEtcdRequest, type EtcdRequest, type EtcdStep, etcdTypeOf } from "./etcd/requests.ts";
import { decodeRequest, isTransactionRequest, type TransactionRequest } from "./requests.ts";
import { RevisionKind, setRevision } from "./result-revisions.ts";
import { StoreDraft } from "./store-draft.ts";

/** The tag of a transaction's result, and its offset in a result of etcd's API. */
const TRANSACTION = { tag: 0, etcdOffset: 6 };

/** The revisions that the results of the store's transactions and pages name. */
export function storeRevisions(state: PagedMap, rules: Rules): ReadRevisions {
  return {
    now(restoreMark) {
      if (state.entries?.tree === undefined) return { revisions: [0, 0], hasAllEvents: false };
      const draft = new StoreDraft(state.entries, 0, { featureLevel: rules.level, restoreMark });
      const revisions = [draft.revision, draft.history?.revision ?? 0];
      return { revisions, hasAllEvents: draft.revision > 0 && draft.deletion === null };
    },
    erase(query, result) {
      const kind = kindOf(query, result);
      if (kind !== undefined) setRevision(result, kind, 0);
      return kind;
    },
    dependsOn(query, keys) {
      const intervals = isTransactionRequest(query)
        ? intervalsOf(decodeRequest(query) as TransactionRequest)
        : etcdIntervalsOf(decodeEtcdRequest(query, rules));
      return intervals.some((interval) => keys.some((key) => contains(interval, key)));
    },
  };
}

function kindOf(query: Uint8Array, result: Uint8Array): number | undefined {
  if (isTransactionRequest(query)) return result[0] === TRANSACTION.tag ? RevisionKind.Store : undefined;
  const type = etcdTypeOf(query);
  if (type !== "transaction" && type !== "page") return undefined;
  return result[TRANSACTION.etcdOffset] === TRANSACTION.tag ? RevisionKind.Etcd : undefined;
}

function intervalsOf({ compare, success, failure }: TransactionRequest): Interval[] {
  return [...compare, ...success, ...failure].map((part) =>
    "key" in part ? { start: encodeUtf8(part.key), end: encodeUtf8(`${part.key}\0`) } : intervalOf(part),
  );
}

/** A range at a given revision depends on no later change. */
function etcdIntervalsOf(part: EtcdRequest | EtcdStep): Interval[] {
  if (part.type === "range" || part.type === "page") return part.revision === 0 ? [part.keys] : [];
  if (part.type !== "transaction") return [];
  const steps = [...part.success, ...part.failure];
  return [...part.compare.map(({ keys }) => keys), ...steps.flatMap(etcdIntervalsOf)];
}
