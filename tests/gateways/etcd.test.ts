import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { join } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { openEtcdServer } from "@destiny/gateway/etcd/etcd-server";
import { EtcdStore } from "@destiny/gateway/etcd/etcd-store";
import { KvService } from "@destiny/gateway/etcd/kv-service";
import { BearerToken } from "@destiny/gateway/http/bearer-token";
import { GatewayTls } from "@destiny/gateway/http/gateway-tls";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { issueCertificate } from "@destiny/testkit/gateway/test-certificates";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { connect } from "destiny";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { DEPLOY, readDeployed } from "../support/clusters/deployment-files.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { EtcdHistory } from "../support/etcd/etcd-history.ts";
import { jsonTranscript } from "../support/etcd/etcd-json.ts";
import { readEtcdRecord } from "../support/etcd/etcd-record.ts";
import { freeAddress } from "../support/free-address.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";

// The client etcd3 and requests in JSON against `destiny gateway --etcd`. tests/programs runs etcd's other clients.

const TOKEN = "a-token-of-some-length";
const RECORD = readEtcdRecord();
let cluster: TestCluster;
let gateway: GatewayProcess;
let endpoint: string;
let client: Etcd3;
const children: ChildProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ checkpointPeriod: 128 });
  const { directory } = cluster.local;
  const key = join(directory, "org.key");
  const token = join(directory, "token");
  createClientKey(key);
  writeFileSync(token, TOKEN);
  gateway = await startGateway(
    "--dir",
    directory,
    "--key",
    key,
    "--token-file",
    token,
    "--etcd",
    await freeAddress(),
  );
  await Promise.all([
    untilReady(gateway),
    until("the port is named", () => gateway.command.stdout.includes("etcd")),
  ]);
  endpoint = /etcd's clients on (\S+)/.exec(gateway.command.stdout)?.[1] ?? "";
  expect(endpoint).toMatch(/^127\.0\.0\.1:\d+$/);
  client = new Etcd3({ hosts: endpoint, auth: { username: "any", password: TOKEN } });
});

afterAll(async () => {
  client?.close();
  for (const child of [...children, gateway?.command.child]) child?.kill("SIGKILL");
  await cluster?.close();
});

// These two tests are the first, because they need the recorded revisions. After a change to their requests, run tests/recorded/record-etcd.ts.
test("requests in JSON, with an election and a watch, get etcd's recorded answers", async () => {
  const answers = await jsonTranscript(endpoint, { Authorization: TOKEN });
  expect(answers).toEqual(RECORD.json);
  expect(JSON.stringify(answers)).toMatch(/response_delete_range.*election: not leader.*"DELETE"/);
});

test("random requests get etcd's recorded answers and events", { timeout: 900_000 }, async () => {
  const recorded = RECORD.answers.values();
  const history = new EtcdHistory(client, {
    lagMillis: 0,
    take: (request, answer) => expect(answer, request).toEqual(recorded.next().value),
  });
  await history.run(RECORD.seeds);
  const seen = Object.keys(history.seen).join("\n");
  for (const outcome of [
    "txn",
    "keepAlive",
    "compact",
    "been compacted",
    "future revision",
    "duplicate key",
    "lease not found",
    "lease already exists",
    "range at a revision",
  ]) {
    expect(seen).toContain(outcome);
  }
  expect(history.seen["events"]).toBeGreaterThan(50);
});

test("a range of several pages comes whole", async () => {
  const value = "v".repeat(150_000);
  await Promise.all(["a", "b"].map((key) => client.put(`long/${key}`).value(value)));
  expect(await client.getAll().prefix("long/")).toEqual({ "long/a": value, "long/b": value });
});

