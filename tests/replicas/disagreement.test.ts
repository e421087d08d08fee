import { statusAddressOf, urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { patternOfAnyRun, shownIn } from "../support/manual/manual-blocks.ts";
import { EditableService } from "../support/services/editable-service.ts";
import { until } from "../support/until.ts";

test("replicas that disagree are not ready, and a roll-back with a corrected service loses no command", async () => {
  using service = new EditableService("state.value = process.pid;", ["processes"]);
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
    expect(status.stderr).toMatch(
      /The replicas disagree.*"No quorum after a disagreement".*destiny roll-back/,
    );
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

const SPLITS = [
  { split: "2:1:1", steps: [1, 1, 2, 3] },
  { split: "2:2", steps: [1, 1, 2, 2] },
];

test.for(SPLITS)(
  "after results that split $split, the procedure that status names keeps the answered calls",
  { tags: ["soak"] },
  async ({ steps }) => {
    const adding = (step: unknown): string => `return state.calls += ${step};`;
    using service = new EditableService(adding(1));
    const cluster = await TestCluster.make({ replicas: 4, protocol: "dqpbft", ...service.plan });
    const { local } = cluster;
    const ids = [...steps.keys()];
    try {
      for (const id of ids) {
        service.edit(adding(steps[id]));
        await local.startReplica(id);
      }
      const client = await cluster.client({ coordinator: 0 });
      for (let i = 0; i < 20; i += 1) await service.call(client, "count");
      const step = Number(await service.call(client, "edited")) - 20;
      await until("two replicas have stopped", async () => {
        return (await cluster.statuses()).filter(({ disagreement }) => disagreement).length >= 2;
      });
      const { code, stderr } = await destiny("status", "--dir", local.directory);
      expect(code).toBe(1);
      expect(stderr).toMatch(/a disagreement has stopped .* "No quorum after a disagreement"/);
      expect(stderr).not.toContain("Stop that replica");

      await Promise.all(ids.map((id) => local.stopReplica(id)));
      const witness = steps.indexOf(step);
      const others = ids.filter((id) => id !== witness);
      await Promise.all(others.map((id) => destiny("roll-back", local.replicaDirectory(id))));
      await destiny("roll-back", local.replicaDirectory(witness), "--keep-results");
      service.edit(adding(3));
      await expect(local.startReplica(witness)).rejects.toThrow();
      expect(cluster.log(witness)).toMatch(/edited.* now has another result/);
      service.edit(adding(step));
      await local.startReplica(witness);
      await Promise.all(others.map((id) => local.startReplica(id)));
      for (let calls = 21; calls < 37; calls += 1)
        expect(await service.call(client, "count")).toBe(calls + step);
      await until("all agree", async () => (await cluster.statuses()).every(({ stable }) => stable >= 32));
    } finally {
      await cluster.close();
    }
  },
);
