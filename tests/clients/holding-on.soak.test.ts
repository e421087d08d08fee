import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { type Connection, connect } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { until } from "../support/until.ts";

let cluster: TestCluster;
let db: Connection;
let directory: string;

beforeAll(async () => {
  cluster = await TestCluster.start();
  directory = cluster.local.directory;
  db = await connect(directory);
});

afterAll(async () => {
  await db?.close();
  await cluster?.close();
});

test("a quiet watch is offered newer cursors, and calls keep their order while the index is built", async () => {
  await Promise.all(Array.from({ length: 5000 }, (_, i) => db.put(`rows/${i}`, "")));
  const [{ revision }] = await Promise.all([
    db.deleteRange({ prefix: "config/" }),
    db.put("config/a", "kept"),
  ]);
  expect(await db.get("config/a")).toBe("kept");

  const offered: number[] = [];
  const watch = db.watch({ prefix: "quiet/", after: revision, onProgress: (cursor) => offered.push(cursor) });
  const next = watch.next();
  const { http } = cluster.local.genesis.replicas[0] ?? {};
  if (http === null || http === undefined) throw new Error("no gateway");
  const response = await fetch(`${urlOf(http)}/watch?prefix=quiet/&after=${revision}`);
  await Promise.all(Array.from({ length: 1500 }, (_, i) => db.put(`rows/${i}`, "busy")));
  let text = "";
  for await (const bytes of response.body ?? []) {
    text += Buffer.from(bytes);
    if (/^id: \d{3,}$/m.test(text)) break;
  }
  expect(text).not.toContain("data:");
  await until("a newer cursor", () => offered.length > 0);
  expect(watch.cursor).toBe(offered.at(-1));
  await db.put("quiet/a", "");
  expect((await next).value).toMatchObject({ key: "quiet/a" });
  await watch.return?.();
});

test.concurrent.for(["SIGTERM", "SIGKILL", "SIGSTOP"] as const)(
  "after %s to destiny lock, an orphan of its command that ignores SIGTERM has ended before the lock passes on",
  async (signal) => {
    const file = join(directory, `${signal}.pid`);
    // The command stops its parent at once, perhaps before the parent has seen it start.
    const early = signal === "SIGSTOP" ? "kill -STOP $PPID; " : "";
    const script = `${early}(sh -c 'trap "" TERM; echo $$ > "$0"; exec sleep 60' "$0" &); sleep 60`;
    const flags = ["--ttl", "5", "--grace", "0.5", "--dir", directory];
    const holder = new Command(["lock", signal, ...flags, "--", "sh", "-c", script, file]);
    try {
      await until("the orphan", () => existsSync(file) && readFileSync(file, "utf8").endsWith("\n"));
      const stat = `/proc/${Number(readFileSync(file, "utf8"))}/stat`;
      const isRunning = (): boolean => existsSync(stat) && !readFileSync(stat, "utf8").includes(") Z ");
      expect(isRunning()).toBe(true);
      holder.child.kill(signal);
      const lock = await db.lock(signal);
      expect(isRunning()).toBe(false);
      await lock.release();
    } finally {
      holder.child.kill("SIGKILL");
    }
  },
);
