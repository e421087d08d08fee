import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterPlan, initCluster } from "../init/init-cluster.ts";
import { LocalCluster, type LocalClusterOptions } from "./local-cluster.ts";

/** A cluster in a temporary folder, for tests, examples and measurements. */
export class TemporaryCluster {
  readonly folder: string = mkdtempSync(join(tmpdir(), "destiny-test-"));
  readonly directory: string = join(this.folder, "cluster");
  #local: LocalCluster | undefined;

  /** Founds the cluster, and starts no replica. Deletes the folder if that fails. */
  async found(plan: Omit<ClusterPlan, "directory">, options?: LocalClusterOptions): Promise<LocalCluster> {
    try {
      const { directory } = await initCluster({ directory: this.directory, ...plan }, () => undefined);
      return this.open(options, directory);
    } catch (error) {
      await this.remove();
      throw error;
    }
  }

  /** In place of {@link found}, for a cluster that the caller has founded. */
  open(options?: LocalClusterOptions, directory: string = this.directory): LocalCluster {
    this.#local = new LocalCluster(directory, options);
    return this.#local;
  }

  /** Kills the replicas, whose data needs no graceful stop, and deletes the folder. */
  async remove(): Promise<void> {
    const local = this.#local;
    this.#local = undefined;
    try {
      await Promise.all([...(local?.processes.keys() ?? [])].map((id) => local?.kill(id)));
    } finally {
      await local?.stop();
      rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
    }
  }
}
