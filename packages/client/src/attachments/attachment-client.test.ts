import { randomBytes } from "node:crypto";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Line } from "../links/line.ts";
import { AttachmentClient, type TransferOptions } from "./attachment-client.ts";
import { contentOfBytes } from "./content.ts";
import { CHUNK_BYTES, type ObjectName, ObjectVerifier, pieceCount } from "./object.ts";
import {
  decodeTransferRequest,
  type Exchange,
  encodeFirstLacking,
  encodeLackOfRoom,
  encodeRefusal,
  encodeTransferAnswer,
  FOR_GOOD,
  type TransferRequest,
} from "./transfer-messages.ts";
import { Transfers } from "./transfers.ts";

beforeAll(() => {
  vi.useFakeTimers();
  // If an earlier file has started the running clock with a real timer, every long wait would look like a suspension.
  setInterval(REAL_TIMING.runningMillis, 250);
});
afterAll(() => void vi.useRealTimers());

const LIMITS = { timeoutMillis: 30_000 };
const KEY = { publicKey: new Uint8Array(32), sign: () => new Uint8Array(64) };
type Conduct = (honest: () => Uint8Array, request: TransferRequest) => Uint8Array | Promise<Uint8Array>;

/** Four replicas that share one store, and a client that prefers replica 0. */
class Bed {
  readonly objects = new Map<string, { verifier: ObjectVerifier; pieces: Map<number, Uint8Array> }>();
  readonly requests: (TransferRequest & { replica: number })[] = [];
  readonly lifetime = new AbortController();
  readonly barrier = vi.fn(async () => ({ seq: 9, entry: 1 }));
  readonly line = new Line();
  conducts: Conduct[] = [];
  epoch = 0;

  readonly exchange: Exchange = (replica, bytes, signal) =>
    new Promise((resolve, reject) => {
      const request = decodeTransferRequest(bytes.slice());
      this.requests.push({ ...request, replica });
      signal.addEventListener("abort", reject);
      const honest = (): Uint8Array => this.answer(request);
      Promise.resolve(this.conducts[replica]?.(honest, request) ?? honest()).then(resolve, reject);
    });

  readonly client = new AttachmentClient({
    timing: REAL_TIMING,
    lifetime: this.lifetime.signal,
    transfers: new Transfers("c".repeat(32), KEY, this.exchange, this.line),
    order: () => [0, 1, 2, 3],
    epoch: () => this.epoch,
    faulty: () => 1,
    barrier: this.barrier,
    claims: {
      claim: async (object) => {
        this.objects.set(object.id, { verifier: new ObjectVerifier(object), pieces: new Map() });
        return object;
      },
      isAvailable: async ({ id, size }) => this.objects.get(id)?.pieces.size === pieceCount(size),
      cancel: (id) => this.objects.delete(id),
    },
  });

  answer({ kind, id, first, count, bytes }: TransferRequest): Uint8Array {
    const object = this.objects.get(id);
    if (object === undefined) return encodeTransferAnswer("unknown");
    if (kind === "get") {
      const pieces = Array.from({ length: count }, (_, at) => object.pieces.get(first + at) ?? Buffer.of());
      return encodeTransferAnswer("ok", Buffer.concat(pieces));
    }
    for (const [at, piece] of object.verifier.verify(first, bytes).entries())
      object.pieces.set(first + at, piece);
    return encodeTransferAnswer("ok");
  }

  upload(bytes: Uint8Array, options?: Partial<TransferOptions>): Promise<ObjectName> {
    return this.client.upload(contentOfBytes(bytes), "text/plain", { ...LIMITS, ...options });
  }

  async download(name: ObjectName, options?: Partial<TransferOptions>): Promise<Buffer> {
    const parts = [];
    for await (const part of this.client.download(name, { ...LIMITS, ...options })) parts.push(part);
    return Buffer.concat(parts);
  }
}

/** Lets time pass until the promise settles. */
async function settled<T>(promise: Promise<T>): Promise<T> {
  const outcomes: unknown[] = [];
  void Promise.allSettled([promise]).then((outcome) => outcomes.push(outcome));
  while (outcomes.length === 0) await vi.advanceTimersByTimeAsync(50);
  return promise;
}

