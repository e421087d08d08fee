import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { expect, test, vi } from "vitest";
import { noteModules } from "../placement/module-sources.ts";
import { RealmService } from "../realm/realm-service.ts";
import { foreseePlaces, runsOutside } from "./foreseen-places.ts";
import { createPlaced } from "./placed-service.ts";

type Members = Partial<{ [Name in "rules" | "allow"]: NonNullable<Service[Name]> }>;

const log = (): void => undefined;
const EPOCH = { parameters: { featureLevel: NEWEST_FEATURE_LEVEL, treeFrom: 0 } } as Genesis;
const TIMER = "setInterval(() => {}, 1000);";
const FILES = 'import "node:fs";';

/** A version whose module begins with `top`. */
function versionOf(top: string, members: Members) {
  const version = defineService({ name: "any", initial: () => ({}), commands: {}, ...members });
  const content = `import { defineService } from "destiny"; ${top}
    export default defineService({ name: "any", initial: () => ({}), commands: {}, ...${JSON.stringify(members)} });`;
  noteModules(version, () => [{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  return version;
}

test.each<[string, Members, "realm" | "process"]>([
  [FILES, {}, "realm"],
  [FILES, { rules: "0.7" }, "realm"],
  [TIMER, { allow: ["network"] }, "process"],
  ["process.env.FEE;", { allow: ["environment"] }, "realm"],
])("a module with %s and %j runs in the %s", (top, members, place) => {
  const service = createPlaced(versionOf(top, members), EPOCH, log);
  expect(service instanceof RealmService ? "realm" : "process").toBe(place);
});

test.each([
  [TIMER, "setInterval()"],
  ["process.env.FEE;", "process.env.FEE"],
])("a module with %s neither starts nor is ready", (top, cause) => {
  const versions = new ServiceVersions(versionOf(top, {}), { log });
  const refusal = `cannot run as a service, because a module uses ${cause} while it loads`;
  expect(versions.readiness(EPOCH)).toContain(refusal);
  expect(() => versions.open(EPOCH)).toThrow(refusal);
});

test("a module that needs Temporal is refused at level 9, with the cause", () => {
  const version = versionOf('Temporal.PlainTime.from("17:00");', { rules: "0.7" });
  const older = { parameters: { featureLevel: OLDEST_FEATURE_LEVEL } } as Genesis;
  expect(new ServiceVersions(version, { log }).readiness(older)).toContain("from feature level 10 on");
  expect(() => createPlaced(version, older, log)).toThrow("from feature level 10 on");
  expect(createPlaced(version, EPOCH, log)).toBeInstanceOf(RealmService);
});

test("a definition that is given as an instance gets a warning", () => {
  const warn = vi.fn();
  createPlaced(versionOf("", {}).create(), EPOCH, warn);
  expect(warn).toHaveBeenCalledWith("warn", expect.stringMatching(/outside its realm.*destiny upgrade/), {
    why: expect.stringContaining("without create()"),
  });
});

test("a replica foresees the places from the definitions, and runs no program for that", () => {
  const versions = [versionOf("", { allow: ["files"] }), versionOf("", {})];
  const run = vi.fn();
  for (const each of versions) noteModules(each, Object.assign(run, { needsRun: () => true }));
  expect(versions.map(runsOutside)).toEqual([true, false]);
  expect(foreseePlaces(versions)).toEqual({ outsideRealm: ["1"] });
  expect(run).not.toHaveBeenCalled();
});

test("the readiness for a raise leaves a variable that initial has set", () => {
  let fee: unknown;
  const initial = (founding: unknown) => {
    fee = founding;
    return {};
  };
  const defined = defineService({ name: "any", rules: "0.7", allow: ["files"], initial, commands: {} });
  const versions = new ServiceVersions(defined, { log });
  versions.open({ parameters: { featureLevel: OLDEST_FEATURE_LEVEL, treeFrom: 0 }, founding: 20 } as Genesis);
  expect([versions.readiness({ ...EPOCH, epoch: 1, founding: 20 }), fee]).toEqual([null, 20]);
});
