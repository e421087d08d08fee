import { once } from "node:events";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { decodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { bindingOf } from "@destiny/client/links/open-tls";
import { decodeNotice, isHeartbeat } from "@destiny/core/wire/clients/client-link";
import {
  type ClientMessage,
  decodeReplicaMessage,
  encodeClientMessage,
  type ReplicaMessage,
} from "@destiny/core/wire/clients/client-protocol";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeSignedHello } from "@destiny/core/wire/clients/signed-hello";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { LIMITS } from "@destiny/core/wire/limits";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { CLUSTER, FIRST_EPOCH, numberedClient } from "@destiny/testkit/client/numbered-clients";
import { until } from "@destiny/testkit/node/mesh-test-bed";
import { afterEach, beforeAll, expect, test } from "vitest";
import { createReplicaCertificate, type ReplicaCertificate } from "../../identity/certificates.ts";
import { ClientServer } from "./client-server.ts";
import type { ClientFault, ClientLimits, ClientPortOptions, ClientServerOptions } from "./options.ts";

const [ALICE, BOB, CAROL, DAVE] = [0, 1, 2, 3].map((number) => numberedClient(number).client) as [
  string,
  string,
  string,
  string,
];
const OF_OTHER_CLUSTER = encodeSignedHello({
  cluster: "d".repeat(32),
  client: ALICE,
  signature: new Uint8Array(64),
});

let certificate: ReplicaCertificate;
let closing: (() => Promise<void> | void)[] = [];

beforeAll(async () => {
  certificate = await createReplicaCertificate({ replica: 1, cluster: "test", hosts: ["127.0.0.1"] });
});
afterEach(async () => {
  for (const close of closing.reverse()) await close();
  closing = [];
});

interface Bed {
  readonly server: ClientServer;
  readonly faults: ClientFault[];
  readonly submitted: Request[];
  readonly assigned: AssignRequest[];
}

async function open(
  limits: Partial<ClientLimits> = {},
  overrides: Partial<ClientServerOptions & ClientPortOptions> = {},
): Promise<Bed> {
  const bed = {
    faults: [] as ClientFault[],
    submitted: [] as Request[],
    assigned: [] as AssignRequest[],
  };
  const server = await ClientServer.open({
    replica: 1,
    cluster: CLUSTER,
    listen: { host: "127.0.0.1", port: 0 },
    certPem: certificate.certPem,
    keyPem: certificate.keyPem,
    limits,
    epochs: FIRST_EPOCH,
    coordinatorOf: () => 2,
    noticeFor: (client) => ({ client, latest: 100, assigns: true }),
    admits: (client) => client !== BOB,
    onSubmit: (request) => bed.submitted.push(request) > 0,
    onAssign: (assign) => void bed.assigned.push(assign),
    report: (fault) => void bed.faults.push(fault),
    ...overrides,
  });
  closing.push(() => server.close());
  return { server, ...bed };
}

/** A client that does whatever a test wants. */
class Guest {
  readonly socket: TLSSocket;
  readonly messages: ReplicaMessage[] = [];
  readonly secured: Promise<void>;
  closed = false;

  constructor(bed: Bed, options: ConnectionOptions = {}) {
    const parser = new FrameParser(1 << 22, (frame) => {
      if (!isHeartbeat(frame) && (decodeNotice(frame) ?? decodeEpochNotice(frame)) === null)
        this.messages.push(decodeReplicaMessage(frame));
    });
    this.socket = connect({
      host: "127.0.0.1",
      port: bed.server.port,
      rejectUnauthorized: false,
      ALPNProtocols: [CLIENT_PROTOCOL],
      ...options,
    });
    this.secured = new Promise((resolve) => this.socket.once("secureConnect", resolve));
    this.socket.on("error", () => undefined);
    this.socket.on("data", (chunk: Buffer) => void parser.push(Uint8Array.from(chunk)));
    this.socket.on("close", () => {
      this.closed = true;
    });
    closing.push(() => void this.socket.destroy());
  }

  say(message: ClientMessage): void {
    this.socket.write(encodeFrame(encodeClientMessage(message)));
  }

