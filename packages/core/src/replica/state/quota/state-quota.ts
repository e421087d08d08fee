import type { Digest } from "../../../kernel/ids.ts";
import { present } from "../../../kernel/invariant.ts";
import { rulesOf } from "../../../kernel/rules.ts";
import type { StateSize } from "../../../service/interface/invocation.ts";
import type { Entries, StateTree } from "../../../state-tree/state-tree.ts";
import { hashedKeyOf } from "../../../state-tree/text-keys.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import type { Request } from "../../../wire/clients/request.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { DISK_ROUND, readingOf } from "../../../wire/peers/clock-reading.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import { isGone } from "../attachments/attachment-records.ts";
import { type DirectPart, Part } from "../tree/tree-parts.ts";
import type { ChargePlan } from "./charges.ts";
import { AMPLE, type DiskReports } from "./disk-reports.ts";
import { byEntry, type EntryChange, type EntrySize, entrySizeFor, Journal } from "./journal.ts";
import { LastWriters, Owners } from "./owners.ts";
import { Parties } from "./parties.ts";
import {
  DISKS_FULL,
  DISKS_NEARLY_FULL,
  lackInPlain,
  NO_EXCESS,
  QUOTA_LIMITS,
  QuotaLimits,
  SCHEDULED_EXCESS,
  textOfLack,
} from "./quota-limits.ts";
import { holdingsOf, type QuotaStatus, reserveStatusOf } from "./quota-status.ts";
import { type Demand, growthOfPages, RESERVE_LIMITS, Reserve, type Room } from "./reserve.ts";
import { ruleOfParties, ruleOfShares, type SequenceRule, SequenceShares } from "./sequence-shares.ts";
import { type StateQuotaOptions, StateSizes, type WatchedEntries } from "./state-sizes.ts";
import type { StorageAccount } from "./storage-account.ts";

const RECORD_KEY = Uint8Array.of(0);
const NO_RECORD = Uint8Array.of(0);
/** The bits of the record's first byte, which say what follows. */
const HAS = { pagedBytes: 1, plainLimit: 2 } as const;

/** What the execution of operations needs of a quota. */
export type CommandQuota = Pick<
  StateQuota,
  | "isActive"
  | "limitsPages"
  | "size"
  | "areDisksFull"
  | "begin"
  | "reserve"
  | "allowExcess"
  | "commit"
  | "abort"
  | "refusalOfUpload"
  | "commitUpload"
>;

/**
 * Refuses commands that grow the state beyond its quota, their caller's share, their part of the reserve or the
 * room on the disks (docs/design.md#the-quota). Near a limit, the writes of a command to the tree are noted in a
 * `Journal`, and undone if they do not fit. A state of pages asks before it commits.
 */
