import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const CLOSED = { code: 1, stderr: expect.stringContaining("may not read the history, which is closed") };

test("an auditor that is no client reads a closed history and exports, until its server leaves", {
  timeout: 240_000,
}, async () => {
  const access = [{ clients: ["client.key", "gateways"], read: [], write: [""] }];
  const history = { readers: "auditors" } as const;
  const cluster = await TestCluster.start({ replicas: 4, admission: [], access, history });
  onTestFinished(() => cluster.close());
  const { directory, genesis } = cluster.local;
  const pathOf = (name: string): string => join(directory, "..", name);
  const attempt = (...args: string[]) => destiny(...args, "--dir", directory);
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await attempt(...args);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const key = pathOf("auditor.key");
  const backup = pathOf("backup");
  const pages = pathOf("pages");
  const id = createClientKey(key);
  const client = await connect(directory, { key: join(directory, "client.key") });
  onTestFinished(() => client.close());
  await client.put("bid", "secret");

  expect(
    await attempt("follow", "--once", "--key", join(directory, "client.key"), "--out", pathOf("refused")),
  ).toMatchObject(CLOSED);
  const { host, port } = genesis.replicas[0]?.http ?? {};
  const proof = await fetch(`http://${host}:${port}/proof/bid`);
  expect([proof.status, await proof.text()]).toEqual([403, expect.stringContaining("history is closed")]);

  expect(await run("history", "--add-auditor", id.toUpperCase())).toContain(`auditor ${id} is added`);
  const setting = { readers: "auditors", auditors: [id] };
  expect(JSON.parse(await run("status", "--json")).history).toEqual(setting);
  await run("export", "--key", key, "--client-key", key, "--out", backup);
  const restored = await destiny(
    "init",
    "--from",
    backup,
    "--cluster",
    directory,
    "--dir",
    pathOf("restored"),
  );
  expect(restored.stdout, restored.stderr).toContain("closed: only administrators and 1 auditor");
  expect(readGenesis(pathOf("restored/genesis.json")).history).toEqual(setting);
  await run("follow", "--once", "--key", key, "--out", pages);
  expect(await run("audit", pages)).toContain("The history holds up to slot");

  const auditor = await connect(directory, { key });
  onTestFinished(() => auditor.close());
  await expect(auditor.put("bid", "other")).rejects.toThrow("does not admit this key");
  await expect(auditor.get("bid")).rejects.toThrow("does not admit this key");
  expect((await attempt("history", "--readers", "clients", "--key", key)).stderr).toContain("administrator");

  await run("history", "--add-auditor", id, "--on-server", "3");
  const later = pathOf("later.export");
  copyFileSync(backup, pathOf("earlier.export"));
  await run("export", "--key", key, "--out", later, "--keep", "1");
  expect([later, backup, pathOf("earlier.export")].map(existsSync)).toEqual([true, true, false]);
  await destiny("init", "--from", later, "--cluster", directory, "--dir", pathOf("elsewhere"));
  expect(readGenesis(pathOf("elsewhere/genesis.json")).history).toEqual({ ...setting, auditors: [] });

  const follower = new Command(["follow", "--key", key, "--out", pages, "--dir", directory]);
  onTestFinished(() => void follower.child.kill());
  await until("the follower runs", () => follower.stderr.includes("following"));
  expect(await run("history", "--remove-auditor", key, "--dry-run")).toContain(`auditor ${id} is removed`);
  expect(await run("remove", "3")).toContain(`auditor ${id} is removed`);
  expect(await follower.end()).toMatchObject(CLOSED);
  expect((await attempt("export", "--key", key, "--out", backup)).stderr).toContain("or an auditor's");
  await run("follow", "--once", "--key", join(directory, "admin.key"), "--out", pages);
});
