import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkEncryption, tokenFileOf } from "./access-flags.ts";

const listen = { host: "127.0.0.1", port: 0 };
const exposed = { host: "0.0.0.0", port: 0 };

test("a gateway with a key has a lasting token, unless a flag says how callers are checked", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const flags = { listen, key: join(folder, "org.key") };
  expect(tokenFileOf({ ...flags, tokenFile: "mine" })).toBe("mine");
  for (const other of [
    { listen },
    { ...flags, withoutToken: true },
    { ...flags, trustedCaFile: "ca" },
  ] as const)
    expect(tokenFileOf(other)).toBeUndefined();
  expect(readdirSync(folder)).toEqual([]);

  const read = (): string => readFileSync(tokenFileOf(flags) ?? "", "utf8");
  expect(read()).toMatch(/^[0-9a-f]{64}\n$/);
  expect(read()).toBe(read());
  expect(tokenFileOf({ ...flags, certFile: "tls.crt" }), "TLS alone checks no caller").toBeDefined();
  expect(readdirSync(folder)).toEqual([".gitignore", "org.key.token"]);
  expect(statSync(join(folder, "org.key.token")).mode & 0o777).toBe(0o600);
  expect(() => tokenFileOf({ listen, key: join(folder, "missing", "org.key") })).toThrow("--token-file");
});

test("a port beyond loopback needs TLS, or the user's explicit consent", () => {
  checkEncryption({ listen, etcd: listen });
  expect(() => checkEncryption({ listen: exposed, tokenFile: "token" })).toThrow(/^--listen .*--without-tls/);
  expect(() => checkEncryption({ listen, etcd: exposed })).toThrow(/^--etcd /);
  for (const chosen of [{ certFile: "tls.crt" }, { withoutTls: true }, { withoutToken: true }] as const)
    checkEncryption({ listen: exposed, ...chosen });
});
