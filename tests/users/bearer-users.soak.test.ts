// One cluster, and the gateway with sign-in of the organisation acme.
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { headerOf } from "@destiny/client/sealed/age-file";
import { type SignInRequests, signedStep } from "@destiny/client/users/sign-in-messages";
import { toHex } from "@destiny/core/wire/hex";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { createSealingFile } from "@destiny/node/configuration/sealing-file";
import { connect, openIssuer, type Sealed } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { AUDIENCE, CLIENT, TestProvider } from "../support/browsers/identity-provider.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";

const PAGE = "https://app.example.org/";
const OFFERS = fileURLToPath(new URL("../support/services/offers-service.ts", import.meta.url));
const CLERKS = [{ organisation: "acme", role: "clerk" }];
const RIVALS = [{ organisation: "globex" }];
const FILE_KEY = expect.stringMatching(/^[0-9a-f]{32}$/);
const folder = mkdtempSync(join(tmpdir(), "destiny-bearer-"));
const at = (name: string): string => join(folder, name);
let cluster: TestCluster;
let provider: TestProvider;
let gateway: GatewayProcess;

beforeAll(async () => {
  const issuers = { acme: createIssuerFile(at("issuer.key"), "acme") };
  const sealingKeys = [
    await createSealingFile(at("sealing.key"), "acme"),
    await createSealingFile(at("globex.key"), "globex"),
  ];
  const service = { name: "offers", version: "1" };
  cluster = await TestCluster.start({
    replicas: 3,
    issuers,
    sealingKeys,
    admission: [],
    service,
    module: OFFERS,
  });
  provider = await TestProvider.start(PAGE);
  const settings = {
    issuerFile: "issuer.key",
    provider: provider.url,
    clientId: CLIENT.id,
    clientSecretFile: "secret",
  };
  const roles = { clerk: ["clerks"], viewer: ["staff"], Clerk: ["others"] };
  writeFileSync(
    at("sign-in.json"),
    JSON.stringify({ ...settings, pages: [PAGE], audience: AUDIENCE, roles }),
  );
  writeFileSync(at("secret"), CLIENT.secret);
  gateway = await startGateway("--dir", cluster.local.directory, "--sign-in", at("sign-in.json"));
  await untilReady(gateway);
}, 120_000);

afterAll(async () => {
  await gateway?.command.interrupt();
  provider?.close();
  await cluster?.close();
  rmSync(folder, { recursive: true });
});

async function post(path: string, body: unknown, user = "Ann", group = "clerks") {
  const headers = { Authorization: `Bearer ${await provider.sign(user, { groups: [group] })}` };
  const response = await fetch(gateway.url + path, { method: "POST", body: JSON.stringify(body), headers });
  return { status: response.status, body: JSON.parse(await response.text()) };
}

const issuer = () => openIssuer(at("issuer.key"), cluster.local.directory);
const stored = (value: unknown) => ({ name: "price", entry: "7", value });
const seal = async (content: number, readers: object = CLERKS): Promise<Sealed> =>
  (await post("/sealed/seal", { name: "price", entry: "7", readers, content })).body;

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Takes a page's steps. */
async function signIn(name: string, group: string) {
  const seed = randomBytes(32);
  const key = openEd25519().keyFromSeed(seed);
  const ask = async (step: keyof SignInRequests, request: object, signer = key) => {
    const content = JSON.stringify(request);
    const signature = toHex(signer.sign(signedStep(step, content)));
    const body = JSON.stringify({ content, signature, key: toHex(key.publicKey) });
    return JSON.parse(await (await fetch(`${gateway.url}/sign-in/${step}`, { method: "POST", body })).text());
  };
  const register = async (certificate: string) => {
    const db = await connect(cluster.local.directory, { key: seed, certificate });
    onTestFinished(() => db.close());
    return db;
  };
  provider.accounts.set(name, [group]);
  const { url } = await ask("begin", { page: PAGE, asksAgain: false });
  const grant = await ask("finish", { answer: await provider.logIn(url, name) });
  const open = async (values: Sealed[], session = grant.session, signer = key) => {
    const headers = values.map(({ sealed }) =>
      Buffer.from(headerOf(Buffer.from(sealed, "base64")) ?? []).toString("base64"),
    );
    const { fileKeys, outdated, error } = await ask("open", { session, headers }, signer);
    if (outdated !== undefined) return { fileKeys, outdated };
    return fileKeys ?? error.message;
  };
  const certify = async (roles: string[]) =>
    register(
      await (await issuer()).certify({
        key: key.publicKey,
        user: grant.user.user,
        roles,
        validMillis: 600_000,
      }),
    );
  return { grant, open, certify, db: await register(grant.certificate) };
}

test("a page gets file keys only for its own session, organisation and roles, and while its key is valid", async () => {
  const own = await seal(900);
  const rivals = await seal(800, RIVALS);
  const clerk = await signIn("Cal", "clerks");
  const viewer = await signIn("Val", "staff");
  expect(await clerk.open([rivals, ...Array(199).fill(own)])).toEqual([
    "forbidden",
    ...Array(199).fill(FILE_KEY),
  ]);
  expect(await viewer.open([own])).toEqual(["forbidden"]);
  expect(await viewer.open([own], clerk.grant.session)).toContain("another key");
  // A replica can ask for a read in a caller's name, but cannot sign in that name.
  const stranger = openEd25519().keyFromSeed(randomBytes(32));
  expect(await clerk.open([own], clerk.grant.session, stranger)).toMatch(/signed|signature/);
  // Whoever only has a key that the cluster accepts, such as another organisation's user, has no session.
  expect(await clerk.open([own], clerk.grant.certificate)).toContain("Sign in again");

  // The cluster's word takes a role away, and gives none.
  await viewer.certify(["clerk"]);
  await clerk.certify([]);
  expect([await viewer.open([own]), await clerk.open([own])]).toEqual([["forbidden"], ["forbidden"]]);
  await viewer.db.signOut();
  expect(await viewer.open([own])).toContain("signed out");
  await (await issuer()).revoke({ user: clerk.grant.user.user });
  expect(await clerk.open([own])).toContain("revoked");
});

