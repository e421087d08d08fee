import { randomBytes } from "node:crypto";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { readSubmitterKey } from "@destiny/operator/changes/cluster-folder";
import { type Connection, connect, openIssuer } from "destiny";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-organisations-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const at = (name: string): string => join(folder, name);
/** A word that begins with @ is a path in the test's folder. */
const wordsOf = (line: string): string[] => line.split(" ").map((word) => word.replace(/^@/, `${folder}/`));
const done = (line: string): Promise<string> => succeeds(...wordsOf(line));
const by = (...numbers: number[]): string =>
  `--dir @cluster --client-key @keys0/client.key ${numbers.map((i) => `--key @keys${i}/admin.key`).join(" ")}`;
const draw = (i: number, how: string): Promise<string> =>
  done(
    `keys ${how} --organisation org${i} --keys-dir @keys${i} --dir @replica${i} --host 127.0.0.1 --status loopback --json`,
  );

function start(line: string): Command {
  const command = new Command(wordsOf(line));
  onTestFinished(async () => void (await command.interrupt()));
  return command;
}

async function open(credentials: { key: string | Uint8Array; certificate?: string }): Promise<Connection> {
  const db = await connect(at("cluster"), {
    ...credentials,
    connectTimeoutMillis: 90_000,
    timeoutMillis: 90_000,
  });
  onTestFinished(() => db.close());
  return db;
}

async function userOf(i: number): Promise<Connection> {
  const issuer = await openIssuer(at(`keys${i}/issuer.key`), at("cluster"));
  const key = randomBytes(32);
  const terms = { key: publicKeyOf(key), subject: "ann", roles: [], validMillis: 3_600_000 };
  return open({ key, certificate: await issuer.certify(terms) });
}

async function found(): Promise<Command[]> {
  const all = [0, 1, 2, 3];
  for (const i of all) await draw(i, "--founding");
  await done(`assemble ${all.map((i) => `@keys${i}/org${i}.card.json`).join(" ")} --dir @cluster`);
  for (const i of all) await done(`accept @cluster/genesis.json --config @replica${i}`);
  return all.map((i) => start(`start --config @replica${i}`));
}

async function admitTwo(): Promise<void> {
  const { fingerprint } = JSON.parse(await draw(4, "--cluster @cluster/client.json"));
  start("start --config @replica4");
  await done(`organisations admit @keys4/org4.card.json ${by(0, 1)} --out @change.json`);
  expect(await done("approve @change.json --dir @cluster --key @keys2/admin.key")).toContain(fingerprint);
  await done(`change @change.json ${by(0)}`);
  await done("organisations new org5 --cluster @cluster/client.json --keys-dir @keys5");
  await done(`organisations admit @keys5/org5.card.json ${by(0, 1, 2, 4)}`);
  for (const i of [4, 5]) await (await userOf(i)).put("joined", "yes");
}

async function expectRefusedCommands(): Promise<void> {
  const exporting = "export --dir @cluster --client-key @keys0/client.key --out @left.export --key";
  for (const [line, reason] of [
    [`${exporting} @keys1/admin.key`, /administrator/],
    [`${exporting} @auditor.key`, /auditor/],
    [`admins --threshold 1 ${by(0, 1, 2)}`, /not the key of an administrator/],
    [`change @earlier.json ${by(0)}`, /accepted another change/],
    ["issuers replace-key --issuer @keys1/issuer.key --dir @cluster", /issu/],
  ] as const) {
    const { code, stderr } = await destiny(...wordsOf(line));
    expect([code === 0, stderr], line).toEqual([false, expect.stringMatching(reason)]);
  }
}

test("two organisations join, a founder is retired, and none of its keys works", {
  timeout: 600_000,
}, async () => {
  const replicas = await found();
  const staying = await open({ key: at("keys0/client.key") });
  await staying.put("first", "1");
  await admitTwo();

  await done("issuers replace-key --issuer @keys1/issuer.key --dir @cluster");
  const keys = [at("keys1/client.key"), readSubmitterKey(at("replica1"))];
  const leaving = await Promise.all([userOf(1), ...keys.map((key) => open({ key }))]);
  for (const [i, db] of leaving.entries())
    await db.put(`held${i}`, "1", { lease: (await db.grantLease(3_600_000)).id });
  copyFileSync(at("replica1/auditor.key"), at("auditor.key"));
  const follower = start("follow --dir @cluster --key @auditor.key --out @history");
  await until("the follower runs", () => follower.stdout + follower.stderr !== "");
  await done(`admins --threshold 1 ${by(0, 1, 2, 3)} --out @earlier.json`);

  const retire = `organisations retire org1 ${by(0, 2, 3, 4)}`;
  expect(await done(retire)).not.toContain("WARNING");
  expect(await done(retire)).toContain("nothing to change");
  await staying.put("later", "secret");
  for (const [i, db] of leaving.entries()) {
    const refusal = { code: expect.stringMatching(/NOT_ADMITTED|CERTIFICATE/) };
    await expect(db.get("later")).rejects.toMatchObject(refusal);
    await expect(db.put("later", "mine")).rejects.toMatchObject(refusal);
    await until(`lease ${i} has ended`, async () => !(await staying.get(`held${i}`)));
  }
  await expectRefusedCommands();
  expect((await follower.end()).stderr).toMatch(/auditor/);
  await replicas[1]?.end();
  for (const line of ["status", "admins", "history", "clients list", "organisations list"])
    expect(await done(`${line} --connect @cluster/client.json`)).toContain("org4");
  expect(await done("organisations list --dir @cluster")).not.toMatch(/org1|Without/);
});
