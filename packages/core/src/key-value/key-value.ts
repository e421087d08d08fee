import type { Digest } from "../kernel/ids.ts";
import { present } from "../kernel/invariant.ts";
import type { EventFilter, Invocation } from "../service/interface/invocation.ts";
import { MalformedOperation, type Service, type ServiceId } from "../service/interface/service.ts";
import { PagedMap } from "../service/storage/paged-map.ts";
import { WORK } from "../service/values/work.ts";
import type { Entries } from "../state-tree/state-tree.ts";
import { LIMITS } from "../wire/limits.ts";
import { DecodeError } from "../wire/reader.ts";
import { type AccessRule, AccessRules, ALL_RIGHTS, type Rights } from "./access.ts";
import { decodeImportStep, IMPORT_KEY, isImportStep, runImportStep } from "./etcd/import-step.ts";
import { decodeEtcdRequest, isEtcdRequest } from "./etcd/requests.ts";
import { encodeEtcdResult } from "./etcd/results.ts";
import { runEtcdRequest } from "./etcd/run-request.ts";
import { runDeletionStep } from "./large-deletions.ts";
import { DELETION_LIMITS } from "./limits.ts";
import { DELETION_KEY, DELETION_STEP_TAG, DeletionPending } from "./pending-deletion.ts";
import { decodePlain, encodeExisted, encodeValue, PlainTag } from "./plain-operations.ts";
import { importRefusal, ownRequestRefusal } from "./refusal.ts";
import { decodeRequest, isStoreRequest } from "./requests.ts";
import { atomically, runRequest } from "./run-request.ts";
import { StoreDraft } from "./store-draft.ts";
import { HEADER_KEY } from "./store-header.ts";

const DECODED_BYTES_MAX = 16_384;

/** Name and version of the built-in service. */
export const KEY_VALUE: ServiceId = { name: "key-value", version: "1" };

/**
 * Whether a service is the store. The id decides, because it is equal at all replicas, whatever a program has
 * wrapped around the service.
 */
export function isKeyValue({ id }: Service): boolean {
  return id?.name === KEY_VALUE.name && id.version === KEY_VALUE.version;
}

/**
 * The built-in service: values under keys. A key is any well-formed text, a value any bytes. Ranges,
 * transactions and leases need an invocation and a state tree. A store in which nobody has used them holds
 * nothing but its keys and values.
 *
 * While the store keeps no revisions, a plain put or delete changes the map directly. Every other write runs
 * on a `StoreDraft`, which updates the ordered index and the leases and buffers all changes in
 * `PendingWrites`. The draft's `commit` emits the events and applies the changes, so an operation that throws
 * changes nothing.
 */
export class KeyValue implements Service {
  readonly id: ServiceId = KEY_VALUE;
  readonly state: PagedMap;
  /** Set only if the store has access rules. Without the method, every reader may read all events. */
  mayReadEvents?: (client: Digest, filter: EventFilter) => boolean;
  #access: AccessRules | null = null;
  /**
   * The generation of the tree in which the store was found to keep no revisions. It saves a plain write the
   * lookup of `HEADER_KEY`.
   */
  #plainGeneration = -1;
  /** The same for a store without a pending deletion, a plain read and `DELETION_KEY`. */
  #settledGeneration = -1;
  /** The same for a store without an unfinished import, any operation and `IMPORT_KEY`. */
  #openGeneration = -1;

  constructor(options: { readonly pageCount?: number } = {}) {
    this.state = new PagedMap(options);
  }

  /**
   * Sets the access rules: whatever they do not grant is denied. Every replica must call this with the same
   * rules before the first command of an epoch. Returns the function that undoes the call.
   */
  restrict(rules: readonly AccessRule[]): () => void {
    const access = this.#access;
    const mayReadEvents = this.mayReadEvents;
    this.#access = new AccessRules(rules);
    // A filter by prefix is checked like a key: if a granted prefix covers that key, it covers all keys that
    // begin with it.
    this.mayReadEvents = (client, { key }) => this.rightsOf(client).allows("read", key);
    return () => {
      this.#access = access;
      if (mayReadEvents === undefined) delete this.mayReadEvents;
      else this.mayReadEvents = mayReadEvents;
    };
  }

  /** The client's rights to read and write keys. */
  rightsOf(client: Digest): Rights {
    return this.#access === null ? ALL_RIGHTS : this.#access.of(client);
  }

