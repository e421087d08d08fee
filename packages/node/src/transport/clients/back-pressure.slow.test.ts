import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { connect, type TLSSocket } from "node:tls";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { type Link, LinkPool } from "@destiny/client/links/link-pool";
import { bindingOf } from "@destiny/client/links/open-tls";
import { encodeClientMessage } from "@destiny/core/wire/clients/client-protocol";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLUSTER, FIRST_EPOCH, numberedClient } from "@destiny/testkit/client/numbered-clients";
import { afterEach, beforeAll, expect, test, vi } from "vitest";
import { createReplicaCertificate, type ReplicaCertificate } from "../../identity/certificates.ts";
import { ClientServer } from "./client-server.ts";
import type { ClientFault, ClientLimits } from "./options.ts";

const MEBIBYTE = 1_048_576;
const hellos = new Map<string, ReturnType<typeof numberedClient>>();
function nameOf(number: number): string {
  const made = numberedClient(number);
  hellos.set(made.client, made);
  return made.client;
}
const STRANGER = nameOf(-1);

let certificate: ReplicaCertificate;
let closing: (() => unknown)[] = [];

beforeAll(async () => {
  certificate = await createReplicaCertificate({ replica: 0, cluster: "test", hosts: ["127.0.0.1"] });
});
afterEach(async () => {
  for (const close of closing.reverse()) await close();
  closing = [];
});

function until(condition: () => boolean): Promise<unknown> {
  return vi.waitUntil(condition, { timeout: 50_000, interval: 5 });
}

async function open(limits: Partial<ClientLimits> = {}, port = 0) {
  const faults: ClientFault[] = [];
  const submitted: string[] = [];
  const server = await ClientServer.open({
    replica: 0,
    cluster: CLUSTER,
    listen: { host: "127.0.0.1", port },
    limits,
    certPem: certificate.certPem,
    keyPem: certificate.keyPem,
    epochs: FIRST_EPOCH,
    coordinatorOf: () => 0,
    noticeFor: (client) => ({ client, latest: 0, assigns: true }),
    admits: (client) => client !== STRANGER,
    onSubmit: ({ client }) => submitted.push(client) > 0,
    onAssign: () => undefined,
    report: (fault) => void faults.push(fault),
  });
  closing.push(() => server.close());
  return { server, faults, submitted };
}

function poolOf({ port }: ClientServer): LinkPool {
  const address = { id: 0, clientHost: "127.0.0.1", clientPort: port, fingerprint: certificate.fingerprint };
  return new LinkPool({ replicas: [address] } as unknown as ClusterDescription);
}

function submitOf(client: string, bytes: number): Uint8Array {
  const fields = { client, timestamp: 1, operations: [new Uint8Array(bytes)] };
  const request = Request.create(fields, digestOf, () => new Uint8Array(64));
  return encodeClientMessage({ type: "submit", request });
}

function replyOf(client: string, bytes: number): Reply {
  return { type: "plain", client, timestamp: 1, seq: 1, entry: 0, results: [new Uint8Array(bytes)] };
}

function join(pool: LinkPool, client: string) {
  const seen = { downs: [] as string[], replies: 0 };
  const events = {
    up: () => undefined,
    notice: () => undefined,
    down: (_: number, { message }: Error) => void seen.downs.push(message),
    message: () => {
      seen.replies += 1;
    },
  };
  const link = pool.open(0, { ...hellos.get(client)!, events }) as Link;
  closing.push(() => link.close());
  return { link, seen };
}

/** A connection that has said hello and reads nothing. */
async function socketOf({ port }: ClientServer, client: string): Promise<TLSSocket> {
  const socket = connect({
    host: "127.0.0.1",
    port,
    rejectUnauthorized: false,
    ALPNProtocols: [CLIENT_PROTOCOL],
  });
  socket.on("error", () => undefined);
  await once(socket, "secureConnect");
  const channel = { fingerprint: certificate.fingerprint, binding: bindingOf(socket) };
  socket.write(encodeFrame(hellos.get(client)!.signHello(channel)));
  closing.push(() => socket.destroy());
  return socket;
}

test("10,000 clients of one pool connect, and come back after a restart of the server", async () => {
  const { server } = await open();
  const pool = poolOf(server);
  const clients = Array.from({ length: 10_000 }, (_, number) => join(pool, nameOf(number)));
  const allUp = () => until(() => clients.every(({ link }) => link.up));
  await allUp();
  expect(server.statistics()).toMatchObject({ clients: 10_000, connections: 40 });
  await server.close();
  await until(() => clients.every(({ link }) => !link.up));
  const again = await open({}, server.port);
  await allUp();
  expect(again.server.statistics()).toMatchObject({ clients: 10_000, connections: 40 });
});

