import { INVOCATION_LIMITS } from "@destiny/core/replica/execution/invocation/limits";
import { TIME_LIMITS } from "@destiny/core/replica/execution/time/limits";
import type { CommandContext } from "@destiny/core/service/calling/context";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import { request, Stage, timed } from "./stage.ts";

type Options = NonNullable<ConstructorParameters<typeof Stage>[1]>;
let timestamp = 0;

/** A replica's execution with a service whose command `run` executes the function that a test passes. */
function start(options: Options = {}) {
  let body: (context: CommandContext) => unknown;
  const rung: unknown[] = [];
  const service = defineService({
    name: "bell",
    initial: () => ({}),
    commands: {
      run: (_state, _, context) => body(context),
      ring: (_state, name: string) => void rung.push(name),
      silence: (_state, id: string, { cancel }) => void rung.push(cancel(id)),
    },
  }).create();
  const stage = new Stage({}, { ...options, service });
  const run = (next: typeof body, client = "ann", hasTime = true) => {
    body = next;
    timestamp += 1;
    const operation = encodeOperation(OperationKind.Command, encodeJson(["run"]));
    const sent = request(client, timestamp, [operation]);
    let [reply] = stage.run(...(hasTime ? timed(1, sent) : [sent]));
    // A costly command leaves a deficit of tokens, which rounds refill.
    while (hasTime && reply === undefined) [reply] = stage.agree(1);
    const text = reply?.[0] ?? "";
    return text.startsWith("error: ") ? text : JSON.parse(text);
  };
  return { stage, run, rung };
}

test("a cancelled command does not run, and cancel says whether the command was waiting", () => {
  const { stage, run, rung } = start();
  const [a, b] = run(({ schedule }) => [schedule(1_000, "ring", "a"), schedule(1_000, "ring", "b")]);
  expect(run(({ cancel }) => [cancel(a), cancel(a), cancel("scheduled-3")], "bob")).toEqual([
    true,
    false,
    false,
  ]);
  expect(stage.state.time.scheduled).toBe(1);
  stage.agree(1_000);
  expect(rung).toEqual(["b"]);
  expect(run(({ cancel }) => [cancel(a), cancel(b)])).toEqual([false, false]);
});

test("a command cancels what it has just scheduled, and no later command gets that id", () => {
  const { stage, run, rung } = start();
  const [id, ...answers] = run(({ schedule, cancel }) => {
    const made = schedule(1_000, "ring", "a");
    return [made, cancel(made), cancel(made)];
  });
  expect(answers).toEqual([true, false]);
  expect(run(({ schedule }) => schedule(1_000, "ring", "b"))).not.toBe(id);
  stage.agree(1_000);
  expect(rung).toEqual(["b"]);
});

test("a scheduled command cancels another that is due in the same round", () => {
  const { stage, run, rung } = start();
  run(({ schedule }) => schedule(999, "silence", schedule(1_000, "ring", "a")));
  stage.agree(1_000);
  expect(rung).toEqual([true]);
});

test("a command that fails, or waits for the time, has cancelled nothing", () => {
  const { stage, run } = start();
  const id = run(({ schedule }) => schedule(9_000, "ring", "a"));
  expect(run(({ cancel }) => [cancel(id), Number.NaN])).toContain("NaN is not plain data");
  expect(() => run((context) => [context.cancel(id), context.now], "ann", false)).toThrow(SyntaxError);
  expect(stage.state.time.scheduled).toBe(1);
  expect(stage.agree(1_000)).toEqual([["[true,1000]"]]);
  expect(stage.state.time.scheduled).toBe(0);
});

test("cancelling frees the client's share, also for the rest of the same command", () => {
  const { run } = start();
  // The call's name and version take a few bytes more, and the share still holds only 1,024 such commands.
  const large = "x".repeat(INVOCATION_LIMITS.scheduledBytesMax - 48);
  const one = ({ schedule }: CommandContext) => schedule(1_000, "ring", large);
  const ids: string[] = [];
  while (ids.length < TIME_LIMITS.scheduledBytesMax / INVOCATION_LIMITS.scheduledBytesMax)
    ids.push(...run((context) => Array.from({ length: 256 }, () => one(context))));
  const [first = "", second = ""] = ids;
  expect(run(one)).toContain("used up its share");
  expect(run((context) => context.cancel(first) && one(context))).toMatch(/^scheduled-/);
  expect(run(one)).toContain("used up its share");
  run(({ cancel }) => cancel(second), "bob");
  expect(run(one)).toMatch(/^scheduled-/);
});

test.each<[string, Options["epoch"]]>([
  ["a restart", undefined],
  ["a new epoch", { number: 1, slotsBefore: 9 }],
  ["a restore", { number: 0, slotsBefore: 9, restoredAt: 1_800_000_000_000 }],
])("after %s an id still cancels its command, and is not given again", (_, epoch) => {
  const old = start();
  const [kept, gone] = old.run(({ schedule }) => [
    schedule(1_000, "ring", "a"),
    schedule(1_000, "ring", "b"),
  ]);
  old.run(({ cancel }) => cancel(gone));
  const { stage, run, rung } = start({ after: old.stage, ...(epoch && { epoch }) });
  const lost =
    epoch?.restoredAt === undefined ? [] : [old.run(({ schedule }) => schedule(1, "ring", "lost"))];

  expect([kept, gone, ...lost]).not.toContain(run(({ schedule }) => schedule(1_000, "ring", "c")));
  expect(run(({ cancel }) => [kept, gone, ...lost].filter(cancel))).toEqual([kept]);
  stage.agree(1_000);
  expect(rung).toEqual(["c"]);
});

test.each([undefined, 1, "1", "scheduled-", "scheduled-01", "scheduled-1\n"])(
  "%j is refused as an id",
  (id) => {
    expect(start().run(({ cancel }) => cancel(id as string))).toContain("an id that schedule has returned");
  },
);
