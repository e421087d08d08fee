import { expect, onTestFinished, test } from "vitest";
import { HttpGateway } from "../http-gateway.ts";
import { DropPacer, LoadLimit } from "./load-limit.ts";

const LARGE = { headers: { "content-length": "250000" } };
const SMALL = { headers: { "content-length": "100" } };

test("large bodies above the limit in bytes are refused at once, and small ones pass", async () => {
  const limit = new LoadLimit(256);
  const finish: (() => void)[] = [];
  const taken = Array.from({ length: 134 }, () =>
    limit.run(LARGE, () => new Promise<void>((resolve) => finish.push(resolve))),
  );
  await expect(limit.run(LARGE, async () => "ok")).rejects.toThrow(/limit of 33554432 bytes/);
  expect(await limit.run(SMALL, async () => "ok")).toBe("ok");
  for (const resolve of finish) resolve();
  await Promise.all(taken);
  expect(await limit.run(LARGE, async () => "ok")).toBe("ok");
});

test("refused large bodies are read one after the other, within ten seconds", () => {
  const pacer = new DropPacer();
  const delays = Array.from({ length: 2_000 }, () => pacer.delay(LARGE, 1_000));
  expect([delays[0], Math.round(delays[134] ?? 0), delays.at(-1)]).toEqual([0, 998, 10_000]);
  expect(pacer.delay(SMALL, 1_000)).toBe(0);
  expect(pacer.delay(LARGE, 12_000)).toBe(0);
});

test("the status answers while commands are refused, and the refusal names its limit", async () => {
  const finish: (() => void)[] = [];
  const gateway = await HttpGateway.open({
    listen: { host: "127.0.0.1", port: 0 },
    setting: "listen.http",
    answer: async ({ url }) => {
      if (url === "/kv/slow") await new Promise<void>((resolve) => finish.push(resolve));
      return { status: 200, headers: {}, body: "" };
    },
    origins: [],
    limits: { connectionsMax: 16, commandsMax: 1, requestTimeoutMillis: 5_000 },
    answered: () => undefined,
    unexpected: () => undefined,
  });
  onTestFinished(() => gateway.close());
  const url = `http://127.0.0.1:${gateway.port}`;
  const slow = fetch(`${url}/kv/slow`);
  await expect.poll(() => finish.length, { timeout: 5_000 }).toBe(1);
  const refused = await fetch(`${url}/kv/other`, { method: "PUT", body: new Uint8Array(250_000) });
  expect([refused.status, await refused.text()]).toEqual([503, expect.stringContaining("httpCommandsMax")]);
  expect((await fetch(`${url}/status`)).status).toBe(200);
  finish[0]?.();
  await slow;
});
