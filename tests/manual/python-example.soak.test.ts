import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster, type TestPlan } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { PythonClient } from "../support/manual/python-client.ts";

const HANG_MILLIS = 300_000;
const EXAMPLES = fileURLToPath(new URL("../../examples", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "destiny-python-example-"));
const key = join(folder, "bank.key");
const token = join(folder, "token");
const receipt = join(folder, "receipt.json");
const bank = createClientKey(key);
let python: PythonClient;

beforeAll(async () => {
  writeFileSync(token, "a-token-of-some-length\n");
  python = await PythonClient.install();
}, HANG_MILLIS);

afterAll(() => {
  python?.close();
  rmSync(folder, { recursive: true });
});

/** Starts a cluster and a gateway, and generates their client. */
async function generateFor(plan: TestPlan): Promise<{ url: string; directory: string }> {
  const cluster = await TestCluster.start({ replicas: 3, ...plan });
  onTestFinished(() => cluster.close());
  const { directory } = cluster.local;
  const gateway = await startGateway("--dir", directory, "--key", key, "--token-file", token);
  onTestFinished(async () => void (await gateway.command.interrupt()));
  await untilReady(gateway);
  await python.generate(gateway.url);
  return { url: gateway.url, directory };
}

test("the Python example prints what its README says, and its receipt is valid", {
  timeout: HANG_MILLIS,
}, async () => {
  const service = { name: "accounts", version: "1" };
  const module = join(EXAMPLES, "accounts/service.ts");
  const { url, directory } = await generateFor({ service, module, founding: { bank } });
  const [, printed] =
    /```text\n(.*?)```/s.exec(readFileSync(join(EXAMPLES, "python/README.md"), "utf8")) ?? [];
  expect(await python.run(join(EXAMPLES, "python/client.py"), url, token, receipt)).toBe(printed);
  const verified = await destiny("verify", receipt, "--dir", directory);
  expect(verified).toMatchObject({ code: 0, stdout: expect.stringContaining(bank) });
});

test("a generated client writes and reads the store", { timeout: HANG_MILLIS }, async () => {
  const { url } = await generateFor({});
  const script = `
from destiny_client import ApiClient, Configuration, DefaultApi
configuration = Configuration(host="${url}")
configuration.access_token = "a-token-of-some-length"
store = DefaultApi(ApiClient(configuration))
print(store.put_with_http_info("a/b", body=b"one")[1])
print(store.get("a/b", _preload_content=False).data, store.range(prefix="a/").entries[0].key)
`;
  expect(await python.run("-c", script)).toBe("201\nb'one' a/b\n");
});
