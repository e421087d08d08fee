import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { EARLY_NODE, installedNode } from "../support/other-node.ts";
import { MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";
import { done, withCluster } from "../support/releases/released-samples.ts";
import { run } from "../support/shell.ts";
import { pause } from "../support/until.ts";

/** The first run builds the release. */
const HANG_MILLIS = 1_800_000;
/** A step moves 1,000 accounts, or 1,000 rows of their index. */
const BANKS = 100;
const ACCOUNTS = 1_000 * BANKS;
const IDS = [0, 1, 2];

const FIRST = `import { collection, defineService } from "destiny";
const keyOf = (account) => String(account).padStart(6, "0");
export const definition = {
  name: "banks",
  rules: "0.6",
  collections: { accounts: collection().withIndexes({ byBank: ({ bank, cents }) => [bank, cents] }), deposits: collection() },
  commands: {
    open({ accounts }, bank) {
      for (let at = 0; at < 1000; at++) accounts.set(keyOf(1000 * bank + at), { bank, cents: 0 });
    },
    deposit({ accounts, deposits }, [account, cents]) {
      deposits.set(keyOf(cents), { cents });
      return (accounts.get(keyOf(account)).cents += cents);
    },
  },
};
export default defineService(definition);`;

const SECOND = `import { collection, defineService } from "destiny";
import previous, { definition } from "./first.mjs";
export { previous };
export default defineService({
  ...definition,
  ...{ rules: "0.7", version: "2", previous, fromPrevious: "unchanged" },
  collections: { ...definition.collections, deposits: collection().withSums("cents") },
  queries: {
    totals: ({ accounts, deposits }) => [accounts.count(), deposits.count(), deposits.sum("cents")],
    bank: ({ accounts }, bank) => [...accounts.index("byBank").entries({ prefix: [bank] })].map(([key, { cents }]) => [+key, cents]),
  },
});`;

/** Writes both versions into a folder that imports a checkout. */
function install(folder: string, checkout: string): string {
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(join(checkout, "packages/destiny"), join(folder, "node_modules/destiny"));
  writeFileSync(join(folder, "first.mjs"), FIRST);
  writeFileSync(join(folder, "second.mjs"), SECOND);
  return folder;
}

/** Starts a cluster of 0.6.0. `start` starts replicas with the present software and the second version. */
async function found() {
  const released = await releasedBuild("f5a7fcf");
  const cluster = new MixedCluster();
  onTestFinished(() => cluster.close());
  // Version 0.6.0 cannot run a service in its realm on later releases of Node 26.
  cluster.releasedNode = await installedNode(EARLY_NODE);
  const { folder } = cluster;
  const first = join(install(join(folder, "released"), released), "first.mjs");
  const program = join(install(join(folder, "now"), CURRENT), "second.mjs");
  const terms = ["-n", "3", "--dir", "cluster", "--program", first];
  await run(folder, process.execPath, join(released, "packages/cli/dist/main.js"), "init", ...terms);
  const local = new LocalCluster(join(folder, "cluster"));
  const start = async (ids: readonly number[], build = CURRENT): Promise<void> => {
    for (const id of ids) cluster.startReplica(id, build, "--program", build === CURRENT ? program : first);
    for (const id of ids) {
      const url = `http://127.0.0.1:${local.genesis.replicas[id]?.http?.port}/readyz`;
      await cluster.waitUntil(`replica ${id} is ready`, async () => (await fetch(url)).ok);
    }
  };
  await start(IDS, released);
  return { cluster, local, program, start };
}

/** Opens the accounts, and deposits until `stop`. `check` compares a cluster with the acknowledged deposits. */
async function beginLoad(directory: string, program: string) {
  const { default: second, previous } = await import(pathToFileURL(program).href);
  const open = async (folder: string) => {
    const db = await connect(folder, { timeoutMillis: STEP_MILLIS });
    onTestFinished(() => db.close());
    return db;
  };
  const calls = previous(await open(directory));
  for (let bank = 0; bank < BANKS; bank += 1) await calls.open(bank);
  const balances = Array.from({ length: ACCOUNTS }, (_, account): [number, number] => [account, 0]);
  let count = 0;
  let isOver = false;
  const deposit = async (): Promise<void> => {
    for (; !isOver; await pause(10)) {
      count += 1;
      const entry = balances[(count * 37_813) % ACCOUNTS] as [number, number];
      entry[1] += count;
      expect(await calls.deposit([entry[0], count])).toBe(entry[1]);
    }
  };
  const failure = deposit().catch((error: unknown) => error);
  return {
    async stop(): Promise<void> {
      isOver = true;
      expect(await failure).toBeUndefined();
    },
    async check(folder: string): Promise<void> {
      const banks = second(await open(folder));
      expect(await banks.totals()).toEqual([ACCOUNTS, count, (count * (count + 1)) / 2]);
      for (let bank = 0; bank < BANKS; bank += 1)
        expect(await banks.bank(bank)).toEqual(
          balances.slice(1_000 * bank, 1_000 * (bank + 1)).sort(([, a], [, b]) => a - b),
        );
    },
  };
}

type Status = Awaited<ReturnType<LocalCluster["status"]>>;

function isMidMove({ conversions }: Status): boolean {
  const move = conversions?.find((each) => each.collection === "accounts")?.move;
  return move !== undefined && move.remaining / move.total < 0.8;
}

function hasMoved({ epoch, conversions }: Status): boolean {
  return epoch?.service?.version === "2" && conversions?.length === 0;
}

/** Waits until one of the replicas has reached a stage of the upgrade. Only the time without progress is limited. */
async function waitForStage(
  { cluster, local }: { cluster: MixedCluster; local: LocalCluster },
  ids: readonly number[],
  isReached: (status: Status) => boolean,
): Promise<void> {
  const seen = new Set<string>();
  let isOver = false;
  const expectProgress = async (id: number): Promise<true> => {
    const status = await local.status(id);
    const progress = JSON.stringify([id, status.change, status.conversions]);
    isOver ||= isReached(status);
    if (!isOver && seen.has(progress)) throw new Error(`no progress since ${progress}`);
    seen.add(progress);
    return true;
  };
  while (!isOver) await cluster.waitUntil("the upgrade advances", () => Promise.any(ids.map(expectProgress)));
}

test(
  'collections of 0.6.0 move to the rules "0.7" under load, and outlast a kill, a wiped disk and a restore',
  async () => {
    const { cluster, local, program, start } = await found();
    const { directory } = local;
    const load = await beginLoad(directory, program);
    for (const ids of IDS.map((id) => [id])) {
      await Promise.all(ids.map((id) => cluster.stopReplica(id)));
      await start(ids);
    }
    await done("upgrade", "--dir", directory);
    const killInMove = async (): Promise<void> => {
      // A replica that lags may execute all steps between two looks at its status.
      await waitForStage({ cluster, local }, IDS, isMidMove);
      await Promise.all(IDS.map((id) => cluster.stopReplica(id, "SIGKILL")));
      await start(IDS);
    };
    await Promise.all([done("upgrade", "--dir", directory, "--program", program), killInMove()]);
    for (const id of IDS) await waitForStage({ cluster, local }, [id], hasMoved);
    await followAndAudit(directory, "--program", program);

    // An export takes a checkpoint, so the wiped replica can fetch the ordered tree.
    await load.stop();
    const backup = join(cluster.folder, "backup.destiny");
    const restored = join(cluster.folder, "restored");
    await done("export", "--dir", directory, "--out", backup);
    await cluster.stopReplica(2);
    rmSync(join(directory, "replica-2/data"), { recursive: true });
    await start([2]);
    // Each further answer needs the wiped replica.
    await cluster.stopReplica(1);
    await load.check(directory);

    await Promise.all(IDS.map((id) => cluster.stopReplica(id)));
    const origin = ["--from", backup, "--cluster", join(directory, "client.json"), "--program", program];
    await Promise.all([
      ...IDS.map((id) => done("inspect", join(directory, `replica-${id}`))),
      done("init", ...origin, "-n", "3", "--dir", restored),
    ]);
    await withCluster(restored, program, () => load.check(restored));
  },
  HANG_MILLIS,
);
