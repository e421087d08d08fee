import { present } from "@destiny/core/kernel/invariant";
import { urlOf } from "@destiny/node/operator/local/fetch-status";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ replicas: 3 });
});

afterAll(() => cluster?.close());

function send(replica: number, query = "", init: RequestInit = {}): Promise<Response> {
  const http = present(cluster.local.genesis.replicas[replica]?.http ?? undefined, "a gateway");
  return fetch(`${urlOf(http)}/kv/key${query}`, init);
}

async function get(replica: number, query = ""): Promise<string> {
  return (await send(replica, query)).text();
}

async function put(replica: number, body: string): Promise<string> {
  const { headers } = await send(replica, "", { method: "PUT", body });
  return present(headers.get("Destiny-Token") ?? undefined, "a token");
}

test("linearizable reads see a write at another replica and share slots, and local reads take none", async () => {
  const token = await put(0, "one");
  const many = (query: string) => Promise.all(Array.from({ length: 100 }, () => get(1, query)));
  const start = await cluster.converged();
  expect(new Set(await many(`?consistency=local&token=${token}`))).toEqual(new Set(["one"]));
  expect((await cluster.converged()).executed).toBe(start.executed);
  expect(new Set(await many(""))).toEqual(new Set(["one"]));
  const barriers = (await cluster.converged()).commands - start.commands;
  expect(barriers).toBeGreaterThan(0);
  expect(barriers).toBeLessThan(50);
});

test("linearizable reads need no slots while all replicas answer, and go on when one is silent", async () => {
  const start = await cluster.converged();
  for (let count = 0; count < 60; count += 1) expect(await get(1)).toBe("one");
  expect((await cluster.converged()).commands - start.commands).toBeLessThan(50);
  cluster.suspend(2);
  expect([await get(1), await get(1)]).toEqual(["one", "one"]);
  cluster.resume(2);
});

test("a replica that has missed a write answers with that write, if the read is linearizable or has the token", async () => {
  cluster.suspend(2);
  const token = await put(0, "two");
  const reads = Promise.all([get(2, `?consistency=local&token=${token}`), get(2)]);
  cluster.resume(2);
  expect(await reads).toEqual(["two", "two"]);
});

test("without a quorum, a local read is answered, and a linearizable read waits", async () => {
  cluster.suspend(0);
  cluster.suspend(1);
  const linearizable = get(2);
  await expect(send(2, "", { signal: AbortSignal.timeout(300) })).rejects.toThrow(/timeout/);
  expect(await get(2, "?consistency=local")).toBe("two");
  cluster.resume(0);
  cluster.resume(1);
  expect(await linearizable).toBe("two");
});
