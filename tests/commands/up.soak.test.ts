import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { processesWith } from "../support/processes.ts";
import { NOTES_FILE } from "../support/services/notes-service.ts";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

interface Up {
  readonly directory: string;
  readonly replicas: readonly { readonly id: number; readonly http: string; readonly pid: number }[];
}

const ENTRY = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));

let folder: string;
const running: Command[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-up-"));
});
afterEach(async () => {
  for (const each of running.splice(0)) await each.interrupt();
  rmSync(folder, { recursive: true, force: true });
});

/** Runs `destiny up` until the table is there. */
async function up(...args: readonly string[]): Promise<{ readonly command: Command; readonly cluster: Up }> {
  const command = new Command(["up", "--json", ...args]);
  running.push(command);
  await until("the cluster is up", () => {
    if (command.child.exitCode !== null) throw new Error(command.stderr);
    return command.stdout.endsWith("}\n");
  });
  return { command, cluster: JSON.parse(command.stdout) as Up };
}

/** A file of the example, compiled. */
function ledger(name: string): string {
  return fileURLToPath(new URL(`../../examples/dist/ledger/${name}`, import.meta.url));
}

/** What a command writes to a pipe. */
async function bytesOf(...args: readonly string[]): Promise<Buffer> {
  const { stdout } = await promisify(execFile)(process.execPath, [ENTRY, ...args], { encoding: "buffer" });
  return stdout;
}

async function ctrlC(command: Command): Promise<void> {
  running.splice(running.indexOf(command), 1);
  const { code, stderr } = await command.interrupt();
  expect([code, stderr.includes("DOWN")]).toEqual([0, false]);
  await until("no process is left", () => processesWith(folder).length === 0);
}

test("up serves by every gateway and by the client, and the same folder again keeps what was written", async () => {
  const dir = join(folder, "cluster");
  const { command, cluster } = await up("-n", "3", "--protocol", "destiny", "--no-relay-only", "--dir", dir);
  expect(cluster.directory).toBe(dir);
  const [first, second, third] = cluster.replicas.map(({ http }) => http);
  expect((await fetch(`${first}/kv/a`, { method: "PUT", body: "1" })).ok).toBe(true);
  expect(await (await fetch(`${third}/kv/a`)).text()).toBe("1");
  expect(await (await fetch(`${second}/kv/a`)).text()).toBe("1");

  expect(await destiny("put", "b", "hello", "--dir", dir)).toMatchObject({ code: 0, stderr: "" });
  expect(await destiny("get", "b", "--dir", dir)).toMatchObject({ code: 0, stdout: "hello", stderr: "" });
  const picture = Buffer.from(Array.from({ length: 200_000 }, (_, i) => i % 251));
  expect((await fetch(`${first}/kv/picture`, { method: "PUT", body: picture })).ok).toBe(true);
  expect(picture.equals(await bytesOf("get", "picture", "--dir", dir))).toBe(true);
  const proof = await destiny("get", "b", "--proof", "--connect", join(dir, "client.json"));
  expect(proof.stderr).toMatch(/at least 2 of the 3 replicas/);
  expect(JSON.parse(proof.stdout)).toMatchObject({ value: "hello", verified: true });
  expect(await destiny("del", "b", "--dir", dir, "--json")).toMatchObject({ code: 0 });
  expect(await destiny("get", "b", "--dir", dir)).toMatchObject({ code: 1, stdout: "" });

  const status = await destiny("status", "--dir", dir, "--json");
  expect(status).toMatchObject({ code: 0, stderr: "" });
  expect(JSON.parse(status.stdout)).toMatchObject({ answering: 3, divergences: [] });
  const { stdout: table } = await destiny("status", "--dir", dir);
  expect(table).toMatch(/^All 3 replicas work\. Any one of them may fail\.\n/);
  expect(table).toMatch(/^ *0 +serving /m);
  expect(table).not.toMatch(/^(instance|link|stored) /m);
  const { stdout: tables } = await destiny("status", "--dir", dir, "--all");
  expect(tables).toMatch(/^instance .*^link .*^stored /ms);
  expect(table).toContain("This cluster survives crashes and faults of 1 of its 3 replicas, but no intruder");
  const { signers, replicas } = JSON.parse(status.stdout);
  expect(signers[2]).toMatchObject({
    external: false,
    kind: "embedded",
    bootEpoch: replicas[2].bootEpoch,
    reportedTier: "T0",
  });
  expect(cluster).toMatchObject({ survives: expect.stringContaining("but no intruder") });
  for (const instance of ["O", "D0", "D1", "D2"]) {
    expect(tables).toMatch(new RegExp(`^${instance} +0 +\\d +serving +\\d+ +- +all$`, "m"));
  }
  expect((await destiny("inspect", join(dir, "replica-0"))).stderr).toMatch(/in use by another process/);
  await ctrlC(command);

  const inspected = await destiny("inspect", join(dir, "replica-0"), "--json");
  expect(inspected.code).toBe(0);
  expect(JSON.parse(inspected.stdout)).toMatchObject({ replica: 0, damage: [] });
  const again = await up("--dir", dir);
  expect(again.cluster.replicas.map(({ http }) => http)).toEqual([first, second, third]);
  expect(await (await fetch(`${second}/kv/a`)).text()).toBe("1");
  await ctrlC(again.command);
});

