import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { COMMAND_GROUPS } from "@destiny/cli/output/command-name";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { runInside } from "../support/inside-command.ts";

let folder: string;
let cluster: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "destiny-cli-"));
  cluster = join(folder, "cluster");
  const { code, stdout, stderr } = await destiny(
    "init",
    "--replicas",
    "3",
    "--protocol",
    "destiny",
    "--dir",
    cluster,
    "--json",
  );
  expect([code, stderr]).toEqual([0, ""]);
  const { directory, replicaDirectories } = JSON.parse(stdout) as {
    directory: string;
    replicaDirectories: string[];
  };
  expect(directory).toBe(cluster);
  expect(replicaDirectories).toHaveLength(3);
  expect(readdirSync(folder)).toEqual(["cluster"]);
  for (const name of ["genesis.json", "client.json", "client.key", "replica-2"])
    expect(existsSync(join(cluster, name))).toBe(true);
  writeFileSync(join(folder, "no.json"), "{");
  writeFileSync(join(folder, "throws.mjs"), "\nnull.x;\n");
  writeFileSync(join(folder, "typo.mjs"), "\nconst = 1;\n");
  writeFileSync(join(folder, "empty.mjs"), "export const a = 1;\n");
  mkdirSync(join(folder, "empty"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const COMMANDS = [
  "up",
  "demo",
  "init",
  "start",
  "put",
  "get",
  "del",
  "status",
  "bench",
  "load",
  "experiment",
  "claims",
  "data",
  "inspect",
] as const;

test("--help fits one screen, names only commands that exist, and leads to all others", async () => {
  const { code, stdout } = await destiny("--help");
  expect(code).toBe(0);
  const lines = stdout.trimEnd().split("\n");
  expect(lines.length).toBeLessThan(24);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  const names = stdout.slice(0, stdout.indexOf("More:")).match(/(?<=^ {2})\S+/gm);
  expect(names).toContain("up");
  expect(Object.values(COMMAND_GROUPS).flat()).toEqual(expect.arrayContaining(names ?? []));
  expect(stdout).toContain("destiny help --all");
});

test("help --all lists every command, and every command helps with an example", async () => {
  const { code, stdout } = await destiny("help", "--all");
  expect(code).toBe(0);
  for (const name of COMMANDS) expect(stdout).toContain(`\n  ${name} `);
  const helps = await Promise.all(COMMANDS.map((name) => runInside([name, "--help"])));
  for (const [index, name] of COMMANDS.entries()) {
    expect(helps[index]).toMatchObject({ code: 0, stderr: "" });
    expect(helps[index]?.stdout).toMatch(new RegExp(`Examples?:\\s+(npx )?destiny ${name}\\b`));
  }
});

const WRONG_USAGES: readonly [string[], RegExp][] = [
  [["frob"], /unknown command 'frob'/],
  [["help", "stauts"], /unknown command 'stauts'.*status/],
  [["statu"], /Did you mean status\?/],
  [["up", "--replcas", "3"], /Did you mean --replicas\?/],
  [["up", "--replicas", "0"], /from 1 to/],
  [["up", "--replicas", "3"], /dqpbft needs 4 replicas.* or choose --protocol destiny/],
  [["up", "--replicas", "2", "--protocol", "destiny"], /give 3 to/],
  [["up", "--replicas", "-1"], /from 1 to/],
  [["up", "--protocol", "destny"], /Choose one of destiny/],
  [["up", "extra"], /too many arguments/],
  [["up", "--http", "65536"], /from 16 to 65535/],
  [["bench", "--clients", "1e9"], /from 1 to/],
  [["bench", "--duration", "0"], /from 0\.1/],
  [["bench", "--bundle", "4096"], /give --bundle 1820 or less/],
  [["bench", "--payload", "999999999"], /from 0 to/],
  [
    ["bench", "--protocol", "single-sbft", "--replicas", "5", "--slow", "1"],
    /5 replicas .* with 1 slow: give 6 to/,
  ],
  [["bench", "--slow", "1"], /destiny has no fast path/],
  [
    ["check", "--protocol", "dqsbft", "--replicas", "5", "--slow", "1"],
    /5 replicas .* with 1 slow: give 6 to/,
  ],
  [["check", "--protocol", "single-pbft", "--slow", "1"], /single-pbft has no fast path/],
  [["check", "--replay", "17", "--slow", "1"], /destiny has no fast path/],
  [["put", "a"], /missing required argument 'value'/],
  [["get", "a"], /which cluster\? Give --dir/],
  [["get", "a", "--dir", "/nonexistent"], /client\.json is missing: name the folder of a cluster with --dir/],
  [["get", "a", "--connect", "FOLDER/no.json"], /not JSON: line 1 column 2/],
  [["get", "a", "--dir", "FOLDER/cluster", "--key", "/nonexistent"], /missing/],
  [["get", "a", "--dir", "FOLDER/cluster", "--deadline", "never"], /from 0\.1 to/],
  [["status"], /which cluster\? Give --dir FOLDER, or --connect/],
  [
    ["status", "--dir", "FOLDER/empty"],
    /no cluster in .*: to start one, (npx )?destiny up --dir .* --program FILE/,
  ],
  [["import-etcd", "http://etcd.invalid:2379", "--key", "FOLDER/none.key"], /in clear.*--without-tls/],
  [["gateway", "--dir", "FOLDER/cluster"], /Give --key FILE, or --sign-in FILE/],
  [["gateway", "--sign-in", "a.json", "--etcd", "127.0.0.1:0"], /--sign-in.* cannot be used with .*--etcd/],
  [["init"], /required option '--dir <folder>'/],
  [["init", "--dir", "FOLDER/cluster"], /not empty/],
  [["init", "--dir", "FOLDER/new", "--program", "FOLDER/gone.js"], /gone\.js.*is missing/],
  [
    ["init", "--dir", "FOLDER/new", "--program", "FOLDER/throws.mjs"],
    /TypeError: .*\(FOLDER\/throws\.mjs:2\)/,
  ],
  [["init", "--dir", "FOLDER/new", "--program", "FOLDER/typo.mjs"], /SyntaxError: .*\(FOLDER\/typo\.mjs:2\)/],
  [
    ["init", "--dir", "FOLDER/new", "--program", "FOLDER/empty.mjs"],
    /exports no service and runs no replica/,
  ],
  [["start", "--config", "/nonexistent"], /does not exist/],
  [["start", "--config", "FOLDER/empty"], /replica\.json is missing/],
  [["experiment"], /missing required argument 'figure'/],
  [["experiment", "fig11"], /Allowed choices are fig2/],
  [["experiment", "fig8", "--protocols", "destiny,pbft"], /Choose from destiny/],
  [["experiment", "fig8", "--jobs", "0"], /from 1 to/],
  [["claims", "--from", "/nonexistent"], /there is no folder/],
  [["claims", "--json", "--markdown"], /cannot be used with/],
  [["inspect", "/nonexistent"], /does not exist/],
  [["inspect", "FOLDER/empty"], /no store/],
  [["up", "--dir", "FOLDER/cluster", "--replicas", "5"], /was made with --replicas 3/],
  [["up", "--dir", "FOLDER/no.json"], /choose another/],
];

test.concurrent.each(WRONG_USAGES)(
  "wrong usage is one line that says what to do, and status 2: %j",
  async (args, says) => {
    const ran = await destiny(...args.map((each) => each.replace("FOLDER", folder)));
    expect(ran).toMatchObject({ code: 2, stdout: "" });
    expect(ran.stderr.replaceAll(folder, "FOLDER")).toMatch(says);
    expect(ran.stderr.trimEnd()).not.toContain("\n");
  },
);

test("a command whose reader closes the output ends quietly, and completes its files", async () => {
  const one = join(folder, "one");
  const command = new Command(["init", "--replicas", "3", "--protocol", "destiny", "--dir", one]);
  command.child.stdout?.destroy();
  expect(await command.end()).toMatchObject({ code: 0, stderr: "" });
  expect(existsSync(join(one, "replica-2/signer/signer.json"))).toBe(true);

  const up = new Command(["up", "--dir", one]);
  up.child.stdout?.destroy();
  up.child.stderr?.destroy();
  expect((await up.end()).code).toBe(0);
});

test.each([
  ["20.20.2", "packages/cli/bin/destiny.mjs", 2],
  ["25.9.0", "packages/cli/bin/destiny.mjs", 2],
  ["26.0.0", "packages/cli/bin/destiny.mjs", 0],
  ["28.0.0", "packages/cli/bin/destiny.mjs", 0],
  ["24.16.0", "packages/destiny/dist/typescript.js", 2],
  ["24.16.0", "tools/run.mjs", 2],
])("on Node %s, which may lack what is needed, %s ends with status %i", async (version, path, status) => {
  const entry = fileURLToPath(new URL(`../../${path}`, import.meta.url));
  const pretend = `Object.defineProperty(process, "versions", { value: { ...process.versions, node: "${version}" } })`;
  const node = ["--import", `data:text/javascript,${encodeURIComponent(pretend)}`, entry, "--version"];
  const { status: code, stderr } = spawnSync(process.execPath, node, { encoding: "utf8" });
  expect(code).toBe(status);
  expect(stderr).toMatch(status === 0 ? /^$/ : /^destiny: Node .* lacks what is needed: install Node .*\n$/);
});

test("init says in one line what the cluster survives", async () => {
  const init = (protocol: string): ReturnType<typeof destiny> =>
    destiny(
      "init",
      "-n",
      "4",
      "-p",
      protocol,
      "--dir",
      join(folder, protocol),
      "--host-template",
      "db{i}.test",
    );
  const [hybrid, byzantine] = await Promise.all([init("destiny"), init("dqpbft")]);
  expect(hybrid).toMatchObject({ code: 0, stderr: "" });
  expect(hybrid.stdout).toMatch(/^A cluster of 4 .*but no intruder.*has seen the keys of all replicas/s);
  expect(byzantine).toMatchObject({ code: 0, stderr: "" });
  expect(byzantine.stdout).toContain("replica-0, to its machine.");
  expect(byzantine.stdout).not.toContain("destiny up");
  expect(byzantine.stdout).toMatch(
    /any behaviour of 1 of its 4 replicas.*has seen the keys of all replicas/s,
  );
});

test("a cluster that is down is a failure, not wrong usage, and the JSON says so too", async () => {
  const status = await destiny("status", "--dir", cluster, "--json");
  expect(status.code).toBe(1);
  expect(JSON.parse(status.stdout)).toMatchObject({ answering: 0, divergences: [] });
  expect(status.stderr).toMatch(/^destiny: no replica answers.*\n$/);
  const get = await destiny("get", "a", "--dir", cluster, "--deadline", "0.5");
  expect(get).toMatchObject({ code: 1, stdout: "" });
  expect(get.stderr).toMatch(/^destiny: the cluster could not be reached.*\n$/);
});

test("a campaign and a replay of one of its seeds have the slow replicas that they were asked for", {
  tags: ["soak"],
}, async () => {
  const sbft = ["check", "--protocol", "single-sbft", "--replicas", "6", "--json"];
  const eventsOf = async (...options: string[]): Promise<number> => {
    const { code, stdout } = await destiny(...sbft, "--seeds", "3", "--jobs", "1", ...options);
    expect(code).toBe(0);
    return (JSON.parse(stdout) as { counts: { events: number } }).counts.events;
  };
  expect(await eventsOf("--slow", "1")).not.toBe(await eventsOf());
  const replayed = await destiny(...sbft, "--replay", "3", "--slow", "1");
  expect(JSON.parse(replayed.stdout)).toMatchObject({ plan: { n: 6, parameters: { slowReplicas: 1 } } });
});
