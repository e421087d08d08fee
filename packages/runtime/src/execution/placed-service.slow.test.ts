import { defineService } from "@destiny/core/service/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { beforeAll, expect, test, vi } from "vitest";
import { RealmService } from "../realm/realm-service.ts";
import { hostingOf, noteModules } from "../rule-sets/placement.ts";
import { foreseePlaces, mayBeginOutside } from "./foreseen-places.ts";
import { createPlaced } from "./placed-service.ts";

beforeAll(() => hostingOf({}).load());

type Members = Partial<{ [Name in "rules" | "allow"]: NonNullable<Service[Name]> }>;

const log = (): void => undefined;
const epochWith = (serviceLevel?: number) => ({ parameters: { featureLevel: 6, serviceLevel } }) as Genesis;
const versionsOutside = (...given: Parameters<typeof foreseePlaces>) => foreseePlaces(...given).outsideRealm;
const seventh = (parameters: object) => ({ parameters: { featureLevel: 7, ...parameters } }) as Genesis;
const TIMER = "setInterval(() => {}, 1000);";
const FILES = 'import "node:fs";';

/** A version whose module begins with `top`. */
function versionOf(top: string, members: Members) {
  const version = defineService({ name: "any", initial: () => ({}), commands: {}, ...members });
  const content = `import { defineService } from "destiny"; ${top}
    export default defineService({ name: "any", initial: () => ({}), commands: {}, ...${JSON.stringify(members)} });`;
  void noteModules(version, () => [{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  return version;
}

test.each<[string, Members, number | undefined, "realm" | "process"]>([
  ["process.env.FEE;", {}, 4, "realm"],
  [FILES, {}, 4, "process"],
  [FILES, {}, 5, "realm"],
  ['import "node:module";', { rules: "0.4" }, undefined, "process"],
  [TIMER, {}, undefined, "process"],
  [TIMER, { rules: "0.6", allow: ["network"] }, undefined, "process"],
  ["process.env.FEE;", { rules: "0.6", allow: ["environment"] }, undefined, "realm"],
])("a module with %s and %j, of level %s, runs in the %s", (top, members, level, place) => {
  const service = createPlaced(versionOf(top, members), epochWith(level), log);
  expect(service instanceof RealmService ? "realm" : "process").toBe(place);
});

test.each([
  [TIMER, "setInterval()"],
  ["process.env.FEE;", "process.env.FEE"],
])("under the newest rules, a module with %s neither starts nor is ready", (top, cause) => {
  const versions = new ServiceVersions(versionOf(top, { rules: "0.6" }), { log });
  const refusal = `cannot run under the rules "0.6", because a module uses ${cause} while it loads`;
  expect(versions.readiness(epochWith())).toContain(refusal);
  expect(() => versions.open(epochWith())).toThrow(refusal);
});

test("a definition that is given as an instance gets a warning", () => {
  const warn = vi.fn();
  createPlaced(versionOf("", { rules: "0.6" }).create(), epochWith(), warn);
  expect(warn).toHaveBeenCalledWith("warn", expect.stringMatching(/outside its realm.*destiny upgrade/), {
    why: expect.stringContaining("without create()"),
  });
});

test.each<[string, Members, string[]]>([
  ['import http from "node:http"; if (process.env.NO_PORT) http.createServer();', {}, ["1"]],
  [`if (process.argv.includes("--tick")) ${TIMER}`, {}, ["1"]],
  [`if (process.env.NO_TICK) ${TIMER}`, { rules: "0.6", allow: ["environment"] }, []],
  ['import { isIP } from "node:net";', {}, []],
  ['process.env.SCHEME ?? "http";', {}, []],
])("with %s and %j, the versions %j may be outside on another machine", (top, members, versions) => {
  expect(versionsOutside([versionOf(top, members)], epochWith())).toEqual(versions);
});

test("a replica foresees the place under the rules that a raise keeps, and runs no program for that", () => {
  const version = versionOf(FILES, {});
  const outsideAfter = (featureLevel: number) =>
    versionsOutside([version], { parameters: { featureLevel } } as Genesis);
  expect([4, 5].map(outsideAfter)).toEqual([["1"], []]);
  const run = vi.fn();
  void noteModules(version, Object.assign(run, { needsRun: () => true }));
  expect([outsideAfter(5), run.mock.calls]).toEqual([["1"], []]);
});

test.each<[Members, object, "realm" | "process"]>([
  [{}, {}, "realm"],
  [{ rules: "0.5" }, {}, "process"],
  [{ rules: "0.5" }, { realmLevel: 6 }, "realm"],
  [{}, { serviceLevel: 5 }, "process"],
  [{}, { serviceLevel: 5, realmLevel: 7 }, "realm"],
])("at level 7, a version with %j and the parameters %j runs in the %s", (members, parameters, place) => {
  const service = createPlaced(versionOf("", members), seventh(parameters), log);
  expect(service instanceof RealmService ? "realm" : "process").toBe(place);
});

test('the rules decide the place of "0.5" and "0.7", whatever the text', () => {
  const older = versionOf("", { rules: "0.5" });
  const newest = versionOf("", { rules: "0.7" });
  const run = vi.fn();
  void noteModules(newest, Object.assign(run, { needsRun: () => true }));
  expect([older, newest].map(mayBeginOutside)).toEqual([true, false]);
  expect(foreseePlaces([older, newest], seventh({}))).toEqual({
    outsideRealm: [],
    beforeRealm: ["1"],
    namingRules: ["1", "1"],
  });
  expect(run).not.toHaveBeenCalled();
});

test("a variable that initial has set outlasts the readiness for a raise, and the raise", () => {
  let fee: unknown;
  const initial = (founding: unknown) => {
    fee = founding;
    return {};
  };
  const versions = new ServiceVersions(defineService({ name: "any", initial, commands: {} }), { log });
  versions.open({ parameters: { featureLevel: 5 }, founding: 20 } as Genesis);
  const next = { ...seventh({ serviceLevel: 5, repeatsInitial: true }), epoch: 1, founding: 20 };
  expect([versions.readiness(next), fee]).toEqual([null, 20]);
  versions.open({ ...next, start: { slot: 1 } } as Genesis);
  expect(fee).toBe(20);
});
