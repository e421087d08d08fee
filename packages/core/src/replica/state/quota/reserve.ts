import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { ATTACHMENT_LIMITS } from "../../../wire/attachments.ts";
import type { AttachmentRecord } from "../attachments/attachment-records.ts";
import { CHARGE_BYTES, Charged, type ChargePlan, Charges, type Payer } from "./charges.ts";
import type { EntryChange } from "./journal.ts";
import type { Parties } from "./parties.ts";

/** These limits decide results, so a change needs a feature level. */
export const RESERVE_LIMITS = {
  /** The reserve is a limit divided by one of these: the second applies among several organisations. */
  perLimit: 8,
  perSharedLimit: 2,
  /** Replicas report only the last 1 GiB of their disks' capacity. */
  diskBytesMax: 1_073_741_824,
  /** A party's scheduled commands may fill this many of its parts, whatever others have stored. */
  scheduledParts: 1.5,
} as const;

/** A limit on the data, and what is left of it. */
export interface Room {
  readonly kind: "quota" | "disks" | "plain";
  readonly bytes: number;
  readonly freeBytes: number;
}

/** What a caller wants to store. */
export interface Demand {
  readonly caller: Digest;
  readonly changes: readonly EntryChange[];
  /** Entries are in the state already when they are judged. Attachments and pages are not. */
  readonly of: "entries" | "attachment" | "pages";
  readonly isScheduled: boolean;
  /** The size of the commands that the caller schedules, and that of those which its account has waiting. */
  readonly scheduling?: { readonly bytes: number; readonly heldBytes: number } | undefined;
}

/** The change of a state of pages, which has no entries. */
export function growthOfPages(bytes: number): Pick<Demand, "changes" | "of"> {
  return {
    changes: [{ name: "", bytesBefore: Math.max(0, -bytes), bytesAfter: Math.max(0, bytes) }],
    of: "pages",
  };
}

/** The room in which a demand exceeds the part of its party, or only that of its caller. */
export interface Lack {
  readonly room: Room;
  readonly isOfParty: boolean;
}

/** A party's charge, and the charge up to which it can store. */
export interface Holding {
  readonly party: Digest;
  readonly bytes: number;
  readonly limitBytes: number;
}

/**
 * Keeps the last part of each limit from being taken by one party (docs/design.md#the-quota). Nothing is counted
 * until the data reaches that part. Then each of n parties may hold an (n − 1)-th of what stays free. So a
 * party gets at most an n-th of the reserve, and some is always left for a further one. One of a party's
 * callers gets half as much.
 */
export class Reserve {
  readonly charges: Charges;
  readonly #parties: Parties;
  readonly #parts: number;

  constructor(records: Entries, parties: Parties) {
    this.charges = new Charges(records);
    this.#parties = parties;
    this.#parts = Math.max(2, parties.organisations);
  }

  sizeOf({ kind, bytes }: Pick<Room, "kind" | "bytes">): number {
    const { perLimit, perSharedLimit, diskBytesMax } = RESERVE_LIMITS;
    const isShared = this.#parties.organisations > 1 && kind !== "plain";
    const size = Math.floor(bytes / (isShared ? perSharedLimit : perLimit));
    return kind === "disks" ? Math.min(size, diskBytesMax) : size;
  }

  /** How much of the room's reserve is taken after this growth; negative if it is not reached. */
  takenOf(room: Room, growth = 0): number {
    // The reports on the disks already include the records of the charges.
    const records = room.kind === "disks" ? 0 : this.charges.ownBytes;
    return this.sizeOf(room) - (room.freeBytes - records - growth);
  }

