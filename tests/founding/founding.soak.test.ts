import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { pagesOfGateway } from "@destiny/client/epochs/gateway-pages";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { digestOfProgram } from "@destiny/runtime/loading/program-digest";
import { bytesOf, ExportBed, treeOf } from "@destiny/testkit/node/export-bed";
import { FoundingBed } from "@destiny/testkit/node/founding-bed";
import { connect, defineService } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";

// The quick start's ledger, with its keys and founding data, on a cluster that lists its clients.

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "destiny-founding-"));
const at = (name: string): string => join(folder, name);
const cluster = (...more: string[]): string[] => [
  "--dir",
  at("cluster"),
  "--program",
  at("ledger.ts"),
  ...more,
];
/** Lets a test send what the ledger's types forbid. */
const untyped = defineService({
  name: "ledger",
  initial: () => ({}),
  commands: { transfer: (_, args: object) => args },
});

let up: Command | undefined;
let alice: string;

beforeAll(async () => {
  writeFileSync(at("package.json"), '{ "type": "module" }\n');
  mkdirSync(at("node_modules"));
  for (const name of ["destiny", "zod"])
    symlinkSync(join(ROOT, "node_modules", name), at(`node_modules/${name}`));
  const page = readFileSync(join(ROOT, "docs/quick-start.md"), "utf8");
  for (const [, source = "", name = ""] of page.matchAll(/```ts\n(\/\/ (\w+\.ts).*?)```/gs))
    writeFileSync(at(name), source);
  writeFileSync(at("edited.ts"), readFileSync(at("ledger.ts"), "utf8").replace("too low", "low"));
  const made = await Promise.all(["alice.key", "bob.key"].map((name) => destiny("key", "new", at(name))));
  writeFileSync(at("clients.txt"), made.map(({ stdout }) => stdout).join(""));
  alice = made[0]?.stdout.trim() ?? "";
  writeFileSync(at("balances.json"), JSON.stringify({ [alice]: 100 }));
  writeFileSync(at("other.json"), JSON.stringify({ [alice]: "100" }));
});

afterAll(async () => {
  await up?.interrupt();
  rmSync(folder, { recursive: true, force: true });
});

test("no cluster is made with founding data that the service refuses", async () => {
  expect(await destiny("init", ...cluster("--with", at("other.json")))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`the founding data of the service "ledger": ${alice.slice(0, 60)}`),
  });
  expect(existsSync(at("cluster"))).toBe(false);
});

test("only the owner spends, only whole positive amounts, and only listed clients submit", async () => {
  const started = new Command([
    "up",
    "--json",
    ...cluster("--with", at("balances.json"), "--clients", at("clients.txt")),
  ]);
  up = started;
  await until("the cluster is up", () => {
    if (started.child.exitCode !== null) throw new Error(started.stderr);
    return started.stdout.endsWith("}\n");
  });
  expect(await run(folder, process.execPath, "--import", "destiny/typescript", "client.ts")).toBe(
    "alice has 70 left\n",
  );

  await using bob = await connect(at("cluster"), { key: at("bob.key") });
  await expect(untyped(bob).transfer({ from: alice, to: bob.id, amount: 31 })).rejects.toThrow(
    "the balance is too low",
  );
  for (const amount of ["1", -1, 0.5]) {
    await expect(untyped(bob).transfer({ to: alice, amount })).rejects.toMatchObject({
      code: "BAD_ARGUMENT",
      message: expect.stringMatching(/^transfer: amount: /),
    });
  }
  expect(await untyped(bob).transfer({ to: alice, amount: 30 })).toBe(0);

  const asStranger = async (): Promise<unknown> => {
    await using stranger = await connect(at("cluster"), { key: new Uint8Array(32) });
    return await untyped(stranger).transfer({ to: alice, amount: 1 });
  };
  await expect(asStranger()).rejects.toMatchObject({ code: "NOT_ADMITTED" });
  expect((await destiny("up", ...cluster("--with", at("other.json")))).stderr).toContain(
    "was made with other founding data",
  );
});

test("a machine joins without the founding data, which only readers of the history get", async () => {
  const done = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await destiny(...args);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  const program = ["--program", at("ledger.ts")];
  const dir = ["--dir", at("cluster")];
  await done(
    "keys",
    "--dir",
    at("new"),
    "--host",
    "127.0.0.1",
    "--cluster",
    at("cluster/client.json"),
    ...program,
  );
  const machine = new Command(["start", "--config", at("new")]);
  onTestFinished(async () => void (await machine.interrupt()));
  await done("add", at("new/member.json"), ...dir);
  expect(await done("call", "balance", "--key", at("alice.key"), ...dir)).toBe("100\n");

  const gateway = JSON.parse(up?.stdout.slice(0, up.stdout.indexOf("\n}\n") + 2) ?? "").replicas[0].http;
  const page = await pagesOfGateway(gateway)(0, new AbortController().signal);
  const texts = [page.identity, ...page.handovers].map((bytes) => Buffer.from(bytes).toString());
  expect(texts.map((text) => /"founding\w*"/.exec(text)?.[0])).toEqual(Array(2).fill('"foundingDigest"'));
  for (const text of texts) expect(text).not.toContain('"founding"');

  await done("follow", "--out", at("history"), "--once", ...dir);
  await done("audit", at("history"), ...program, ...dir);
  rmSync(at("history/founding.json"));
  expect((await destiny("audit", at("history"), ...program, ...dir)).stderr).toContain(
    "founding.json is missing",
  );
  expect((await up?.interrupt())?.stderr).not.toContain("no checkpoint covers");
}, 400_000);

