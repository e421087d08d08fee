// The gateway's part of a sign-in against a real provider, without a browser or a cluster.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, setGlobalProxyFromEnv } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Grant, type SignInRequests, signedStep } from "@destiny/client/users/sign-in-messages";
import { toHex } from "@destiny/core/wire/hex";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { HttpGateway } from "@destiny/gateway/http-gateway";
import { identityOf } from "@destiny/gateway/sign-in/claims";
import { OpenIdProvider } from "@destiny/gateway/sign-in/openid-provider";
import { readSignInSettings } from "@destiny/gateway/sign-in/settings";
import { SignInRoutes } from "@destiny/gateway/sign-in/sign-in-routes";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { AUDIENCE, CLIENT, TestProvider } from "../support/browsers/identity-provider.ts";

const PAGE = "https://app.example.org/";
const LOG = { info: () => undefined, warn: () => undefined };
const folder = mkdtempSync(join(tmpdir(), "destiny-sign-in-"));
const drawKey = () => openEd25519().keyFromSeed(randomBytes(32));
const KEY = drawKey();
const OTHER_KEY = drawKey();
let provider: TestProvider;

beforeAll(async () => {
  provider = await TestProvider.start(PAGE);
  writeFileSync(join(folder, "secret"), `${CLIENT.secret}\n`);
});
beforeEach(() => {
  provider.accounts.set("Ada", ["clerks", "canteen"]);
  provider.downAt = undefined;
});
afterEach(() => void vi.useRealTimers().unstubAllEnvs());
afterAll(() => {
  provider.close();
  rmSync(folder, { recursive: true });
});

function settingsWith(changes: object = {}) {
  const usual = {
    issuerFile: "issuer.key",
    provider: provider.url,
    clientId: CLIENT.id,
    clientSecretFile: "secret",
    pages: [PAGE],
    audience: AUDIENCE,
    roles: { clerk: ["clerks"], viewer: ["staff"] },
  };
  writeFileSync(join(folder, "sign-in.json"), JSON.stringify({ ...usual, ...changes }));
  return readSignInSettings(join(folder, "sign-in.json"));
}

async function openGateway(changes: object = {}, secret: Uint8Array = new Uint8Array(32)) {
  const issuer = {
    organisation: "acme",
    userOf: (subject: string) => `id of ${subject}`,
    certify: async ({ key }: { key: Uint8Array }) => toHex(key),
  };
  const options = {
    secret,
    pages: [PAGE],
    certificateMillis: 1_000,
    sessionMillis: 60_000,
    issuer: () => issuer,
  };
  const routes = new SignInRoutes({ ...options, provider: new OpenIdProvider(settingsWith(changes), LOG) });
  const http = await HttpGateway.open({
    listen: { host: "127.0.0.1", port: 0 },
    setting: "--listen",
    origins: [],
    answer: (request) => routes.answer(request),
    answered: LOG.info,
    unexpected: LOG.warn,
    limits: { connectionsMax: 16, commandsMax: 16, requestTimeoutMillis: 30_000 },
  });
  onTestFinished(() => http.close());
  const ask = async (step: keyof SignInRequests, request: object, key = KEY) => {
    const content = JSON.stringify(request);
    const body = JSON.stringify({
      content,
      key: toHex(key.publicKey),
      signature: toHex(key.sign(signedStep(step, content))),
    });
    const response = await fetch(`http://127.0.0.1:${http.port}/sign-in/${step}`, { method: "POST", body });
    return (await response.json()) as Grant & { url: string; logoutUrl?: string };
  };
  const logIn = async (name = "Ada") => ({
    answer: await provider.logIn(
      (await ask("begin", { page: `${PAGE}orders/7`, asksAgain: false })).url,
      name,
    ),
  });
  return { ask, logIn, signIn: async (name?: string) => ask("finish", await logIn(name)) };
}

const refusal = (text: string, code = "sign-in-refused") => ({
  error: { code, message: expect.stringContaining(text) },
});

test("a sign-in that was begun for another key is refused, and its code is used up", async () => {
  const { ask, logIn } = await openGateway();
  const answer = await logIn();
  expect(await ask("finish", answer, { ...KEY, sign: OTHER_KEY.sign })).toEqual(
    refusal("not signed by the key"),
  );
  expect(await ask("finish", answer, OTHER_KEY)).toEqual(refusal("begun for another key"));
  expect(await ask("finish", answer)).toEqual(refusal("has ended this sign-in"));
});

test("a code does not pass with the state of another key's sign-in", async () => {
  const answer = new URLSearchParams((await (await openGateway()).logIn()).answer);
  const { ask } = await openGateway();
  const { url } = await ask("begin", { page: PAGE, asksAgain: false }, OTHER_KEY);
  answer.set("state", new URL(url).searchParams.get("state") ?? "");
  expect(await ask("finish", { answer: `${answer}` }, OTHER_KEY)).toEqual(refusal("has ended this sign-in"));
});