  /** Sends the signed hello of the client with this number, once the connection is secure. */
  hello(number = 0): this {
    const { signHello } = numberedClient(number);
    void this.secured.then(() => {
      const channel = { fingerprint: certificate.fingerprint, binding: bindingOf(this.socket) };
      this.socket.write(encodeFrame(signHello(channel)));
    });
    return this;
  }

  async welcome(): Promise<this> {
    await until(() => this.messages.length > 0);
    expect(this.messages[0]).toEqual({ type: "welcome", replica: 1, coordinator: 2 });
    return this;
  }

  async refused(code: number): Promise<void> {
    await until(() => this.closed);
    expect(this.messages.at(-1)).toMatchObject({ type: "refusal", code });
  }
}

function request(timestamp: number, bytes = 10, client: string = ALICE): Request {
  const fields = { client, timestamp, operations: [new Uint8Array(bytes)] };
  return Request.create(fields, digestOf, () => new Uint8Array(64));
}

test("a connection serves several clients, but only those that sent a hello on it", async () => {
  const bed = await open();
  const guest = await new Guest(bed).hello().hello(2).welcome();
  await until(() => guest.messages.length === 2);
  guest.say({ type: "submit", request: request(1) });
  guest.say({ type: "submit", request: request(1, 10, CAROL) });
  await until(() => bed.submitted.length === 2);
  expect(bed.server.statistics()).toMatchObject({ accepted: 1, clients: 2 });
  for (const client of [ALICE, CAROL]) {
    bed.server.send(client, { type: "plain", client, timestamp: 1, seq: 1, entry: 0, results: [] });
  }
  await until(() => guest.messages.length === 4);
  guest.say({ type: "submit", request: request(3, 10, DAVE) });
  await guest.refused(RefusalCode.Malformed);
  expect(bed.faults).toEqual(["impostor"]);
  await until(() => bed.server.statistics().clients === 0);
});

test("hello, welcome, a request, an assignment and a reply", async () => {
  const bed = await open();
  const guest = await new Guest(bed).hello().welcome();
  guest.say({ type: "submit", request: request(7) });
  guest.say({
    type: "assign",
    assign: new AssignRequest({ client: ALICE, coordinator: 0, nonce: 3, signature: new Uint8Array(64) }),
  });
  await until(() => bed.assigned.length === 1);
  expect(bed.submitted[0]).toMatchObject({ client: ALICE, timestamp: 7, valid: null });
  expect(bed.assigned[0]).toMatchObject({ coordinator: 0, nonce: 3 });
  const reply = {
    type: "plain",
    client: ALICE,
    timestamp: 7,
    seq: 1,
    entry: 0,
    results: [Uint8Array.of(0, 1)],
  } as const;
  bed.server.send(BOB, reply);
  bed.server.send(ALICE, reply);
  await until(() => guest.messages.length === 2);
  expect(guest.messages[1]).toEqual(reply);
  expect(bed.server.statistics()).toMatchObject({
    connections: 1,
    clients: 1,
    accepted: 1,
    framesIn: 3,
    framesOut: 5,
  });
  expect(bed.faults).toEqual([]);
});

test("the replica learns when a client's last connection has closed", async () => {
  const left: string[] = [];
  const bed = await open({}, { onLeft: (client) => void left.push(client) });
  const first = await new Guest(bed).hello().welcome();
  const second = await new Guest(bed).hello().welcome();
  first.socket.destroy();
  await until(() => bed.server.statistics().connections === 1);
  expect(left).toEqual([]);
  second.socket.destroy();
  await expect.poll(() => left).toEqual([ALICE]);
});

test("a request keeps no more memory alive than its own", async () => {
  const bed = await open();
  const guest = await new Guest(bed).hello().welcome();
  guest.socket.cork();
  for (let i = 1; i <= 20; i += 1) guest.say({ type: "submit", request: request(i) });
  guest.socket.uncork();
  await until(() => bed.submitted.length === 20);
  for (const held of bed.submitted) expect(held.bytes.buffer.byteLength).toBeLessThan(200);
});

