import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readDeliverySettings } from "./settings.ts";

const secret = `whsec_${Buffer.alloc(24, 7).toString("base64")}`;
const url = "https://erp.invalid/book";

function read(content: unknown) {
  const path = join(mkdtempSync(join(tmpdir(), "deliver-")), "deliver.json");
  writeFileSync(path, JSON.stringify(content));
  return readDeliverySettings(path);
}

test("a receiver has TLS, is on this machine, or is in a network that encrypts", () => {
  const settings = read({
    erp: { url, secret },
    local: { url: "http://127.0.0.1:9/", secret: [secret, secret], timeoutSeconds: 1 },
    mesh: { url: "http://erp.invalid/", secret, withoutTls: true },
  });
  expect([...settings.keys()]).toEqual(["erp", "local", "mesh"]);
  expect(settings.get("erp")).toEqual({ url, secrets: [secret], timeoutMillis: 15_000 });
  expect(settings.get("local")).toMatchObject({ secrets: [secret, secret], timeoutMillis: 1_000 });
});

test.each([
  [{ url: "http://erp.invalid/", secret }, '"erp.url" would let messages cross the network in clear'],
  [{ url: "https://ann:pw@erp.invalid/", secret }, "without a user or password"],
  [{ url: "ftp://erp.invalid/", secret, withoutTls: true }, "must be an https:// address"],
  [{ url }, '"erp.secret" must be whsec_'],
  [{ url, secret: [] }, '"erp.secret" must be whsec_'],
  [{ url, secret: secret.slice(0, -4) }, "24 to 64 random bytes"],
  [{ url, secret: `${secret}!` }, "in base64"],
  [{ url, secret, timeout: 5 }, 'unknown setting "timeout"'],
])("a mistake is named, without the secret (%#)", (erp, cause) => {
  expect(() => read({ erp })).toThrow(cause);
  expect(() => read({ erp })).not.toThrow(secret.slice(6, 20));
});
