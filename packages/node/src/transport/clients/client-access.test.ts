import { once } from "node:events";
import { connect } from "node:tls";
import { decodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { drawSession } from "@destiny/client/links/client-identity";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { bindingOf } from "@destiny/client/links/open-tls";
import { EVICTED_SESSIONS } from "@destiny/core/wire/clients/client-id";
import { decodeNotice, HEARTBEAT, isHeartbeat, type Notice } from "@destiny/core/wire/clients/client-link";
import {
  decodeReplicaMessage,
  encodeClientMessage,
  type Inquiry,
  type ReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLUSTER, FIRST_EPOCH, numberedClient } from "@destiny/testkit/client/numbered-clients";
import { until } from "@destiny/testkit/node/mesh-test-bed";
import { expect, onTestFinished, test } from "vitest";
import { createReplicaCertificate } from "../../identity/certificates.ts";
import { ClientServer } from "./client-server.ts";
import type { ClientServerOptions } from "./options.ts";

const { fingerprint, ...pems } = await createReplicaCertificate({ replica: 0, cluster: "test", hosts: [] });
const newSession = (): string => String.fromCharCode(...drawSession(0));
const NEW = numberedClient(1, newSession());
const OTHER_SESSION = numberedClient(1, newSession());
const KEY = numberedClient(1);
/** The latest executed timestamp of every client. */
const LATEST = 2 ** 47;
const FORGED = 1;
const QUEUE = { wait: 7, batchBytes: 0, isProgressing: false };

type Name = typeof NEW;

function requestOf({ client }: Name, timestamp: number, bytes = 1): Request {
  return Request.create(
    { client, timestamp, operations: [new Uint8Array(bytes)] },
    digestOf,
    () => new Uint8Array(64),
  );
}

function replyTo({ client, timestamp, digest }: Request): Reply {
  return {
    type: "plain",
    client,
    timestamp,
    seq: 1,
    entry: 0,
    results: [],
    ...(client.length > 32 && { digest }),
  };
}

const submit = (request: Request): Uint8Array => encodeClientMessage({ type: "submit", request });
const inquire = ({ client }: Name, ...requests: Request[]): Uint8Array =>
  encodeClientMessage({ type: "inquire", inquiry: { client, isOverdue: false, requests, uploadBytes: 9 } });

async function open(overrides: Partial<ClientServerOptions> = {}) {
  const faults = [] as string[];
  const inquiries = [] as Inquiry[];
  const server = await ClientServer.open({
    ...pems,
    replica: 0,
    cluster: CLUSTER,
    listen: { host: "127.0.0.1", port: 0 },
    epochs: FIRST_EPOCH,
    coordinatorOf: () => 0,
    admits: () => true,
    onAssign: () => undefined,
    noticeFor: (client) => ({
      client,
      latest: client.endsWith(EVICTED_SESSIONS) ? 0 : LATEST,
      assigns: true,
      queue: QUEUE,
    }),
    onSubmit: ({ timestamp }) => timestamp !== FORGED,
    onInquire: async (inquiry) => void inquiries.push(inquiry),
    report: (fault) => void faults.push(fault),
    ...overrides,
  });
  onTestFinished(() => server.close());
  const greet = async (name: Name, ...more: Uint8Array[]) => {
    const peer = await dial(server);
    await peer.exchange(name.signHello(peer.channel), ...more);
    return peer;
  };
  return { server, faults, inquiries, greet };
}

async function dial({ port }: ClientServer) {
  const socket = connect({
    host: "127.0.0.1",
    port,
    rejectUnauthorized: false,
    ALPNProtocols: [CLIENT_PROTOCOL],
  });
  const messages = [] as ReplicaMessage[];
  const notices = [] as Notice[];
  let echoes = 0;
  const parser = new FrameParser(1 << 22, (frame) => {
    const notice = decodeNotice(frame);
    if (notice !== null) notices.push(notice);
    else if (isHeartbeat(frame)) echoes += 1;
    else if (decodeEpochNotice(frame) === null) messages.push(decodeReplicaMessage(frame));
  });
  socket.on("error", () => undefined).on("data", (chunk: Buffer) => parser.push(Uint8Array.from(chunk)));
  await once(socket, "secureConnect");
  /** Sends frames, and returns the replies since the last call once the server has handled the frames. */
  const exchange = async (...frames: Uint8Array[]): Promise<ReplicaMessage[]> => {
    const before = echoes;
    for (const frame of [...frames, HEARTBEAT]) socket.write(encodeFrame(frame));
    await until(() => echoes > before || socket.closed);
    return messages.splice(0);
  };
  return { socket, notices, exchange, channel: { fingerprint, binding: bindingOf(socket) } };
}

test("all connections of a client get its replies, but only the sender learns of a forged request", async () => {
  const { server, greet } = await open();
  const [own, second, other] = [await greet(NEW), await greet(NEW), await greet(OTHER_SESSION)];
  const refusal = {
    type: "refusal",
    client: NEW.client,
    timestamp: FORGED,
    code: RefusalCode.BadSignature,
    coordinator: 0,
  } as const;
  expect(await own.exchange(submit(requestOf(NEW, FORGED)))).toEqual([refusal]);
  const reply = replyTo(requestOf(NEW, 5));
  for (const each of [refusal, reply]) server.send(NEW.client, each);
  expect(await Promise.all([own, second, other].map(({ exchange }) => exchange()))).toEqual([
    [reply],
    [reply],
    [],
  ]);
});

test("a client gets reports of the queue with its welcome, and its inquiries reach the replica", async () => {
  const { greet, inquiries } = await open();
  const { notices } = await greet(NEW, inquire(NEW));
  expect([notices, inquiries]).toMatchObject([[{ latest: LATEST, queue: QUEUE }], [{ client: NEW.client }]]);
});

test("a signed hello holds for one connection, one replica, one key and one session", async () => {
  const { server, faults } = await open();
  const { channel: elsewhere } = await dial(server);
  const signedBy = (other: Name) => (channel: typeof elsewhere) =>
    Buffer.concat([NEW.signHello(channel).subarray(0, -64), other.signHello(channel).subarray(-64)]);
  for (const helloFor of [
    () => NEW.signHello(elsewhere),
    (channel: typeof elsewhere) => NEW.signHello({ ...channel, fingerprint: "0".repeat(64) }),
    signedBy(numberedClient(2, NEW.client.slice(32))),
    signedBy(OTHER_SESSION),
  ]) {
    const { exchange, channel } = await dial(server);
    expect(await exchange(helloFor(channel))).toMatchObject([{ code: RefusalCode.BadSignature }]);
    expect(faults.pop()).toBe("hello-signature");
  }
});

test("one proved key opens no other name on its connection", async () => {
  const { greet, faults } = await open();
  const { socket } = await greet(numberedClient(2), KEY.hello);
  await until(() => socket.closed);
  expect(faults).toEqual(["old-library"]);
});

test("a client with too many connections loses the oldest", async () => {
  const { greet } = await open({ limits: { connectionsPerClientMax: 2 } });
  const peers = [await greet(KEY), await greet(KEY), await greet(KEY)];
  await Promise.all(peers.map(({ exchange }) => exchange()));
  expect(peers.map(({ socket }) => socket.closed)).toEqual([true, false, false]);
});

test("connections that wait for their pages do not fill the server", async () => {
  const { server, greet } = await open({ limits: { connectionsMax: 1 } });
  const waiting = await dial(server);
  waiting.socket.write(encodeFrame(HEARTBEAT));
  await until(() => server.statistics().connections === 1);
  const { socket } = await greet(KEY);
  await until(() => waiting.socket.closed);
  expect(socket.closed).toBe(false);
});

test("a key that fills the server gives up its oldest connection only to another proved key", async () => {
  const { greet } = await open({ limits: { connectionsPerClientMax: 1, connectionsMax: 2 } });
  const session = () => greet(numberedClient(1, newSession()));
  const peers = [await session(), await session(), await session()];
  peers.push(await greet(numberedClient(2)));
  await Promise.all(peers.map(({ exchange }) => exchange()));
  expect(peers.map(({ socket }) => socket.closed)).toEqual([true, false, true, false]);
});

test("incomplete frames of one key delay no other key's long request", async () => {
  const { greet, faults } = await open({ limits: { incompleteBytesMax: 1_200_000 } });
  const start = encodeFrame(submit(requestOf(NEW, 5, 400_000))).subarray(0, 100);
  for (let i = 0; i < 4; i += 1) (await greet(NEW)).socket.write(start);
  const other = numberedClient(2);
  const { exchange } = await greet(other);
  expect(await exchange(submit(requestOf(other, FORGED, 400_000)))).toHaveLength(1);
  expect(faults).toEqual([]);
});

test("a gateway's connection that waits for its page leaves the handshakes of its address", async () => {
  const { server, greet } = await open({ limits: { pendingPerAddressMax: 1 } });
  const waiting = await dial(server);
  waiting.socket.write(encodeFrame(HEARTBEAT));
  await until(() => server.statistics().connections === 1);
  await greet(KEY);
  expect(await waiting.exchange(NEW.signHello(waiting.channel))).toMatchObject([{ type: "welcome" }]);
});
