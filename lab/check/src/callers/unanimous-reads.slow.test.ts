import type { Client } from "@destiny/client/calls/client";
import { decodeValue, encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import type { ClientRead } from "@destiny/core/replica/base/read-source";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { pause } from "@destiny/system/time/waits";
import { expect, test, vi } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort } from "./store/etcd-port.ts";

const OPTIONS = { deadlineMillis: 30_000, mayBeUnanimous: true };
const ENTRY = { key: Buffer.from("key"), value: Buffer.from("old") };

/** The value, followed by "in a slot" if the read was ordered. */
async function get({ calls }: Client, key = "key", signal?: AbortSignal): Promise<string> {
  const query = encodeOperation(OperationKind.Query, encodeGet(key));
  const { reply, position, vouched } = await calls.execute(query, { ...OPTIONS, signal });
  const outcome = reply.outcomes[position];
  const value = outcome?.ok === true && Buffer.from(decodeValue(outcome.result) ?? []);
  return vouched ? `${value}` : `${value} in a slot`;
}

function put({ calls }: Client, key: string, value: string, deadlineMillis = 30_000): Promise<unknown> {
  const command = encodeOperation(OperationKind.Command, encodePut(key, Buffer.from(value)));
  return calls.execute(command, { deadlineMillis });
}

/** A gateway and a program at a site without the primary, after the first read. */
async function start(protocol = "destiny", n = 3) {
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n);
  const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
  const client = sites.connect(1);
  client.calls.configure({ isOrdered: true });
  await sites.roundTrips(() => port.call("put", ENTRY));
  await sites.roundTrips(() => get(client));
  const run = async <T>(call: () => Promise<T>): Promise<T | undefined> => {
    let result: T | undefined;
    await sites.roundTrips(async () => {
      result = await call();
    });
    return result;
  };
  return {
    sites,
    port,
    client,
    run,
    cluster: sites.cluster,
    wait: (millis: number) => pause(client.timing, millis),
  };
}

test.each([
  ["dqpbft", 4],
  ["destiny", 5],
])("%s: the round trips of a read alone, beside writes, and with a member down", async (protocol, n) => {
  const { sites, port, client, cluster, run, wait } = await start(protocol, n);
  const reads = [() => get(client), () => port.call("range", ENTRY)];
  const { executed } = cluster.replica(0).status();
  for (const read of reads) expect(await sites.roundTrips(read)).toBe(1);
  expect(cluster.replica(0).status().executed).toBe(executed);

  const writer = sites.connect(0);
  const timed = async (index: number): Promise<number> => {
    await wait(300 + 57 * index);
    const began = client.timing.runningMillis();
    await reads[index % 2]?.();
    return client.timing.runningMillis() - began;
  };
  const millis = await run(() => {
    for (let i = 0; i < 40; i += 1) void wait(20 * i).then(() => put(writer, "other", `${i}`));
    return Promise.all(Array.from({ length: 10 }, (_, index) => timed(index)));
  });
  expect(Math.max(...(millis ?? [])), `${millis}`).toBeLessThan(165);

  cluster.crash(n - 1);
  await run(() => wait(1));
  cluster.step(1, (replica) => replica.onLinkDown(n - 1));
  await run(() => put(client, "other", "down"));
  for (const read of reads) expect(await sites.roundTrips(read)).toBeLessThanOrEqual(3);
  cluster.restart(n - 1);
  await run(() => wait(2_000));
  expect([await run(() => get(client)), await run(() => get(client))]).toEqual(["old in a slot", "old"]);
});

test.each([
  ["dqpbft", 4],
  ["destiny", 5],
])("%s: separate clients share the members' signatures, also beside writes", async (protocol, n) => {
  const { sites, cluster, run, wait } = await start(protocol, n);
  const writer = sites.connect(0);
  const readers = [1, 2, 3].map(() => sites.connect(1));
  await run(() => Promise.all(readers.map((reader, index) => put(reader, `key ${index}`, `${index}`))));
  const gathered: ClientRead[] = [];
  vi.spyOn(cluster.replica(1).reads, "open").mockImplementation((read) => {
    if (gathered.push(read) === readers.length) cluster.replica(1).reads.openUnanimous(gathered.splice(0));
  });
  const read = async ({ calls }: Client, index: number) => {
    const query = encodeOperation(OperationKind.Query, encodeGet(`key ${index}`));
    const { reply, vouched } = await calls.execute(query, OPTIONS);
    const [outcome] = reply.outcomes;
    const value = outcome?.ok === true && Buffer.from(decodeValue(outcome.result) ?? []);
    return [`${value}`, vouched?.evidence.vouches.map(({ path }) => path?.count)];
  };
  const answers = await run(async () => {
    for (let i = 0; i < 30; i += 1) void wait(20 * i).then(() => put(writer, "other", `${i}`));
    await wait(300);
    return Promise.all(readers.map(read));
  });
  expect(answers).toEqual(["0", "1", "2"].map((value) => [value, Array(n).fill(3)]));
});

