// Kubernetes' API server, unchanged, on `destiny gateway --etcd`.
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { issueCertificate } from "@destiny/testkit/gateway/test-certificates";
import { expect, onTestFinished, test } from "vitest";
import { ApiServer, type Resource } from "../../lab/benchmarks/peers/api-server.ts";
import { needs, serve, serveEtcd, startCluster } from "../support/etcd/programs.ts";
import { freeAddress } from "../support/free-address.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";

const ROOT = join(import.meta.dirname, "../..");
const HANG = { timeout: 900_000 };
const POLL = { timeout: 120_000, interval: 500 };
const MAPS = "/shop/configmaps";
const LARGE = { metadata: { name: "large" }, data: { text: "x".repeat(900_000) } };
const EVENT = { metadata: { name: "started" }, involvedObject: { namespace: "shop" } };

async function startApiServer(folder: string, flags: readonly string[]): Promise<ApiServer> {
  const server = await ApiServer.start(folder, flags);
  onTestFinished(server.stop);
  return server;
}

/** Returns a list that grows with the events of the ConfigMaps. */
async function watch(server: ApiServer, query: string): Promise<{ type: string; object: Resource }[]> {
  const events: { type: string; object: Resource }[] = [];
  createInterface(await server.send("GET", `/api/v1/namespaces${MAPS}?watch=true&${query}`))
    .on("line", (line) => events.push(JSON.parse(line)))
    .on("error", () => undefined);
  return events;
}

/** A streamed list has all ConfigMaps, and then each update once. A stale update fails. */
async function expectWatchedUpdates(server: ApiServer, disturb?: () => Promise<void>): Promise<void> {
  const maps = await server.list(MAPS);
  const events = await watch(
    server,
    "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true",
  );
  await expect.poll(() => events.findIndex(({ type }) => type === "BOOKMARK"), POLL).toBe(maps.length);
  await disturb?.();
  const update = (map: Resource, text: string): Promise<Resource> =>
    server.call("PUT", `${MAPS}/${map.metadata.name}`, { ...map, data: { text } });
  const updated: Resource[] = [];
  for (const map of maps.slice(0, 10)) {
    updated.push(await update(map, "new"));
    await expect(update(map, "stale")).rejects.toThrow("status 409");
  }
  const modified = (): Resource[] =>
    events.filter(({ type }) => type === "MODIFIED").map(({ object }) => object);
  await expect.poll(modified, POLL).toEqual(updated);
}

/** Starts an etcd that demands client certificates, and writes the files that the manual names. */
async function startEtcd(folder: string): Promise<string> {
  const authority = await issueCertificate("authority");
  writeFileSync(join(folder, "ca.crt"), authority.cert);
  for (const name of ["server", "client"]) {
    const { cert, key } = await issueCertificate(name, authority);
    writeFileSync(join(folder, `${name}.crt`), cert);
    writeFileSync(join(folder, `${name}.key`), key);
  }
  const address = await freeAddress();
  const peers = await freeAddress();
  const flags = [
    ...[`--listen-client-urls=https://${address}`, `--advertise-client-urls=https://${address}`],
    ...[`--listen-peer-urls=http://${peers}`, "--client-cert-auth"],
    ...["--cert-file=server.crt", "--key-file=server.key", "--trusted-ca-file=ca.crt"],
  ];
  serve(folder, "etcd", ...flags);
  return address;
}

/** The commands of the manual's section on Kubernetes, with other addresses. */
async function manualCommands(etcd: string, gateway: string): Promise<string[]> {
  const page = readFileSync(join(ROOT, "docs/etcd.md"), "utf8");
  const [, section = ""] = /## Moving Kubernetes(.*?)\n## /s.exec(page) ?? [];
  const local = /127\.0\.0\.1:(\d+)/g;
  const addresses: Record<string, string> = { 2379: etcd, 2479: gateway };
  for (const [, port = ""] of section.matchAll(local)) addresses[port] ??= await freeAddress();
  return [...section.matchAll(/```sh\n(.*?)\n```/gs)].flatMap(([, block = ""]) =>
    block
      .replaceAll(/\\\n */g, "")
      .replaceAll(local, (_, port) => addresses[port] ?? "")
      .split("\n"),
  );
}

