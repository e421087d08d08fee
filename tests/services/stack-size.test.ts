import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { entryPath } from "@destiny/node/process/launch";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { DEEP, nodeWith, writeDeepService } from "../support/services/deep-service.ts";
import { Program, run } from "../support/shell.ts";
import { WITHOUT_ADDON } from "../support/without-native-code.ts";

const SCRIPT = `import { testService } from "destiny/testing";
  import service from "./service.mjs";
  console.log(await testService(service).client("ann").largest(1).catch((error) => error.message));`;
const NOTHING = [WITHOUT_ADDON, "--no-experimental-ffi"];
const WIDE = "--stack-size=7500";

test.each([
  { machine: "without the addon", ulimit: "-s 8192", options: [WITHOUT_ADDON], prints: /^7\n$/ },
  { machine: "with a low soft limit", ulimit: "-S -s 2048", options: [], prints: /^7\n$/ },
  {
    machine: "with a low soft limit and no addon",
    ulimit: "-S -s 2048",
    options: [WITHOUT_ADDON],
    prints: /^7\n$/,
  },
  { machine: "with Node's option alone", ulimit: "-s 8192", options: [...NOTHING, WIDE], prints: /^7\n$/ },
  { machine: "without native code", ulimit: "-s 8192", options: NOTHING, prints: /smaller stack.*node:ffi/ },
])("testService $machine computes as a replica, or says why not", async ({ ulimit, options, prints }) => {
  const { folder } = writeDeepService();
  writeFileSync(join(folder, "try.mjs"), SCRIPT);
  expect(await run(folder, ...nodeWith(ulimit, ...options, "try.mjs"))).toMatch(prints);
});

test("a replica that cannot get the stack does not start, and names the cause", async () => {
  const { folder, module } = writeDeepService();
  const cluster = await TestCluster.make({ replicas: 3, module, service: DEEP });
  onTestFinished(() => cluster.close());
  const args = [entryPath(), "--config", cluster.local.replicaDirectory(0), "--program", module];
  const replica = new Program(folder, nodeWith("-s 2048", WIDE, ...args));
  onTestFinished(() => void replica.child.kill("SIGKILL"));
  await expect(replica.end()).rejects.toThrow(/ended with 2:.*the stack is too small.*ulimit -s 8192/s);
});
