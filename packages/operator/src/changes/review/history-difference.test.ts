import { checkGenesis } from "@destiny/node/genesis/check-genesis";
import { isClientChange } from "@destiny/node/genesis/client-policy";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { chooseHistory } from "@destiny/node/genesis/history-readers";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { describeHistoryChanges } from "./history-difference.ts";

const KEY = "ab".repeat(32);
const { current: open } = await makeSurvey({ replicas: 3 });
const closed: Genesis = { ...open, history: { readers: "auditors", auditors: [KEY] } };

test("approvers are told when the history opens, and when a removed key can still read", () => {
  expect(describeHistoryChanges(closed, open)).toEqual([
    "WARNING: the history opens to anyone, with the arguments of all earlier commands",
    `auditor ${KEY} is removed, but the history is open to it as a client`,
  ]);
  expect(
    describeHistoryChanges(closed, { ...closed, admission: { type: "anyone", removed: [KEY] } }),
  ).toEqual([expect.stringContaining("still reads everything as an auditor")]);
  expect(describeHistoryChanges(closed, closed)).toEqual([]);
});

test("a change of readers needs no particular member", () => {
  expect(isClientChange(open, closed)).toBe(true);
});

test("a choice keeps the part that it does not name, and the default leaves no field", () => {
  expect(chooseHistory({ readers: "clients" }, closed.history)).toEqual({
    readers: "clients",
    auditors: [KEY],
  });
  expect(chooseHistory({ readers: "clients" })).toBeUndefined();
});

test.each<[string, Partial<Genesis>]>([
  ["each auditor once", { history: { readers: "auditors", auditors: [KEY, KEY] } }],
  [
    "cannot be an auditor",
    { history: chooseHistory({ auditors: open.replicas.map((each) => each.gatewayKey) }) },
  ],
])("a setting is refused: %s", (message, fields) => {
  expect(() => checkGenesis({ ...closed, ...fields })).toThrow(message);
});
