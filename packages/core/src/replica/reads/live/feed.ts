import type { Digest } from "../../../kernel/ids.ts";
import type { Rooms } from "../../../wire/clients/accounts.ts";
import type { ReadRefusal } from "../../../wire/clients/client-reads.ts";
import type { Hint, Push } from "../../../wire/clients/live-messages.ts";
import type { OrderPosition } from "../../base/order-position.ts";
import { LIVE_LIMITS } from "./limits.ts";
import type { Watcher } from "./live-runs.ts";
import type { Piece, SharedResult } from "./shared-results.ts";

/** The connection over which a feed's client gets its pushes. */
export interface Outlet {
  /** Whether the client takes a further push now. */
  readonly isReady: boolean;
  /** What the pushes count in the window that the client has not acknowledged. */
  readonly unreadBytes: number;
  readonly hintsMax: number;
  /** Whether the client accepts the long silences of a replica with many feeds. */
  readonly waitsLong: boolean;
  /** Counts the push as sent, and returns the function that sends it. */
  prepare(push: Push, isFrequent: boolean): () => void;
  /** The replica has ended the feed. */
  end(reason: ReadRefusal): void;
}

export interface FeedQuery extends Watcher {
  readonly id: number;
  readonly feed: Feed;
  /** By operation, the digests of the outcomes that the client has. */
  readonly held: Digest[];
  /** The last sync whose barrier the replica has executed. */
  syncNumber: number;
}

/** One change of a result, which all its watchers share until they have been told. */
export class Update {
  readonly digest: Digest;
  readonly position: OrderPosition;
  readonly patienceSeconds: number;
  /** None unless a watcher holds them. */
  pieces: readonly Piece[];
  readonly #bytes: number;
  /** The maker of the update, and the watchers that wait for the pieces. */
  #holders = 1;
  /** Whose room the pieces use. */
  #payer: Digest | undefined;

  constructor({ digest, pieces }: SharedResult, position: OrderPosition, patienceSeconds: number) {
    this.digest = digest;
    // A result's own pieces lose their bytes when they leave the cache.
    this.pieces = pieces.map((piece) => ({ digest: piece.digest, bytes: piece.bytes }));
    this.#bytes = pieces.reduce((sum, { bytes }) => sum + bytes.length, 0);
    this.position = position;
    this.patienceSeconds = patienceSeconds;
  }

  /** Returns false if the pieces are not counted yet, and this caller has no room for them. */
  hold(caller: Digest, memory: Rooms): boolean {
    if (this.#payer === undefined && !memory.take(caller, this.#bytes)) return false;
    this.#payer ??= caller;
    this.#holders += 1;
    return true;
  }

  /** Called once by each holder. */
  release(memory: Rooms): void {
    this.#holders -= 1;
    if (this.#holders > 0) return;
    if (this.#payer !== undefined) memory.add(this.#payer, -this.#bytes);
    this.pieces = [];
  }
}

type IndexedPiece = Piece & { readonly index: number };

interface Untold {
  readonly update: Update;
  readonly syncNumber: number;
  readonly isHolder: boolean;
}

/** The live queries of one connection, and what its client has yet to be told. */
export class Feed {
  readonly client: Digest;
  readonly caller: Digest;
  readonly outlet: Outlet;
  readonly queries: Map<number, FeedQuery> = new Map();
  carriesOutcomes = false;
  /** The numbers of a barrier that the next push asks the client to order. */
  barrier: readonly number[] = [];
  /** Whether the last push has announced a long silence. */
  waitsLong = false;
  /** The tick of the last push. */
  since: number;
  readonly #memory: Rooms;
  /** Oldest first. */
  readonly #untold = new Map<FeedQuery, readonly Untold[]>();

  /** `memory` counts the outcomes that wait. */
  constructor(owner: Pick<Feed, "client" | "caller" | "outlet">, since: number, memory: Rooms) {
    this.client = owner.client;
    this.caller = owner.caller;
    this.outlet = owner.outlet;
    this.since = since;
    this.#memory = memory;
  }

  get hasNews(): boolean {
    return this.#untold.size > 0 || this.barrier.length > 0;
  }

  /**
   * Returns false if the client has yet to get an earlier update. The feed that carries outcomes skips that one. Any
   * other keeps its hint, so that it can confirm whichever update the carrier has sent.
   */
  add(query: FeedQuery, update: Update): boolean {
    const earlier = this.#release(query);
    const isHolder = this.carriesOutcomes && update.hold(this.caller, this.#memory);
    const skips = this.carriesOutcomes || earlier.at(-1)?.isHolder === true;
    const kept = skips ? [] : earlier.slice(-LIVE_LIMITS.skippedHints);
    this.#untold.set(query, [...kept, { update, syncNumber: query.syncNumber, isHolder }]);
    return earlier.length === 0;
  }

  remove(query: FeedQuery): void {
    this.#release(query);
    this.#untold.delete(query);
    this.queries.delete(query.id);
  }

  /** The next push, which may have no hints. */
  takePush(isCrowded: boolean): Push {
    const { barrier } = this;
    this.barrier = [];
    this.waitsLong = isCrowded && this.outlet.waitsLong;
    return { isCrowded: this.waitsLong, barrier, hints: this.#takeHints() };
  }

  /** Returns the query's updates. Only the last can hold pieces. */
  #release(query: FeedQuery): readonly Untold[] {
    const untold = this.#untold.get(query) ?? [];
    const last = untold.at(-1);
    if (last?.isHolder === true) last.update.release(this.#memory);
    return untold;
  }

  #takeHints(): Hint[] {
    const hints: Hint[] = [];
    let size = 0;
    for (const [query, untold] of this.#untold) {
      const { update, isHolder } = untold.at(-1) as Untold;
      const pieces = isHolder ? missingPieces(update, query.held) : [];
      const added = pieces.reduce((sum, { bytes }) => sum + bytes.length, 0);
      if (hints.length + untold.length > this.outlet.hintsMax) break;
      if (size > 0 && size + added > LIVE_LIMITS.windowBytes) break;
      size += added;
      hints.push(...this.#take(query, pieces));
    }
    return hints;
  }

  /** The query's hints, of which the last has the pieces. */
  #take(query: FeedQuery, pieces: readonly IndexedPiece[]): Hint[] {
    for (const { index, digest } of pieces) query.held[index] = digest;
    const untold = this.#release(query);
    this.#untold.delete(query);
    return untold.map((each) => hintOf(query.id, each, each.isHolder ? pieces : []));
  }
}

function missingPieces({ pieces }: Update, held: readonly Digest[]): IndexedPiece[] {
  return pieces.flatMap(({ digest, bytes }, index) =>
    bytes.length > 0 && digest !== held[index] ? { index, digest, bytes } : [],
  );
}

function hintOf(id: number, { update, syncNumber }: Untold, pieces: Hint["pieces"]): Hint {
  const { digest, position, patienceSeconds } = update;
  return { id, digest, seq: position.seq, entry: position.entry, syncNumber, patienceSeconds, pieces };
}
