import type { Cell, ColumnType } from "./cells.ts";
import { quote } from "./sql-names.ts";

export interface Column {
  readonly name: string;
  readonly type: ColumnType;
  /** The member of an entry's value that the column holds. */
  readonly member?: string;
  /** A stored definition without this mark is of a column whose times have offsets, so its rows are compared once. */
  readonly isUtc?: true;
}

/** A table of the mirror. A row has the cells of `keys`, and then those of `columns`. */
export interface Table {
  readonly name: string;
  /** Absent in the mirror's own tables. */
  readonly collection?: string;
  readonly keys: readonly Column[];
  readonly columns: readonly Column[];
}

export type Row = readonly Cell[];

/** A column of a table that had the type `before`. */
export interface Retyping {
  readonly table: string;
  readonly column: Column;
  readonly before: ColumnType;
}

/** A connection to SQLite or PostgreSQL. It keeps other mirrors out; behind a pooler, only during a transaction. */
export interface Database {
  /** Whether nobody can read an altered table until the transaction ends. */
  readonly blocksReaders: boolean;
  /** Before a table's name, leaves out the tables that inherit from it. */
  readonly only: string;
  typeName(type: ColumnType, isKey: boolean): string;
  /** Begins a transaction that writes. */
  begin(): Promise<void>;
  /** Precedes a change to these tables' columns. Throws a temporary error if a long report prevents it. */
  awaitReaders(tables: readonly string[]): Promise<void>;
  run(sql: string): Promise<void>;
  select(sql: string): Promise<Record<string, unknown>[]>;
  /** A text that contains the name of a table's primary key, if it has one. Undefined if the name is free. */
  definitionOf(name: string): Promise<string | undefined>;
  /** The names of a table's columns, also of those that a user has added. */
  columnsOf(table: string): Promise<string[]>;
  /** The tables that have a foreign key to this one. */
  referrersOf(table: string): Promise<string[]>;
  /** Describes what users have made and the database would drop with this table, or with one of its columns. */
  dependentsOf(table: string, column?: string): Promise<string[]>;
  /** Describes the rights that others have to a table. */
  grantsOf(table: string): Promise<string[]>;
  /** Gives columns other types, and keeps their indexes and views. Their cells must then be written again. */
  retype(columns: readonly Retyping[]): Promise<void>;
  /** Inserts or updates rows with different keys. A row that is equal already is not written, and fires no trigger. */
  put(table: Table, rows: readonly Row[]): Promise<void>;
  remove(table: Table, keys: readonly Row[]): Promise<void>;
  /** Undoes an open transaction. */
  close(): Promise<void>;
}

/** A database that the user has named. */
export interface Target {
  /** Names the database in messages, without a password. */
  readonly label: string;
  /** The path of a database of SQLite. */
  readonly file?: string;
  /** The parameters of the URL that have no effect. */
  readonly ignored?: readonly string[];
  /** The signal ends a statement that waits for a server. */
  connect(signal?: AbortSignal): Promise<Database>;
}

/** A database has refused a statement or a connection. */
export class DatabaseError extends Error {
  override readonly name = "DatabaseError";
  /** Whether a later attempt may succeed although nobody has changed the database. */
  readonly isTemporary: boolean;
  /** PostgreSQL's SQLSTATE. */
  readonly code: string | undefined;

  constructor(message: string, isTemporary: boolean, code?: string) {
    super(message);
    this.code = code;
    this.isTemporary = isTemporary;
  }
}

/** The error of a mirror that finds the database locked. */
export function secondMirrorError(isTemporary = true): DatabaseError {
  return new DatabaseError(
    "another mirror writes to this database: stop it, or choose another --to",
    isTemporary,
  );
}

/** The columns' names as a list in SQL. */
export function namesOf(columns: readonly Column[]): string {
  return columns.map(({ name }) => quote(name)).join(", ");
}
