// Other tests run these commands inside their own process. Here each one is a process, which must end by itself.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { useCluster } from "../support/clusters/use-cluster.ts";
import { Command } from "../support/command.ts";
import { INSIDE_COMMANDS, runInside } from "../support/inside-command.ts";

const shared = useCluster();
const withFolder = (args: readonly string[]): string[] => [...args, "--dir", shared().local.directory];
const inside = (...args: readonly string[]) => runInside(withFolder(args));

let revision: string;
let proof: string;

beforeAll(async () => {
  const { stdout } = await inside("txn", '{"success":[{"put":"old","value":"1"}]}');
  revision = String(JSON.parse(stdout).revision);
  await inside("put", "greeting", "hello");
  proof = join(shared().local.directory, "..", "proof.json");
  writeFileSync(proof, (await inside("get", "greeting", "--proof")).stdout);
});

/** These two commands need a service, so client-commands.test.ts has their processes. */
const ELSEWHERE = ["call", "events"];
const CASES: Record<string, () => [args: string[], printed: RegExp]> = {
  put: () => [["new", "1"], /^created at slot/],
  get: () => [["greeting"], /^hello$/],
  del: () => [["old", "--prefix"], /^keys removed: 1\n$/],
  txn: () => [['{"success":[{"put":"other","value":"1"}]}'], /"succeeded": ?true/],
  watch: () => [["greeting", "--after", revision, "--count", "1"], /^PUT\ngreeting\nhello\n$/],
  lease: () => [["grant", "5"], /^\w+\n$/],
  verify: () => [[proof], /^The proof is valid/],
  status: () => [["--json"], /"answering": [1-4]/],
  data: () => [[], /greeting/],
  quota: () => [[], /^the state .* 64 GiB$/m],
  clients: () => [["list"], /admits anyone/],
  access: () => [[], /no access rules/],
  history: () => [[], /history/i],
};

test("every command that runs inside tests also has a test with a process", () => {
  expect([...Object.keys(CASES), ...ELSEWHERE].sort()).toEqual([...INSIDE_COMMANDS].sort());
});

test.each(Object.entries(CASES))("destiny %s works as a process", async (name, caseOf) => {
  const [args, printed] = caseOf();
  const { code, stdout, stderr } = await new Command(withFolder([name, ...args])).end();
  expect(code, stderr).toBe(0);
  expect(stdout || stderr).toMatch(printed);
});

test("commands that run inside one process at the same time have their own output and status", async () => {
  const handlers = process.listenerCount("SIGINT");
  const watch = ["watch", "greeting", "--after", revision, "--count", "1"];
  const [missing, watched, wrong] = await Promise.all([
    inside("get", "none"),
    inside(...watch),
    inside("put"),
  ]);
  expect(missing.code).toBe(1);
  expect(missing).toEqual(await new Command(withFolder(["get", "none"])).end());
  expect(watched).toEqual({ code: 0, stdout: "PUT\ngreeting\nhello\n", stderr: "" });
  expect(wrong).toMatchObject({ code: 2, stdout: "", stderr: expect.stringContaining("missing required") });
  expect([process.exitCode, process.listenerCount("SIGINT")]).toEqual([undefined, handlers]);
});
