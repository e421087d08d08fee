import { LeaseService } from "@destiny/gateway/etcd/lease-service";
import type { LeaseRequest } from "@destiny/gateway/etcd/messages";
import { Notifier } from "@destiny/gateway/etcd/notifier";
import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { decoded, EtcdPort } from "./store/etcd-port.ts";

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

test("with five replicas, only the grant of a lock waits for the agreed time", async () => {
  const sites = new Sites(subjectOf({ protocol: "destiny", n: 5, slow: 0 }).protocol, 5);
  const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
  const leases = new LeaseService(port.store);
  const renewals: unknown[] = [];
  const lockAndUnlock = async (): Promise<void> => {
    const { id } = (await leases.grant(decoded("GrantRequest", { ttl: 30 }))) as { id: number };
    const lease: LeaseRequest = decoded("LeaseRequest", { id });
    const call = { drained: () => undefined };
    const send = (answer: unknown) => renewals.push(answer);
    void leases.keepAlive({ call, requests: [lease], send } as never);
    await new Promise<void>((resolve) => sites.cluster.timing.after(1, resolve));
    await port.call("put", { key: Buffer.from("lock"), lease: id });
    await leases.revoke(lease);
  };
  await sites.roundTrips(lockAndUnlock);
  expect(await sites.roundTrips(lockAndUnlock)).toBeLessThanOrEqual(9.2);
  expect(renewals).toMatchObject([{ ttl: 30 }, { ttl: 30 }]);
});
