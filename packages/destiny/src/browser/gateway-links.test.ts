import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import { writeEpochPage } from "@destiny/client/epochs/epoch-page";
import { TICKS_PER_MILLI } from "@destiny/client/session/requests/timestamps";
import { encodeNotice } from "@destiny/core/wire/clients/client-link";
import { encodeReplicaMessage, type ReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeReadReply, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import {
  encodeBroken,
  encodeHeartbeat,
  encodeRelayed,
  HANG_UP,
  PACE,
  TAKES_REPORTS,
} from "@destiny/core/wire/clients/relayed";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { Writer } from "@destiny/core/wire/writer";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import {
  describeEpoch,
  EpochKeys,
  FIRST_KEYS,
  IDENTITY,
  REPORT,
  scriptedHandover,
} from "@destiny/testkit/client/scripted-epochs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { GatewayLinks } from "./gateway-links.ts";

const cluster = new ScriptedCluster(3);
const signHello = (): Uint8Array => Uint8Array.of(2);
const client = "c".repeat(32);
const asked = { client, timestamp: 1, operations: [Uint8Array.of(7)] };
const servers: Server[] = [];

// These gateways answer only requests.
beforeEach(() => void vi.stubGlobal("WebSocket", undefined));
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

/** The first request of a process can take seconds on a busy machine. */
function eventually(check: () => void): Promise<void> {
  return vi.waitFor(check, 60_000);
}

/** A gateway that says what a test has it say. */
async function openGateway() {
  const streams: ServerResponse[] = [];
  const state = { frozen: false, posts: 0, epochs: "", body: Buffer.alloc(0) };
  const server = createServer((request, response) => {
    state.posts += 1;
    if (state.frozen) return;
    request
      .on("data", (body) => Object.assign(state, { body }))
      .on("end", () => {
        if (request.url === "/epochs?after=0") return response.end(state.epochs);
        if (request.url !== "/relay") return response.writeHead(204).end();
        streams.push(response.writeHead(200, { "Destiny-Relay": "a" }));
        return response.flushHeaders();
      });
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const send = (replica: number, message: Uint8Array): void => {
    streams.at(-1)?.write(encodeRelayed({ replica, message }));
  };
  const say = (replica: number, message: ReplicaMessage | string): void =>
    send(replica, typeof message === "string" ? encodeBroken(message) : encodeReplicaMessage(message));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, streams, state, say, send };
}

function openLinks(gateways: readonly string[]) {
  const events = { up: vi.fn(), down: vi.fn(), message: vi.fn(), notice: vi.fn() };
  const links = new GatewayLinks(gateways);
  const link = links.open(0, { client, hello: Uint8Array.of(1), signHello, events });
  return { events, link, links };
}

test("what a gateway could make up on its own never reaches the client", async () => {
  const gateway = await openGateway();
  const { events, link } = openLinks([gateway.url]);
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  gateway.send(0, encodeNotice({ client, latest: 2 ** 48 - 1, assigns: true }));
  gateway.say(0, { type: "welcome", replica: 0, coordinator: 2 });
  gateway.say(0, cluster.plain(asked));
  gateway.say(0, cluster.refusal(asked, RefusalCode.Superseded));
  gateway.say(0, cluster.refusal(asked, RefusalCode.TimestampUsed));
  gateway.say(0, cluster.refusal(asked, RefusalCode.NotCoordinator, 1));
  gateway.say(0, cluster.proven(asked));
  gateway.say(0, "cut");
  await eventually(() => expect(events.down).toHaveBeenCalledWith(0, new Error("cut")));
  expect(events.up.mock.calls).toEqual([[0, 2, expect.any(Number)]]);
  // The key would have no timestamps left.
  const [, { latest }] = events.notice.mock.calls[0] ?? [];
  expect(latest / TICKS_PER_MILLI - Date.now()).toBeLessThanOrEqual(86_400_000);
  expect(events.message.mock.calls.map(([, reply]) => reply.code ?? reply.type)).toEqual([
    RefusalCode.NotCoordinator,
    "proven",
  ]);
  link.close();
});

test("a gateway that ends, or sends what is no message, is left for the next one", async () => {
  const first = await openGateway();
  const second = await openGateway();
  const { events, link } = openLinks([first.url, second.url]);
  await eventually(() => expect(first.streams).toHaveLength(1));
  first.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  await eventually(() => expect(link.up).toBe(true));
  first.streams[0]?.end();
  await eventually(() => expect(second.streams).toHaveLength(1));
  expect(link.up).toBe(false);
  second.streams[0]?.write("no frame at all");
  await eventually(() => expect(first.streams).toHaveLength(2));
  expect(events.down).toHaveBeenCalledTimes(2);
  link.close();
});

/** Lets time pass for the timers of the links, and gives requests a moment to travel after each second. */
async function passSeconds(seconds: number, each: () => void = () => undefined): Promise<void> {
  for (let second = 0; second < seconds; second += 1) {
    each();
    // Several turns of the event loop, however late each timer is.
    for (let turn = 0; turn < 20; turn += 1) await sleep(1);
    vi.advanceTimersByTime(1000);
  }
}

test.each([
  ["before it answers", false],
  ["after its welcome", true],
])("a gateway that freezes %s is left for the next one", async (_, welcomes) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const first = await openGateway();
  const second = await openGateway();
  first.state.frozen = !welcomes;
  const { events, link } = openLinks([first.url, second.url]);
  if (welcomes) {
    await eventually(() => expect(first.streams).toHaveLength(1));
    first.say(0, { type: "welcome", replica: 0, coordinator: 0 });
    await eventually(() => expect(link.up).toBe(true));
    first.state.frozen = true;
  }
  await passSeconds(6);
  await eventually(() => expect(second.streams).toHaveLength(1));
  expect(events.down.mock.calls[0]?.[1].message).toContain("silent");
  link.close();
});

test("an idle gateway is kept while it sends heartbeats, and left when they end although it answers requests", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const gateway = await openGateway();
  const { events, link } = openLinks([gateway.url]);
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  await passSeconds(16, () => gateway.streams[0]?.write(encodeHeartbeat()));
  // The hello, the link, and two acknowledgements.
  await eventually(() => expect(gateway.state.posts).toBe(4));
  expect(events.down).not.toHaveBeenCalled();
  await passSeconds(6);
  expect(events.down).toHaveBeenCalledOnce();
  link.close();
});