test("a program seals, opens and grants over HTTP, and only at its own gateway", async () => {
  const own = await seal(900);
  const list = [
    { ...stored(own), disclose: true },
    { ...stored(own), entry: "8" },
    stored(9),
    stored(await seal(8, RIVALS)),
  ];
  expect((await post("/sealed/open", list, "Bob")).body).toMatchObject([
    { status: "opened", content: 900, fileKey: FILE_KEY },
    ...["invalid", "invalid", "forbidden"].map((status) => ({ status })),
  ]);
  const grant = { ...stored(own), readers: [{ organisation: "acme" }] };
  expect((await post("/sealed/grant", grant, "Vic", "staff")).status).toBe(403);
  const added = [(await post("/sealed/grant", grant)).body];
  expect(
    (await post("/sealed/open", [stored(own), stored({ ...own, added })], "Vic", "staff")).body,
  ).toMatchObject([{ status: "forbidden" }, { content: 900 }]);
  await (await issuer()).revoke({ subject: "Bob" });
  expect((await post("/sealed/open", list, "Bob")).body).toMatchObject({ error: { code: "revoked" } });

  expect((await post("/call/offer", { id: "7", price: 900 })).body.error.message).toContain("was not sent");
  expect(await seal(1, [{ organisation: "nobody" }])).toMatchObject({ error: { code: "bad-argument" } });
  expect(await (await fetch(`${gateway.url}/openapi.json`)).text()).toContain("/sealed/open");
  // Replicas can ask for reads in any caller's name, so they have no key, and a gateway answers them nothing.
  const ask = async (url: string) =>
    (await fetch(`${url}/sealed/open`, { method: "POST", body: JSON.stringify(list) })).status;
  const replica = `http://127.0.0.1:${cluster.local.genesis.replicas[0]?.http?.port}`;
  expect([await ask(replica), await ask(gateway.url)]).toEqual([501, 401]);
});

test("values of an old and a new key open at the gateway, in rows and in the mirror", async () => {
  const dir = ["--dir", cluster.local.directory];
  const old = await seal(111);
  writeFileSync(at("old.key"), readFileSync(at("sealing.key")), { mode: 0o600 });
  const line = await run("sealing-keys", "rotate", at("sealing.key"));
  await run("sealing-keys", "add", line, ...dir);
  expect(await run("sealing-keys", "list", ...dir)).toContain(line);
  const prices = { a: old, b: await seal(222), c: await seal(333, RIVALS) };
  for (const [id, price] of Object.entries(prices))
    expect((await post("/call/offer", { id, price })).status).toBe(200);
  expect((await post("/sealed/open", [old, prices.b].map(stored))).body).toMatchObject([
    { content: 111 },
    { content: 222 },
  ]);

  await run("export", "--out", at("export"), ...dir);
  const reading = (key: string) => [at("export"), "--program", OFFERS, "--sealing-key", at(key), ...dir];
  expect(await run("rows", ...reading("sealing.key"), "prices", "--format", "csv")).toMatch(
    /a,111\s+b,222\s+c,.*sealed/,
  );
  const mirrored = async (key: string) => {
    await run("mirror", ...reading(key), "--to", at("mirror.db"));
    const database = new DatabaseSync(at("mirror.db"));
    const rows = database
      .prepare(
        "select price->>'content', value->>'content' from offers join prices using (_key) order by _key",
      )
      .all();
    database.close();
    return rows.flatMap(Object.values);
  };
  expect(await mirrored("old.key")).toEqual([111, 111, null, null, null, null]);
  expect(await mirrored("sealing.key")).toEqual([111, 111, 222, 222, null, null]);

  expect((await destiny("rows", ...reading("old.key"), "prices")).stderr).toContain("old.key lacks");
  const newest = readFileSync(at("sealing.key"));
  onTestFinished(() => writeFileSync(at("sealing.key"), newest));
  writeFileSync(at("sealing.key"), readFileSync(at("old.key")));
  expect(await (await signIn("Eve", "clerks")).open([old, prices.b])).toEqual({
    fileKeys: [FILE_KEY, "invalid"],
    outdated: [1],
  });
});

test("the calls of many users succeed across a replacement of the issuing key, and a misspelt role is named", async () => {
  const add = async (user: number | string) => (await post("/call/add", "x", `user ${user}`)).status;
  const addAsAll = async () => new Set(await Promise.all(Array.from({ length: 12 }, (_, user) => add(user))));
  expect(await addAsAll()).toEqual(new Set([200]));
  await (await issuer()).replaceKey();
  expect(await addAsAll()).toEqual(new Set([200]));
  expect(await add("\ud800")).toBe(403);
  expect(await (await signIn("Dee", "clerks")).open([await seal(9)])).toEqual([FILE_KEY]);
  const log = gateway.command.stdout + gateway.command.stderr;
  expect(log).toMatch(/unknown\W+Clerk/);
  expect(log).not.toContain("AGE-SECRET");
});
