import { randomBytes } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { KEPT_LIMITS } from "@destiny/core/link/kept-messages";
import { Lane, type Traffic, trafficOf } from "@destiny/core/link/traffic";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { certify, framed, helloFrame, TestBed, until } from "@destiny/testkit/node/mesh-test-bed";
import { afterEach, beforeEach, expect, test } from "vitest";
import { encodeAck, encodeChunkStart, encodeKeeping, FLOW_FRAME_BYTES } from "./flow-frames.ts";
import { processLinks } from "./process-links.ts";

const BULK: Traffic = { lane: Lane.Bulk, instance: 0, isSmall: false, names: [], duplicateOf: null };
const VIEW_CHANGE = trafficOf(0, { kind: MessageKind.ViewChange }, 14_000, true);
const certificates = await certify(2);
let bed: TestBed;

beforeEach(() => {
  bed = new TestBed(certificates);
});
afterEach(() => bed.close());

function greet(): TLSSocket {
  const socket = bed.dial(0, certificates[1]);
  socket.write(helloFrame(1));
  return socket;
}

function chunk(bytes: number, restBytes: number): Uint8Array[] {
  const header = { lane: Lane.Bulk, bytes, restBytes, waitingBytes: restBytes, asksForAck: false };
  return [encodeChunkStart(header), new Uint8Array(bytes)];
}

test("frames of both lanes arrive whole and in order, and are all acknowledged", async () => {
  const links = processLinks();
  const zero = await bed.open(0, {}, { links });
  const one = await bed.open(1);
  await until(() => links.of(1).roundTrip > 0);
  // One frame has the form of an acknowledgement.
  const bulk = [randomBytes(1_500_000), Buffer.alloc(FLOW_FRAME_BYTES, 0xff), randomBytes(5_000)];
  const background = [randomBytes(300_001), randomBytes(1)];
  for (const frame of bulk) zero.mesh.send(1, frame, BULK);
  for (const frame of background) zero.mesh.send(1, frame, { ...BULK, lane: Lane.Background });
  await until(() => links.of(1).queuedBytes === 0);
  const sent = [...background, ...bulk];
  expect(one.frames.map(({ frame }) => sent.findIndex((each) => each.equals(frame)))).toEqual([
    0, 1, 2, 3, 4,
  ]);
  zero.mesh.send(1, new Uint8Array(100), BULK);
  await until(() => links.of(1).queuedBytes === 0);
});

test("a vote after 2 MB of bulk for a paused peer arrives behind one window, with the rest announced", async () => {
  const links = processLinks();
  const states: ReturnType<typeof links.of>[] = [];
  const zero = await bed.open(0, {}, { links, onFrame: () => states.push(links.of(1)) });
  const one = await bed.open(1);
  await until(() => zero.mesh.linked(1) && one.mesh.linked(0));
  zero.mesh.pause(1);
  one.mesh.send(0, new Uint8Array(2e6), BULK);
  await new Promise((resolve) => setTimeout(resolve, 30));
  one.mesh.send(0, Buffer.from("vote"));
  zero.mesh.resume(1);
  await until(() => states.length === 2);
  expect(states[0]?.incomingBytes).toBeGreaterThan(1.95e6);
  await one.mesh.close();
  await until(() => !links.of(1).isUp);
  expect(links.of(1)).toMatchObject({ receivedBytes: 2e6, incomingBytes: 0 });
});

/** Returns a function that sends view changes, expects them to arrive, and gives the bytes on the connection. */
async function viewChangeSender(limits: Parameters<TestBed["open"]>[1] = {}) {
  const zero = await bed.open(0, limits);
  const one = await bed.open(1);
  await until(() => zero.mesh.linked(1) && one.mesh.linked(0));
  const bytesIn = (): number => one.mesh.statistics()[0]?.bytesIn ?? 0;
  return async (frames: Buffer[], arriving = frames): Promise<number> => {
    const before = bytesIn();
    for (const frame of frames) zero.mesh.send(1, Buffer.from(frame), VIEW_CHANGE);
    await until(() => one.frames.length >= arriving.length);
    expect(one.frames.splice(0).every(({ frame }, at) => arriving[at]?.equals(frame))).toBe(true);
    return bytesIn() - before;
  };
}

test.each([
  [KEPT_LIMITS.count, 1_000],
  [4, KEPT_LIMITS.bytes / 4],
])("the newest %i view changes of %i bytes are repeated without their bytes", async (count, bytes) => {
  const send = await viewChangeSender();
  const frames = Array.from({ length: count + 1 }, () => randomBytes(bytes));
  await send(frames);
  expect(await send([...frames.slice(1, 4), ...frames.slice(-2)])).toBeLessThan(500);
  expect(await send(frames.slice(0, 1))).toBeGreaterThan(bytes);
});

test("a view change that a full queue has dropped is sent whole the next time", async () => {
  const send = await viewChangeSender({ frameBytesMax: 100_000, backlogBytesMax: 150_000 });
  const first = randomBytes(90_000);
  const second = randomBytes(90_000);
  await send([first, second], [first]);
  expect(await send([second, first, second])).toBeLessThan(91_000);
});

test.each([
  ["an index of no kept frame", [encodeKeeping({ keptIndex: 0 })]],
  ["an acknowledgement of no chunk", [encodeAck({ chunks: 0, arrivedAt: 0, heldMicros: 0, isBusy: false })]],
  [
    "an acknowledgement of unsent chunks",
    [encodeAck({ chunks: 9, arrivedAt: 0, heldMicros: 0, isBusy: false })],
  ],
  ["a chunk of a frame above the limit", chunk(1, 16 << 20)],
  ["a chunk that lengthens its frame", [...chunk(5, 5), ...chunk(6, 0)]],
])("%s closes the link", async (_, frames) => {
  const zero = await bed.open(0);
  greet().write(Buffer.concat(frames.map(framed)));
  await until(() => zero.faults.length > 0);
  expect([zero.faults, zero.links, zero.frames]).toEqual([[{ peer: 1, fault: "flow" }], ["+1", "-1"], []]);
});

test("indexes of a kept frame deliver nothing while their sender is paused", async () => {
  const lengths: number[] = [];
  const onFrame = (from: number, { length }: Uint8Array): void => {
    if (lengths.push(length) === 2) zero.mesh.pause(from);
  };
  const zero = await bed.open(0, {}, { onFrame });
  const socket = greet();
  const write = (frames: Uint8Array[]) => socket.write(Buffer.concat(frames.map((each) => framed(each))));
  write([encodeKeeping({ keptIndex: -1 }), new Uint8Array(1e6)]);
  await until(() => lengths.length === 1);
  write(Array.from({ length: 500 }, () => encodeKeeping({ keptIndex: 0 })));
  await until(() => lengths.length > 1);
  expect(lengths).toHaveLength(2);
  zero.mesh.resume(1);
  write([encodeKeeping({ keptIndex: 0 })]);
  await until(() => lengths.length > 2);
});
