import { setTimeout as sleep } from "node:timers/promises";
import type { ColumnType } from "./cells.ts";
import {
  type Column,
  type Database,
  DatabaseError,
  namesOf,
  type Retyping,
  type Row,
  secondMirrorError,
  type Table,
} from "./database.ts";
import { connectPostgres, databaseErrorOf } from "./postgres-connection.ts";
import { PostgresSession } from "./postgres-session.ts";
import type { PostgresUrl } from "./postgres-url.ts";
import { dropViews } from "./postgres-views.ts";
import { quote } from "./sql-names.ts";

const TYPE_NAMES: Readonly<Record<ColumnType, string>> = {
  text: "text",
  integer: "bigint",
  number: "numeric",
  boolean: "boolean",
  date: "date",
  time: "timestamptz",
  json: "jsonb",
};
/** The server notices a lost mirror within a minute. Before version 12 it lacks the last setting. */
const KEEP_ALIVE = `select set_config(name, wanted, false) from pg_settings join (values ('tcp_keepalives_idle', '20'),
  ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3'), ('tcp_user_timeout', '50000')) s(name, wanted) using (name)`;
/** The mirror reports a lock that keeps it waiting. No setting reaches the next client of a pooler. */
const BEGIN = "begin isolation level read committed; set local lock_timeout = 3000; set local jit = off";
const LOCK_NOT_AVAILABLE = "55P03";
const NO_PRIVILEGE = "42501";

const POLL_MILLIS = 100;
const POLLS_MAX = 30;
/** Autovacuum has no user, and gives way to a request for a lock. */
const HOLDERS = `select pid, virtualtransaction as id, relation::regclass::text as name from pg_locks l
  where granted and relation = any($1::regclass[]) and pid is distinct from pg_backend_pid()
  and database = (select oid from pg_database where datname = current_database())
  and not exists (select 1 from pg_stat_activity where pid = l.pid and usesysid is null) order by 1, 3`;

/** Connects to PostgreSQL. The mirror uses the first schema of the search path. */
export async function openPostgres(url: PostgresUrl, signal?: AbortSignal): Promise<Database> {
  const session = new PostgresSession(url, await connectPostgres(url).catch(translate), signal);
  try {
    await session.identify();
    await checkDatabase(session);
    if (!session.isPooled) {
      await session.select(`${BEGIN}; ${KEEP_ALIVE}`);
      await excludeMirrors(session, "pg_advisory_lock");
      await session.select("commit");
    }
    return new PostgresDatabase(session);
  } catch (error) {
    await session.close();
    throw error;
  }
}

async function checkDatabase(session: PostgresSession): Promise<void> {
  const [{ encoding, schema, path } = {}] = await session.select(
    "select current_setting('server_encoding') as encoding, current_schema() as schema, current_setting('search_path') as path",
  );
  if (encoding !== "UTF8")
    throw new DatabaseError(
      `the encoding ${encoding} cannot hold every text: use createdb --encoding UTF8 --template template0`,
      false,
    );
  if (schema === null)
    throw new DatabaseError(
      `the search path (${path}) has no schema that the mirror's user may use: create it, and grant usage and create on it`,
      false,
    );
}

async function excludeMirrors(session: PostgresSession, lock: string): Promise<void> {
  await session
    .select(`select ${lock}(hashtext('destiny mirror'), hashtext(current_schema()))`)
    .catch((error) => {
      throw error.code === LOCK_NOT_AVAILABLE ? secondMirrorError() : error;
    });
}

class PostgresDatabase implements Database {
  readonly blocksReaders = true;
  readonly only = "only";
  readonly #session: PostgresSession;

  constructor(session: PostgresSession) {
    this.#session = session;
  }

  typeName(type: ColumnType): string {
    return TYPE_NAMES[type];
  }

  async begin(): Promise<void> {
    await this.run(BEGIN);
    if (!this.#session.isPooled) return;
    await this.#session.identify();
    await excludeMirrors(this.#session, "pg_advisory_xact_lock");
  }

  awaitReaders(tables: readonly string[]): Promise<void> {
    return awaitReaders(this.#session, tables);
  }

  async run(sql: string): Promise<void> {
    await this.select(sql).catch((error) => {
      if (error.code !== NO_PRIVILEGE) throw error;
      throw new DatabaseError(
        `${error.message}: the mirror's user must own its tables, and needs "grant usage, create on schema SCHEMA to USER" and "grant temporary on database DATABASE to USER"`,
        false,
      );
    });
  }

  select(sql: string, ...values: unknown[]): Promise<Record<string, unknown>[]> {
    return this.#session.select(sql, ...values);
  }

  async definitionOf(name: string): Promise<string | undefined> {
    const [found] = await this.select(
      `select conname from pg_class c join pg_namespace n on n.oid = relnamespace
       left join pg_constraint on conrelid = c.oid and contype = 'p'
       where nspname = current_schema() and relname = $1`,
      name,
    );
    return found && String(found["conname"]);
  }

  columnsOf(table: string): Promise<string[]> {
    return this.#texts(
      "select attname from pg_attribute where attrelid = $1::regclass and attnum > 0 and not attisdropped",
      table,
    );
  }

  referrersOf(table: string): Promise<string[]> {
    return this.#texts(
      "select distinct conrelid::regclass::text from pg_constraint where confrelid = $1::regclass",
      table,
    );
  }

  dependentsOf(table: string, column?: string): Promise<string[]> {
    return this.#texts(
      `select distinct pg_describe_object(classid, objid, objsubid) from pg_depend
       left join pg_attribute on attrelid = refobjid and attnum = refobjsubid
       where refclassid = 'pg_class'::regclass and refobjid = $1::regclass and deptype in ('n', 'a')
       and ($2::text is null or attname = $2) and (classid, objid) not in
       (select tableoid, oid from pg_constraint where conrelid = refobjid and contype in ('p', 'n'))`,
      table,
      column,
    );
  }

