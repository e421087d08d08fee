import { isClientChange } from "@destiny/node/genesis/client-policy";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { checkHistory } from "@destiny/node/genesis/history-readers";
import { makeCard, makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { draftNext } from "./draft.ts";
import { addressesOf, type Intent, isInForce } from "./intent.ts";
import { describeHistoryChanges } from "./review/history-difference.ts";

const OWN = "a".repeat(64);
const OTHER = "b".repeat(64);
const UNKNOWN = "c".repeat(64);
const NEW = "d".repeat(64);
const made = await makeSurvey({ replicas: 5 });
const history = { readers: "auditors", auditors: [OWN, OTHER, UNKNOWN] } as const;
const current: Genesis = { ...made.current, history, auditorServers: { [OWN]: 1, [OTHER]: 4 } };
const survey = { ...made, current, epochs: [current] };
const card = await makeCard(survey, "db7");
const replace = { type: "replace", member: 1, card } as const;
const rotate = {
  type: "rotate",
  member: 1,
  card: { ...card, ...addressesOf(current.replicas[1] ?? card) },
} as const;

test.each<[string, Intent, Record<string, number>, string[]]>([
  ["replace", replace, {}, [UNKNOWN]],
  ["remove", { type: "remove", member: 1 }, {}, [UNKNOWN]],
  ["replace with a new key", { ...replace, addedAuditors: [NEW] }, { [NEW]: 1 }, [UNKNOWN]],
  ["rotate", rotate, { [OWN]: 1 }, [OWN, UNKNOWN]],
  ["rotate with a new key", { ...rotate, addedAuditors: [NEW] }, { [NEW]: 1 }, [UNKNOWN]],
  ["add", { type: "add", card, addedAuditors: [NEW] }, { [OWN]: 1, [NEW]: 5 }, []],
])("an auditor leaves with its server, or the approvers are warned: %s", (_, intent, servers, warned) => {
  const next = draftNext(survey, intent);
  expect(next.auditorServers).toEqual({ [OTHER]: 4, ...servers });
  expect(next.history?.auditors).toEqual([OTHER, UNKNOWN, ...Object.keys(servers)].sort());
  const lines = describeHistoryChanges(current, next);
  expect(lines.flatMap((line) => /^WARNING: auditor (\w+)/.exec(line)?.[1] ?? [])).toEqual(warned);
});

test("a change of members removes a named auditor too", () => {
  expect(draftNext(survey, { ...replace, removedAuditors: [UNKNOWN] }).history?.auditors).toEqual([OTHER]);
});

test("an auditor's server is named by a change that approvers see, and that needs no particular member", () => {
  const intent = { type: "history", history, servers: { [UNKNOWN]: 2 } } as const;
  const next = draftNext(survey, intent);
  expect([current, next].map((epoch) => isInForce([epoch], epoch, intent))).toEqual([false, true]);
  expect(describeHistoryChanges(current, next)).toEqual([
    `auditor ${UNKNOWN} has its key on the server of replica 2`,
  ]);
  expect(isClientChange(current, next)).toBe(true);
});

test.each<Partial<Genesis>>([
  { auditorServers: {} },
  { auditorServers: { [NEW]: 1 } },
  { auditorServers: { [OWN]: 9 } },
])("invalid servers are refused (%#)", (fields) => {
  expect(() => checkHistory({ ...current, ...fields })).toThrow("auditorServers");
});
