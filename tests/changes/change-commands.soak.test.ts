import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { planAddresses } from "@destiny/node/configuration/addresses";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny, type Ran } from "../support/command.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-changes-"));
const origin = process.cwd();
const running: Command[] = [];

// The commands write change.json where they run.
beforeAll(() => process.chdir(folder));
afterAll(async () => {
  await Promise.all(running.map((command) => command.interrupt()));
  process.chdir(origin);
  rmSync(folder, { recursive: true, force: true });
});

/** Runs a line of words, expects its exit status, and returns all that it has printed. DESTINY_SHOW=1 shows that too. */
async function run(line: string, status = 0): Promise<string> {
  return told(line, await destiny(...line.split(" ")), status);
}

function told(line: string, { code, stdout, stderr }: Ran, status: number): string {
  if (process.env["DESTINY_SHOW"]) process.stderr.write(`$ destiny ${line}\n${stdout}${stderr}\n`);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(status);
  return stdout + stderr;
}

/** Starts a command, and waits until it has printed a text. */
async function begin(line: string, awaited: RegExp): Promise<Command> {
  const command = new Command(line.split(" "));
  running.push(command);
  const printed = (): string => command.stdout + command.stderr;
  await until(
    `${line} prints ${awaited}`,
    () => awaited.test(printed()) || command.child.exitCode !== null,
    120_000,
  );
  expect(printed()).toMatch(awaited);
  return command;
}

function epochIn(file: string): number {
  return JSON.parse(readFileSync(file, "utf8")).epoch;
}

