import type { Effect } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { ROOT } from "@destiny/core/kernel/ids";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import { START } from "@destiny/core/replica/base/order-position";
import { ReadRouter } from "@destiny/core/replica/reads/read-router";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeOutcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test, vi } from "vitest";
import { diaryCommands } from "./diary.ts";
import { keyOf, readingFor, request, Stage, timed } from "./stage.ts";

const BID = request("bidder", 1, diaryCommands("bid"));
const QUERY = encodeOperation(OperationKind.Query, new Uint8Array(0));

/** A stage with these commands, whose queries count its lines and do not read the time. */
function scheduled(commands = ["at 5000 close"], parameters: Partial<Parameters> = {}): Stage {
  const stage = new Stage(parameters);
  stage.diary.query = () => Buffer.from(String(stage.diary.lines.length));
  for (const [index, command] of commands.entries())
    stage.run(...timed(1_000, request("buyer", index + 1, diaryCommands(command))));
  return stage;
}

test.each([
  [4_999, ["bid"]],
  [5_000, ["close", "bid"]],
])("a call in a batch with the time %i needs no round", (clock, lines) => {
  const stage = scheduled();
  stage.run(...timed(clock, BID));
  expect(stage.diary.lines).toEqual(lines);
});

test.each([
  ["no readings", [BID]],
  ["old readings", [BID, ...timed(4_000)]],
  ["a false clock", [BID, readingFor([BID], "host 0", 4_000), readingFor([BID], "host 1", 9_000)]],
])("a late call follows the due command, although its proposer adds %s", (_, batch) => {
  const stage = scheduled();
  stage.run(...batch, ...stage.readings(4_000));
  stage.agree(9_000);
  expect(stage.diary.lines).toEqual(["close", "bid"]);
});

test("a call needs no time after the last scheduled command, and in the store", () => {
  const ended = scheduled();
  const store = new Stage({}, { service: new KeyValue() });
  ended.agree(5_000);
  store.state.time.commands.add({ at: 5_000, caller: keyOf("a"), command: QUERY });
  const put = request("a", 1, [encodeOperation(OperationKind.Command, encodePut("a", QUERY))]);
  for (const stage of [ended, store]) {
    expect(stage.state.time.isNeededBy([put])).toBe(false);
    expect(stage.execute(put)).toHaveLength(1);
  }
});

test.each([0, 50_000])(
  "a call with a deficit of %i follows more due commands than a round runs",
  (deficit) => {
    const stage = scheduled(new Array<string>(2_100).fill("at 5000 close"));
    if (deficit > 0) stage.state.workLimiter.spend(keyOf("bidder"), deficit);
    stage.run(...timed(9_000, BID));
    for (let round = 0; round < 4; round += 1) stage.agree(9_000);
    expect(stage.diary.lines.indexOf("bid")).toBe(2_100);
  },
);

test("a late call follows a deadline that a late command schedules, and no endless chain holds it", () => {
  const stage = scheduled(["at 5000 at 6000 at 7000 close", "again"]);
  stage.run(...timed(3_600_000, BID));
  expect(stage.diary.lines).toEqual(["close", "bid"]);
});

test("calls that have no room to wait are refused without running", () => {
  const stage = scheduled(undefined, { pipeline: 1 });
  const replies = stage.execute(BID, request("bidder", 2, diaryCommands("bid")));
  const refusal = { code: OutcomeCode.Overloaded };
  expect(replies.flat().map(decodeOutcome)).toMatchObject([refusal, refusal]);
  expect(stage.diary.lines).toEqual([]);
});

test.each([
  ["a restart", NEWEST_FEATURE_LEVEL, {}],
  ["a raise", OLDEST_FEATURE_LEVEL, { epoch: { number: 1, slotsBefore: 1 } }],
  [
    "a restore",
    NEWEST_FEATURE_LEVEL,
    { epoch: { number: 1, slotsBefore: 1, restoredAt: 1_800_000_000_000 } },
  ],
])("a deadline holds after %s", (_, featureLevel, options) => {
  const stage = new Stage({}, { after: scheduled(undefined, { featureLevel }), ...options });
  stage.run(BID);
  stage.agree(9_000);
  expect(stage.diary.lines).toEqual(["close", "bid"]);
});

test("an ordered query sees the due command", () => {
  const stage = scheduled();
  stage.run(request("reader", 1, [QUERY]));
  expect(stage.agree(9_000)).toEqual([["1"]]);
});

test.each([
  { clock: 5_999, isLocal: false, needsSlot: false },
  { clock: 6_000, isLocal: false, needsSlot: true },
  { clock: 6_000, isLocal: true, needsSlot: false },
])(
  "a gateway's read at $clock, local: $isLocal, needs a slot: $needsSlot",
  ({ clock, isLocal, needsSlot }) => {
    const { state, diary } = scheduled();
    const outbox = { push: (effect: Effect) => void (effect.type === "answer" && effect.deliver()) };
    const port = new Port(outbox, ROOT);
    const reply = vi.fn();
    const context = {
      self: 0,
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3),
      hash: digestOf,
      service: diary,
      clientPolicy: { type: "list", clients: new Set([keyOf("reader")]) },
      outbox,
      port,
      jobs: new Jobs(port),
      clock: () => clock,
    } as const;
    const progress = {
      orderer: { executed: 1 },
      checkpointer: { transfer: null },
      status: { isConfirmed: true },
    };
    const { queries } = new ReadRouter(context, state, progress);
    queries.open({ caller: keyOf("reader"), operation: QUERY, after: START, isLocal, reply });
    expect(reply.mock.calls).toEqual([[needsSlot ? null : expect.anything()]]);
  },
);
