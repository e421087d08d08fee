import { EpochVerifiers } from "@destiny/client/epochs/epoch-proofs";
import { EventStream } from "@destiny/client/events/event-stream";
import type { Digest } from "@destiny/core/kernel/ids";
import {
  ALL_EVENTS,
  type Audience,
  decodeEventRequest,
  encodeEventQuestion,
} from "@destiny/core/replica/state/events/event-questions";
import { toHex } from "@destiny/core/wire/hex";
import { ScriptedEvents } from "@destiny/testkit/client/scripted-events";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { command, defineService } from "./index.ts";
import { testService } from "./testing.ts";

beforeEach(() => {
  vi.useFakeTimers();
  // A reader can verify the scripted replicas' model scheme only with the verifier of its first epoch.
  const { of } = EpochVerifiers.prototype;
  vi.spyOn(EpochVerifiers.prototype, "of").mockImplementation(function (this: EpochVerifiers) {
    return of.call(this, 0);
  });
});
afterEach(() => void vi.useRealTimers().restoreAllMocks());

/** The clock of readers skips long pauses, so time passes in short steps. */
async function settle(): Promise<void> {
  for (let step = 0; step < 20; step += 1) await vi.advanceTimersByTimeAsync(100);
}

/** Reads with a new key in the background. */
function follow(cluster: ScriptedEvents) {
  const reader = cluster.reader();
  const numbers: number[] = [];
  const reading = (async () => {
    for await (const { number } of new EventStream(reader, { present: (event) => event }))
      numbers.push(number);
  })();
  onTestFinished(async () => void (await Promise.all([reader.close(), reading])));
  return { key: reader.key, numbers };
}

test("streams of three keys share public pages, and then each gets only the events for its key or name", async () => {
  const names = new Map<Digest, string>();
  const cluster = new ScriptedEvents(1_000, {}, names);
  const alice = follow(cluster);
  const bank = follow(cluster);
  const other = follow(cluster);
  names.set(bank.key, "bank");
  cluster.emit(1);
  await settle();
  expect(new Set([...cluster.waiting].map(({ request }) => request.client)).size).toBe(1);
  cluster.emit(1, "", [toHex(alice.key)]);
  cluster.emit(1, "", ["bank"]);
  cluster.emit(1);
  await settle();
  const late = follow(cluster);
  await settle();
  expect([alice, bank, other, late].map(({ numbers }) => numbers.join())).toEqual([
    "1,2,4",
    "1,3,4",
    "1,4",
    "1,4",
  ]);
});

test.each<[string, (key: Digest) => Audience | undefined]>([
  ["readers without an audience", () => undefined],
  ["everyone", () => "everyone"],
  ["another key", () => ({ key: "k".repeat(32), epoch: 1 })],
  ["the reader's key before it had its name", (key) => ({ key, epoch: 0 })],
])(
  "a replica that answers with the certified page for %s hides no event from its reader",
  async (_, audienceOf) => {
    const cluster = new ScriptedEvents(1_000, {}, new Map());
    cluster.emit(1, "", ["bank"]);
    cluster.emit(1);
    const { key, numbers } = follow(cluster);
    const audience = audienceOf(key);
    const upgrade = () => cluster.upgrade({}, new Map([[key, "bank"]]));
    if (typeof audience === "object" && audience.epoch === 1) upgrade();
    const lie = cluster.certify(
      encodeEventQuestion({ type: "page", filter: ALL_EVENTS, after: 0, last: 2, audience }),
    );
    for (const id of [0, 1])
      cluster.scripts[id] = (read) =>
        decodeEventRequest(read.request).after === 0 ? lie : cluster.honest(read);
    upgrade();
    await settle();
    expect(numbers).toEqual([1, 2]);
  },
);

test("a waiting stream whose key loses its name gets no further event for that name", async () => {
  const names = new Map<Digest, string>();
  const cluster = new ScriptedEvents(1_000, {}, names);
  const { key, numbers } = follow(cluster);
  names.set(key, "bank");
  cluster.emit(1, "", ["bank"]);
  await settle();
  cluster.upgrade({}, new Map());
  cluster.emit(1, "", ["bank"]);
  cluster.emit(1);
  await settle();
  expect(numbers).toEqual([1, 3]);
});

function emitting(options: unknown, data = "") {
  const service = defineService({
    name: "emitting",
    initial: () => ({ members: ["bank"] }),
    commands: {
      run(state, _, { emit }) {
        emit("open", 1);
        emit("members", 2, { readers: state.members });
        state.members.push("later");
        emit("given", data, options as { readers: string[] });
      },
    },
  });
  return testService(service);
}

test("testService lists an event's readers as they were at emit, without repeats and with keys in lower case", async () => {
  const tested = emitting({ readers: ["AB".repeat(32), "Bank", "Bank"] });
  await tested.client("alice").run();
  expect(tested.events).toStrictEqual([
    { type: "open", data: 1 },
    { type: "members", data: 2, readers: ["bank"] },
    { type: "given", data: "", readers: ["ab".repeat(32), "Bank"] },
  ]);
});

test.each([
  ["readers is empty", { readers: [] }],
  ["at most 256 readers, not 257", { readers: Array.from({ length: 257 }, (_, at) => `r${at}`) }],
  ["readers[1] must be a client's key or name, not undefined", { readers: ["a", undefined] }],
  ["readers[0] must be a text of 1 to 128", { readers: [""] }],
  ["readers[1] must be a text of 1 to 128", { readers: ["a", "x".repeat(129)] }],
  ["readers[0].role must be a text", { readers: [{}] }],
  ["readers[0].organisation must be a text", { readers: [{ role: "a", organisation: undefined }] }],
  ['did you mean "organisation"?', { readers: [{ role: "a", organization: "b" }] }],
  ["whole characters", { readers: ["\ud800"] }],
  ["readers must be a list of keys or names, not undefined", { readers: undefined }],
  ["not a value of the type string", { readers: "bank" }],
  ['did you mean "readers"?', { reader: ["bank"] }],
  ["the options must be an object", ["bank"]],
  ["an object with any of readers", null],
])("emit with wrong options fails with `%s`, and the command emits nothing", async (message, options) => {
  const tested = emitting(options);
  await expect(tested.client("alice").run()).rejects.toThrow(message);
  expect(tested.events).toEqual([]);
});

test("an event that fits the size limit only without its readers is refused", async () => {
  const run = (reader: string) =>
    emitting({ readers: [reader] }, "x".repeat(1_048_576 - 128))
      .client("alice")
      .run();
  await run("a");
  await expect(run("a".repeat(128))).rejects.toThrow("bytes together");
});

test("testService lists the roles among the readers, which the service must declare", async () => {
  const service = defineService({
    name: "desk",
    roles: ["clerk"],
    initial: () => ({}),
    commands: {
      tell: command({ anyone: true }, (_, given, { emit }) => {
        const role = String(given);
        emit("told", 1, { readers: [{ role }, role, { role }] });
      }),
    },
  });
  const tested = testService(service);
  await tested.client("alice").tell("clerk");
  expect(tested.events).toEqual([{ type: "told", data: 1, readers: ["clerk"], roles: [{ role: "clerk" }] }]);
  await expect(tested.client("alice").tell("clark")).rejects.toThrow('declares no role "clark", only clerk');
});
