import fs, { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { toHex } from "@destiny/core/wire/hex";
import { afterEach, beforeEach, expect, test } from "vitest";
import { NODE_CRYPTOGRAPHY } from "../cryptography.ts";
import { drawExternalKeys } from "../external-keys.ts";
import { openSigner } from "../signer.ts";
import { bindExternalFolder, createExternalFolder, markServed, readBoundFolder } from "./external-folder.ts";
import { lockFolder } from "./folder-lock.ts";
import { readSignerKey } from "./signer-directory.ts";

const address = { host: "127.0.0.1", port: 7400 };
const binding = { cluster: "0a".repeat(32), hostCertificate: "0b".repeat(32), replica: 1, instances: 4 };
const other = { ...binding, hostCertificate: "0c".repeat(32) };
const BOUND_FILES = ["anchor", "journal", "signer-card.json", "signer.json"];
let parent: string;
let directory: string;

beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "destiny-external-"));
  directory = join(parent, "signer");
});

afterEach(() => rmSync(parent, { recursive: true }));

function create(): ReturnType<typeof drawExternalKeys> {
  const keys = drawExternalKeys({ tier: "T2", scheme: "list", address }, NODE_CRYPTOGRAPHY);
  createExternalFolder(directory, keys, address);
  return keys;
}

/**
 * Runs `action` as a process that is killed after this many changes to the disk. Returns whether the kill
 * came before the end.
 */
function isKilled(changes: number, action: () => unknown): boolean {
  const names = ["mkdtempSync", "writeFileSync", "writeSync", "linkSync", "renameSync", "rmSync"] as const;
  const real = Object.fromEntries(names.map((name) => [name, fs[name] as (...args: unknown[]) => unknown]));
  let left = changes;
  for (const [name, call] of Object.entries(real)) {
    Reflect.set(fs, name, (...args: unknown[]) => {
      if (--left < 0) throw new Error("killed");
      return call(...args);
    });
  }
  syncBuiltinESMExports();
  try {
    action();
  } catch (error) {
    if (left >= 0) throw error;
  } finally {
    Object.assign(fs, real);
    syncBuiltinESMExports();
  }
  return left < 0;
}

function succeeds(action: () => unknown): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}

test("a signer has the keys of its card, and the card has none of its secrets", async () => {
  const { card, secrets } = create();
  expect(() => readBoundFolder(directory)).toThrow(/not bound yet/);
  expect(bindExternalFolder(directory, binding)).toBe(true);
  expect(readBoundFolder(directory)).toMatchObject({ binding, listen: address });
  const signer = openSigner(directory, { tier: "T2", cryptography: NODE_CRYPTOGRAPHY, onFailure() {} });
  await signer.close();
  expect(signer.description).toMatchObject({
    tier: "T2",
    replica: 1,
    instances: 4,
    bootEpoch: card.bootEpoch,
  });
  expect(toHex(signer.description.identityKey)).toBe(card.identityKey);
  const text = readFileSync(join(directory, "signer-card.json"), "utf8");
  expect(JSON.parse(text)).toEqual(card);
  for (const secret of [secrets.identitySeed, secrets.shareSecret, "PRIVATE"])
    expect(text).not.toContain(secret);
  expect([markServed(directory), markServed(directory)]).toEqual([false, true]);
});

test("keys are not replaced, also when their card was moved away", () => {
  create();
  expect(create).toThrow(/is not empty/);
  rmSync(join(directory, "signer-card.json"));
  expect(create).toThrow(/is not empty/);
});

test("a second bind changes nothing, also after journal and guard are deleted", () => {
  create();
  bindExternalFolder(directory, binding);
  expect(bindExternalFolder(directory, binding)).toBe(false);
  for (const changed of [other, { ...binding, replica: 2 }, { ...binding, cluster: "0d".repeat(32) }])
    expect(() => bindExternalFolder(directory, changed)).toThrow(/bound only once/);

  for (const name of ["journal", "anchor"]) rmSync(join(directory, name));
  expect(() => bindExternalFolder(directory, binding)).toThrow(/lost its journal/);
  expect(() => bindExternalFolder(directory, other)).toThrow(/bound only once/);
  rmSync(join(directory, "signer.json"));
  expect(() => bindExternalFolder(directory, binding)).toThrow(/holds no signer/);
  expect(readdirSync(directory)).toEqual(["signer-card.json"]);
});

test("after a kill at any step of new, the folder has a card with its keys, or new can be repeated", () => {
  let changes = 0;
  for (; isKilled(changes, create); changes += 1) {
    const path = join(directory, "signer-card.json");
    if (!existsSync(path)) create();
    bindExternalFolder(directory, binding);
    expect(JSON.parse(readFileSync(path, "utf8")).bootEpoch).toBe(readSignerKey(directory).bootEpoch);
    rmSync(directory, { recursive: true });
  }
  expect(changes).toBeGreaterThan(5);
});

test("after a kill at any step of bind, a signer that can start never gets another journal, and bind can be repeated", () => {
  let changes = 0;
  for (create(); isKilled(changes, () => bindExternalFolder(directory, binding)); changes += 1) {
    if (succeeds(() => readBoundFolder(directory))) {
      rmSync(join(directory, "journal"));
      expect(() => bindExternalFolder(directory, binding)).toThrow(/lost its journal/);
    } else {
      if (existsSync(join(directory, "signer.json")))
        expect(() => bindExternalFolder(directory, other)).toThrow(/bound only once/);
      expect(bindExternalFolder(directory, binding)).toBe(true);
      expect(readdirSync(directory).sort()).toEqual(BOUND_FILES);
    }
    rmSync(directory, { recursive: true });
    create();
  }
  expect(changes).toBeGreaterThan(8);
});

test("a folder or a key file that is open to others is refused", () => {
  create();
  chmodSync(join(directory, "unbound.json"), 0o644);
  expect(() => bindExternalFolder(directory, binding)).toThrow(/chmod 600/);
  chmodSync(join(directory, "unbound.json"), 0o600);
  bindExternalFolder(directory, binding);
  chmodSync(join(directory, "signer.json"), 0o644);
  expect(() => readBoundFolder(directory)).toThrow(/chmod 600/);
  chmodSync(directory, 0o755);
  expect(() => readBoundFolder(directory)).toThrow(/chmod 700/);
});

test("a folder is locked by one signer at a time", async () => {
  const unlock = await lockFolder(parent);
  await expect(lockFolder(parent)).rejects.toThrow(/already running/);
  unlock();
  (await lockFolder(parent))();
});