export class StateQuota implements DirectPart {
  readonly part: Part = Part.Quota;
  readonly disks: DiskReports;
  readonly account: StorageAccount;
  /** Undefined for pages, and while there are neither shares nor several organisations. */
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
  readonly #sizeOf: EntrySize;
  /** This part's entries; null before {@link open}. */
  #records: Entries | null = null;
  /** Null if no identity has a share or owns an entry. */
  #owners: Owners | null = null;
  /** Null before feature level 10. */
  readonly #parties: Parties | null;
  #reserve: Reserve | null = null;
  #journal: Journal | null = null;
  #caller: Digest = "";
  /**
   * Whether the running command began near a limit. This decides, and not the journal, which replicas may
   * keep for former owners.
   */
  #wasNearLimit = false;
  #isNearReserve = false;
  /** What the running command or upload is charged if it succeeds. */
  #plan: ChargePlan | null = null;
  /** The limit that the running command has had as a plain state's. */
  #plainLimitBytes: number | null = null;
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
    const { parameters, clientPolicy, hash, attachments } = options;
    this.#sizeOf = entrySizeFor(rulesOf(parameters), options.traits);
    this.#parties = rulesOf(parameters).reserves ? new Parties(clientPolicy, hash) : null;
    attachments.listeners.add((id) => {
      const record = this.#hasCharges ? attachments.get(id) : undefined;
      if (record !== undefined && isGone(record)) this.#reserve?.releaseAttachment(record);
    });
  }

  /** Whether a state of pages must ask before it grows. */
  get limitsPages(): boolean {
    return this.isActive && this.sizes.isPaged;
  }

  get status(): QuotaStatus {
    const { account, sizes } = this;
    const { plainLimitBytes: limitBytes } = sizes;
    const reserve = this.#reserve;
    let holdings: ReturnType<typeof holdingsOf> | undefined;
    const read = () =>
      (holdings ??= holdingsOf(this.#options.shares, this.#usageOf, account, this.sequences));
    return {
      bytes: this.sizes.countedBytes(true),
      quotaBytes: this.#options.parameters.quotaBytes ?? null,
      plain: limitBytes === null ? undefined : { bytes: sizes.serviceBytes, limitBytes },
      get reserve() {
        const rooms = limitBytes === null ? sizes.rooms : [...sizes.rooms, sizes.plainRoom];
        return reserve === null ? undefined : reserveStatusOf(reserve, rooms);
      },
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
    const has = input.u8();
    this.sizes.pagedBytes = has & HAS.pagedBytes ? input.u48() : null;
    const plainLimit = has & HAS.plainLimit ? input.u48() : null;
    this.sizes.plainLimitBytes = this.sizes.isPaged ? plainLimit : null;
    this.disks.read(input);
    const owners = new (rulesOf(this.#options.parameters).lastingOwners ? Owners : LastWriters)(records);
    const hasShares = !this.#options.shares.isEmpty;
    this.#owners = !this.sizes.isPaged && (hasShares || !owners.isEmpty) ? owners : null;
    this.#reserve = this.#parties && new Reserve(records, this.#parties);
    const rule = this.#sequenceRule();
    this.sequences = rule && new SequenceShares(rule, this.account.sequenceSizes, records);
    this.#activate();
    this.account.onCheckpoint();
  }

  flush(): void {
    const records = present(this.#records, "an open quota at a checkpoint");
    this.account.onCheckpoint();
    SequenceShares.flush(this.sequences, records);
    this.#reserve?.charges.flush();
    const { pagedBytes, plainLimitBytes } = this.sizes;
    const has = (pagedBytes === null ? 0 : HAS.pagedBytes) | (plainLimitBytes === null ? 0 : HAS.plainLimit);
    if (has === 0 && this.disks.isEmpty) return void records.delete(RECORD_KEY);
    const out = new Writer(256).u8(has);
    for (const bytes of [pagedBytes, plainLimitBytes]) if (bytes !== null) out.u48(bytes);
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
  begin(caller: Digest, mayExceed: boolean): void {
    this.#caller = caller;
    this.#plan = null;
    this.#plainLimitBytes = null;
    this.#limits.excess = mayExceed ? SCHEDULED_EXCESS : NO_EXCESS;
    this.#reservedBytes = 0;
    this.#refusal = null;
    if (this.sizes.isPaged) this.sizes.pagedBytes ??= this.sizes.measurePages();
    if (this.sizes.isPaged) return;
    const isFar = this.#isBelowReserves(QUOTA_LIMITS.uncheckedRoomBytes, this.sizes.quotaBytes);
    this.#wasNearLimit = !isFar && this.#limits.isNearLimit;
    this.#isNearReserve = !isFar && this.#mayReachReserve();
    if (!(this.#wasNearLimit || this.#isNearReserve || this.#owners !== null)) return;
    this.#journal = new Journal(this.sizes.serviceEntries, this.#options.hash, this.#sizeOf);
    if (this.sizes.serviceEntries.onWrite === null) this.#watchWrites(true);
  }

  /** Lets the running command exceed the limits as a scheduled one may, so that it can note an erasure. */
  allowExcess(): void {
    this.#limits.excess = SCHEDULED_EXCESS;
  }

  /** The outcome of an announcement whose bytes do not fit. The disks may not have the other uploads yet. */
  refusalOfUpload(caller: Digest, id: Digest, bytes: number): Outcome | null {
    this.#caller = caller;
    this.#plan = null;
    this.#limits.excess = NO_EXCESS;
    if (this.sizes.isPaged && this.isActive) this.sizes.pagedBytes ??= this.sizes.measurePages();
    const isFull = this.sizes.diskRoom < bytes + this.#options.attachments.totals.uploadBytes;
    const changes = [{ name: id, bytesBefore: 0, bytesAfter: bytes }];
    const reason = isFull
      ? DISKS_FULL
      : (this.#limits.lackOfRoom(bytes, 0, bytes, 0) ??
        this.#limits.beyondShare(caller, bytes) ??
        this.#lackInReserve({ changes, of: "attachment" }, this.sizes.rooms, 0));
    return reason === null ? null : this.#refuse(reason);
  }

  /** Charges the upload for which {@link refusalOfUpload} has just found room. */
  commitUpload(): void {
    this.#charge();
  }

  /** Implements `Invocation.reserve` for a command with these events and scheduled commands. */
  reserve(bytes: number, isWhole: boolean, eventBytes: number, scheduledBytes: number): void {
    if (!Number.isInteger(bytes)) throw new TypeError("reserve takes a whole number of bytes");
    const growth = this.#reservedBytes + bytes;
    const plain = isWhole && this.#reserve !== null ? this.sizes.plainRoom : null;
    this.#plainLimitBytes = plain?.bytes ?? null;
    this.#refusal =
      this.#limits.lackOfRoom(growth, growth < 0 ? 0 : eventBytes, growth, scheduledBytes) ??
      this.#lackForPages(growth, plain, scheduledBytes);
    if (this.#refusal !== null) throw new Error(this.#refusal);
    this.#reservedBytes = growth;
  }

  /** To be called after a command has thrown. Returns its outcome if the quota was the cause. */
  abort(): Outcome | null {
    this.#journal = null;
    this.#isNearReserve = false;
    return this.#refusal === null ? null : this.#refuse(this.#refusal);
  }

  /**
   * To be called after a command has returned. If its writes do not fit, undoes them and returns the
   * command's outcome.
   */
  commit(eventBytes: number, scheduledBytes: number): Outcome | null {
    if (this.sizes.pagedBytes !== null) {
      this.sizes.pagedBytes = Math.max(0, this.sizes.pagedBytes + this.#reservedBytes);
      this.sizes.plainLimitBytes ??= this.#plainLimitBytes;
      this.#charge();
    }
    const journal = this.#journal;
    if (journal === null) return null;
    const caller = this.#caller;
    const wasNearReserve = this.#isNearReserve;
    this.#journal = null;
    this.#isNearReserve = false;
    const changes = journal.dataChanges(this.#options.traits);
    const owner = accountOf(caller);
    const share = this.#options.shares.of(owner);
    const reason =
      (this.#wasNearLimit ? this.#limits.lackFor(changes, eventBytes, scheduledBytes) : null) ??
      this.#lackOfShare(caller, share, changes) ??
      (wasNearReserve
        ? this.#lackInReserve({ changes: byEntry(changes), of: "entries" }, this.sizes.rooms, scheduledBytes)
        : null);
    if (reason === null) {
      this.#charge();
      this.#owners?.record(changes, share === undefined ? undefined : owner);
      return null;
    }
    journal.undo();
    this.sizes.tree.invalidate();
    return this.#refuse(reason);
  }

  /** To be called after each entry. Frees a part of the events and the revision log beyond their retentions. */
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
      this.#owners !== null ||
      this.#hasCharges ||
      (this.sizes.isPaged && this.#reserve !== null);
    this.#watchWrites(this.#owners !== null || this.#hasCharges);
    if (!this.isActive) this.sizes.pagedBytes = null;
  }

  #watchWrites(isOn: boolean): void {
    for (const map of [this.sizes.serviceEntries, this.sizes.tree.ordered])
      map.onWrite = isOn ? (key, value) => this.#onWrite(key, value, map) : null;
  }

  /** Conversions and background steps write without a journal, and are never refused. */
  #onWrite(key: Uint8Array, value: Uint8Array | undefined, map: Entries | StateTree["ordered"]): void {
    this.#journal?.note(key, value, map);
    const owners =
      this.#journal === null && this.#owners !== null && this.#options.traits.isData(key)
        ? this.#owners
        : null;
    const releases = value === undefined && this.#hasCharges && !this.#isNearReserve;
    const charges = releases ? this.#reserve?.charges : undefined;
    if (owners === null && charges === undefined) return;
    const counted = map === this.sizes.tree.ordered ? hashedKeyOf(key) : key;
    const name = this.#options.hash(counted);
    owners?.fit(name, this.#sizeOf(counted, value));
    charges?.release(name);
  }

  get #hasCharges(): boolean {
    return this.#reserve !== null && this.#reserve.charges.ownBytes > 0;
  }

  get #mayExceed(): boolean {
    return this.#limits.excess === SCHEDULED_EXCESS;
  }

  #sequenceRule(): SequenceRule | undefined {
    const { shares, parameters } = this.#options;
    if (this.sizes.isPaged) return undefined;
    if (!shares.isEmpty) return ruleOfShares(shares);
    const parties = parameters.quotaBytes === undefined ? null : this.#parties;
    return parties !== null && parties.organisations > 1 ? ruleOfParties(parties) : undefined;
  }

  /** Whether a command that begins now can reach a reserve. Far from that, commands run without a journal. */
  #mayReachReserve(): boolean {
    const reserve = this.#reserve;
    if (reserve === null) return false;
    return this.sizes.rooms.some((room) => reserve.takenOf(room, QUOTA_LIMITS.uncheckedRoomBytes) > 0);
  }

  /** A quick test for the usual command: after this growth, the state is below the largest reserve of a limit. */
  #isBelowReserves(growth: number, limitBytes: number): boolean {
    const { serviceBytes, attachedBytes } = this.sizes;
    const bytes = serviceBytes + attachedBytes + (this.#reserve?.charges.ownBytes ?? 0) + growth;
    return this.disks.capacity === AMPLE && RESERVE_LIMITS.perSharedLimit * bytes < limitBytes;
  }

  #lackForPages(growth: number, plain: Room | null, scheduledBytes: number): string | null {
    const { sizes } = this;
    const limitBytes = Math.min(sizes.quotaBytes, plain?.bytes ?? Number.POSITIVE_INFINITY);
    this.#plan = null;
    if (!this.#hasCharges && this.#isBelowReserves(Math.max(0, growth), limitBytes)) return null;
    return (
      (plain && lackInPlain(plain, growth, this.#mayExceed)) ??
      this.#lackInReserve(growthOfPages(growth), [...sizes.rooms, ...(plain ? [plain] : [])], scheduledBytes)
    );
  }

  /** Plans the charges of the running command or upload, or says why it does not fit into a reserve. */
  #lackInReserve(
    change: Pick<Demand, "changes" | "of">,
    rooms: readonly Room[],
    bytes: number,
  ): string | null {
    const { shares, schedule } = this.#options;
    const caller = this.#caller;
    // A share takes the place of the reserve.
    const isExempt = change.of !== "pages" && shares.of(accountOf(caller)) !== undefined;
    const heldBytes = bytes > 0 ? (schedule.pending?.bytesOfAccount(caller) ?? 0) : 0;
    const isScheduled = this.#mayExceed;
    const scheduling = bytes > 0 && !isScheduled ? { bytes, heldBytes } : undefined;
    const demand = { changes: change.changes, of: change.of, caller, isScheduled, scheduling };
    const verdict = this.#reserve?.judge(demand, isExempt ? [] : rooms) ?? null;
    if (verdict !== null && "room" in verdict) return textOfLack(verdict);
    this.#plan = verdict;
    return null;
  }

  #charge(): void {
    if (this.#plan !== null) this.#reserve?.charges.apply(this.#plan);
    this.#plan = null;
  }

  #lackOfShare(caller: Digest, share: number | undefined, changes: readonly EntryChange[]): string | null {
    if (share === undefined || this.#owners === null) return null;
    return this.#limits.beyondShare(caller, this.#owners.growthOf(accountOf(caller), changes));
  }

  readonly #usageOf = (account: Digest): number =>
    (this.#owners?.usageOf(account) ?? 0) + this.#options.attachments.usageOf(account).chargedBytes;

  #refuse(text: string): Outcome {
    this.#refusedCount += 1;
    if (text.startsWith(DISKS_NEARLY_FULL)) this.hasDiskRefusal = true;
    return { ok: false, code: OutcomeCode.QuotaExceeded, text };
  }
}