test("a value of 1.5 MiB is put, compared, replaced, watched, and read by both APIs", async () => {
  const first = Buffer.alloc(1_572_800, "1");
  const second = Buffer.alloc(1_572_800, "2");
  const { header } = await client.put("large").value(first);
  const watcher = await client.watch().key("large").withPreviousKV().create();
  const changed = once(watcher, "put");
  const swap = client
    .if("large", "Value", "==", first)
    .then(client.get("large"), client.put("beside").value(1));
  const compared = (await swap.commit()).responses[0]?.response_range.kvs[0]?.value;
  const previous = await client.put("large").value(second).getPrevious();
  const old = await client.get("large").revision(header.revision).buffer();
  const [kv, prevKv] = await changed;
  await watcher.cancel();
  for (const value of [compared, previous.value, old, prevKv.value]) expect(first.equals(value)).toBe(true);

  const native = await connect(cluster.local.directory);
  const reads = Promise.all([native.getBytes("large"), native.range({ prefix: "large", as: "bytes" })]);
  const [got, { entries }] = await reads.finally(() => native.close());
  for (const value of [kv.value, got, entries[0]?.value]) expect(second.equals(value)).toBe(true);
  await client.delete().key("large");
});

test("a chosen lease id keeps its 64 bits in ranges, lists, events and previous values", async () => {
  const ID = "-9223372036854775807";
  const key = Buffer.from("chosen");
  expect(await client.leaseClient.leaseGrant({ TTL: 600, ID })).toMatchObject({ ID });
  await expect(client.leaseClient.leaseGrant({ TTL: 600, ID })).rejects.toThrow("lease already exists");
  const { header } = await client.kv.put({ key, lease: ID });
  expect((await client.kv.range({ key })).kvs).toMatchObject([{ lease: ID }]);
  expect((await client.leaseClient.leaseLeases()).leases).toContainEqual({ ID });
  await client.leaseClient.leaseRevoke({ ID });
  const events: unknown[] = [];
  const watcher = client.watch().key(key).startRevision(header.revision).withPreviousKV().watcher();
  watcher.on("data", (response) => events.push(...response.events));
  await until("both events have come", () => events.length === 2);
  await watcher.cancel();
  expect(events).toMatchObject([{ kv: { lease: ID } }, { type: "Delete", prev_kv: { lease: ID } }]);
});

test("1,100 keys are deleted in one revision, with their previous values and their events", async () => {
  const space = client.namespace("many/");
  await Promise.all(
    Array.from({ length: 11 }, (_, part) => {
      const puts = Array.from({ length: 100 }, (_, i) => ({ key: Buffer.from(`many/${part}/${i}`) }));
      return client.kv.txn({ success: puts.map((put) => Object.fromEntries([["request_put", put]])) });
    }),
  );
  const watcher = await space.watch().prefix("").create();
  onTestFinished(() => watcher.cancel());
  const [[{ events, header }], previous] = await Promise.all([
    once(watcher, "data"),
    space.delete().all().getPrevious(),
  ]);
  expect([previous.length, events.length, await space.getAll().count()]).toEqual([1_100, 1_100, 0]);
  expect(Number((await space.put("next")).header.revision)).toBe(Number(header.revision) + 1);
});

test("binary keys come back in their order from ranges, leases and watches, and a native watch passes them", async () => {
  const keys = ["\x80", "\xfe", "\xfe\x01", "\xff", "\xff\xff"].map((end) =>
    Buffer.from(`bin/${end}`, "latin1"),
  );
  const keysOf = (kvs: readonly { key: Buffer }[]): Buffer[] => kvs.map(({ key }) => key);
  const native = await connect(cluster.local.directory);
  onTestFinished(() => native.close());
  const { revision: after } = await native.range({ prefix: "bin/" });
  const seen: Buffer[] = [];
  const watcher = await client.watch().prefix("bin/").create();
  watcher.on("data", ({ events }) => seen.push(...events.map(({ kv }) => kv.key)));
  const { ID } = await client.leaseClient.leaseGrant({ TTL: 600 });
  for (const key of keys) await client.kv.put({ key, lease: ID });
  const { header, kvs } = await client.kv.range({ key: keys[1] as Buffer, range_end: keys[4] as Buffer });
  expect(keysOf(kvs)).toEqual(keys.slice(1, 4));
  expect((await client.leaseClient.leaseTimeToLive({ ID, keys: true })).keys).toEqual(keys);
  await client.leaseClient.leaseRevoke({ ID });
  expect(keysOf((await client.getAll().prefix("bin/").revision(header.revision).exec()).kvs)).toEqual(keys);
  await until("the watch has all events", () => seen.length >= 2 * keys.length);
  await watcher.cancel();
  expect(seen).toEqual([...keys, ...keys]);

  await native.put("bin/text", "1");
  expect((await native.watch({ prefix: "bin/", after }).next()).value).toMatchObject({ key: "bin/text" });
});

