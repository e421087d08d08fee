// `destiny follow --from oldest`: a history that an audit can execute, whenever its follower first starts.
import { join } from "node:path";
import { HistoryGoneError } from "@destiny/operator/history/page-fetcher";
import { isThere } from "@destiny/system/files/read-text";

/** The export in a follower's folder after whose state the history begins. */
export const START_EXPORT = "start.export";

/** The steps of a follower that begins as early as it can. */
export interface OldestStart<Result> {
  readonly folder: string;
  /** Follows from the beginning, or after the state of an export. A folder that has slots goes on where it ends. */
  follow(exported?: string): Promise<Result>;
  /** Whether the folder had slots, or has got some. */
  hasSlots(): boolean;
  saveExport(path: string): Promise<void>;
}

/** Follows from the beginning. If the replicas have dropped that, saves an export in the folder, and follows from there. */
export async function followFromOldest<Result>(steps: OldestStart<Result>): Promise<Result> {
  const path = join(steps.folder, START_EXPORT);
  try {
    return await steps.follow(isThere(path) ? path : undefined);
  } catch (error) {
    if (!(error instanceof HistoryGoneError) || steps.hasSlots()) throw error;
    await steps.saveExport(path);
    return steps.follow(path);
  }
}