  /** Whether an import has begun and not ended. */
  get isImporting(): boolean {
    const { entries } = this.state;
    if (entries?.tree === undefined || entries.tree.generation() === this.#openGeneration) return false;
    if (entries.get(IMPORT_KEY) !== undefined) return true;
    this.#openGeneration = entries.tree.generation();
    return false;
  }

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    if (operation[0] === DELETION_STEP_TAG && invocation?.isScheduled === true)
      return runDeletionStep(present(this.state.entries, "a tree for a deletion"), invocation);
    if (this.isImporting && invocation?.isScheduled !== true && !isImportStep(operation))
      throw importRefusal();
    if (isStoreRequest(operation)) return this.#request(operation, invocation, false);
    const plain = decoded(decodePlain, operation);
    if (plain.tag === PlainTag.Get) throw new MalformedOperation("a question, not a command");
    const { key } = plain;
    this.#access?.of(callerOf(invocation)).checkKey("write", key);
    const entries = this.#entriesWithRevisions();
    if (entries === null) {
      return encodeExisted(
        plain.tag === PlainTag.Put ? this.state.put(key, plain.value) : this.state.delete(key),
      );
    }
    return atomically(entries, present(invocation, "an invocation where revisions are kept"), 1, (draft) =>
      encodeExisted(plain.tag === PlainTag.Put ? draft.put(key, plain.value, 0) : draft.delete(key)),
    );
  }

  query(question: Uint8Array, invocation?: Invocation): Uint8Array {
    if (this.isImporting && !isImportStep(question)) throw importRefusal();
    if (isStoreRequest(question)) return this.#request(question, invocation, true);
    const { tag, key } = decoded(decodePlain, question);
    if (tag !== PlainTag.Get) throw new MalformedOperation("a question that would change the state");
    this.#access?.of(callerOf(invocation)).checkKey("read", key);
    const value = this.state.get(key);
    if (value !== undefined) this.#awaitRemoval(key);
    if (value === undefined || value.length < LIMITS.resultBytesMax || invocation?.isBundled !== true)
      return encodeValue(value);
    if (invocation.work !== undefined) invocation.work.units += value.length / WORK.readBytesPerUnit;
    throw ownRequestRefusal();
  }

  #request(operation: Uint8Array, invocation: Invocation | undefined, isQuery: boolean): Uint8Array {
    if (invocation === undefined) throw new MalformedOperation("an operation that needs an invocation");
    // Long values need no decoding, so only the beginning of a request counts.
    if (invocation.work !== undefined)
      invocation.work.units += Math.min(operation.length, DECODED_BYTES_MAX) / WORK.decodedBytesPerUnit;
    const request = decoded(decodeAnyRequest, operation);
    const entries = present(this.state.entries, "a state tree for ranges, transactions and leases");
    this.#plainGeneration = -1;
    this.#settledGeneration = -1;
    const { caller } = invocation;
    const context = { caller, rights: this.rightsOf(caller), isQuery, invocation };
    if ("type" in request) return runRequest(entries, request, context);
    try {
      if ("etcd" in request) return runEtcdRequest(entries, request.etcd, context);
      this.#openGeneration = -1;
      return runImportStep(entries, request, context);
    } catch (error) {
      return repeatLater(error, entries, invocation);
    }
  }

  /** Throws {@link DeletionPending} if a stored key is deleted already. */
  #awaitRemoval(key: Uint8Array): void {
    const { entries } = this.state;
    if (entries?.tree === undefined || entries.tree.generation() === this.#settledGeneration) return;
    if (entries.get(DELETION_KEY) === undefined) this.#settledGeneration = entries.tree.generation();
    else new StoreDraft(entries, 0, {}).get(key);
  }

  /** The store's entries if it keeps revisions, else null. */
  #entriesWithRevisions(): Entries | null {
    const { entries } = this.state;
    if (entries?.tree === undefined || entries.tree.generation() === this.#plainGeneration) return null;
    if (entries.get(HEADER_KEY) !== undefined) return entries;
    this.#plainGeneration = entries.tree.generation();
    this.#settledGeneration = this.#plainGeneration;
    return null;
  }
}

/**
 * Has a gateway repeat a request that would wait long, and throws any other error again. A request that waits
 * in the replicas holds up the gateway's reads and renewals. Near the end it waits there, so that it has a
 * turn before the next deletion.
 */
function repeatLater(error: unknown, entries: Entries, invocation: Invocation): Uint8Array {
  if (!(error instanceof DeletionPending)) throw error;
  const { queueFromKeys, smallQueueFromKeys, smallStateBytes } = DELETION_LIMITS;
  const size = invocation.stateSize?.();
  const isSmall = size !== undefined && size.countedBytes <= smallStateBytes;
  if (error.remaining <= (isSmall ? smallQueueFromKeys : queueFromKeys)) throw error;
  const { revisionLog } = new StoreDraft(entries, 0, invocation);
  if (revisionLog === null) throw error;
  return encodeEtcdResult({ revision: revisionLog.revision, answer: { type: "deleting" } });
}

function decodeAnyRequest(operation: Uint8Array) {
  if (!isEtcdRequest(operation)) return decodeRequest(operation);
  return isImportStep(operation) ? decodeImportStep(operation) : { etcd: decodeEtcdRequest(operation) };
}

function callerOf(invocation: Invocation | undefined): Digest {
  return present(invocation, "an invocation in a store with access rules").caller;
}

function decoded<T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T {
  try {
    return decode(bytes);
  } catch (error) {
    if (error instanceof DecodeError) throw new MalformedOperation(error.message);
    throw error;
  }
}