test("each range of a transaction has the header's revision", async () => {
  const { sites, port } = await start();
  const range = { range: ENTRY };
  const trips = await sites.roundTrips(async () => {
    const response = await port.call("txn", {
      success: [range, { txn: { success: [range, range] } }, range],
    });
    const revisions = JSON.stringify(response).match(/"revision":[1-9]\d*/g) ?? [];
    expect(revisions.length).toBeGreaterThanOrEqual(5);
    expect(new Set(revisions)).toEqual(new Set(['"revision":2']));
  });
  expect(trips).toBe(1);
});

test("a connection's read sees its earlier writes and none of its later ones", async () => {
  const { client, run, wait } = await start();
  const around = await run(async () => {
    const before = get(client);
    await wait(10);
    void put(client, "key", "new");
    return Promise.all([before, get(client)]);
  });
  expect(around).toEqual(["old in a slot", "new in a slot"]);
  expect(await run(() => get(client))).toBe("new");
  const afterFailure = await run(() => put(client, "key", "late", 20).catch(() => get(client)));
  expect(afterFailure).toBe("late in a slot");
  expect(await run(() => get(client))).toBe("late");
});

test("a connection's reads do not go back if the collector holds the first bundle until a write", async () => {
  const { client, port, cluster, run, wait } = await start();
  vi.spyOn(cluster.replica(1).reads, "open").mockImplementationOnce((read) => {
    const written = port.call("put", { ...ENTRY, value: Buffer.from("new") });
    void written.then(() => cluster.step(1, ({ reads }) => reads.open(read)));
  });
  const values = await run(() => Promise.all([get(client), wait(5).then(() => get(client))]));
  expect(values).toEqual(["new", "new in a slot"]);
});

test("overlapping reads leave the order again after a write", async () => {
  const { client, run, wait } = await start();
  const values = await run(() => {
    void put(client, "key", "new");
    return Promise.all(Array.from({ length: 12 }, (_, i) => wait(50 * i).then(() => get(client))));
  });
  expect([values?.[0], values?.at(-1)]).toEqual(["new in a slot", "new"]);
});

test("a read under way ends with its signal, and with its client", async () => {
  const { client, run, wait } = await start();
  const controller = new AbortController();
  const ends = await run(async () => {
    const reads = [get(client, "key", controller.signal), get(client)].map((read) => read.catch(String));
    await wait(10);
    controller.abort("given up");
    await client.close();
    return Promise.all(reads);
  });
  expect(ends).toEqual(["given up", expect.stringContaining("closed")]);
});

test("a member that orders but does not vouch delays only the first read", async () => {
  const { sites, client, cluster } = await start();
  Object.assign(cluster.replica(2).reads.unanimous ?? {}, { receive() {} });
  expect(await sites.roundTrips(() => get(client))).toBeLessThan(10);
  for (let i = 0; i < 4; i += 1) expect(await sites.roundTrips(() => get(client))).toBeLessThanOrEqual(3);
});

test("a read that waits behind a command is not also run as a probe", async () => {
  const { client, cluster, run, wait } = await start();
  Object.assign(cluster.replica(2).reads.unanimous ?? {}, { receive() {} });
  await run(() => get(client).then(() => wait(5_000)));
  const opened = [0, 1, 2].map((id) => vi.spyOn(cluster.replica(id).reads, "open"));
  const probes = (): number => opened.flatMap(({ mock }) => mock.calls).length;

  await run(() => Promise.all([put(client, "key", "new"), get(client)]));
  expect(probes()).toBe(0);
  await run(() => get(client));
  expect(probes()).toBe(1);
});
