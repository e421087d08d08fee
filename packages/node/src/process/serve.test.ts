import { fetchStatus } from "@destiny/operator/local/fetch-status";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { loadReplicaConfiguration } from "../configuration/replica-configuration.ts";
import type { LiveReport, SlotReport } from "../live/live-report.ts";
import { openLog } from "../observability/logger.ts";
import type { StatusReport } from "../observability/status-report.ts";
import { type Serving, serve } from "./serve.ts";

/** A cluster of three in one process. */
let replicas: readonly Serving[] = [];

function url(id: number, path: string): string {
  const http = replicas[id]?.addresses.http;
  return `http://${http?.host}:${http?.port}${path}`;
}

describe("a cluster of three", () => {
  beforeAll(async () => {
    const { replicaDirectories } = await makeCluster({
      basePort: undefined,
      admission: [],
      status: "loopback",
      relayOnly: false,
    });
    const log = openLog({ level: "silent" });
    replicas = await Promise.all(
      replicaDirectories.map((folder) => serve(loadReplicaConfiguration(folder), log)),
    );
  }, 30_000);
  afterAll(async () => {
    await Promise.all(replicas.map((replica) => replica.stop()));
  }, 30_000);

  test("a value that is written through one gateway is read through the others", async () => {
    const put = await fetch(url(0, "/kv/a"), { method: "PUT", body: "one" });
    expect(put.status).toBe(201);
    expect(await (await fetch(url(1, "/kv/a"))).text()).toBe("one");
    expect((await fetch(url(2, "/kv/a"), { method: "DELETE" })).status).toBe(204);
    expect((await fetch(url(1, "/kv/a"))).status).toBe(404);
  });

  test("status and metrics are those of the replica that is asked", async () => {
    const reports = await Promise.all(
      [0, 1, 2].map(async (id) => (await (await fetch(url(id, "/status"))).json()) as StatusReport),
    );
    expect(reports.map(({ replica }) => replica)).toEqual([0, 1, 2]);
    expect(reports[1]).toMatchObject({
      n: 3,
      f: 1,
      trust: "T0",
      protocol: "destiny",
      links: [0, 2],
      refused: {},
    });
    expect(reports[1]?.executed).toBeGreaterThan(0);
    expect(reports[1]?.addresses).toEqual(replicas[1]?.addresses);
    const metrics = await (await fetch(url(1, "/metrics"))).text();
    expect(metrics).toContain('destiny_mesh_linked{peer="0"} 1');
    expect(metrics).toMatch(/destiny_http_seconds_count\{method="GET",status="200"\} [1-9]/);
  });

  test("a status listener says how the replica is, and takes no command", async () => {
    const { status } = replicas[2]?.addresses ?? {};
    const listener = `http://${status?.host}:${status?.port}`;
    await vi.waitFor(
      async () => expect(await (await fetch(`${listener}/readyz`)).text()).toBe("ok\n"),
      30_000,
    );
    expect((await fetchStatus(status ?? { host: "", port: 0 })).replica).toBe(2);
    expect(await (await fetch(`${listener}/metrics`)).text()).toContain("destiny_mesh_linked");
    expect((await fetch(`${listener}/kv/a`, { method: "PUT", body: "one" })).status).toBe(404);
  });

  test("a command is followed from the gateway to its proof, by what each replica saw", async () => {
    const put = await fetch(url(0, "/kv/followed"), { method: "PUT", body: "one" });
    const [seq, entry] = ["destiny-seq", "destiny-entry"].map((name) => Number(put.headers.get(name)));
    const slots = await vi.waitFor(async () => {
      const reports = await Promise.all(
        [0, 1, 2].map(async (id) => (await (await fetch(url(id, `/batches/${seq}`))).json()) as SlotReport),
      );
      const batches = reports.map(({ replicas: [only] }) =>
        only?.batches.find((batch) => batch.entry === entry),
      );
      expect(batches).not.toContain(undefined);
      expect(batches.some((batch) => batch?.proven !== null)).toBe(true);
      return reports;
    }, 10_000);
    const seen = slots.map(({ replicas: [only] }) => only?.batches.find((batch) => batch.entry === entry));
    const coordinator = seen[0]?.coordinator ?? -1;
    for (const batch of seen) {
      const { proposed, disseminated, ordered, executed } = batch ?? {};
      expect(Math.min(Number(proposed), Number(disseminated), Number(ordered))).toBeGreaterThan(1e12);
      expect(executed).toBeGreaterThanOrEqual(Math.max(Number(disseminated), Number(ordered)));
      expect(batch).toMatchObject({ coordinator, commands: 1 });
    }
    expect(seen[coordinator]?.proven).toBeGreaterThan(
      seen[coordinator]?.executed ?? Number.POSITIVE_INFINITY,
    );
    const [command] = slots[0]?.replicas[0]?.commands ?? [];
    expect(command?.received).toBeLessThan(seen[coordinator]?.proposed ?? 0);
    expect(command?.answered).toBeGreaterThan(seen[0]?.executed ?? Number.POSITIVE_INFINITY);
  });

  test("a gateway that has written has no connection to its own replica", async () => {
    expect((await fetch(url(0, "/kv/local"), { method: "PUT", body: "x" })).status).toBe(201);
    // Another gateway closes its spare connections a second after it has last needed them.
    await vi.waitFor(async () => {
      expect(await (await fetch(url(0, "/metrics"))).text()).toMatch(/^destiny_client_connections 0$/m);
    }, 15_000);
  });

  test("the status and the metrics show the gate", async () => {
    const { gate } = (await (await fetch(url(0, "/status"))).json()) as StatusReport;
    expect(gate).toMatchObject({ waiting: 0, refused: 0, accounts: [] });
    expect(await (await fetch(url(0, "/metrics"))).text()).toMatch(/^destiny_gate_places [1-9]\d*$/m);
  });

  test("the live report has the replica's own status and its view of its peers", async () => {
    const { replicas: reports } = (await (await fetch(url(1, "/live"))).json()) as LiveReport;
    expect(reports).toHaveLength(1);
    expect(reports[0]?.status).toMatchObject({ replica: 1, keyValue: true });
    expect(reports[0]?.status.peers.map(({ replica, linked }) => [replica, linked])).toEqual([
      [0, true],
      [2, true],
    ]);
    expect(reports[0]?.batches.length).toBeGreaterThan(0);
  });
});
