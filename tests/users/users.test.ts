// The tests share one cluster, and run in their order.

import { randomBytes } from "node:crypto";
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Issuer } from "@destiny/client/users/issuer";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { createIssuerFile, readIssuerFile } from "@destiny/node/configuration/issuer-file";
import { createClientKey, readClientKey, writeClientKey } from "@destiny/node/configuration/key-files";
import { idOfOrganisation } from "@destiny/node/genesis/issuers";
import { encodeRequest } from "@destiny/node/host/history/questions";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect, type OrganisationIssuer, openIssuer } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { followAndAudit, listed } from "../support/clusters/audited.ts";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import staff from "../support/services/staff-service.ts";

const HOUR = 3_600_000;
const ANN = "ann@acme.example";
const BOB = "bob@acme.example";
const EVE = "eve@acme.example";
const program = join(import.meta.dirname, "../support/services/staff-service.ts");
const folder = mkdtempSync(join(tmpdir(), "destiny-users-"));
const pathOf = (name: string): string => join(folder, name);
const directory = pathOf("cluster");
const run = (...args: string[]): Promise<string> => succeeds(...args, "--dir", directory);
const AS_ACME = ["--issuer", pathOf("acme")];
let cluster: TestCluster;
let acme: OrganisationIssuer;
let birch: OrganisationIssuer;

beforeAll(async () => {
  const issuers = Object.fromEntries(
    ["acme", "birch"].map((name) => [name, createIssuerFile(pathOf(name), name)]),
  );
  cluster = await TestCluster.start({ directory, issuers, admission: [], module: program });
  acme = await openIssuer(pathOf("acme"), directory);
  birch = await openIssuer(pathOf("birch"), directory);
  copyFileSync(pathOf("acme"), pathOf("acme-first"));
  copyFileSync(join(directory, "client.json"), pathOf("first.json"));
});

afterAll(async () => {
  await cluster?.close().finally(() => rmSync(folder, { recursive: true }));
});

type Certifier = Pick<Issuer, "certify">;
type Credentials = { key: Uint8Array; certificate: string };

/** A new key with a clerk's certificate. */
async function issue(issuer: Certifier, subject: string, validMillis = HOUR): Promise<Credentials> {
  const key = randomBytes(32);
  return {
    key,
    certificate: await issuer.certify({ key: publicKeyOf(key), subject, roles: ["clerk"], validMillis }),
  };
}

/** A connection that ends with the test. */
async function open(credentials: Credentials | { key: Uint8Array }, source = directory): Promise<Connection> {
  const db = await connect(source, credentials);
  onTestFinished(() => db.close());
  return db;
}

async function enter(...args: Parameters<typeof open>): Promise<number> {
  return await staff(await open(...args)).enter();
}

function refused(call: PromiseLike<unknown>, code: string, words = ""): Promise<void> {
  return expect(call).rejects.toMatchObject({ code, message: expect.stringContaining(words) });
}

test("a program calls with a certificate from the command line, and operators see its organisation", async () => {
  const key = pathOf("billing.key");
  const out = pathOf("billing.cert");
  const user = acme.userOf("billing");
  const terms = ["--for", createClientKey(key), "--role", "clerk,chief", "--valid", "1h", "--out", out];
  await run("users", "certify", "billing", ...terms, ...AS_ACME);
  expect(await run("call", "enter", "--key", key, "--certificate", out)).toContain("1");
  const db = await connect(directory, { key, certificate: readFileSync(out, "utf8").trim() });
  onTestFinished(() => db.close());
  expect(await staff(db).who()).toEqual(["acme", user, "clerk", "chief"]);

  await cluster.converged();
  const [status, calls] = await Promise.all([run("status"), run("data", "calls")]);
  expect(status).toMatch(new RegExp(`"acme" +1 +0 +${acme.id} +no`));
  expect(calls).toContain(`command enter by acme (user ${user})`);
  const metrics = await fetch(`http://127.0.0.1:${cluster.local.genesis.replicas[0]?.http?.port}/metrics`);
  expect(await metrics.text()).toContain('destiny_certified_keys{organisation="acme"} 1');
});

