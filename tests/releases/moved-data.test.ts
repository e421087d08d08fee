// Exports, mirrors and audits show the same data before, during and after the move into the tree of level 10.
import { readFileSync, writeFileSync } from "node:fs";
import { clusterDescriptionToJson } from "@destiny/client/cluster-description";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { identityOf } from "@destiny/node/genesis/genesis";
import { genesisOfIdentity } from "@destiny/node/genesis/verified-epochs";
import { exportChunks } from "@destiny/node/host/export/tree-frames";
import { AttachmentFiles } from "@destiny/node/store/attachments/attachment-files";
import { readExportFile, saveExport } from "@destiny/operator/export/export-file";
import { ScratchNodes } from "@destiny/operator/history/scratch-nodes";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, test } from "vitest";
import { listed, select } from "../support/releases/histories.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";
import { LAST_RELEASE, releasedBuild } from "../support/releases/released-builds.ts";
import {
  done,
  openSamples,
  PATIENCE_MILLIS,
  type Samples,
  withCluster,
} from "../support/releases/samples.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";
import { checkCluster, clusterNamed } from "./clusters.ts";

const MARKET = clusterNamed("0.9.0", "market-dqpbft-4");
const PROGRAM = "versions/market-2.json";
/** No scheduled command of the sample writes these. */
const TABLES = ["lines", "bids", "papers", "notes"];
/** The end of the header of a line that level 9 has stored, and the beginning of its JSON. */
const JSON_LINE = ']\n{"cents":';
const ONCE = ["--once", "--deadline", "300"];
const TIMEOUT = { timeout: 3 * PATIENCE_MILLIS };

/** The columns are sorted, with the keys first, because a mirror of the history has added some of them later. */
function tablesIn(database: string): unknown[][][] {
  return TABLES.map((table) => {
    const columns = select(
      database,
      `select '"' || name || '"' from pragma_table_info('${table}') order by name`,
    );
    return select(database, `select ${columns.join()} from ${table} order by 1, 2`);
  });
}

/** The tables of a mirror that is made of an export. */
async function tablesOf({ at }: Samples, file: string, cluster: string): Promise<unknown[][][]> {
  await done("mirror", file, "--connect", cluster, "--program", at(PROGRAM), "--to", `${file}.db`);
  return tablesIn(`${file}.db`);
}

function firstLineOf(file: string): string {
  return readFileSync(file, "latin1").split("\n", 1).join();
}

/** Exports a cluster once all replicas have finished the move and have the same checkpoint, and its rows are binary. */
async function exportAfterMove(samples: Samples, directory: string, file: string): Promise<void> {
  const cluster = new LocalCluster(directory);
  const hasMoved = async (): Promise<boolean> => {
    const all = await Promise.all(cluster.genesis.replicas.map(({ id }) => cluster.status(id)));
    const isDone = all.every(
      ({ epoch, move }) => epoch?.featureLevel === NEWEST_FEATURE_LEVEL && move === undefined,
    );
    return isDone && new Set(all.map(({ checkpoint }) => JSON.stringify(checkpoint))).size === 1;
  };
  await until("the data has moved at all replicas", hasMoved, PATIENCE_MILLIS);
  const isRewritten = async (): Promise<boolean> => {
    await done("export", "--dir", directory, ...adminKeysIn(samples), "--out", file);
    return !readFileSync(file).includes(JSON_LINE);
  };
  await until("all lines are rewritten", isRewritten, PATIENCE_MILLIS);
}

/**
 * A running cluster cannot be held in the middle of its move. This takes a step in the tree that a restored cluster
 * begins with, and exports the result as the first state of a cluster that is otherwise the same.
 */
async function exportInMove({ at }: Samples, restored: string): Promise<{ file: string; cluster: string }> {
  await using nodes = new ScratchNodes();
  await readExportFile(at("market.destiny"), { sink: (record) => nodes.add(record) });
  const hot = new HotNodes(digestOf, nodes);
  const tree = new StateTree(hot);
  tree.adopt(hot.rootAt(nodes.end - 1));
  tree.move?.step();
  expect(Object.values(present(tree.move, "an unfinished move").progress)).not.toContain(0);
  const { root } = tree.capture();
  const sealing = new TreeHashing(root, hot);
  sealing.advance(Number.POSITIVE_INFINITY);

  const { genesis } = new LocalCluster(restored);
  const start = { ...present(genesis.start, "a restored cluster"), state: toHex(sealing.digest) };
  const identity = identityOf({ ...genesis, start });
  const header = {
    identity,
    handovers: [],
    slot: start.slot,
    state: sealing.digest,
    anchor: null,
    word: null,
  };
  const attachments = new AttachmentFiles(`${restored}/replica-0/data`);
  const [file, cluster] = [at("moving.destiny"), at("moving.json")];
  await saveExport(file, ReadableStream.from(exportChunks(header, { nodes, root: root.id })), {
    versions: { textOf: async () => undefined },
    attachments: { piecesOf: (name) => attachments.pieces(name) },
  });
  writeFileSync(
    cluster,
    JSON.stringify(clusterDescriptionToJson(describeCluster(genesisOfIdentity(identity)))),
  );
  return { file, cluster };
}

