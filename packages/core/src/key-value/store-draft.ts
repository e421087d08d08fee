import { present } from "../kernel/invariant.ts";
import { FinalEvent } from "../service/interface/final-event.ts";
import type { Invocation, ServiceEvent } from "../service/interface/invocation.ts";
import type { Retention } from "../service/interface/service-traits.ts";
import { VALUE_BYTES_MAX } from "../service/storage/entries.ts";
import { WORK } from "../service/values/work.ts";
import type { Entries, TreeView } from "../state-tree/state-tree.ts";
import { type Interval, NO_BYTES, remainderOf } from "./bytes.ts";
import { type Batch, type KeyIndex, TreeIndex } from "./key-index.ts";
import {
  type Found,
  type Indexed,
  NO_REVISIONS,
  olderRevisions,
  revisionsAfter,
  saveFirstRevision,
} from "./key-revisions.ts";
import { CHOSEN_BASE } from "./lease-id.ts";
import { Leases } from "./leases.ts";
import { BuiltIndex } from "./level-9/built-index.ts";
import { moveEntries } from "./level-9/moving-maps.ts";
import { DELETION_LIMITS, STORE_LIMITS } from "./limits.ts";
import {
  covers,
  DELETION_KEY,
  DeletionPending,
  encodeDeletion,
  type PendingDeletion,
} from "./pending-deletion.ts";
import { PendingWrites, RecordKind } from "./pending-writes.ts";
import { ownRequestRefusal, StoreRefusal } from "./refusal.ts";
import { EventType, encodeChange, type Stored } from "./results.ts";
import { RevisionLog } from "./revisions/revision-log.ts";
import { mapsAt, readHeader, writeHeader } from "./store-header.ts";

type DraftContext = Pick<Invocation, "restoreMark" | "work" | "isBundled" | "requestStep">;

/**
 * The store as one operation sees and changes it. Nothing reaches the state before `commit`.
 *
 * Once the store keeps revisions, each change of a key is an event, and the store's revision is the number of
 * its last event. A revision is therefore also a cursor of events.
 */
export class StoreDraft {
  readonly leases: Leases;
  readonly tree: TreeView;
  /** The maximum size of the operation's events. */
  changeBytesMax: number = STORE_LIMITS.changeBytesMax;
  /** The size of the values that the operation has removed. */
  #removedBytes = 0;
  readonly #writes: PendingWrites;
  readonly #index: KeyIndex;
  readonly #events: ServiceEvent[] = [];
  readonly #expectedChanges: number;
  readonly #restoreMark: number;
  readonly #invocation: DraftContext;
  /** The operation's work before this draft. An operation may run on two drafts. */
  readonly #workBefore: number;
  #changes = 0;
  #largeDeletions = 0;
  /**
   * The deletion that an earlier operation has left to steps, and the one that this operation leaves. At most
   * one exists.
   */
  #awaited: PendingDeletion | null;
  #postponed: PendingDeletion | null = null;
  /** The revision before this operation's changes; 0 while the store keeps none. */
  #baseRevision: number;
  #movedTo: Uint8Array | null;
  #revisionLog: RevisionLog | null;
  /** Whether the header must be written even if the operation emits no event. */
  #hasNewHeader = false;