test("a page acknowledges while the heartbeats wait behind a long frame, and its waits grow meanwhile", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const gateway = await openGateway();
  const { events, link, links } = openLinks([gateway.url]);
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  const frame = encodeRelayed({ replica: 0, message: new Uint8Array(1_000_000) });
  let at = 0;
  await passSeconds(17, () => {
    gateway.streams[0]?.write(frame.subarray(at, at + 10_000));
    at += 10_000;
  });
  await eventually(() => expect(gateway.state.posts).toBe(4));
  expect(links.line.stoodMillis).toBeGreaterThan(10_000);
  expect(events.down).not.toHaveBeenCalled();
  link.close();
});

test("a link goes through whichever gateway reaches the replica", async () => {
  const first = await openGateway();
  const second = await openGateway();
  const { events, link } = openLinks([first.url, second.url]);
  await eventually(() => expect(first.streams).toHaveLength(1));
  first.say(0, "cut");
  await eventually(() => expect(second.streams).toHaveLength(1));
  second.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  await eventually(() => expect(link.up).toBe(true));
  first.say(0, { type: "welcome", replica: 0, coordinator: 1 });
  await sleep(40);
  second.say(0, "cut");
  await eventually(() => expect(events.up).toHaveBeenLastCalledWith(0, 1, expect.any(Number)));
  expect(link.up).toBe(true);
  link.close();
});

test("a page asks for reports, and gets only those of the gateway through which its link is up", async () => {
  const first = await openGateway();
  const second = await openGateway();
  const { events, link } = openLinks([first.url, second.url]);
  const wish = Buffer.from(encodeRelayed({ replica: TAKES_REPORTS, message: new Uint8Array(0) }));
  await eventually(() => expect(first.state.body.includes(wish)).toBe(true));
  const queue = { wait: 0, batchBytes: 0, isProgressing: false };
  const notice = { client, latest: 0, assigns: true };
  first.say(0, "cut");
  first.send(0, encodeNotice({ ...notice, queue }));
  await eventually(() => expect(second.streams).toHaveLength(1));
  second.send(0, encodeNotice(notice));
  second.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  await eventually(() => expect(link.up).toBe(true));
  expect(events.notice.mock.calls).toEqual([[0, notice]]);
  first.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  second.say(0, "cut");
  await eventually(() => expect(events.notice).toHaveBeenLastCalledWith(0, { ...notice, queue }));
  first.send(0, encodeNotice({ ...notice, queue, uploadWait: 0 }));
  await eventually(() => expect(events.notice.mock.lastCall?.[1].uploadWait).toBe(0));
  link.close();
});

test("the events of each link go to the user that opened it", async () => {
  const gateway = await openGateway();
  const links = new GatewayLinks([gateway.url]);
  const opened = [0, 1].map((replica) => {
    const events = { up: vi.fn(), down: vi.fn(), message: vi.fn(), notice: vi.fn() };
    return { events, link: links.open(replica, { client, hello: Uint8Array.of(1), signHello, events }) };
  });
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  gateway.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  gateway.say(0, cluster.proven(asked));
  gateway.say(1, "cut");
  await eventually(() => expect(opened[1]?.events.down).toHaveBeenCalledOnce());
  const counts = opened.map(({ events }) => [events.up, events.message].map(({ mock }) => mock.calls.length));
  for (const { link } of opened) link.close();
  expect(counts).toEqual([
    [1, 1],
    [0, 0],
  ]);
});

