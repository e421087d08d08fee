import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { encodeNotice } from "@destiny/core/wire/clients/client-link";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { ClusterDescription } from "../cluster-description.ts";
import { LinkPool } from "../links/link-pool.ts";
import { ProofVerifier } from "../proof-verifier.ts";
import { Ranking } from "../ranking/ranking.ts";
import { chooseFrom, drawNearest, findNearer, keepNearest } from "./nearest.ts";
import { openClient } from "./open-client.ts";

const scripted = new ScriptedCluster(3);
const open: { close(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(open.splice(0).map((each) => each.close()));
});

/** Three replicas, each so far away, and those that say that they are crowded. */
async function replicasAt(
  millis: readonly number[],
  crowded: readonly number[] = [],
  assigns = true,
): Promise<ClusterDescription> {
  const fakes = await Promise.all(millis.map((_, id) => FakeReplica.listen(id)));
  open.push(...fakes);
  for (const [id, fake] of fakes.entries()) {
    fake.script = (message, send) => {
      if (message.type !== "hello") return;
      const { client } = message;
      const coordinator = defaultCoordinatorOf(client, fakes.length);
      const queue = {
        wait: 0,
        batchBytes: 0,
        isProgressing: false,
        ...(crowded.includes(id) && { isContended: true as const }),
      };
      const notice = { client, latest: 0, assigns, queue };
      send(encodeFrame(encodeNotice(notice)));
      const welcome = (): void => send({ type: "welcome", replica: id, coordinator });
      if (millis[id] === 0) welcome();
      else setTimeout(welcome, millis[id]);
    };
  }
  return scripted.description(fakes.map(({ address }) => address));
}

test("a new client has the nearest replica for its coordinator", async () => {
  // A pause of this process that outlasts the delays would make all three answers arrive together.
  const cluster = await replicasAt([100_000, 100_000, 0]);
  const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);
  const client = await openClient({ cluster, proofs });
  open.push(client);
  expect(client.coordinator).toBe(2);
});

test.each([{}, { seed: new Uint8Array(32) }])(
  "a client goes on with the hello of its probe (%#)",
  async (key) => {
    const cluster = await replicasAt([100_000, 100_000, 0]);
    const fakes = open.filter((each) => each instanceof FakeReplica);
    const connections = () => fakes.map((fake) => fake.connections);
    const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);

    const client = await openClient({ cluster, proofs, retryMillis: 8_000, ...key });
    client.submit(Uint8Array.of(1)).catch(() => undefined);

    await expect.poll(() => fakes[2]?.received.map(({ type }) => type)).toEqual(["hello", "submit"]);
    await expect.poll(connections).toEqual([0, 0, 1]);
    await client.close();
    await expect.poll(connections).toEqual([0, 0, 0]);
  },
);

test("a client ranks the other replicas by the round trips of its probes", async () => {
  const cluster = await replicasAt([0, 100_000, 100]);
  const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);
  const orderOfNewClient = async (): Promise<number[]> => {
    const client = await openClient({ cluster, proofs });
    open.push(client);
    await vi.waitUntil(() => client.ranking.roundTrip(1) > 0, 60_000);
    return client.ranking.besides(0);
  };
  await expect.poll(orderOfNewClient).toEqual([2, 1]);
});

test.each([
  { sent: 1, trip: 100_000, seeks: true },
  { sent: 0, trip: 100_000, seeks: false },
  { sent: 1, trip: 1_000, seeks: false },
])("after $sent messages to a coordinator at $trip µs, a client probes again: $seeks", async (row) => {
  const client = { cluster: await replicasAt([0, 0, 0]), coordinator: 0, ranking: new Ranking(3) };
  client.ranking.onRoundTrip(0, row.trip);
  const dial = vi.spyOn(LinkPool.prototype, "open").mockReturnValue(null);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const key = openEd25519().keyFromSeed(new Uint8Array(32));
  const links = { sentCount: 0 };
  const end = new AbortController();
  keepNearest(client, { key, links, prefer() {}, signal: end.signal, isPlaced: true });
  links.sentCount += row.sent;
  vi.advanceTimersToNextTimer();
  end.abort();
  expect(dial.mock.calls.length > 0).toBe(row.seeks);
});

test("or the one that its program names", async () => {
  const cluster = await replicasAt([0, 0, 0]);
  const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);
  for (const coordinator of [0, 1, 2]) {
    const client = await openClient({ cluster, proofs, coordinator });
    open.push(client);
    expect(client.coordinator).toBe(coordinator);
  }
  for (const coordinator of [3, -1, 0.5, Number.NaN, "near" as "nearest"]) {
    await expect(openClient({ cluster, proofs, coordinator })).rejects.toThrow(/"nearest", "assigned", or/);
  }
});

test("clients in one place choose the same replica, but none that is crowded if there is another", () => {
  const trips = new Map([2, 1, 0, 3].map((replica) => [replica, replica === 0 ? 50_000 : 1_000 * replica]));
  const choices = (...crowded: number[]): Set<number | undefined> =>
    new Set(Array.from({ length: 60 }, () => chooseFrom({ trips, crowded: new Set(crowded) })));
  expect(choices()).toEqual(new Set([1]));
  expect(choices(1)).toEqual(new Set([2]));
  expect(choices(1, 2, 3)).toEqual(new Set([1, 2, 3]));
});

test("replicas say in time whether they are crowded", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = await replicasAt([0, 0, 100_000], [0]);
  // The two near replicas answer together, the crowded one first, however long their handshakes have taken.
  const answers = new Map<number, () => void>();
  for (const [id, fake] of open
    .filter((each) => each instanceof FakeReplica)
    .slice(0, 2)
    .entries()) {
    const { script } = fake;
    fake.script = (...given) => {
      answers.set(id, () => script(...given));
      if (answers.size === 2) for (const each of [0, 1]) answers.get(each)?.();
    };
  }
  expect(await drawNearest(cluster, AbortSignal.timeout(60_000))).toBe(1);
});

test("a client with a key of its own finds a replica that is clearly nearer, and no other", async () => {
  const cluster = await replicasAt([300, 600, 0]);
  const client = openEd25519().keyFromSeed(new Uint8Array(32));
  const { signal } = new AbortController();
  // A pause of this process makes the round trips equal, and the client rightly stays.
  await expect.poll(() => findNearer(cluster, client, 0, signal)).toBe(2);
  expect(await findNearer(cluster, client, 2, signal)).toBeUndefined();
  expect(await findNearer(cluster, client, 2, AbortSignal.abort())).toBeUndefined();
});

test("if no replica answers, none is the nearest, and nobody waits for long", async () => {
  const cluster = await replicasAt([0, 0, 0]);
  await Promise.all(open.splice(0).map((each) => each.close()));
  expect(await drawNearest(cluster, AbortSignal.timeout(60_000))).toBeUndefined();
  const silent = await replicasAt([100_000, 100_000, 100_000]);
  expect(await drawNearest(silent, AbortSignal.timeout(50))).toBeUndefined();
});

test("where a client's id selects its leader, new clients take the leaders in turn", async () => {
  const cluster = await replicasAt([0, 0, 0], [], false);
  const draw = (): Promise<unknown> => drawNearest(cluster, AbortSignal.timeout(30_000));
  await expect.poll(async () => new Set([await draw(), await draw(), await draw()]).size).toBe(3);
});
