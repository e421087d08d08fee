import { DeadlineError } from "@destiny/client/client-errors";
import { encodeGet, encodePut } from "@destiny/core/key-value/plain-operations";
import { type ClientRead, ReadTopic } from "@destiny/core/replica/base/read-source";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { pause } from "@destiny/system/time/waits";
import { expect, test, vi } from "vitest";
import { subjectOf } from "../campaign/subject.ts";
import { Sites } from "./round-trips.ts";

const STEP_MILLIS = 100;
const VALUE = new Uint8Array(200_000);

/** A client whose coordinator, replica 1, holds back its answers to reads while bytes arrive. */
async function start() {
  const sites = new Sites(subjectOf({ protocol: "destiny", n: 3, slow: 0 }).protocol, 3);
  const { cluster } = sites;
  const client = sites.connect(1);
  const put = (value = Uint8Array.of(1)) =>
    client.calls.execute(encodeOperation(OperationKind.Command, encodePut("key", value)), {
      deadlineMillis: 30_000,
    });
  await sites.roundTrips(() => put(VALUE));
  const query = encodeOperation(OperationKind.Query, encodeGet("key"));
  const get = (deadlineMillis = 30_000) =>
    client.calls.execute(query, { deadlineMillis, mayBeUnanimous: true });
  await sites.roundTrips(get);

  const receive = async (bytesPerSecond: number, seconds: number): Promise<void> => {
    for (let millis = 0; millis < 1_000 * seconds; millis += STEP_MILLIS) {
      client.line.onBytes(client, (bytesPerSecond * STEP_MILLIS) / 1_000, true);
      await pause(client.timing, STEP_MILLIS);
    }
    client.line.onBytes(client, 0, false);
  };
  const holdAnswers = (bytesPerSecond: number, seconds: number): void => {
    const { reads } = cluster.replica(1);
    const open = reads.open.bind(reads);
    vi.spyOn(reads, "open").mockImplementationOnce((read: ClientRead) =>
      open({
        ...read,
        reply: (outcome) => void receive(bytesPerSecond, seconds).then(() => read.reply(outcome)),
      }),
    );
  };
  const seconds = async (call: () => Promise<unknown>): Promise<number> =>
    (await sites.roundTrips(call)) / 10;
  return { cluster, client, put, get, receive, holdAnswers, seconds };
}

test("a query's long result travels once, and the next query needs no slot either", async () => {
  const { get, holdAnswers, seconds } = await start();
  holdAnswers(20_000, 10);
  for (const _ of [1, 2]) await seconds(async () => expect((await get()).vouched).toBeDefined());
});

test("a collector that drips holds a query no longer than a silent one", async () => {
  const { get, holdAnswers, seconds } = await start();
  holdAnswers(100, 40);
  expect(await seconds(get)).toBeLessThan(2);
});

test("a collector that floods costs one query its time, which does not grow", async () => {
  const { get, holdAnswers, seconds } = await start();
  holdAnswers(1e8, 50);
  expect(await seconds(() => expect(get(5_000)).rejects.toThrow(DeadlineError))).toBeCloseTo(5, 1);
  expect(await seconds(get)).toBeLessThan(1);
});

test.each([
  { rate: 50_000, asked: 0 },
  { rate: 100, asked: 1 },
])("a certified read asks $asked further replicas while $rate bytes/s arrive", async ({ rate, asked }) => {
  const { cluster, client, receive, seconds } = await start();
  const opened = [0, 1, 2].map((id) => vi.spyOn(cluster.replica(id).reads, "open").mockReturnValue());
  const done = new AbortController();
  await seconds(async () => {
    const options = { accepts: () => true, signal: done.signal, first: 1 };
    const read = client.reader.read(ReadTopic.Sealing, new Uint8Array(0), options);
    await receive(rate, 8);
    done.abort();
    await expect(read).rejects.toThrow();
  });
  expect(opened.filter((spy) => spy.mock.calls.length > 0)).toHaveLength(1 + asked);
});

test("a call stays with a coordinator whose reply may be behind other bytes, and leaves it afterwards", async () => {
  const { cluster, client, put, receive, seconds } = await start();
  cluster.linksOf(client).cut.add(1);
  const took = await seconds(() =>
    Promise.all([put(), receive(50_000, 10).then(() => expect(client.coordinator).toBe(1))]),
  );
  expect(took).toBeLessThan(15);
  expect(client.coordinator).not.toBe(1);
});
