import { ownRequestRefusal } from "@destiny/core/key-value/refusal";
import { FAILURE_TEXT_BYTES_MAX } from "@destiny/core/service/values/failure-text";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import { Bundler } from "@destiny/testkit/client/bundler";
import { expect, onTestFinished, test, vi } from "vitest";
import { DeadlineError, OverloadedError, SupersededError } from "../client-errors.ts";
import type { VerifiedReply } from "../proofs/verified-reply.ts";
import { HOLD_MILLIS } from "../session/queue/bundle-pacer.ts";

const COMMAND = Uint8Array.of(0);
const QUERY = Uint8Array.of(1);
const PATIENT = { deadlineMillis: 60_000 };

interface Call {
  readonly operations: readonly Uint8Array[];
  readonly deadlineMillis: number;
  readonly answer: () => void;
  readonly fail: (error: unknown) => void;
}

/** A client whose answers a test gives: every operation's result is the operation. */
function fakeClient() {
  const calls: Call[] = [];
  let isOver = false;
  // An operation that stays unanswered would reject at its deadline, during a later test.
  onTestFinished(() => {
    isOver = true;
    for (const { answer } of calls) answer();
  });
  const submit = (
    operations: Uint8Array | readonly Uint8Array[],
    options: { deadlineMillis?: number } = {},
  ) => {
    const list = operations instanceof Uint8Array ? [operations] : operations;
    return new Promise<VerifiedReply>((resolve, reject) => {
      const outcomes = list.map((result) => ({ ok: true, result }) as const);
      const reply = { client: "", timestamp: 0, seq: calls.length + 1, entry: 0, outcomes, proof: null };
      calls.push({
        operations: list,
        deadlineMillis: options.deadlineMillis ?? 0,
        answer: () => resolve(reply),
        fail: reject,
      });
      if (isOver) resolve(reply);
    });
  };
  return { calls, submit };
}

const oneTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Waits until a bundler has gathered what follows a reply. */
async function turn(): Promise<void> {
  for (let count = 0; count < 3; count += 1) await oneTurn();
}

/** Stops the clock and the timers, but not the turns of the event loop. */
function stopClock(): void {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
}

function sizesOf({ calls }: ReturnType<typeof fakeClient>): number[] {
  return calls.map(({ operations }) => operations.length);
}

/** A bundler that has seen a small result of a command and of a query, and so expects small results. */
async function warmBundler(client: ReturnType<typeof fakeClient>): Promise<Bundler> {
  const bundler = new Bundler(client);
  const replies = [COMMAND, QUERY].map((operation) => bundler.execute(operation, PATIENT));
  await turn();
  client.calls.pop()?.answer();
  await Promise.all(replies);
  await turn();
  return bundler;
}

test("what is asked in one turn shares requests, in order, each with its own answer", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const replies = Array.from({ length: 270 }, (_, i) =>
    bundler.execute(Uint8Array.of(i), { deadlineMillis: 1_000 }),
  );
  await turn();
  // A burst begins with 32 calls in a request, and 8 requests are under way at once.
  expect(client.calls.map(({ operations }) => operations.length)).toEqual(Array(8).fill(32));
  expect(bundler.waiting).toBe(14);
  client.calls[0]?.answer();
  await turn();
  expect(client.calls[8]?.operations.map(([first]) => first)).toEqual(
    Array.from({ length: 14 }, (_, i) => i),
  );
  for (const { answer } of client.calls) answer();
  const results = await Promise.all(replies);
  expect(results.map(({ reply, position }) => reply.outcomes[position])).toEqual(
    Array.from({ length: 270 }, (_, i) => ({ ok: true, result: Uint8Array.of(i) })),
  );
  expect(results[256]?.reply.seq).toBe(9);
});

test("a thousand operations with small results share a request, and all can fail with the longest text", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (let i = 0; i < 5_000; i += 1) {
    bundler.execute(Uint8Array.of(i), { deadlineMillis: 1_000, resultBytesMax: 2 }).catch(() => undefined);
  }
  await turn();
  expect(sizesOf(client)).toEqual([1026, 1026, 1026, 1026, 896]);
  expect(1026 * (2 + FAILURE_TEXT_BYTES_MAX)).toBeLessThan(LIMITS.requestResultsBytesMax);
});

test("a single caller's operations are sent without a turn of the event loop", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (let count = 1; count <= 3; count += 1) {
    const reply = bundler.execute(COMMAND, PATIENT);
    await Promise.resolve();
    expect(client.calls).toHaveLength(count);
    client.calls.at(-1)?.answer();
    await reply;
  }
});

test("what arrives while a request is in flight, and in the turns after its reply, shares the next request", async () => {
  stopClock();
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const arrive = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i += 1) {
      void bundler.execute(COMMAND, PATIENT);
      await oneTurn();
    }
  };
  await arrive(4);
  expect(sizesOf(client)).toEqual([1]);
  client.calls[0]?.answer();
  await oneTurn();
  await arrive(5);
  await turn();
  expect(sizesOf(client)).toEqual([1, 8]);
});

