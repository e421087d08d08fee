import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";

const sourceOf = (path: string): URL => new URL(`../../packages/${path}.ts`, import.meta.url);

/** Runs a command in a process of its own, because frozen built-ins stay frozen. Returns its result. */
function resultOf(body: string): unknown {
  const program = `
    import { collection, defineService } from "${sourceOf("destiny/src/index")}";
    import { hardenWhenShared, shareBuiltIns } from "${sourceOf("runtime/src/execution/guard-process")}";
    import { guardService } from "${sourceOf("runtime/src/execution/guard-service")}";
    const run = (state, args, context) => { ${body} };
    const defined = defineService({ name: "s", collections: { notes: collection() }, commands: { run } });
    hardenWhenShared();
    shareBuiltIns();
    const service = guardService(defined.create(), { featureLevel: ${NEWEST_FEATURE_LEVEL} }, () => undefined);
    process.stdout.write(service.apply(defined.command("run", { list: [1] })));`;
  const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
  });
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

test("nothing that a value inherits can be changed, by any path of keys", () => {
  const { visited, changeable } = resultOf(`
    const values = [{}, [], "", 1, 1n, new Map(), new Set(), new Date(0), /a/, new TypeError(), new Uint8Array(1),
      Buffer.alloc(0), () => {}, [].keys(), state.notes.keys(), state.notes, args, args.list, context];
    const found = new Map([...values.map((value) => [Object.getPrototypeOf(value), "prototype"]), [state.notes, "notes"]]);
    const changeable = [];
    for (const [object, path] of found) {
      const tryTo = (what, change) => { try { change(); changeable.push(path + " " + what); } catch {} };
      tryTo("add", () => { object.isAdmin = true; });
      // A collection refuses to be listed.
      const names = object === state.notes ? ["get", "set", "size"] : Object.getOwnPropertyNames(object);
      for (const key of [...names, "__proto__"]) {
        if (object === Error && /stackTrace/i.test(key)) continue;
        let value;
        try { value = object[key]; } catch { continue; }
        // A getter that makes a new value each time shares nothing.
        if (!Object.is(object[key], value)) continue;
        if (Object(value) === value && !found.has(value)) found.set(value, path + "." + key);
        if (object === RegExp && Object(value) !== value) continue;
        try { object[key] = Object(value) === value ? Object.create(null) : "other"; } catch {}
        if (!Object.is(object[key], value)) changeable.push(path + " assign " + key);
        if (Object.hasOwn(object, key)) tryTo("delete " + key, () => delete object[key]);
      }
    }
    return { visited: found.size, changeable };`) as { visited: number; changeable: string[] };
  expect(changeable).toEqual([]);
  expect(visited).toBeGreaterThan(400);
});

test("in the realm, nothing that code can reach and that outlasts a checkpoint can be changed", () => {
  const main = fileURLToPath(new URL("reachable/main.mjs", import.meta.url));
  const { stdout, stderr } = spawnSync(process.execPath, [main], { encoding: "utf8" });
  expect(stderr).toBe("");
  const { lasting, changeable } = JSON.parse(stdout);
  expect(changeable).toEqual([]);
  expect(lasting).toBeGreaterThan(1_500);
});

test("objects can still have members with the names of inherited ones", () => {
  const result = resultOf(`
    const counts = {};
    for (const word of ["constructor", "toString", "valueOf"]) counts[word] = 1;
    state.notes.set("counts", counts);
    const error = new RangeError();
    error.name = "Mine";
    error.message = "text";
    return [counts, String(error), JSON.stringify(structuredClone(counts))];`);
  const counts = { constructor: 1, toString: 1, valueOf: 1 };
  expect(JSON.stringify(result)).toBe(JSON.stringify([counts, "Mine: text", JSON.stringify(counts)]));
});