test("up without --dir keeps its data, prints working curl lines, and goes on when a replica dies", async () => {
  const port = Number.parseInt(process.env["DESTINY_PORT_RANGE"] ?? "", 10) + 10;
  const line = [process.execPath, ENTRY, "up", "--http", String(port)];
  const started = async (): Promise<Program> => {
    const program = new Program(folder, line);
    onTestFinished(() => void program.child.kill("SIGKILL"));
    await until(
      "it serves",
      () => program.output.includes("#key=") || program.child.exitCode !== null,
      150_000,
    );
    return program;
  };
  const refusal = (...flags: string[]) => new Program(folder, [...line, ...flags]).end().catch(String);
  const first = await started();
  expect(first.output).toContain(`the data stays in ${join(folder, "destiny-cluster")}\n`);
  const [put = "", get = ""] = first.output.match(/(?<=^ {2})curl .*/gm) ?? [];
  expect((await fetch(`http://127.0.0.1:${port}/kv/a`)).status).toBe(401);
  expect((await fetch(`http://127.0.0.1:${port}/epochs`)).status).toBe(200);
  expect(await refusal()).toContain("runs already");

  process.kill(Number(/^ 2 .* (\d+)$/m.exec(first.output)?.[1]), "SIGKILL");
  await until("it is told", () => first.output.includes("REPLICA 2 IS DOWN"));
  await run(folder, "sh", "-c", `${put} --silent --fail`);
  first.child.kill("SIGINT");
  await first.end();
  expect(await refusal("--replicas", "7")).toContain("was made with --replicas 4");
  expect(await refusal("--program", NOTES_FILE)).toMatch(/runs the service .* has notes.*a new --dir/);
  expect(await run(folder, "sh", "-c", "git init -q && git status --short")).toBe("");

  const second = await started();
  expect(second.output).toContain("continuing with the data in");
  expect(await run(folder, "sh", "-c", `${get} --silent`)).toBe("1");
  second.child.kill("SIGINT");
  await second.end();
}, 400_000);

test("up runs a service of one's own, and one Ctrl-C that comes twice, from the terminal and from npm, stops it cleanly", async () => {
  const dir = join(folder, "cluster");
  const key = join(folder, "issuer.key");
  const others = ["alice.key", "bob.key"].map((name) => join(folder, name));
  for (const other of others) createClientKey(other);
  const founders = join(folder, "founders.json");
  writeFileSync(founders, JSON.stringify({ issuer: createClientKey(key) }));
  const service = ["--program", ledger("service.js"), "--with", founders, "--clients", key, ...others];
  const { command, cluster } = await up("--replicas", "3", "--protocol", "destiny", "--dir", dir, ...service);
  const stdout = await run(folder, process.execPath, ledger("client.js"), dir, key, ...others);
  expect(stdout).toContain("bob has 30");
  command.child.kill("SIGINT");
  await ctrlC(command);
  expect(readdirSync(cluster.directory)).toContain("genesis.json");
});

test("no replica outlives an up that is killed", async () => {
  const { command, cluster } = await up(
    "--replicas",
    "3",
    "--protocol",
    "destiny",
    "--dir",
    join(folder, "cluster"),
  );
  expect(processesWith(cluster.directory).length).toBeGreaterThanOrEqual(3);
  command.child.kill("SIGKILL");
  await command.end();
  running.splice(0);
  await until("no process is left", () => processesWith(cluster.directory).length === 0);
});

test("up reports a port in use in one line, and leaves nothing behind", async () => {
  const dir = join(folder, "cluster");
  expect((await destiny("init", "--replicas", "3", "--protocol", "destiny", "--dir", dir)).code).toBe(0);
  const port = readGenesis(join(dir, "genesis.json")).replicas[1]?.client.port;
  const other = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => other.listen(port, "127.0.0.1", resolve));
  const { code, stdout, stderr } = await destiny("up", "--dir", dir);
  await new Promise((resolve) => other.close(resolve));
  expect([code, stdout]).toEqual([2, ""]);
  expect(stderr).toMatch(new RegExp(`replica 1 did not start: .*${port}`));
  expect(processesWith(dir)).toEqual([]);
});
