// Each minor version of etcdctl on the PATH, against `destiny gateway --etcd`.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { EtcdCluster } from "../../lab/benchmarks/peers/etcd-cluster.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { needs, serve, serveEtcd, versionsOf } from "../support/etcd/programs.ts";
import { freeAddress } from "../support/free-address.ts";
import { until } from "../support/until.ts";

const TOKEN = "a-token-of-some-length";
const PATIENCE = ["--dial-timeout=30s", "--command-timeout=30s"];
let cluster: TestCluster;
let gateway: GatewayProcess;
let endpoint: string;
let client: Etcd3;
let program: string;

beforeAll(async () => {
  cluster = await TestCluster.start({ replicas: 3, checkpointPeriod: 128 });
  const { directory } = cluster.local;
  const key = join(directory, "org.key");
  const token = join(directory, "token");
  createClientKey(key);
  writeFileSync(token, TOKEN);
  endpoint = await freeAddress();
  gateway = await startGateway("--dir", directory, "--key", key, "--token-file", token, "--etcd", endpoint);
  await untilReady(gateway);
  client = new Etcd3({ hosts: endpoint, auth: { username: "any", password: TOKEN } });
});

afterAll(async () => {
  client?.close();
  gateway?.command.child.kill("SIGKILL");
  await cluster?.close();
});

/** Starts etcdctl. `output` grows with both of its outputs. */
function start(
  line: string,
  input = "",
  password = TOKEN,
): { output: string; child: ChildProcess; ended: Promise<unknown> } {
  const flags = [`--endpoints=${endpoint}`, `--user=any:${password}`, ...PATIENCE];
  const child = spawn(program, [...flags, ...line.split(" ")], { env: {} });
  onTestFinished(() => void child.kill("SIGKILL"));
  const run = { output: "", child, ended: once(child, "close") };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      run.output += text;
    });
  }
  child.stdin.on("error", () => undefined).end(input);
  return run;
}

async function etcdctl(...args: Parameters<typeof start>): Promise<string> {
  const run = start(...args);
  await run.ended;
  return run.output;
}

describe.each(versionsOf("etcdctl", "version"))("etcdctl %s", (_, path) => {
  beforeEach(async ({ skip }) => {
    needs({ skip }, "etcdctl");
    program = path;
    // The put waits for the end of an earlier case's large deletion, which `check perf` would measure.
    await client.put("first").value("");
    await client.delete().all();
  });

  test("puts, gets, deletes, runs a transaction and watches", async () => {
    const { revision } = JSON.parse(await etcdctl("put ctl/a 1 -w json")).header;
    const watch = start(`watch --prefix ctl/ --prev-kv --rev ${revision + 1}`);
    expect(await etcdctl("txn", 'value("ctl/a") = "1"\n\nput ctl/a 2\nput ctl/b 3\n\n\n')).toBe(
      "SUCCESS\n\nOK\n\nOK\n",
    );
    expect(await etcdctl("get --prefix ctl/ --order DESCEND")).toBe("ctl/b\n3\nctl/a\n2\n");
    expect(await etcdctl(`get --prefix ctl/ --rev ${revision}`)).toBe("ctl/a\n1\n");
    expect(await etcdctl("del ctl/b --prev-kv")).toBe("1\nctl/b\n3\n");
    await until("the watch has all events", () => watch.output.endsWith("ctl/b\n\n"));
    expect(watch.output).toBe("PUT\nctl/a\n1\nctl/a\n2\nPUT\nctl/b\n3\nDELETE\nctl/b\n3\nctl/b\n\n");

    const native = await connect(cluster.local.directory);
    expect(await native.get("ctl/a").finally(() => native.close())).toBe("2");
  });

  test("sees the gateway as the only member, and needs the token", async () => {
    const members = await etcdctl("member list");
    expect(members).toMatch(
      new RegExp(`^[\\da-f]+, started, destiny-gateway, , http://${endpoint}, false\n$`),
    );
    expect(await etcdctl("endpoint health --cluster")).toContain(`http://${endpoint} is healthy`);
    expect(await etcdctl("endpoint status")).toMatch(/3\.7\.5, [\d.]+ [kM]?B, true/);
    expect(await etcdctl("get ctl/a", "", "another-password")).toContain("authentication failed");
    expect(await etcdctl("defrag")).toMatch(/not capable: .* destiny compact/);
  });

  test("a lease is renewed and listed, and its key goes when the lease runs out", async () => {
    const [, id = ""] = /^lease (\w+) granted with TTL\(8s\)/.exec(await etcdctl("lease grant 8")) ?? [];
    expect(await etcdctl(`put leased 1 --lease ${id}`)).toBe("OK\n");
    expect(await etcdctl(`lease keep-alive --once ${id}`)).toBe(`lease ${id} keepalived with TTL(8)\n`);
    const [life, list] = await Promise.all([etcdctl(`lease timetolive ${id} --keys`), etcdctl("lease list")]);
    expect(life).toContain("attached keys([leased])");
    expect(list).toContain(id);
    await until("the key has gone", async () => (await client.get("leased")) === null);
    expect(await etcdctl(`lease revoke ${id}`)).toContain("requested lease not found");
  });

  test("lock and elect admit one at a time", async () => {
    for (const line of ["lock mutex", "elect office someone"]) {
      const prefix = `${line.split(" ")[1]}/`;
      const first = start(line);
      await until("the first has won", () => first.output.startsWith(prefix));
      const second = start(line);
      await until("the second waits", async () => (await client.getAll().prefix(prefix).count()) === 2);
      expect(second.output).toBe("");
      first.child.kill("SIGINT");
      await until("the second has won", () => second.output.startsWith(prefix));
      expect(await client.getAll().prefix(prefix).keys()).toEqual([second.output.split("\n")[0]]);
    }
  });

  test("make-mirror copies a value of 300 kB and later changes, from etcd and to etcd", async ({ skip }) => {
    needs({ skip }, "etcd");
    const etcd = await EtcdCluster.start(1);
    onTestFinished(etcd.stop);
    const real = { address: etcd.leader, client: new Etcd3({ hosts: etcd.leader }) };
    onTestFinished(() => real.client.close());
    // etcdctl 3.4 sends no password to a mirror's destination.
    const own = { address: await freeAddress(), client };
    await serveEtcd(cluster, own.address);
    const value = "v".repeat(300_000);
    for (const [prefix, from, to] of [
      ["in/", real, own],
      ["out/", own, real],
    ] as const) {
      const source = from.client.namespace(prefix);
      const mirror = to.client.namespace(prefix);
      await source.put("old").value(value);
      serve(
        etcd.folder,
        program,
        ...PATIENCE,
        `--endpoints=${from.address}`,
        "make-mirror",
        `--prefix=${prefix}`,
        to.address,
      );
      await until("the value is copied", async () => (await mirror.get("old")) === value);
      await source.put("new").value(value);
      await source.delete().key("old");
      await until("the deletion is copied", async () => (await mirror.get("old")) === null);
      expect(await mirror.get("new")).toBe(value);
    }
  });

  // The verdicts on speed depend on the machine, so the test shows them and does not judge them.
  test("check perf has no failed request, and deletes its keys", async ({ annotate }) => {
    const output = await etcdctl("check perf");
    expect(output).toMatch(/^(PASS|FAIL)$/m);
    expect(output).not.toMatch(/error/i);
    expect(await client.getAll().count()).toBe(0);
    await annotate(`${output.match(/(PASS|FAIL|Slowest|Stddev).*/g)?.join("; ")}`);
  });
});
