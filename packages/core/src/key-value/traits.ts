import { unlessFailing } from "../kernel/thrown.ts";
import { OperationKind } from "../service/interface/operation.ts";
import type { Service } from "../service/interface/service.ts";
import type {
  CommandSteps,
  KeptRevisions,
  ReadRevisions,
  ServiceTraits,
} from "../service/interface/service-traits.ts";
import { RESERVED } from "../service/storage/entries.ts";
import { PagedMap } from "../service/storage/paged-map.ts";
import { KEYS_AHEAD_MAX } from "../state-tree/read-ahead.ts";
import type { Request } from "../wire/clients/request.ts";
import { LIMITS } from "../wire/limits.ts";
import { unlessMalformed } from "../wire/reader.ts";
import { encodeUtf8, isUtf8 } from "../wire/utf8.ts";
import { contains, type Interval, intervalOf } from "./bytes.ts";
import { pastChangesOf } from "./etcd/past-changes.ts";
import {
  decodeEtcdRequest,
  ETCD_TAG,
  type EtcdRequest,
  type EtcdStep,
  etcdTypeOf,
  isEtcdRequest,
} from "./etcd/requests.ts";
import { KeyValue } from "./key-value.ts";
import { DELETION_LIMITS, LEASE_LIMITS } from "./limits.ts";
import { DELETION_KEY, DELETION_STEP_TAG } from "./pending-deletion.ts";
import { decodePlain } from "./plain-operations.ts";
import {
  decodeRequest,
  encodeRequest,
  isStoreRequest,
  isTransactionRequest,
  type TransactionRequest,
} from "./requests.ts";
import { RevisionKind, setRevision } from "./result-revisions.ts";
import { StoreDraft } from "./store-draft.ts";

const KINDS_WITH_KEYS: readonly unknown[] = [OperationKind.Command, OperationKind.Query, OperationKind.Read];
/** Decoding ahead counts as no client's work, so it ends after this many operations, however few keys they name. */
const OPERATIONS_AHEAD_MAX = KEYS_AHEAD_MAX;

/** The tag of a transaction's result, and its offset in a result of etcd's API. */
const TRANSACTION = { tag: 0, etcdOffset: 6 };

/** The traits in which the store differs from other services. */
export function storeTraits(service: Service): Partial<ServiceTraits> {
  const deletion: CommandSteps = {
    command: Uint8Array.of(DELETION_STEP_TAG),
    roundWork: DELETION_LIMITS.roundWork,
    smallState: { bytesMax: DELETION_LIMITS.smallStateBytes, roundWork: DELETION_LIMITS.smallRoundWork },
    unfinishedKey: DELETION_KEY,
  };
  const isImporting = (): boolean => service instanceof KeyValue && service.isImporting;
  /** The generation of the tree in which no old record is left. Rounds ask after each entry. */
  let movedGeneration = -1;
  return {
    clock: "lease",
    kindOf,
    readAhead: (requests) => {
      const { state } = service;
      if (state instanceof PagedMap) state.entries?.readAhead?.(() => namedKeys(requests));
    },
    largeBytesMax: LIMITS.largeBytesMax,
    suitsOldLibrary: isUtf8,
    // Each lease has one check. The store's own limit must be reached first, also beside the stored checks of
    // revoked leases that had no `check` to cancel.
    scheduledMax: 2 * LEASE_LIMITS.perClientMax,
    revisions: service.state instanceof PagedMap ? storeRevisions(service.state) : undefined,
    steps: deletion,
    isData: (key) => key[0] !== RESERVED,
    // A read emits an event when it makes the store keep revisions.
    countsLoneEvents: false,
    revisionsIn: (entries) => revisionLogOf(new StoreDraft(entries, 0, {})),
    oldRecordsIn(entries) {
      if (entries.sorted?.() === undefined || entries.tree?.generation() === movedGeneration) return null;
      const draft = new StoreDraft(entries, 0, {});
      if (!draft.hasOldRecords) movedGeneration = draft.tree.generation();
      return draft.hasOldRecords ? { step: () => draft.moveRecords() } : null;
    },
    changesIn: (entries, context) =>
      isImporting() ? null : pastChangesOf(new StoreDraft(entries, 0, context)),
    earlyCommandOf: (scheduled, isRemoved) =>
      earlyCheckOf(scheduled, isRemoved ? "expireNow" : "expireIfForbidden"),
    isImporting,
  };
}

