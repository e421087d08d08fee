import { resolve } from "node:path";
import { errorText } from "@destiny/core/kernel/thrown";
import { rememberedProgram } from "@destiny/node/configuration/service-memory";
import { applyEdit } from "@destiny/operator/editing/apply-edit";
import { SavedCodes, shareEdits } from "@destiny/operator/editing/saved-codes";
import { SourceFiles } from "@destiny/operator/editing/source-files";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { reportText } from "@destiny/runtime/determinism/output/service-report";
import { dropUnboundCopy } from "@destiny/runtime/upgrades/approval/program-copy";
import { checkNoOpenEdit, type SavedCode } from "@destiny/runtime/upgrades/edits/edits-file";
import { UsageError } from "../output/failure.ts";
import type { ReplicaSwitches } from "./replica-switches.ts";

/** After so long, the author is told that an edit waits. */
const PATIENCE_MILLIS = 15_000;
const WITHOUT_SAVED_CODE = "--accept-changed-results starts with the present files instead of the saved code";

/**
 * `destiny up --watch`: brings each saved state of the service's files into force
 * (packages/runtime/README.md#saved-edits).
 */
export class ServiceWatch {
  readonly #cluster: LocalCluster;
  readonly #say: (line: string) => void;
  readonly #files: SourceFiles;
  readonly #saved: SavedCodes;
  /** The files as they were read before the start. */
  #first: SavedCode | undefined;
  #hasFailed = false;
  /** The end of the queue of edits and starts. A replica that starts during an edit would miss its code. */
  #queueEnd: Promise<unknown> = Promise.resolve();

  /** Throws {@link UsageError} for a cluster whose service cannot be watched. */
  constructor(cluster: LocalCluster, given: string | undefined, say: (line: string) => void) {
    const { genesis, machines, directory } = cluster;
    if (genesis.replicas.some((replica) => machines.folderOf(replica) === undefined))
      throw new UsageError(`--watch is for development, and needs all replicas in ${directory}`);
    const program = given ?? rememberedProgram(cluster.replicaDirectory(0));
    if (!program) throw noProgramError();
    if (genesis.service === undefined)
      throw new UsageError(
        "--watch needs a cluster that names its service: start without it, and run destiny upgrade --program FILE",
      );
    this.#cluster = cluster;
    this.#say = say;
    this.#files = new SourceFiles(resolve(program));
    this.#saved = new SavedCodes(directory, resolve(program));
  }

  /**
   * Starts the cluster by `startAll`. With `resumes`, the replicas get the code that was last in force, so
   * that they replay their logs with the same results, whatever the files contain now.
   */
  async start(startAll: () => Promise<void>, resumes: boolean, signal: AbortSignal): Promise<void> {
    const saved = this.#saved;
    const { genesis } = this.#cluster;
    if (resumes) saved.restore(genesis);
    if (!saved.hasStarted) checkNoOpenEdit(this.#cluster.directory, genesis);
    const reading = this.#files.read(signal);
    this.#first = await (saved.hasStarted ? reading.catch(() => undefined) : reading);
    const inForce = saved.of(genesis) ?? { ...(await reading), named: genesis.programDigest };
    // The present files are loaded too, before the built-ins are frozen, which a new package may need.
    saved.save(genesis, [inForce, ...saved.all, this.#first]);
    await startAll().catch((error: unknown) => {
      if (saved.hasStarted && !signal.aborted) this.#say(`destiny: ${WITHOUT_SAVED_CODE}`);
      throw error;
    });
    saved.hasStarted = true;
    saved.save(genesis, saved.all);
    for (const { directory } of this.#cluster.processes.values()) dropUnboundCopy(directory);
  }

  /** Starts one replica by `start`, between two edits. */
  readonly startReplica = (start: () => Promise<unknown>): Promise<void> =>
    this.#queue(async () => {
      shareEdits(this.#cluster);
      this.#saved.save(this.#cluster.genesis, this.#saved.all);
      await start();
      if (this.#hasFailed) this.#files.touch();
    });

  /** Applies edits until the signal aborts. Never rejects. */
  async run(switches: ReplicaSwitches, signal: AbortSignal): Promise<void> {
    this.#say("watching the files of the service");
    for (let known = this.#first; !signal.aborted; known = undefined) {
      const reminder = setTimeout(() => {
        this.#say(
          `destiny: the edit is still loading or waiting, as is usual on a busy machine. If a command of the service never returns, restart: ${WITHOUT_SAVED_CODE}`,
        );
      }, PATIENCE_MILLIS);
      try {
        await this.#apply(known, switches, signal);
      } catch (error) {
        this.#hasFailed = true;
        const cause = reportText(errorText(error)).replaceAll(/^/gm, "  ");
        if (!signal.aborted) this.#say(`the edit is not in force, and the old code goes on:\n${cause}`);
      }
      clearTimeout(reminder);
      await this.#files.changed(signal).catch(() => undefined);
    }
  }

  async #apply(known: SavedCode | undefined, switches: ReplicaSwitches, signal: AbortSignal): Promise<void> {
    const began = performance.now();
    const read = known ?? (await this.#files.read(signal));
    const built = this.#saved.buildPredecessor(this.#cluster.genesis, read);
    if (built !== undefined)
      this.#say(`the version that ran until now is saved as ${built}: commit that file`);
    const code = built === undefined ? read : await this.#files.read(signal);
    for (const { replica } of switches.reports)
      if (await switches.act(replica, "resume")) this.#say("a frozen replica is resumed, to load the edit");
    const notes = await this.#queue(() =>
      applyEdit({ cluster: this.#cluster, saved: this.#saved, code }, signal),
    );
    if (notes !== null) {
      const { name, version } = this.#cluster.genesis.service ?? {};
      const seconds = ((performance.now() - began) / 1_000).toFixed(1);
      this.#say(
        reportText([`the edit is in force after ${seconds} s: ${name} ${version}`, ...notes].join("\n  ")),
      );
    } else if (this.#hasFailed) this.#say("the files have the code that is in force");
    this.#hasFailed = false;
  }

  #queue<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#queueEnd.then(task);
    this.#queueEnd = result.catch(() => undefined);
    return result;
  }
}

/** The refusal of `--watch` for the key-value store. */
export function noProgramError(): UsageError {
  return new UsageError("--watch needs a service of your own: give --program FILE");
}
