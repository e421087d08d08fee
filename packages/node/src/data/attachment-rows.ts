import { setTimeout as sleep } from "node:timers/promises";
import type { AttachmentRecord } from "@destiny/core/replica/state/attachments/attachment-records";
import type { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import type { PagedState } from "@destiny/core/service/interface/service";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import type { Activity } from "./call-rows.ts";
import { type AttachmentRow, DATA_LIMITS, type Rows } from "./data-report.ts";
import { removeMentioned } from "./mentioned-ids.ts";
import { type Asked, takeRows } from "./rows.ts";

/** The parts of a replica that the search reads. */
type Searched = Pick<Activity, "attachments" | "schedule" | "failures" | "names"> & {
  readonly state: PagedState;
};

/** The search works for so long, and then leaves the thread to the replica for as long. */
const TURN_MILLIS = 5;

/**
 * Lists the taken attachments to which the service does not refer, the oldest first. The replica goes on executing
 * meanwhile. `current` gives its parts, or null while it has no state.
 */
export async function attachmentRows(
  source: Searched,
  asked: Pick<Asked, "after" | "limit">,
  current: () => Searched | null,
  signal: AbortSignal | undefined,
): Promise<Rows<AttachmentRow>> {
  const { attachments: table, state } = source;
  const { openings } = table;
  const pause = async (): Promise<void> => {
    await sleep(TURN_MILLIS, undefined, { signal });
    const now = current();
    if (now?.state !== state || now.attachments !== table || table.openings !== openings)
      throw new Error("the replica has changed its epoch or fetched a state during the search: ask again");
  };
  const found: AttachmentRecord[] = [];
  let turnEnd = performance.now() + TURN_MILLIS;
  for (const record of search(source, table, Number(asked.after ?? 0))) {
    if (record?.state === "taken" && found.push(record) > asked.limit) break;
    if (performance.now() < turnEnd) continue;
    await pause();
    turnEnd = performance.now() + TURN_MILLIS;
  }
  const rowOf = ({ id, size, type, uploader }: AttachmentRecord): AttachmentRow => ({
    attachment: toHex(id),
    size,
    type,
    uploader: toHex(uploader),
    uploaderName: source.names?.[toHex(uploader)],
  });
  return takeRows(found, asked.limit, rowOf, ({ number }) => String(number));
}

/** Reads the state once for each batch of the journal's attachments. Yields nothing for a step without a result. */
function* search(
  { state, schedule, failures }: Searched,
  table: AttachmentTable,
  after: number,
): Generator<AttachmentRecord | undefined> {
  function* commands(): Iterable<Uint8Array> {
    yield* schedule?.commands() ?? [];
    yield* failures?.commands() ?? [];
  }
  const { changes } = table;
  const sought = new Set<string>();
  for (let change = after + 1; change <= changes; change += 1) {
    const record = table.at(change);
    if (record.state === "taken") sought.add(toHex(record.id));
    yield;
    const isBatchEnd = change === changes || sought.size === DATA_LIMITS.soughtAttachments;
    if (!isBatchEnd || sought.size === 0) continue;
    yield* removeMentioned(sought, state, commands);
    for (const id of sought) yield table.get(toDigest(fromHex(id)));
    sought.clear();
  }
}