test("founders assemble the same genesis of an export, and are warned of changes since that export", async () => {
  const old = await ExportBed.make();
  const bed = new FoundingBed();
  const tree = treeOf(1);
  for (const each of [old, bed]) onTestFinished(() => each.remove());
  writeFileSync(at("backup"), bytesOf(await old.header(tree), tree));
  const description = JSON.parse(readFileSync(join(old.folder, "cluster/client.json"), "utf8"));
  writeFileSync(at("later.json"), JSON.stringify({ ...description, epoch: 1, slotsBefore: 99 }));
  const words = [
    "assemble",
    ...(await bed.founders(4)),
    "--from",
    at("backup"),
    "--cluster",
    at("later.json"),
    "--keep-keys",
  ];
  const first = await destiny(...words, "--dir", at("ours"));
  expect(first.stderr).toContain("Some changes after the export are unknown");
  const [, time = ""] = /--restored-at (\S+)/.exec(first.stdout) ?? [];
  await destiny(...words, "--dir", at("theirs"), "--restored-at", time);
  expect(readFileSync(at("theirs/genesis.json"), "utf8")).toBe(readFileSync(at("ours/genesis.json"), "utf8"));
  expect((await destiny(...words, "--restored-at", time.replace("Z", ""))).stderr).toContain("in UTC");
});

test("a founder whose program differs can neither accept the genesis nor start, except after --no-pin-program", async () => {
  const cards: string[] = [];
  for (const name of ["founder", "second", "third", "fourth"]) {
    await destiny("keys", "--dir", at(name), "--host", "127.0.0.1", "--founding");
    cards.push(at(`${name}/member.json`));
  }
  const terms = [
    "--dir",
    at("assembled"),
    "--program",
    at("ledger.ts"),
    "--with",
    at("balances.json"),
    "--clients",
    at("clients.txt"),
  ];
  const assembled = await destiny("assemble", ...cards, ...terms);
  expect(assembled.stdout, assembled.stderr).toMatch(/program digest +[0-9a-f]{64}/);
  const folderWith = (program: string): string[] => ["--config", at("founder"), "--program", at(program)];
  const refusal = { code: 2, stderr: expect.stringContaining("the program with the digest") };
  expect(await destiny("accept", at("assembled/genesis.json"), ...folderWith("edited.ts"))).toMatchObject(
    refusal,
  );
  expect(await destiny("accept", at("assembled/genesis.json"), ...folderWith("ledger.ts"))).toMatchObject({
    code: 0,
  });
  expect(await destiny("start", ...folderWith("edited.ts"))).toMatchObject(refusal);

  const open = await destiny(
    "assemble",
    ...cards,
    ...terms.with(1, at("open")),
    "--no-pin-program",
    "--json",
  );
  expect(JSON.parse(open.stdout).programDigest).toBeNull();
  const second = ["--config", at("second"), "--program", at("edited.ts")];
  expect(await destiny("accept", at("open/genesis.json"), ...second)).toMatchObject({ code: 0 });
});

test("init --pin-program needs a program, and keeps a replica from starting with another", async () => {
  const init = ["init", "--replicas", "3", "--protocol", "destiny", "--dir", at("pinned"), "--pin-program"];
  expect(await destiny(...init)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("needs a program"),
  });
  const { stdout } = await destiny(...init, "--program", at("ledger.ts"), "--with", at("balances.json"));
  const digest = digestOfProgram(at("ledger.ts"));
  expect(stdout).toContain(`only with the program that has the digest ${digest}`);
  expect(
    await destiny("start", "--config", at("pinned/replica-0"), "--program", at("edited.ts")),
  ).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`the program with the digest ${digest}`),
  });
});

test("a pinned program in CommonJS starts although it holds a lock file", async () => {
  writeFileSync(
    at("locking.cjs"),
    `const fs = require("node:fs");
    fs.writeFileSync(__filename + ".lock", "", { flag: "wx" });
    process.on("exit", () => fs.rmSync(__filename + ".lock"));
    module.exports = require("destiny").defineService({ name: "locking", allow: ["files"], initial: () => ({}), commands: { run() {} } });`,
  );
  await destiny(
    "init",
    "-n",
    "3",
    "--protocol",
    "destiny",
    "--dir",
    at("locking"),
    "--program",
    at("locking.cjs"),
    "--pin-program",
  );
  const local = new LocalCluster(at("locking"));
  onTestFinished(() => local.stop());
  expect(local.genesis.programDigest).toBeDefined();
  await local.startReplica(0);
});
