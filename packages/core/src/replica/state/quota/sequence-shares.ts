import type { Digest } from "../../../kernel/ids.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { accountOf } from "../../../wire/clients/user-id.ts";
import { Reader } from "../../../wire/reader.ts";
import { Writer } from "../../../wire/writer.ts";
import type { StorageShares } from "../retention/storage-shares.ts";
import { readRecord, writeRecord } from "../tree/long-record.ts";
import type { Parties } from "./parties.ts";
import { SequenceOwners } from "./sequence-owners.ts";
import { PACE_LIMITS, WritePace } from "./write-pace.ts";

const KINDS = ["events", "history", "log"] as const;
type Kind = (typeof KINDS)[number];

/** The sizes of the sequences. They follow from the replicated state alone. */
export interface SequenceSizes {
  readonly events: { readonly appendedBytes: number; readonly retainedBytes: number };
  /** The revision log's size with and without its compacted part, and the limit of each sequence. */
  measure(): { readonly stored: number; readonly counted: number; readonly limits: Record<Kind, number> };
  storedRevisionBytes(): number;
}

/** An identity's part of each sequence. */
export interface SequenceParts {
  readonly eventBytes: number;
  readonly historyBytes: number;
  readonly logBytes: number;
}

/** Who has which share of the sequences. */
export interface SequenceRule {
  readonly identityOf: (caller: Digest) => Digest;
  readonly countsLog: boolean;
  shareOf(identity: Digest, limit: number): number | undefined;
}

/** The rule for the shares that an epoch's parameters set. */
export function ruleOfShares(shares: StorageShares): SequenceRule {
  return { identityOf: accountOf, countsLog: true, shareOf: (identity) => shares.of(identity) };
}

/** The rule for several organisations without shares: each has half of the events, and of the revision log. */
export function ruleOfParties(parties: Parties): SequenceRule {
  return { identityOf: parties.of, countsLog: false, shareOf: (_, limit) => limit / 2 };
}

/**
 * Counts events, revisions and logged requests against the shares of their writers (docs/design.md#the-quota). These
 * sequences can lose only their oldest part, so an identity above its share is slowed, and not refused.
 */
export class SequenceShares {
  readonly pace: WritePace;
  readonly #rule: SequenceRule;
  readonly #source: SequenceSizes;
  readonly #owners = {
    events: new SequenceOwners(),
    history: new SequenceOwners(),
    log: new SequenceOwners(),
  };
  /** Measured before the first operation of the running entry; null between entries. */
  #entry: { readonly sizes: Record<Kind, number>; readonly limits: Record<Kind, number> } | null = null;
  /** The sizes up to which the growth has been charged. */
  #eventBytes = 0;
  #historyBytes = 0;

  constructor(rule: SequenceRule, source: SequenceSizes, records: Entries) {
    this.pace = new WritePace(rule.identityOf);
    this.#rule = rule;
    this.#source = source;
    const record = readRecord(records);
    if (record === null) return;
    const input = new Reader(record);
    for (const kind of KINDS) this.#owners[kind].read(input);
    this.pace.read(input);
  }

  /** Writes the counts, or deletes them in a cluster without shares. */
  static flush(sequences: SequenceShares | undefined, records: Entries): void {
    const out = new Writer(256);
    if (sequences !== undefined) for (const kind of KINDS) sequences.#owners[kind].write(out);
    sequences?.pace.write(out);
    writeRecord(records, out.finish());
  }

  /** The parts of all identities that have one. */
  get parts(): Map<Digest, SequenceParts> {
    const { events, history, log } = this.#owners;
    const { sizes } = this.#measure();
    const parts = new Map<Digest, SequenceParts>();
    for (const identity of new Set([...events.identities, ...history.identities, ...log.identities]))
      parts.set(identity, {
        eventBytes: events.partOf(identity, sizes.events),
        historyBytes: history.partOf(identity, sizes.history),
        logBytes: log.partOf(identity, sizes.log),
      });
    return parts;
  }

  /** Each epoch begins with an empty log. */
  enterEpoch(): void {
    this.#owners.log.fit(0);
  }

  /** To be called before operations run. */
  begin(): void {
    if (this.#entry !== null) return;
    const entry = this.#measure();
    for (const kind of KINDS) this.#owners[kind].fit(entry.sizes[kind]);
    this.#entry = entry;
    this.#eventBytes = this.#source.events.appendedBytes;
    this.#historyBytes = entry.stored;
  }

  /**
   * Gives the identity what operations have appended since the last call. Returns the seconds that these
   * bytes take at the identity's pace; 0 within its share.
   */
  charge(caller: Digest, requestBytes = 0): number {
    const { identityOf, countsLog } = this.#rule;
    const seconds = countsLog ? this.#append("log", identityOf(caller), requestBytes) : 0;
    const events = this.#source.events.appendedBytes - this.#eventBytes;
    // Each change in the revision log has an event.
    if (events === 0) return seconds;
    const identity = identityOf(caller);
    const history = this.#source.storedRevisionBytes() - this.#historyBytes;
    this.#eventBytes += events;
    this.#historyBytes += history;
    return Math.max(
      seconds,
      this.#append("events", identity, events),
      this.#append("history", identity, history),
    );
  }

  endEntry(): void {
    this.#entry = null;
  }

  #append(kind: Kind, identity: Digest, bytes: number): number {
    if (bytes <= 0 || this.#entry === null) return 0;
    const { sizes, limits } = this.#entry;
    const owners = this.#owners[kind];
    const share = this.#rule.shareOf(identity, limits[kind]);
    owners.append(identity, bytes);
    sizes[kind] += bytes;
    if (share === undefined || share >= limits[kind]) return 0;
    if (!owners.displacesOthers(identity, share, sizes[kind])) return 0;
    return bytes / Math.max(PACE_LIMITS.bytesPerSecondMin, limits[kind] / PACE_LIMITS.fillSeconds[kind]);
  }

  #measure() {
    const { stored, counted, limits } = this.#source.measure();
    const log = Math.min(this.#owners.log.bytes, limits.log);
    return { stored, limits, sizes: { events: this.#source.events.retainedBytes, history: counted, log } };
  }
}
