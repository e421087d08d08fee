import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { DEEP, nodeWith, writeDeepService } from "../support/services/deep-service.ts";
import { run } from "../support/shell.ts";

const DESTINY = join(import.meta.dirname, "../../packages/cli/dist/main.js");

test("tools work on a small stack with a warning, and end at a call that overflows it", async () => {
  const { folder, module } = writeDeepService();
  const cluster = await TestCluster.start({ replicas: 3, module, service: DEEP });
  onTestFinished(() => cluster.close());
  const dir = dirname(cluster.local.replicaDirectory(0));
  const withUsualStack = async (...args: string[]) =>
    expect(await destiny(...args, "--dir", dir)).toMatchObject({ code: 0 });
  const withSmallStack = (...args: string[]) =>
    run(folder, ...nodeWith("-s 4096", DESTINY, ...args, "--program", module));
  const audit = ["audit", "history", "--dir", dir];
  const follow = ["follow", "--once", "--out", join(folder, "history")];

  await withUsualStack("call", "one");
  await withUsualStack("export", "--out", join(folder, "deep.export"));
  await withUsualStack(...follow);
  const warning = /warning: the stack is too small.*ulimit -s 8192/;
  expect(
    await withSmallStack("init", "--from", "deep.export", "--cluster", dir, "--dir", "restored"),
  ).toMatch(warning);
  expect(await withSmallStack(...audit)).toMatch(warning);

  await withUsualStack("call", "largest", "1");
  await withUsualStack(...follow);
  await cluster.converged();
  await cluster.local.stop();
  const refusal = /ended with 2:.*a call has overflowed the stack.*ulimit -s 8192/s;
  await expect(withSmallStack(...audit)).rejects.toThrow(refusal);
  const survivor = ["export", "--config", cluster.local.replicaDirectory(0), "--out", "survivor.export"];
  await expect(withSmallStack(...survivor)).rejects.toThrow(refusal);
  expect(existsSync(join(folder, "survivor.export"))).toBe(false);
});