test("operations that arrive in every turn delay a request only briefly", async () => {
  stopClock();
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (let millis = 0; millis < 12; millis += 1) {
    void bundler.execute(COMMAND, PATIENT);
    if (millis === 1) client.calls[0]?.answer();
    await oneTurn();
    vi.advanceTimersByTime(1);
  }
  expect(client.calls).toHaveLength(2);
});

test("a slow reply holds the next request back only briefly, and an urgent one not at all", async () => {
  stopClock();
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (const sequencing of [undefined, { isUrgent: true }, undefined]) {
    void bundler.execute(COMMAND, { ...PATIENT, sequencing });
    await turn();
  }
  expect(client.calls).toHaveLength(2);
  vi.advanceTimersByTime(HOLD_MILLIS);
  await turn();
  expect(client.calls).toHaveLength(3);
});

test("the session's one timer watches all deadlines", async () => {
  stopClock();
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const expired: number[] = [];
  for (const deadlineMillis of [3_000, 1_000, 2_000, 1_000])
    bundler.execute(COMMAND, { deadlineMillis }).catch(() => expired.push(deadlineMillis));
  await turn();
  expect(vi.getTimerCount()).toBe(1);
  for (const expected of [[], [1_000, 1_000], [1_000, 1_000, 2_000]]) {
    vi.advanceTimersByTime(900);
    await turn();
    expect(expired).toEqual(expected);
  }
});

test("a bundle never outgrows a request", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (let i = 0; i < 5; i += 1) {
    bundler.execute(new Uint8Array(400_000), { deadlineMillis: 1_000 }).catch(() => undefined);
  }
  await turn();
  expect(client.calls.map(({ operations }) => operations.length)).toEqual([2, 2, 1]);
});

test("a failed bundle fails all that is in it, and those after it go on", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const replies = Array.from({ length: 41 }, (_, i) =>
    bundler.execute(Uint8Array.of(i), { deadlineMillis: 500 }),
  );
  const settled = Promise.allSettled(replies);
  await turn();
  expect(client.calls[0]?.deadlineMillis).toBeLessThanOrEqual(500);
  client.calls[0]?.fail(new DeadlineError("late", true));
  client.calls[1]?.answer();
  const states = (await settled).map(({ status }) => status);
  expect(states).toEqual([...Array(32).fill("rejected"), ...Array(9).fill("fulfilled")]);
  expect(bundler.waiting).toBe(0);
});

test("an operation waits no longer than it was told to, whatever it shares a request with", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const patient = bundler.execute(Uint8Array.of(1), { deadlineMillis: 60_000 });
  const hurried = bundler.execute(Uint8Array.of(2), { deadlineMillis: 10 });
  await expect(hurried).rejects.toMatchObject({ name: "DeadlineError", sent: true });
  expect(client.calls[0]?.deadlineMillis).toBeGreaterThan(50_000);
  client.calls[0]?.answer();
  expect((await patient).position).toBe(0);
});

test("an operation that is given up before its turn is never sent", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const aborted = new AbortController();
  const many = Array.from({ length: 256 }, () =>
    bundler.execute(new Uint8Array(1), { deadlineMillis: 1_000 }),
  );
  const one = bundler.execute(Uint8Array.of(1), { deadlineMillis: 1_000, signal: aborted.signal });
  const late = bundler.execute(Uint8Array.of(2), { deadlineMillis: 10 });
  await turn();
  aborted.abort(new Error("changed my mind"));
  await expect(one).rejects.toThrow("changed my mind");
  await expect(late).rejects.toMatchObject({ name: "DeadlineError", sent: false });
  for (const { answer } of client.calls) answer();
  await Promise.all(many);
  expect(client.calls).toHaveLength(8);
});

test("large results are under way for one request at a time, and small results for eight again", async () => {
  const client = fakeClient();
  const bundler = new Bundler(client);
  const large = new Uint8Array(90_000).fill(1);
  for (let i = 0; i < 300; i += 1) bundler.execute(i < 33 ? large : QUERY, PATIENT).catch(() => undefined);
  const underWay: number[] = [];
  for (let answered = 0; answered < 28; answered += 1) {
    await turn();
    underWay.push(client.calls.length - answered);
    client.calls[answered]?.answer();
  }
  expect(underWay.slice(0, 4)).toEqual([1, 1, 1, 1]);
  expect(underWay).toContain(8);
});

test("queries whose reply was displaced by later results are sent again", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const replies = Array.from({ length: 64 }, () => bundler.execute(QUERY, PATIENT));
  await turn();
  client.calls[0]?.fail(new SupersededError("not kept"));
  client.calls[1]?.answer();
  await turn();
  client.calls[2]?.answer();
  expect(await Promise.all(replies)).toHaveLength(64);
});

