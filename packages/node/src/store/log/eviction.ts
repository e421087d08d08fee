import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import {
  earlierLogs,
  KIND_MAX,
  keyAfter,
  type LogKey,
  logKey,
  parseLogKey,
  retirementKey,
} from "../file/layout.ts";
import type { SealedDatabase } from "../file/sealed-database.ts";
import type { Retention, Retirement, Span } from "./retention.ts";
import { type Change, type Unit, unitOf } from "./unit.ts";

/** Log records deleted in one go, so that no turn of the event loop takes long. */
const EVICTION_RECORDS = 1_024;

/**
 * Deletes, a batch at a time, the logs of earlier epochs and the history that exceeds its limit in this
 * epoch.
 */
export class Eviction {
  readonly #database: SealedDatabase;
  readonly #retention: Retention;
  readonly #epoch: number;
  readonly #earlierEpochKeys: Iterator<Buffer>;
  #currentPiece: { readonly piece: Retirement; readonly keys: Iterator<Buffer> } | null = null;

  constructor(database: SealedDatabase, retention: Retention, epoch: number) {
    this.#database = database;
    this.#retention = retention;
    this.#epoch = epoch;
    this.#earlierEpochKeys = this.#keysOfEarlierEpochs();
  }

  /**
   * The next batch of deletions, or null if there is none. Call only when the previous batch and all
   * retirements have been written to the file.
   */
  next(): Unit | null {
    const earlier = nextDeletions(this.#earlierEpochKeys);
    if (earlier.length > 0) return unitOf(earlier);
    this.#currentPiece ??= this.#nextPiece();
    if (this.#currentPiece === null) return null;
    const changes = nextDeletions(this.#currentPiece.keys);
    if (changes.length < EVICTION_RECORDS) {
      changes.push({ key: retirementKey(this.#currentPiece.piece.number), value: null });
      this.#currentPiece = null;
    }
    return unitOf(changes);
  }

  /** The changes that delete the records of all remaining retirements. Called when the epoch ends. */
  end(): Change[] {
    const pieces = [
      ...(this.#currentPiece === null ? [] : [this.#currentPiece.piece]),
      ...this.#retention.history,
    ];
    return pieces.map(({ number }) => ({ key: retirementKey(number), value: null }));
  }

  #nextPiece(): { readonly piece: Retirement; readonly keys: Iterator<Buffer> } | null {
    const piece = this.#retention.takeExcess();
    return piece === null ? null : { piece, keys: this.#keysOf(piece) };
  }

  *#keysOf(piece: Retirement): Generator<Buffer> {
    for (const span of this.#retention.evict(piece)) {
      yield* keysOfSpan(this.#database, { ...span, epoch: this.#epoch }, (kind) =>
        this.#retention.isKept(kind),
      );
    }
  }

  *#keysOfEarlierEpochs(): Generator<Buffer> {
    for (const { start, end } of earlierLogs(this.#epoch)) yield* this.#database.keys(start, end);
  }
}

function nextDeletions(keys: Iterator<Buffer>): Change[] {
  const changes: Change[] = [];
  while (changes.length < EVICTION_RECORDS) {
    const next = keys.next();
    if (next.done === true) break;
    changes.push({ key: next.value, value: null });
  }
  return changes;
}

/**
 * Yields the keys of an instance's log records in a span of sequence numbers, of all kinds for which
 * `isSkipped` is false.
 */
function* keysOfSpan(
  database: SealedDatabase,
  span: Span & { readonly epoch: number },
  isSkipped: (kind: number) => boolean,
): Generator<Buffer> {
  const { instance, first, last, epoch } = span;
  const keyOf = (kind: number, seq: number): Buffer => logKey({ instance, kind, seq }, epoch);
  const end = keyAfter(keyOf(KIND_MAX, COUNTER_MAX));
  let kind = 0;
  while (kind <= KIND_MAX) {
    const next = database.firstKey(keyOf(kind, 0), end);
    const found: LogKey | null = next === undefined ? null : parseLogKey(next);
    if (found === null) return;
    if (!isSkipped(found.kind))
      yield* database.keys(keyOf(found.kind, first), keyAfter(keyOf(found.kind, last)));
    kind = found.kind + 1;
  }
}
