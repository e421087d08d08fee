import { join } from "node:path";
import { encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { filesWith } from "../support/files-with.ts";
import { until } from "../support/until.ts";

const SECRET = "a value that must disappear";
const ERASED = ["history", "compacted", "replies", "audit"];

test("the manual's steps erase a value from all files, and lose no later event", async () => {
  const cluster = await TestCluster.start({ replicas: 3 });
  onTestFinished(() => cluster.close());
  const { directory } = cluster.local;
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await destiny(...args, "--dir", directory);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const db = await connect(directory);
  onTestFinished(() => db.close());
  const keepRevisionLog = encodeOperation(
    OperationKind.Command,
    encodeEtcdRequest({ type: "puts", puts: [] }),
  );
  await (await cluster.client()).submit(keepRevisionLog);
  await db.put("kept", "yes");
  await db.put("password", SECRET);
  expect(await db.get("password")).toBe(SECRET);
  await db.delete("password");
  await expect
    .poll(() => filesWith(SECRET, join(directory, "replica-0")).join(), { timeout: 60_000 })
    .toMatch(/audit.*nodes\.dat/);

  const { revision } = await db.range({ prefix: "kept" });
  const review = await run("quota", "--erase-events", ...ERASED.flatMap((kind) => [`--${kind}`, "0"]));
  for (const deleted of ["the audit log.", `the events up to number ${revision}.`])
    expect(review).toContain(`WARNING: every replica permanently deletes ${deleted}`);
  await db.put("meanwhile", "yes");
  await until("nothing is retained", async () => {
    const status = await run("status");
    return status.match(/^(history|compacted|audit) +0 bytes/gm)?.length === 3 && !status.includes("erased");
  });
  await run("quota", ...ERASED.flatMap((kind) => [`--${kind}`, "default"]));
  await until("all have the defaults", async () =>
    (await cluster.statuses()).every(({ quota }) => quota?.storage?.history.limitBytes === 2 ** 30),
  );
  for (const id of [0, 1, 2]) await cluster.local.kill(id);
  expect(await destiny("compact", directory)).toMatchObject({ code: 0 });
  expect(filesWith(SECRET, directory)).toEqual([]);

  await cluster.local.start();
  expect(await db.get("kept")).toBe("yes");
  for await (const change of db.watch({ prefix: "", after: revision })) {
    expect(change).toMatchObject({ key: "meanwhile" });
    break;
  }
});