  grantsOf(table: string): Promise<string[]> {
    return this.#texts(
      `select distinct 'the grant to ' || case grantee when 0 then 'public' else grantee::regrole::text end
       from pg_class c join pg_attribute on attrelid = c.oid, aclexplode(relacl || attacl)
       where c.oid = $1::regclass and grantee <> relowner`,
      table,
    );
  }

  async retype(columns: readonly Retyping[]): Promise<void> {
    const createViews = await dropViews(
      this.#session,
      columns.map(({ table }) => quote(table)),
      columns.map(({ column }) => column.name),
    );
    for (const { table, column, before } of columns) {
      const name = quote(column.name);
      const type = column.type;
      await this.run(
        `alter table ${quote(table)} alter column ${name} type ${TYPE_NAMES[type]} using ${castOf(name, before, type)}`,
      );
    }
    await createViews();
  }

  async put({ name, keys, columns }: Table, rows: readonly Row[]): Promise<void> {
    const all = [...keys, ...columns];
    const of = (alias: string, some: readonly Column[]) =>
      `row(${some.map((each) => `${alias}.${quote(each.name)}`)})`;
    const hasKey = `${of("stored", keys)} = ${of("given", keys)}`;
    const update = `, destiny_updated as (update only ${quote(name)} stored set (${namesOf(columns)}) = ${of("given", columns)}
      from destiny_given given where ${hasKey} and ${of("stored", columns)} is distinct from ${of("given", columns)} returning 1)`;
    // An update may free a value of a user's unique index, so the insert waits for its count.
    const [first, afterIt] =
      columns.length === 0 ? ["", ""] : [update, "and (select count(*) from destiny_updated) >= 0"];
    // All new rows are found first. A scan of a small table would otherwise pass over each row just inserted.
    await this.select(
      `with destiny_given (${namesOf(all)}) as (${givenRows(all)}) ${first},
       destiny_new as (select * from destiny_given given
         where not exists (select 1 from only ${quote(name)} stored where ${hasKey}))
       insert into ${quote(name)} (${namesOf(all)}) select * from destiny_new
       where (select count(*) from destiny_new) > 0 ${afterIt}`,
      JSON.stringify(rows),
    );
  }

  async remove({ name, keys }: Table, rows: readonly Row[]): Promise<void> {
    await this.select(
      `delete from only ${quote(name)} where (${namesOf(keys)}) in (${givenRows(keys)})`,
      JSON.stringify(rows),
    );
  }

  close(): Promise<void> {
    return this.#session.close();
  }

  async #texts(sql: string, table: string, ...values: unknown[]): Promise<string[]> {
    return (await this.select(sql, quote(table), ...values)).flatMap(Object.values);
  }
}

/** A column's cell for another type; NULL where a cast could fail. */
function castOf(column: string, before: ColumnType, type: ColumnType): string {
  if (type === "json") return `to_jsonb(${column})`;
  if (before === "number" && type === "integer")
    return `case when ${column} = trunc(${column}) and abs(${column}) < 1e18 then ${column} end`;
  return type === "text" || (before === "integer" && type === "number") ? column : "null";
}

/** Selects the rows of the first parameter, which is a list of lists in JSON. */
function givenRows(columns: readonly Column[]): string {
  const cells = columns.map(({ type }, at) => `(given.cells ->> ${at})::${TYPE_NAMES[type]}`);
  return `select ${cells.join(", ")} from jsonb_array_elements($1::jsonb) given(cells)`;
}

function translate(error: unknown): never {
  throw databaseErrorOf(error);
}

/**
 * Waits for the transactions that use the tables now, and throws a temporary error if one of them is long.
 * It asks for no lock, because all new readers would queue behind that request.
 */
async function awaitReaders(session: PostgresSession, tables: readonly string[]): Promise<void> {
  const holders = () => session.select(HOLDERS, tables.map(quote));
  let open = await holders();
  for (let polls = 0; open.length > 0 && polls < POLLS_MAX; polls += 1) {
    await sleep(POLL_MILLIS);
    const ids = new Set((await holders()).map(({ id }) => id));
    open = open.filter(({ id }) => ids.has(id));
  }
  if (open[0] === undefined) return;
  const { pid, name } = open[0];
  const holder =
    pid === null ? "a prepared transaction" : `an open transaction of the server's process ${pid}`;
  throw new DatabaseError(`a new version alters the table ${name}, which ${holder} uses`, true);
}
