import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { Dependencies } from "@destiny/core/replica/reads/live/dependencies";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import "./guard-rules.ts";
import { LENIENT, UnlistedProgram } from "./realm/earlier-places.ts";
import { EarlierService } from "./realm/earlier-service.ts";

/** What a reader gets after a write to `seats[1]`, if it runs its query again only when it is told to. */
function resultAfterWrite(top: string, result: string): { result: unknown; runs: number } {
  const content = `import { defineService } from "destiny"; ${top}
    export default defineService({ name: "s", initial: () => ({ seats: [["free"], ["free"]] }),
      commands: { book: ({ seats }) => void (seats[1][0] = "taken") }, queries: { read: ({ seats }) => ${result} } });`;
  const program = new UnlistedProgram([{ path: "/app/service.mjs", content, exports: null, imports: {} }]);
  const service = new EarlierService({ program, place: 0, rules: LENIENT });
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  let isOutdated = false;
  const dependencies = new Dependencies(true, () => {
    isOutdated = true;
  });
  service.state.observe?.(dependencies);
  const invocation = { isOrdered: false, check() {} } as Invocation;
  const read = () =>
    dependencies.record({ caller: "" }, () => decodeJson(service.query(encodeJson(["read"]), invocation)))
      .result;
  const before = read();
  service.apply(encodeJson(["book"]));
  dependencies.onExecuted();
  return isOutdated ? { result: read(), runs: 2 } : { result: before, runs: 1 };
}

test("a query of a plain state depends on all of it once the program has Node's inspect", () => {
  expect(resultAfterWrite('import { inspect } from "node:util";', "inspect(seats)")).toEqual({
    result: expect.stringContaining("taken"),
    runs: 2,
  });
});
