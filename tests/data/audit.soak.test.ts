import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { EditableService } from "../support/services/editable-service.ts";
import { until } from "../support/until.ts";

const STAMP = "return (state.value = Date.now() + Math.random());";

test("a follower keeps the history when a replica or the follower is killed, and the audit accepts only a right history", async () => {
  using service = new EditableService(STAMP);
  const cluster = await TestCluster.start({ ...service.plan, checkpointPeriod: 4 });
  const { local } = cluster;
  const out = join(local.directory, "..", "history");
  const connect = ["--connect", join(local.directory, "client.json")];
  const follower = new Command(["follow", ...connect, "--out", out]);
  try {
    const client = await cluster.client({ seed: cluster.seedAt(0) });
    const work = async (): Promise<void> => {
      for (let i = 0; i < 5; i += 1) await service.call(client, i === 3 ? "edited" : "count");
    };
    await work();
    // Replica 0 asks its peers for readings, and adds its own to the references of replica 1. A round takes more slots.
    for (const each of [client, await cluster.client({ seed: cluster.seedAt(1) })]) {
      const slotsOfCalls = async (): Promise<number> => {
        const before = (await cluster.converged()).executed;
        for (let i = 0; i < 6; i += 1) await service.call(each, "edited");
        return (await cluster.converged()).executed - before;
      };
      // After one late reading, a proposer uses rounds for five status periods.
      await expect.poll(slotsOfCalls, { timeout: 60_000, interval: 1_000 }).toBeLessThan(12);
    }
    await until("the follower has commands", () => follower.stderr.includes("has the history up to slot"));
    await local.kill(2);
    await work();
    await local.startReplica(2);
    const { executed } = await cluster.converged();
    follower.child.kill("SIGKILL");
    await follower.end();

    // The rest of the history needs the signature of the replica that was killed.
    await local.kill(1);
    const resumed = await destiny("follow", ...connect, "--out", out, "--once", "--json");
    expect(resumed.stderr).toMatch(/following from slot \d+/);
    expect(JSON.parse(resumed.stdout).slot).toBeGreaterThanOrEqual(executed);

    const audit = (...more: string[]) => destiny("audit", out, ...connect, ...more);
    const holds = await audit("--program", service.plan.module, "--json");
    expect(JSON.parse(holds.stdout)).toMatchObject({
      holds: true,
      cluster: { service: { name: "editable" } },
    });
    expect(JSON.parse(holds.stdout).commands).toBeGreaterThanOrEqual(10);
    expect(JSON.parse(holds.stdout).checkpoints).toBeGreaterThan(1);
    expect(holds.code).toBe(0);
    expect(await audit()).toMatchObject({ code: 2, stderr: expect.stringContaining("--program") });

    service.edit(`${STAMP.slice(0, -1)} + 1;`);
    const differs = await audit("--program", service.plan.module);
    expect(differs.stdout).toMatch(
      /FAILED at .*000001\.pages, bytes \d+ to \d+, slot \d+, entry \d+\n.*edited/,
    );
    expect(differs.code).toBe(1);
    const listed = await destiny("calls", out, ...connect, "--program", service.plan.module);
    expect(listed.stdout.match(/\b(count|edited)\b/g)).toEqual(["count", "count", "count"]);
    expect(listed).toMatchObject({ code: 1, stderr: expect.stringContaining("the list is incomplete") });

    await local.stop();
    const path = join(local.replicaDirectory(2), "data", "audit-1.log");
    writeFileSync(path, readFileSync(path).fill(255, 20, 30));
    const inspected = await destiny("inspect", local.replicaDirectory(2));
    expect(inspected).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("audit-1.log is damaged at byte 0"),
    });
  } finally {
    follower.child.kill("SIGKILL");
    await cluster.close();
  }
});