test("an unlisted site, a foreign or late state, an unknown account and a wrong client secret are named", async () => {
  const { ask, logIn } = await openGateway();
  expect(await ask("begin", { page: "https://app.example.org.invalid/", asksAgain: false })).toEqual(
    refusal("may not sign in here"),
  );
  expect(await ask("begin", { page: 7 })).toEqual(refusal("openSignIn", "bad-json"));
  const answer = await logIn("Nobody");
  expect(await ask("finish", answer)).toEqual(refusal("There is no such account."));
  expect(await (await openGateway({}, randomBytes(32))).ask("finish", answer)).toEqual(
    refusal("not begun at this gateway"),
  );
  expect(await (await openGateway({ clientSecretFile: "sign-in.json" })).signIn()).toEqual(
    refusal("client secret", "provider-unavailable"),
  );
  vi.setSystemTime(Date.now() + 900_000);
  expect(await ask("finish", answer)).toEqual(refusal("taken too long"));
});

test("any gateway renews a session for its key alone, with the present groups, and repeats a lost answer", async () => {
  const first = await openGateway();
  const second = await openGateway();
  const grant = await second.ask("finish", await first.logIn());
  expect(grant).toMatchObject({
    certificate: toHex(KEY.publicKey),
    user: { user: "id of Ada", roles: ["clerk"] },
  });
  expect(await first.ask("renew", grant, OTHER_KEY)).toEqual(refusal("another key"));
  provider.accounts.set("Ada", ["staff"]);
  await first.ask("renew", grant);
  const repeated = await first.ask("renew", grant);
  expect(repeated.user.roles).toEqual(["viewer"]);
  provider.accounts.set("Ada", []);
  expect(await second.ask("renew", repeated)).toMatchObject(refusal("Ada Example has no role"));
});

test("a renewal that fails after the refresh token has rotated gives the new session", async () => {
  const { ask, signIn } = await openGateway({ userInfo: true });
  const grant = await signIn();
  provider.downAt = "/me";
  const failed = await ask("renew", grant);
  expect(failed).toMatchObject(refusal("cannot be reached", "provider-unavailable"));
  provider.downAt = undefined;
  expect((await (await openGateway()).ask("renew", failed)).user.roles).toEqual(["clerk"]);
});

test("a session ends with a sign-out, and at its age", async () => {
  const { ask, signIn } = await openGateway();
  const grant = await signIn();
  await ask("end", grant);
  expect(await ask("renew", grant)).toEqual(refusal("provider has ended this sign-in"));
  vi.setSystemTime(Date.now() + 60_000);
  expect(await ask("renew", grant)).toEqual(refusal("The session has ended"));
});

const withHeader = async (alg: string) =>
  `${Buffer.from(JSON.stringify({ alg })).toString("base64url")}.${(await provider.sign("Ada")).split(".")[1]}.`;
const withOtherClaims = async () =>
  (await provider.sign("Ada")).replace(/[^.]*$/, (await provider.sign("Bo")).split(".")[2] ?? "");

test.each([
  ["another audience", () => provider.programToken("urn:payroll"), `its audience is not ${AUDIENCE}`],
  ["another issuer", () => provider.sign("Ada", { iss: "https://example.org" }), "its issuer is not"],
  ["an expiry in the past", () => provider.sign("Ada", { exp: Date.now() / 1_000 - 1 }), "it has expired"],
  ["no expiry", () => provider.sign("Ada", { exp: undefined }), '"exp" is missing'],
  ["the algorithm none", () => withHeader("none"), "it is not signed with"],
  ["a shared secret", () => withHeader("HS256"), "it is not signed with"],
  ["changed claims", withOtherClaims, "no key of the issuer"],
  ["no structure", async () => "opaque", "it is not a JWT"],
  ["a bound key", () => provider.sign("Ada", { cnf: { jkt: "x" } }), "bound to a key"],
  [
    "an ID token",
    async () => (await (await openGateway()).signIn()) && provider.idToken,
    "it is an ID token",
  ],
  [
    "an ID token for both audiences",
    () => provider.sign("Ada", { aud: [CLIENT.id, AUDIENCE] }),
    "it is an ID token",
  ],
  ["Keycloak's ID token", () => provider.sign("Ada", { typ: "ID" }), "it is an ID token"],
])("a bearer token is refused: %s", async (_, token, reason) => {
  const verifying = new OpenIdProvider(settingsWith(), LOG).verify(await token());
  await expect(verifying).rejects.toMatchObject({ status: 401, message: expect.stringContaining(reason) });
});

test("roles come from nested claims, from a claim with dots in its name, and from Entra ID's roles", () => {
  const rolesOf = (claims: object, paths = {}, allowWithoutRole = false) =>
    identityOf({ sub: "a", ...claims }, settingsWith({ claims: paths, allowWithoutRole })).roles;
  expect(rolesOf({ realm_access: { roles: ["staff", "clerks"] } }, { groups: "realm_access.roles" })).toEqual(
    ["clerk", "viewer"],
  );
  expect(rolesOf({ access: { "a.b": "staff" } }, { groups: ["access", "a.b"] })).toEqual(["viewer"]);
  expect(rolesOf({ "example.org/groups": ["staff"] }, { groups: "example.org/groups" })).toEqual(["viewer"]);
  expect(rolesOf({}, {}, true)).toEqual([]);
  expect(() => rolesOf({})).toThrow('sends no claim "groups"');
  expect(() => rolesOf({}, { subject: "oid" })).toThrow('the claim "oid"');
  const overage = { _claim_names: { groups: "src1" } };
  expect(() => rolesOf(overage, {}, true)).toThrow("more groups than");
  const entra = settingsWith({ claims: { subject: "oid", groups: "roles" } });
  expect(identityOf({ ...overage, sub: "a", oid: "b", roles: ["clerks"] }, entra)).toEqual({
    subject: "b",
    displayName: "b",
    roles: ["clerk"],
  });
});