  /**
   * The revision of all changes of an operation is the number of its last event, so the draft must know the
   * number of changes in advance. After a restore, revisions and lease ids continue above `restoreMark`.
   */
  constructor(entries: Entries, expectedChanges: number, invocation: DraftContext) {
    const { restoreMark = 0, work } = invocation;
    this.tree = present(entries.tree, "entries in a state tree");
    this.#writes = new PendingWrites(entries, work);
    this.#invocation = invocation;
    this.#workBefore = this.#writes.work.units;
    this.#restoreMark = restoreMark;
    const header = readHeader(this.#writes, restoreMark);
    const openMap = mapsAt(header.movedTo);
    this.#index = this.#writes.isSorted
      ? new TreeIndex(this.#writes, openMap(RecordKind.KeyRevisions, this.#writes))
      : new BuiltIndex(this.#writes, this.tree, header.scanPosition);
    this.leases = new Leases(this.#writes, openMap, restoreMark);
    this.#baseRevision = header.revision;
    this.#awaited = header.deletion;
    this.#expectedChanges = expectedChanges + (header.deletion?.remaining ?? 0);
    this.#movedTo = header.movedTo;
    this.#revisionLog = header.revisionLog;
  }

  /** The store's revision after the operation; 0 while the store keeps none. */
  get revision(): number {
    return this.#baseRevision === 0 ? 0 : this.#baseRevision + this.#expectedChanges;
  }

  /** The operation's changes, with those that it leaves to steps. */
  get changes(): number {
    return this.#changes + (this.#postponed?.remaining ?? 0);
  }

  /**
   * The keys that are deleted and not yet removed. If an earlier operation has deleted them, reading one
   * throws, as does any change.
   */
  get deletion(): PendingDeletion | null {
    return this.#postponed ?? this.#awaited;
  }

  get mayPostpone(): boolean {
    return this.#invocation.requestStep !== undefined;
  }

  /** Whether the operation has removed as many bytes as one step may. */
  get isFull(): boolean {
    return this.#removedBytes >= DELETION_LIMITS.stepBytes;
  }

  get isIndexed(): boolean {
    return this.#index.scanPosition === null;
  }

  /** Whether the keys are those of a sorted state tree, in which a count costs the same for any interval. */
  get isSorted(): boolean {
    return this.#writes.isSorted;
  }

  /** Whether {@link moveRecords} has work. */
  get hasOldRecords(): boolean {
    return this.isSorted && this.#movedTo !== null;
  }

  /** Null until the first request of etcd's API. */
  get revisionLog(): RevisionLog | null {
    return this.#revisionLog;
  }

  /** Called when the result exceeds the usual limit. Throws if the reply has other results too. */
  checkIsAlone(): void {
    if (this.#invocation.isBundled === true) throw ownRequestRefusal();
  }

  /** Counts bytes that the operation hashes or compares. */
  countScanned(bytes: number): void {
    this.#writes.work.units += bytes / WORK.scannedBytesPerUnit;
  }

  /**
   * Called before each comparison and step of a transaction. Throws if the earlier ones have done too much
   * work.
   */
  checkWork(advice = "divide the transaction"): void {
    const { transactionWorkMax } = STORE_LIMITS;
    if (this.#writes.work.units - this.#workBefore <= transactionWorkMax) return;
    const limit = `one transaction may do ${transactionWorkMax} units of work`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: ${advice}`);
  }

  /** Turns on the revision log before the operation's first change. The index must be complete. */
  keepRevisionLog(): void {
    this.#revisionLog ??= RevisionLog.begin(this.#writes, mapsAt(this.#movedTo), this.#baseRevision);
    this.#hasNewHeader = true;
  }

  /**
   * Gives the following changes a revision of their own. Every revision of an operation must have the
   * expected number of changes.
   */
  beginRevision(): void {
    present(this.#revisionLog, "a revision log for several revisions").endRevision();
    this.#baseRevision += this.#changes;
    this.#changes = 0;
  }

  /** Forbids reads of the revision log below an etcd revision. */
  compact(revision: number): void {
    present(this.#revisionLog, "a revision log to compact").compact(revision);
    this.#hasNewHeader = true;
  }

  /** Trims the revision log and commits, on a draft without changes. Returns whether there was work. */
  trimRevisionLog(retention: Retention): boolean {
    if (this.#revisionLog?.needsTrim(retention) !== true) return false;
    this.#revisionLog.trim(retention);
    this.#hasNewHeader = true;
    this.commit({ emit: () => undefined });
    return true;
  }

  /** Moves the next entries that feature level 9 has stored in nodes, and commits, on a draft without changes. */
  moveRecords(): void {
    const versions = this.#revisionLog?.chunks.indexRecords ?? this.#writes;
    this.#movedTo = moveEntries((kind) => (kind === RecordKind.Version ? versions : this.#writes));
    this.#hasNewHeader = true;
    this.commit({ emit: () => undefined });
  }

  /** Throws {@link DeletionPending} while steps remove the keys of an earlier operation. */
  awaitDeletion(): void {
    if (this.#awaited !== null) throw new DeletionPending(this.#awaited);
  }

  /** Sets which keys the operation leaves to steps. */
  postpone(deletion: PendingDeletion): void {
    this.#postponed = deletion;
  }

  /**
   * Makes the operation a step of the pending deletion. It must remove or postpone all keys of that deletion.
   */
  resumeDeletion(): PendingDeletion {
    const deletion = present(this.#awaited, "a deletion for each step");
    this.#awaited = null;
    this.#writes.set(DELETION_KEY, undefined);
    this.#revisionLog?.continueRevision();
    return deletion;
  }

  /** Turns on revisions and events, unless the store keeps them already. */
  keepRevisions(): void {
    if (this.#baseRevision > 0) return;
    this.#baseRevision = this.#restoreMark + 1;
    if (this.#restoreMark > 0) saveFirstRevision(this.#writes, this.#baseRevision);
    this.#events.push({ type: EventType.Start, key: NO_BYTES, data: NO_BYTES });
  }

  extendIndex(): void {
    if (this.isIndexed) return;
    this.#index.extend?.();
    this.#hasNewHeader = true;
  }

  value(key: Uint8Array): Uint8Array | undefined {
    return this.#writes.get(key);
  }

  /** Hints that the values of the first `count` of these keys are read next. */
  readAhead(keys: readonly { key: Uint8Array; copy?: Uint8Array | undefined }[], count: number): void {
    this.#writes.readAhead(() => keys.slice(0, count).flatMap(({ key, copy }) => (copy ? [] : [key])));
  }

  get(key: Uint8Array): Found | null {
    const value = this.value(key);
    if (value === undefined) return null;
    if (this.#baseRevision === 0) return { value, revisions: NO_REVISIONS, etcdRevisions: NO_REVISIONS };
    const entry = this.#index.get(key);
    const revisions = entry?.revisions ?? olderRevisions(this.#writes, this.#restoreMark);
    if (this.#awaited !== null && covers(this.#awaited, key, revisions.lease)) this.awaitDeletion();
    return { value, revisions, etcdRevisions: entry?.etcdRevisions ?? revisions };
  }

  /**
   * Up to `count` keys of an interval, as views that are valid until `commit`. The index must be complete.
   */
  batch(interval: Interval, count: number, reverse = false): Batch<Indexed> {
    const { keys: listed, isCut } = this.#index.list(interval, count, reverse);
    const keys = listed.map(({ key, entry: { revisions: own, etcdRevisions, copy, size } }) => {
      const revisions = own ?? olderRevisions(this.#writes, this.#restoreMark);
      if (this.#awaited !== null && covers(this.#awaited, key, revisions.lease)) this.awaitDeletion();
      return { key, revisions, etcdRevisions: etcdRevisions ?? revisions, copy, size };
    });
    return { keys, isCut };
  }

  /** As {@link batch}, and continues after each cut when the caller has taken the keys before it. */
  *list(interval: Interval, count: number, reverse = false): Generator<Indexed> {
    for (let rest = interval, left = count; ;) {
      const { keys, isCut } = this.batch(rest, left, reverse);
      yield* keys;
      if (!isCut) return;
      rest = remainderOf(rest, (keys.at(-1) as Indexed).key, reverse);
      left -= keys.length;
    }
  }

  /** Copies of the first stored keys of an interval, also of those that await their removal. */
  keysOf(interval: Interval, count: number): Batch<Uint8Array> {
    const { keys, isCut } = this.#index.list(interval, count, false);
    return { keys: keys.map(({ key }) => key.slice()), isCut };
  }

  /** The number of keys in an interval, or some number above `max`. */
  count(interval: Interval, max: number = Number.POSITIVE_INFINITY): number {
    let count = 0;
    for (const keys of this.#index.counts(interval)) {
      count += keys;
      if (count > max) break;
      if (!this.isSorted) this.checkWork("delete in parts");
    }
    return count;
  }

  /**
   * Writes a key and attaches it to `lease` (0 for none) in place of its former lease. Returns whether the
   * key existed.
   */
  put(key: Uint8Array, value: Uint8Array, lease: number): boolean {
    if (this.#awaited !== null) this.awaitDeletion();
    if (this.#postponed !== null && covers(this.#postponed, key, 0))
      throw new StoreRefusal(
        "UNSUPPORTED",
        "a transaction cannot put a key into a large range that it has deleted",
      );
    const before = this.get(key);
    this.#writes.set(key, value);
    const former = before?.revisions.lease ?? 0;
    if (former !== lease && former !== 0) this.leases.detach(former, [key]);
    if (former !== lease && lease !== 0) this.leases.attach(lease, key);
    this.#recordChange(key, before, {
      value,
      revisions: revisionsAfter(before?.revisions, this.revision, lease),
    });
    return before !== null;
  }

  /** Returns whether the key existed. */
  delete(key: Uint8Array): boolean {
    const before = this.get(key);
    if (before === null) return false;
    this.awaitDeletion();
    if (before.value.length > VALUE_BYTES_MAX) this.#countLarge();
    this.#removedBytes += before.value.length;
    this.#writes.set(key, undefined);
    if (before.revisions.lease !== 0) this.leases.detach(before.revisions.lease, [key]);
    if (this.#baseRevision > 0) this.#index.delete(key);
    this.#recordChange(key, before, null);
    return true;
  }

  /**
   * Deletes keys of the index until {@link isFull}, as the operation's only access to keys. For ascending
   * keys this costs far less than `delete`.
   */
  deleteUntilFull(keys: readonly Uint8Array[]): void {
    if (keys.length > 0) this.awaitDeletion();
    const leased = new Map<number, Uint8Array[]>();
    this.#index.takeAll(keys, (key, entry) => {
      const value = entry.copy ?? present(this.#writes.get(key, true), "a value for each key of the index");
      const revisions = entry.revisions ?? olderRevisions(this.#writes, this.#restoreMark);
      if (revisions.lease !== 0 && !leased.has(revisions.lease)) leased.set(revisions.lease, []);
      leased.get(revisions.lease)?.push(key);
      this.#removedBytes += value.length;
      this.#writes.discard(key);
      this.#recordChange(key, { value, revisions, etcdRevisions: entry.etcdRevisions ?? revisions }, null);
      return !this.isFull;
    });
    for (const [lease, attached] of leased) this.leases.detach(lease, attached);
  }

  /** Emits the events and then applies the writes. The events come first, because `emit` may throw. */
  commit(invocation: Pick<Invocation, "emit">): void {
    const bytes = this.#events.reduce(
      (sum, { type, key, data }) => sum + type.length + key.length + data.length,
      0,
    );
    if (bytes > this.changeBytesMax) {
      const limit = `the keys and values that one operation changes may have ${this.changeBytesMax} bytes`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}, not ${bytes}: divide the transaction`);
    }
    for (const event of this.#events) invocation.emit(event);
    if (this.#postponed !== null) {
      this.#writes.set(DELETION_KEY, encodeDeletion(this.#postponed));
      this.#invocation.requestStep?.();
    }
    if (this.#events.length > 0 || this.#hasNewHeader) {
      const deletion = this.#postponed ?? this.#awaited;
      const revision = this.revision - (deletion?.remaining ?? 0);
      const { scanPosition } = this.#index;
      const movedTo = this.#movedTo;
      writeHeader(this.#writes, {
        revision,
        deletion,
        scanPosition,
        revisionLog: this.#revisionLog,
        movedTo,
      });
    }
    this.#writes.commit();
  }

  #countLarge(): void {
    const { largeDeletionsMax } = STORE_LIMITS;
    this.#largeDeletions += 1;
    if (this.#largeDeletions <= largeDeletionsMax) return;
    const limit = `one operation may delete ${largeDeletionsMax} values above ${VALUE_BYTES_MAX} bytes`;
    throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: delete in parts`);
  }

  #recordChange(key: Uint8Array, before: Found | null, stored: Stored | null): void {
    this.#changes += 1;
    this.#writes.work.units += (stored?.value.length ?? 0) / WORK.storedBytesPerUnit;
    if (this.#changes > STORE_LIMITS.changesMax) {
      const limit = `one operation may change ${STORE_LIMITS.changesMax} keys`;
      throw new StoreRefusal("LIMIT_EXCEEDED", `${limit}: delete a larger range in parts, with a limit`);
    }
    if (this.#baseRevision === 0) return;
    const revisionLog = this.#revisionLog;
    revisionLog?.record(
      this.#baseRevision + this.#changes,
      key,
      before && { value: before.value, revisions: before.etcdRevisions },
      stored === null,
    );
    if (stored !== null) {
      const { lease } = stored.revisions;
      let etcdRevisions = revisionLog && revisionsAfter(before?.etcdRevisions, revisionLog.revision, lease);
      if (lease >= CHOSEN_BASE)
        etcdRevisions &&= { ...etcdRevisions, chosenLease: this.leases.get(lease).chosen };
      this.#index.set(key, stored.value, stored.revisions, etcdRevisions);
    }
    const type = stored === null ? EventType.Delete : EventType.Put;
    this.#events.push(new FinalEvent(type, key, encodeChange({ revision: this.revision, stored })));
  }
}
