import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { destiny } from "../command.ts";
import { run } from "../shell.ts";
import { reservePortRange } from "./port-range.ts";

const OWN_RANGE = process.env["DESTINY_PORT_RANGE"];

test("a range of ports is not reserved twice", async () => {
  expect(OWN_RANGE).toMatch(/^\d+-\d+$/);
  expect(await reservePortRange()).not.toBe(OWN_RANGE);
});

test("a program that a test starts inherits the range of its test file", async () => {
  const printed = await run(tmpdir(), process.execPath, "--print", "process.env.DESTINY_PORT_RANGE");
  expect(printed.trim()).toBe(OWN_RANGE);
});

test("machines that have their keys and do not listen yet get their ports from different parts of the range", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "destiny-ports-"));
  const partOf = async (name: string): Promise<number> => {
    await destiny("keys", "--dir", join(folder.path, name), "--host", "127.0.0.1", "--founding");
    const [, port] =
      /127\.0\.0\.1:(\d+)/.exec(readFileSync(join(folder.path, name, "member.json"), "utf8")) ?? [];
    return Math.floor((Number(port) - Number.parseInt(OWN_RANGE ?? "", 10)) / 100);
  };
  const first = await partOf("first");
  expect(await partOf("second")).toBe(first + 1);
});