test("clients that come and go never close the connection of a client that stays", async () => {
  const { server, faults } = await open();
  const pool = poolOf(server);
  const staying = join(pool, nameOf(0));
  await until(() => staying.link.up);
  for (let round = 0; round < 6; round += 1) {
    // Half of each round's names are those of the round before.
    const guests = Array.from({ length: 100 }, (_, i) => join(pool, nameOf(1 + round * 50 + i)));
    await until(() => guests.every(({ link }) => link.up));
    for (const { link } of guests) link.close();
  }
  server.send(nameOf(1), {
    type: "refusal",
    client: nameOf(1),
    timestamp: 5,
    code: RefusalCode.Busy,
    coordinator: 0,
  });
  server.send(nameOf(0), replyOf(nameOf(0), 1));
  await until(() => staying.seen.replies === 1);
  expect([...staying.seen.downs, ...faults]).toEqual([]);
});

test("a refused client does not keep others from a shared connection, even if it comes first", async () => {
  const pool = poolOf((await open()).server);
  const stranger = join(pool, STRANGER);
  const admitted = join(pool, nameOf(1));
  await until(() => admitted.link.up && stranger.seen.downs.length === 2);
  expect(stranger.seen.downs[1]).toMatch(/not in the genesis/);
  expect(admitted.link.up).toBe(true);
});

test.each([
  [{ connectionsMax: 1 }, /limit of 1 client connections \(limits.clientConnectionsMax/],
  [{ clientsMax: 1 }, /limit of 1 connected clients/],
])("a refusal at %o names the limit", async (limits, words) => {
  const { server, submitted } = await open(limits);
  const first = join(poolOf(server), nameOf(1));
  await until(() => first.link.up);
  first.link.send(submitOf(nameOf(1), 1));
  await until(() => submitted.length === 1);
  const second = join(poolOf(server), nameOf(2));
  await until(() => second.seen.downs.length > 0);
  expect(second.seen.downs[0]).toMatch(words);
  expect(first.seen.downs).toEqual([]);
});

test("a client that reads gets all replies of a burst above its backlog limit", async () => {
  const { server, faults } = await open();
  const { link, seen } = join(poolOf(server), nameOf(1));
  await until(() => link.up);
  for (let i = 0; i < 8; i += 1) server.send(nameOf(1), replyOf(nameOf(1), 3 * MEBIBYTE));
  await until(() => seen.replies === 8 || faults.length > 0);
  expect(faults).toEqual([]);
});

test("requests of a client with too many unread replies wait until it reads", async () => {
  const { server, submitted } = await open({ backlogBytesMax: MEBIBYTE });
  const socket = await socketOf(server, nameOf(1));
  socket.write(encodeFrame(submitOf(nameOf(1), 1)));
  await until(() => submitted.pop() !== undefined);
  for (let i = 0; i < 8; i += 1) server.send(nameOf(1), replyOf(nameOf(1), 3 * MEBIBYTE));
  socket.write(encodeFrame(submitOf(nameOf(1), 1)));
  await pause(100);
  expect(submitted).toEqual([]);
  socket.resume();
  await until(() => submitted.length === 1);
});

test("large requests wait while incomplete frames fill their budget, and small requests pass", async () => {
  const limits = { incompleteBytesMax: 600_000, blockingFrameTimeoutMillis: 1_000 };
  const { server, submitted, faults } = await open(limits);
  const large = await socketOf(server, nameOf(2));
  const small = await socketOf(server, nameOf(3));
  (await socketOf(server, nameOf(1))).write(encodeFrame(submitOf(nameOf(1), 500_000)).subarray(0, 50_000));
  await until(() => server.statistics().clients === 3 && server.statistics().bytesIn > 50_000);
  large.write(encodeFrame(submitOf(nameOf(2), 500_000)));
  await until(() => server.statistics().bytesIn > 60_000);
  small.write(encodeFrame(submitOf(nameOf(3), 100)));
  await until(() => submitted.length === 2);
  expect(submitted).toEqual([nameOf(3), nameOf(2)]);
  expect(faults).toEqual(["slow-frame"]);
});

test("one turn of the event loop reads a bounded amount, however many clients send", async () => {
  const { server, submitted } = await open();
  const sockets = await Promise.all(
    Array.from({ length: 40 }, (_, number) => socketOf(server, nameOf(number))),
  );
  await until(() => server.statistics().clients === sockets.length);
  for (const [number, socket] of sockets.entries())
    socket.write(encodeFrame(submitOf(nameOf(number), 500_000)));
  let most = 0;
  while (submitted.length < sockets.length) {
    const before = server.statistics().bytesIn;
    await new Promise(setImmediate);
    most = Math.max(most, server.statistics().bytesIn - before);
  }
  expect(most).toBeLessThan(4 * MEBIBYTE);
});

test("a large request is not repeated while the replica has it, and is repeated after a refusal", async () => {
  const { server, submitted } = await open();
  const client = nameOf(1);
  const { link, seen } = join(poolOf(server), client);
  await until(() => link.up);
  const message = submitOf(client, 100_000);
  link.send(message);
  link.send(message);
  await until(() => submitted.length > 0);
  link.send(message);
  await pause(100);
  expect(submitted).toHaveLength(1);
  server.send(client, { type: "refusal", client, timestamp: 1, code: RefusalCode.Busy, coordinator: 0 });
  await until(() => seen.replies === 1);
  link.send(message);
  await until(() => submitted.length === 2);
});