  /** Returns what a demand lacks, or else its charges. Changes nothing. A demand that does not grow lacks nothing. */
  judge(demand: Demand, rooms: readonly Room[]): Lack | ChargePlan | null {
    const { caller, changes, of, scheduling } = demand;
    const growth = changes.reduce((sum, each) => sum + each.bytesAfter - each.bytesBefore, 0);
    const written = of === "entries" ? growth : 0;
    const before = rooms.map((room) => ({ ...room, freeBytes: room.freeBytes + written }));
    const reached = before.filter((room) => this.takenOf(room, Math.max(0, growth)) > 0);
    if (reached.length === 0 && this.charges.ownBytes === 0) return null;
    const payer = { caller, party: this.#parties.of(caller) };
    const kind = of === "attachment" ? Charged.Attachment : Charged.Entry;
    // Outside the reserve nobody is charged, and earlier charges are still given back.
    const counted = changes.filter((each) => reached.length > 0 || each.bytesAfter < each.bytesBefore);
    const plan =
      of === "pages" ? planOfPages(payer, counted) : this.charges.plan(payer, counted, kind, growth > 0);
    for (const room of reached) {
      // Scheduled commands count only against the disks.
      const { bytes = 0, heldBytes = 0 } = (room.kind === "disks" && growth >= 0 && scheduling) || {};
      if (growth + bytes <= 0) continue;
      const lack = this.#lackIn(room, payer, plan, {
        growth,
        bytes,
        heldBytes,
        isScheduled: demand.isScheduled,
      });
      if (lack !== null) return lack;
    }
    return plan;
  }

  /** Gives the uploader back the bytes of an erased or expired attachment. The record that stays is still paid. */
  releaseAttachment({ id, uploader, size }: AttachmentRecord): void {
    const payer = { caller: uploader, party: this.#parties.of(uploader) };
    const { recordBytes } = ATTACHMENT_LIMITS;
    const change = { name: id, bytesBefore: size + recordBytes, bytesAfter: 0 };
    const plan = this.charges.plan(payer, [change], Charged.Attachment, false);
    if (plan.records.length > 0) plan.postings.push({ ...payer, bytes: recordBytes });
    this.charges.apply(plan);
  }

  /** The parties that have stored in the room's reserve, the largest first. */
  holdingsIn(room: Room): Holding[] {
    const taken = this.takenOf(room);
    if (taken <= 0) return [];
    const free = Math.max(0, this.sizeOf(room) - taken);
    const holdings = this.#parties.all.map((party) => {
      const bytes = Math.min(this.charges.of(party), taken);
      return { party, bytes, limitBytes: Math.floor((free + bytes) / this.#parts) };
    });
    return holdings.filter(({ bytes }) => bytes > 0).sort((one, other) => other.bytes - one.bytes);
  }

  #lackIn(
    room: Room,
    { caller, party }: Payer,
    { postings, records }: ChargePlan,
    {
      growth,
      bytes,
      heldBytes,
      isScheduled,
    }: { growth: number; bytes: number; heldBytes: number; isScheduled: boolean },
  ): Lack | null {
    const sumOf = (counts: (each: Payer) => boolean): number =>
      postings.reduce((sum, each) => (counts(each) ? sum + each.bytes : sum), bytes);
    const size = this.sizeOf(room);
    const taken = this.takenOf(
      room,
      bytes + growth + CHARGE_BYTES.record * records.filter(({ isNew }) => isNew).length,
    );
    // Nobody holds more than is taken, whoever has freed the rest.
    const fits = (held: number, parts: number): boolean =>
      isScheduled
        ? parts * Math.min(held, taken) <= RESERVE_LIMITS.scheduledParts * size
        : (parts - 1) * Math.min(held, taken) <= size - taken;
    if (!fits(this.charges.of(party) + heldBytes + sumOf((each) => each.party === party), this.#parts))
      return { room, isOfParty: true };
    if (caller === party) return null;
    const own = this.charges.of(caller) + sumOf((each) => each.caller === caller);
    return fits(own, 2 * this.#parts) ? null : { room, isOfParty: false };
  }
}

function planOfPages(payer: Payer, changes: readonly EntryChange[]): ChargePlan {
  const postings = changes.map(({ bytesBefore, bytesAfter }) => ({
    ...payer,
    bytes: bytesAfter - bytesBefore,
  }));
  return { postings, records: [] };
}
