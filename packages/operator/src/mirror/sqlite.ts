import { closeSync, openSync, realpathSync } from "node:fs";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { errorText } from "@destiny/core/kernel/thrown";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import type { ColumnType } from "./cells.ts";
import {
  type Database,
  DatabaseError,
  namesOf,
  type Retyping,
  type Row,
  secondMirrorError,
  type Table,
} from "./database.ts";
import { quote } from "./sql-names.ts";

const TYPE_NAMES: Readonly<Record<ColumnType, string>> = {
  text: "text",
  integer: "integer",
  number: "real",
  boolean: "boolean",
  date: "text",
  time: "text",
  json: "text",
};
/** With a write-ahead log, each reader keeps one state, and neither readers nor the mirror wait. */
const SETTINGS = [
  "busy_timeout = 2000",
  "journal_mode = wal",
  "synchronous = full",
  "temp_store = file",
  "journal_size_limit = 67108864",
  "cache_size = -32768",
];
/** SQLITE_CONSTRAINT_FOREIGNKEY. */
const FOREIGN_KEY_FAILED = 787;
/** SQLITE_BUSY, SQLITE_LOCKED and SQLITE_FULL. An extended result code has them in its low byte. */
const TEMPORARY_FAILURES = new Set([5, 6, 13]);

