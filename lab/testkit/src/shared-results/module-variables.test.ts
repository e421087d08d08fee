// A query that keeps data in a module's variable must not change what another reader gets.
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { guardService } from "@destiny/runtime/execution/guard-service";
import { RealmProgram } from "@destiny/runtime/realm/realm-program";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { expect, test } from "vitest";
import { ReadingReplica } from "./reading-replica.ts";

const content = `import { defineService } from "destiny";
  let count, owner;
  export default defineService({
    name: "keeping",
    initial: () => ({ count: 0 }),
    commands: { add: (state) => void (state.count += 1) },
    queries: {
      count: (state) => (count ??= state.count),
      owner: (state, _, context) => [state.count, (owner ??= context.caller)],
      caller: (state, _, context) => [state.count, context.caller],
    },
  });`;

function start() {
  const program = new RealmProgram([{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  const service = new RealmService({ program, place: 0, rules: { allowsEnvironment: false } });
  const levels = { featureLevel: NEWEST_FEATURE_LEVEL };
  const replica = new ReadingReplica(guardService(service, levels, () => undefined, { isInRealm: true }));
  return { service, replica };
}

test("a watcher gets the changes of data that another reader's run has kept", () => {
  const { service, replica } = start();
  replica.read("ann", [["count"]]);
  const shown = replica.watch("bob", [["count"]]);
  for (const count of ["1", "2"]) {
    replica.command(["add"]);
    replica.settle();
    expect(shown).toEqual([count]);
  }
  expect(service.queryReport.stale).toEqual(["count"]);
});

test("no reader gets the caller that another reader's run has kept", () => {
  const { service, replica } = start();
  const names = ["ann", "bob"];
  const shown = names.map((name) => replica.watch(name, [["owner"]]));
  replica.settle();
  replica.command(["add"]);
  replica.settle();
  const own = names.map((name) => replica.read(name, [["caller"]]));
  expect(own[0]).not.toEqual(own[1]);
  expect(shown).toEqual(own);
  expect(names.map((name) => replica.readOrdered(name, [["owner"]]))).toEqual(own);
  expect(service.queryReport.stale).toEqual(["owner"]);
});
