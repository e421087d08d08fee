// Employees of two organisations, in Chromium, each behind their own nginx, gateway and identity provider. The
// tests build on each other. With DESTINY_PICTURES=FOLDER, they save a picture of each page.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { openIssuer, verifyReceipt } from "destiny";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { AUDIENCE, CLIENT, TestProvider } from "../support/browsers/identity-provider.ts";
import { REGISTRY, startSite } from "../support/browsers/sign-in-site.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

const PATIENT = { timeout: 60_000, interval: 25 };
const folder = mkdtempSync(join(tmpdir(), "destiny-sign-in-"));
const cleanups: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
const gateways: GatewayProcess[] = [];
type Organisation = Awaited<ReturnType<typeof startOrganisation>>;
let cluster: TestCluster;
let browser: Browser;
let acme: Organisation;
let birch: Organisation;
let ada: Page;
let bo: Page;

async function startOrganisation(name: string, port: number, settings: object) {
  const clientJson = join(cluster.local.directory, "client.json");
  const file = join(folder, `${name}.json`);
  const nginx = await startSite(`${name}.localhost`, port, clientJson);
  const site = `https://${name}.localhost:${nginx.port}/`;
  const provider = await TestProvider.start(site);
  provider.downAt = "/";
  const issuer = await openIssuer(join(folder, `${name}.key`), clientJson);
  cleanups.push(nginx.stop, () => provider.close());
  const usual = {
    issuerFile: `${name}.key`,
    provider: provider.url,
    clientId: CLIENT.id,
    clientSecretFile: "secret",
    pages: [site],
    audience: AUDIENCE,
    roles: { clerk: ["clerks"], viewer: ["staff"] },
  };
  writeFileSync(file, JSON.stringify({ ...usual, ...settings }));
  const start = async () => {
    const flags = ["--connect", clientJson, "--sign-in", file, "--listen", `127.0.0.1:${port}`];
    const gateway = await startGateway(
      ...flags,
      "--host-name",
      `${name}.localhost`,
      "--trusted-proxy",
      "127.0.0.1",
    );
    gateways.push(gateway);
    await untilReady(gateway);
    return gateway;
  };
  return { site, provider, issuer, start, gateway: await start() };
}

beforeAll(async () => {
  writeFileSync(join(folder, "secret"), CLIENT.secret);
  const issuers = Object.fromEntries(
    ["acme", "birch"].map((name) => [name, createIssuerFile(join(folder, `${name}.key`), name)]),
  );
  cluster = await TestCluster.start({
    replicas: 3,
    issuers,
    admission: [],
    module: REGISTRY,
    schemes: { replies: "list" },
  });
  const lastPort = Number(process.env["DESTINY_PORT_RANGE"]?.split("-")[1]);
  browser = await openBrowser();
  [acme, birch] = await Promise.all([
    startOrganisation("acme", lastPort, { certificateSeconds: 5 }),
    startOrganisation("birch", lastPort - 1, { bearerUsersMax: 3, providerLogout: true }),
  ]);
  acme.provider.accounts.set("Ada", ["clerks"]).set("Guest", ["visitors"]);
  birch.provider.accounts.set("Bo", ["clerks"]).set("Cy", ["staff"]).set("Di", ["clerks"]);
});
afterAll(async () => {
  await browser?.close();
  await Promise.all(gateways.map(({ command }) => command.interrupt()));
  await cluster?.close();
  for (const cleanup of cleanups.reverse()) await cleanup();
});

/** Opens an address in a browser of its own, or in a further tab beside a page. */
async function open(url: string, beside?: Page): Promise<Page> {
  const options = { ignoreHTTPSErrors: true, viewport: { width: 560, height: 260 } };
  const page = await (beside?.context() ?? (await browser.newContext(options))).newPage();
  await page.goto(url);
  return page;
}

async function shows(page: Page, text: string, picture?: string): Promise<void> {
  // textContent would include the page's script
  await expect.poll(() => page.innerText("body"), PATIENT).toContain(text);
  const pictures = process.env["DESTINY_PICTURES"];
  if (picture && pictures) await page.screenshot({ path: join(pictures, `sign-in-${picture}.png`) });
}

