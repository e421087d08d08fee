import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import type { StateSize } from "../../../service/interface/invocation.ts";
import { hashedKeyOf } from "../../../state-tree/ordered/text-keys.ts";
import type { Entries, StateTree } from "../../../state-tree/state-tree.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { DISK_ROUND, readingOf } from "../../../wire/peers/clock-reading.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import { AMPLE, type DiskReports } from "./disk-reports.ts";
import { type EntryChange, Journal } from "./journal.ts";
import { Owners } from "./owners.ts";
import { DISKS_FULL, NO_EXCESS, QuotaLimits, SCHEDULED_EXCESS } from "./quota-limits.ts";
import { holdingsOf, type QuotaStatus } from "./quota-status.ts";
import { SequenceShares } from "./sequence-shares.ts";
import { type StateQuotaOptions, StateSizes, type WatchedEntries } from "./state-sizes.ts";
import type { StorageAccount } from "./storage-account.ts";

const RECORD_KEY = Uint8Array.of(0);
const NO_RECORD = Uint8Array.of(0);

/**
 * Refuses commands that grow the state beyond its quota, their caller's share or the room on the disks
 * (docs/adr/quota.md). Near a limit, the writes of a command to the tree are noted in a `Journal`, and undone
 * if they do not fit. A state of pages asks before it commits.
 */
export class StateQuota implements DirectPart {
  readonly part: Part = Part.Quota;
  readonly disks: DiskReports;
  readonly account: StorageAccount;
  /** Undefined while no identity has a share. */
  sequences: SequenceShares | undefined;
  /** Whether commands must run between {@link begin} and {@link commit} or {@link abort}. */
  isActive = false;
  /**
   * Whether full disks have refused a command of the running entry. `CheckpointWork` resets it after each
   * entry.
   */
  hasDiskRefusal = false;
  readonly sizes: StateSizes;
  readonly #limits: QuotaLimits;
  readonly #options: StateQuotaOptions;
  /** This part's entries; null before {@link open}. */
  #records: Entries | null = null;
  /** Null if no identity has a share or owns an entry. */
  #owners: Owners | null = null;
  #journal: Journal | null = null;
  /**
   * Whether the running command began near a limit. This decides, and not the journal, which replicas may
   * keep for former owners.
   */
  #wasNearLimit = false;
  /** What the running command has reserved, and why it could not. */
  #reservedBytes = 0;
  #refusal: string | null = null;
  #refusedCount = 0;

  constructor(options: StateQuotaOptions) {
    this.#options = options;
    this.sizes = new StateSizes(options);
    this.#limits = new QuotaLimits(options, this.sizes, this.#usageOf);
    this.disks = this.sizes.disks;
    this.account = this.sizes.account;
  }

