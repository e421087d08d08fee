import { hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { StateTree } from "../../../state-tree/state-tree.ts";
import { RunningInvocation } from "../../execution/invocation/running-invocation.ts";
import { EventLog } from "./event-log.ts";
import {
  ALL_EVENTS,
  type Audience,
  decodeEventPage,
  encodeEventQuestion,
  encodeEventRequest,
} from "./event-questions.ts";
import { EventSource } from "./event-source.ts";

const BANK = { key: "b".repeat(32), epoch: 3 };
const OTHER = { key: "o".repeat(32), epoch: 3 };
const REMOVED = { key: "r".repeat(32), epoch: 3 };
const OPEN = { type: "t", key: Uint8Array.of(1), data: Uint8Array.of(7) };
const RESTRICTED = { ...OPEN, readers: ["bank"] };

function open(tree = new StateTree(new HotNodes(hash, new MemoryNodes()))) {
  const log = new EventLog({ eventsKept: 512 });
  log.open(tree);
  const names = new Map([BANK, REMOVED].map(({ key }) => [key, "bank"]));
  const policy = { type: "list" as const, clients: new Set([BANK.key, OTHER.key]), names };
  const source = new EventSource(log, {}, { isPending: false }, { epoch: 3, policy });
  const page = (audience: Audience | undefined) => {
    const filter = { key: OPEN.key, isPrefix: false };
    const answer = source.answer(encodeEventQuestion({ type: "page", filter, after: 0, last: 2, audience }));
    if (typeof answer === "string") return answer;
    return answer.length === 0 ? "restricted" : decodeEventPage(answer).map(({ number }) => number);
  };
  return { tree, log, source, page };
}

const requestOf = (audience: Audience) => encodeEventRequest({ filter: ALL_EVENTS, after: 0, audience });

test("each audience gets the same page from memory, after a restart, and from the writer's quota", () => {
  const first = open();
  const audiences = [BANK, OTHER, undefined, "everyone" as const, REMOVED, { ...BANK, epoch: 4 }];
  const expected = [[1, 2], [2], [2], "restricted", "unknown", "unknown"];
  for (const event of [RESTRICTED, OPEN]) first.log.append(event, BANK.key);
  expect(audiences.map(first.page)).toEqual(expected);
  first.log.flush();
  const { log, page } = open(first.tree);
  expect(audiences.map(page)).toEqual(expected);
  while (log.deleted < 2) log.append({ ...OPEN, key: Uint8Array.of(2) }, OTHER.key);
  expect(audiences.map(page)).toEqual(expected);
});

test("a request for the pages of another key is forbidden", () => {
  const { source } = open();
  expect([BANK, OTHER].map(({ key }) => source.allows(key, requestOf(BANK)))).toEqual([true, false]);
});

test("an event for one key ends the wait of that key only", () => {
  const { log, source } = open();
  log.append(RESTRICTED);
  expect([BANK, OTHER].map((each) => source.resolve(requestOf(each)) !== null)).toEqual([true, false]);
});

test("a log still knows of an event with readers after its deletion and a restore", () => {
  const { log, tree } = open();
  log.append(RESTRICTED);
  while (log.deleted < 1) log.append(OPEN);
  log.flush();
  log.renumberAfter(10_000);
  expect([open().log.hasRestricted, open(tree).log.hasRestricted]).toEqual([false, true]);
});

test("an invocation refuses an empty list of readers", () => {
  const invocation = new RunningInvocation({ hash });
  invocation.beginCommand();
  expect(() => invocation.emit({ ...OPEN, readers: [] })).toThrow("readers is empty");
});
