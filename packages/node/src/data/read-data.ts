import { errorText } from "@destiny/core/kernel/thrown";
import { isKeyValue } from "@destiny/core/key-value/key-value";
import type { PagedState, Service } from "@destiny/core/service/interface/service";
import type { StateView } from "@destiny/core/service/interface/state-view";
import { PagedMap } from "@destiny/core/service/storage/paged-map";
import { runGuarded } from "@destiny/runtime/determinism/guard/guarded-invocation";
import { observed } from "@destiny/runtime/determinism/output/function-observer";
import { attachmentRows } from "./attachment-rows.ts";
import { type Activity, callRows, eventRows, failureRows, functionRows, scheduledRows } from "./call-rows.ts";
import { collectionRows } from "./collection-rows.ts";
import {
  DATA_LIMITS,
  type DataList,
  type DataQuestion,
  type DataReport,
  type DataSummary,
  type EntryRow,
  type Rows,
} from "./data-report.ts";
import type { Asked } from "./rows.ts";
import { storeRows } from "./store-rows.ts";
import { valueRows } from "./value-rows.ts";

/** The parts of a replica that an operator may see. */
export interface DataSource extends Activity {
  readonly replica: number;
  readonly service: Service;
  /** The service's own state, without the replica's wrappers. */
  readonly state: PagedState;
}

/** Answers an operator's question between two events. Ignores access rules, and changes nothing. */
export function readData(source: DataSource, question: DataQuestion): DataReport {
  const summary = summaryOf(source);
  try {
    const { view, path = [], prefix = "", reverse = false, limit = DATA_LIMITS.rows } = question;
    if (question.index !== undefined && (summary.form !== "collections" || path.length !== 1))
      throw new Error("an index needs the name of a collection, and no key");
    if (summary.form === "store" && view !== "state")
      throw new Error("the built-in store shows only its keys: destiny watch follows their changes");
    const list = listOf(source, { ...question, path, prefix, reverse, limit, after: positionIn(question) });
    return { ...summary, ...list, next: cursorOf(view, list.next) };
  } catch (error) {
    return { ...summary, view: "error", error: errorText(error) };
  }
}

/**
 * As {@link readData}, and also for the list of attachments, whose search takes many turns. `current` gives the
 * replica's parts. The result is null while the replica has none.
 */
export async function answerQuestion(
  current: () => DataSource | null,
  question: DataQuestion,
  signal?: AbortSignal,
): Promise<DataReport | null> {
  const source = current();
  const { view, limit = DATA_LIMITS.rows } = question;
  if (source === null || view !== "attachments") return source && readData(source, question);
  const summary = summaryOf(source);
  try {
    const { rows, next } = await attachmentRows(
      source,
      { after: positionIn(question), limit },
      current,
      signal,
    );
    return { ...summary, view, rows, next: cursorOf(view, next) };
  } catch (error) {
    return { ...summary, view: "error", error: errorText(error) };
  }
}

function cursorOf(view: DataQuestion["view"], position: string | undefined): string | undefined {
  return position === undefined ? undefined : Buffer.from(`${view} ${position}`).toString("base64url");
}

/** A cursor is encoded, because it has a user's key and is typed into a shell. */
function positionIn({ view, after }: DataQuestion): string | undefined {
  if (after === undefined) return undefined;
  const text = Buffer.from(after, "base64url").toString();
  if (!text.startsWith(`${view} `)) throw new Error("after must be the next of a page of the same list");
  return text.slice(view.length + 1);
}

function listOf(source: DataSource, asked: Asked): Exclude<DataList, { view: "error" }> {
  const { view } = asked;
  if (view === "calls") {
    const isOverview = !asked.failed && asked.id === undefined && asked.after === undefined;
    const functions = isOverview ? functionRows(source, { limit: DATA_LIMITS.functions }).rows : undefined;
    return { view, functions, ...callRows(source, asked) };
  }
  if (view === "functions") return { view, ...functionRows(source, asked) };
  if (view === "scheduled") return { view, ...scheduledRows(source, asked) };
  if (view === "failures") return { view, ...failureRows(source, asked) };
  if (view === "events") return { view, ...eventRows(source, asked) };
  return { view: "state", ...stateRows(source, asked) };
}

function stateRows({ service, state }: DataSource, asked: Asked): Rows<EntryRow> {
  if (isKeyValue(service) && state instanceof PagedMap) return storeRows(state.entries, asked);
  // Conversions, key functions and `restore` are the service's code. What they print belongs to no call, and
  // a wrong question is no error of the service.
  const rows = observed("a read by the operator", () => {
    try {
      return runGuarded(undefined, () => rowsIn(state.view?.(), asked));
    } catch (error) {
      return errorText(error);
    }
  });
  if (typeof rows === "string") throw new Error(rows);
  return rows;
}

function rowsIn(view: StateView | undefined, asked: Asked): Rows<EntryRow> {
  if (view === undefined) throw new Error("only a state that defineService has made can be shown");
  return view.form === "collections" ? collectionRows(view.collections, asked) : valueRows(view.value, asked);
}

function summaryOf({
  replica,
  slot,
  service,
  state,
  calls,
  schedule,
  failures,
  events,
}: DataSource): DataSummary {
  const view = state.background && state.view?.();
  const views = view?.form === "collections" ? [...view.collections] : [];
  const kept = calls?.list() ?? [];
  const form = view === undefined ? "value" : "collections";
  return {
    replica,
    slot,
    form: isKeyValue(service) ? "store" : form,
    collections: views.map(([name, { collection, indexes }]) => ({
      name,
      size: collection.size,
      indexes: [...indexes.keys()],
    })),
    counts: {
      calls: kept.length,
      failed: kept.filter(({ outcome }) => !outcome.ok).length,
      scheduled: schedule?.size ?? 0,
      failures: failures?.size ?? 0,
      events: events.count - events.expired,
    },
  };
}
