// Every command with a protocol from a file that lies outside the checkout, without a `node_modules` beside it.
import { copyFileSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "destiny-own-")));
const origin = process.cwd();
const running: Command[] = [];

/** PBFT, whose primary also sends a message of the file's own with each proposal. Line 10 runs for each message that arrives. */
function source(onMessage = ""): string {
  return `import { defineProtocol, fields, mergeTables, messageOf, pbft } from "destiny/lab";
const inner = pbft({ authentication: "mac" });
const HINT: number = 200;
const hint = { name: "Hint", ...messageOf({ seq: fields.u48 }, ({ seq }) => ({ kind: HINT, seq })) };
function create(context) {
  const instance = inner.create(context);
  const [receive, propose] = [instance.receive.bind(instance), instance.propose.bind(instance)];
  instance.propose = (...args) => (context.port.broadcast({ kind: HINT, seq: instance.nextSlot }), propose(...args));
  instance.receive = (from, message) => {
    ${onMessage}
    if (message.kind !== HINT) receive(from, message);
  };
  return instance;
}
const checks = (address, message) => (message.kind === HINT ? [] : inner.checks(address, message));
export default defineProtocol({ name: "mine", agreement: { messages: mergeTables(inner.messages, { [HINT]: hint }), create, checks } });
`;
}

beforeAll(() => {
  process.chdir(folder);
  writeFileSync("mine.ts", source());
});
afterAll(async () => {
  await Promise.all(running.map((command) => command.interrupt()));
  process.chdir(origin);
  rmSync(folder, { recursive: true, force: true });
});

async function run(line: string, status: number | null = 0): Promise<string> {
  const { code, stdout, stderr } = await destiny(...line.split(" "));
  expect(code, `${line}\n${stdout}${stderr}`).toBe(status);
  return stdout + stderr;
}

async function up(line: string): Promise<Command> {
  const command = new Command(["up", ...line.split(" ")]);
  running.push(command);
  const isUp = (): boolean => command.stdout.includes("may fail");
  await until("the cluster runs", () => isUp() || command.child.exitCode !== null, 120_000);
  expect(isUp(), command.stderr).toBe(true);
  return command;
}

test("sim runs the file alone, from JavaScript too, and under DQBFT", async () => {
  writeFileSync("mine.mjs", source().replace(": number", ""));
  expect(await run("sim -p mine.mjs -n 4 -d 1 -c 10")).toMatch(/protocol +mine, 4 replicas/);
  expect(await run("sim -p ./mine.ts --compose dqbft -n 4 -d 1 -c 10 --json")).toMatch(/"Hint"/);
});

test("check plays seeds in workers, and prints a replay command that names the file", async () => {
  expect(await run("check -p ./mine.ts --seeds 1..2 --jobs 1")).toMatch(/violations +0/);
  writeFileSync("throws.ts", source('throw new Error("oops");'));
  const printed = await run("check -p ./throws.ts --compose dqbft --seeds 1", 1);
  expect(printed).toContain(`oops (${join(folder, "throws.ts")}:10)`);
  const replay = "check --protocol ./throws.ts --compose dqbft --replicas 4 --replay 1";
  expect(printed).toContain(replay);
  expect(await run(replay, 1)).toContain("shrunk from");
});

test.each([
  ["exports nothing", "export const x = 1;", 2, /bad\.ts exports no protocol/],
  ["takes a name", source().replace('"mine"', '"rcc"'), 2, /"rcc" is taken.*bad\.ts:16/],
  ["takes a number", source().replace("= 200", "= 3"), 2, /number 3, which is taken by Commit.*bad\.ts:16/],
  ["lacks a method", source().replace("return instance;", "return {};"), 2, /lacks hasDecided\(\).*bad\.ts/],
  ["reads the clock", source("new Date();"), 1, /new Date\(\) would make two runs.*bad\.ts:10/],
  ["draws a number", source("Math.random();"), 1, /Math\.random\(\) would make two runs.*bad\.ts:10/],
  ["loops for ever", source("for (;;);"), null, /endless loop.*bad\.ts:10/],
])("a file that %s is named with the cause", async (_, text, status, cause) => {
  writeFileSync("bad.ts", text);
  expect(await run("sim -p bad.ts -n 4 -d 1", status)).toMatch(cause);
});

test("experiment draws the file beside the published records, and runs it again when it has changed", async () => {
  copyFileSync("mine.ts", "edited.ts");
  const line = "experiment fig2 --protocols ./edited.ts --replicas 19 --jobs 1";
  const own = (): string[] =>
    readFileSync("own-experiments/fig2/records.jsonl", "utf8")
      .split("\n")
      .filter((each) => each.includes('"mine"'));
  await run(line);
  expect(readFileSync("own-experiments/fig2/README.md", "utf8")).toMatch(/\| Destiny [\s\S]*\| mine /);
  const first = own();
  await run(line);
  expect(own()).toEqual(first);
  writeFileSync("edited.ts", source("// edited"));
  await run(line);
  expect(own()).toHaveLength(first.length);
  expect(own()).not.toEqual(first);
});

test("a real cluster serves clients, finds its file at a restart, and refuses another file", async () => {
  await run("init -p ./mine.ts --compose dqbft -n 4 --dir cluster");
  const first = await up("--dir cluster");
  expect(first.stdout).toContain("dqbft-mine: 4 replicas");
  await run("put a 1 --dir cluster");
  expect(await run("status --dir cluster")).toContain("All 4 replicas work");
  await first.interrupt();

  writeFileSync("other.ts", source("// another"));
  const refusal = /dqbft-mine from a file with the digest \w+, and .*other\.ts/;
  expect(await run("start --config cluster/replica-0 --protocol other.ts", 2)).toMatch(refusal);
  expect(await run("up --dir cluster -p other.ts --compose dqbft", 2)).toMatch(refusal);

  const second = await up("--dir cluster");
  expect(await run("get a --dir cluster")).toMatch(/^1$/m);
  await second.interrupt();
});

test("bench measures the file's protocol", async () => {
  expect(await run("bench -p ./mine.ts -n 4 --clients 2 --warmup 0 --duration 1")).toMatch(
    /mine, 4 replicas/,
  );
});
