import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { isBefore } from "@destiny/core/replica/base/order-position";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterEach, beforeEach, expect, test } from "vitest";

/** The position of every write of a {@link GatewayBed}. */
const POSITION = { seq: 1, entry: 0 };
const CLUSTER = "63".repeat(8);
const READ_ONLY = JSON.stringify({ success: [{ get: "a" }] });
let bed: GatewayBed;
let submitted: number;

beforeEach(async () => {
  const store = new StoreInMemory();
  const { service, events } = store;
  const execute: StoreInMemory["execute"] = (...given) => {
    submitted += 1;
    return store.execute(...given);
  };
  bed = await GatewayBed.open({ service, events, execute }, { deadlineMillis: 500 });
  bed.source = {
    admits: () => true,
    hasReached: (position) => !isBefore(POSITION, position),
    open({ operation, caller, after, reply }) {
      if (!isBefore(POSITION, after)) reply({ ...POSITION, outcome: store.execute(operation, caller) });
    },
    cancel: () => {},
  };
  await bed.ask("PUT /kv/a", "1");
  // The first range builds the index, through the order.
  expect((await bed.ask("GET /kv?consistency=local")).body).toMatchObject({ entries: [{ key: "a" }] });
  submitted = 0;
});

afterEach(async () => {
  await bed.close();
  expect(bed.unexpected).toEqual([]);
});

test.each([["GET /kv/a?"], ["GET /kv/a?revisions&"], ["GET /kv?prefix=a&"], ["POST /txn?", READ_ONLY]])(
  "%s submits one barrier, and nothing as a local read",
  async (line, body?: string) => {
    const local = await bed.ask(`${line}consistency=Local&token=${CLUSTER}-1-0`, body);
    expect([local.status, submitted]).toEqual([200, 0]);
    expect([await bed.ask(`${line}consistency=linearizable`, body), submitted]).toEqual([local, 1]);
  },
);

test("every write gives a token", async () => {
  const { id } = (await bed.ask("POST /leases?ttlMillis=5000")).body as { id: number };
  const lock = `/locks/l?lease=${id}`;
  for (const line of [
    ...["PUT /kv/b", "DELETE /kv/b", "DELETE /kv?prefix=a", "POST /leases?ttlMillis=5000"],
    ...[`POST ${lock}`, `DELETE ${lock}`, `POST /leases/${id}`, `DELETE /leases/${id}`],
  ])
    expect((await bed.send(line)).headers.get("Destiny-Token"), line).toBe(`${CLUSTER}-1-0`);
});

test.each([
  ["GET /kv/a?consistency=stale", "bad-query", /linearizable or local/],
  ["GET /kv/a?consistency=local&token=", "bad-token", /Destiny-Token/],
  [`GET /kv/a?consistency=local&token=${CLUSTER}-1-65536`, "bad-token", /Destiny-Token/],
  [`GET /kv/a?consistency=local&token=${"0".repeat(16)}-1-0`, "bad-token", /before a restore/],
  [`GET /kv/a?token=${"0".repeat(16)}-1-0`, "bad-token", /before a restore/],
  ["PUT /kv/a?consistency=local", "bad-path", /no other parameter/],
  ["DELETE /kv?prefix=a&consistency=local", "bad-path", /no other parameter/],
  ["POST /txn?consistency=local", "bad-query", /can write/],
])("%s is refused", async (line, code, message) => {
  const body = line.startsWith("POST") ? JSON.stringify({ failure: [{ delete: "a" }] }) : undefined;
  expect(await bed.ask(line, body)).toMatchObject({
    status: 400,
    code,
    message: expect.stringMatching(message),
  });
  expect(submitted).toBe(0);
});

test("a condition on a key's revisions is refused wherever the parameter stands", async () => {
  const { status } = await bed.ask("GET /kv/a?consistency=local&revisions", undefined, { "If-Match": '"x"' });
  expect(status).toBe(400);
});

test("reads wait for a token until the deadline, and only a limited number of them", async () => {
  const reads = [1, 2, 3].map(() => bed.send(`GET /kv/a?consistency=local&token=${CLUSTER}-2-0`));
  expect((await Promise.all(reads)).map(({ status }) => status).sort()).toEqual([503, 504, 504]);
});

// Other systems have only one IPv4 address on loopback.
test.runIf(process.platform === "linux")(
  "the waiting reads of one address leave room for another address",
  async () => {
    const path = `/kv/a?consistency=local&token=${CLUSTER}-2-0`;
    const reads = [1, 2, 3].map(() => bed.send(`GET ${path}`));
    expect((await Promise.race(reads)).status).toBe(503);
    const other = get(`${bed.origin}${path}`, { localAddress: "127.0.0.2", agent: false });
    const [response] = (await once(other, "response")) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(504);
    await Promise.all(reads);
  },
);

test("a machine that runs no replica orders linearizable reads, and refuses local ones", async () => {
  bed.source = null;
  expect([(await bed.ask("GET /kv/a")).body, submitted]).toEqual(["1", 1]);
  expect(await bed.ask("GET /kv/a?consistency=local")).toMatchObject({ status: 503, code: "not-serving" });
});
