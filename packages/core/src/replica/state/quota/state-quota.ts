import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { StateSize } from "../../../service/interface/invocation.ts";
import type { Service } from "../../../service/interface/service.ts";
import type { KeptHistory, Retention, ServiceTraits } from "../../../service/interface/service-traits.ts";
import { hashedKeyOf, orderedKeyOf } from "../../../state-tree/ordered/text-keys.ts";
import type { Entries, StateTree } from "../../../state-tree/state-tree.ts";
import { isUser } from "../../../wire/clients/accounts.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { DISK_ROUND, readingOf } from "../../../wire/peers/clock-reading.ts";
import { Reader } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import type { AttachmentRecords } from "../attachments/attachment-records.ts";
import { hasStorageAccount, RETENTION_LIMITS } from "../retention/retention.ts";
import type { Shares } from "../retention/shares.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { AMPLE, DiskReports } from "./disk-reports.ts";
import { type EntryChange, Journal } from "./journal.ts";
import { Owners } from "./owners.ts";
import { holdingsOf, type QuotaStatus } from "./quota-status.ts";
import { SequenceShares } from "./sequence-shares.ts";
import { type AccountedParts, StorageAccount } from "./storage-account.ts";

/** These limits decide results, so a change needs a feature level. */
export const QUOTA_LIMITS = {
  /**
   * While the state has this much room, 8 MiB, commands run without a journal. One larger command can
   * therefore exceed the quota.
   */
  uncheckedRoomBytes: 8_388_608,
  /** A scheduled command that finds no room runs again after this time. */
  retryMillis: 10_000,
  /** The most identities that have a share of their own. */
  sharesMax: 1_000,
} as const;

/** From feature level 7, scheduled commands may exceed each limit by these bytes, so that they run in time. */
const SCHEDULED_EXCESS = { share: 16_777_216, quota: 67_108_864, disks: 4_194_304 } as const;

const RECORD_KEY = Uint8Array.of(0);
const NO_RECORD = Uint8Array.of(0);
const DISKS_FULL = "the replicas' disks are nearly full: delete data, or give the replicas more disk space";
const NO_EXCESS = { share: 0, quota: 0, disks: 0 };
const UNLIMITED = Number.POSITIVE_INFINITY;

interface StateQuotaOptions extends AccountedParts {
  readonly faults: FaultModel;
  readonly hash: Hash;
  readonly hostKeys: readonly Digest[];
  readonly service: Service;
  readonly traits: ServiceTraits;
  readonly shares: Shares;
  readonly attachments?: AttachmentRecords | undefined;
}

interface WatchedEntries extends Entries {
  onWrite: ((key: Uint8Array, value: Uint8Array | undefined) => void) | null;
}

/**
 * Refuses commands that grow the state beyond its quota, their caller's share or the room on the disks
 * (docs/adr/quota.md). Near a limit, the writes of a command to the tree are noted in a `Journal`, and undone
 * if they do not fit. A state of pages asks before it commits.
 */
export class StateQuota implements DirectPart {
  readonly part: Part = Part.Quota;
  readonly disks: DiskReports;
  /** Undefined below feature level 6. */
  readonly account: StorageAccount | undefined;
  /** Undefined below feature level 6, and while no identity has a share. */
  sequences: SequenceShares | undefined;
  /** Whether commands must run between {@link begin} and {@link commit} or {@link abort}. */
  isActive = false;
  /**
   * Whether full disks have refused a command of the running entry. `CheckpointWork` resets it after each
   * entry.
   */
  hasDiskRefusal = false;
  /** Whether the service keeps its state in pages of its own, and not in the tree. */
  readonly isPaged: boolean;
  readonly #options: StateQuotaOptions;
  readonly #quotaBytes: number;
  #tree!: StateTree;
  #serviceEntries!: WatchedEntries;
  /** This part's entries; null until the state is a tree. */
  #records: Entries | null = null;
  /** Null if no identity has a share or owns an entry. */
  #owners: Owners | null = null;
  /**
   * The size of a state of pages, as measured once and then changed by each command; null while nothing
   * limits the state.
   */
  #pagedBytes: number | null = null;
  #journal: Journal | null = null;
  /**
   * Whether the running command began near a limit. This decides, and not the journal, which replicas may
   * keep for former owners.
   */
  #wasNearLimit = false;
  /** What the running command has reserved, and why it could not. */
  #reservedBytes = 0;
  #refusal: string | null = null;
  #excess = NO_EXCESS;
  #refusedCount = 0;

