import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { gatewayAccessOf } from "./gateway-access.ts";
import { newSettings, type ReplicaSettings, readSettings } from "./replica-settings.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-test-"));
afterAll(() => rmSync(folder, { recursive: true }));

const origins = ["https://app.example.org"];
const tokenFile = "token";

function settingsAt(host: string, chosen: Partial<ReplicaSettings> = {}): ReplicaSettings {
  const at = { host, port: 1 };
  const listen = { mesh: at, client: at, http: at, status: null };
  return newSettings({ listen, logLevel: "info", origins: [], ...chosen });
}

function stored(settings: object): ReplicaSettings {
  writeFileSync(join(folder, "replica.json"), JSON.stringify(settings));
  return readSettings(join(folder, "replica.json"));
}

test.each([
  [{}, "nobody"],
  [{ origins }, "nobody"],
  [{ tokenFile }, "token"],
  [{ relayOnly: false }, "anybody"],
])("a new replica with %j lends its gateway's key to %s", (chosen, access) => {
  expect(gatewayAccessOf(stored(settingsAt("127.0.0.1", chosen)))).toBe(access);
});

test.each([
  [{}, "anybody", "nobody"],
  [{ tokenFile }, "token", "token"],
  [{ tokenFile, origins }, "anybody", "token"],
  [{ tokenFile, origins, relayOnly: false }, "token", "token"],
  [{ tokenFile, relayOnly: true }, "nobody", "nobody"],
  [{ relayOnly: false }, "anybody", "anybody"],
])("%j lends the key to %s in format 1, and to %s in format 2", (written, ...access) => {
  const settings = { ...settingsAt("127.0.0.1"), relayOnly: undefined, ...written };
  expect([1, 2].map((format) => gatewayAccessOf(stored({ ...settings, format })))).toEqual(access);
});

test("a token beyond loopback needs withoutTls, except in format 1", () => {
  const exposed = settingsAt("0.0.0.0", { tokenFile });
  expect(() => stored(exposed)).toThrow("in clear");
  for (const chosen of [{ withoutTls: true }, { format: 1 }])
    expect(gatewayAccessOf(stored({ ...exposed, ...chosen }))).toBe("token");
});
