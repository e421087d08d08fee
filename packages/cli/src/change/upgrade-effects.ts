// What an administrator learns from the replicas about the data under a new version.
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { CAUSE_NAMES, UNFIT_NAME } from "@destiny/node/host/history/version-source";
import { HIDDEN_CAUSE } from "@destiny/node/versions/version-errors";
import { fetchAgreed } from "@destiny/operator/changes/fetch-version";
import type { ChangeProgress } from "@destiny/operator/changes/progress";
import type { Proposal } from "@destiny/operator/changes/proposal";
import type { Survey } from "@destiny/operator/changes/survey";
import type { WatchOptions } from "@destiny/operator/changes/watch";
import { UNFIT_ADVICE } from "@destiny/runtime/conversions/preparer";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import type { ChangeOptions } from "./change-options.ts";
import type { ChangeOutput } from "./change-output.ts";
import { readAsAdministrator } from "./version-in-force.ts";

/** What the upgrade converts and builds, as f + 1 replicas with the named program report it. No code runs here. */
export function describeUpgradeEffects({ current, programs = [] }: Survey, { next }: Proposal): string[] {
  if (next?.programDigest === undefined || next.service?.version === current.service?.version) return [];
  const having = programs.filter(({ loadedDigest }) => loadedDigest === next.programDigest);
  const { oneCorrect } = faultsOfGenesis(current);
  if (having.length < oneCorrect)
    return ["  what is converted or built: shown once the replicas have this program, and by destiny build"];
  const reports = having.map(({ effects = [] }) => effects);
  const agreed = reports.find(
    (one) => reports.filter((other) => other.join("\n") === one.join("\n")).length >= oneCorrect,
  );
  return agreed?.length ? ["  the upgrade:", ...agreed.map((line) => `    ${line}`)] : [];
}

/** A hidden cause can change while the public report stays the same. */
const CAUSE_MILLIS = 3_000;

/** Names the entries that hold an upgrade back. A replica gives them only to a key that may read the history. */
export class UnfitEntries {
  readonly #survey: Survey;
  readonly #options: ChangeOptions;
  #reported: string | undefined;
  #listed: string | undefined;
  #hasHiddenCause = false;
  #cause: string | undefined;
  #causeAskedAt = Number.NEGATIVE_INFINITY;

  constructor(survey: Survey, options: ChangeOptions) {
    this.#survey = survey;
    this.#options = options;
  }

  /** The callbacks of a watch that also prints to `output`. */
  watch(output: ChangeOutput): WatchOptions {
    const onProgress = (progress: ChangeProgress): void => {
      output.onProgress(progress);
      this.#note(progress);
    };
    const beforeRound = async (): Promise<void> => {
      await this.#list();
      await this.#showCause();
    };
    return { onProgress, beforeRound };
  }

  /** Puts the cause into the error of a change that has failed on the stored data. */
  async withCause(error: unknown): Promise<unknown> {
    if (!(error instanceof Error) || !error.message.endsWith(HIDDEN_CAUSE)) return error;
    const cause = await this.#fetchCause(CAUSE_NAMES.switch);
    if (cause !== undefined) error.message = error.message.slice(0, -HIDDEN_CAUSE.length) + cause;
    return error;
  }

  async #showCause(): Promise<void> {
    if (!this.#hasHiddenCause || performance.now() < this.#causeAskedAt + CAUSE_MILLIS) return;
    const cause = await this.#fetchCause(CAUSE_NAMES.trial);
    this.#causeAskedAt = performance.now();
    if (cause === undefined || cause === this.#cause) return;
    this.#cause = cause;
    note(`the upgrade waits, because ${printable(cause)}`);
  }

  async #fetchCause(name: string): Promise<string | undefined> {
    const causes = await readAsAdministrator(this.#survey, this.#options, (reader, signal) =>
      fetchAgreed(reader, name, (text) => (text === "" ? [] : [text]), signal),
    );
    return causes?.[0];
  }

  #note(progress: ChangeProgress): void {
    const obstacles = progress.type === "waiting" ? progress.obstacles : [];
    this.#hasHiddenCause = obstacles.some(({ text }) => text.endsWith(HIDDEN_CAUSE));
    this.#reported = obstacles.find(
      ({ kind, text }) => kind === "preparing" && text.endsWith(UNFIT_ADVICE),
    )?.text;
  }

  /** Prints the entries whenever their number has changed. */
  async #list(): Promise<void> {
    if (this.#reported === undefined || this.#reported === this.#listed) return;
    this.#listed = this.#reported;
    const lines = await readAsAdministrator(this.#survey, this.#options, (reader, signal) =>
      fetchAgreed(reader, UNFIT_NAME, (text) => text.split("\n").filter(Boolean), signal),
    );
    note("the upgrade waits for these entries:");
    for (const line of lines?.length ? lines : ["see a replica's log, or give an administrator's --key"])
      note(`  ${printable(line)}`);
  }
}
