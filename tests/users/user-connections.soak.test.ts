import { randomBytes, randomUUID, subtle, type webcrypto } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openClient } from "@destiny/client/calls/open-client";
import { LinkPool } from "@destiny/client/links/link-pool";
import { openSocket } from "@destiny/client/links/open-socket";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import {
  type Connection,
  type ConnectOptions,
  connect,
  type OrganisationIssuer,
  openIssuer,
  verifyProof,
  verifyReceipt,
} from "destiny";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import diary from "../support/services/diary-service.ts";
import { until } from "../support/until.ts";

const BROWSER = new URL("../../packages/destiny/dist/browser.js", import.meta.url).href;
const HOUR = 3_600_000;
const PATIENCE_MILLIS = 30_000;
const folder = mkdtempSync(join(tmpdir(), "destiny-user-connections-"));
const directory = join(folder, "cluster");
const opened: { close(): Promise<void> }[] = [];
let cluster: TestCluster;
let acme: OrganisationIssuer;

beforeAll(async () => {
  const issuers = { acme: createIssuerFile(join(folder, "acme"), "acme") };
  const module = join(import.meta.dirname, "../support/services/diary-service.ts");
  cluster = await TestCluster.start({ directory, issuers, module });
  acme = await openIssuer(join(folder, "acme"), directory);
});

afterAll(async () => {
  await Promise.all(opened.map((each) => each.close()));
  await cluster?.close().finally(() => rmSync(folder, { recursive: true }));
});

/** A key that cannot be exported, and its certificates. */
async function device(subject: string = randomUUID()) {
  const pair = (await subtle.generateKey("Ed25519", false, ["sign"])) as webcrypto.CryptoKeyPair;
  const publicKey = new Uint8Array(await subtle.exportKey("raw", pair.publicKey));
  const sign = vi.fn((message: Uint8Array) => subtle.sign("Ed25519", pair.privateKey, message.slice()));
  const certificate = (validMillis = HOUR, roles = ["clerk"]) =>
    acme.certify({ key: publicKey, subject, roles, validMillis });
  return { key: { publicKey, sign }, certificate };
}

async function seeded(subject: string) {
  const key = randomBytes(32);
  return {
    key,
    certificate: await acme.certify({ key: publicKeyOf(key), subject, roles: ["clerk"], validMillis: HOUR }),
  };
}

async function inNode(options: ConnectOptions): Promise<Connection> {
  const db = await connect(directory, options);
  opened.push(db);
  return db;
}

async function inPage(options: ConnectOptions): Promise<Connection> {
  const gateways = `http://127.0.0.1:${cluster.local.genesis.replicas[0]?.http?.port}`;
  const description = JSON.parse(readFileSync(join(directory, "client.json"), "utf8"));
  const db = await (await import(BROWSER)).connect(description, { ...options, gateways });
  opened.push(db);
  return db;
}

const codeOf = (call: PromiseLike<unknown>) =>
  call.then(
    () => "none",
    ({ code }) => code,
  );

/** A stream and a live query that have seen the user's first entry. */
async function watch(db: Connection) {
  await diary(db).write();
  const events = db.events(diary, { after: null });
  const counts = db.live(diary).count().values();
  expect([(await events.next()).value.data.count, (await counts.next()).value]).toEqual([1, 1]);
  return [events.next(), counts.next()] as const;
}