function revisionLogOf(draft: StoreDraft): KeptRevisions | null {
  const { revisionLog } = draft;
  return (
    revisionLog && {
      storedBytes: revisionLog.chunks.storedBytes,
      countedBytes: revisionLog.countedBytes,
      needsTrim: (retention) => revisionLog.needsTrim(retention),
      trim: (retention) => draft.trimRevisionLog(retention),
    }
  );
}

/** etcd's requests about leases share a tag, although a grant reads the time and a revocation does not. */
function kindOf(call: Uint8Array): number {
  if (call[0] !== ETCD_TAG) return call[0] ?? 0;
  const outer = etcdTypeOf(call) === "lease" ? unlessMalformed(() => decodeEtcdRequest(call)) : null;
  return outer?.type === "lease" ? kindOf(encodeRequest(outer.request)) : 256 + (call[1] ?? 0);
}

/**
 * The command that takes the place of a lease's scheduled check, when the lease's owner is removed or loses a
 * right to write. Null if the scheduled command stays.
 */
function earlyCheckOf(scheduled: Uint8Array, type: "expireNow" | "expireIfForbidden"): Uint8Array | null {
  const request = unlessMalformed(() => decodeRequest(scheduled));
  const isCheck = request?.type === "expire" || request?.type === "expireIfForbidden";
  return isCheck ? encodeRequest({ type, lease: request.lease }) : null;
}

/**
 * The first keys that these waiting requests name, so that a replica can read their pages ahead. Malformed
 * operations name none.
 */
function namedKeys(requests: readonly Pick<Request, "operations">[]): Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const operation of requests.flatMap(({ operations }) => operations).slice(0, OPERATIONS_AHEAD_MAX)) {
    if (keys.length >= KEYS_AHEAD_MAX) break;
    if (!KINDS_WITH_KEYS.includes(operation[0])) continue;
    for (const key of unlessFailing(() => keysOf(operation.subarray(1))) ?? []) keys.push(key);
  }
  return keys;
}

function keysOf(call: Uint8Array): Uint8Array[] {
  if (isEtcdRequest(call)) return etcdKeysOf(call);
  if (!isStoreRequest(call)) return [decodePlain(call).key];
  const request = decodeRequest(call);
  const parts = request.type === "transaction" ? [...request.compare, ...request.success] : [];
  return parts.flatMap((part) => ("key" in part ? [encodeUtf8(part.key)] : []));
}

function etcdKeysOf(call: Uint8Array): Uint8Array[] {
  const request = decodeEtcdRequest(call);
  if (request.type === "puts") return request.puts.map(({ key }) => key);
  const steps = request.type === "transaction" ? request.success : [];
  return steps.flatMap((step) => {
    if (step.type === "transaction") return [];
    return [step.type === "put" ? step.key : step.keys.start];
  });
}

/** The revisions that the results of the store's transactions and pages name. */
function storeRevisions(state: PagedMap): ReadRevisions {
  return {
    now(restoreMark) {
      if (state.entries?.tree === undefined) return { revisions: [0, 0], hasAllEvents: false };
      const draft = new StoreDraft(state.entries, 0, { restoreMark });
      const revisions = [draft.revision, draft.revisionLog?.revision ?? 0];
      return { revisions, hasAllEvents: draft.revision > 0 && draft.deletion === null };
    },
    erase(query, result) {
      const kind = revisionKindOf(query, result);
      if (kind !== undefined) setRevision(result, kind, 0);
      return kind;
    },
    dependsOn(query, keys) {
      const intervals = isTransactionRequest(query)
        ? intervalsOf(decodeRequest(query) as TransactionRequest)
        : etcdIntervalsOf(decodeEtcdRequest(query));
      return intervals.some((interval) => keys.some((key) => contains(interval, key)));
    },
  };
}

function revisionKindOf(query: Uint8Array, result: Uint8Array): number | undefined {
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
