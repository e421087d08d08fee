import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { afterAll, expect, test } from "vitest";

const folder = mkdtempSync(join(tmpdir(), "destiny-mistakes-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const sourceOf = (path: string): URL => new URL(`../../packages/${path}.ts`, import.meta.url);
const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url);
const DEFINE = `import { defineService } from "${sourceOf("destiny/src/index")}";`;

function node(...args: string[]) {
  return spawnSync(process.execPath, args, { encoding: "utf8" });
}

/** Runs one command in a process of its own, because unhandled errors concern the whole process. */
function runCommand(body: string, afterwards = "", ...options: string[]) {
  const program = `${DEFINE}
    import { guardService } from "${sourceOf("runtime/src/execution/guard-service")}";
    const fail = async () => { await null; throw new Error("late"); };
    const defined = defineService({ name: "s", initial: () => ({ n: 0 }), commands: { run(state) { ${body} } } });
    const service = guardService(defined.create(), { featureLevel: ${NEWEST_FEATURE_LEVEL} }, (level) => console.log(level));
    service.apply(defined.command("run"));
    ${afterwards}`;
  return node(...options, "--input-type=module", "--eval", program);
}

test.each([
  "fail();",
  "(async () => { await null; await null; fail(); })();",
  "process.nextTick(() => { state.n = 1; });",
  'process.nextTick(() => { throw new Error("late"); });',
])("a late error of a service is logged and does not end the process: %s", (body) => {
  expect(runCommand(body)).toMatchObject({ status: 0, stdout: "error\n" });
});

const STRICT = "--unhandled-rejections=strict";

test(`rejected promises of a service do not end a process with ${STRICT}`, () => {
  const result = runCommand("fail(); Promise.reject(1);", "", STRICT);
  expect(result).toMatchObject({ status: 0, stdout: "error\nerror\n" });
});

test.each([
  ["fail();", []],
  ["fail();", [STRICT]],
  ["await fail();", []],
  ['setTimeout(() => { throw new Error("late"); });', []],
])("an unhandled error of the replica still ends the process: %s %j", (afterwards, options) => {
  const result = runCommand("fail().catch(() => {}); Promise.reject(1);", afterwards, ...options);
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining("Error: late") });
});

test("no cluster is created for a service with an async command", () => {
  const file = join(folder, "till.mjs");
  const definition = '{ name: "till", initial: () => ({}), commands: { async add() {} } }';
  writeFileSync(
    file,
    `import { defineService } from "${LIBRARY}"; export default defineService(${definition});`,
  );
  const cli = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));
  const { status, stderr } = node(
    cli,
    "init",
    "--replicas",
    "3",
    "--protocol",
    "destiny",
    "--dir",
    join(folder, "cluster"),
    "--program",
    file,
  );
  expect(stderr).toContain('the service "till" has async functions (add)');
  expect(status).toBe(2);
});
