import { closeSync, existsSync, mkdirSync, openSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { errorText } from "@destiny/core/kernel/thrown";
import { toHex } from "@destiny/core/wire/hex";
import { tryLockFile } from "@destiny/node/store/file/directory-lock";
import { readExportFile, targetOfDraft } from "../export/export-file.ts";
import { type CodeChoice, loadAuditedServices } from "../history/audited-service.ts";
import { EpochKeys } from "../history/epoch-keys.ts";
import { loadExportedStart } from "../history/exported-start.ts";
import { FindingError, MissingCodeError } from "../history/finding.ts";
import type { LagMetrics } from "../history/lag-metrics.ts";
import { describeLater } from "../history/later-level.ts";
import { refuseOlderState } from "../history/needs-bridge.ts";
import { HistoryGoneError } from "../history/page-fetcher.ts";
import type { SavedStart } from "../history/replay-observer.ts";
import { type FeedOptions, HistoryFeed } from "./history-feed.ts";
import { MirrorReplay } from "./mirror-replay.ts";
import { MirrorWriter, type WriterOptions } from "./mirror-writer.ts";
import { SavedState } from "./saved-state.ts";

/** An export that the mirror has fetched, until its state is loaded. */
const FETCHED_EXPORT = "fetched.export";

/** A follower's folder with the genesis, the handovers and the versions, which `destiny versions` can read. */
export const FOLLOWED_FOLDER = "followed";

export interface MirrorOptions
  extends FeedOptions,
    Pick<WriterOptions, "target" | "keepsHistory" | "acceptsGaps" | "sealingKeys"> {
  /** The folder of the mirror's own state. */
  readonly dir: string;
  readonly code: CodeChoice;
  /** An export with which the mirror begins, unless its own state is as new. */
  readonly from?: string | undefined;
  /** Writes an export of the running cluster to a path. */
  readonly fetchExport: (out: string, present: FeedOptions["cluster"]) => Promise<unknown>;
  readonly metrics?: LagMetrics | undefined;
  readonly onWritten?: ((slot: SequenceNumber) => void) | undefined;
}

interface Run extends MirrorOptions, Awaited<ReturnType<HistoryFeed["beginning"]>> {
  readonly feed: HistoryFeed;
  readonly writer: MirrorWriter;
}

/**
 * Keeps a database equal to a cluster's collections until the signal aborts or, with `once`, until it has the
 * cluster's present slot. Ends before an epoch of a later feature level. Returns the slot that the database shows.
 * Throws `OlderDataError` if the next slots need the bridge.
 */
export async function mirrorCluster(options: MirrorOptions): Promise<SequenceNumber> {
  const cluster = toHex(options.cluster.cluster);
  const writer = await MirrorWriter.open({ ...options, cluster, waits: options.once === undefined });
  let release: (() => void) | undefined;
  let feed: HistoryFeed | undefined;
  try {
    release = takeStateFolder(options.dir, cluster);
    feed = await HistoryFeed.open({ ...options, dir: join(options.dir, FOLLOWED_FOLDER) });
    options.metrics?.watch(feed, writer);
    await replayOrExport({ ...options, ...(await feed.beginning()), feed, writer });
  } catch (error) {
    if (!options.signal.aborted) throw error;
  } finally {
    await feed?.close();
    await writer.close();
    release?.();
  }
  return writer.slot;
}

async function replayOrExport(run: Run): Promise<void> {
  const { dir, epochs, writer, log } = run;
  const fetched = join(dir, FETCHED_EXPORT);
  let { from } = run;
  let fetchedSlot = -1;
  for (let end = await replayFrom(from, run); end !== "done"; end = await replayFrom(from, run)) {
    from = undefined;
    if (end === "again") continue;
    if (epochs.later !== null)
      throw new ConfigurationError(
        `the replicas lack the next slots of the history, and this version cannot read a new export. ${describeLater(epochs.later)}`,
      );
    if (writer.slot === fetchedSlot)
      throw new ConfigurationError(
        "the replicas delete their history faster than the mirror loads an export: raise their limits.auditBytesMax",
      );
    log("the replicas lack the next slots of the history, so the mirror continues from a new export");
    await run.fetchExport(fetched, epochs.description);
    from = fetched;
    fetchedSlot = await slotOf(fetched, run);
  }
  if (epochs.later !== null) log(`${describeLater(epochs.later)}: run the same command with that version.`);
}

async function replayFrom(from: string | undefined, run: Run): Promise<"done" | "again" | "gone"> {
  const { dir, epochs, feed, log } = run;
  const known = await feed.lastSlot();
  const exported = from === undefined ? 0 : await slotOf(from, run);
  await using keys = new EpochKeys(epochs, log);
  const nodes = new SavedState(dir, ({ slot }) => slot >= exported);
  try {
    const start = await startOf(nodes, from, run);
    const { epoch: first = 0, slot: after = 0 } = start ?? {};
    if (after >= epochs.lastExecutable) return "done";
    if (start === null) await feed.checkFirstSlot(known);
    else refuseOlderState(epochs.at(first), nodes, start.rootId);
    const services = loadAuditedServices({
      ...run.code,
      showsEntries: true,
      fetchPrepared: (next) => feed.fetchPrepared(next),
      dir: join(dir, FOLLOWED_FOLDER),
      from: run.from,
      log,
    });
    await services.prepare?.(...epochs.all.slice(first));
    rmSync(join(dir, FETCHED_EXPORT), { force: true });
    log(`executing the history from slot ${after + 1} on`);
    const replay = new MirrorReplay({ ...run, services, nodes, keys, start });
    return await replay.run(known, run.once ? known : Number.POSITIVE_INFINITY);
  } catch (error) {
    if (error instanceof HistoryGoneError) return "gone";
    throw await explained(error, run);
  } finally {
    await nodes.close();
  }
}

/** The saved state, or else that of the export. Null for the genesis. */
async function startOf(
  nodes: SavedState,
  from: string | undefined,
  { epochs, signal }: Run,
): Promise<SavedStart | null> {
  return nodes.checkpoint ?? (from === undefined ? null : loadExportedStart(from, { epochs, nodes }, signal));
}

/** Throws unless an export is of this cluster, or this cluster was restored from it. */
async function slotOf(path: string, { epochs }: Run): Promise<SequenceNumber> {
  const { start } = epochs.at(0);
  const { state } = await readExportFile(path, { isPreview: true });
  if (start?.state === toHex(state)) return start.slot;
  return (await readExportFile(path, { isPreview: true, cluster: epochs.description })).slot;
}

async function explained(error: unknown, { writer }: Run): Promise<unknown> {
  if ((error instanceof FindingError || error instanceof MissingCodeError) && writer.slot > 0)
    await writer.distrust();
  if (!(error instanceof FindingError)) return error;
  const { slot, message } = error.finding;
  return new Error(
    `the mirror stops at slot ${slot}. ${message} Rows may be wrong, and the next start writes all again.`,
  );
}

/** Makes and locks the folder of a mirror's own state. Returns the function that releases it. */
function takeStateFolder(dir: string, cluster: string): () => void {
  const refusal = (why: string) =>
    new ConfigurationError(`${dir} ${why}: choose another folder with --state`);
  const lock = join(dir, `mirror-of-${cluster}`);
  let fd: number | undefined;
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    if (existsSync(lock) || readdirSync(dir).every((name) => name === "lost+found")) fd = openSync(lock, "a");
  } catch (error) {
    throw refusal(`cannot be written (${errorText(error)})`);
  }
  if (fd === undefined) throw refusal("has files that no mirror of this cluster has written");
  if (!tryLockFile(fd)) {
    closeSync(fd);
    throw refusal("is in use by another mirror");
  }
  for (const name of readdirSync(dir))
    if ((targetOfDraft(name) ?? name) === FETCHED_EXPORT) rmSync(join(dir, name));
  return () => closeSync(fd);
}
