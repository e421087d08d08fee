import { EventStream } from "@destiny/client/events/event-stream";
import { Notifier } from "@destiny/gateway/etcd/notifier";
import { ofType } from "@destiny/gateway/store/ask-store";
import { pause } from "@destiny/system/time/waits";
import { expect, test } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";
import { EtcdPort, keysWith } from "./store/etcd-port.ts";

const KEY = Buffer.from("k/timed");

/** A gateway's watch and a library's stream of one prefix, at a site without the primary. */
async function watched(protocol: string, n: number) {
  const sites = new Sites(subjectOf({ protocol, n, slow: 0 }).protocol, n);
  const { timing } = sites.cluster;
  const client = sites.connect(1);
  const port = new EtcdPort(client, 30_000, (error) => expect.unreachable(String(error)));
  const put = (key: Uint8Array) => port.call("put", { key, value: key });
  await sites.roundTrips(() => put(Buffer.from("first")));
  const watch = new Notifier();
  const stream = new Notifier();
  port.watch(({ events }) => events?.some(({ kv }) => KEY.equals(kv.key)) && watch.notify())({
    create: keysWith("k/"),
  });
  const follow = async (): Promise<void> => {
    for await (const key of new EventStream(client.reader, { present: (event) => event.key }))
      if (KEY.equals(key)) stream.notify();
  };
  void follow();
  /** The milliseconds from a put's reply until both have its event. */
  const lag = async (): Promise<number> => {
    let replied = 0;
    let told = 0;
    const now = (): number => timing.runningMillis();
    await sites.roundTrips(async () => {
      [told, replied] = await Promise.all([
        Promise.all([watch.wait(), stream.wait()]).then(now),
        put(KEY).then(now),
      ]);
    });
    return told - replied;
  };
  return { timing, put, lag };
}

test.each([
  { protocol: "dqpbft", n: 4 },
  { protocol: "destiny", n: 5 },
])("$protocol: over 100 ms links, an event comes with the reply to its put", async ({ protocol, n }) => {
  const { timing, put, lag } = await watched(protocol, n);
  expect(await lag()).toBeLessThan(15);
  await timing.run(11_000_000);
  expect(await lag(), "after a long wait").toBeLessThan(15);
  for (let i = 0; i < 70; i += 1) void pause(timing, 20 * i).then(() => put(Buffer.from(`k/${i}`)));
  expect(await lag(), "beside 50 watched puts a second").toBeLessThan(15);
});

test("the calls of etcd3's lock and unlock take three agreements", async () => {
  const sites = new Sites(subjectOf({ protocol: "dqpbft", n: 4, slow: 0 }).protocol, 4);
  const port = new EtcdPort(sites.connect(1), 30_000, (error) => expect.unreachable(String(error)));
  const { store } = port;
  const lockAndUnlock = async (): Promise<void> => {
    const { answer } = await store.ask(
      { type: "lease", request: { type: "grant", ttlMillis: 30_000 } },
      "lease",
    );
    const { lease } = ofType(answer.result, "lease");
    const renewal = store.execute({ type: "lease", request: { type: "keepAlive", lease } });
    await pause(store.timing, 2);
    await port.call("put", { key: KEY, lease });
    await Promise.all([renewal, store.execute({ type: "lease", request: { type: "revoke", lease } })]);
  };
  // The first grant shows the replicas that such calls need the time.
  await sites.roundTrips(lockAndUnlock);
  expect(await sites.roundTrips(lockAndUnlock)).toBeLessThan(9);
});
