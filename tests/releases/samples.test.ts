// This version opens the migrated copies of all samples, and the clusters of the last release that need no migration.
import { test } from "vitest";
import { done, openSamples, programOf } from "../support/releases/samples.ts";
import { CLUSTERS, checkCluster, clusterNamed } from "./clusters.ts";
import { checkEvidence } from "./contents/evidence.ts";

test.for([...new Set(CLUSTERS.map(({ version }) => version))])(
  "the clusters of %s hold their data, and their evidence verifies",
  async (version) => {
    const samples = await openSamples(version);
    for (const cluster of CLUSTERS.filter((each) => each.version === version)) {
      const directory = samples.at(cluster.opensDirectly ? cluster.name : `migrated/${cluster.name}`);
      await checkEvidence(samples, cluster.name, directory);
      await checkCluster(samples, cluster, { directory });
    }
  },
);

test.for([
  { ...clusterNamed("0.3.0", "kv-dqpbft-4"), file: "kv.destiny" },
  { ...clusterNamed("0.8.0", "tenders-dqpbft-4"), file: "tenders.destiny" },
])("the export of $name of $version is restored without a bridge", async (cluster) => {
  const samples = await openSamples(cluster.version, { withMigrated: false });
  const { at } = samples;
  const origin = ["--from", at(cluster.file), "--cluster", at(`${cluster.name}/client.json`)];
  await done(
    "init",
    ...origin,
    ...programOf(cluster.program && at(cluster.program)),
    "--dir",
    at("restored"),
  );
  await checkCluster(samples, cluster, { directory: at("restored"), isRestored: true });
});