test.each<[string, (guest: Guest) => void, number, ClientFault]>([
  [
    "another cluster",
    (guest) => guest.socket.write(encodeFrame(OF_OTHER_CLUSTER)),
    RefusalCode.Malformed,
    "cluster",
  ],
  ["a client that is not admitted", (guest) => guest.hello(1), RefusalCode.NotAdmitted, "not-admitted"],
  [
    "an unsigned hello",
    (guest) => guest.say({ type: "hello", cluster: CLUSTER, client: ALICE }),
    RefusalCode.NotAdmitted,
    "old-library",
  ],
  [
    "a request first",
    (guest) => guest.socket.write(encodeFrame(new Uint8Array(60))),
    RefusalCode.Malformed,
    "hello",
  ],
  [
    "a long frame first",
    (guest) => guest.socket.write(encodeFrame(new Uint8Array(9_999))),
    RefusalCode.Malformed,
    "frame-length",
  ],
  ["a length of 0", (guest) => guest.socket.write(new Uint8Array(4)), RefusalCode.Malformed, "frame-length"],
  [
    "plain HTTP inside",
    (guest) => guest.socket.write("GET / HTTP/1.1\r\n\r\n"),
    RefusalCode.Malformed,
    "frame-length",
  ],
])("%s instead of a hello is refused with a reason", async (_name, act, code, fault) => {
  const bed = await open();
  const guest = new Guest(bed);
  await once(guest.socket, "secureConnect");
  act(guest);
  await guest.refused(code);
  expect(bed.faults).toEqual([fault]);
  expect(bed.server.statistics().connections).toBe(0);
});

test.each<[string, (guest: Guest) => void, ClientFault]>([
  ["garbage", (guest) => guest.socket.write(encodeFrame(Uint8Array.of(1, 99))), "malformed"],
  ["another version", (guest) => guest.socket.write(encodeFrame(Uint8Array.of(2, 3, 0))), "malformed"],
  [
    "a request of somebody else",
    (guest) => guest.say({ type: "submit", request: request(1, 10, BOB) }),
    "impostor",
  ],
  ["a frame above the limit", (guest) => guest.socket.write(Uint8Array.of(0, 0, 0x20, 0)), "frame-length"],
  ["a length of 2^32 - 1", (guest) => guest.socket.write(Uint8Array.of(255, 255, 255, 255)), "frame-length"],
])("%s closes the connection, and is counted", async (_name, act, fault) => {
  const bed = await open();
  const guest = await new Guest(bed).hello().welcome();
  act(guest);
  guest.say({ type: "submit", request: request(9) });
  await guest.refused(RefusalCode.Malformed);
  expect(bed.faults).toEqual([fault]);
  expect(bed.submitted).toEqual([]);
});

test("the largest request fits, byte by byte too", async () => {
  const bed = await open();
  const guest = await new Guest(bed).hello().welcome();
  const operations = [
    new Uint8Array(LIMITS.operationBytesMax),
    new Uint8Array(LIMITS.requestBytesMax - LIMITS.operationBytesMax - 42 - 64 - 8),
  ];
  const largest = Request.create(
    { client: ALICE, timestamp: 1, operations },
    digestOf,
    () => new Uint8Array(64),
  );
  expect(largest.bytes.length).toBe(LIMITS.requestBytesMax);
  guest.say({ type: "submit", request: largest });
  await until(() => bed.submitted.length === 1);
  for (const byte of encodeFrame(encodeClientMessage({ type: "submit", request: request(2) })))
    guest.socket.write(Uint8Array.of(byte));
  await until(() => bed.submitted.length === 2);
});

test("the server stops reading at the limit of pending requests, and resumes when they are handled", async () => {
  const release: (() => void)[] = [];
  let count = 0;
  const bed = await open(
    { underWayBytesMax: 100_000 },
    {
      onSubmit: () => {
        count += 1;
        return new Promise<boolean>((resolve) => release.push(() => resolve(true)));
      },
    },
  );
  const guest = await new Guest(bed).hello().welcome();
  for (let i = 1; i <= 40; i += 1) guest.say({ type: "submit", request: request(i, 50_000) });
  await until(() => count >= 2);
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(count).toBeLessThan(10);
  expect(bed.server.statistics().underWayBytes).toBeGreaterThan(100_000);
  const pump = setInterval(() => {
    for (const resolve of release.splice(0)) resolve();
  }, 1);
  await until(() => count === 40);
  clearInterval(pump);
  for (const resolve of release.splice(0)) resolve();
  await until(() => bed.server.statistics().underWayBytes === 0);
});

