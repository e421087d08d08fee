import { existsSync } from "node:fs";
import { join } from "node:path";
import { linkFromScratch } from "@destiny/node/store/peek";
import { open, type RootDatabase } from "lmdb";
import { ReplayNodes } from "../history/replay-nodes.ts";
import type { SavedStart } from "../history/replay-observer.ts";

const FILE_NAME = "state.mdb";
/** No node has this id. */
const CHECKPOINT_KEY = 0;

/** A state whose nodes have ids below `end`. */
export interface Checkpoint extends SavedStart {
  readonly end: number;
}

/** The epoch of the state that a mirror has saved in `dir`; 0 without a state. Changes no byte there. */
export async function peekAtSavedEpoch(dir: string): Promise<number> {
  if (!existsSync(join(dir, FILE_NAME))) return 0;
  using scratch = linkFromScratch(join(dir, FILE_NAME));
  const path = join(scratch.path, FILE_NAME);
  const database = open<Uint8Array, number>({ path, encoding: "binary", readOnly: true });
  try {
    return checkpointIn(database)?.epoch ?? 0;
  } finally {
    await database.close();
  }
}

function checkpointIn(database: RootDatabase<Uint8Array, number>): Checkpoint | undefined {
  const stored = database.getBinary(CHECKPOINT_KEY);
  return stored && (JSON.parse(Buffer.from(stored).toString()) as Checkpoint);
}

/** The nodes of a replay's state in a file, which always holds the whole state of the last saved checkpoint. */
export class SavedState extends ReplayNodes {
  /** The checkpoint that the file had when it was opened. */
  readonly checkpoint: Checkpoint | null;
  readonly #database: RootDatabase<Uint8Array, number>;
  /** The nodes of the running save. */
  #saving: ReadonlyMap<number, Uint8Array> | null = null;
  #saved: Promise<void> = Promise.resolve();

  /** `keeps` says whether the saved checkpoint is wanted. Everything else in the file is deleted. */
  constructor(dir: string, keeps: (saved: Checkpoint) => boolean, memoryBytesMax?: number) {
    super(memoryBytesMax);
    const database = open<Uint8Array, number>({
      path: join(dir, FILE_NAME),
      encoding: "binary",
      overlappingSync: false,
    });
    const saved = checkpointIn(database);
    this.#database = database;
    this.checkpoint = saved && keeps(saved) ? saved : null;
    this.end = this.checkpoint?.end ?? 1;
    database.transactionSync(() => {
      for (const id of [...database.getKeys({ start: this.checkpoint?.end ?? CHECKPOINT_KEY })])
        database.removeSync(id);
    });
  }

  /** Waits for the save before, and begins to save the newest checkpoint in one transaction on another thread. */
  async beginSave(checkpoint: Checkpoint): Promise<void> {
    await this.#saved;
    const database = this.#database;
    const nodes = this.takeUnwritten();
    const dropped = this.dropped.splice(0);
    this.#saving = nodes;
    const batch = database.batch(() => {
      for (const [id, bytes] of nodes) void database.put(id, bytes);
      void database.put(CHECKPOINT_KEY, Buffer.from(JSON.stringify(checkpoint)));
      for (const id of dropped) void database.remove(id);
    });
    this.#saved = batch.then(() => {
      database.resetReadTxn();
      this.#saving = null;
    });
    this.#saved.catch(() => undefined); // The next save, or `close`, reports the failure.
  }

  close(): Promise<void> {
    return this.#saved.finally(() => this.#database.close());
  }

  protected readWritten(id: number): Uint8Array | undefined {
    return this.#saving?.get(id) ?? this.#database.getBinary(id);
  }

  /** Dropped nodes stay in the file, because the saved checkpoint may need them. */
  protected spill(nodes: ReadonlyMap<number, Uint8Array>): void {
    this.#database.transactionSync(() => {
      for (const [id, bytes] of nodes) this.#database.putSync(id, bytes);
    });
  }
}
