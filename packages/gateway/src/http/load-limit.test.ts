import { expect, onTestFinished, test, vi } from "vitest";
import { HttpGateway } from "../http-gateway.ts";
import { DropPacer, LoadLimit } from "./load-limit.ts";

const LARGE = { headers: { "content-length": "250000" } };
const SMALL = { headers: { "content-length": "100" } };

/** Admits requests of this address until one is refused. */
function fill(limit: LoadLimit, request: typeof LARGE, address: string): (() => void)[] {
  const admitted: (() => void)[] = [];
  expect(() => {
    while (admitted.length < 1_000) admitted.push(limit.admit(request, address));
  }).toThrow(request === LARGE ? /limit of 33554432 bytes/ : /httpCommandsMax/);
  return admitted;
}

test("large bodies above the limit in bytes are refused at once, and small ones pass", () => {
  const limit = new LoadLimit(256);
  const admitted = fill(limit, LARGE, "192.0.2.1");
  expect(admitted).toHaveLength(134);
  limit.admit(SMALL, "192.0.2.1");
  for (const free of admitted) free();
  expect(fill(limit, LARGE, "192.0.2.1")).toHaveLength(134);
});

test("one address, such as a proxy's, gets the whole limit, and leaves room for other addresses", () => {
  const addresses = ["192.0.2.1", "192.0.2.2", "192.0.2.3"];
  const counts = [SMALL, LARGE].map((request) => {
    const limit = new LoadLimit(256);
    return addresses.map((address) => fill(limit, request, address).length);
  });
  expect(counts).toEqual([
    [256, 128, 64],
    [134, 67, 33],
  ]);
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
  await expect.poll(() => finish.length).toBe(1);
  const refused = await fetch(`${url}/kv/other`, { method: "PUT", body: new Uint8Array(250_000) });
  expect([refused.status, await refused.text()]).toEqual([503, expect.stringContaining("httpCommandsMax")]);
  expect((await fetch(`${url}/status`)).status).toBe(200);
  finish[0]?.();
  await slow;
});

test.each([SMALL, LARGE])(
  "after requests of %j that took 6.2 s, a refusal says Retry-After: 7",
  (request) => {
    const clock = vi.spyOn(performance, "now").mockReturnValue(0);
    onTestFinished(() => clock.mockRestore());
    const limit = new LoadLimit(256);
    const admitted = fill(limit, request, "192.0.2.1");
    clock.mockReturnValue(6_200);
    for (const free of admitted) free();
    fill(limit, request, "192.0.2.1");
    expect(() => limit.admit(request, "192.0.2.1")).toThrow(
      expect.objectContaining({ headers: { "Retry-After": "7" } }),
    );
  },
);
