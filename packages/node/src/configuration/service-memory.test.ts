import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { KEY_VALUE, KeyValue } from "@destiny/core/key-value/key-value";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";
import { clusterOf } from "../genesis/genesis.ts";
import { loadReplicaConfiguration, type ReplicaConfiguration } from "./replica-configuration.ts";
import { checkAndRecordService, readServiceMemory } from "./service-memory.ts";

const jobs = (version: number): Service =>
  defineService({ name: "jobs", version, initial: () => ({}), commands: {} }).create();

async function replicaOf(plan: Parameters<typeof makeCluster>[0]): Promise<ReplicaConfiguration> {
  const { replicaDirectories } = await makeCluster(plan);
  return loadReplicaConfiguration(replicaDirectories[1] ?? "");
}

test("a replica runs the service that the genesis names, in its version, and no other", async () => {
  const service = { name: "jobs", version: "2" };
  const replica = await replicaOf({ service, program: "/app/jobs.js" });
  expect(replica.genesis.service).toEqual(service);
  expect(readServiceMemory(replica.directory)).toEqual({ service, program: "/app/jobs.js" });
  checkAndRecordService(replica, jobs(2), "/srv/jobs.js");
  expect(readServiceMemory(replica.directory)?.program).toBe("/srv/jobs.js");
  expect(() => checkAndRecordService(replica, new KeyValue(), null)).toThrow(
    /runs the service "jobs", version 2, and this program has the service "key-value", version 1: .*--program FILE/,
  );
  expect(() => checkAndRecordService(replica, jobs(3), "/srv/jobs.js")).toThrow(
    /version 2, and .* "jobs", version 3/,
  );
  const nameless = { ...jobs(2), id: undefined } as unknown as Service;
  expect(() => checkAndRecordService(replica, nameless, null)).toThrow(/a service without an id/);
  expect(readServiceMemory(replica.directory)).toEqual({ service, program: "/srv/jobs.js" });
});

test("a program may have later versions beside the one in force", async () => {
  const common = { name: "jobs", initial: () => ({}), commands: {} };
  const program = defineService({ ...common, version: 2, previous: defineService(common) });
  const replica = await replicaOf({ service: { name: "jobs", version: "1" } });
  checkAndRecordService(replica, program, "/srv/jobs.js");
  expect(readServiceMemory(replica.directory)?.service?.version).toBe("1");
  const later = await replicaOf({ service: { name: "jobs", version: "3" } });
  expect(() => checkAndRecordService(later, program, null)).toThrow(
    /version 3, and .* "jobs", versions 1, 2/,
  );
});

test("where the genesis names none, a replica goes on with the service of its first start", async () => {
  const replica = await replicaOf({});
  expect(readServiceMemory(replica.directory)).toBeUndefined();
  checkAndRecordService(replica, jobs(1), "/srv/jobs.js");
  expect(() => checkAndRecordService(replica, new KeyValue(), null)).toThrow(
    /runs the service "jobs", version 1/,
  );
  checkAndRecordService(replica, jobs(1), "/srv/jobs.js");
});

test("data that does not say which service made it is opened by any, and nothing is remembered", async () => {
  const replica = await replicaOf({});
  mkdirSync(replica.dataDirectory);
  writeFileSync(join(replica.dataDirectory, "data.mdb"), "");
  checkAndRecordService(replica, jobs(1), "/srv/jobs.js");
  checkAndRecordService(replica, new KeyValue(), null);
  expect(existsSync(join(replica.directory, "service.json"))).toBe(false);
});

test("the service is part of who the cluster is", async () => {
  const { genesis } = await replicaOf({ service: KEY_VALUE });
  const { service: _, ...others } = genesis;
  expect(clusterOf(others)).not.toBe(clusterOf(genesis));
});