test("the client with the most unread replies is dropped when too many wait in all", async () => {
  const bed = await open({ backlogBytesTotalMax: 2_000_000 });
  const guest = await new Guest(bed).hello().welcome();
  guest.socket.pause();
  const results = [new Uint8Array(200_000)];
  for (let i = 0; i < 200 && bed.faults.length === 0; i += 1) {
    bed.server.send(ALICE, { type: "plain", client: ALICE, timestamp: 1, seq: i, entry: 0, results });
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(bed.faults).toEqual(["slow-reader"]);
  expect(bed.server.statistics().connections).toBe(0);
});

test("stalled readers and endless frames are closed by the clock", async () => {
  const bed = await open({ stallTimeoutMillis: 200, frameTimeoutMillis: 200 });
  const deaf = await new Guest(bed).hello().welcome();
  deaf.socket.pause();
  const results = [new Uint8Array(3_000_000)];
  for (let i = 0; i < 4; i += 1)
    bed.server.send(ALICE, { type: "plain", client: ALICE, timestamp: 1, seq: i, entry: 0, results });
  const slow = await new Guest(bed).hello(2).welcome();
  slow.socket.write(Uint8Array.of(100, 0, 0, 0, 1));
  await until(() => bed.faults.length === 2);
  expect(bed.faults.toSorted()).toEqual(["slow-frame", "stalled"]);
});

test("a silent connection is closed at the deadline, before TLS and after it", async () => {
  const bed = await open({ handshakeTimeoutMillis: 100 });
  const silent = new Guest(bed);
  await until(() => silent.closed);
  expect(bed.faults).toEqual(["deadline"]);
});

test("TLS 1.2 and other protocols are refused", async () => {
  const bed = await open();
  const old = new Guest(bed, { maxVersion: "TLSv1.2" });
  const mesh = new Guest(bed, { ALPNProtocols: ["destiny/1"] });
  const none = new Guest(bed, { ALPNProtocols: [] });
  await until(() => old.closed && mesh.closed && none.closed);
  expect(bed.faults).toEqual(["handshake", "handshake", "handshake"]);
});

test("a library of 0.9.0 gets a reply without the times that a later one gets", async () => {
  const bed = await open();
  const old = await new Guest(bed, { ALPNProtocols: ["destiny-client/7"] }).hello().welcome();
  const later = await new Guest(bed, { ALPNProtocols: ["destiny-client/7", CLIENT_PROTOCOL] })
    .hello()
    .welcome();
  const reply = { type: "plain", client: ALICE, timestamp: 7, seq: 1, entry: 0, results: [] } as const;
  const timed = { ...reply, times: { admission: 1, order: 2, execution: 3, run: 3, longRuns: undefined } };
  bed.server.send(ALICE, timed);
  await until(() => old.messages.length === 2 && later.messages.length === 2);
  expect([old.messages[1], later.messages[1]]).toEqual([reply, timed]);
});

test("a library that offers only old handshakes is refused, and counted as old", async () => {
  const bed = await open();
  const old = new Guest(bed, { ALPNProtocols: ["destiny-client/6", "destiny-client/1"] });
  await until(() => old.closed && bed.faults.length > 0);
  expect(bed.faults).toEqual(["old-library"]);
});

test("the server resumes no TLS session", async () => {
  const bed = await open();
  const guest = new Guest(bed);
  const sessions: Buffer[] = [];
  guest.socket.on("session", (session: Buffer) => void sessions.push(session));
  await guest.hello().welcome();
  await until(() => sessions.length > 0);
  const again = new Guest(bed, { session: sessions[0]! });
  await again.hello().welcome();
  expect(again.socket.isSessionReused()).toBe(false);
});

test("a key of another certificate is the operator's error", async () => {
  const other = await createReplicaCertificate({ replica: 2, cluster: "test", hosts: [] });
  await expect(open({}, { keyPem: other.keyPem })).rejects.toThrow(/the key does not fit the certificate/);
});

test("closing the server ends all connections", async () => {
  const bed = await open();
  const guest = await new Guest(bed).hello().welcome();
  await bed.server.close();
  await until(() => guest.closed);
  expect(bed.faults).toEqual([]);
});
