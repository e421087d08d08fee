import { errorText } from "@destiny/core/kernel/thrown";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { ChangeReport } from "@destiny/node/live/live-report";
import type { ChangeOptions } from "@destiny/operator/changes/change-cluster";
import { describeProgress } from "@destiny/operator/changes/progress";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";

/** A change of members that the live page can ask for. */
export type MemberChange =
  { readonly type: "add" } | { readonly type: "replace" | "remove"; readonly member: number };

/**
 * Makes the changes of members that the live page asks for, one at a time, and reports the progress of the
 * newest.
 */
export class MemberChanges {
  readonly #cluster: LocalCluster;
  #report: ChangeReport | null = null;

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
  }

  get report(): ChangeReport | null {
    return this.#report;
  }

  /**
   * Starts a change, unless another is running, which returns false. The replicas at the positions in `down`
   * need not be ready.
   */
  begin(change: MemberChange, down: readonly number[]): boolean {
    if (this.#report?.state === "running") return false;
    const report = { command: commandOf(change), state: "running", difference: [], progress: [] } as const;
    this.#report = report;
    const update = (fields: Partial<ChangeReport>): void => {
      this.#report = { ...(this.#report ?? report), ...fields };
    };
    const absent = this.#cluster.genesis.replicas.filter(({ id }) => down.includes(id)).map(memberOf);
    const options: ChangeOptions = {
      without: absent.filter((member) => change.type === "add" || member !== change.member),
      // A lower f is accepted, because the page shows the new f and its cluster is only for experiments.
      lowerF: true,
      onProgress: (progress) =>
        update({ [progress.type === "drafted" ? "difference" : "progress"]: describeProgress(progress) }),
    };
    const made =
      change.type === "add" ? this.#cluster.add(options) : this.#cluster[change.type](change.member, options);
    made.then(
      () => update({ state: "done" }),
      (error: unknown) => update({ state: "failed", progress: [errorText(error)] }),
    );
    return true;
  }
}

function commandOf(change: MemberChange): string {
  return change.type === "add"
    ? "destiny add member.json"
    : `destiny ${change.type} ${change.member}${change.type === "replace" ? " member.json" : ""}`;
}
