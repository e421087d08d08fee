import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { BearerToken } from "../http/bearer-token.ts";
import type { Call } from "./call.ts";
import { memberList } from "./member-list.ts";
import { SiblingGateways, type SiblingOptions } from "./sibling-gateways.ts";

const COMMON = { secret: randomUUID(), cluster: "c", host: "127.0.0.1", token: new BearerToken(["a", "b"]) };

async function announced(port: number, options: Partial<SiblingOptions> = {}): Promise<SiblingGateways> {
  const siblings = new SiblingGateways({ ...COMMON, ...options });
  onTestFinished(() => siblings.close());
  await siblings.announce(port);
  return siblings;
}

describe.runIf(process.platform === "linux")("a gateway", () => {
  test("finds only running gateways with its key, cluster, host, tokens and certificates", async () => {
    const first = await announced(2_379);
    const second = await announced(2_479, { token: new BearerToken(["b", "a"]) });
    await announced(1, { secret: randomUUID() });
    await announced(2, { cluster: "d" });
    await announced(3, { host: "0.0.0.0" });
    await announced(4, { token: new BearerToken("a") });
    await announced(5, { token: undefined });
    await announced(6, { tls: { fingerprint: "f" } });
    for (const each of [first, second]) expect(await each.ports()).toEqual([2_379, 2_479]);
    first.close();
    expect(await second.ports()).toEqual([2_479]);
  });

  test("ignores a process that repeats a stopped sibling's answer, sends other bytes or is silent", async () => {
    const stopped = await announced(2_379);
    const asking = connect(stopped.paths[0] as string);
    asking.write(Buffer.alloc(16));
    const [recorded] = await once(asking, "data");
    stopped.close();
    for (const [place, answer] of [recorded, "x", Buffer.alloc(100_000), ""].entries()) {
      const server = createServer((socket) =>
        socket
          .on("error", () => undefined)
          .resume()
          .write(answer),
      );
      onTestFinished(() => void server.close());
      await once(server.listen(stopped.paths[place]), "listening");
    }
    expect(await (await announced(2_479)).ports()).toEqual([2_479]);
  });
});

test.each([
  ["127.0.0.1:1", ["127.0.0.1:1", "127.0.0.1:2"]],
  ["LocalHost:2", ["LocalHost:2", "localhost:1"]],
  ["", ["127.0.0.1:1", "127.0.0.1:2"]],
  ["127.0.0.1:9", ["127.0.0.1:9"]],
  ["proxy.test:1", ["proxy.test:1"]],
])("a client that names %j learns of %j", async (authority, endpoints) => {
  const store = { id: 1, header: () => ({ clusterId: 1, memberId: 1, revision: 0, raftTerm: 1 }) };
  const list = memberList(store, "http", { siblings: { ports: async () => [2, 1] } });
  const call = { headers: { ":authority": authority }, localAddress: { host: "::ffff:127.0.0.1", port: 1 } };
  expect(await list({}, call as Call)).toMatchObject({
    members: [{ clientUrls: endpoints.map((each) => `http://${each}`) }],
  });
});