/** Opens a file of SQLite. A new file can be read only by its owner. */
export async function openSqlite(file: string): Promise<Database> {
  const database = translated(() => new SqliteDatabase(file));
  try {
    for (const setting of SETTINGS) await database.select(`pragma ${setting}`);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

class SqliteDatabase implements Database {
  readonly blocksReaders = false;
  readonly only = "";
  readonly #lock: number;
  readonly #connection: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();

  constructor(file: string) {
    createIfAbsent(file);
    const path = realpathSync(file);
    this.#lock = openSync(`${path}-lock`, "a", 0o600);
    try {
      if (!tryLockFile(this.#lock)) throw secondMirrorError();
      // A user's trigger or view may have a text in double quotes, which most builds of SQLite accept.
      this.#connection = new DatabaseSync(path, { enableDoubleQuotedStringLiterals: true });
    } catch (error) {
      closeSync(this.#lock);
      throw error;
    }
  }

  typeName(type: ColumnType, isKey: boolean): string {
    // Such a column stores whole numbers as integers.
    return isKey && type === "number" ? "numeric" : TYPE_NAMES[type];
  }

  begin(): Promise<void> {
    return this.run("begin immediate");
  }

  awaitReaders(): Promise<void> {
    return Promise.resolve();
  }

  async run(sql: string): Promise<void> {
    translated(() => this.#connection.exec(sql));
  }

  async select(sql: string, ...values: string[]): Promise<Record<string, unknown>[]> {
    return translated(() => this.#prepared(sql).all(...values));
  }

  async definitionOf(name: string): Promise<string | undefined> {
    const [found] = await this.select("select sql from sqlite_master where name = ? collate nocase", name);
    return found && String(found["sql"]);
  }

  columnsOf(table: string): Promise<string[]> {
    return this.#texts("select name from pragma_table_xinfo(?)", table);
  }

  referrersOf(table: string): Promise<string[]> {
    return this.#texts(
      `select distinct m.name from sqlite_master m, pragma_foreign_key_list(m.name) f
       where m.type = 'table' and f."table" = ? collate nocase`,
      table,
    );
  }

  async dependentsOf(table: string, column?: string): Promise<string[]> {
    // SQLite itself refuses to drop a column that anything uses.
    if (column !== undefined) return [];
    const attached = await this.#texts(
      "select type || ' ' || name from sqlite_master where tbl_name = ? collate nocase and type <> 'table' and sql not null",
      table,
    );
    return [...attached, ...(await this.referrersOf(table)).map((name) => `a foreign key of ${name}`)];
  }

  async grantsOf(): Promise<string[]> {
    return [];
  }

  async retype(columns: readonly Retyping[]): Promise<void> {
    for (const each of columns) await this.#retype(each);
  }

  async #retype({ table, column: { name, type }, before }: Retyping): Promise<void> {
    if (TYPE_NAMES[type] === TYPE_NAMES[before]) return;
    const column = quote(name);
    await this.#redeclare(table, `${column} ${TYPE_NAMES[before]}`, `${column} ${TYPE_NAMES[type]}`);
    await this.run(`reindex main.${quote(table)}`);
    // This stores each cell with the new type. A NULL would reach a user's table through ON UPDATE CASCADE.
    if (before !== "integer" || type !== "number")
      await this.run(`update ${quote(table)} set ${column} = ${column} where ${column} not null`);
  }

  /** SQLite has no statement that changes a column's type, so this edits the stored definition of the table. */
  async #redeclare(table: string, before: string, after: string): Promise<void> {
    const definition = (await this.definitionOf(table)) ?? "";
    if (!definition.includes(before))
      throw new DatabaseError(
        `the table ${quote(table)} lacks the column ${before} that the mirror has made: undo that change, or mirror into a new file`,
        false,
      );
    const [version] = await this.#texts("pragma schema_version");
    this.#connection.enableDefensive(false);
    try {
      await this.run("pragma writable_schema = on");
      await this.select(
        "update sqlite_master set sql = ? where type = 'table' and name = ? collate nocase",
        definition.replace(before, () => after),
        table,
      );
      // The new version makes other connections read the definition again.
      await this.run(`pragma schema_version = ${Number(version) + 1}`);
    } finally {
      await this.run("pragma writable_schema = reset");
      this.#connection.enableDefensive(true);
    }
  }

  async put({ name, keys, columns }: Table, rows: readonly Row[]): Promise<void> {
    const table = quote(name);
    const all = [...keys, ...columns];
    const places = all.map((_, at) => `?${at + 1}`);
    const hasKey = `(${namesOf(keys)}) = (${places.slice(0, keys.length)})`;
    const stored = `(${namesOf(columns)})`;
    const given = `(${places.slice(keys.length)})`;
    const isEqual = columns.length === 0 ? "1" : `${stored} is ${given}`;
    // An upsert would fire a user's triggers for inserts, also for a row that stays as it is.
    const found = translated(() => {
      const statement = this.#prepared(`select ${isEqual} as equal from ${table} where ${hasKey}`);
      return rows.map((row) => statement.get(...bound(row))?.["equal"]);
    });
    const changed = rows.filter((_, at) => found[at] === 0);
    const added = rows.filter((_, at) => found[at] === undefined);
    if (changed.length > 0)
      this.#runEach(`update ${table} set ${stored} = ${given} where ${hasKey}`, changed);
    this.#runEach(`insert into ${table} (${namesOf(all)}) values (${places})`, added);
  }

  async remove({ name, keys }: Table, rows: readonly Row[]): Promise<void> {
    this.#runEach(`delete from ${quote(name)} where (${namesOf(keys)}) = (${keys.map(() => "?")})`, rows);
  }

  async close(): Promise<void> {
    this.#connection.close();
    closeSync(this.#lock);
  }

  #runEach(sql: string, rows: readonly Row[]): void {
    translated(() => {
      const statement = this.#prepared(sql);
      for (const row of rows) statement.run(...bound(row));
    });
  }

  async #texts(sql: string, ...values: string[]): Promise<string[]> {
    return (await this.select(sql, ...values)).flatMap(Object.values);
  }

  #prepared(sql: string): StatementSync {
    const statement = this.#statements.get(sql) ?? this.#connection.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }
}

function bound(row: Row): (string | number | null)[] {
  return row.map((cell) => (typeof cell === "boolean" ? Number(cell) : cell));
}

/** Never opens an existing file, because closing it would release SQLite's locks of this process. */
function createIfAbsent(file: string): void {
  try {
    closeSync(openSync(file, "wx", 0o600));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
}

function translated<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (error instanceof DatabaseError) throw error;
    const { errcode } = Object(error);
    if (errcode === FOREIGN_KEY_FAILED)
      throw new DatabaseError(
        "a foreign key of your own forbids a change of the cluster: delete the rows that refer to deleted entries, or give the key an ON DELETE action",
        false,
      );
    throw new DatabaseError(errorText(error), TEMPORARY_FAILURES.has(errcode & 0xff));
  }
}
