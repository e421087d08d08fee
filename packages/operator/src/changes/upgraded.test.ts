import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { type Parameters, versionLevelOf } from "@destiny/core/parameters";
import { checkLevel } from "@destiny/node/genesis/check-level";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { parametersAfter } from "../export/inherited-parameters.ts";
import { type ClusterPlan, plannedParameters } from "../init/init-cluster.ts";
import type { Proposal } from "./proposal.ts";
import { describeDifference } from "./review/difference.ts";
import { upgraded } from "./upgraded.ts";

const first = { name: "shop", version: "1" };
const second = { name: "shop", version: "2" };
const { current } = await makeSurvey({ service: first });
const { versionLevel: _, ...plain } = current.parameters;
const epochWith = (parameters: Partial<Parameters>): Genesis => ({
  ...current,
  parameters: { ...plain, ...parameters },
});
const RECORDS = { serviceLevel: 5, realmLevel: 7, repeatsInitial: true, sharedGlobals: true, limitsLevel: 7 };
const ninth = epochWith({ featureLevel: 9, ...RECORDS });
const raised = upgraded(ninth, {});

test("a founding records the level of a user's version from level 10", () => {
  const recorded = (plan: Pick<ClusterPlan, "service" | "parameters">) =>
    plannedParameters("destiny", 3, plan).versionLevel;
  expect(recorded({ service: first })).toBe(10);
  expect(recorded({ service: first, parameters: { featureLevel: 9 } })).toBeUndefined();
  expect(recorded({ service: KEY_VALUE })).toBeUndefined();
});

test.each([
  { featureLevel: 8 },
  { featureLevel: 11 },
  { treeFrom: 64 },
  { featureLevel: 9, storageLevel: 5 },
])("a new cluster cannot have %j", (parameters) => {
  expect(() => plannedParameters("destiny", 3, { parameters })).toThrow("a new cluster");
});

test("a raise records that the running version is of level 9, and drops the parameters of that level", () => {
  expect(raised.parameters).toEqual({ ...plain, featureLevel: 10, versionLevel: 9 });
  expect(upgraded(raised, {})).toEqual(raised);
  expect(upgraded(raised, { service: first })).toEqual(raised);
  expect(upgraded({ ...ninth, service: KEY_VALUE }, {}).parameters.versionLevel).toBeUndefined();
});

test("a new version has the level at which it comes into force", () => {
  const epochs = [
    upgraded(ninth, { service: second }),
    upgraded(upgraded(ninth, { service: second }), {}),
    upgraded(raised, { service: second }),
  ];
  expect(epochs.map(({ parameters }) => parameters.versionLevel)).toEqual([undefined, 9, 10]);
  expect(epochs.map(({ parameters }) => versionLevelOf(parameters))).toEqual([9, 9, 10]);
  expect(() => upgraded(ninth, { service: second, featureLevel: 10 })).toThrow("one change cannot");
});

const seventh = epochWith({ featureLevel: 7 });
test.each([
  [[epochWith({ featureLevel: 6, serviceLevel: 5 })], { featureLevel: 10, versionLevel: 9 }],
  [[seventh], { featureLevel: 9, limitsLevel: 7 }],
  [[{ ...seventh, service: second }], { featureLevel: 9, limitsLevel: 7, sharedGlobals: true }],
  [[seventh, epochWith({ featureLevel: 8 })], { featureLevel: 9, limitsLevel: 7 }],
  [[seventh, { ...epochWith({ featureLevel: 8 }), service: second }], { featureLevel: 10, versionLevel: 9 }],
  [[ninth], { featureLevel: 9, limitsLevel: 7, sharedGlobals: true }],
  [[seventh, ninth, raised], { featureLevel: 10, versionLevel: 9 }],
  [[raised, upgraded(raised, { service: second })], { featureLevel: 10, versionLevel: 10 }],
])("a restore keeps the level of the version, and what a raise would take from it (%#)", (epochs, levels) => {
  const parameters = parametersAfter(epochs, { program: "shop.js" });
  expect(plannedParameters("destiny", 3, { service: first, parameters })).toMatchObject(levels);
  expect(parameters).toEqual({ ...plain, ...levels });
});

test("at level 9, a version keeps its parameters until the next version", () => {
  expect(upgraded(ninth, { service: first })).toEqual(ninth);
  expect(upgraded(ninth, { service: second }).parameters).toEqual({ ...plain, featureLevel: 9 });
});

test("a version shares its globals only at level 9", () => {
  const wanted = { service: second, sharesGlobals: true };
  expect(upgraded(ninth, wanted).parameters.sharedGlobals).toBe(true);
  expect(upgraded(raised, wanted).parameters.sharedGlobals).toBeUndefined();
});

test("an epoch has only the parameters of its level", () => {
  for (const epoch of [ninth, raised]) checkLevel(epoch);
  expect(() => checkLevel(epochWith({ featureLevel: 9, versionLevel: 9 }))).toThrow("versionLevel");
  for (const [name, value] of Object.entries(RECORDS))
    expect(() => checkLevel(epochWith({ featureLevel: 10, [name]: value }))).toThrow(name);
});

test("approvers see each parameter that a raise adds or drops", () => {
  const required = raised.replicas.map(({ hostKey }) => hostKey);
  const proposal = { cluster: "", epoch: 1, next: raised, required };
  expect(describeDifference(ninth, proposal as unknown as Proposal).slice(1, 8)).toEqual([
    "  feature level: 9 -> 10",
    "  the version keeps the behaviour of level: none -> 9",
    "  the version shares its globals with those that it contains: true -> none",
    "  calls have extra room for work on large values: true -> none",
    "  unused parameter serviceLevel: 5 -> none",
    "  unused parameter realmLevel: 7 -> none",
    "  unused parameter repeatsInitial: true -> none",
  ]);
});
