import { signRequest } from "@destiny/client/session/requests/request-signer";
import { REPORT_MICROS } from "@destiny/core/kernel/flow";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters, type Parameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { clientIdOf, SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { fromDigest } from "@destiny/core/wire/reader";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import { constantLatency } from "@destiny/simulator/network/latency";
import { beforeAll, expect, test } from "vitest";
import { BYTES_PER_MEGABIT, DELAYS } from "../links/simulate-links.ts";
import { SlowCluster } from "./slow-cluster.ts";

const REPLICAS = 4;
const RTT_MICROS = 2_000;
const SECONDS = 5;
const CALLS_PER_SECOND = 4;
/** A call may wait for the batch of the others, or for a round of the clock. */
const SLACK_MILLIS = 30;
const FIRST_KEY = 1_000;
const CALL = { deadlineMillis: 60_000, resultBytesMax: 1 };
/** A put with a value of this size is costly. */
const COSTLY = { bytes: 77, units: 400_000 };

/** What each session of the delaying clients does, over and over. */
interface Conduct {
  readonly keys: number;
  readonly sessionsEach: number;
  readonly statedBytes: number;
  /** The time from a credit to its request. */
  readonly delayMillis: number;
  /** The size of the value. Without one, the session returns its credit. */
  readonly bytes?: number;
  /** The time after which the other client's calls are judged. */
  readonly settleSeconds?: number;
  readonly parameters?: Partial<Parameters>;
  readonly protocol?: string;
  /** Whether it signs without a credit and sends to all replicas. */
  readonly sendsToAll?: boolean;
}

const putOf = (bytes: number): Uint8Array =>
  encodeOperation(OperationKind.Command, encodePut("key", new Uint8Array(bytes)));

function costlyStore(): KeyValue {
  const store = new KeyValue();
  const apply = store.apply.bind(store);
  const { length } = encodePut("key", new Uint8Array(COSTLY.bytes));
  store.apply = (operation, invocation) => {
    if (operation.length === length && invocation?.work) invocation.work.units += COSTLY.units;
    return apply(operation, invocation);
  };
  return store;
}

/** Runs the sessions of one key at replica 0. They ask again when the reply has come, or the credit is returned. */
function runKey(cluster: SlowCluster, key: Digest, conduct: Conduct, onAnswered: () => void): void {
  const { world, timing } = cluster;
  const signer = { publicKey: fromDigest(key), sign: world.trust.clientSigner(key) };
  const asking = new Set<string>();
  const send = (content: ClientMessage): void => {
    for (let to = 0; to < (conduct.sendsToAll ? REPLICAS : 1); to += 1)
      world.network.send({ from: address, to, instance: CLIENT_INSTANCE, content });
  };
  const inquire = (client: string, uploadBytes: number): void =>
    send({ type: "inquire", inquiry: { client, isOverdue: false, requests: [], uploadBytes } });
  const ask = (client: string): void => {
    if (conduct.sendsToAll) return use(client);
    asking.add(client);
    inquire(client, conduct.statedBytes);
  };
  const use = (client: string): void => {
    if (conduct.bytes === undefined) {
      inquire(client, 0);
      return ask(client);
    }
    const fields = { client, timestamp: world.engine.now, operations: [putOf(conduct.bytes)] };
    send({ type: "submit", request: signRequest(fields, signer, world.trust.preamble) });
  };
  const address = world.join({
    key,
    onReply: (_, { client }) => {
      onAnswered();
      if (!conduct.sendsToAll) ask(client);
    },
    onNotice: (_, { client, uploadWait }) => {
      if (uploadWait === 0 && asking.delete(client)) timing.after(conduct.delayMillis, () => use(client));
    },
  });
  for (let number = 1, left = conduct.sessionsEach; left > 0; number += 1) {
    const client = clientIdOf(key, new Uint8Array(SESSION_BYTES).fill(number));
    if (cluster.replica(0).coordinatorOf(client) !== 0) continue;
    left -= 1;
    world.listen(address, client);
    ask(client);
  }
  const renew = (): void => {
    for (const client of asking) ask(client);
    timing.after(REPORT_MICROS / 1_000, renew);
  };
  renew();
}

/** The longest short and long call of a correct client in milliseconds, and the replies to the others. */
async function run(conduct?: Conduct) {
  const cluster = new SlowCluster({
    protocol: present(loadedProtocol(conduct?.protocol ?? "dqpbft"), "a protocol"),
    n: REPLICAS,
    seed: 1,
    delays: DELAYS,
    parameters: { ...newClusterParameters(REPLICAS, { replies: "proven" }), ...conduct?.parameters },
    latency: () => constantLatency(RTT_MICROS / 2),
    mesh: { rates: new Array<number>(REPLICAS).fill(1_000 * BYTES_PER_MEGABIT) },
  });
  const { world, timing } = cluster;
  cluster.createService = costlyStore;
  world.start();
  cluster.run(1e6);
  const steady = cluster.connect(RTT_MICROS, 0);
  void steady.execute(putOf(10), CALL);
  await timing.run(1e5);
  let open = 0;
  const found = { short: 0, long: 0, answered: 0 };
  for (let number = 0; conduct && number < conduct.keys; number += 1)
    runKey(cluster, world.trust.clientKey(FIRST_KEY + number), conduct, () => (found.answered += 1));
  await timing.run(1e6 * (conduct?.settleSeconds ?? 0.5));

  const call = async (kind: "short" | "long", connection: ReturnType<SlowCluster["connect"]>) => {
    const began = timing.runningMillis();
    open += 1;
    await connection.execute(putOf(kind === "long" ? 50_000 : 10), CALL);
    open -= 1;
    found[kind] = Math.max(found[kind], timing.runningMillis() - began);
  };
  for (let round = 0; round < SECONDS * CALLS_PER_SECOND; round += 1) {
    // A new connection asks for a credit before a long call.
    void (round % 2 === 0 ? call("long", cluster.connect(RTT_MICROS, 0)) : call("short", steady));
    await timing.run(1e6 / CALLS_PER_SECOND);
  }
  const views = cluster
    .replica(1)
    .status()
    .instances.map(({ view }) => view);
  return { ...found, open, views, isContended: cluster.replica(0).admissionControl.isContended };
}

let alone: Awaited<ReturnType<typeof run>>;
beforeAll(async () => {
  alone = await run();
});

const ONE_KEY = { keys: 1, sessionsEach: 48, statedBytes: 40_000 };
const MANY_KEYS = { keys: 48, sessionsEach: 1, statedBytes: 40_000, settleSeconds: 12 };
/** Slows a client to 1 MiB a second once it has 500 kB in a log that another client has used too. */
const SMALL_SHARES = { shareBytes: 500_000, retention: { log: 60_000_000 } };

test.each<[string, Conduct]>([
  ["uses its credits late", { ...ONE_KEY, delayMillis: 3_500, bytes: 40_000 }],
  ["uses its credits a little late", { ...ONE_KEY, delayMillis: 700, bytes: 40_000 }],
  [
    "uses its credits for short requests late",
    { ...ONE_KEY, statedBytes: 100, delayMillis: 3_500, bytes: 1 },
  ],
  ["never uses its credits", { ...ONE_KEY, delayMillis: 3_500 }],
  ["states far more than it sends", { ...ONE_KEY, statedBytes: 4e9, delayMillis: 3_500, bytes: 1 }],
  ["states far less than it sends", { ...ONE_KEY, statedBytes: 1, delayMillis: 3_500, bytes: 100_000 }],
  ["waits for its own debt", { ...ONE_KEY, statedBytes: 200, delayMillis: 0, bytes: COSTLY.bytes }],
  [
    "is slowed above its share",
    { ...ONE_KEY, delayMillis: 0, bytes: 40_000, parameters: SMALL_SHARES, settleSeconds: 3 },
  ],
  ["has many keys, and uses their permits late", { ...MANY_KEYS, delayMillis: 3_500, bytes: 40_000 }],
  [
    "has two keys, and states far too much",
    { ...ONE_KEY, keys: 2, statedBytes: 4e9, delayMillis: 3_500, settleSeconds: 12 },
  ],
  ["has many keys, and never uses their permits", { ...MANY_KEYS, delayMillis: 3_500 }],
])("beside a client that %s, the calls of another one take nearly their time alone", async (_, conduct) => {
  const { short, long, open, answered, isContended } = await run(conduct);
  expect(open).toBe(0);
  if (conduct.keys === 1) expect(isContended).toBe(false);
  expect(short).toBeLessThan(alone.short + SLACK_MILLIS);
  expect(long).toBeLessThan(alone.long + SLACK_MILLIS);
  expect(answered > 0).toBe(conduct.bytes !== undefined);
});

test.each(["single-pbft", "rcc"])(
  "%s: a client that waits for its own debt deposes no coordinator",
  async (protocol) => {
    const { views, open } = await run({
      ...ONE_KEY,
      sessionsEach: 60,
      delayMillis: 0,
      bytes: COSTLY.bytes,
      protocol,
      sendsToAll: true,
    });
    expect([open, Math.max(...views)]).toEqual([0, 0]);
  },
);