test("the gateway is the only member, has a status, and needs the token", async () => {
  const { members } = await client.cluster.memberList({});
  expect(members).toMatchObject([{ name: "destiny-gateway", clientURLs: [`http://${endpoint}`] }]);
  expect(await client.maintenance.status()).toMatchObject({ version: "3.7.5", leader: members[0]?.ID });
  await until("the log names the flag", () => gateway.command.stderr.includes("--advertise-client-urls"));
  await expect(client.maintenance.defragment()).rejects.toThrow(/not capable: .* destiny compact/);
  const stranger = new Etcd3({ hosts: endpoint, auth: { username: "any", password: "another-password" } });
  onTestFinished(() => stranger.close());
  await expect(stranger.get("a").exec()).rejects.toThrow("authentication failed");
});

test.runIf(process.platform === "linux")(
  "the member has a second gateway's URL while that runs, unless a token would go there in clear",
  async () => {
    const cwd = cluster.local.directory;
    const startAt = async (...access: string[]) => {
      const address = await freeAddress();
      const { command } = await startGateway(
        "--dir",
        cwd,
        "--key",
        `${cwd}/org.key`,
        "--etcd",
        address,
        ...access,
      );
      children.push(command.child);
      return { command, url: `http://${address}` };
    };
    const urlsAt = async (url: string): Promise<unknown> => {
      const response = await fetch(`${url}/v3/cluster/member/list`, { method: "POST", body: "{}" });
      return JSON.parse(await response.text()).members[0].clientURLs;
    };
    const guarded = await startAt("--token-file", `${cwd}/token`);
    expect(await urlsAt(guarded.url)).toEqual([guarded.url]);
    guarded.command.child.kill("SIGKILL");

    const one = await startAt();
    const other = await startAt();
    expect(await urlsAt(one.url)).toEqual([one.url, other.url]);
    other.command.child.kill("SIGKILL");
    await other.command.end();
    expect(await urlsAt(one.url)).toEqual([one.url]);
    one.command.child.kill("SIGKILL");
  },
);

test("a key goes when its lease runs out", async () => {
  const { ID } = await client.leaseClient.leaseGrant({ TTL: 3 });
  await client.put("leased").value(1).lease(ID);
  await until("the key has gone", async () => (await client.get("leased")) === null);
  await expect(client.leaseClient.leaseRevoke({ ID })).rejects.toThrow(/lease/i);
});

test("POST /locks waits while a client of etcd holds the lock under its lease's hexadecimal id", async () => {
  const post = (path: string): Promise<Response> =>
    fetch(`${gateway.url}${path}`, { method: "POST", headers: { Authorization: `Bearer ${TOKEN}` } });
  const leases = await Promise.all([0, 0xabc].map((ID) => client.leaseClient.leaseGrant({ TTL: 600, ID })));
  await client.put("shared/abc").value("").lease(0xabc);
  const lease = leases[0]?.ID;
  const contenders = (): Promise<number> => client.getAll().prefix("shared/").count();
  let isHeld = false;
  const lock = async (): Promise<boolean> => {
    isHeld = (await post(`/locks/shared?lease=${lease}`)).ok;
    return isHeld;
  };
  const locked = until("the HTTP client has the lock", lock);
  await until("the HTTP client waits", async () => (await contenders()) === 2);
  await client.get("shared");
  expect(isHeld).toBe(false);
  await client.delete().key("shared/abc");
  await locked;
  expect(await contenders()).toBe(1);
  await Promise.all(leases.map(({ ID }) => client.leaseClient.leaseRevoke({ ID })));
});

