import type { Digest, ReplicaId } from "../../kernel/ids.ts";
import { type DeviceResult, type Procedure, resultOf } from "../../kernel/procedure.ts";
import { HELD_IDS_MAX } from "../../wire/peers/clock-reading.ts";
import { type AttachmentRecord, isGone, isKept } from "../state/attachments/attachment-records.ts";
import type { AttachmentTable } from "../state/attachments/attachment-table.ts";
import { Fetches, Wanted } from "./fetches.ts";
import type { FetchResult, KeeperDevices, KeeperProgress } from "./keeper-devices.ts";

/** The changes of the journal that one step reads. */
const PAGE = 128;
const SAVE_MILLIS = 2_000;
/** A report that has not executed is repeated after a pause that grows between these limits. */
const REPORT_MILLIS = { least: 1_000, most: 8_000 } as const;

/**
 * Makes a replica's disk match the table of attachments, by following the table's journal. It deletes only
 * what the table calls erased or expired. These states are final, so a table that lags deletes nothing that
 * is needed (docs/design.md#attachments).
 */
export class AttachmentKeeper {
  readonly #devices: KeeperDevices;
  readonly #fetches: Fetches;
  /** The announced attachments, whether or not the disk has them. */
  readonly #uploads = new Map<Digest, Wanted>();
  /** The available and taken attachments that the disk lacks. */
  readonly #missing = new Map<Digest, Wanted>();
  /** The running writes. One may end after the removal of its attachment, which a restart must then read again. */
  readonly #writes = new Set<{ readonly id: Digest; readonly since: number; isRemoved: boolean }>();
  /** The ids whose records or files have changed since the last step. */
  readonly #touched = new Set<Digest>();
  #table: AttachmentTable | undefined;
  #openings = 0;
  /** The last change that has been read and acted on. */
  #read: number;
  #reached: number;
  #checked: number;
  #saved: KeeperProgress;
  #savedAt = 0;
  #report = { ids: [] as readonly Digest[], repeats: 0, dueAt: 0 };

  constructor(devices: KeeperDevices, saved: KeeperProgress = { done: 0, reached: 0, checked: 0 }) {
    this.#devices = devices;
    this.#fetches = new Fetches(devices, (peer, record) => this.#fetch(peer, record));
    this.#saved = saved;
    this.#read = saved.done;
    this.#reached = saved.reached;
    this.#checked = saved.checked;
  }