test("another organisation's name, another cluster, an expiry and a changed role are refused", async () => {
  const parts = { ...readIssuerFile(pathOf("birch")), cluster: cluster.local.description.cluster };
  const misnamed = await openIssuer({ ...parts, organisation: "acme" }, directory);
  await refused(enter(await issue(misnamed, ANN)), "BAD_CERTIFICATE", "not that of the organisation");
  await refused(
    misnamed.revoke({ user: acme.userOf("billing") }),
    "NOT_ADMITTED",
    'not the issuing key of "acme"',
  );
  const foreign = new Issuer({ ...parts, cluster: "x".repeat(32) });
  await refused(enter(await issue(foreign, ANN)), "BAD_CERTIFICATE", "another cluster");
  await refused(enter(await issue(acme, ANN, 1)), "CERTIFICATE_EXPIRED", "expired");

  const { key, certificate } = await issue(acme, ANN);
  const bytes = Buffer.from(certificate, "base64url");
  bytes.write("chief", bytes.indexOf("clerk"));
  await refused(enter({ key, certificate: bytes.toString("base64url") }), "BAD_CERTIFICATE", "was changed");
  expect(await acme.status()).toEqual({ keys: 1, revokedUsers: 0 });
});

test("an issuer and its users are no auditors or administrators, and the issuing key calls no service", async () => {
  const issuing = readIssuerFile(pathOf("acme"));
  const user = await issue(acme, ANN);
  await enter(user);
  for (const { key } of [issuing, user]) await refused(enter({ key }), "NOT_ADMITTED");
  const readHistory = async (options: Parameters<TestCluster["client"]>[0]): Promise<unknown> => {
    const client = await cluster.client(options);
    onTestFinished(() => client.close());
    return client.reader.read(ReadTopic.History, encodeRequest("end"), { accepts: () => true });
  };
  await readHistory({ seed: readClientKey(join(directory, "client.key")) });
  await expect(readHistory({ seed: user.key, certificate: user.certificate })).rejects.toThrow(
    "may not read",
  );
  for (const [name, { key }] of Object.entries({ issuing, user })) {
    writeClientKey(pathOf(name), toHex(key));
    const attempts = [
      ["follow", "--once", "--out", pathOf(`${name}-history`)],
      ["export", "--out", pathOf(`${name}-export`)],
      ["issuers", "remove", "birch"],
    ].map((words) => destiny(...words, "--key", pathOf(name), "--dir", directory));
    const ends = await Promise.all(attempts);
    expect(ends.map(({ code, stderr }) => code !== 0 && stderr)).toEqual(
      [/may not read/, /administrator/, /administrator/].map((words) => expect.stringMatching(words)),
    );
  }
});

test("a revocation ends all keys of one user until it is reinstated, and a mistyped subject ends none", async () => {
  const first = await issue(acme, BOB);
  const namesake = await open(await issue(birch, BOB));
  const devices = [await open(first), await open(await issue(acme, BOB))];
  expect(await destiny("users", "revoke", `${BOB}x`, ...AS_ACME, "--dir", directory)).toMatchObject({
    stdout: expect.stringMatching(/^0 keys ended/),
    stderr: expect.stringMatching(/has ended no key.* Check the spelling/),
    code: 1,
  });
  expect(await acme.statusOf({ subject: `${BOB}x` })).toMatchObject({ isRevoked: true });
  expect(await run("users", "revoke", "--user", acme.userOf(BOB), ...AS_ACME)).toMatch(/^2 keys ended/);
  for (const db of devices) await refused(staff(db).enter(), "REVOKED");
  await refused(enter(await issue(acme, BOB)), "REVOKED");
  expect(await acme.statusOf({ subject: BOB })).toMatchObject({ keys: 0, isRevoked: true });
  await staff(namesake).enter();

  expect(await run("users", "reinstate", BOB, ...AS_ACME)).toContain("is reinstated");
  await enter(await issue(acme, BOB));
  await expect(enter(first)).rejects.toThrow("before its user was reinstated");
});

test("an organisation replaces its key alone, also after an interruption, and a restart keeps everything", async () => {
  await acme.revoke({ subject: EVE });
  const earlier = await issue(acme, ANN);
  const user = acme.userOf(ANN);
  const db = await open(earlier);
  // The state after a crash: the cluster has taken the next key, and the file has not.
  const secrets = readIssuerFile(pathOf("acme"));
  const interrupted = createIssuerFile(pathOf("acme.next"), "acme", secrets.userSecret);
  const { key } = readIssuerFile(pathOf("acme.next"));
  await (await openIssuer(secrets, directory)).replaceKey({ key, keepUsers: true });
  await staff(db).enter();

  expect(await run("issuers", "replace-key", ...AS_ACME)).toContain("4 certified keys ended");
  expect([existsSync(pathOf("acme.next")), acme.id === interrupted]).toEqual([false, false]);
  await refused(staff(db).enter(), "CERTIFICATE_EXPIRED", "replaced");
  const later = staff(await open(await issue(acme, ANN)));

  await Promise.all([...cluster.local.processes.keys()].map((id) => cluster.local.kill(id)));
  await cluster.local.start();
  expect(await later.who()).toEqual(["acme", user, "clerk"]);
  await refused(enter(earlier), "CERTIFICATE_EXPIRED", "replaced");
  await refused(enter(await issue(acme, EVE)), "REVOKED");
});