test("etcd3's lock, election and software transactions work", async () => {
  const lock = await client.lock("resource").acquire();
  await expect(client.lock("resource").acquire()).rejects.toThrow(EtcdLockFailedError);
  await lock.release();
  expect(await client.lock("resource").do(() => "held")).toBe("held");

  const election = client.election("leader");
  const observer = await election.observe();
  const ann = await election.campaign("ann").wait();
  const bob = election.campaign("bob");
  await until("the observer sees ann", () => observer.leader() === "ann");
  await Promise.all([bob.wait(), ann.resign()]);
  await until("the observer sees bob", () => observer.leader() === "bob");
  await observer.cancel();
  await bob.resign();

  // etcd3 finds a conflict in every attempt unless the keys were last written together.
  await client.kv.txn({
    success: [await client.put("from").value(100).op(), await client.put("to").value(0).op()],
  });
  const transfer = (): Promise<unknown> =>
    client.stm({ retries: 20 }).transact(async (tx) => {
      const from = await tx.get("from").number();
      const to = await tx.get("to").number();
      await Promise.all([tx.put("from").value((from ?? 0) - 10), tx.put("to").value((to ?? 0) + 10)]);
    });
  await Promise.all(Array.from({ length: 4 }, transfer));
  expect([await client.get("from"), await client.get("to")]).toEqual(["60", "40"]);
});

test("a watch misses nothing under load while a replica dies, and a long range comes whole", {
  tags: ["soak"],
}, async () => {
  const revisions: number[] = [];
  const watcher = await client.watch().prefix("load/").withPreviousKV().create();
  watcher.on("put", (kv) => revisions.push(Number(kv.mod_revision)));
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; i < 60; i += 1) {
      if (writer === 0 && i === 20) await cluster.local.kill(0);
      await client.put(`load/${writer}/${i}`).value(Buffer.alloc(1_000));
    }
  };
  await Promise.all(Array.from({ length: 32 }, (_, writer) => write(writer)));
  const { header, kvs } = await client.getAll().prefix("load/").exec();
  expect(kvs).toHaveLength(32 * 60);
  await until("the watch has the last event", () => revisions.at(-1) === Number(header.revision));
  expect(revisions.length).toBeGreaterThanOrEqual(kvs.length);
  expect(revisions).toEqual(revisions.map((_, index) => (revisions[0] ?? 0) + index));
});

test("gRPC and HTTPS need a client certificate at a gateway with TLS, which reloads its changed files", async () => {
  const cwd = cluster.local.directory;
  const issue = async (): Promise<{ ca: string; cert?: string; key?: string }> => {
    const authority = await issueCertificate("authority");
    const { cert, key } = await issueCertificate("both-ends", authority);
    writeFileSync(join(cwd, "ca.pem"), authority.cert);
    writeFileSync(join(cwd, "tls.pem"), cert + key);
    return { ca: authority.cert, cert, key };
  };
  let pems = await issue();
  const { command, url } = await startGateway(
    ...["--dir", cwd, "--key", join(cwd, "org.key"), "--etcd", "127.0.0.1:0", "--client-cert-auth=true"],
    ...[`--cert-file=${cwd}/tls.pem`, `--key-file=${cwd}/tls.pem`, `--trusted-ca-file=${cwd}/ca.pem`],
  );
  children.push(command.child);
  const get = async (path: string, options = pems): Promise<string> =>
    readAll((await once(getHttps(new URL(path, url), { ...options, agent: false }), "response"))[0]);
  await until("the gateway is ready", async () => (await get("/kv/tls")).includes("no-such-key"));
  await until("the port is named", () => command.stdout.includes("etcd"));
  const address = /etcd's clients on https:\/\/(\S+)/.exec(command.stdout)?.[1];
  const dial = (hasTls = true): Etcd3 => {
    const { ca, cert = "", key = "" } = pems;
    const credentials = {
      rootCertificate: Buffer.from(ca),
      certChain: Buffer.from(cert),
      privateKey: Buffer.from(key),
    };
    const grpcOptions = { "grpc.ssl_target_name_override": "both-ends.test" };
    const dialled = new Etcd3({ hosts: `${address}`, ...(hasTls && { credentials, grpcOptions }) });
    onTestFinished(() => dialled.close());
    return dialled;
  };

  await dial().put("tls").value("yes");
  expect((await dial().cluster.memberList({})).members[0]?.clientURLs[0]).toMatch(/^https:/);
  await expect(dial(false).put("tls").value("no").exec()).rejects.toThrow("demands TLS");
  for (const base of [url, `https://${address}`]) await expect(get(base, { ca: pems.ca })).rejects.toThrow();
  expect(await get("/metrics")).toContain(
    `expiry_timestamp_seconds{flag="cert-file"} ${Date.parse("2120") / 1_000}`,
  );
  expect(await get("/")).toContain("https://ADDRESS");
  expect(JSON.parse(await get("/openapi.json")).security).toEqual([{ certificate: [] }]);
  expect(await get("/openapi.json?openapi=3.0")).not.toContain("mutualTLS");

  pems = await issue();
  await until("the new files apply", async () => (await get("/kv/tls")) === "yes");
  expect(await dial().get("tls")).toBe("yes");
  expect(await command.interrupt()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("sent no certificate"),
  });
});

