// `destiny migrate` with the packed bridge. migration.soak.test.ts migrates all samples.
import { existsSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { DirectoryLock } from "@destiny/node/store/file/directory-lock";
import { expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import { packedBridge } from "../support/releases/packed-bridge.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { done, openSamples } from "../support/releases/samples.ts";
import { checkCluster, clusterNamed } from "./clusters.ts";
import { killMigration, migrateCommandOf } from "./migrating.ts";

const bridge = await packedBridge();

async function expectRefusal(cause: string, args: readonly string[]): Promise<void> {
  expect(await destiny(...args)).toMatchObject({ code: 2, stderr: expect.stringContaining(cause) });
}

test("a service of 0.5.0 passes all steps, also if the migration is killed in the middle of one", async () => {
  const cluster = clusterNamed("0.5.0", "orders-destiny-3");
  const samples = await openSamples(cluster.version, { withMigrated: false });
  const args = migrateCommandOf(samples, cluster, bridge);
  expect(await killMigration(args, (output) => /into force.*approved by/s.test(output))).not.toBeNull();
  expect(await done(...args)).toContain("is migrated, and has feature level 9");
  await checkCluster(samples, cluster, { directory: samples.at(`migrated/${cluster.name}`) });

  // The project has the files of both versions, on which the next one is built.
  expect(readdirSync(samples.at("versions")).filter((name) => name.startsWith("orders-"))).toHaveLength(2);

  expect(await destiny(...args)).toMatchObject({ code: 0, stderr: "" });
  // A copy lacks what the original has executed since.
  utimesSync(samples.at(`${cluster.name}/replica-1/data/data.mdb`), new Date(), new Date());
  await expectRefusal("has run since it was copied", args);
});

test("nothing is copied for a next version that would convert twice", async () => {
  const cluster = clusterNamed("0.4.0", "tasks-destiny-3");
  const samples = await openSamples(cluster.version, { withMigrated: false });
  const args = migrateCommandOf(samples, cluster, bridge);
  const next = samples.at("tasks.next.mjs");
  const conversion = "convertEach: { tasks: (each) => ({ ...each, effort: each.effort * 60 }) }";
  writeFileSync(next, readFileSync(next, "utf8").replace("version: 4,", `$& ${conversion},`));
  await expectRefusal("has convertEach.tasks, which could run a second time", args);
  expect(existsSync(samples.at(`migrated/${cluster.name}`))).toBe(false);
});

test("a migration refuses what would change the original, and names what it lacks", async () => {
  const { at, read } = await openSamples("0.6.0", { withMigrated: false });
  const store = ["migrate", "--dir", at("kv-dqpbft-4"), "--out", at("new")];
  const lots = ["migrate", "--dir", at("lots-destiny-3"), "--out", at("new"), "--bridge", bridge];
  await expectRefusal("give --bridge destiny-0.9.1.tgz", store);
  await expectRefusal("which is no bridge", [...store, "--bridge", CURRENT]);
  await expectRefusal("give --bridge-node", [...store, "--bridge", bridge, "--bridge-node", at("no-node")]);
  await expectRefusal("lies in the original", [...store, "--out", at("kv-dqpbft-4/new")]);
  await expectRefusal("choose a new folder", [...store, "--out", at("kv-history")]);
  await expectRefusal("give --program", lots);
  await expectRefusal("give --next", [...lots, "--program", at("lots.mjs")]);

  const lock = DirectoryLock.take(at("kv-dqpbft-4/replica-1/data"));
  await expectRefusal("in use by another process", [...store, "--bridge", bridge]).finally(() =>
    lock.release(),
  );
  const settings = "kv-dqpbft-4/replica-0/replica.json";
  writeFileSync(at(settings), JSON.stringify({ ...read(settings), data: at("kv-dqpbft-4/replica-0/data") }));
  await expectRefusal("would share with the original", [...store, "--bridge", bridge]);
  expect(existsSync(at("new"))).toBe(false);
});
