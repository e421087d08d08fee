import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { type CallTiming, connect, type DestinyError } from "destiny";
import { connect as connectPage } from "destiny/browser";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import counting, { COUNTING_FILE } from "../support/services/counting-service.ts";

const LONG = 2_000_000;
const ALL_TIMES = {
  admissionMillis: expect.any(Number),
  orderMillis: expect.any(Number),
  turnMillis: expect.any(Number),
  runMillis: expect.any(Number),
};
let cluster: TestCluster;

const pathOf = (name: string): string => join(cluster.local.directory, name);
const portOf = (id: number): string => urlOf(cluster.local.genesis.replicas[id]!.http!);

beforeAll(async () => {
  cluster = await TestCluster.make({ module: COUNTING_FILE, service: { name: "counting", version: "1" } });
  for (let id = 0; id < cluster.n; id += 1) {
    const file = pathOf(`replica-${id}/replica.json`);
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, "utf8")), slowCallMillis: 0 }));
  }
  await cluster.local.start();
});

afterAll(() => cluster?.close());

/** A replica has logged the call with the times that its caller has got. */
async function expectLogged(
  command: string,
  { callId, timing }: { callId?: unknown; timing?: CallTiming | undefined },
): Promise<void> {
  expect(timing).toEqual(ALL_TIMES);
  const lines = (): unknown[] =>
    Array.from({ length: cluster.n }, (_, id) => cluster.log(id).split("\n"))
      .flat()
      .filter((line) => line.includes('"slow call"') && line.endsWith("}"))
      .map((line) => JSON.parse(line));
  await expect
    .poll(lines, { timeout: 20_000 })
    .toContainEqual(expect.objectContaining({ command, callId, ...timing }));
}

test.each([
  ["Node", () => connect(pathOf("client.json"), { coordinator: 0 })],
  [
    "a page",
    () =>
      connectPage(JSON.parse(readFileSync(pathOf("client.json"), "utf8")), {
        gateways: portOf(1),
        coordinator: 1,
      }),
  ],
])("in %s, commands, queries and failures have an id and times", async (_, open) => {
  await using db = await open();
  // The page's library has declarations of its own.
  const service = counting(db as never);
  const [short, long] = await Promise.all([service.count(0).withTiming(), service.count(LONG).withTiming()]);
  await expectLogged("count", short);
  await expectLogged("count", long);
  expect(long.timing?.runMillis).toBeGreaterThan(0);
  await expectLogged("peek", await service.peek(2).withTiming());
  await expectLogged("count", (await service.count(1).catch((error) => error)) as DestinyError);
});

test("so they have over HTTP, at a replica and at a gateway of its own", async () => {
  createClientKey(pathOf("org.key"));
  const gateway = await startGateway(
    "--connect",
    pathOf("client.json"),
    "--key",
    pathOf("org.key"),
    "--coordinator",
    "2",
  );
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  await untilReady(gateway);
  for (const url of [portOf(0), gateway.url]) {
    for (const [name, end, status] of [
      ["count", 2, 200],
      ["count", 1, 422],
      ["peek", 2, 200],
    ] as const) {
      const response = await fetch(`${url}/call/${name}`, { method: "POST", body: String(end) });
      const metrics = (response.headers.get("Server-Timing") ?? "").matchAll(/(\w+);dur=([\d.]+)/g);
      const timing = Object.fromEntries(
        metrics.map(([, metric, millis]) => [`${metric}Millis`, Number(millis)]),
      );
      expect(response.status).toBe(status);
      await expectLogged(name, { callId: response.headers.get("Destiny-Call-Id"), timing: timing as never });
    }
  }
});