const stalls: Conduct = () => new Promise(() => undefined);
const forbids: Conduct = () => encodeTransferAnswer("forbidden");
const FAULTS: Record<string, Conduct> = {
  stalls,
  forbids,
  denies: () => encodeTransferAnswer("unknown"),
  "has a full disk": encodeLackOfRoom,
  "hangs up": () => Promise.reject(new Error("reset")),
  "sends rubbish": () => Uint8Array.of(200),
  "only claims success": () => encodeTransferAnswer("complete"),
  "changes a byte": (honest) => honest().map((byte, at) => (at === 9 ? byte ^ 1 : byte)),
};

test.each([0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 40 * CHUNK_BYTES])(
  "%i bytes return, with progress",
  async (size) => {
    const bed = new Bed();
    const bytes = randomBytes(size);
    const up = vi.fn();
    const down = vi.fn();
    const name = await bed.upload(bytes, { onProgress: up });
    expect(bytes.equals(await bed.download(name, { onProgress: down }))).toBe(true);
    for (const report of [up, down]) expect(report).toHaveBeenLastCalledWith({ bytes: size, total: size });
    expect(bed.requests.length === 2).toBe(size <= CHUNK_BYTES);
  },
);

test.each(Object.entries(FAULTS))("a replica that %s midway is passed over", async (_, fault) => {
  const conducts: Conduct[] = [(honest, request) => (request.first < 3 ? honest() : fault(honest, request))];
  const up = Object.assign(new Bed(), { conducts });
  const down = new Bed();
  const bytes = randomBytes(6 * CHUNK_BYTES);
  expect(bytes.equals(await settled(up.download(await settled(up.upload(bytes)))))).toBe(true);
  const name = await down.upload(bytes);
  down.conducts = conducts;
  expect(bytes.equals(await settled(down.download(name)))).toBe(true);
  expect(down.requests.find(({ replica }) => replica === 1)?.first).toBe(3);
});

test("after a broken connection, an upload sends only the lacking pieces, to the whole chain", async () => {
  const bed = new Bed();
  const lacking = (id: string) => encodeFirstLacking(bed.objects.get(id)?.pieces.size ?? 0);
  bed.conducts = [
    (honest, { first }) => (first < 4 ? honest() : Promise.reject(new Error("reset"))),
    (honest, { id, first }) => (first === 0 ? encodeTransferAnswer("ok", lacking(id)) : honest()),
  ];
  await settled(bed.upload(randomBytes(5 * CHUNK_BYTES)));
  const later = bed.requests.filter(({ replica }) => replica !== 0);
  expect(later).toMatchObject([0, 4, 5].map((first) => ({ replica: 1, first, onward: [2, 3, 0] })));
});

test("an upload whose source fails is cancelled", async () => {
  const bed = new Bed();
  const read = vi.fn().mockResolvedValueOnce(new Uint8Array(9)).mockRejectedValue("failed");
  await expect(bed.client.upload({ size: 9, read }, "text/plain", LIMITS)).rejects.toBe("failed");
  expect([read.mock.calls.length, bed.objects.size]).toEqual([2, 0]);
});

test.each([
  { start: 0, end: 0, pieces: [0] },
  { start: 5, end: 9, pieces: [0, 1] },
  { start: 2 * CHUNK_BYTES, end: 3 * CHUNK_BYTES, pieces: [0, 3] },
  { start: 4 * CHUNK_BYTES - 1, end: 5 * CHUNK_BYTES + 1, pieces: [0, 4, 5, 6] },
])("a range fetches only the head and its chunks: %j", async ({ start, end, pieces }) => {
  const bed = new Bed();
  const bytes = randomBytes(8 * CHUNK_BYTES);
  const name = await bed.upload(bytes);
  bed.requests.length = 0;
  expect(bytes.subarray(start, end).equals(await bed.download(name, { range: { start, end } }))).toBe(true);
  const asked = bed.requests.map(({ first, count }) => Array.from({ length: count }, (_, at) => first + at));
  expect(asked.flat()).toEqual(pieces);
});