test("if a thief replaces the key first, the administrators approve a new one, and the users keep their ids", async () => {
  const thief = await openIssuer(readIssuerFile(pathOf("birch")), directory);
  await thief.replaceKey({ key: randomBytes(32) });
  const stolen = await open(await issue(thief, BOB));
  await refused(birch.replaceKey(), "NOT_ADMITTED", "a thief has: run destiny issuers new");

  const line = await succeeds("issuers", "new", pathOf("birch-new"), "--from", pathOf("birch"));
  expect(await run("issuers", "add", line.trim())).toContain('for the existing name "birch"');
  await expect(staff(stolen).enter()).rejects.toThrow("issuing key");
  await refused(thief.status(), "NOT_ADMITTED");
  const renewed = await openIssuer(pathOf("birch-new"), pathOf("first.json"));
  expect(await staff(await open(await issue(renewed, BOB))).who()).toEqual([
    "birch",
    birch.userOf(BOB),
    "clerk",
  ]);
  expect(await renewed.status()).toEqual({ keys: 1, revokedUsers: 0 });
});

test("the administrators give an organisation a share by its name, and remove an issuer", async () => {
  expect(await run("quota", "--share", "1MiB", "--organisation", "acme", "--dry-run")).toContain(
    `${idOfOrganisation("acme")} stands for all users of "acme"`,
  );
  const db = await open(await issue(await openIssuer(pathOf("birch-new"), directory), BOB));
  await run("issuers", "remove", "birch");
  await refused(staff(db).enter(), "BAD_CERTIFICATE", "no issuing key for this organisation");
});

test("the audit holds, and neither the history nor a replica's folder has a subject", async () => {
  const { changes } = await followAndAudit(directory, "--program", program);
  expect(changes.map(({ isExecuted }) => isExecuted)).toEqual([true, true]);
  for (const root of [pathOf("history"), cluster.local.replicaDirectory(0)]) {
    const files = readdirSync(root, { recursive: true, encoding: "utf8" }).map((name) => join(root, name));
    const contents = files.flatMap((file) => (statSync(file).isFile() ? [readFileSync(file)] : []));
    const has = (text: string): boolean => contents.some((bytes) => bytes.includes(text));
    expect([has(acme.userOf(ANN)), has("acme.example")]).toEqual([true, false]);
  }
});

test("the list of an organisation's calls has its users and its issuer, and nobody who has only named it", async () => {
  const calls = await listed(
    "calls",
    pathOf("history"),
    "--dir",
    directory,
    "--program",
    program,
    "--organisation",
    "acme",
  );
  const user = acme.userOf("billing");
  // Each replica that a new key connects to may submit its registration.
  expect([calls[0], calls.find(({ kind }) => kind === "command")]).toMatchObject([
    { command: "users.register", user },
    { command: "enter", user, result: 1 },
  ]);
  expect(calls.filter(({ command }) => command === "users.revoke")).toMatchObject(
    [`${BOB}x`, BOB, EVE].map((subject) => ({ argument: { user: acme.userOf(subject) } })),
  );
});

test("a restore ends all registrations, and keeps revocations and a replaced issuing key", async () => {
  const before = await issue(acme, ANN);
  const source = pathOf("restored");
  const count = await enter(before);
  await run("export", "--out", pathOf("backup"));
  const restore = ["init", "--cluster", directory, "--from", pathOf("backup"), "--program", program];
  const { stderr } = await destiny(...restore, "--dir", source);
  const [present, replaced] = ["acme", "acme-first"].map((name) =>
    publicKeyOf(readIssuerFile(pathOf(name)).key),
  );
  expect(stderr).toContain(`issuer ${present} of "acme", which has replaced ${replaced}`);
  expect(stderr).toContain('Revoked users in the export: 2 of "acme"');
  const restored = new LocalCluster(source, { service: program });
  onTestFinished(async () => void (await restored.stop()));
  await restored.start();

  const issuer = await openIssuer(pathOf("acme"), source);
  const first = await openIssuer(pathOf("acme-first"), source);
  expect(await issuer.status()).toEqual({ keys: 0, revokedUsers: 2 });
  await refused(enter(before, source), "BAD_CERTIFICATE", "another cluster");
  await refused(enter(await issue(issuer, EVE), source), "REVOKED");
  await refused(enter(await issue(first, ANN), source), "CERTIFICATE_EXPIRED", "replaced");
  expect(await enter(await issue(issuer, ANN), source)).toBe(count + 1);
});
