import { IN_PLACE, JobThreads } from "@destiny/system/threads/job-threads";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { type Ed25519, openEd25519, type Signed } from "./ed25519.ts";
import { SignatureVerifier } from "./verifier.ts";

const ed25519 = openEd25519();
const JOB = new URL("./verify-job.ts", import.meta.url);
const ENTRY = `
  import { serveJobs } from "${new URL("../../../system/src/threads/serve-jobs.ts", import.meta.url)}";
  import { VERIFY_JOB } from "${JOB}";
  serveJobs([VERIFY_JOB]);`;
const entry = new URL(`data:text/javascript,${encodeURIComponent(ENTRY)}`);
const threads = new JobThreads({ count: 2, entry });
const key = ed25519.keyFromSeed(new Uint8Array(32).fill(1));
const inline = new SignatureVerifier(ed25519);
const threaded = new SignatureVerifier(ed25519, threads);
afterAll(() => threads.close());

/** Every third is false, in one of several ways. */
function items(count: number): { signed: Signed[]; good: boolean[] } {
  const signed = Array.from({ length: count }, (_, i): Signed => {
    const message = new Uint8Array(i).fill(i);
    const signature = key.sign(message);
    if (i % 9 === 0) return { publicKey: key.publicKey, message, signature: signature.slice(1) };
    if (i % 9 === 3) return { publicKey: key.publicKey.slice(1), message, signature };
    if (i % 9 === 6) return { publicKey: key.publicKey, message: Uint8Array.of(1), signature };
    return { publicKey: key.publicKey, message, signature };
  });
  return { signed, good: signed.map((_, i) => i % 3 !== 0) };
}

test.each([0, 1, 8, 9, 100])("%i signatures at once, each judged for itself", async (count) => {
  const { signed, good } = items(count);
  expect(await inline.verifyMany(signed)).toEqual(good);
});

test("a few signatures in each turn are verified at once, without a promise", async () => {
  const { signed, good } = items(5);
  for (let turn = 0; turn < 40; turn += 1) {
    await new Promise(setImmediate);
    for (const verifier of [inline, threaded]) expect(verifier.verifyMany(signed)).toEqual(good);
  }
});

test("beyond the allowance of a turn, many callers share one slice per turn", async () => {
  const { signed, good } = items(4);
  let inTurn = 0;
  let most = 0;
  let now = 0;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const nextTurn = (): void => {
    inTurn = 0;
  };
  const slow: Ed25519 = {
    ...ed25519,
    verify(item) {
      if (inTurn === 0) setImmediate(nextTurn);
      inTurn += 1;
      most = Math.max(most, inTurn);
      now += 0.3;
      return ed25519.verify(item);
    },
  };
  const verifier = new SignatureVerifier(slow);
  expect(verifier.verifyMany(items(64).signed)).toHaveLength(64);
  inTurn = 0;
  most = 0;
  const answers = await Promise.all(Array.from({ length: 10 }, () => verifier.verifyMany(signed)));
  expect(answers).toEqual(answers.map(() => good));
  expect(most).toBe(8);
});

test("the thread judges as the event loop does", async () => {
  const { signed, good } = items(600);
  expect(await threaded.verifyMany(signed)).toEqual(good);
});

test("beyond a few, the signatures of separate callbacks of one turn form one job", async () => {
  const run = vi.fn(IN_PLACE.run.bind(IN_PLACE));
  const verifier = new SignatureVerifier(ed25519, { count: 1, run } as unknown as JobThreads);
  const { signed, good } = items(40);
  const verdicts = signed.map(async (item) => {
    await new Promise(setImmediate);
    return verifier.verify(item);
  });
  expect(await Promise.all(verdicts)).toEqual(good);
  expect(run.mock.calls).toMatchObject([[{}, { ends: { length: 32 } }]]);
});

test("a thread that has ended leaves nobody waiting", async () => {
  const closed = new JobThreads({ count: 1, entry });
  await closed.close();
  const closing = new SignatureVerifier(ed25519, closed);
  const { signed, good } = items(30);
  expect(await closing.verifyMany(signed)).toEqual(good);
});
