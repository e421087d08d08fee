// What `destiny data` and the live page ask a replica, and its answers. The page imports this file.

import type { Failure } from "@destiny/core/service/interface/failures";
import type { Json } from "@destiny/core/service/values/canonical-json";
import type { CallUsage } from "@destiny/core/service/values/work";
import type { FunctionTotals } from "@destiny/runtime/determinism/output/function-statistics";
import type { LiveQueryReport } from "../observability/live-query-report.ts";

/** The lists that an operator can ask for. */
export const DATA_VIEWS = [
  "state",
  "calls",
  "functions",
  "scheduled",
  "failures",
  "events",
  "attachments",
] as const;

/** Limits on one answer. */
export const DATA_LIMITS = {
  rows: 20,
  rowsMax: 1_000,
  /** Functions above the first page of all calls. */
  functions: 10,
  /** A page ends once its rows have this many characters of JSON. */
  pageLength: 262_144,
  /** Characters of a member of a plain state, in the list of its parent. */
  memberLength: 8_192,
  /** Keys that are read from a store without an ordered index. */
  scannedKeys: 10_000,
  /** Attachments for whose ids one pass over the state looks. */
  soughtAttachments: 100_000,
} as const;

/** Asks for one page of a list. */
export interface DataQuestion {
  readonly view: (typeof DATA_VIEWS)[number];
  /** In the state: nested members, or a collection and a key, or a key of the store. */
  readonly path?: readonly string[] | undefined;
  readonly index?: string | undefined;
  /** The beginning of the keys. For an index and for typed keys, also the JSON of a key or of its first parts. */
  readonly prefix?: string | undefined;
  readonly reverse?: boolean | undefined;
  /** Selects the failed calls. */
  readonly failed?: boolean | undefined;
  /** Selects the calls with this id. */
  readonly id?: string | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

/** A member of a plain state, an entry of a collection, or a key of the store. */
export interface EntryRow {
  readonly key: string;
  readonly value?: Json;
  readonly indexKey?: Json;
  /** The number of members of an object or a list in a plain state. */
  readonly size?: number | undefined;
  /** Whether `value` is only the beginning. */
  readonly shortened?: true | undefined;
  /** Why the entry has no readable value. */
  readonly error?: string;
}

/** The members that past and scheduled calls share. */
export interface Invoked {
  readonly name: string;
  readonly argument?: Json | undefined;
  /** The key or the user's id, in hexadecimal. */
  readonly caller: string;
  readonly callerName?: string | undefined;
  /** A certified user of the organisation `callerName`. */
  readonly user?: string | undefined;
  readonly roles?: readonly string[] | undefined;
  /** Milliseconds since 1970; null for a replayed call that has no time of its own. */
  readonly at: number | null;
}

/** A call that this replica has executed. */
export interface CallRow extends Invoked {
  readonly number: number;
  readonly kind: string;
  /** Present if `at` is not by this machine's clock. `ranAt` is; it is null for a call that was replayed after a restart. */
  readonly late?: { readonly clock: "agreed" | "caller"; readonly ranAt: number | null };
  /** The `callId` of the caller's error, and of the log. */
  readonly id: string;
  readonly usage?: CallUsage | undefined;
  readonly result?: Json;
  /** The text that the caller got. */
  readonly error?: string;
  readonly refusal?: { readonly code: string; readonly data: Json } | undefined;
  /** What the service threw, with the author's files and lines. */
  readonly stack?: string | undefined;
  readonly output?: string | undefined;
  /** Whether the argument or the result is only the beginning of its JSON, as text. */
  readonly shortened?: true | undefined;
}

/** A function with the sums of its calls. */
export interface FunctionRow extends Readonly<FunctionTotals> {
  readonly isNearLimit: boolean;
  /** Present while the function has watchers. */
  readonly live?: LiveQueryReport | undefined;
}

/** A command that has not run yet. */
export interface ScheduledRow extends Invoked {
  readonly id: string;
}

/** An event. Without `readers`, every client may read it. */
export interface EventRow {
  readonly number: number;
  readonly type: string;
  readonly data: Json;
  readonly readers?:
    | readonly (string | { readonly role: string; readonly organisation?: string })[]
    | undefined;
}

/** The reference to a taken attachment to which the service does not refer. */
export interface AttachmentRow {
  readonly attachment: string;
  readonly size: number;
  readonly type: string;
  /** The key or the user's id, in hexadecimal. */
  readonly uploader: string;
  readonly uploaderName?: string | undefined;
}

/** Some rows of a list. */
export interface Rows<Row> {
  readonly rows: readonly Row[];
  /** Present if there may be further rows. */
  readonly next?: string | undefined;
  /** A sentence that the reader needs to understand the rows. */
  readonly note?: string | undefined;
}

/** What a replica has, in numbers. */
export interface DataSummary {
  readonly replica: number;
  readonly slot: number;
  readonly form: "value" | "collections" | "store";
  readonly collections: readonly {
    readonly name: string;
    readonly size: number;
    readonly indexes: readonly string[];
  }[];
  readonly counts: Readonly<Record<"calls" | "failed" | "scheduled" | "failures" | "events", number>>;
}

/** A page of the list that was asked for, or the reason why there is none. */
export type DataList =
  | ({ readonly view: "state" } & Rows<EntryRow>)
  | ({ readonly view: "calls"; readonly functions?: readonly FunctionRow[] | undefined } & Rows<CallRow>)
  | ({ readonly view: "functions" } & Rows<FunctionRow>)
  | ({ readonly view: "scheduled" } & Rows<ScheduledRow>)
  | ({ readonly view: "failures" } & Rows<Failure>)
  | ({ readonly view: "events" } & Rows<EventRow>)
  | ({ readonly view: "attachments" } & Rows<AttachmentRow>)
  | { readonly view: "error"; readonly error: string };

/** A replica's answer. */
export type DataReport = DataSummary & DataList;

/** The sentence for a page without rows. */
export function emptyText({ view, prefix, failed, after, id }: DataQuestion): string {
  if (after !== undefined) return "Nothing is on this page.";
  if (view === "state")
    return prefix ? "No key with this beginning was found." : "Nothing is stored here yet.";
  if (id !== undefined)
    return "None of this replica's latest calls has this id. Search the replicas' logs for it.";
  if (view === "attachments") return "The service refers to every attachment that it keeps.";
  if (view === "failures") return "No failure waits to be repeated or dismissed.";
  if (view === "functions") return "No function has run since this replica or its epoch started.";
  if (view === "calls") return `No call has ${failed ? "failed" : "run"} since this replica started.`;
  return view === "events" ? "No command has emitted an event yet." : "No command is scheduled.";
}
