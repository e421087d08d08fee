import { Notifier } from "@destiny/gateway/etcd/notifier";
import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort } from "./store/etcd-port.ts";

test.each([
  { protocol: "dqpbft", n: 4, expected: { get: 1, put: 2.6, putToEvent: 2.6 } },
  { protocol: "destiny", n: 5, expected: { get: 1, put: 2.6, putToEvent: 2.6 } },
])(
  "$protocol: the round trips of a gateway at a site without the primary",
  async ({ protocol, n, expected }) => {
    const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n);
    const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
    const entry = { key: Buffer.from("key"), value: Buffer.from("value") };
    await sites.roundTrips(() => port.call("put", entry));
    const put = await sites.roundTrips(() => port.call("put", entry));
    await sites.roundTrips(() => port.call("range", entry));
    const get = await sites.roundTrips(() => port.call("range", entry));
    const event = new Notifier();
    port.watch(({ events }) => events && event.notify())({ create: entry });
    const putToEvent = await sites.roundTrips(() => Promise.all([event.wait(), port.call("put", entry)]));
    expect({ get, put, putToEvent }).toEqual(expected);
  },
);

test("a client beside its coordinator tries no distant coordinator", async () => {
  const sites = new Sites(subjectOf({ protocol: "dqpbft", n: 4, slow: 0 }).protocol, 4);
  const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
  const put = () => port.call("put", { key: Buffer.from("key"), value: Buffer.from("value") });
  await sites.roundTrips(put);
  const trips: number[] = [];
  for (let call = 0; call < 50; call += 1) trips.push(await sites.roundTrips(put));
  expect(Math.max(...trips)).toBeLessThanOrEqual(2.6);
});