test("the systemd unit's example serves etcd's API with both gateways' URLs, progress, and open probes and metrics", async () => {
  const cwd = cluster.local.directory;
  const authority = await issueCertificate("authority");
  const { cert, key } = await issueCertificate("unit", authority);
  for (const [name, text] of [
    ["ca.crt", authority.cert],
    ["server.crt", cert],
    ["server.key", key],
  ] as const)
    writeFileSync(join(cwd, name), text);
  const unit = readDeployed("systemd/destiny-gateway@.service");
  const [, defaults, line] = /^Environment=(.*)[\s\S]*^ExecStart=.* gateway (.*)/m.exec(unit) ?? [];
  const flags = (
    await run(DEPLOY, "sh", "-c", `export ${defaults}; . systemd/gateway-etcd.env; echo ${line}`)
  )
    .replace("client.key", "org.key")
    .replaceAll(/\w+\.(json|key|crt)/g, `${cwd}/$&`)
    .replaceAll(/(?<!https\S*):\d+/g, ":0")
    .replace(" 5s", " 100ms");
  const { command } = await startGateway(...flags.trim().split(" "), "--host-name=unit.test");
  children.push(command.child);
  await until("the ports are named", () => command.stdout.includes("probes"));
  const [, hosts = "", probes] = command.stdout.match(/http\S+/g) ?? [];
  const statusOf = async (path: string): Promise<number> => (await fetch(`${probes}${path}`)).status;
  for (const path of ["/readyz", "/livez", "/health?exclude=NOSPACE&serializable=false"])
    await until(`${path} succeeds`, async () => (await statusOf(path)) === 200);
  for (const path of ["/readyz/linearizable_read", "/livez/serializable_read", "/readyz?exclude=non_learner"])
    expect(await (await fetch(`${probes}${path}`)).text()).toBe("ok\n");
  for (const path of ["/kv/from", "/v3/kv/range", "/status"]) expect(await statusOf(path)).toBe(404);
  const [byName] = await once(getHttp(`${probes}/livez`, { headers: { host: "unit.test" } }), "response");
  expect(byName.resume().statusCode).toBe(200);

  const credentials = {
    rootCertificate: Buffer.from(authority.cert),
    certChain: Buffer.from(cert),
    privateKey: Buffer.from(key),
  };
  const own = new Etcd3({
    hosts,
    credentials,
    grpcOptions: { "grpc.ssl_target_name_override": "unit.test" },
  });
  onTestFinished(() => own.close());
  expect((await own.cluster.memberList({})).members).toMatchObject([
    { clientURLs: ["https://127.0.0.1:2479", "https://127.0.0.1:2579"] },
  ]);
  const watcher = await own.watch().key("quiet").create();
  expect(await once(watcher, "data")).toMatchObject([{ events: [] }]);
  await own.put("counted").value(1);
  const metrics = await (await fetch(`${probes}/metrics`)).text();
  for (const sample of [
    /^grpc_server_handled_total{grpc_code="OK",grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_type="unary"} 1$/m,
    /^grpc_server_handling_seconds_count{.*"Put".*} 1$/m,
    /^etcd_debugging_mvcc_watcher_total 1$/m,
    /^etcd_server_has_leader 1$/m,
    /^etcd_mvcc_db_total_size_in_bytes [1-9]/m,
    /^destiny_http_streams 0$/m,
  ])
    expect(metrics).toMatch(sample);
  await watcher.cancel();
  expect(await command.interrupt()).toMatchObject({ code: 0 });
});

