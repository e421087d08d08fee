import { expect, onTestFinished, test } from "vitest";
import { alertExpressions, dashboardQueries, readDeployed } from "./support/deployment-files.ts";
import { TestCluster } from "./support/test-cluster.ts";

test("a replica has every metric that the alerts and the dashboard name", async () => {
  const cluster = await TestCluster.start({}, [0]);
  onTestFinished(() => cluster.close());
  const { host, port } = cluster.local.genesis.replicas[0]?.http ?? {};
  const text = await (await fetch(`http://${host}:${port}/metrics`)).text();
  const declared = [...text.matchAll(/^# TYPE (\S+) (\S+)/gm)];
  const served = declared.map(([, name, type]) => (type === "histogram" ? `${name}_bucket` : name));

  const named =
    [...alertExpressions(), ...dashboardQueries()].join(" ").match(/\b(destiny|nodejs|process)_\w+/g) ?? [];
  expect(named.length).toBeGreaterThan(30);
  expect(named.filter((name) => !served.includes(name))).toEqual([]);
});

test("the chart has the version of the package", () => {
  const { version } = JSON.parse(readDeployed("../package.json"));
  expect(readDeployed("helm/destiny/Chart.yaml")).toContain(`\nappVersion: ${version}\n`);
});
