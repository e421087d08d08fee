import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { createClientKey, readClientId } from "@destiny/node/configuration/key-files";
import { initCluster } from "@destiny/operator/init/init-cluster";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { admittedKey } from "./admitted-key.ts";

test("up submits with client.key, and with a gateway's key if the cluster does not list client.key", async () => {
  const directory = mkdtempSync(join(tmpdir(), "admitted-key-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { genesis } = await initCluster(
    { directory, protocol: "destiny", replicas: 3, admission: [] },
    () => undefined,
  );
  const path = join(directory, "client.key");
  const used = (): string => publicKeyOf(admittedKey(new LocalCluster(directory)).seed ?? new Uint8Array(32));
  expect(used()).toBe(readClientId(path));
  rmSync(path);
  createClientKey(path);
  expect(used()).toBe(genesis.replicas[0]?.gatewayKey);
});