describe("from a second terminal, beside destiny up", { timeout: 300_000 }, () => {
  const keys = "--host 127.0.0.1 --cluster cluster/client.json";
  let up: Command;
  const page = async (): Promise<{ cluster: { n: number }; replicas: unknown[] }> =>
    (await fetch(`${/http:\S+(?=\/#key)/.exec(up.stdout)?.[0]}/live`)).json() as never;

  beforeAll(async () => {
    up = await begin("up --protocol destiny --replicas 3 --dir cluster", /#key/);
    await run("put greeting hello --dir cluster");
    mkdirSync("ada");
    copyFileSync("cluster/client.json", "ada/client.json");
  });

  test("replace shows the fingerprint that keys has printed, and running it again changes nothing", async () => {
    expect(statSync("cluster/admin.key").mode & 0o777).toBe(0o600);
    const { fingerprint } = JSON.parse(await run(`keys --dir cluster/second ${keys} --json`));
    expect(await run("replace 2 cluster/second/member.json --dir cluster --dry-run")).toContain(fingerprint);
    expect(await run("change --dir cluster")).toContain("no change is pending in epoch 0");
    expect(await run("replace 2 cluster/second/member.json --dir cluster")).toContain(
      "the old replica 2 may be switched off",
    );
    expect(epochIn("cluster/client.json")).toBe(1);
    await until("the former member has deleted its keys", () => !existsSync("cluster/replica-2/replica.key"));
    expect(await run("replace 2 cluster/second/member.json --dir cluster")).toContain("nothing to change");
    expect(await run("replace 1 cluster/second/member.json --dir cluster", 2)).toContain(
      "no key is used twice",
    );
  });

  test("rotate and move", async () => {
    await run("keys --dir cluster/replica-1");
    expect(await run("rotate 1 cluster/replica-1/next/member.json --dir cluster")).not.toContain(
      "switched off",
    );
    const [free] = await planAddresses({ hosts: ["127.0.0.1"], http: "loopback" });
    const moved = await run(`move 1 --address 127.0.0.1:${free?.reached.mesh.port} --dir cluster`);
    expect(moved).toContain("epoch 3 is in force");
    const value = `http://127.0.0.1:${free?.reached.http?.port}/kv/greeting`;
    await until(
      "the gateway serves at its new port",
      async () => (await (await fetch(value)).text()) === "hello",
    );
  });

  test("an interrupted add stays pending, can be cancelled, and completes although a replica is killed", async () => {
    await run(`keys --dir elsewhere ${keys}`);
    const add = "add elsewhere/member.json --dir cluster";
    const waiting = await begin(add, /replica 3 does not answer/);
    expect(told(add, await waiting.interrupt(), 1)).toContain("change --cancel --dir cluster");
    expect(await run("move 0 --address localhost --dir cluster", 1)).toContain("another change is pending");
    const watching = await begin("change --dir cluster", /ready: /);
    await run("change --cancel --dir cluster");
    expect(told("change", await watching.end(), 1)).toContain("the change has been cancelled");

    await (await begin(add, /ready: /)).interrupt();
    const resumed = await begin(add, /the cluster has accepted this change/);
    const { replicas } = JSON.parse(await run("status --dir cluster --json"));
    process.kill(replicas[0].pid, "SIGKILL");
    await until("up has noticed", () => up.stderr.includes("REPLICA 0 IS DOWN"));
    await begin("start --config elsewhere", /"ready"/);
    await begin("start --config cluster/replica-0", /"ready"/);
    expect(told(add, await resumed.end(), 0)).toContain("epoch 4 is in force");
    await until("the page shows the new member", async () => (await page()).cluster.n === 4);
  });

  test("two of three administrators approve a removal, one of them with only the first client.json", async () => {
    const ids = await Promise.all(["ada", "bob", "eve"].map((name) => run(`key new ${name}.key`)));
    writeFileSync("admins.txt", ids.join(""));
    await run("admins admins.txt --threshold 2 --dir cluster");
    expect(await run("admins --connect ada/client.json")).toContain(ids.join(""));
    expect(await run("remove 0 --dir cluster --key cluster/admin.key", 2)).toContain(
      "not the key of an administrator",
    );
    expect(await run("remove 0 --dir cluster --key bob.key", 1)).toContain("the change is in change.json");
    expect(await run("change change.json --dir cluster", 1)).toContain("and 2 must approve");
    expect(await run("approve change.json --connect ada/client.json --key ada.key")).toMatch(
      /replica 0 at \S+ leaves/,
    );
    const { outcome, epoch } = JSON.parse(
      (await destiny("change", "change.json", "--dir", "cluster", "--json")).stdout,
    );
    expect({ outcome, epoch }).toEqual({ outcome: "done", epoch: 6 });
    expect(await run("change change.json --dir cluster")).toContain("nothing to change");
    expect(await run("remove 1 --dir cluster --key ada.key --key bob.key", 2)).toContain(
      "2 replicas cannot run",
    );
    await until("the page hears the three members", async () => (await page()).replicas.length === 3);
  });

  test("up has taken no leaver for a failure, and runs the present members after a restart", async () => {
    expect(told("up", await up.interrupt(), 0).match(/IS DOWN|no member/g)).toHaveLength(1);
    up = await begin("up --dir cluster", /#key/);
    expect(await run("get greeting --connect ada/client.json")).toContain("hello");
    expect(told("up", await up.interrupt(), 0)).toMatch(/^ 3 {2}\S+ +\S+ +-$/m);
  });
});

function counter(version: string, convert: string): string {
  const file = join(folder, `counter-${version}.mjs`);
  const text = `
    import { defineService } from ${JSON.stringify(import.meta.resolve("destiny"))};
    const common = { name: "counter", rules: "0.7", initial: () => ({ count: 0 }), commands: { add: (state) => (state.count += 1) } };
    export default defineService({ ...common, version: "${version}", previous: defineService(common), convertsFrom: 1, convert: ${convert} });`;
  writeFileSync(file, text);
  return file;
}

test("a cluster is raised while a member is down, and a new version follows", {
  timeout: 300_000,
}, async () => {
  const module = counter("2", "({ count }) => ({ count: 100 * count })");
  const service = { name: "counter", version: "1" };
  const cluster = await TestCluster.start({
    replicas: 4,
    protocol: "dqpbft",
    parameters: { featureLevel: OLDEST_FEATURE_LEVEL },
    admission: [],
    service,
    module,
  });
  try {
    const { local } = cluster;
    mkdirSync("operator");
    for (const name of ["client.json", "client.key", "admin.key"])
      copyFileSync(join(local.directory, name), join("operator", name));
    const where = "--connect operator/client.json";
    await run(`call add ${where}`);
    await local.kill(3);
    const raise = `upgrade --without 3 --out level.json ${where} --keep-open history,quota`;
    expect(await run(raise, 2)).toContain("nothing is known of the HTTP port of replica 3");
    const drafted = await run(`${raise},http`);
    expect(drafted).toContain("must get this version of Destiny before it starts again");
    await run(`approve level.json --key operator/admin.key ${where}`);
    await run(`change level.json ${where}`);
    expect(await run(`upgrade --service 3 ${where}`, 1)).toContain("no replica has version 3");

    await local.replace(3);
    await local.add();
    await local.remove(1);
    expect([...local.processes.values()].map(({ id }) => id)).toEqual([0, 4, 2, 3]);
    expect(await run(`upgrade --program ${module} ${where}`)).toContain('version of the service: "1" -> "2"');
    expect(await run(`call add ${where}`)).toContain("101");

    await local.stopReplica(2);
    const [free] = await planAddresses({ hosts: ["127.0.0.1"], http: "loopback" });
    await run(`move 2 --address 127.0.0.1:${free?.reached.mesh.port} --without 2 ${where}`);
    await local.startReplica(2);
    await until(
      "replica 2 is linked at its new address",
      async () => (await local.status(2)).links.length === 3,
    );
  } finally {
    await cluster.close();
  }
});
