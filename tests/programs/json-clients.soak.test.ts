// Programs that use etcd's JSON API, unchanged, against `destiny gateway --etcd`.
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { hasPatroni, LEADER_SECONDS, Patroni } from "../support/etcd/patroni.ts";
import { serveEtcd, startCluster } from "../support/etcd/programs.ts";
import { freeAddress } from "../support/free-address.ts";
import { run } from "../support/shell.ts";
import { pause, until } from "../support/until.ts";

const PYTHON = "/usr/bin/python3";
const TOKEN = "a-token-of-some-length";
const HANG_MILLIS = 180_000;
const ETCD3GW = `
import sys
from etcd3gw.client import Etcd3Client
client = Etcd3Client(*sys.argv[1].split(":"))
assert int(client.status()["dbSize"]) > 0 and len(client.members()) == 1
events, cancel = client.watch_prefix("k/")
try:
    lease = client.lease(600)
    assert client.create("k/a", "1", lease) and not client.create("k/a", "2")
    assert client.put("k/b", "2") and client.replace("k/b", "2", "3" * 200000)
    assert [len(value) for value, _ in client.get_prefix("k/", sort_order="descend")] == [200000, 1]
    assert 200000 < int(client.status()["dbSizeInUse"]) < 210000
    assert lease.refresh() == 600 and lease.ttl() > 0 and lease.keys() == [b"k/a"]
    assert lease.revoke() and client.delete("k/b") and not client.delete("k/a")
    with client.lock("m", 600) as lock:
        assert lock.is_acquired() and not client.lock("m").acquire()
    print(*(next(events).get("type", "PUT") for _ in range(5)))
finally:
    cancel()
`;

async function startPatroni(name: string, hosts: readonly string[], usesProxies: boolean): Promise<Patroni> {
  const etcd3 = { hosts, username: "any", password: TOKEN, use_proxies: usesProxies };
  const patroni = new Patroni({
    name,
    etcd3,
    apiAddress: await freeAddress(),
    sqlAddress: await freeAddress(),
  });
  onTestFinished(() => patroni.kill());
  onTestFailed(() => void process.stderr.write(patroni.output));
  return patroni;
}

function untilAnswer(server: Patroni, statement: string, rows: string): Promise<void> {
  return until(
    `${statement} gives ${rows}`,
    () => pause(500).then(async () => (await server.sql(statement)) === rows),
    HANG_MILLIS,
  );
}

test("etcd3gw reads, writes, watches, and uses leases and locks", async ({ skip }) => {
  skip(spawnSync(PYTHON, ["-c", "import etcd3gw"]).status !== 0, "needs apt-get install python3-etcd3gw");
  const cluster = await startCluster();
  const address = await freeAddress();
  await serveEtcd(cluster, address);
  expect(await run(cluster.local.directory, PYTHON, "-c", ETCD3GW, address)).toBe(
    "PUT PUT PUT DELETE DELETE\n",
  );
});

test("Patroni keeps its leader while a replica and a gateway are killed, and fails over when the leader is killed", {
  timeout: 600_000,
}, async ({ skip }) => {
  skip(!hasPatroni(), "needs apt-get install patroni postgresql python3-etcd");
  const cluster = await startCluster();
  const tokenFile = join(cluster.local.directory, "token");
  writeFileSync(tokenFile, TOKEN);
  const hosts = [await freeAddress(), await freeAddress()] as const;
  const flags = [
    "--token-file",
    tokenFile,
    "--advertise-client-urls",
    hosts.map((at) => `http://${at}`).join(),
  ];
  const gateway = await serveEtcd(cluster, hosts[0], ...flags);
  const ann = await startPatroni("ann", hosts, true);
  await until("ann leads", () => ann.output.includes("the leader with the lock"), HANG_MILLIS);
  await ann.sql("create table marks as select 1 as mark");
  const bob = await startPatroni("bob", hosts, false);
  await untilAnswer(bob, "select sum(mark) from marks", "1");
  // The second gateway starts only now, so both servers use the one that is killed.
  await serveEtcd(cluster, hosts[1], ...flags);
  const leaderKey = async (): Promise<unknown> => {
    const body = JSON.stringify({ key: btoa("/service/test/leader") });
    const response = await fetch(`http://${hosts[1]}/v3/kv/range`, {
      method: "POST",
      headers: { Authorization: TOKEN },
      body,
    });
    return JSON.parse(await response.text()).kvs;
  };
  const before = await leaderKey();
  expect(before).toMatchObject([{ value: btoa("ann") }]);

  gateway.command.child.kill("SIGKILL");
  await cluster.local.kill(0);
  // The key outlasts its time to live only if the second gateway renews the lease.
  await pause(1_500 * LEADER_SECONDS);
  expect(await leaderKey()).toEqual(before);
  expect(ann.output).not.toMatch(/demot/i);
  await ann.sql("insert into marks values (2)");
  await untilAnswer(bob, "select sum(mark), pg_is_in_recovery() from marks", "3|t");

  await ann.kill();
  await untilAnswer(bob, "select pg_is_in_recovery()", "f");
  await bob.sql("insert into marks values (4)");
  expect(await bob.sql("select sum(mark) from marks")).toBe("7");
  expect(await leaderKey()).toMatchObject([{ value: btoa("bob") }]);
});