/** Serves one leased key, with a certificate of an intermediate authority. Returns the import's arguments. */
async function serveSource(lease: bigint): Promise<string[]> {
  const { directory } = cluster.local;
  const issuer = await issueCertificate("issuer", await issueCertificate("root"));
  const { cert, key } = await issueCertificate("source", issuer);
  const caFile = join(directory, "issuer.pem");
  const certFile = join(directory, "source.pem");
  writeFileSync(caFile, issuer.cert);
  writeFileSync(certFile, cert + key);
  const tls = new GatewayTls({ certFile, keyFile: certFile }, { info: vi.fn(), warn: vi.fn() });
  const bed = await GatewayBed.open(new StoreInMemory());
  const options = { listen: { host: "127.0.0.1", port: 0 }, token: new BearerToken(TOKEN), callsMax: 16 };
  const server = await openEtcdServer({ ...bed.context, ...options, tls, unexpected: () => undefined });
  onTestFinished(async () => void (await Promise.all([server.close(), bed.close()])));
  const store = new EtcdStore(bed.context);
  await store.ask({ type: "lease", request: { type: "grant", ttlMillis: 600_000 }, chosen: lease }, "lease");
  await store.runAlone({
    type: "put",
    key: Buffer.from("imported"),
    value: Buffer.from("yes"),
    lease,
    withPrevious: false,
  });
  return [
    ...["import-etcd", `https://127.0.0.1:${server.port}`, `--etcd-cafile=${caFile}`, "--replace"],
    ...[`--dir=${directory}`, `--key=${directory}/org.key`, `--etcd-user=any:${TOKEN}`],
  ];
}

test("an interrupted import closes the store, and a repeated one leaves the source's keys and leases", async () => {
  const ID = "7587869753155541507";
  const db = await connect(cluster.local.directory);
  onTestFinished(() => db.close());
  const isClosed = async (): Promise<boolean> =>
    (await db.get("imported").catch(String))?.includes("import is unfinished") === true;
  const { range } = KvService.prototype;
  const spy = vi.spyOn(KvService.prototype, "range").mockImplementation(async function (
    this: KvService,
    ...given
  ) {
    if (await isClosed()) await interrupted.interrupt();
    return range.apply(this, given);
  });
  const args = await serveSource(BigInt(ID));
  const interrupted = new Command(args);
  await once(interrupted.child, "close");
  expect(interrupted.stderr).toContain("interrupted. The import is unfinished");
  expect(await isClosed()).toBe(true);
  expect((await destiny("status", "--dir", cluster.local.directory)).stdout).toContain(
    "import is unfinished",
  );
  await until(
    "the gateway is unhealthy",
    async () => (await fetch(`http://${endpoint}/health`)).status === 503,
  );

  spy.mockImplementation(range);
  expect(await destiny(...args)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("keys copied: 1, leases: 1"),
  });
  expect(await client.getAll()).toEqual({ imported: "yes" });
  await client.leaseClient.leaseRevoke({ ID });
  expect(await client.getAll()).toEqual({});
});

test("the gateway stops while watches are open, and has logged no error", async () => {
  (await client.watch().key("a").create()).on("error", () => undefined);
  const { code, stderr } = await gateway.command.interrupt();
  expect(stderr).not.toContain("unexpected");
  expect(code).toBe(0);
});