async function logIn(page: Page, name: string): Promise<void> {
  await shows(page, "Company login", "provider");
  await page.fill("input", name);
  await page.click("button");
}

async function signIn(page: Page, name: string): Promise<void> {
  await page.click("#in");
  await logIn(page, name);
}

const add = (page: Page, text: string) => page.evaluate(`add(${JSON.stringify(text)})`);

function ask(path: string, token: string, init: { body?: string; headers?: object } = {}): Promise<Response> {
  const headers = { Authorization: `Bearer ${token}`, ...init.headers };
  return fetch(birch.gateway.url + path, {
    ...init,
    method: path.includes("/call/") ? "POST" : "GET",
    headers,
  });
}
const answerTo = async (...request: Parameters<typeof ask>) => (await ask(...request)).json();

test("gateways start while their providers are down, and the page names that and each refusal", async () => {
  ada = await open(`${acme.site}orders/7?tab=2`);
  await shows(ada, "signed-out", "start");
  await ada.click("#in");
  await shows(ada, "The identity provider cannot be used at the moment", "provider-down");
  for (const { provider } of [acme, birch]) provider.downAt = undefined;

  // Another browser begins a sign-in, and sends Ada the provider's link.
  bo = await open(acme.site);
  const [link] = await Promise.all([bo.waitForRequest(/\/auth\?/), bo.click("#in")]);
  await ada.goto(link.url());
  await logIn(ada, "Ada");
  await shows(ada, "begun for another key, or in another browser", "another-key");
  await logIn(bo, "Guest");
  await shows(bo, "Guest Example has no role", "no-role");
});

test("employees of two organisations sign in, one's command changes the other's page, and a reload keeps both", async () => {
  await bo.context().clearCookies();
  await Promise.all([ada.goto(`${acme.site}orders/7?tab=2`), bo.goto(birch.site)]);
  await Promise.all([signIn(ada, "Ada"), signIn(bo, "Bo")]);
  await shows(ada, "Ada Example of acme (clerk)");
  await shows(bo, "Bo Example of birch (clerk)");
  expect([ada.url(), bo.url()]).toEqual([`${acme.site}orders/7?tab=2`, birch.site]);
  expect(await add(ada, "first")).toBe(1);
  await shows(bo, "acme: first");

  await Promise.all([ada.reload(), bo.reload()]);
  await shows(bo, "acme: first", "birch");
  expect(await add(bo, "second")).toBe(2);
  await shows(ada, "birch: second", "acme");
  const exported = ada.evaluate(`new Promise((resolve) => {
    indexedDB.open("destiny-sign-in").onsuccess = ({ target }) => {
      target.result.transaction("sign-ins").objectStore("sign-ins").getAll().onsuccess = ({ target }) =>
        resolve(crypto.subtle.exportKey("jwk", target.result[0].key.privateKey));
    };
  })`);
  await expect(exported).rejects.toThrow("not extractable");
});

test("two tabs renew through an outage of the provider, its new keys and a gateway's restart, and sign out together", async () => {
  const { provider, issuer } = acme;
  const tab = await open(acme.site, ada);
  await shows(tab, "birch: second");
  provider.downAt = "/";
  await shows(ada, "The identity provider cannot be used at the moment", "renewal-fails");
  await acme.gateway.command.interrupt();
  await shows(ada, "No gateway with sign-in answers", "gateway-down");
  await acme.start();
  const keys = async () => (await issuer.statusOf({ subject: "Ada" })).keys;
  await expect.poll(keys, PATIENT).toBe(0);
  provider.rotateKeys();
  provider.accounts.set("Ada", ["staff"]);
  provider.downAt = undefined;
  for (const page of [ada, tab]) await shows(page, "Ada Example of acme (viewer)");
  await expect.poll(() => add(tab, "refused"), PATIENT).toBe("FORBIDDEN");
  await add(bo, "third");
  for (const page of [ada, tab]) await shows(page, "birch: third", "renewed");
  expect(provider.refusals).toBe(0);

  await tab.click("#out");
  for (const page of [ada, tab]) await shows(page, "signed-out", "signed-out");
  await tab.close();
});

