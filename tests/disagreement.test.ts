import { statusAddressOf, urlOf } from "@destiny/node/operator/local/fetch-status";
import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { expect, test } from "vitest";
import { followAndAudit } from "./support/audited.ts";
import { destiny } from "./support/command.ts";
import { EditableService } from "./support/editable-service.ts";
import { patternOfAnyRun, shownIn } from "./support/manual-blocks.ts";
import { TestCluster } from "./support/test-cluster.ts";
import { until } from "./support/until.ts";

test("replicas that disagree are not ready, and a roll-back with a corrected service loses no command", async () => {
  using service = new EditableService("state.value = process.pid;");
  const cluster = await TestCluster.start({ replicas: 3, checkpointPeriod: 4, ...service.plan });
  const { directory, genesis } = cluster.local;
  const again = new LocalCluster(directory, { service: service.plan.module });
  try {
    const client = await cluster.client();
    for (let i = 0; i < 9; i += 1) await service.call(client, "count");
    await until("a checkpoint is stable", async () => (await cluster.statuses()).every((s) => s.stable >= 8));
    await service.call(client, "edited");
    for (let i = 0; i < 9; i += 1) await service.call(client, "count");
    for (const address of genesis.replicas.flatMap((replica) => statusAddressOf(replica) ?? [])) {
      await until("the replica is not ready", async () => {
        const answer = await fetch(`${urlOf(address)}/readyz`);
        return /different states/.test(await answer.text()) && answer.status === 503;
      });
    }
    const status = await destiny("status", "--dir", directory);
    expect(status.code).toBe(1);
    expect(status.stderr).toMatch(/The replicas disagree.*destiny roll-back/);
    expect((await destiny("roll-back", directory)).stderr).toMatch(/in use by another process/);
    const agreed = Math.min(...(await cluster.statuses()).map(({ stable }) => stable));

    await Promise.all([cluster.local.kill(0), cluster.local.stopReplica(1), cluster.local.stopReplica(2)]);
    service.edit("state.value = 1;");
    const rolled = await destiny("roll-back", directory);
    expect(rolled).toMatchObject({ code: 0, stderr: "" });
    expect(rolled.stdout).toContain(`the commands from slot ${agreed + 1} on execute again`);
    // The page shows the row of one replica.
    const shown = shownIn("docs/recovery.md", "agreed slot").replace(/ +58 .*\n/, "…\n…\n");
    expect(rolled.stdout).toMatch(patternOfAnyRun(shown));
    await again.start();
    for (let calls = 19; calls < 32; calls += 1) expect(await service.call(client, "count")).toBe(calls);
    await until("new checkpoints are stable", async () => (await again.status(0)).stable >= 28);
    // The replicas have replaced their records of the disagreement by the corrected results.
    expect(
      (await followAndAudit(directory, "--program", service.plan.module)).stateThrough,
    ).toBeGreaterThanOrEqual(28);
    await again.stop();
    expect(await destiny("inspect", again.replicaDirectory(0))).toMatchObject({ code: 0 });
  } finally {
    await again.stop();
    await cluster.close();
  }
});
