import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { EntryChange } from "./journal.ts";

/** The first byte of a key. `Owners` has the lower ones. */
export const Charged = { Entry: 4, Attachment: 5 } as const;
const HOLDER = 6;
const OWN_BYTES_KEY = Uint8Array.of(7);

/** What the tree takes for the record of a charged thing, and for a holder's sum. */
export const CHARGE_BYTES = { record: 108, sum: 46 } as const;

/** A caller and its party. The two are equal for a key that is a party by itself. */
export interface Payer {
  readonly caller: Digest;
  readonly party: Digest;
}

/** Bytes that a payer is charged or, if they are negative, gets back. */
export interface Posting extends Payer {
  readonly bytes: number;
}

/** How a command changes the charges. A record of 0 bytes is deleted. */
export interface ChargePlan {
  readonly postings: Posting[];
  readonly records: { readonly key: Uint8Array; readonly record: Posting; readonly isNew: boolean }[];
}

/**
 * Counts what callers and parties have stored in the reserve. A caller pays for the bytes that it adds, so an
 * entry never moves to another payer. Freed bytes go back to the entry's creator, as far as it has paid for
 * them, and otherwise to the caller that frees them.
 */
export class Charges {
  /** The size of these records themselves. */
  ownBytes: number;
  readonly #records: Entries;
  /** The sums that have changed since the last checkpoint. */
  readonly #changed = new Map<Digest, number>();

  constructor(records: Entries) {
    this.#records = records;
    this.ownBytes = this.#read(OWN_BYTES_KEY);
  }

  of(holder: Digest): number {
    return this.#changed.get(holder) ?? this.#read(keyOf(HOLDER, holder));
  }

  /** To be called before each checkpoint. */
  flush(): void {
    for (const [holder, sum] of this.#changed) this.#write(keyOf(HOLDER, holder), sum);
    this.#changed.clear();
    this.#write(OWN_BYTES_KEY, this.ownBytes);
  }

  /** Without `mayRecord`, the plan adds no record, and so needs no room. */
  plan(payer: Payer, changes: readonly EntryChange[], kind: number, mayRecord: boolean): ChargePlan {
    const plan: ChargePlan = { postings: [], records: [] };
    for (const change of changes) {
      const { name, bytesBefore, bytesAfter } = change;
      if (bytesAfter === bytesBefore) continue;
      const key = keyOf(kind, name);
      const found = bytesBefore === 0 ? undefined : this.#find(key);
      let unrecorded = bytesAfter - bytesBefore;
      if (found !== undefined)
        unrecorded -= planChange(plan, key, found, recordedAfter(found, change, payer));
      else if (bytesBefore === 0 && mayRecord) {
        plan.records.push({ key, record: { ...payer, bytes: bytesAfter }, isNew: true });
        unrecorded += CHARGE_BYTES.record;
      }
      if (unrecorded !== 0) plan.postings.push({ ...payer, bytes: unrecorded });
    }
    return plan;
  }

  apply({ postings, records }: ChargePlan): void {
    for (const { key, record, isNew } of records) {
      const { caller, party, bytes } = record;
      if (bytes === 0) this.#records.delete(key);
      else this.#records.put(key, new Writer(68).digest(caller).digest(party).u32(bytes).finish());
      this.ownBytes += CHARGE_BYTES.record * (Number(isNew) - Number(bytes === 0));
    }
    // A sum ends at zero, so the refunds come last.
    for (const posting of postings) if (posting.bytes > 0) this.#post(posting);
    for (const posting of postings) if (posting.bytes < 0) this.#post(posting);
  }

  /** Gives the creator of a deleted entry back what it has paid. */
  release(name: Digest): void {
    const key = keyOf(Charged.Entry, name);
    const found = this.#find(key);
    if (found === undefined) return;
    const plan: ChargePlan = { postings: [], records: [] };
    planChange(plan, key, found, 0);
    this.apply(plan);
  }

  /** A party also pays for the sums of its callers, whose number it chooses. */
  #post({ caller, party, bytes }: Posting): void {
    this.#add(party, bytes + (caller === party ? 0 : this.#add(caller, bytes)));
  }

  /** Returns the change of `ownBytes`. */
  #add(holder: Digest, bytes: number): number {
    const before = this.of(holder);
    const after = Math.max(0, before + bytes);
    this.#changed.set(holder, after);
    const change = CHARGE_BYTES.sum * (Math.sign(after) - Math.sign(before));
    this.ownBytes += change;
    return change;
  }

  #find(key: Uint8Array): Posting | undefined {
    const record = this.ownBytes === 0 ? undefined : this.#records.get(key, true);
    const input = record && new Reader(record);
    return input && { caller: input.digest(), party: input.digest(), bytes: input.u32() };
  }

  #read(key: Uint8Array): number {
    const record = this.#records.get(key, true);
    return record === undefined ? 0 : new Reader(record).u48();
  }

  #write(key: Uint8Array, value: number): void {
    if (value === 0) this.#records.delete(key);
    else this.#records.put(key, new Writer(6).u48(value).finish());
  }
}

/** What the creator of an entry pays after a change. Only its own enlargements add to that. */
function recordedAfter(found: Posting, { bytesBefore, bytesAfter }: EntryChange, payer: Payer): number {
  const isOwn = found.caller === payer.caller && found.party === payer.party;
  return Math.min(bytesAfter, found.bytes + (isOwn ? Math.max(0, bytesAfter - bytesBefore) : 0));
}

/** Plans that a record gets this size. Returns by how much it grows. */
function planChange(plan: ChargePlan, key: Uint8Array, found: Posting, bytes: number): number {
  const growth = bytes - found.bytes;
  if (growth === 0) return 0;
  plan.records.push({ key, record: { ...found, bytes }, isNew: false });
  plan.postings.push({ ...found, bytes: growth - (bytes === 0 ? CHARGE_BYTES.record : 0) });
  return growth;
}

function keyOf(kind: number, name: Digest): Uint8Array {
  return new Writer(33).u8(kind).digest(name).finish();
}
