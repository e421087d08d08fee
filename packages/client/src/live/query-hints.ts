import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { isBefore, type OrderPosition } from "@destiny/core/replica/base/order-position";
import { type Hint, NEEDS_SLOT } from "@destiny/core/wire/clients/live-messages";
import { digestOfAll, type Piece } from "./piece.ts";

/** A replica is replaced when it has caused this many reads of a query that has not changed. */
const VAIN_READS_MAX = 4;
/** The hints of one replica that wait for equal ones, and the bytes of their outcomes. */
const WAITING_MAX = { hints: 64, bytes: 1_048_576 };
const NEVER: OrderPosition = { seq: Number.POSITIVE_INFINITY, entry: 0 };

/** A hint as a feed passes it on. */
export interface ReceivedHint extends Omit<Hint, "id" | "pieces"> {
  /** A hint that is not verified confirms nothing. */
  readonly isVerified: boolean;
  /** From the feed that carries the outcomes. They are not verified. */
  readonly pieces: readonly Piece[] | undefined;
  /** The size of the pieces that have come with this hint. */
  readonly newBytes: number;
}

interface KeptHint extends ReceivedHint {
  /** The second from which the hint has waited. */
  since: number;
}

/** Outcomes that f + 1 replicas have named for states after that of the shown ones. */
interface Agreement {
  readonly digest: Digest;
  readonly pieces: readonly Piece[];
}

/**
 * What replicas have said about one live query, and how often that was wrong.
 *
 * Each replica has a floor. The shown outcome is that of a state at or before the floor of every correct replica,
 * so a hint above its replica's floor is of a later state. No position of one replica is believed for another
 * that has confirmed the same outcome, because a faulty one can name any. During a sync, the sync's number takes
 * the place of the floors: a hint with it is of a state that contains all that a correct replica had executed.
 */
export class QueryHints {
  readonly #oneCorrect: () => number;
  /** For each replica, its last hint, and before it those that count. */
  readonly #hints = new Map<ReplicaId, KeptHint[]>();
  #floors = new Map<ReplicaId, OrderPosition>();
  /** The floor of the replicas that have none of their own. */
  #otherFloor = NEVER;
  #syncNumber = 0;
  #seconds = 0;
  /** Outlasts a feed, because a replica can end its feed at will. */
  readonly #vainReads = new Map<ReplicaId, number>();
  readonly #reportingChange = new Set<ReplicaId>();
  /** Includes replaced replicas, so that f + 1 are reached although a faulty one contradicts. */
  readonly #reportingSlot = new Set<ReplicaId>();

  constructor(oneCorrect: () => number) {
    this.#oneCorrect = oneCorrect;
  }