test("many transfers wait for a silent replica only once, and later ones leave it out", async () => {
  const bed = Object.assign(new Bed(), { conducts: [stalls] });
  const start = performance.now();
  await settled(Promise.all(Array.from({ length: 50 }, () => bed.upload(randomBytes(30_000)))));
  expect(performance.now() - start).toBeLessThan(5_000);
  await bed.upload(randomBytes(9));
  expect(bed.requests.at(-1)).toMatchObject({ replica: 1, onward: [2, 3] });
});

test.each([
  { slow: 1, seconds: 10 },
  { slow: 4, seconds: 80 },
])("a download leaves a replica that answers just in time, unless all do: %j", async ({ slow, seconds }) => {
  const bed = new Bed();
  const bytes = randomBytes(50 * CHUNK_BYTES);
  const start = performance.now();
  const name = await bed.upload(bytes);
  const late: Conduct = (honest) => new Promise((resolve) => setTimeout(resolve, 3_000, honest()));
  bed.conducts = Array(slow).fill(late);
  expect(bytes.equals(await settled(bed.download(name)))).toBe(true);
  expect(performance.now() - start).toBeLessThan(1_000 * seconds);
});

test("on a link of 400 kbit/s, a download changes its replica and fetches no piece twice", async () => {
  const bed = new Bed();
  const bytes = randomBytes(16 * CHUNK_BYTES);
  const name = await bed.upload(bytes);
  let freeAt = 0;
  const thin: Conduct = (honest) => {
    const answer = honest();
    freeAt = Math.max(freeAt, performance.now()) + answer.length / 50;
    return new Promise((resolve) => setTimeout(resolve, freeAt - performance.now(), answer));
  };
  bed.conducts = Array(4).fill(thin);
  bed.requests.length = 0;
  expect(bytes.equals(await settled(bed.download(name)))).toBe(true);
  expect(new Set(bed.requests.map(({ replica }) => replica)).size).toBeGreaterThan(1);
  expect(bed.requests.reduce((sum, { count }) => sum + count, 0)).toBe(pieceCount(bytes.length));
});

test("a download waits for an answer that is behind other bytes", async () => {
  const bed = new Bed();
  const name = await bed.upload(Buffer.from("Ann"));
  const arrivals = setInterval(() => bed.line.onBytes(bed, 5_000, true), 100);
  bed.conducts = Array(4).fill(
    ((honest) => new Promise((resolve) => setTimeout(resolve, 20_000, honest()))) as Conduct,
  );
  bed.requests.length = 0;
  expect(String(await settled(bed.download(name)).finally(() => clearInterval(arrivals)))).toBe("Ann");
  expect(bed.requests).toHaveLength(1);
});

test("a refusal needs n − f replicas, and no other that serves", async () => {
  const bed = new Bed();
  const name = await bed.upload(Buffer.from("Ann"));
  await expect(bed.download({ ...name, id: "x".repeat(32) })).rejects.toMatchObject({ reason: "absent" });
  await expect(bed.download({ ...name, size: 2 })).rejects.toMatchObject({ reason: "invalid" });
  bed.conducts = [forbids, forbids, forbids];
  expect(String(await bed.download(name))).toBe("Ann");
  bed.conducts = [forbids, forbids, forbids, stalls];
  await expect(settled(bed.download(name))).rejects.toMatchObject({ reason: "forbidden" });
  bed.conducts = [forbids, forbids, stalls, stalls];
  await expect(settled(bed.download(name))).rejects.toThrow(/no progress.*1 refuses.*2 did not answer/);
});