test.each([
  [
    { clientId: undefined, clientID: "x" },
    '"clientId" is missing; the file has the unknown setting "clientID"',
  ],
  [{ provider: "http://example.org" }, '"provider" must be an https:// address'],
  [{ pages: ["app"] }, '"pages.0" must be an https:// address'],
  [{ roles: { clerk: "clerks" } }, '"roles.clerk" must be a list of the groups'],
  [{ roles: {} }, "nobody could sign in"],
  [{ clientSecretFile: "absent" }, "absent is missing"],
])("a mistake in the settings is named: %j", (changes, message) => {
  expect(() => settingsWith(changes)).toThrow(message);
});

test("a user without a role is told how the provider spells the groups", () => {
  const identify = (groups: unknown) => () => identityOf({ sub: "Ada", groups }, settingsWith());
  expect(identify(["/clerks", "Staff"])).toThrow('the claim "groups", which is ["/clerks","Staff"].');
  expect(identify(Array(200).fill("canteen"))).toThrow(/which is .{300}…\.$/);
});

test("after a sign-out, the ID token must state a new login", async () => {
  const signIn = async (settings: object, removed: string[] = []) => {
    const { ask } = await openGateway(settings);
    const url = new URL((await ask("begin", { page: PAGE, asksAgain: true })).url);
    for (const name of removed) url.searchParams.delete(name);
    return ask("finish", { answer: await provider.logIn(url.href, "Ada") });
  };
  expect(await signIn({})).toHaveProperty("certificate");
  expect(await signIn({}, ["prompt", "max_age"])).toEqual(refusal("not confirmed a new login"));
  provider.loginAgeSeconds = 3_600;
  onTestFinished(() => void Object.assign(provider, { loginAgeSeconds: 0 }));
  expect(await signIn({})).toEqual(refusal("not confirmed a new login"));
  expect(await signIn({ checkLoginTime: false })).toHaveProperty("certificate");
});

const verify = async (settings: object, claims: object) =>
  new OpenIdProvider(settingsWith(settings), LOG).verify(await provider.sign("Ada", claims));

test("a bearer token of Okta has the subject of its user's page, and bearerClaims names other claims", async () => {
  const okta = { ver: 1, cid: "script", uid: "00u1" };
  const identities = await Promise.all([
    verify({}, okta),
    verify({}, { ...okta, uid: undefined }),
    verify({}, { uid: "00u1" }),
    verify({ pages: [] }, okta),
    verify({ bearerClaims: { subject: "sub" } }, okta),
  ]);
  expect(identities.map(({ subject }) => subject)).toEqual(["00u1", "Ada", "Ada", "Ada", "Ada"]);
  expect(
    await verify({ bearerClaims: { subject: "id", groups: "scp" } }, { id: "7", scp: ["staff"] }),
  ).toMatchObject({ subject: "7", roles: ["viewer"] });
});

test("with the client as the audience, Entra ID's access token passes, and no ID token does", async () => {
  const settings = { audience: CLIENT.id };
  const idToken = { ver: "2.0", aud: CLIENT.id, azp: CLIENT.id };
  expect((await verify(settings, { ...idToken, azpacr: "1" })).roles).toEqual(["clerk"]);
  await expect(verify(settings, idToken)).rejects.toThrow("it is an ID token");
  await expect(verify({}, { ...idToken, azpacr: "1" })).rejects.toThrow('"audience" to the client id');
});

test("Google's defaults ask for a refresh token without the scope offline_access", () => {
  expect(settingsWith({ provider: "https://accounts.google.com" })).toMatchObject({
    scopes: ["openid", "profile", "email"],
    parameters: { access_type: "offline", prompt: "consent" },
  });
});

test("requests go through HTTPS_PROXY unless NO_PROXY names the provider, and no error shows its password", async () => {
  const proxy = createServer().on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
  // The gateway's proxy holds for the whole process, and this gives the earlier state back.
  onTestFinished(setGlobalProxyFromEnv({ https_proxy: "http://127.0.0.1:1", no_proxy: "*" }));
  vi.stubEnv("https_proxy", `ada:hidden@127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  const failure = (exceptions: string) => {
    vi.stubEnv("no_proxy", exceptions);
    return verify({ provider: provider.url.replace("http", "https") }, {}).catch(String);
  };
  expect(await failure("")).toMatch(/^(?!.*hidden).*403.*HTTPS_PROXY/);
  expect(await failure("127.0.0.1")).toContain("ERR_SSL");
});