test("a page follows the epoch that a gateway names only by a handover that holds", async () => {
  const gateway = await openGateway();
  const epochs = new EpochFollower(describeEpoch(0, FIRST_KEYS));
  const events = { up: vi.fn(), down: vi.fn(), message: vi.fn(), notice: vi.fn() };
  const link = new GatewayLinks([gateway.url], epochs).open(0, {
    client,
    hello: Uint8Array.of(1),
    signHello,
    events,
  });
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  const keys = new EpochKeys("second");
  const announce = (certifiers: EpochKeys): void => {
    const handovers = [scriptedHandover({ next: describeEpoch(1, keys), slot: 5, certifiers })];
    gateway.state.epochs = writeEpochPage(
      { identity: IDENTITY, handovers: () => handovers, report: () => REPORT },
      0,
    );
    gateway.streams[0]?.write(encodeHeartbeat(1));
  };
  announce(keys);
  await eventually(() => expect(epochs.trouble).toContain("not certified"));
  expect(epochs.epoch).toBe(0);
  announce(FIRST_KEYS);
  await eventually(() => expect(epochs.epoch).toBe(1));
  link.close();
});

test("a read's answer from a gateway in a later epoch than the client's arrives as unavailable", async () => {
  const gateway = await openGateway();
  const events = { up: vi.fn(), down: vi.fn(), message: vi.fn(), notice: vi.fn(), read: vi.fn() };
  const links = new GatewayLinks([gateway.url], new EpochFollower(cluster.description([])));
  const link = links.open(0, { client, hello: Uint8Array.of(1), signHello, events });
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  const outcome = { question: Uint8Array.of(1), answer: Uint8Array.of(2), certificate: Uint8Array.of(3) };
  for (const epoch of [0, 1]) {
    gateway.streams[0]?.write(encodeHeartbeat(epoch));
    gateway.send(0, encodeReadReply({ client, id: epoch, outcome }));
  }
  await eventually(() => expect(events.read).toHaveBeenCalledTimes(2));
  expect(events.read.mock.calls.map(([, read]) => read.outcome)).toEqual([outcome, ReadRefusal.Unavailable]);
  link.close();
});

test("a page ends the relay and the link that it no longer needs, and follows the gateway's pace", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const first = await openGateway();
  const second = await openGateway();
  const links = new GatewayLinks([first.url, second.url]);
  const events = { up: vi.fn(), down: vi.fn(), message: vi.fn(), notice: vi.fn() };
  const [kept, ...spare] = [0, 1, 2].map((id) =>
    links.open(id, { client, hello: Uint8Array.of(1), signHello, events }),
  );
  await eventually(() => expect([...first.streams, ...second.streams]).toHaveLength(2));
  first.say(PACE, "3600000");
  first.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  await eventually(() => expect(kept?.up).toBe(true));
  for (const link of spare) link.close();
  const hangUp = Buffer.from(encodeRelayed({ replica: HANG_UP, message: new Writer().u16(2).finish() }));
  await eventually(() => expect([first.state.body, second.streams[0]?.closed]).toEqual([hangUp, true]));
  first.state.frozen = true;
  await passSeconds(6);
  expect(events.down).not.toHaveBeenCalled();
  await passSeconds(3);
  expect(events.down.mock.calls[0]?.[1].message).toContain("silent for 9000 ms");
  kept?.close();
});

test("a page uses requests if its WebSocket never opens, and learns why the gateway ends its relay", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const close = vi.fn();
  vi.stubGlobal(
    "WebSocket",
    class extends EventTarget {
      close = close;
    },
  );
  const gateway = await openGateway();
  const { events, link } = openLinks([gateway.url]);
  await passSeconds(2);
  await eventually(() => expect(close).toHaveBeenCalled());
  gateway.say(HANG_UP, "it is full");
  await eventually(() => expect(events.down.mock.calls[0]?.[1].message).toContain("ended: it is full"));
  link.close();
});

test("a page waits longer for its only gateway if that has many pages", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const gateway = await openGateway();
  const { events, link } = openLinks([gateway.url]);
  await eventually(() => expect(gateway.streams).toHaveLength(1));
  gateway.say(PACE, "3600000");
  gateway.say(0, { type: "welcome", replica: 0, coordinator: 0 });
  await eventually(() => expect(link.up).toBe(true));
  vi.advanceTimersByTime(17_000);
  expect(events.down.mock.calls[0]?.[1].message).toContain("silent for 17000 ms");
  link.close();
});

test("a page waits longer for its only gateway after each failure", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const gateway = await openGateway();
  gateway.state.frozen = true;
  const { events, link } = openLinks([gateway.url]);
  await vi.advanceTimersByTimeAsync(22_000);
  const waits = events.down.mock.calls.map(([, { message }]) => message.split("silent for ")[1]);
  expect(waits).toEqual(["5000 ms", "7000 ms", "9000 ms"]);
  link.close();
});

test("further links do not make a page try a failed gateway more often", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const fetch = vi.fn().mockRejectedValue(new Error("refused"));
  vi.stubGlobal("fetch", fetch);
  const { events, links } = openLinks(["http://gateway.invalid"]);
  for (let replica = 1; replica < 10; replica += 1) {
    await vi.advanceTimersByTimeAsync(1_000);
    links.open(replica, { client, hello: Uint8Array.of(1), signHello, events });
  }
  fetch.mockClear();
  await vi.advanceTimersByTimeAsync(25_000);
  expect(fetch.mock.calls.length).toSatisfy((count: number) => count >= 5 && count <= 11);
});
