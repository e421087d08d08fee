// Each cluster and each export among the samples comes to this version anew. tests/samples/README.md says how the results are kept.

import { once } from "node:events";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openBridge } from "@destiny/operator/bridge/bridge";
import { ClusterMachines } from "@destiny/operator/local/cluster-machines";
import { expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import { packedBridge } from "../support/releases/packed-bridge.ts";
import { done, openSamples, PATIENCE_MILLIS, programOf, type Samples } from "../support/releases/samples.ts";
import { until } from "../support/until.ts";
import {
  CLUSTERS,
  checkCluster,
  clusterNamed,
  programOptionsOf,
  type SampleCluster,
  shortNameOf,
} from "./clusters.ts";
import { checkEvidence } from "./contents/evidence.ts";
import { correctionOfDepot } from "./contents/present-services.ts";
import { killMigration, migrateCommandOf, withCopiedSigner } from "./migrating.ts";

const KEPT = process.env["DESTINY_KEEP_MIGRATED"];
const bridge = await packedBridge();

/** The depot's upgrade waits for a duplicate, so the migration stops until its user has corrected that entry with the bridge. */
async function finishPendingChange(samples: Samples, cluster: SampleCluster, args: string[]): Promise<void> {
  const stopped = await destiny(...args);
  expect(stopped).toMatchObject({ code: 2, stderr: expect.stringContaining("has a pending change") });
  const directory = samples.at(`migrated/${cluster.name}`);
  const older = await openBridge({ bridge, log: () => undefined });
  const up = older.start(["up", "--dir", directory], ["ignore", "ignore"]);
  try {
    const correction = await correctionOfDepot(samples, directory);
    await until(
      "the entry is corrected",
      async () => (await older.run(correction)).status === 0,
      PATIENCE_MILLIS,
    );
    const machines = new ClusterMachines(directory);
    await until("version 2 is in force", () => machines.current().service?.version === "2", PATIENCE_MILLIS);
  } finally {
    up.kill("SIGTERM");
    await once(up, "close");
  }
}

test.for(CLUSTERS.filter(({ opensDirectly }) => !opensDirectly))(
  "the cluster $name of $version is migrated whole",
  async (cluster) => {
    const samples = await openSamples(cluster.version, { withMigrated: false });
    const args = migrateCommandOf(samples, cluster, bridge);
    if (cluster.name === "depot-destiny-3") await finishPendingChange(samples, cluster, args);
    await withCopiedSigner(samples, cluster, async () => void (await done(...args)));
    if (KEPT) cpSync(samples.at("migrated"), join(KEPT, cluster.version), { recursive: true });
    const directory = samples.at(`migrated/${cluster.name}`);
    await checkEvidence(samples, cluster.name, directory);
    await checkCluster(samples, cluster, { directory });
  },
);

test.for(CLUSTERS.filter(({ version }) => version >= "0.3.0"))(
  "the export of $name of $version is restored whole",
  async (cluster) => {
    const samples = await openSamples(cluster.version, { withMigrated: false });
    const { at } = samples;
    const directory = at("restored");
    const origin = [
      "--from",
      at(`${shortNameOf(cluster)}.destiny`),
      "--cluster",
      at(`${cluster.name}/client.json`),
    ];
    const restore = (file?: string): string[] => ["init", ...origin, ...programOf(file), "--dir", directory];
    let program = cluster.program && at(cluster.program);
    if (cluster.exportNeedsBridge || cluster.next) {
      expect(await destiny(...restore(program))).toMatchObject({
        code: 2,
        stderr: expect.stringContaining("migrate --check"),
      });
      expect(existsSync(directory)).toBe(false);
    }
    if (cluster.exportNeedsBridge) {
      await done(
        "migrate",
        ...origin,
        "--out",
        directory,
        "--bridge",
        bridge,
        ...programOptionsOf(samples, cluster),
      );
      return checkCluster(samples, cluster, { directory, isRestored: true });
    }
    if (program !== undefined && cluster.next) {
      // Without hashed collections, the exported version only needs the line.
      writeFileSync(
        at("edited.mjs"),
        readFileSync(program, "utf8").replace(cluster.next.from, '$& rules: "0.7",'),
      );
      program = at("edited.mjs");
    }
    await done(...restore(program));
    await checkCluster(samples, cluster, { directory, program, isRestored: true });
  },
);

/** The lines that begin a step, or show that the bridge's change has come further. */
const STAGE =
  /^(?:copying|wrote|starting|step:| {2}approved| {2}ready: 0| {2}epoch \d+ (?:ended|is in force)).*/gm;

// This sample needs every step.
test("a migration that is killed at each step can be repeated", {
  timeout: 4 * PATIENCE_MILLIS,
}, async () => {
  const cluster = clusterNamed("0.4.0", "tasks-destiny-3");
  const samples = await openSamples(cluster.version, { withMigrated: false });
  const args = migrateCommandOf(samples, cluster, bridge);
  const passed = new Set<string>();
  await withCopiedSigner(samples, cluster, async () => {
    const stagesIn = (output: string): string[] => output.match(STAGE) ?? [];
    const isNew = (output: string): boolean => stagesIn(output).some((line) => !passed.has(line));
    for (
      let output = await killMigration(args, isNew);
      output !== null;
      output = await killMigration(args, isNew)
    )
      for (const line of stagesIn(output)) passed.add(line);
  });
  expect([...passed].filter((line) => line.startsWith("step:"))).toHaveLength(5);
  await checkCluster(samples, cluster, { directory: samples.at(`migrated/${cluster.name}`) });
});