test("a command whose reply was displaced is never sent again, nor is a query before it", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  const replies = Array.from({ length: 64 }, (_, i) => bundler.execute(i === 1 ? COMMAND : QUERY, PATIENT));
  const settled = Promise.allSettled(replies);
  await turn();
  client.calls[0]?.fail(new SupersededError("not kept"));
  client.calls[1]?.answer();
  const [query, command] = await settled;
  expect(query).toMatchObject({ reason: { name: "OverloadedError" } });
  expect(command).toMatchObject({ reason: { name: "DeadlineError", sent: true } });
  expect(client.calls).toHaveLength(2);
});

test("a lost reply that no later request explains still says that the key is in use", async () => {
  const client = fakeClient();
  const reply = new Bundler(client).execute(QUERY, PATIENT);
  await turn();
  client.calls[0]?.fail(new SupersededError("not kept"));
  await expect(reply).rejects.toThrow(SupersededError);
});

test.each([
  [128, 0],
  [513, 1],
])(
  "of %i operations that wait beyond the limit, %i are refused before their deadline",
  async (length, count) => {
    const client = fakeClient();
    const bundler = new Bundler(client, { waitMillisMax: 5 });
    const refused: string[] = [];
    for (let i = 0; i < length; i += 1)
      bundler.execute(QUERY, PATIENT).catch((error: Error) => refused.push(error.name));
    await new Promise((resolve) => setTimeout(resolve, 30));
    client.calls[0]?.answer();
    await turn();
    expect(refused).toEqual(Array(count).fill("OverloadedError"));
  },
);

test("an urgent operation is sent before those that wait", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (let i = 0; i < 400; i += 1) bundler.execute(COMMAND, PATIENT).catch(() => undefined);
  await turn();
  bundler.execute(Uint8Array.of(9), { ...PATIENT, sequencing: { isUrgent: true } }).catch(() => undefined);
  client.calls[0]?.answer();
  await turn();
  expect(client.calls[8]?.operations).toEqual([Uint8Array.of(9)]);
});

test("later operations wait until all attempts of a barrier's call have ended", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const options = { ...PATIENT, sequencing: { barrier: { isNeeded: () => true, ended } } };
  const first = bundler.execute(Uint8Array.of(7), options);
  bundler.execute(Uint8Array.of(8), PATIENT).catch(() => undefined);
  await turn();
  client.calls[0]?.answer();
  await first;
  bundler.execute(Uint8Array.of(7), options).catch(() => undefined);
  await turn();
  client.calls[1]?.answer();
  await turn();
  expect(client.calls).toHaveLength(2);
  end();
  await turn();
  expect(client.calls.map(({ operations }) => operations.map(([byte]) => byte))).toEqual([[7], [7], [8]]);
});

test("the client's window limits bundles and bytes in flight, and a waiting call that would be late is refused unsent", async () => {
  const client = { ...fakeClient(), window: { bytes: 4_000, bundleBytes: 2_000, replyMicros: 20_000_000 } };
  const bundler = new Bundler(client);
  const put = (deadlineMillis: number) =>
    bundler.execute(new Uint8Array(1_000), { deadlineMillis, resultBytesMax: 1 });
  for (let i = 0; i < 4; i += 1) void put(60_000);
  const late = put(10_000);
  await oneTurn();
  client.calls[0]?.answer();
  await expect(late).rejects.toThrow(OverloadedError);
  expect(client.calls.map(({ operations }) => operations.length)).toEqual([2, 2]);
});

test("a large operation is sent in a request of its own", async () => {
  const client = fakeClient();
  const bundler = await warmBundler(client);
  for (const size of [1, LIMITS.operationBytesMax + 1, 1])
    void bundler.execute(new Uint8Array(size), PATIENT);
  await turn();
  expect(sizesOf(client)).toEqual([1, 1, 1]);
});

test.each([
  [false, [true, true, true, true], [4, 1, 1, 1]],
  [true, [false, true, true, true], [4, 1, 1]],
])(
  "a query with a large result is repeated alone, unless the order forbids it (ordered: %s)",
  async (isOrdered, expected, sizes) => {
    const refused: Outcome = {
      ok: false,
      code: OutcomeCode.ServiceFailed,
      text: ownRequestRefusal().message,
    };
    const sent: number[] = [];
    const submit = (operations: Uint8Array | readonly Uint8Array[]): Promise<VerifiedReply> => {
      const list = operations as readonly Uint8Array[];
      const outcomes = list.map(
        (result): Outcome => (list.length > 1 && result === QUERY ? refused : { ok: true, result }),
      );
      return Promise.resolve({
        client: "",
        timestamp: 0,
        seq: sent.push(list.length),
        entry: 0,
        outcomes,
        proof: null,
      });
    };
    const bundler = new Bundler({ submit }, { isOrdered });
    const executed = await Promise.all(
      [QUERY, COMMAND, QUERY, QUERY].map((each) => bundler.execute(each, PATIENT)),
    );
    expect(executed.map(({ reply, position }) => reply.outcomes[position]?.ok)).toEqual(expected);
    expect(sent).toEqual(sizes);
  },
);