test.each([
  ["unknown", "absent"],
  ["forbidden", "forbidden"],
] as const)("the refusal %s counts only from a state that includes a new barrier", async (status, reason) => {
  const bed = new Bed();
  const name = await bed.upload(Buffer.from("Ann"));
  const refusesAt = (entry: number) => () => encodeRefusal(status, { seq: 9, entry });
  const lies: Conduct = () => encodeRefusal(status, FOR_GOOD);
  const busy: Conduct = () => encodeTransferAnswer("busy");
  bed.conducts = [lies, refusesAt(0), refusesAt(1), busy];
  await expect(settled(bed.download(name))).rejects.toThrow(/no progress.*replica 1 [^;]*may lag/);
  expect(bed.barrier).toHaveBeenCalledOnce();
  const download = bed.download(name);
  setTimeout(() => bed.conducts.splice(1, 1, (honest) => honest()), 5_000);
  expect(String(await settled(download))).toBe("Ann");
  bed.conducts = [lies, refusesAt(1), refusesAt(1), busy];
  await expect(settled(bed.download(name))).rejects.toMatchObject({ reason });
});

test("an erasure needs no barrier, and a refusal without a position counts only after one", async () => {
  const bed = new Bed();
  const name = await bed.upload(Buffer.from("Ann"));
  bed.conducts = Array(4).fill(() => encodeRefusal("unknown", FOR_GOOD));
  await expect(bed.download(name)).rejects.toMatchObject({ reason: "absent" });
  expect(bed.barrier).not.toHaveBeenCalled();
  const changesEpoch: Conduct = (honest) =>
    bed.barrier.mock.calls.length > 0 ? honest() : encodeTransferAnswer("unknown");
  bed.conducts = Array(4).fill(changesEpoch);
  expect(String(await bed.download(name))).toBe("Ann");
});

test("refusals of two epochs do not add up", async () => {
  const bed = new Bed();
  const name = await bed.upload(Buffer.from("Ann"));
  const liesOnce: Conduct = (honest) => {
    if (bed.epoch === 3) return honest();
    bed.epoch += 1;
    return encodeRefusal("unknown", FOR_GOOD);
  };
  bed.conducts = [liesOnce, liesOnce, liesOnce, () => encodeTransferAnswer("busy")];
  expect(String(await settled(bed.download(name)))).toBe("Ann");
});

test("a signal and the client's end give a waiting transfer up", async () => {
  const bed = Object.assign(new Bed(), { conducts: [stalls] });
  const own = new AbortController();
  const upload = bed.upload(randomBytes(9), { signal: own.signal });
  const download = bed.download({ id: "x".repeat(32), size: 9 });
  await vi.advanceTimersByTimeAsync(10);
  own.abort("enough");
  await expect(upload).rejects.toBe("enough");
  bed.lifetime.abort("closed");
  await expect(download).rejects.toBe("closed");
  expect(bed.requests).toHaveLength(2);
});

test.each([
  { uploads: 1, links: 1, roundTrip: 2 },
  { uploads: 1, links: 4, roundTrip: 160 },
  { uploads: 20, links: 4, roundTrip: 40 },
])(
  "on 20 Mbit/s, uploads use most of a link and keep its queue short: %j",
  async ({ uploads, links, roundTrip }) => {
    const bed = new Bed();
    const start = performance.now();
    const freeAt = Array(links).fill(0);
    const waits = [0];
    const total = 20_000_000;
    const bytesPerMilli = 2_500;
    bed.conducts[0] = (honest, { bytes }) => {
      let at = performance.now();
      for (const [link, free] of freeAt.entries()) {
        waits.push(free - at);
        at = Math.max(at, free) + bytes.length / bytesPerMilli;
        freeAt[link] = at;
      }
      return new Promise((resolve) => setTimeout(resolve, at + roundTrip - performance.now(), honest()));
    };
    await settled(
      Promise.all(Array.from({ length: uploads }, () => bed.upload(new Uint8Array(total / uploads)))),
    );
    expect(total / bytesPerMilli / (performance.now() - start)).toBeGreaterThan(0.75);
    expect(Math.max(...waits)).toBeLessThan(200);
  },
);

test("an upload for which f + 1 disks have no room exceeds the quota, and is cancelled", async () => {
  const bed = Object.assign(new Bed(), { conducts: [encodeLackOfRoom, stalls, encodeLackOfRoom] });
  await expect(settled(bed.upload(randomBytes(9)))).rejects.toMatchObject({ reason: "full" });
  expect(bed.objects.size).toBe(0);
});
