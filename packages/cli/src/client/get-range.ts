import { STORE_LIMITS } from "@destiny/core/key-value/limits";
import type { Connection, KeyRange, Page } from "destiny";
import type { ClientOptions } from "../cluster/find-cluster.ts";
import { useConnection } from "../cluster/use-connection.ts";
import { invocation } from "../output/invocation.ts";
import { note } from "../output/print.ts";
import { writeEntry, writeJson } from "../output/user-text.ts";
import { entryJson } from "./entry-json.ts";
import { keyRangeOf, type RangeFlags } from "./key-range.ts";

/** The options of `get` for a range. */
export interface GetRangeOptions extends ClientOptions, RangeFlags {
  readonly limit?: number;
  readonly keysOnly?: true;
  readonly reverse?: true;
  readonly json?: true;
}

/** Prints the keys of a range, up to the limit. */
export function getRange(key: string | undefined, options: GetRangeOptions): Promise<void> {
  const range = keyRangeOf(key, options);
  return useConnection(options, (db) =>
    (options.json ? printAsJson : printAsLines)(pagesOf(db, range, options)),
  );
}

type Pages = AsyncIterable<Omit<Page<Uint8Array | undefined>, "next">>;

async function* pagesOf(db: Connection, range: KeyRange, options: GetRangeOptions): Pages {
  const { keysOnly, reverse } = options;
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  const limit = Math.min(left, STORE_LIMITS.rangeKeysMax);
  for await (const { entries, more, revision } of db.pages({
    ...range,
    limit,
    keysOnly,
    reverse,
    as: "bytes",
  })) {
    yield { entries: entries.slice(0, left), more: more || entries.length > left, revision };
    left -= entries.length;
    if (left <= 0) return;
  }
}

async function printAsLines(pages: Pages): Promise<void> {
  let more = false;
  for await (const page of pages) {
    await Promise.all(page.entries.map(({ key, value }) => writeEntry(key, value)));
    // The reader has closed the pipe, as `head` does.
    if (invocation().stdout.errored) return;
    more = page.more;
  }
  if (more) note("destiny: the range has more keys than --limit");
}

async function printAsJson(pages: Pages): Promise<void> {
  const range = { entries: [] as object[], more: false, revision: 0 };
  for await (const { entries, more, revision } of pages) {
    range.entries.push(...entries.map(entryJson));
    range.more = more;
    // A watch after the first page's revision misses no change of any page.
    range.revision ||= revision;
  }
  await writeJson(range, 2);
}

/** Prints a key with its value and revisions as JSON. */
export async function getEntry(key: string, options: ClientOptions): Promise<void> {
  const { entry, revision } = await useConnection(options, (db) => db.getEntry(key, { as: "bytes" }));
  await writeJson({ entry: entry === undefined ? null : entryJson(entry), revision }, 2);
  if (entry === undefined) invocation().exitCode = 1;
}