test(
  "exports from before, during and after the move have the same rows, and are restored",
  TIMEOUT,
  async () => {
    const samples = await openSamples("0.9.0", { withMigrated: false });
    const { at } = samples;
    const restore = async (file: string, cluster: string, directory: string): Promise<string> => {
      const origin = ["--from", file, "--cluster", cluster, "--keep-keys"];
      await done("init", ...origin, "--program", at(PROGRAM), "--dir", directory);
      return directory;
    };
    const before = [at("market.destiny"), at(`${MARKET.name}/client.json`)] as const;
    expect(readFileSync(before[0]).includes(JSON_LINE)).toBe(true);
    const tables = await tablesOf(samples, ...before);
    expect(tables.map(({ length }) => length)).not.toContain(0);

    const moving = await exportInMove(samples, await restore(...before, at("first")));
    expect(firstLineOf(moving.file)).toBe("DESTINY EXPORT 6");
    expect(await tablesOf(samples, moving.file, moving.cluster)).toEqual(tables);

    const second = await restore(moving.file, moving.cluster, at("second"));
    const after = [at("moved.destiny"), `${second}/client.json`] as const;
    await withCluster(second, at(PROGRAM), async () => {
      await exportAfterMove(samples, second, after[0]);
    });
    expect(firstLineOf(after[0])).toBe("DESTINY EXPORT 6");
    const linesOf = (file: string, cluster: string) =>
      listed("rows", file, "lines", "--connect", cluster, "--program", at(PROGRAM));
    expect(await linesOf(...after)).toEqual(await linesOf(...before));
    expect(await tablesOf(samples, ...after)).toEqual(tables);
    const released = `${await releasedBuild(LAST_RELEASE.commit)}/packages/cli/dist/main.js`;
    await expect(
      run(samples.folder, process.execPath, released, "verify", after[0], "--connect", after[1]),
    ).rejects.toThrow("needs a newer Destiny");

    const directory = await restore(...after, at("third"));
    await checkCluster(samples, MARKET, { directory, isRestored: true });
  },
);

function adminKeysIn({ at }: Samples, names = ["acme"]): string[] {
  const admins = names.flatMap((name) => ["--key", at(`keys/${name}/admin.key`)]);
  return [...admins, "--client-key", at("keys/acme/client.key")];
}

test("a mirror and an audit follow a cluster through the raise and the move", TIMEOUT, async () => {
  const samples = await openSamples("0.9.0", { withMigrated: false });
  const { at } = samples;
  const [dir, database, history] = [at(MARKET.name), at("mirror.db"), at("market-history")];
  const reader = ["--dir", dir, "--key", at("keys/acme/admin.key"), ...ONCE];
  const code = ["--allow-code", "approved"];
  const mirror = () => done("mirror", ...reader, ...code, "--to", database, "--keep-history");
  const valuesKept = () =>
    select(database, "select count(*) from destiny_history where collection = 'lines'");
  let lastSlot = 0;
  await withCluster(dir, at(PROGRAM), async () => {
    await mirror();
    const [tables, kept] = [tablesIn(database), valuesKept()];
    const approval = [
      ...KEEP_OPEN,
      "--accept-over-limit",
      "spin",
      ...adminKeysIn(samples, ["acme", "birch", "cedar"]),
    ];
    await done("upgrade", "--dir", dir, ...approval);
    await exportAfterMove(samples, dir, at("raised.destiny"));
    await mirror();
    expect([tablesIn(database), valuesKept()]).toEqual([tables, kept]);

    const [customer, number] = tables[0]?.[0] ?? [];
    const paid = JSON.stringify([[customer, number], "überübermorgen"]);
    await done("call", "pay", paid, "--dir", dir, "--key", at("keys/acme/client.key"), "--deadline", "300");
    await done("export", "--dir", dir, ...adminKeysIn(samples), "--out", at("raised.destiny"));
    await mirror();
    lastSlot = JSON.parse(await done("follow", ...reader, "--out", history, "--json")).slot;
  });
  expect(tablesIn(database)[0]?.[0]).toContain("überübermorgen");
  expect(select(database, "select * from destiny_gaps")).toEqual([]);
  expect(await tablesOf(samples, at("raised.destiny"), `${dir}/client.json`)).toEqual(tablesIn(database));
  const report = JSON.parse(await done("audit", history, "--dir", dir, ...code, "--json"));
  expect(report).toMatchObject({ holds: true, after: 0, holdsThrough: lastSlot });
});
