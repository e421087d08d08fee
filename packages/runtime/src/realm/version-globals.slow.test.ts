import { present } from "@destiny/core/kernel/invariant";
import { routeOf } from "@destiny/core/service/versions/routes";
import { expect, test } from "vitest";
import type { ProgramModule } from "../program/version-file/program-module.ts";
import { joinPrograms } from "../program/version-file/succession.ts";
import { RealmProgram } from "./realm-program.ts";

const programOf = (version: number, setting: string, members = "", rules = '"0.7"') => [
  {
    path: `/shop-${version}.mjs`,
    imports: {},
    exports: null,
    content: `import { collection, command, defineService } from "destiny";
    ${setting}
    const fee = () => globalThis.FEE ?? "none";
    const loaded = fee();
    const schema = { "~standard": { version: 1, vendor: "own", validate: () => ({ value: fee() }) } };
    export default defineService({
      name: "shop", rules: ${rules}, version: ${version}, collections: { sums: collection() }, ${members}
      commands: { sell: command(schema, () => null), fees: () => [loaded, fee()] },
    });`,
  },
];
const CONVERTS =
  "convert: fee, convertEach: { sums: fee }, fromPrevious: { calls: { sell: { argument: fee } } },";
const first = programOf(1, "globalThis.FEE = 1;");
const second = joinPrograms(programOf(2, "globalThis.FEE ??= 2;", CONVERTS), first);
const program = new RealmProgram(joinPrograms(programOf(3, ""), second));

function evaluate(globalsOf: number | undefined) {
  const { line } = program.evaluate({ allowsEnvironment: false, globalsOf });
  return { line, fees: () => call(line[globalsOf ?? 2]?.contract?.commands.get("fees")?.run) };
}

const call = (run: unknown): unknown => structuredClone((run as () => unknown)());

test.each([
  [2, "none"],
  [1, 2],
  [0, 1],
  [undefined, 1],
])("with the globals of the version at %s, the fee is %s while loading and in a call", (place, fee) => {
  expect(evaluate(place).fees()).toEqual([fee, fee]);
});

test("conversions and schemas of earlier versions find their own globals, and leave none behind", () => {
  const { line, fees } = evaluate(2);
  const { succession, contract } = present(line[1], "version 2");
  const step = contract?.fromPrevious?.calls.get("sell");
  const form = line[2]?.succession?.form;
  const each = form?.kind === "collections" && form.rules?.get("sums")?.conversions.get("2")?.convert;
  const functions = [succession?.convert, each, step?.forward, step?.schema?.["~standard"].validate];
  expect(functions.map(call)).toEqual([2, 2, 2, { value: 1 }]);
  expect(fees()).toEqual(["none", "none"]);
});

test("of the earlier versions, only those are loaded whose conversions or schemas can still run", () => {
  const modules = [3, 4, 5, 6].reduce(
    (earlier, version) => joinPrograms(programOf(version, ""), earlier),
    second,
  );
  const long = new RealmProgram(modules);
  const loadedOf = (count: number): string[] =>
    long.modulesFor(count).flatMap(({ path }) => /^\/shop-(\d)\.mjs$/.exec(path)?.[1] ?? []);
  expect([loadedOf(1).join(), loadedOf(2).join()]).toEqual(["6,2,1", "6,5,2,1"]);
  const { line } = long.evaluate({ allowsEnvironment: false, globalsOf: 5, loaded: 1 });
  const { contract, succession } = present(line[5], "version 6");
  expect(routeOf(present(contract, "a contract"), "calls", "1", "sell")?.steps.length).toBe(1);
  const form = succession?.form;
  expect(call(form?.kind === "collections" && form.rules?.get("sums")?.conversions.get("2")?.convert)).toBe(
    2,
  );
});

test("the placeholder of a version that converts data refuses old calls, as that version does", () => {
  const converting = joinPrograms(programOf(2, "", "convert: fee,"), first);
  const third = new RealmProgram(joinPrograms(programOf(3, ""), converting));
  for (const loaded of [1, 3]) {
    const { line } = third.evaluate({ allowsEnvironment: false, globalsOf: 2, loaded });
    const contract = present(line[2]?.contract, "a contract");
    expect(["1", "2"].map((old) => routeOf(contract, "calls", old, "sell") !== null)).toEqual([false, true]);
  }
});

test.each([
  [["undefined", "undefined", "undefined"], "3"],
  [["undefined", '"0.7"', '"0.7"'], "3,1"],
  [['"0.6"', '"0.7"', '"0.7"'], "3,1"],
])("of versions with the rules %j, the versions %s are loaded", (names, loaded) => {
  const programs: ProgramModule[][] = names.map((rules, at) => programOf(at + 1, "", "", rules));
  const modules = programs.reduce((earlier, own) => joinPrograms(own, earlier));
  const paths = new RealmProgram(modules).modulesFor(1).map(({ path }) => path);
  expect(paths.flatMap((path) => /^\/shop-(\d)\.mjs$/.exec(path)?.[1] ?? []).join()).toBe(loaded);
});