  /** Whether a correct replica has said that the query needs a slot, so that no hint can follow it. */
  get needsSlot(): boolean {
    if (this.#reportingSlot.size < this.#oneCorrect()) return false;
    return [...this.#hints.values()].some((hints) => hints.at(-1)?.digest === NEEDS_SLOT);
  }

  /** The number of the sync under way, or 0. It ends with the next agreement or read. */
  get syncNumber(): number {
    return this.#syncNumber;
  }

  beginSync(number: number): void {
    this.#syncNumber = number;
  }

  add(replica: ReplicaId, hint: ReceivedHint): void {
    const { digest } = hint;
    const earlier = this.#hints.get(replica) ?? [];
    const last = earlier.at(-1);
    const hints = earlier.filter((each) => this.#counts(replica, each));
    // A faulty replica can set a floor that no hint reaches, so the wait goes on while hints stay below it.
    const since = (this.#counts(replica, hint) ? undefined : last?.since) ?? this.#seconds;
    hints.push({ ...hint, since });
    this.#hints.set(replica, limited(hints));
    if (digest === NEEDS_SLOT) this.#reportingSlot.add(replica);
    else this.#reportingSlot.delete(replica);
    if (last !== undefined && last.digest !== digest) this.#reportingChange.add(replica);
    // The outcome has changed, even if it changes back before any read sees that.
    if (this.#reportingChange.size >= this.#oneCorrect()) this.onChanged();
  }

  remove(replica: ReplicaId): void {
    this.#hints.delete(replica);
  }

  /** Called once a second. */
  tick(): void {
    this.#seconds += 1;
  }

  /** Finds the newest agreement whose outcomes have come, and raises the floors to it. The caller must show it. */
  takeAgreement(shown: Digest, shownPieces: readonly Piece[]): Agreement | undefined {
    const agreed = [...this.#byDigest()]
      .filter(([digest, witnesses]) => witnesses.size >= this.#oneCorrect() && digest !== NEEDS_SLOT)
      .map(([digest, witnesses]) => ({ digest, witnesses, hints: [...witnesses.values()].sort(byPosition) }))
      .sort((a, b) => byPosition(b.hints[0] as KeptHint, a.hints[0] as KeptHint));
    for (const { digest, witnesses, hints } of agreed) {
      const pieces = digest === shown ? shownPieces : hints.find(hasOwnPieces)?.pieces;
      if (pieces === undefined) continue;
      this.#raise(witnesses, hints.at(-1) as KeptHint);
      return { digest, pieces };
    }
    return undefined;
  }

  /** Takes the verified position of a read's outcome. All hints wait anew. */
  onRead({ seq, entry }: OrderPosition): void {
    // A hint at this position counts, because a command can follow an ordered read in the same entry.
    this.#raise(new Map(), seq === 0 ? NEVER : { seq, entry: entry - 1 });
    for (const hints of this.#hints.values()) for (const hint of hints) hint.since = this.#seconds;
  }

  onChanged(): void {
    this.#reportingChange.clear();
    this.#vainReads.clear();
  }

  /** Notes that the replica has caused a read without news. Returns whether it is to be replaced. */
  blame(replica: ReplicaId): boolean {
    const count = (this.#vainReads.get(replica) ?? 0) + 1;
    this.#vainReads.set(replica, count % VAIN_READS_MAX);
    return count === VAIN_READS_MAX;
  }

  /** Tells later whether a replica has confirmed a digest by now. A feed that carries outcomes must have sent them. */
  confirmations(shown: Digest): (replica: ReplicaId, digest: Digest) => boolean {
    const witnesses = this.#byDigest();
    return (replica, digest) => {
      const hint = witnesses.get(digest)?.get(replica);
      return hint !== undefined && (hint.pieces === undefined || digest === shown || hasOwnPieces(hint));
    };
  }

  /** Whether a replica's last hint names another outcome. */
  differs(replica: ReplicaId, shown: Digest): boolean {
    return (this.#hints.get(replica)?.at(-1)?.digest ?? shown) !== shown;
  }

  /**
   * A replica that has answered the sync, or has named other outcomes, for too long. It may lag or lie, or the others
   * may. Or the outcome has changed back, and the replica has not run the query in between.
   */
  overdue(shown: Digest, graceSeconds: number): ReplicaId | undefined {
    for (const [replica, hints] of this.#hints) {
      const allowed = graceSeconds + 2 ** (this.#vainReads.get(replica) ?? 0);
      const waits = (hint: KeptHint): boolean =>
        this.#syncNumber > 0
          ? this.#counts(replica, hint)
          : hint.digest !== shown && this.differs(replica, shown);
      const isLate = ({ since, patienceSeconds }: KeptHint): boolean =>
        this.#seconds - since > allowed + patienceSeconds;
      if (hints.some((hint) => isLate(hint) && waits(hint))) return replica;
    }
    return undefined;
  }

  #counts(replica: ReplicaId, hint: ReceivedHint): boolean {
    if (!hint.isVerified) return false;
    if (this.#syncNumber > 0) return hint.syncNumber >= this.#syncNumber;
    return isBefore(this.#floors.get(replica) ?? this.#otherFloor, hint);
  }

  /** For each digest, the last hint that counts in which each replica has named it. */
  #byDigest(): Map<Digest, Map<ReplicaId, KeptHint>> {
    const found = new Map<Digest, Map<ReplicaId, KeptHint>>();
    for (const [replica, hints] of this.#hints) {
      for (const hint of hints) {
        if (!this.#counts(replica, hint)) continue;
        found.set(hint.digest, (found.get(hint.digest) ?? new Map()).set(replica, hint));
      }
    }
    return found;
  }

  #raise(floors: Map<ReplicaId, OrderPosition>, otherFloor: OrderPosition): void {
    this.#syncNumber = 0;
    this.#floors = floors;
    this.#otherFloor = otherFloor;
    for (const [replica, hints] of this.#hints) {
      const last = hints.at(-1) as KeptHint;
      this.#hints.set(
        replica,
        hints.filter((hint) => hint === last || this.#counts(replica, hint)),
      );
    }
  }
}

function hasOwnPieces({ digest, pieces }: ReceivedHint): boolean {
  return pieces !== undefined && digestOfAll(pieces) === digest;
}

function byPosition(a: OrderPosition, b: OrderPosition): number {
  return a.seq - b.seq || a.entry - b.entry;
}

/** Drops the oldest hints beyond the limits. The next one inherits their wait, so a late replica is still noticed. */
function limited(hints: KeptHint[]): KeptHint[] {
  let bytes = hints.reduce((sum, { newBytes }) => sum + newBytes, 0);
  while (hints.length > WAITING_MAX.hints || (bytes > WAITING_MAX.bytes && hints.length > 1)) {
    const oldest = hints.shift() as KeptHint;
    bytes -= oldest.newBytes;
    (hints[0] as KeptHint).since = oldest.since;
  }
  return hints;
}