test("a user who has lost all groups is signed out at the next renewal", async () => {
  await signIn(ada, "Ada");
  await shows(ada, "birch: third");
  acme.provider.accounts.set("Ada", []);
  await shows(ada, "no access");
  await shows(ada, "Ada Example has no role", "groups-lost");
  await shows(ada, "signed-out");
  // Nobody has signed out, so no new login is demanded. This provider shows its form for a new consent.
  acme.provider.accounts.set("Ada", ["staff"]);
  const [request] = await Promise.all([ada.waitForRequest(/\/auth\?/), signIn(ada, "Ada")]);
  expect(request.url()).not.toContain("prompt=");
  await shows(ada, "Ada Example of acme (viewer)");
});

test("a long call stays on the WebSocket, and a long token passes nginx", async () => {
  const posts: string[] = [];
  ada.on("request", (request) => void posts.push(request.url()));
  expect(await add(ada, "x".repeat(100_000))).toBe("FORBIDDEN");
  expect(posts.filter((url) => url.includes("/relay/"))).toEqual([]);
  const token = await birch.provider.sign("Bo", { padding: "x".repeat(10_000) });
  const call = `fetch("/users/call/me", { method: "POST", headers: { Authorization: "Bearer ${token}" } })`;
  expect(await bo.evaluate(`${call}.then((each) => each.status)`)).toBe(200);
});

test("a browser that cannot store a key says so", async () => {
  const page = await open(acme.site);
  await shows(page, "signed-out");
  await page.evaluate("void (IDBObjectStore.prototype.put = () => structuredClone(Symbol()))");
  await page.click("#in");
  await shows(page, "cannot store the key for a sign-in");
  expect(await page.evaluate("serverStatus()")).toBe("loading");
  await page.close();
});

test("a sign-out ends the key in the cluster, and leads to the provider's logout", async () => {
  await ada.context().clearCookies();
  await ada.goto(birch.site);
  await signIn(ada, "Di");
  await shows(ada, "birch: third");
  const keys = async () => (await birch.issuer.statusOf({ subject: "Di" })).keys;
  expect(await keys()).toBe(1);
  await ada.click("#out");
  await expect.poll(keys, PATIENT).toBe(0);
  await shows(ada, "Company logout");
  await ada.close();
});