async function runCommand(folder: string, line: string): Promise<void> {
  const script = line.replace(/^destiny/, 'exec "$0" "$1"').replace(/ &$/, "");
  const command = ["sh", "-c", script, process.execPath, join(ROOT, "packages/cli/dist/main.js")];
  if (!line.endsWith("&")) return void (await run(folder, ...command));
  const server = serve(folder, ...command);
  await until(`${line} names its address`, () => /https?:/.test(server.output), POLL.timeout);
}

test(
  "Kubernetes on two gateways lists, expires events, compacts, and watches while a gateway and a replica are killed",
  HANG,
  async ({ skip }) => {
    needs({ skip }, "kube-apiserver");
    const cluster = await startCluster();
    const first = await freeAddress();
    const second = await freeAddress();
    const [gateway] = await Promise.all([serveEtcd(cluster, first), serveEtcd(cluster, second)]);
    const flags = [
      `--etcd-servers=http://${first},http://${second}`,
      "--event-ttl=10s",
      "--etcd-compaction-interval=10s",
    ];
    const server = await startApiServer(cluster.local.directory, flags);
    await server.createConfigMaps("shop", 600);
    const { metadata } = await server.call("POST", "/shop/events", EVENT);
    await server.call("POST", MAPS, LARGE);
    expect(await server.list(MAPS)).toHaveLength(601);
    await expect.poll(() => server.list("/shop/events"), POLL).toEqual([]);
    const old = `/shop/events?resourceVersionMatch=Exact&resourceVersion=${metadata.resourceVersion}`;
    await expect.poll(() => server.call("GET", old).then(() => "kept", String), POLL).toContain("status 410");
    await expectWatchedUpdates(server, async () => {
      gateway.command.child.kill("SIGKILL");
      await cluster.local.kill(0);
      await until(
        "reads work again",
        async () => (await server.call("GET", "/shop")).metadata.name === "shop",
      );
    });
  },
);

test(
  "the manual's commands move Kubernetes from etcd to dqpbft with TLS, with its objects and leases, at higher revisions",
  HANG,
  async ({ skip }) => {
    needs({ skip }, "kube-apiserver", "etcd", "etcdctl");
    const folder = mkdtempSync(join(tmpdir(), "destiny-kubernetes-"));
    const etcd = await startEtcd(folder);
    const gateway = await freeAddress();
    const commands = await manualCommands(etcd, gateway);
    const [program, otherFlags, ...flags] = commands.pop()?.split(" ") ?? [];
    expect([program, otherFlags]).toEqual(["kube-apiserver", "$OTHER_FLAGS"]);
    const before = await startApiServer(
      folder,
      flags.map((flag) => (flag.includes(gateway) ? `https://${etcd}` : flag)),
    );
    // With the deleted objects, etcd's revision is far above its number of keys.
    await before.createConfigMaps("gone", 100);
    await before.call("DELETE", "/gone/configmaps");
    await before.createConfigMaps("shop", 300);
    await before.call("POST", MAPS, LARGE);
    const last = Number((await before.call("POST", "/shop/events", EVENT)).metadata.resourceVersion);
    const maps = await before.list(MAPS);
    before.stop();

    for (const line of commands) await runCommand(folder, line);
    const after = await startApiServer(folder, flags);

    const resourceVersion = expect.toSatisfy((version: string) => Number(version) > last);
    expect(await after.list(MAPS)).toEqual(
      maps.map((map) => ({ ...map, metadata: { ...map.metadata, resourceVersion } })),
    );
    const resumed = await watch(after, `resourceVersion=${last}`);
    await expect.poll(() => resumed, POLL).toMatchObject([{ type: "ERROR", object: { code: 410 } }]);
    await expectWatchedUpdates(after);
    const etcdctl = (address: string, line: string): Promise<string> =>
      run(
        folder,
        ...`etcdctl --endpoints=https://${address} --cacert=ca.crt --cert=client.crt --key=client.key --dial-timeout=30s --command-timeout=30s ${line}`.split(
          " ",
        ),
      );
    const [, lease = ""] =
      /"lease":(\d+)/.exec(await etcdctl(etcd, "get /registry/events/shop/started -w json")) ?? [];
    expect(await etcdctl(gateway, `lease timetolive --keys ${BigInt(lease).toString(16)}`)).toMatch(
      /TTL\(3660s\).*shop\/started/,
    );
  },
);