  get status(): QuotaStatus {
    const { account } = this;
    let holdings: ReturnType<typeof holdingsOf> | undefined;
    const read = () =>
      (holdings ??= holdingsOf(this.#options.shares, this.#usageOf, account, this.sequences));
    return {
      bytes: this.sizes.countedBytes(true),
      quotaBytes: this.#options.parameters.quotaBytes ?? null,
      diskRoomBytes: this.disks.capacity === AMPLE ? null : Math.max(0, this.sizes.diskRoom),
      // Most readers of a status do not need the shares, each of which takes a read of the tree.
      get shares() {
        return read().shares;
      },
      get writers() {
        return read().writers;
      },
      get storage() {
        return account.status;
      },
      events: { newest: this.#options.events.count, isErasing: this.#options.events.isErasing },
      refused: this.#refusedCount,
    };
  }

  /** Equal at all replicas. Undefined for pages, which reach the tree only at checkpoints. */
  get size(): StateSize | undefined {
    if (this.sizes.isPaged) return undefined;
    const { bytes: countedBytes, quotaBytes, diskRoomBytes } = this.status;
    return { storedBytes: this.sizes.storedBytes, countedBytes, quotaBytes, diskRoomBytes };
  }

  get areDisksFull(): boolean {
    return this.sizes.diskRoom <= 0;
  }

  /** Whether more is stored than the retentions allow. */
  get needsTrim(): boolean {
    if (this.account.needsTrim) return true;
    const history = this.sizes.history();
    return history?.needsTrim(this.account.retentionOf(history)) === true;
  }

  /** Connects the quota to the tree, before {@link open}. */
  attach(tree: StateTree, serviceEntries: WatchedEntries): void {
    this.sizes.tree = tree;
    this.sizes.serviceEntries = serviceEntries;
  }

  open(records: Entries): void {
    this.#records = records;
    const input = new Reader(records.get(RECORD_KEY) ?? NO_RECORD);
    this.sizes.pagedBytes = input.flag() ? input.u48() : null;
    this.disks.read(input);
    const owners = new Owners(records);
    const hasShares = !this.#options.shares.isEmpty;
    this.#owners = !this.sizes.isPaged && (hasShares || !owners.isEmpty) ? owners : null;
    if (hasShares && !this.sizes.isPaged)
      this.sequences = new SequenceShares(this.#options.shares, this.account.sequenceSizes, records);
    this.#activate();
    this.account.onCheckpoint();
  }

  flush(): void {
    const records = present(this.#records, "an open quota at a checkpoint");
    this.account.onCheckpoint();
    SequenceShares.flush(this.sequences, records);
    if (this.sizes.pagedBytes === null && this.disks.isEmpty) return void records.delete(RECORD_KEY);
    const out = new Writer(256).u8(Number(this.sizes.pagedBytes !== null));
    if (this.sizes.pagedBytes !== null) out.u48(this.sizes.pagedBytes);
    this.disks.write(out);
    records.put(RECORD_KEY, out.finish());
  }

  /** Has a state of pages measured again, because an upgrade may have converted it. */
  enterEpoch(): void {
    this.sequences?.enterEpoch();
    this.sizes.pagedBytes = null;
  }

  /** Executes an authentic reading of a member, if the reading is a report on its disk. */
  takeReading(request: Request): void {
    const reading = readingOf(request);
    if (reading?.round !== DISK_ROUND) return;
    this.disks.add(request.client, request.timestamp, reading.clock);
    this.#activate();
    // The account must not read the size of pages from the tree, where it changes at checkpoints.
    if (this.sizes.isPaged && this.isActive) this.sizes.pagedBytes ??= this.sizes.measurePages();
  }

  /** To be called before a command. */
  begin(mayExceed = false): void {
    this.#limits.excess = mayExceed ? SCHEDULED_EXCESS : NO_EXCESS;
    this.#reservedBytes = 0;
    this.#refusal = null;
    if (this.sizes.isPaged) this.sizes.pagedBytes ??= this.sizes.measurePages();
    this.#wasNearLimit = this.#limits.isNearLimit;
    if (!this.sizes.isPaged && (this.#wasNearLimit || this.#owners !== null))
      this.#journal = new Journal(this.sizes.serviceEntries, this.#options.hash);
  }

  /** Lets the running command exceed the limits as a scheduled one may, so that it can note an erasure. */
  allowExcess(): void {
    this.#limits.excess = SCHEDULED_EXCESS;
  }

  /** The outcome of an announcement whose bytes do not fit. The disks may not have the other uploads yet. */
  refusalOfUpload(caller: Digest, bytes: number): Outcome | null {
    this.#limits.excess = NO_EXCESS;
    if (this.sizes.isPaged && this.isActive) this.sizes.pagedBytes ??= this.sizes.measurePages();
    const isFull = this.sizes.diskRoom < bytes + this.#options.attachments.totals.uploadBytes;
    const reason = isFull
      ? DISKS_FULL
      : (this.#limits.lackOfRoom(bytes, 0, bytes, 0) ?? this.#limits.beyondShare(caller, bytes));
    return reason === null ? null : this.#refuse(reason);
  }

  /** Implements `Invocation.reserve` for a command with these events and scheduled commands. */
  reserve(bytes: number, eventBytes: number, scheduledBytes: number): void {
    if (!Number.isInteger(bytes)) throw new TypeError("reserve takes a whole number of bytes");
    const growth = this.#reservedBytes + bytes;
    this.#refusal = this.#limits.lackOfRoom(growth, growth < 0 ? 0 : eventBytes, growth, scheduledBytes);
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
    if (this.sizes.pagedBytes !== null)
      this.sizes.pagedBytes = Math.max(0, this.sizes.pagedBytes + this.#reservedBytes);
    const journal = this.#journal;
    if (journal === null) return null;
    this.#journal = null;
    const changes = journal.dataChanges(this.#options.traits);
    const owner = accountOf(caller);
    const share = this.#options.shares.of(owner);
    const reason =
      (this.#wasNearLimit ? this.#limits.lackFor(changes, eventBytes, scheduledBytes) : null) ??
      this.#lackOfShare(caller, share, changes);
    if (reason === null) {
      for (const change of changes) this.#owners?.record(change, share === undefined ? undefined : owner);
      return null;
    }
    journal.undo();
    this.sizes.tree.invalidate();
    return this.#refuse(reason);
  }

  /** To be called after each entry. Frees a part of the events and the history beyond their retentions. */
  trim(): void {
    this.sequences?.endEntry();
    this.#options.events.trim(this.account.limits.events);
    const history = this.sizes.history();
    history?.trim(this.account.retentionOf(history));
  }

  #activate(): void {
    this.isActive =
      this.sizes.quotaBytes < Number.POSITIVE_INFINITY ||
      this.disks.capacity < AMPLE ||
      this.#owners !== null;
    for (const map of [this.sizes.serviceEntries, this.sizes.tree.ordered])
      map.onWrite = this.isActive ? (key, value) => this.#onWrite(key, value, map) : null;
    if (!this.isActive) this.sizes.pagedBytes = null;
  }

  /** Conversions and background steps write without a journal, and are never refused. */
  #onWrite(key: Uint8Array, value: Uint8Array | undefined, map: Entries | StateTree["ordered"]): void {
    if (this.#journal !== null) return this.#journal.note(key, value, map);
    if (value !== undefined || this.#owners === null) return;
    this.#owners.release(this.#options.hash(map === this.sizes.tree.ordered ? hashedKeyOf(key) : key));
  }

  #lackOfShare(caller: Digest, share: number | undefined, changes: readonly EntryChange[]): string | null {
    if (share === undefined || this.#owners === null) return null;
    return this.#limits.beyondShare(caller, this.#owners.growthOf(accountOf(caller), changes));
  }

  readonly #usageOf = (account: Digest): number =>
    (this.#owners?.usageOf(account) ?? 0) + this.#options.attachments.usageOf(account).chargedBytes;

  #refuse(text: string): Outcome {
    this.#refusedCount += 1;
    if (text === DISKS_FULL) this.hasDiskRefusal = true;
    return { ok: false, code: OutcomeCode.QuotaExceeded, text };
  }
}
