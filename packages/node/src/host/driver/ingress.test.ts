import { encodeFrame } from "@destiny/core/frames";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Check } from "@destiny/core/wire/check";
import { VouchAsk } from "@destiny/core/wire/clients/unanimous-reads";
import { type Message, Pull } from "@destiny/core/wire/peers/messages";
import { StatePages } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { IN_PLACE, type Job, type JobThreads } from "@destiny/system/threads/job-threads";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HostRecorder } from "../../observability/host-recorder.ts";
import { FrameCache } from "./frames.ts";
import { Ingress, UNVERIFIED_BYTES_MAX } from "./ingress.ts";
import type { Verifier } from "./verifier.ts";

const FLOODER = 1;
const CORRECT = 2;
const FRAME = encodeFrame(0, new Pull(1, 1, true));
const CHECKS = 10;

interface Witness {
  /** Of whom a message was handed on, or refused, in order. */
  readonly done: ReplicaId[];
  readonly pauses: string[];
  /** Checks asked for and not answered: by messages. */
  readonly asked: (() => void)[];
  readonly messages: Message[];
  readonly failures: Error[];
  readonly ingress: Ingress;
}

/** An ingress whose messages all need so many checks, each answered when the test says so. */
function open(
  checks: number,
  admits: (from: ReplicaId) => boolean = () => true,
  behind = () => false,
  threads = IN_PLACE,
): Witness {
  const messages: Message[] = [];
  const failures: Error[] = [];
  const witness = { done: [] as ReplicaId[], pauses: [] as string[], asked: [] as (() => void)[] };
  const verify: Verifier["verify"] = (checks) =>
    new Promise((resolve) => witness.asked.push(() => resolve(checks.map(() => true))));
  const needed = new Array<Check>(checks).fill({ type: "later" });
  const ingress = new Ingress({
    verifier: { verify } as unknown as Verifier,
    recorder: { verified: () => undefined } as unknown as HostRecorder,
    frames: new FrameCache(),
    hash: digestOf,
    threads,
    admits,
    checks: () => needed,
    deliver: (from, _instance, message) => {
      witness.done.push(from);
      messages.push(message);
    },
    report: (from) => void witness.done.push(from),
    pause: (peer) => void witness.pauses.push(`pause ${peer}`),
    resume: (peer) => void witness.pauses.push(`resume ${peer}`),
    behind,
    failed: (error) => void failures.push(error),
  });
  return { ...witness, messages, failures, ingress };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Until nothing happens any more. */
async function settle({ done, asked }: Witness): Promise<void> {
  for (let before = -1; before !== done.length + asked.length;) {
    before = done.length + asked.length;
    for (let i = 0; i < 20; i += 1) await turn();
  }
}

test("one peer has few checks in flight, so that another peer's checks start soon", async () => {
  const witness = open(CHECKS);
  for (let i = 0; i < 1_000; i += 1) witness.ingress.onFrame(FLOODER, FRAME);
  await settle(witness);
  expect(witness.asked.length).toBe(13); // The first at or above 128 checks.
  witness.ingress.onFrame(CORRECT, FRAME);
  await settle(witness);
  expect(witness.asked.length).toBe(14);
});

test("all that waits is verified and handed on in the end", async () => {
  const witness = open(CHECKS);
  for (let i = 0; i < 200; i += 1) witness.ingress.onFrame(FLOODER, FRAME);
  for (let answered = 0; answered < 200;) {
    await settle(witness);
    for (; answered < witness.asked.length; answered += 1) witness.asked[answered]?.();
  }
  await settle(witness);
  expect(witness.done.length).toBe(200);
});

test("peers take turns also for messages that need no check or are malformed", async () => {
  for (const frame of [FRAME, Buffer.from("junk")]) {
    const witness = open(0);
    for (let i = 0; i < 50_000; i += 1) witness.ingress.onFrame(FLOODER, frame);
    await turn();
    const before = witness.done.length;
    expect(before).toBeLessThan(50_000);
    witness.ingress.onFrame(CORRECT, FRAME);
    await settle(witness);
    expect(witness.done.indexOf(CORRECT) - before).toBeLessThan(3);
    expect(witness.done.length).toBe(50_001);
  }
});

test("a question about many bundles takes the turns of as many messages", async () => {
  const witness = open(0);
  const first = { caller: "c".repeat(32), bundle: new Uint8Array(0) };
  const question = encodeFrame(
    0,
    new VouchAsk({ ...first, seq: 0, entry: 0, further: Array(63).fill(first) }),
  );
  for (let i = 0; i < 10; i += 1) witness.ingress.onFrame(FLOODER, question);
  for (let i = 0; i < 100; i += 1) witness.ingress.onFrame(CORRECT, FRAME);
  await settle(witness);
  expect(witness.done.lastIndexOf(CORRECT)).toBeLessThan(103);
});

test("a peer whose frames wait is paused before they are too many, and goes on when they are fewer", async () => {
  const witness = open(CHECKS);
  const large = Buffer.alloc(1 << 20);
  for (let bytes = 0; bytes <= UNVERIFIED_BYTES_MAX; bytes += large.length)
    witness.ingress.onFrame(FLOODER, large);
  expect(witness.pauses).toEqual([`pause ${FLOODER}`]);
  await settle(witness);
  expect(witness.pauses).toEqual([`pause ${FLOODER}`, `resume ${FLOODER}`]);
});

test("once closed nothing is handed on", async () => {
  const witness = open(0);
  witness.ingress.onFrame(FLOODER, FRAME);
  witness.ingress.close();
  await settle(witness);
  expect(witness.done).toEqual([]);
});

test("a needless message is not checked, and keeps no peer paused", async () => {
  const witness = open(CHECKS, (from) => from !== FLOODER);
  for (const peer of [FLOODER, CORRECT]) witness.ingress.onFrame(peer, FRAME);
  await settle(witness);
  expect(witness.asked.length).toBe(1);
});

test("while the replica is behind with its own work messages wait, and all are handed on afterwards", async () => {
  let behind = false;
  const witness = open(0, undefined, () => behind);
  witness.ingress.onFrame(CORRECT, FRAME);
  await settle(witness);
  behind = true;
  for (let i = 0; i < 10; i += 1) witness.ingress.onFrame(CORRECT, FRAME);
  await settle(witness);
  witness.ingress.wake();
  await settle(witness);
  expect(witness.done.length).toBe(1);
  behind = false;
  witness.ingress.wake();
  await settle(witness);
  expect(witness.done.length).toBe(11);
});

const PIECES = [1, 2, 3].map((fill) => new Uint8Array(300_000 + fill).fill(fill));
const PAGES = encodeFrame(0, new StatePages({ seq: 8, ticket: 1, pieces: PIECES }));

/** An ingress with another thread, whose jobs end when the test calls `asked`, or fail with `error`. */
function openWithThread(error?: Error): Witness {
  const run = async <I, O>(job: Job<I, O>, input: I): Promise<O> => {
    await new Promise<void>((resolve) => witness.asked.push(resolve));
    if (error !== undefined) throw error;
    return job.run(input);
  };
  const witness = open(0, undefined, undefined, { count: 1, run } as JobThreads);
  return witness;
}

test("while a thread hashes fetched pages, only their sender's later frames wait", async () => {
  const witness = openWithThread();
  witness.ingress.onFrame(FLOODER, PAGES);
  witness.ingress.onFrame(FLOODER, FRAME);
  witness.ingress.onFrame(CORRECT, FRAME);
  await settle(witness);
  expect(witness.done).toEqual([CORRECT]);
  witness.asked[0]?.();
  await settle(witness);
  expect(witness.messages.map((message) => (message as StatePages).pieceDigests)).toEqual([
    undefined,
    PIECES.map((piece) => digestOf(piece)),
    undefined,
  ]);
});

test("a peer has one job of hashing at a time, whose bytes count as unverified", async () => {
  const witness = openWithThread();
  const frames = Math.ceil(UNVERIFIED_BYTES_MAX / PAGES.length);
  for (let i = 0; i < frames; i += 1) {
    witness.ingress.onFrame(FLOODER, PAGES);
    await turn();
  }
  expect(witness.asked.length).toBe(1);
  expect(witness.pauses).toEqual([`pause ${FLOODER}`]);
  for (const endJob of witness.asked) {
    endJob();
    await settle(witness);
  }
  expect(witness.done.length).toBe(frames);
  expect(witness.pauses).toEqual([`pause ${FLOODER}`, `resume ${FLOODER}`]);
});

test("a short answer waits for no thread", async () => {
  const witness = openWithThread();
  const pieces = [new Uint8Array(4_032)];
  witness.ingress.onFrame(CORRECT, encodeFrame(0, new StatePages({ seq: 8, ticket: 1, pieces })));
  await settle(witness);
  expect(witness.done).toEqual([CORRECT]);
});

test("a failed job of hashing stops the replica, and its pages are not delivered", async () => {
  const error = new Error("the thread has ended");
  const witness = openWithThread(error);
  witness.ingress.onFrame(CORRECT, PAGES);
  await settle(witness);
  witness.asked[0]?.();
  await settle(witness);
  expect(witness.failures).toEqual([error]);
  expect(witness.done).toEqual([]);
});

/** An ingress with 1,000 waiting frames of each of `senders`, on a clock by which a frame takes 1 ms. */
function openWithBacklog(senders: readonly ReplicaId[]): Witness & { readonly clock: { millis: number } } {
  const clock = { millis: 0 };
  const spy = vi.spyOn(performance, "now").mockImplementation(() => clock.millis);
  const witness = open(0, () => ++clock.millis > 0);
  onTestFinished(() => {
    witness.ingress.close();
    spy.mockRestore();
  });
  witness.ingress.onFrame(CORRECT, FRAME);
  for (const from of senders) for (let i = 0; i < 1_000; i += 1) witness.ingress.onFrame(from, FRAME);
  return { ...witness, clock };
}

test.each([
  [0, 2, 3],
  [20.25, 2, 41],
  [5_000, 2, 101],
  [5_000, 1, 3],
])(
  "after a sync of %d ms with a backlog of %i of 2 peers, a turn handles %i frames",
  async (syncMillis, peers, frames) => {
    const { clock, done } = openWithBacklog([FLOODER, CORRECT].slice(0, peers));
    await turn();
    done.length = 0;
    clock.millis += syncMillis;
    await turn();
    expect(done.length).toBe(frames);
  },
);

test.each([
  ["one", false, [FLOODER]],
  ["both", true, [FLOODER, CORRECT]],
])("with waiting frames of %s of two peers, isBacklogged is %s", async (_, expected, senders) => {
  const { ingress } = openWithBacklog(senders);
  await turn();
  expect(ingress.isBacklogged).toBe(expected);
});
