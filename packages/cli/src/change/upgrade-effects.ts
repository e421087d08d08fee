// What an administrator learns from the replicas about the data under a new version.
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { UNFIT_NAME } from "@destiny/node/host/history/version-source";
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

/** Lists the entries for which an upgrade waits. A replica gives them only to a key that may read the history. */
export class UnfitEntries {
  readonly #survey: Survey;
  readonly #options: ChangeOptions;
  #reported: string | undefined;
  #listed: string | undefined;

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
    return { onProgress, beforeRound: this.#list };
  }

  #note(progress: ChangeProgress): void {
    const obstacles = progress.type === "waiting" ? progress.obstacles : [];
    this.#reported = obstacles.find(
      ({ kind, text }) => kind === "preparing" && text.endsWith(UNFIT_ADVICE),
    )?.text;
  }

  /** Prints the entries whenever their number has changed. */
  readonly #list = async (): Promise<void> => {
    if (this.#reported === undefined || this.#reported === this.#listed) return;
    this.#listed = this.#reported;
    const lines = await readAsAdministrator(this.#survey, this.#options, (reader, signal) =>
      fetchAgreed(reader, UNFIT_NAME, (text) => text.split("\n").filter(Boolean), signal),
    );
    note("the upgrade waits for these entries:");
    for (const line of lines?.length ? lines : ["see a replica's log, or give an administrator's --key"])
      note(`  ${printable(line)}`);
  };
}