test("bearer tokens act as their users on every route, and nobody acts without one", async () => {
  const { provider, issuer, gateway } = birch;
  const [program, clerk, viewer] = await Promise.all([
    provider.programToken(),
    provider.sign("Bo"),
    provider.sign("Cy"),
  ]);
  for (const path of ["/call/entries", "/events", "/subscribe/entries", "/receipts/call/add", "/kv/a"])
    expect((await ask(path, "")).status).toBe(401);
  expect(await (await fetch(`${gateway.url}/openapi.json`)).json()).toMatchObject({
    security: [{ bearer: [] }],
  });
  const statusAt = (path: string) =>
    bo.evaluate(
      `fetch("/users${path}", { headers: { Authorization: "Bearer ${clerk}" } }).then((each) => each.status)`,
    );
  expect([await statusAt("/events"), await statusAt("/metrics")]).toEqual([200, 404]);
  const me = await ask("/call/me", program);
  const user = issuer.userOf("importer");
  expect(await me.json()).toEqual({
    caller: me.headers.get("Destiny-Caller"),
    callerName: "birch",
    user,
    roles: ["clerk"],
  });
  expect(await answerTo("/call/add", viewer, { body: '"x"' })).toMatchObject({
    error: { code: "forbidden" },
  });

  const once = { body: '"once"', headers: { "Idempotency-Key": "k" } };
  const withOtherKey = await provider.sign("importer", { groups: ["clerks", "staff"] });
  const results = [];
  for (const token of [program, withOtherKey, clerk]) results.push(await answerTo("/call/add", token, once));
  expect(results).toEqual([4, 4, 5]);
  const receipt = await answerTo("/receipts/call/add", program, { body: '"proved"' });
  expect(await verifyReceipt(receipt, cluster.local.directory)).toMatchObject({
    organisation: "birch",
    user,
  });

  // The stream ends with its token. It has the private events of Bo's browser and token, and no others.
  const events = await (
    await ask("/events", await provider.sign("Bo", { exp: Date.now() / 1_000 + 3 }))
  ).text();
  expect(events.match(/(?<="data":")\w+/g)).toEqual(["second", "third", "once"]);

  provider.rotateKeys();
  const rotated = await provider.programToken();
  expect([(await ask("/call/me", rotated)).status, (await ask("/call/me", program)).status]).toEqual([
    200, 401,
  ]);
  provider.downAt = "/";
  expect((await ask("/call/me", rotated)).status).toBe(200);
  provider.downAt = undefined;
});

test("the gateway follows a replaced issuing key, and its users stay signed in", async () => {
  const token = await birch.provider.sign("Di");
  await birch.issuer.replaceKey();
  const call = { body: '"new key"', headers: { "Idempotency-Key": "n" } };
  await until("the call succeeds", async () => (await ask("/call/add", token, call)).ok);
  await shows(bo, "birch: new key");
  await untilReady(birch.gateway);
});

test("a user whom the operator finds in the log and revokes loses reads and writes", async () => {
  const { provider, issuer, gateway } = birch;
  const lines = (gateway.command.stdout + gateway.command.stderr).split("\n");
  const { user } = JSON.parse(lines.find((line) => line.includes("Bo Example")) ?? "");
  const token = await provider.sign("Bo");
  await until("Bo's token works", async () => (await ask("/call/me", token)).ok);
  const stream = await ask("/subscribe/entries", token);
  await issuer.revoke({ user });
  const [streamed] = await Promise.all([stream.text(), shows(bo, "no access")]);
  expect(await Promise.all([add(bo, "late"), answerTo("/call/entries", token)])).toMatchObject([
    "REVOKED",
    { error: { code: "revoked" } },
  ]);
  expect(streamed).toContain('"code":"revoked"');
  await shows(bo, "The organisation has revoked this user.", "revoked");

  await signIn(bo, "Bo");
  await shows(bo, "revoked this user", "revoked-again");
  expect(await answerTo("/call/add", token, { body: '"late"' })).toMatchObject({
    error: { code: "revoked" },
  });
  expect(await answerTo("/call/entries", await provider.sign("Di"))).not.toContain("birch: late");
  await issuer.reinstate({ user });
  await until("Bo's token works again", async () => (await ask("/call/me", token)).ok);
});

test("the log names refusals, and the organisation finds the person behind an id", async () => {
  const log = gateways.map(({ command }) => command.stdout + command.stderr).join();
  expect(log).toMatch(/"step":"finish".*"subject":"Guest".*has no role.*a sign-in is refused/);
  expect(log).toMatch(/"step":"renew".*"subject":"Ada".*has no role/);
  expect(log).toMatch(/"step":"bearer".*"subject":"Bo".*revoked/);
  const { caller, user } = (await answerTo("/call/me", await birch.provider.sign("Di"))) as {
    caller: string;
    user: string;
  };
  const flags = ["--dir", cluster.local.directory, "--issuer", join(folder, "birch.key")];
  expect(await succeeds("users", "identify", caller, ...flags)).toContain(
    `The user ${user} of "birch" is the subject "Di", named Di Example.`,
  );
  const list = join(folder, "staff.csv");
  writeFileSync(list, '\ufeff"Id"\r\n"Eve"\r\n');
  expect(await succeeds("users", "identify", birch.issuer.userOf("Eve"), "--from", list, ...flags)).toContain(
    '"Eve"',
  );
});

test("no log has a token or an unexpected error, and no replica's log has a name", () => {
  const ofReplicas = [0, 1, 2].map((id) => cluster.log(id)).join();
  const all = ofReplicas + gateways.map(({ command }) => command.stdout + command.stderr).join();
  for (const secret of [...acme.provider.tokens, ...birch.provider.tokens, CLIENT.secret, '"unexpected"'])
    expect(all).not.toContain(secret);
  expect(ofReplicas).not.toContain("Example");
});
