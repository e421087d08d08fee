import { expect, test } from "vitest";
import { Body } from "../wire/peers/catch-up.ts";
import { MessageKind, NOTHING, Proposal } from "../wire/peers/messages.ts";
import { Value } from "../wire/value.ts";
import { Lane, trafficOf, trafficOfLog } from "./traffic.ts";

const valueOfSize = (bytes: number): Value => Value.of(new Uint8Array(bytes), () => "d".repeat(32));

function prepare(bytes: number, view = 0): Proposal {
  const value = valueOfSize(bytes);
  const header = { kind: MessageKind.Prepare, view, seq: 7, digest: value.digest, extension: 0 };
  return new Proposal({ ...header, certificate: NOTHING, share: NOTHING, value, evidence: [] });
}

test.for(["Commit", "Anchor"] as const)("a %s of any size is urgent", (name) => {
  expect(trafficOf(0, { kind: MessageKind[name] }, 100_000, true)).toBeNull();
});

test.for([
  { kind: MessageKind.ViewChange },
  { kind: MessageKind.NewView },
  { kind: MessageKind.PbftViewChange },
  { kind: MessageKind.PbftViewChangeForward, viewChange: { kind: MessageKind.PbftViewChange } },
  { kind: MessageKind.PbftNewView },
  { kind: MessageKind.SbftViewChange },
  { kind: MessageKind.SbftViewChangeForward, viewChange: { kind: MessageKind.SbftViewChange } },
])("a message of kind $kind is urgent, and kept unless it is short", (message) => {
  expect(trafficOf(0, message, 200, true)).toBeNull();
  expect(trafficOf(0, message, 100_000, true)?.kept?.subject).toBe(message.viewChange ?? message);
});

test("a broadcast proposal is bulk by the size of its value, not of its evidence", () => {
  expect(trafficOf(0, prepare(9_000), 9_200, true)).toMatchObject({
    lane: Lane.Bulk,
    isSmall: false,
    duplicateOf: null,
  });
  expect(trafficOf(0, prepare(100), 9_200, true)).toMatchObject({ lane: Lane.Bulk, isSmall: true });
});

test("answers are background traffic, in which a proof follows its value", () => {
  for (const message of [prepare(100), { kind: MessageKind.StatePages }])
    expect(trafficOf(0, message, 9_000, false)).toMatchObject({ lane: Lane.Background, isSmall: false });
  expect(trafficOf(0, { kind: MessageKind.Commit }, 200, false)).toMatchObject({
    lane: Lane.Background,
    isSmall: true,
  });
  expect(trafficOf(0, { kind: MessageKind.CommitSig }, 200, false)).toBeNull();
});

test("each answer with a proposal's value is its duplicate, unless its view or instance differs", () => {
  const names = trafficOf(0, prepare(9_000), 9_200, true)?.names;
  const answers = [
    trafficOf(0, prepare(9_000), 9_200, false),
    trafficOf(0, new Body({ value: valueOfSize(9_000) }), 9_200, false),
    trafficOfLog(0, MessageKind.Prepare, 7),
    trafficOf(0, prepare(9_000, 1), 9_200, false),
    trafficOf(1, prepare(9_000), 9_200, false),
  ];
  expect(answers.map((each) => names?.includes(each?.duplicateOf ?? ""))).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
});

test("pages are state, and values are not", () => {
  const answers = [{ kind: MessageKind.StatePages }, prepare(9_000)];
  expect(answers.map((message) => trafficOf(0, message, 9_200, false)?.isState)).toEqual([true, false]);
});
