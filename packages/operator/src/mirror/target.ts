import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Target } from "./database.ts";
import { readPostgresUrl } from "./postgres-url.ts";

/** The database that a path or a URL names. No error repeats the text, which may contain a password. */
export function targetOf(text: string): Target {
  if (text !== "" && !/^[\w+:-]{2,}:\/|password\s*=|:.*@/i.test(text.trim()))
    return { label: text, file: text, connect: async () => (await import("./sqlite.ts")).openSqlite(text) };
  const url = readPostgresUrl(text);
  if (url === undefined)
    throw new ConfigurationError(
      "--to takes a file for SQLite, or postgres://USER:PASSWORD@HOST:PORT/DATABASE with one host. In a password, write / ? # @ as %2F %3F %23 %40",
    );
  return {
    label: url.label,
    ignored: url.ignored,
    connect: async (signal) => (await import("./postgres.ts")).openPostgres(url, signal),
  };
}
