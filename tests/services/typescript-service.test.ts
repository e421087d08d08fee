import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { LOADED, loadTypeScriptServices } from "../support/services/typescript-services.ts";

test("a service in TypeScript loads from every kind of folder", async () => {
  expect(await loadTypeScriptServices()).toEqual(LOADED);
});

test("the loader of TypeScript and the client library load without native code", async () => {
  const modules = ["destiny/dist/typescript", "destiny/dist/index"];
  const program = modules.map(
    (path) => `await import("${new URL(`../../packages/${path}.js`, import.meta.url)}");`,
  );
  const args = ["--no-addons", "--input-type=module", "--eval", program.join("")];
  expect(await promisify(execFile)(process.execPath, args)).toEqual({ stdout: "", stderr: "" });
});
