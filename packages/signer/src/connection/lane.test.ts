import { Duplex } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { encodeFrames } from "@destiny/core/wire/frame-parser";
import { Counter } from "@destiny/core/wire/statement";
import { expect, test } from "vitest";
import { INSTANCES_MAX } from "../counters/binding.ts";
import { NODE_CRYPTOGRAPHY } from "../cryptography.ts";
import { boundKey } from "../external-keys.ts";
import {
  KEPT_BYTES_MAX,
  KEPT_OVERHEAD_BYTES,
  type KeptRecord,
  KeptRecords,
} from "../journal/kept-records.ts";
import { type OpenSigner, signerOf } from "../signer.ts";
import { FrameCutter } from "./frames.ts";
import { FRAMES_WAITING_MAX, Lane, type ServedSigner } from "./lane.ts";
import {
  decodeAdvanced,
  decodeRecalled,
  encodeAdvance,
  encodeAttest,
  encodeCertify,
  encodeMark,
  encodeRecall,
} from "./protocol.ts";

/** A real signer, whose disk takes as long as `commit`. */
function openSigner(commit: () => Promise<void> = async () => {}): OpenSigner {
  const key = boundKey(
    { bootEpoch: 1, scheme: "list", shareSecret: "01".repeat(32), identitySeed: "02".repeat(32) },
    { cluster: "03".repeat(32), hostCertificate: "", replica: 0, instances: 4 },
  );
  const options = { cryptography: NODE_CRYPTOGRAPHY, onFailure: (cause: unknown) => expect.fail(`${cause}`) };
  return signerOf(key, options, () => ({ commit, rewrite() {}, close() {} }));
}

/** The host's end of a lane. */
class Host {
  readonly socket: Duplex;
  readonly lane: Lane;
  readonly lines: string[] = [];
  /** The hello, and then the answers. */
  readonly frames: Uint8Array[] = [];
  #reading: Promise<void> | undefined;

  constructor(signer: ServedSigner) {
    const cutter = new FrameCutter();
    this.socket = new Duplex({
      read() {},
      write: (chunk: Uint8Array, _, done) => {
        this.frames.push(...cutter.cut(chunk));
        if (this.#reading === undefined) done();
        else void this.#reading.then(() => done());
      },
    });
    this.lane = new Lane(this.socket, signer, { hasServed: false, log: (line) => this.lines.push(line) });
  }

  send(...payloads: Uint8Array[]): void {
    this.socket.push(encodeFrames(payloads));
  }

  /** Returns the function that makes the host read again. */
  stopReading(): () => void {
    let resume = (): void => {};
    this.#reading = new Promise((resolve) => {
      resume = resolve;
    });
    return resume;
  }
}

function records(count: number, length: number): KeptRecord[] {
  const bytes = new Uint8Array(length);
  return Array.from({ length: count }, (_, index) => ({ run: 1, position: index + 1, bytes }));
}

function repeated(count: number, payload: Uint8Array): Uint8Array[] {
  return Array.from({ length: count }, () => payload);
}

async function turns(count: number): Promise<void> {
  for (let done = 0; done < count; done += 1) await turn();
}

test("a host that asks for large answers and never reads gets a bounded number, and the rest when it reads", async () => {
  const signer = openSigner();
  await signer.keep({ run: 1, released: 0, records: records(1, 20_000) });
  const host = new Host(signer);
  const resume = host.stopReading();
  for (let chunk = 0; chunk < 10; chunk += 1) host.send(...repeated(50, encodeRecall(0)));
  await turns(30);
  expect(host.socket.writableLength).toBeLessThan((FRAMES_WAITING_MAX + 1) * 20_000);
  expect(host.socket.isPaused()).toBe(true);

  resume();
  await expect.poll(() => host.frames.length).toBe(501);
});

test("of one chunk with very many frames only a few are begun at once, and none after the lane is closed", async () => {
  let calls = 0;
  const host = new Host({
    ...openSigner(),
    async certify() {
      calls += 1;
      return [];
    },
  });
  host.send(...repeated(7_000, encodeCertify([])));
  await turns(1);
  expect(calls).toBeGreaterThan(0);
  expect(calls).toBeLessThanOrEqual(2 * FRAMES_WAITING_MAX);

  await host.lane.close();
  const begun = calls;
  await turns(5);
  expect(calls).toBe(begun);
});

test("empty records count against the limit, also while they wait for the disk", async () => {
  const signer = openSigner(() => new Promise(() => {}));
  const frame = { run: 1, released: 0, records: records(KEPT_BYTES_MAX / KEPT_OVERHEAD_BYTES / 8, 0) };
  for (let sent = 0; sent < 8; sent += 1) void signer.keep(frame);
  const oneMore = signer.keep({ ...frame, records: records(1, 0) });
  await expect(Promise.race([oneMore, turns(2)])).rejects.toThrow(/more records than are kept/);
});

test("a host that releases its records can keep more than the limit, and recalls all that are left", async () => {
  const signer = openSigner();
  for (let run = 1; run <= 4; run += 1) {
    const ofRun = records(10_000, 1_000).map((record) => ({ ...record, run }));
    await signer.keep({ run, released: 0, records: ofRun });
  }
  expect(signer.recall(0).length).toBeLessThan(10_000);
  const host = new Host(signer);
  host.send(encodeRecall(10_000), encodeRecall(0xffff_ffff));
  await turns(2);
  const recalled = host.frames.slice(1).map(decodeRecalled);
  expect(recalled).toMatchObject([[{ run: 4, position: 10_000 }], []]);
});

test("released records that a journal still has do not add up over restarts", () => {
  const kept = new KeptRecords();
  kept.restore(records(40, 1_048_576 - KEPT_OVERHEAD_BYTES));
  expect(kept.weight).toBe(KEPT_BYTES_MAX);
  expect([kept.all[0]?.position, kept.all.at(-1)?.position]).toEqual([9, 40]);
});

test("a signer does not advance to more instances than the largest cluster has", async () => {
  const host = new Host(openSigner());
  const counts = [65_535, INSTANCES_MAX + 1, INSTANCES_MAX];
  host.send(...counts.map((instances) => encodeAdvance({ epoch: 1, replica: 0, instances })));
  await turns(2);
  expect(host.frames.slice(1).map(decodeAdvanced)).toEqual([false, false, true]);
});

test("any frame with a changed byte or a cut end is answered, or ends the connection with one line", async () => {
  const signer = openSigner();
  const request = {
    instance: 0,
    counter: Counter.Order,
    value: { view: 0, seq: 1 },
    message: Uint8Array.of(1),
  };
  const variants = [
    encodeCertify([{ ...request, kind: "independent" }]),
    encodeMark(1, 2),
    encodeRecall(0),
    encodeAttest(Uint8Array.of(1)),
    encodeAdvance({ epoch: 1, replica: 0, instances: 4 }),
  ].flatMap((frame) =>
    [...frame.keys()].flatMap((at) => [
      frame.subarray(0, at),
      ...[0, 4, 255].map((byte) => frame.map((old, index) => (index === at ? byte : old))),
    ]),
  );
  for (const payload of variants) {
    const host = new Host(signer);
    host.send(payload);
    await turns(2);
    expect([host.frames.length, host.lines.length]).toEqual(host.socket.destroyed ? [1, 1] : [2, 0]);
  }
});