  /** How many accepted attachments the disk is known to lack, and how many of these all other members lack too. */
  get status(): { readonly missing: number; readonly lost: number } {
    let lost = 0;
    for (const { isLost } of this.#missing.values()) lost += Number(isLost);
    return { missing: this.#missing.size, lost };
  }

  /** A missing attachment for which all peers were asked in vain, although one of them may have it. */
  get unobtainable(): Digest | undefined {
    for (const [id, { isLost, pauseMillis }] of this.#missing) if (!isLost && pauseMillis > 0) return id;
    return undefined;
  }

  /** Whether the disk has every accepted attachment that any member has. */
  get isComplete(): boolean {
    const table = this.#currentTable();
    if (table === undefined || table.changes - this.#read > PAGE) return false;
    for (let change = this.#read + 1; change <= table.changes; change += 1)
      if (isKept(table.at(change))) return false;
    this.#review(table);
    const { missing, lost } = this.status;
    return missing === lost;
  }

  /** Does a bounded part of the work. Only one step may run at a time. */
  *step(): Procedure {
    yield* this.#follow();
    const table = this.#currentTable();
    if (table === undefined) return;
    this.#review(table);
    this.#reportHeld(table);
    this.#fetches.start(table, this.#uploads.values(), Number.POSITIVE_INFINITY);
    this.#fetches.start(table, this.#missing.values(), PAGE);
    if (this.#devices.now() >= this.#savedAt + SAVE_MILLIS) yield* this.#save();
  }

  /**
   * Runs `write`, which makes verified bytes durable or returns false, unless the table does not want them.
   * Returns whether the disk has them now. Every write of a file must pass here.
   */
  *store(id: Digest, write: () => DeviceResult<boolean>): Procedure<boolean> {
    return (yield* this.#write(id, write, true)) ?? false;
  }

  /** Has a file fetched again that is absent or damaged. */
  *repair(id: Digest): Procedure {
    const record = this.#currentTable()?.get(id);
    if (record === undefined || isGone(record) || this.#missing.has(id)) return;
    if (yield* resultOf(this.#devices.isIntact(record))) return;
    this.#want(record).isHeld = false;
  }

  /** Verifies the next file, in turn. Returns its size, by which the driver paces these calls. */
  *checkNext(): Procedure<number> {
    const table = this.#currentTable();
    if (table === undefined || this.#read === 0) return 0;
    this.#checked = this.#checked < this.#read ? this.#checked + 1 : 1;
    const record = table.at(this.#checked);
    if (!isKept(record)) return 0;
    yield* this.repair(record.id);
    return record.size;
  }

  /** Undefined while the replica replays what this keeper has acted on. */
  #currentTable(): AttachmentTable | undefined {
    const table = this.#devices.table();
    if (table === undefined || table.changes < this.#reached) return undefined;
    if (table === this.#table && table.openings === this.#openings) return table;

    this.#table = table;
    this.#openings = table.openings;
    table.listeners.add(this.#touch);
    this.#report = { ids: [], repeats: 0, dueAt: 0 };
    // Peers may have other positions now, so what they have answered is forgotten.
    for (const all of [this.#uploads, this.#missing])
      for (const [id, { record, isHeld }] of all) {
        all.set(id, Object.assign(new Wanted(record), { isHeld }));
        this.#touch(id);
      }
    return table;
  }

  readonly #touch = (id: Digest): void => {
    if (this.#wanted(id) !== undefined) this.#touched.add(id);
    this.#devices.wake();
  };

  #wanted(id: Digest): Wanted | undefined {
    return this.#uploads.get(id) ?? this.#missing.get(id);
  }

  #want(record: AttachmentRecord): Wanted {
    if (this.#wanted(record.id) === undefined) this.#uploads.set(record.id, new Wanted(record));
    this.#touch(record.id);
    return this.#wanted(record.id) as Wanted;
  }

  *#follow(): Procedure {
    const table = this.#currentTable();
    if (table === undefined || table.changes === this.#read) return;
    const { changes } = table;
    const length = Math.min(PAGE, changes - this.#read);
    const records = Array.from({ length }, (_, index) => table.at(this.#read + 1 + index));
    if (!(yield* resultOf(this.#devices.settle()))) return;

    this.#reached = changes;
    const gone = records.filter(isGone).map(({ id }) => id);
    if (gone.length > 0) yield* this.#remove(gone);
    for (const record of records) {
      if (isGone(record) || this.#wanted(record.id) !== undefined) continue;
      this.#want(record);
      if (yield* resultOf(this.#devices.has(record.id))) this.#want(record).isHeld = true;
    }
    this.#read += length;
    this.#devices.wake();
  }

  *#remove(ids: readonly Digest[]): Procedure {
    if (this.#saved.reached < this.#reached) yield* this.#save();
    for (const write of this.#writes) write.isRemoved ||= ids.includes(write.id);
    yield this.#devices.remove(ids);
  }

  /** Reads the changed records again, and drops the attachments that need no more work. */
  #review(table: AttachmentTable): void {
    for (const id of this.#touched) {
      const wanted = this.#wanted(id);
      const record = table.get(id);
      this.#uploads.delete(id);
      this.#missing.delete(id);
      if (wanted === undefined || record === undefined) continue;
      wanted.record = record;
      wanted.dueAt = 0;
      wanted.pauseMillis = 0;
      if (record.state === "announced") this.#uploads.set(id, wanted);
      else if (isKept(record) && !wanted.isHeld) this.#missing.set(id, wanted);
    }
    this.#touched.clear();
  }

  /** One report is on its way at a time, so reports grow with the load. */
  #reportHeld(table: AttachmentTable): void {
    const isAwaited = (id: Digest): boolean => {
      const wanted = this.#uploads.get(id);
      return wanted?.isHeld === true && table.awaitsReport(wanted.record);
    };
    const now = this.#devices.now();
    const isRepeat = this.#report.ids.some(isAwaited);
    if (isRepeat && now < this.#report.dueAt) return;

    const ids = [...this.#uploads.keys()].filter(isAwaited).slice(0, HELD_IDS_MAX);
    const repeats = isRepeat ? this.#report.repeats + 1 : 0;
    const dueAt = now + Math.min((repeats + 1) * REPORT_MILLIS.least, REPORT_MILLIS.most);
    this.#report = { ids, repeats, dueAt };
    if (ids.length > 0) this.#devices.report(ids, repeats);
  }

  *#fetch(peer: ReplicaId, record: AttachmentRecord): Procedure<FetchResult> {
    return (yield* this.#write(record.id, () => this.#devices.fetch(peer, record), "stored")) ?? "failed";
  }

  /** Returns undefined if the attachment is unknown or removed. */
  *#write<Result>(
    id: Digest,
    write: () => DeviceResult<Result>,
    success: Result,
  ): Procedure<Result | undefined> {
    const record = this.#currentTable()?.get(id);
    if (record === undefined || isGone(record)) return undefined;
    const running = { id, since: this.#read, isRemoved: false };
    this.#writes.add(running);
    const result = yield* resultOf(write());
    if (running.isRemoved) yield this.#devices.remove([id]);
    else if (result === success) this.#want(record).isHeld = true;
    this.#writes.delete(running);
    return running.isRemoved ? undefined : result;
  }

  *#save(): Procedure {
    this.#savedAt = this.#devices.now();
    let done = this.#read;
    for (const { since } of this.#writes) done = Math.min(done, since);
    for (const all of [this.#uploads, this.#missing])
      for (const { record } of all.values()) done = Math.min(done, record.number - 1);
    const saved = this.#saved;
    const reached = this.#reached;
    const checked = this.#checked;
    if (done === saved.done && reached === saved.reached && Math.abs(checked - saved.checked) < PAGE) return;
    yield this.#devices.save({ done, reached, checked });
    this.#saved = { done, reached, checked };
  }
}
