import assert from "node:assert";
import { execFile, spawnSync } from "node:child_process";
import { Console } from "node:console";
import { existsSync, promises, readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { connect, createServer } from "node:net";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { env } from "node:process";
import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { runInThisContext } from "node:vm";
import { Worker } from "node:worker_threads";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Resource } from "@destiny/core/service/interface/resources";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { expect, test } from "vitest";
import { guardService } from "../../execution/guard-service.ts";

const FILE = fileURLToPath(import.meta.url);
const SOCKET = join(tmpdir(), `resource-guard-${process.pid}.socket`);
const require = createRequire(import.meta.url);

function resultOf(command: () => unknown, allow: Resource[] = []): unknown {
  const defined = defineService({ name: "any", allow, initial: () => ({}), commands: { command } });
  const service = guardService(defined.create(), { featureLevel: NEWEST_FEATURE_LEVEL }, () => undefined);
  return decodeJson(service.apply(defined.command("command")));
}

test.each<[string, Resource, () => unknown]>([
  ["fs.readFileSync()", "files", () => readFileSync(FILE)],
  ["fs.realpathSync.native()", "files", () => realpathSync.native(FILE)],
  ["fs.promises.readFile()", "files", () => promises.readFile(FILE)],
  ["require()", "files", () => require("../../../package.json")],
  ["process.env.MARK", "environment", () => process.env["MARK"]],
  ["process.env.MARK", "environment", () => "MARK" in env],
  ["process.env.MARK", "environment", () => Object.assign(env, { MARK: "" })],
  ["process.env", "environment", () => ({ ...process.env })],
  ["os.hostname()", "environment", () => hostname()],
  ["child_process.spawnSync()", "processes", () => spawnSync("true")],
  ["child_process.spawn()", "processes", () => promisify(execFile)("true")],
  ["process.kill()", "processes", () => process.kill(process.pid, 0)],
  ["Worker()", "processes", () => new Worker("", { eval: true })],
  ["net.connect()", "network", () => connect(SOCKET)],
  ["server.listen()", "network", () => createServer().listen(SOCKET)],
])("%s throws in a command, and names the resource %s", (name, resource, use) => {
  expect(() => resultOf(use)).toThrow(
    `${name} cannot be used in a service: each replica has its own ${resource}`,
  );
});

test("a command reads a file and a variable only if both are allowed", () => {
  const read = () => [existsSync(FILE), process.env["PATH"], process.env["NODE_ENV"]];
  expect(resultOf(read, ["files", "environment"])).toEqual(read());
  expect(() => resultOf(read, ["files"])).toThrow("process.env.PATH");
});

test("a command can log, assert and require Node's modules", () => {
  const output = new PassThrough();
  resultOf(() => new Console(output).log({ paid: 1 }));
  expect(String(output.read())).toContain("paid");
  expect(() => resultOf(() => assert.ok(false))).toThrow(assert.AssertionError);
  expect(() => resultOf(() => assert.deepStrictEqual([1], [2]))).toThrow(assert.AssertionError);
  expect(resultOf(() => require("node:path").posix.sep)).toBe("/");
});

test("NODE_ENV throws in the program's own files, and is production in a package", () => {
  const readerAt = (filename: string) => runInThisContext("() => process.env.NODE_ENV", { filename });
  expect(() => resultOf(readerAt("/app/service.js"))).toThrow("process.env.NODE_ENV cannot be used");
  expect(resultOf(readerAt("/app/node_modules/any/index.js"))).toBe("production");
});

test("a command that is allowed only processes starts one, although Node reads the environment for it", () => {
  expect(resultOf(() => spawnSync("true").status, ["processes"])).toBe(0);
});

test("defineService refuses an unknown resource in allow", () => {
  expect(() => resultOf(() => 1, ["file" as Resource])).toThrow('not ["file"]');
});