  constructor(options: StateQuotaOptions) {
    const { parameters, service } = options;
    this.#options = options;
    this.disks = new DiskReports(options.hostKeys, options.faults.oneCorrect);
    this.isPaged = service.state.moveInto === undefined;
    this.#quotaBytes = parameters.quotaBytes ?? UNLIMITED;
    const own = { bytes: () => this.#serviceBytes, history: () => this.#history() };
    if (hasStorageAccount(parameters)) this.account = new StorageAccount(options, own, this.disks);
  }

  /** Undefined while the state is not a tree. */
  get status(): QuotaStatus | undefined {
    if (this.#records === null) return undefined;
    const { account } = this;
    let holdings: ReturnType<typeof holdingsOf> | undefined;
    const read = () =>
      (holdings ??= holdingsOf(this.#options.shares, this.#usageOf, account, this.sequences));
    return {
      bytes: this.#countedBytes(true),
      quotaBytes: this.#options.parameters.quotaBytes ?? null,
      diskRoomBytes: this.disks.capacity === AMPLE ? null : Math.max(0, this.#diskRoom),
      // Most readers of a status do not need the shares, each of which takes a read of the tree.
      get shares() {
        return read().shares;
      },
      get writers() {
        return read().writers;
      },
      get storage() {
        return account?.status;
      },
      events: { newest: this.#options.events.count, isErasing: this.#options.events.isErasing },
      refused: this.#refusedCount,
    };
  }

  /**
   * Equal at all replicas. Undefined while the state is not a tree, and for pages, which reach the tree only
   * at checkpoints.
   */
  get size(): StateSize | undefined {
    const { status } = this;
    if (status === undefined || this.isPaged) return undefined;
    const { bytes: countedBytes, quotaBytes, diskRoomBytes } = status;
    return { storedBytes: this.storedBytes, countedBytes, quotaBytes, diskRoomBytes };
  }

  /** The size of the service's state with its history, the idempotency keys, and the events. */
  get storedBytes(): number {
    const { events } = this.#options;
    return (
      this.#serviceBytes +
      this.#tree.bytesOf(Part.Idempotency) +
      (events.count > events.deleted ? events.bytesOf(events.deleted, events.count) : 0)
    );
  }

  get areDisksFull(): boolean {
    return this.#diskRoom <= 0;
  }

  /** The size of the changes that this replica has only in memory. It is not replicated. */
  get unsavedBytes(): number {
    return this.#tree.changedBytes;
  }

  get #serviceBytes(): number {
    return (
      this.#pagedBytes ?? this.#tree.bytesOf(this.isPaged ? Part.Pages : Part.Map) + this.#tree.ordered.bytes
    );
  }

  /** Whether more is stored than the retentions allow. */
  get needsTrim(): boolean {
    if (this.account?.needsTrim === true) return true;
    const history = this.#history();
    return history?.needsTrim(this.#retentionOf(history)) === true;
  }

  get #diskRoom(): number {
    const { capacity } = this.disks;
    return capacity === AMPLE ? UNLIMITED : capacity - (this.account?.fixedBytes ?? this.storedBytes);
  }

  /** Undefined before `attach`. */
  get serviceEntries(): WatchedEntries | undefined {
    return this.#serviceEntries;
  }

  /** Connects the quota to the tree, before {@link open}. */
  attach(tree: StateTree, serviceEntries: WatchedEntries): void {
    this.#tree = tree;
    this.#serviceEntries = serviceEntries;
  }

  open(records: Entries): void {
    this.#records = records;
    const input = new Reader(records.get(RECORD_KEY) ?? NO_RECORD);
    this.#pagedBytes = input.flag() ? input.u48() : null;
    this.disks.read(input);
    const owners = new Owners(records);
    const hasShares = !this.#options.shares.isEmpty;
    this.#owners = !this.isPaged && (hasShares || !owners.isEmpty) ? owners : null;
    if (this.account && hasShares && !this.isPaged)
      this.sequences = new SequenceShares(this.#options.shares, this.account.sequenceSizes, records);
    this.#activate();
    this.account?.onCheckpoint();
  }

  flush(): void {
    const records = present(this.#records, "an open quota at a checkpoint");
    this.account?.onCheckpoint();
    if (this.account) SequenceShares.flush(this.sequences, records);
    if (this.#pagedBytes === null && this.disks.isEmpty) return void records.delete(RECORD_KEY);
    const out = new Writer(256).u8(Number(this.#pagedBytes !== null));
    if (this.#pagedBytes !== null) out.u48(this.#pagedBytes);
    this.disks.write(out);
    records.put(RECORD_KEY, out.finish());
  }

  /** Has a state of pages measured again, because an upgrade may have converted it. */
  enterEpoch(): void {
    this.sequences?.enterEpoch();
    this.#pagedBytes = null;
  }

  /** Executes an authentic reading of a member, if the reading is a report on its disk. */
  takeReading(request: Request): void {
    const reading = readingOf(request);
    if (reading?.round !== DISK_ROUND) return;
    this.disks.add(request.client, request.timestamp, reading.clock);
    this.#activate();
    // The account must not read the size of pages from the tree, where it changes at checkpoints.
    if (this.account && this.isPaged && this.isActive) this.#pagedBytes ??= this.#measurePages();
  }

  /** To be called before a command. */
  begin(mayExceed = false): void {
    this.#excess = mayExceed ? SCHEDULED_EXCESS : NO_EXCESS;
    this.#reservedBytes = 0;
    this.#refusal = null;
    if (this.isPaged) this.#pagedBytes ??= this.#measurePages();
    this.#wasNearLimit = this.#isNearLimit;
    if (!this.isPaged && (this.#wasNearLimit || this.#owners !== null))
      this.#journal = new Journal(this.#serviceEntries, this.#options.hash);
  }

  /** Lets the running command exceed the limits as a scheduled one may, so that it can note an erasure. */
  allowExcess(): void {
    this.#excess = SCHEDULED_EXCESS;
  }

  /** The outcome of an announcement whose bytes do not fit. The disks may not have the other uploads yet. */
  refusalOfUpload(caller: Digest, bytes: number): Outcome | null {
    this.#excess = NO_EXCESS;
    if (this.isPaged && this.isActive) this.#pagedBytes ??= this.#measurePages();
    const isFull = this.#diskRoom < bytes + (this.#options.attachments?.totals.uploadBytes ?? 0);
    const reason = isFull
      ? DISKS_FULL
      : (this.#lackOfRoom(bytes, 0, bytes, 0) ?? this.#beyondShare(caller, bytes));
    return reason === null ? null : this.#refuse(reason);
  }

  /** Implements `Invocation.reserve` for a command with these events and scheduled commands. */
  reserve(bytes: number, eventBytes: number, scheduledBytes: number): void {
    if (!Number.isInteger(bytes)) throw new TypeError("reserve takes a whole number of bytes");
    const growth = this.#reservedBytes + bytes;
    this.#refusal = this.#lackOfRoom(growth, growth < 0 ? 0 : eventBytes, growth, scheduledBytes);
    if (this.#refusal !== null) throw new Error(this.#refusal);
    this.#reservedBytes = growth;
  }

  /** To be called after a command has thrown. Returns its outcome if the quota was the cause. */
  abort(): Outcome | null {
    this.#journal = null;
    return this.#refusal === null ? null : this.#refuse(this.#refusal);
  }

  /**
   * To be called after a command has returned. If its writes do not fit, undoes them and returns the
   * command's outcome.
   */
  commit(caller: Digest, eventBytes: number, scheduledBytes: number): Outcome | null {
    if (this.#pagedBytes !== null) this.#pagedBytes = Math.max(0, this.#pagedBytes + this.#reservedBytes);
    const journal = this.#journal;
    if (journal === null) return null;
    this.#journal = null;
    const changes = journal.dataChanges(this.#options.traits);
    const owner = accountOf(caller);
    const share = this.#options.shares.of(owner);
    const reason =
      this.#lackFor(changes, eventBytes, scheduledBytes) ?? this.#lackOfShare(caller, share, changes);
    if (reason === null) {
      for (const change of changes) this.#owners?.record(change, share === undefined ? undefined : owner);
      return null;
    }
    journal.undo();
    this.#tree.invalidate();
    return this.#refuse(reason);
  }

  /** To be called after each entry. Frees a part of the events and the history beyond their retentions. */
  trim(): void {
    this.sequences?.endEntry();
    if (this.account !== undefined) this.#options.events.trim(this.account.limits.events);
    const history = this.#history();
    history?.trim(this.#retentionOf(history));
  }

  /** A service without events has no history, which spares it the lookup. */
  #history(): KeptHistory | null {
    const { events, traits } = this.#options;
    if (this.#records === null || events.count === 0) return null;
    return traits.historyIn?.(this.#serviceEntries) ?? null;
  }

  #retentionOf(history: KeptHistory): Retention {
    if (this.account !== undefined) return this.account.retentionOf(history);
    const { historyBytesKept, compactedBytesKept } = RETENTION_LIMITS;
    const room = Math.min(this.#quotaBytes - this.#serviceBytes, this.#diskRoom) + history.storedBytes;
    const bytesKept = this.#options.parameters.historyBytesKept ?? Math.min(historyBytesKept, room / 2);
    return { bytesKept, compactedBytesKept };
  }

  #countedBytes(withHistory: boolean): number {
    const history = this.#history();
    if (!history) return this.#serviceBytes + this.#attachedBytes;
    return this.#serviceBytes - history.storedBytes + (withHistory ? history.countedBytes : 0);
  }

  #activate(): void {
    this.isActive = this.#quotaBytes < UNLIMITED || this.disks.capacity < AMPLE || this.#owners !== null;
    for (const map of [this.#serviceEntries, this.#tree.ordered])
      map.onWrite = this.isActive ? (key, value) => this.#onWrite(key, value, map) : null;
    if (!this.isActive) this.#pagedBytes = null;
  }

  /** Conversions and background steps write without a journal, and are never refused. */
  #onWrite(key: Uint8Array, value: Uint8Array | undefined, map: Entries | StateTree["ordered"]): void {
    if (this.#journal !== null) return this.#journal.note(key, value, map);
    if (value !== undefined || this.#owners === null) return;
    const { ordered } = this.#tree;
    if (map === ordered) return this.#owners.release(this.#options.hash(hashedKeyOf(key)));
    // An entry that has moved into the ordered tree keeps its owner.
    if (ordered.get(orderedKeyOf(key)) === undefined) this.#owners.release(this.#options.hash(key));
  }

  #measurePages(): number {
    const { state } = this.#options.service;
    let bytes = 0;
    for (let index = 0; index < state.pageCount; index += 1) bytes += state.page(index).length;
    return bytes;
  }

  get #isNearLimit(): boolean {
    const room = this.#quotaBytes - this.#serviceBytes - this.#attachedBytes;
    return Math.min(room, this.#diskRoom) < QUOTA_LIMITS.uncheckedRoomBytes;
  }

  #lackFor(changes: readonly EntryChange[], eventBytes: number, scheduledBytes: number): string | null {
    if (!this.#wasNearLimit) return null;
    const growth = changes.reduce((sum, each) => sum + each.bytesAfter - each.bytesBefore, 0);
    const added = changes.reduce(
      (sum, each) => sum + Math.sign(each.bytesAfter) - Math.sign(each.bytesBefore),
      0,
    );
    // The events of a deletion are not refused.
    const isExempt =
      added < 0 || (!this.#options.traits.countsLoneEvents && changes.every((each) => each.bytesAfter === 0));
    return this.#lackOfRoom(growth, isExempt ? 0 : eventBytes, 0, added < 0 ? 0 : scheduledBytes);
  }

  /**
   * Why the data cannot grow by `growth` bytes, of which `unwritten` are not in the state yet; null if it
   * can.
   */
  #lackOfRoom(growth: number, eventBytes: number, unwritten: number, scheduledBytes: number): string | null {
    // With the default retention the history gives way to the data. Otherwise every put grows the state, by what it replaces.
    const keepsHistory = this.#options.parameters.historyBytesKept !== undefined && Boolean(this.#history());
    const grows = growth > 0 || (keepsHistory && eventBytes > 0);
    if (grows && this.#countedBytes(keepsHistory) + unwritten > this.#quotaBytes + this.#excess.quota) {
      const remedy = keepsHistory ? "compact the history" : "delete data";
      return `the state would exceed its quota of ${this.#quotaBytes} bytes: ${remedy}, or raise the quota with destiny quota`;
    }
    // From feature level 6, old events make room for new ones.
    const besides = this.account === undefined ? eventBytes : scheduledBytes;
    const room = this.#diskRoom + this.#excess.disks;
    return growth + besides > 0 && room < unwritten + besides ? DISKS_FULL : null;
  }

  #lackOfShare(caller: Digest, share: number | undefined, changes: readonly EntryChange[]): string | null {
    if (share === undefined || this.#owners === null) return null;
    return this.#beyondShare(caller, this.#owners.growthOf(accountOf(caller), changes));
  }

  readonly #usageOf = (account: Digest): number =>
    (this.#owners?.usageOf(account) ?? 0) + (this.#options.attachments?.usageOf(account).chargedBytes ?? 0);

  get #attachedBytes(): number {
    return this.#options.attachments?.totals.chargedBytes ?? 0;
  }

  #beyondShare(caller: Digest, growth: number): string | null {
    const share = this.#options.shares.of(accountOf(caller)) ?? UNLIMITED;
    const usage = this.#usageOf(accountOf(caller));
    if (growth <= 0 || usage + growth <= share + this.#excess.share) return null;
    return `this ${isUser(caller) ? "organisation" : "client"} uses ${usage} bytes, and would exceed its share of ${share} bytes: delete data, or raise the share with destiny quota`;
  }

  #refuse(text: string): Outcome {
    this.#refusedCount += 1;
    if (text === DISKS_FULL) this.hasDiskRefusal = true;
    return { ok: false, code: OutcomeCode.QuotaExceeded, text };
  }
}
