import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort, keysWith } from "./store/etcd-port.ts";

test.each([
  ["dqpbft", 4],
  ["destiny", 5],
])(
  "%s with %i replicas: the round trips of a put of 1 MB and a list of 6 MB, at a site without the primary",
  async (protocol, n) => {
    const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n);
    const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
    const value = Buffer.alloc(1_000_000);
    const short = { key: Buffer.from("/0"), value: value.subarray(0, 1_000) };
    let put = await sites.roundTrips(() => port.call("put", short));
    for (const key of "123456")
      put = await sites.roundTrips(() => port.call("put", { key: Buffer.from(`/${key}`), value }));
    await sites.roundTrips(() => port.call("range", short));
    const list = await sites.roundTrips(async () =>
      expect((await port.call("range", keysWith("/"))).kvs?.length).toBe(7),
    );
    expect(put).toBeLessThan(3.4);
    expect(list).toBeLessThan(3.4);
    expect(await sites.roundTrips(() => port.call("range", keysWith("/")))).toBeLessThan(2.4);
  },
);
