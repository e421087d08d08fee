import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort } from "./store/etcd-port.ts";

test.each([
  { protocol: "dqpbft", n: 4 },
  { protocol: "destiny", n: 5 },
])("$protocol: beside 50 puts a second, a put takes at most 2.8 round trips", async ({ protocol, n }) => {
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n);
  const { timing } = sites.cluster;
  const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
  const put = () => port.call("put", { key: Buffer.from("key"), value: Buffer.alloc(512) });
  const trips: number[] = [];
  const timedPut = async (): Promise<void> => {
    const began = timing.runningMillis();
    await put();
    trips.push(Math.round((timing.runningMillis() - began) / 10) / 10);
  };
  await sites.roundTrips(put);

  for (let millis = 0; millis < 2_200; millis += 20) timing.after(millis, () => void put());
  for (let i = 0; i < 9; i += 1) timing.after(1_000 + 147 * i, () => void timedPut());
  await timing.run(2_600_000);

  expect(trips).toHaveLength(9);
  expect(Math.max(...trips)).toBeLessThanOrEqual(2.8);
});
