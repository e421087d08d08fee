// The tests share one cluster, and run in their order.
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { type Connection, connect, openIssuer } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import entries from "../support/services/entries-service.ts";
import { until } from "../support/until.ts";

const ROWS = 12_000;
const MILLIS_MAX = 180_000 + ROWS;
const folder = mkdtempSync(join(tmpdir(), "destiny-import-"));
const pathOf = (name: string): string => join(folder, name);
const directory = pathOf("cluster");
let cluster: TestCluster;
let db: Connection;

beforeAll(async () => {
  const issuers = { acme: createIssuerFile(pathOf("acme"), "acme") };
  const module = join(import.meta.dirname, "../support/services/entries-service.ts");
  cluster = await TestCluster.start({
    directory,
    issuers,
    admission: [],
    module,
    replicas: 3,
    checkpointPeriod: 128,
  });
  db = await connect(directory, { key: join(directory, "client.key") });
});

afterAll(async () => {
  await db?.close();
  await cluster?.close().finally(() => rmSync(folder, { recursive: true }));
});

function start(file: string, ...flags: string[]): Command {
  const command = new Command(["import", pathOf(file), "--dir", directory, ...flags]);
  onTestFinished(() => void command.child.kill("SIGKILL"));
  return command;
}

function linesOf(first: number, length: number): string {
  return Array.from({ length }, (_, at) => `${first + at};1,25\n`).join("");
}

async function settles(rows: number, importer: Command): Promise<void> {
  const settled = () => JSON.parse(readFileSync(pathOf("rows.csv.import.json"), "utf8")).settled;
  await until(
    `${rows} rows are settled`,
    () => importer.child.exitCode !== null || settled() >= rows,
    MILLIS_MAX,
  );
  expect(importer.child.exitCode, importer.stderr).toBeNull();
}

async function expectEntries(count: number): Promise<void> {
  expect(await entries(db).totals()).toEqual({ count, amount: 125 * count, displaced: 0 });
}

test("each row is stored once and in order, across two kills of the importer and one of its replica", {
  timeout: MILLIS_MAX,
}, async () => {
  writeFileSync(
    pathOf("rows.csv"),
    `Number;Amount\n${linesOf(0, 700)}${ROWS};-1,25\n${linesOf(700, ROWS - 700)}`,
  );
  for (const share of [0.1, 0.3]) {
    const killed = start("rows.csv", "--command", "addAll");
    await settles(share * ROWS, killed);
    killed.child.kill("SIGKILL");
    expect((await killed.end()).code).toBeNull();
  }
  const last = start("rows.csv", "--command", "addAll", "--coordinator", "2");
  await settles(0.5 * ROWS, last);
  await cluster.local.kill(2);
  expect(await last.end()).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^\d+ rows imported, \d+ imported by an earlier run, 1 refused/),
  });
  await expectEntries(ROWS);

  const refused = readFileSync(pathOf("rows.refused.csv"), "utf8");
  expect(refused.split("\n").slice(1)).toEqual([`${ROWS};"-1,25";"row 702: the amount is negative"`, ""]);
  writeFileSync(pathOf("rows.refused.csv"), refused.replace("-1,25", "1,25"));
  expect(await start("rows.refused.csv", "--command", "addAll").end()).toMatchObject({
    code: 0,
    stdout: "1 row imported\n",
  });
  await expectEntries(ROWS + 1);
});

test("two importers with different keys of one user give each row once to a command for one row", async () => {
  const { count } = await entries(db).totals();
  const issuer = await openIssuer(pathOf("acme"), directory);
  const runs = ["a", "b"].map(async (name) => {
    const key = pathOf(`${name}.key`);
    const certificate = pathOf(`${name}.cert`);
    const terms = { key: createClientKey(key), subject: "ann", roles: ["clerk"], validMillis: 3_600_000 };
    writeFileSync(certificate, await issuer.certify(terms));
    writeFileSync(pathOf(`${name}.csv`), `number;amount\n${linesOf(count, 300)}`);
    return start(`${name}.csv`, "--command", "add", "--key", key, "--certificate", certificate).end();
  });
  const ran = await Promise.all(runs);
  expect(ran).toMatchObject([{ code: 0 }, { code: 0 }]);
  expect(ran.reduce((sum, { stdout }) => sum + Number.parseInt(stdout, 10), 0)).toBe(300);
  await expectEntries(count + 300);
});

test("a colleague with another key and folder must choose, and imports only the new row", async () => {
  const { count } = await entries(db).totals();
  const key = pathOf("bob.key");
  const certificate = pathOf("bob.cert");
  const out = mkdtempSync(pathOf("bob"));
  const terms = { key: createClientKey(key), subject: "bob", roles: ["clerk"], validMillis: 3_600_000 };
  writeFileSync(certificate, await (await openIssuer(pathOf("acme"), directory)).certify(terms));
  writeFileSync(
    pathOf("bob.csv"),
    `Amount,Number\r\n1.25,${count}\r\n1.25,${count - 1}\r\n1.25,${count - 300}`,
  );
  const flags = ["--command", "add", "--key", key, "--certificate", certificate, "--out", out];
  expect(await start("bob.csv", ...flags).end()).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("2 of 3 rows were imported before"),
  });
  expect(await start("bob.csv", ...flags, "--skip-imported").end()).toMatchObject({
    code: 0,
    stdout: "1 row imported, 2 skipped as imported before\n",
  });
  await expectEntries(count + 1);
});

test("an import stops without room for keys, and does not continue once its keys are deleted", {
  tags: ["soak"],
}, async () => {
  const limit = async (size: string) =>
    expect(await destiny("quota", "--idempotency", size, "--dir", directory)).toMatchObject({ code: 0 });
  const errorOf = async (file: string) => (await start(file, "--command", "addAll").end()).stderr;
  const { count } = await entries(db).totals();
  const saved = JSON.parse(readFileSync(pathOf("rows.refused.csv.import.json"), "utf8"));
  copyFileSync(pathOf("rows.refused.csv"), pathOf("late.csv"));
  writeFileSync(pathOf("late.csv.import.json"), JSON.stringify({ ...saved, settled: 0, open: [2, 2] }));
  await limit("0");
  await until(
    "the keys are deleted",
    async () => (await cluster.status(0)).quota?.storage?.idempotency.bytes === 0,
  );
  expect(await errorOf("late.csv")).toContain("no room for further idempotency keys");
  await limit("1GiB");
  expect(await errorOf("late.csv")).toMatch(/no longer has .* rows 2 to 2 may have executed/);
  await expectEntries(count);
});
