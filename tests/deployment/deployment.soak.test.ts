// Each file of deploy/ under its own tool. A test is skipped if its tools are not on the PATH (CONTRIBUTING.md lists them).
import { spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  alertExpressions,
  DEPLOY,
  dashboardQueries,
  readDeployed,
} from "../support/clusters/deployment-files.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { freeAddress } from "../support/free-address.ts";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

const CHART = join(DEPLOY, "helm/destiny");

const withTools = (...tools: string[]) =>
  test.runIf(tools.every((tool) => spawnSync("sh", ["-c", `command -v ${tool}`]).status === 0));

function scratch(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-deploy-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

function serve(folder: string, command: string[]): void {
  const program = new Program(folder, command);
  onTestFinished(async () => {
    program.child.kill("SIGKILL");
    await program.end().catch(() => undefined);
  });
}

withTools("systemd-analyze")("systemd accepts the units, and rates their confinement as good", async () => {
  const folder = scratch();
  const units = [
    "destiny@.service",
    "destiny-gateway@.service",
    "destiny-signer.service",
    "destiny-export.service",
    "destiny-export.timer",
    "destiny-follow.service",
    "destiny-mirror.service",
  ];
  for (const unit of units) {
    const text = readDeployed(`systemd/${unit}`);
    writeFileSync(
      join(folder, unit),
      text.replaceAll("/opt/destiny/node_modules/.bin/destiny", process.execPath),
    );
  }
  const paths = units.map((unit) => `./${unit}`);
  expect(await run(folder, "systemd-analyze", "verify", ...paths)).toBe("");
  for (const path of ["./destiny@.service", "./destiny-signer.service"])
    await run(folder, "systemd-analyze", "security", "--offline=true", "--threshold=20", path);
  const [, shipped] =
    /^ExecStart=.*\/destiny\/lib\/(\S+)/m.exec(readDeployed("systemd/destiny-signer.service")) ?? [];
  expect(existsSync(join(DEPLOY, `../packages/${shipped}`))).toBe(true);
});

withTools("docker-compose")(
  "Compose accepts its file, and every mounted file of the repository exists",
  async () => {
    const text = await run(DEPLOY, "docker-compose", "-f", "docker/compose.yaml", "--profile", "*", "config");
    const mounted = [...text.matchAll(/source: (.+)/g)].map(([, path = ""]) => path);
    const ofRepository = mounted.filter((path) => !path.includes("docker/cluster"));
    expect(ofRepository).toHaveLength(4);
    expect(ofRepository.filter((path) => !existsSync(path))).toEqual([]);
  },
);

withTools("promtool")("every alert fires when it should, and only then", async () => {
  const folder = join(DEPLOY, "prometheus");
  await run(folder, "promtool", "check", "config", "prometheus.yml");
  await run(folder, "promtool", "test", "rules", "alerts.test.yml");
  for (const [, alert] of readDeployed("prometheus/alerts.yml").matchAll(/alert: (\w+)/g))
    expect(readDeployed("prometheus/alerts.test.yml")).toContain(`${alert} fires`);
});

withTools("prometheus")("Prometheus has data for every panel, and sees a killed replica", async () => {
  const cluster = await TestCluster.start({ replicas: 5 });
  onTestFinished(() => cluster.close());
  const folder = scratch();
  const address = await freeAddress();
  const targets = cluster.local.genesis.replicas.map(({ http }) => `${http?.host}:${http?.port}`);
  const configuration = readDeployed("prometheus/prometheus.yml")
    .replaceAll("15s", "1s")
    .replace(/targets: .*/, `targets: ${JSON.stringify(targets)}`);
  writeFileSync(join(folder, "prometheus.yml"), configuration);
  writeFileSync(join(folder, "alerts.yml"), readDeployed("prometheus/alerts.yml"));
  const flags = [
    "--config.file=prometheus.yml",
    "--storage.tsdb.path=data",
    `--web.listen-address=${address}`,
  ];
  serve(folder, ["prometheus", ...flags]);
  const series = async (query: string): Promise<number> => {
    const response = await fetch(`http://${address}/api/v1/query?${new URLSearchParams({ query })}`);
    return ((await response.json()) as { data: { result: unknown[] } }).data.result.length;
  };

  for (const query of dashboardQueries()) await until(query, async () => (await series(query)) > 0);
  for (const expression of alertExpressions()) await series(expression);
  const down = 'ALERTS{alertname="DestinyReplicaDown"}';
  expect(await series(down)).toBe(0);
  await cluster.local.kill(1);
  await until("the alert is pending", async () => (await series(down)) === 1);
});

withTools(
  "helm",
  "kubectl",
  "kube-apiserver",
  "etcd",
)("Kubernetes accepts the chart as restricted", async () => {
  const folder = scratch();
  await run(folder, "helm", "lint", "--strict", CHART, "--set", "podMonitor=true");
  const store = await freeAddress();
  const peers = await freeAddress();
  const api = await freeAddress();
  const urls = [`--listen-client-urls=http://${store}`, `--advertise-client-urls=http://${store}`];
  serve(folder, ["etcd", ...urls, `--listen-peer-urls=http://${peers}`]);
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(join(folder, "key.pem"), privateKey.export({ type: "sec1", format: "pem" }));
  writeFileSync(join(folder, "tokens.csv"), "test,test,1,system:masters\n");
  serve(folder, [
    ...["kube-apiserver", `--etcd-servers=http://${store}`, "--cert-dir=.", "--token-auth-file=tokens.csv"],
    ...["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", `--secure-port=${api.split(":")[1]}`],
    ...["--service-account-key-file=key.pem", "--service-account-signing-key-file=key.pem"],
    ...["--service-account-issuer=test", "--endpoint-reconciler-type=none"],
  ]);
  const access = [
    `--server=https://${api}`,
    "--token=test",
    "--certificate-authority=apiserver.crt",
    "--cache-dir=cache",
  ];
  const kubectl = (...args: string[]) => run(folder, "kubectl", ...access, ...args);
  const label = [
    "label",
    "--overwrite",
    "namespace",
    "default",
    "pod-security.kubernetes.io/warn=restricted",
  ];
  await until("the API server answers", async () => (await kubectl(...label)) !== "", 120_000);

  const values = "program=/app/ledger.js,storage.className=fast";
  writeFileSync(
    join(folder, "all.yaml"),
    await run(folder, "helm", "template", "destiny", CHART, "--set", values),
  );
  const created = await kubectl("apply", "--validate=strict", "--warnings-as-errors", "-f", "all.yaml");
  expect(created.match(/ created/g)).toHaveLength(9);
});

withTools("helm")("a pod's commands unpack a replica once and start it, and the probes answer", async () => {
  const cluster = await TestCluster.start({ replicas: 5, status: "loopback" }, [1, 2]);
  onTestFinished(() => cluster.close());
  const folder = scratch();
  const manifests = parseAllDocuments(await run(folder, "helm", "template", "destiny", CHART));
  const pod = manifests.map((each) => each.toJS()).find(({ kind }) => kind === "StatefulSet").spec
    .template.spec;
  const inFolder = (words: string[]) =>
    words.map((word) =>
      word.replaceAll("/var/lib/destiny", join(folder, "volume")).replace("/run/secrets/destiny", folder),
    );
  mkdirSync(join(folder, "volume"));
  await run(folder, "tar", "-C", cluster.local.replicaDirectory(0), "-czf", "folder.tgz", ".");
  await run(folder, ...inFolder(pod.initContainers[0].command));

  const [container] = pod.containers;
  expect(pod.initContainers[0].resources.requests).toEqual(container.resources.requests);
  const replica = new Command(inFolder(container.args));
  onTestFinished(async () => void replica.child.kill("SIGKILL"));
  const { host, port } = cluster.local.genesis.replicas[0]?.status ?? {};
  for (const { httpGet } of [container.livenessProbe, container.readinessProbe])
    await until(httpGet.path, async () => (await fetch(`http://${host}:${port}${httpGet.path}`)).ok);
  replica.child.kill("SIGTERM");
  expect((await replica.end()).code).toBe(0);
  await run(folder, ...inFolder(pod.initContainers[0].command));
  expect(existsSync(join(folder, "volume/replica/data/data.mdb"))).toBe(true);
});
