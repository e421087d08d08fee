import { urlOf } from "@destiny/operator/local/fetch-status";
import { expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { patternOfAnyRun, shownIn } from "../support/manual/manual-blocks.ts";
import { EditableService } from "../support/services/editable-service.ts";
import { until } from "../support/until.ts";

test.for([
  {
    kind: "result",
    body: "return ++state.calls + 5;",
    reason: /result of the call "edited" in slot \d+ .* replicas 0 and 1/,
  },
  { kind: "state", body: "state.value = 5; return ++state.calls;", reason: /state after slot \d+/ },
])(
  "a replica with another $kind says so, and answers no calls until it is mended",
  async ({ kind, body, reason }) => {
    const right = "return ++state.calls;";
    using service = new EditableService(right);
    const cluster = await TestCluster.start({ replicas: 3, ...service.plan }, [0, 1]);
    const { local } = cluster;
    const urls = local.genesis.replicas.flatMap(({ http }) => (http ? urlOf(http) : []));
    const read = async (id: number, path: string): Promise<string> => (await fetch(urls[id] + path)).text();
    const call = (id: number, name: string): Promise<Response> =>
      fetch(`${urls[id]}/call/${name}`, {
        method: "POST",
        body: '"a secret"',
        headers: { "Idempotency-Key": crypto.randomUUID() },
      });
    try {
      service.edit(body);
      await local.startReplica(2);
      expect(await (await call(0, "edited")).json()).toBe(1);
      await until("replica 2 has stopped", async () => {
        if (kind === "state") await call(0, "count");
        return reason.test(await read(2, "/readyz"));
      });
      const status = await destiny("status", "--dir", local.directory);
      expect(status).toMatchObject({ code: 1, stderr: expect.stringMatching(reason) });
      const shown = shownIn("docs/recovery.md", "answers no calls").trim().replace("pay", "edited");
      if (kind === "result") expect(status.stderr).toMatch(patternOfAnyRun(`…${shown}…\n…\n`));
      expect(status.stdout).toMatch(/0 +serving.*1 +serving.*2 +disagrees/s);
      expect(await read(0, "/metrics")).toContain("destiny_disagrees 0\n");

      await local.kill(2);
      service.edit(right);
      await local.startReplica(2);
      expect(await (await call(2, "count")).json()).toMatchObject({ error: { code: "not-serving" } });
      expect((await fetch(`${urls[2]}/readyz`)).status).toBe(503);
      expect(await read(2, "/metrics")).toContain("destiny_disagrees 1\n");
      expect(status.stderr + cluster.log(2) + (await read(2, "/status"))).not.toContain("a secret");
      const calls = Number(await (await call(0, "count")).json());

      await local.stopReplica(2);
      expect(await destiny("roll-back", local.replicaDirectory(2))).toMatchObject({ code: 0 });
      await local.startReplica(2);
      expect(await (await call(2, "edited")).json()).toBe(calls + 1);
      await cluster.converged();
      expect(await read(2, "/metrics")).toContain("destiny_disagrees 0\n");
    } finally {
      await cluster.close();
    }
  },
);