describe.concurrent.each([
  ["Node", inNode],
  ["a page", inPage],
])("in %s", (_, open) => {
  test("a signing function keeps the order, idempotency keys and proofs, and its failure is named", async () => {
    const { key } = await device();
    const db = await open({ key });
    const again = await open({ key });
    const counts = Array.from({ length: 20 }, (_, index) => index + 1);
    expect(await Promise.all(counts.map(() => diary(db).skip()))).toEqual(counts);
    for (const each of [db, again]) expect(await diary(each, { idempotencyKey: "a" }).skip()).toBe(21);
    const sign = key.sign.getMockImplementation() ?? expect.unreachable();
    key.sign.mockRejectedValue(new Error("throttled"));
    for (const call of [diary(db).skip, diary(db).count])
      await expect(call()).rejects.toMatchObject({ code: "SIGNING_FAILED", mayHaveExecuted: false });
    // Only the first try of the function succeeds, so no hello is signed.
    const once = vi.fn(sign).mockRejectedValue(new Error("throttled")).mockImplementationOnce(sign);
    expect(await codeOf(open({ key: { ...key, sign: once } }))).toBe("SIGNING_FAILED");
    key.sign.mockReset();
    expect(await diary(db).skip()).toBe(22);
    await until("a read without a slot has its proof", async () => {
      const read = diary(again).count();
      await read;
      await diary(db).skip();
      const { proof } = await read.withProof();
      return "vouches" in proof.reply && verifyProof(proof, directory);
    });
  });

  test("idempotency keys and private events follow the user, and a sign-out ends only one key", async () => {
    const subject = randomUUID();
    const onSignedOut = vi.fn();
    const laptop = await device(subject);
    const [db, phone] = await Promise.all([
      open(laptop),
      open(await seeded(subject)),
      open({ ...laptop, onSignedOut }),
    ]);
    expect([phone.id, await diary(db).caller()]).toEqual([db.id, db.id]);
    expect(db.user).toMatchObject({ organisation: "acme", user: acme.userOf(subject), roles: ["clerk"] });
    for (const each of [db, phone]) expect(await diary(each, { idempotencyKey: "a" }).write()).toBe(1);
    await db.signOut();
    await until("the key's other connection knows", () => onSignedOut.mock.calls.length === 1);
    expect([await codeOf(diary(db).count()), await codeOf(open(laptop))]).toEqual(["REVOKED", "REVOKED"]);
    expect((await phone.events(diary, { after: null }).next()).value.data.count).toBe(1);
  });

  test("a revocation ends streams, live queries and calls", async () => {
    const subject = randomUUID();
    const onSignedOut = vi.fn();
    const db = await open({ ...(await device(subject)), onSignedOut });
    const waiting = (await watch(db)).map(codeOf);
    await acme.revoke({ subject });
    const calls = [codeOf(diary(db).write()), codeOf(diary(db).count())];
    expect(await Promise.all([...waiting, ...calls])).toEqual(Array(4).fill("REVOKED"));
    expect(onSignedOut.mock.calls).toMatchObject([[{ code: "REVOKED" }]]);
  });

  test("streams and live queries outlast an expiry during which the issuer is down", async () => {
    const subject = randomUUID();
    const { key, certificate: certify } = await device(subject);
    const phone = diary(await open(await device(subject)));
    // Replicas refuse reads from the expiry on, and drop the key at the next whole second.
    const certificate = vi.fn(() => certify(3_100 - (Date.now() % 1_000)));
    // On a busy machine, such a certificate can expire before it is registered.
    const db = await vi.waitFor(() => open({ key, certificate }), PATIENCE_MILLIS);
    const first = db.user?.expiresAt;
    const live = db.live(diary).count();
    const seen = [] as number[];
    live.subscribe(() => undefined);
    const follow = async (): Promise<void> => {
      for await (const { data } of db.events(diary, { after: null })) seen.push(data.count);
    };
    const ending = codeOf(follow());
    await until("a renewal", () => db.user?.expiresAt !== first);
    certificate.mockRejectedValue(new Error("the issuer is down"));
    await until("the expiry", async () => {
      await phone.write();
      return Date.now() > (db.user?.expiresAt ?? 0) + 1_000;
    });
    // The error names the last failure, which may still be that of a certificate that has expired on its way.
    const lapse = { code: "CERTIFICATE_EXPIRED", message: expect.stringContaining("the issuer is down") };
    await vi.waitFor(() => expect(diary(db).count()).rejects.toMatchObject(lapse), PATIENCE_MILLIS);
    certificate.mockImplementation(certify);
    await until("the next renewal", async () => (await diary(db).count()) > 0);
    const count = await diary(db).write();
    const caughtUp = until(
      "the last entry",
      () => seen.length >= count && live.getSnapshot().value === count,
    );
    expect(await Promise.race([ending, caughtUp])).toBeUndefined();
    expect(seen).toEqual(Array.from({ length: count }, (_, index) => index + 1));
  });
});

