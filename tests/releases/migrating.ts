// Runs `destiny migrate` on the samples.
import { cpSync } from "node:fs";
import { expect } from "vitest";
import { Command } from "../support/command.ts";
import { PATIENCE_MILLIS, type Samples, withSigner } from "../support/releases/samples.ts";
import { until } from "../support/until.ts";
import { keyOptionsOf, programOptionsOf, type SampleCluster } from "./clusters.ts";

/** The command that migrates a cluster into the folder `migrated`. */
export function migrateCommandOf(samples: Samples, cluster: SampleCluster, bridge: string): string[] {
  const folders = ["--dir", samples.at(cluster.name), "--out", samples.at(`migrated/${cluster.name}`)];
  return [
    "migrate",
    ...folders,
    "--bridge",
    bridge,
    ...programOptionsOf(samples, cluster),
    ...keyOptionsOf(samples, cluster),
  ];
}

/** Runs a copy of the cluster's external signer during `use`, if the cluster has such a signer. */
export function withCopiedSigner(
  { at }: Samples,
  { signer }: SampleCluster,
  use: () => Promise<void>,
): Promise<void> {
  if (signer !== undefined) cpSync(at(signer), at(`migrated/${signer}`), { recursive: true });
  return withSigner(signer && at(`migrated/${signer}`), use);
}

/** Kills a migration with SIGKILL when its output meets a condition. Returns that output, or null if the migration has ended before. */
export async function killMigration(
  args: readonly string[],
  isDue: (output: string) => boolean,
): Promise<string | null> {
  const command = new Command(args);
  const hasEnded = (): boolean => command.child.exitCode !== null;
  await until(
    "the migration comes to the next step",
    () => hasEnded() || isDue(command.stderr),
    PATIENCE_MILLIS,
  );
  command.child.kill("SIGKILL");
  const { code, stderr } = await command.end();
  expect(code, stderr).toBeOneOf([0, null]);
  return code === null ? stderr : null;
}
