import { join } from "node:path";
import { startCluster } from "destiny/testing";
import { expect, test } from "vitest";
import { destiny } from "../support/command.ts";
import reminders from "../support/services/reminders-service.ts";

const PATIENCE = { timeout: 60_000, interval: 200 };

test("an operator sees failures and recurring commands, and repeats and dismisses a failure", {
  timeout: 180_000,
}, async () => {
  const program = new URL("../support/services/reminders-service.ts", import.meta.url);
  await using cluster = await startCluster({ program });
  const run = (...args: string[]) => destiny(...args, "--dir", cluster.directory);
  const read = async (path: string) => (await fetch(`${cluster.gateways[0]}${path}`)).text();
  await expect.poll(() => read("/status"), PATIENCE).toContain('"name":"closeYear"');

  const calls = reminders(cluster.db);
  const live = cluster.db.live(reminders).failed(null);
  live.subscribe(() => undefined);
  for (const name of ["Ada", "Bo"]) await calls.plan(name);
  await expect.poll(() => read("/metrics"), PATIENCE).toMatch(/^destiny_open_failures 2$/m);
  await expect.poll(() => live.getSnapshot(), PATIENCE).toMatchObject({ value: ["Ada", "Bo"] });
  expect(await read("/status")).not.toContain("Ada");
  const { stdout: status } = await run("status");
  expect(status).toMatch(/^2 failures wait to be repeated or dismissed: the scheduled command remind \(2\)/);
  expect(status).toMatch(/^closeYear +0 0 1 1 \* +Asia\/Tokyo +\d+-12-31 15:00 UTC +- +-$/m);
  for (const list of [["failures"], ["data", "failures"]])
    expect((await run(...list)).stdout).toMatch(/^failure-2 {2}scheduled remind.*no address for Ada/ms);

  expect(await run("failures", "--key", join(cluster.directory, "client.key"))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("only an administrator"),
  });
  await calls.mend();
  // The administrator is no client, and with an open history it is no special reader either.
  expect(await run("history", "--readers", "clients")).toMatchObject({ code: 0 });
  expect(await run("failures", "dismiss", "failure-2")).toMatchObject({
    code: 0,
    stdout: "Dismissed 1 failure.\n",
  });
  expect(await run("failures", "repeat", "--all")).toMatchObject({ code: 0 });
  await expect.poll(() => live.getSnapshot(), PATIENCE).toMatchObject({ value: [] });
  expect(await calls.sent()).toEqual(["Bo"]);
});