test.concurrent("a receipt proves organisation, user and roles after the expiry, and no changed ones", async () => {
  const { key, certificate } = await device("ann");
  const onSignedOut = vi.fn();
  const db = await inNode({ key, certificate: await certificate(5_000), onSignedOut });
  const receipt = await diary(db).write().withReceipt();
  await until("the expiry", () => onSignedOut.mock.calls[0]?.[0].code === "CERTIFICATE_EXPIRED");
  const proven = { caller: db.id, organisation: "acme", user: acme.userOf("ann"), roles: ["clerk"] };
  expect(await verifyReceipt(receipt, directory)).toMatchObject(proven);
  const hex = (text: string): string => Buffer.from(text).toString("hex");
  const forged = JSON.parse(
    JSON.stringify(receipt).replace(hex("clerk"), hex("chief")).replace("clerk", "chief"),
  );
  for (const change of [
    { organisation: "birch" },
    { user: "bob" },
    { roles: [] },
    { user: undefined },
    forged,
  ])
    expect(await codeOf(verifyReceipt({ ...receipt, ...change }, directory))).toBe("BAD_RECEIPT");
  writeFileSync(join(folder, "receipt"), JSON.stringify(receipt));
  expect(await succeeds("verify", join(folder, "receipt"), "--dir", directory)).toContain(
    `the user "${proven.user}" of "acme", with the role "clerk"`,
  );
});

test.concurrent("a revocation on shared connections ends only its user", async () => {
  const { description } = cluster.local;
  const links = new LinkPool(description);
  const open = async (subject: string) => {
    const { key: seed, certificate } = await seeded(subject);
    const client = await openClient({ cluster: description, links, seed, certificate, coordinator: 0 });
    opened.push(client);
    return client;
  };
  const [bob, eve] = await Promise.all([open("bob"), open("eve")]);
  await acme.revoke({ subject: "eve" });
  await until("the end of the idle client", () => eve.key.user?.error?.reason === "revoked");
  await expect(open("eve")).rejects.toMatchObject({ reason: "revoked" });
  for (const client of [bob, await open("joe")]) await client.submit(Uint8Array.of(0));
});

test("a new user finds its coordinator with one connection to each replica", async () => {
  const { description } = cluster.local;
  const { key: seed, certificate } = await seeded(randomUUID());
  const pool = { openSocket: vi.fn(openSocket) };
  // The client dials again if its registration is late. Its timers are slowed, so that no busy machine causes that.
  const { setTimeout: inRealTime } = globalThis;
  const slowed = (run: () => void, millis = 0) => inRealTime(run, 30 * millis);
  const timers = vi.spyOn(globalThis, "setTimeout").mockImplementation(slowed as typeof setTimeout);
  onTestFinished(() => timers.mockRestore());
  await (await openClient({ cluster: description, pool, seed, certificate })).close();
  expect(pool.openSocket).toHaveBeenCalledTimes(description.replicas.length);
});

test("a stream has the events for a role only while its key has that role", async () => {
  const { key, certificate } = await device();
  const db = await inPage({ key, certificate: await certificate(HOUR, ["editor"]) });
  const events = db.events(diary, { after: null });
  await diary(db).tellEditors(70);
  expect((await events.next()).value.data.count).toBe(70);

  const next = events.next();
  const asClerk = diary(await inNode({ key, certificate: await certificate() }));
  await asClerk.tellEditors(71);
  await asClerk.write();
  expect((await next).value.data.count).toBe(1);
});
