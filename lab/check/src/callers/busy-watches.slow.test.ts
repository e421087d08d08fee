import { pause } from "@destiny/system/time/waits";
import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort, keysWith } from "./store/etcd-port.ts";

const PUTS = 60;

/** Two gateways of replicas that are 2 ms apart. The first gateway watches a prefix. */
async function watched() {
  const sites = new Sites(subjectOf({ protocol: "destiny", n: 3, slow: 0 }).protocol, 3, undefined, {
    roundTrip: 2_000,
  });
  const { timing } = sites.cluster;
  const open = (site: number) =>
    new EtcdPort(sites.connect(site), 30_000, (error) => expect.unreachable(String(error)));
  const own = open(0);
  const other = open(1);
  for (const port of [own, other])
    await sites.roundTrips(() => port.call("put", { key: Buffer.from("first") }));
  const written: { revision: number; bytes: number; at: number }[] = [];
  const told: typeof written = [];
  own.watch(({ events = [] }) => {
    for (const { kv, prevKv } of events) {
      expect(prevKv?.value.length).toBe(told.at(-1)?.bytes);
      told.push({ revision: kv.modRevision, bytes: kv.value.length, at: timing.runningMillis() });
    }
  })({ create: { ...keysWith("k/"), prevKv: true } });
  const put = async (port: EtcdPort, afterMillis: number, bytes: number): Promise<void> => {
    await pause(timing, afterMillis);
    const { header } = await port.call("put", { key: Buffer.from("k/1"), value: Buffer.alloc(bytes) });
    written.push({ revision: header.revision, bytes, at: timing.runningMillis() });
  };
  /** Makes 200 puts a second, checks all events, and returns the milliseconds from each reply to its event. */
  const lags = async (beside = (): Promise<void>[] => []): Promise<number[]> => {
    await sites.roundTrips(() =>
      Promise.all([...Array.from({ length: PUTS }, (_, i) => put(own, 5 * i, i)), ...beside()]),
    );
    written.sort((a, b) => a.revision - b.revision);
    expect(told).toMatchObject(written.map(({ revision, bytes }) => ({ revision, bytes })));
    return told.map(({ at }, index) => at - Number(written[index]?.at));
  };
  return { other, put, lags };
}

test("on short links, the events of a gateway that keeps writing follow its replies by one round trip", async () => {
  const { lags } = await watched();
  expect(Math.max(...(await lags()))).toBeLessThan(3);
});

test("changes of another writer keep their places, also large ones and those after the last own write", async () => {
  const { other, put, lags } = await watched();
  const beside = () => [put(other, 120, 500), put(other, 180, 300_000), put(other, 5 * PUTS + 10, 600)];
  expect((await lags(beside)).at(-1)).toBeLessThan(20);
});
