import { setTimeout as sleep } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import type { FileKeyring, LoadedKeyring } from "@destiny/node/configuration/file-keyring";
import { refuseAfterOverflow } from "@destiny/runtime/execution/stack-check";
import { type Database, DatabaseError, secondMirrorError, type Table, type Target } from "./database.ts";
import { fitTables, madeTables, widenTables } from "./fit-tables.ts";
import type { MirroredState } from "./mirrored-state.ts";
import { CALLS, EVENTS, GAPS, HISTORY, ownRow, STATUS, TABLES, UNREADABLE } from "./own-tables.ts";
import { shortDigest } from "./sql-names.ts";
import { lossOf, type Update, type Writing, writeChanges, writeState } from "./update.ts";

const RETRY_MILLIS = 250;
const DISTRUST = `update ${STATUS.name} set code = null`;

export interface WriterOptions {
  readonly target: Target;
  /** The cluster's identity in hexadecimal. */
  readonly cluster: string;
  readonly keepsHistory: boolean;
  /** Whether the database may lack events or calls of slots that the mirror cannot execute. */
  readonly acceptsGaps?: boolean | undefined;
  /** Opens the values that are sealed for the mirror's organisation. */
  readonly sealingKeys?: FileKeyring | undefined;
  /** Whether a write waits for a database that has gone away. */
  readonly waits: boolean;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

/**
 * Writes each update in one transaction. Every transaction begins by reading the slot that the database shows,
 * so a lost answer to a commit and a database that has lost commits need no rules of their own.
 */
export class MirrorWriter {
  /** The slot that the database shows. */
  slot: SequenceNumber = 0;
  /** Also true if an earlier run has begun the history. */
  keepsHistory: boolean;
  readonly #options: WriterOptions;
  #database: Database | undefined;
  /** The state whose tables this connection has found or made. */
  #fitted: MirroredState | undefined;
  /** The slot that this connection has last read or written. */
  #seen: SequenceNumber | undefined;

  private constructor(options: WriterOptions) {
    this.#options = options;
    this.keepsHistory = options.keepsHistory;
  }

  /** @throws ConfigurationError if the database cannot be reached, is in use, or mirrors another cluster */
  static async open(options: WriterOptions): Promise<MirrorWriter> {
    const writer = new MirrorWriter(options);
    for (const name of options.target.ignored ?? [])
      options.log(`warning: the mirror ignores the parameter ${name} of the URL`);
    await writer.#transact(false, async (database) => {
      const made = await madeTables(database);
      writer.keepsHistory ||= made.has(HISTORY.name);
      writer.slot = (await writer.#statusIn(database, made)).slot;
    });
    return writer;
  }

  /** Does nothing if the database shows a later slot. No command may run until this has resolved. */
  async write(update: Update): Promise<void> {
    const outcome = await this.#transact(this.#options.waits, (database) => this.#write(database, update));
    if (outcome === "widened") return this.write(update);
    this.slot = outcome;
  }

  /** Makes the next run compare all rows, because this run's code has not computed the certified state. */
  async distrust(): Promise<void> {
    await this.#transact(false, (database) => database.run(DISTRUST));
  }

  async close(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    this.#fitted = undefined;
    this.#seen = undefined;
    await database?.close();
  }

  async #write(database: Database, update: Update): Promise<SequenceNumber | "widened"> {
    const { slot, state, changes } = update;
    const { cluster, signal, log } = this.#options;
    const made = this.#fitted === state ? undefined : await madeTables(database);
    const before = await this.#statusIn(database, made);
    if (before.slot > slot) return before.slot;

    const own = [TABLES, STATUS, EVENTS, GAPS, UNREADABLE, ...(this.keepsHistory ? [CALLS, HISTORY] : [])];
    const wanted = [...own, ...state.tables.values()];
    if (database.blocksReaders && made?.has(STATUS.name) && (await widenTables(database, made, wanted))) {
      await database.run(DISTRUST);
      return "widened";
    }
    this.#fitted = state;
    const { service, programDigest = "" } = state.epoch.genesis;
    const keys = await this.#options.sealingKeys?.current();
    const code = programDigest + markOf(keys);
    const { name = "", version = "" } = service ?? {};
    const writing = { database, shown: before.slot, keepsHistory: this.keepsHistory, keys, signal, log };
    const hasGap = before.slot < changes.after;
    const isStale = hasGap || before.version !== version || before.code !== code;
    const fill = async (isAltered: boolean): Promise<void> => {
      if (hasGap) await this.#refuseLoss(writing, update);
      await (isAltered || isStale ? writeState : writeChanges)(writing, update);
    };
    await (made === undefined ? fill(false) : fitTables(database, made, wanted, fill));
    if (hasGap) await database.put(GAPS, [[before.slot + 1, changes.after]]);
    await database.put(STATUS, [ownRow(STATUS, { cluster, slot, service: name, version, code })]);
    this.#seen = slot;
    return slot;
  }

  async #refuseLoss(writing: Writing, update: Update): Promise<void> {
    const loss = await lossOf(writing, update);
    if (loss === undefined) return;
    const lack = `${this.#options.target.label} would lack ${loss}`;
    if (!this.#options.acceptsGaps)
      throw new ConfigurationError(`${lack}: to go on without them, add --accept-gaps`);
    writing.log(`the mirror goes on without ${loss}`);
  }

  async #statusIn(database: Database, made: ReadonlyMap<string, Table> | undefined) {
    const rows =
      made?.has(STATUS.name) === false ? [] : await database.select(`select * from ${STATUS.name}`);
    const [{ cluster = this.#options.cluster, slot = 0, version, code } = {}] = rows;
    // Behind a pooler, no lock outlasts a transaction.
    if (this.#seen !== undefined && Number(slot) > this.#seen) throw secondMirrorError(false);
    this.#seen = Number(slot);
    if (cluster === this.#options.cluster) return { slot: Number(slot), version, code };
    throw new DatabaseError(
      `it mirrors the cluster ${cluster}, and this is ${this.#options.cluster}. A cluster that was restored from an export is another one, ` +
        "and may lack rows that this database has: choose another database or schema",
      false,
    );
  }

  async #transact<Result>(waits: boolean, run: (database: Database) => Promise<Result>): Promise<Result> {
    const { target, signal, log } = this.#options;
    for (let reported: string | undefined; ; await sleep(RETRY_MILLIS, undefined, { signal })) {
      const outcome = await this.#attempt(run);
      if (!(outcome instanceof DatabaseError)) {
        if (reported !== undefined) log(`writing to ${target.label} again`);
        return outcome;
      }
      if (!(waits && outcome.isTemporary))
        throw new ConfigurationError(`${target.label}: ${outcome.message}`);
      if (reported !== outcome.message) log(`waiting for ${target.label}: ${outcome.message}`);
      reported = outcome.message;
    }
  }

  async #attempt<Result>(run: (database: Database) => Promise<Result>): Promise<Result | DatabaseError> {
    try {
      this.#database ??= await this.#options.target.connect(this.#options.signal);
      await this.#database.begin();
      const result = await run(this.#database);
      // Reading an entry may have converted it.
      refuseAfterOverflow();
      await this.#database.run("commit");
      return result;
    } catch (error) {
      await this.close();
      this.#options.signal.throwIfAborted();
      if (error instanceof DatabaseError) return error;
      throw error;
    }
  }
}

/** Other keys open other values, so they make the mirror compare all rows, as other code does. */
function markOf(keys: LoadedKeyring | undefined): string {
  return keys === undefined ? "" : ` with the sealing keys ${shortDigest(keys.recipients.join(), 16)}`;
}
