import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, defineService } from "destiny";
import { expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";

const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url);
const NODE_OPTIONS = ["", "--expose-gc --disable-proto=delete", "--disable-proto=throw"];

/** A cluster whose service stores what the built-ins do with a client's key. */
async function makeCluster(rules: string, runtimeOptions: string[] = []): Promise<TestCluster> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "service.mjs");
  writeFileSync(
    module,
    `import { defineService } from "${LIBRARY}";
    const failure = (run) => { try { run(); } catch (error) { return String(error); } };
    function look(state, key) {
      const object = {};
      object[key] = { inherited: true };
      object[key] = 1;
      state.failures = [failure(() => { object[key] = object; }), failure(() => { Object.freeze({})[key] = null; })];
      state.errors = [new RangeError(), new AggregateError([])].map((error) => { error[key] = object; return "inherited" in error; });
      state.members = Object.getOwnPropertyNames(Object.prototype);
      state.seen = ["gc" in globalThis, "inherited" in object, [][key] === Array.prototype];
      return state.seen;
    }
    export default defineService({ name: "s", rules: "${rules}", initial: () => ({}), commands: { look } });`,
  );
  const cluster = await TestCluster.make({ replicas: 3, module, checkpointPeriod: 4, runtimeOptions });
  onTestFinished(() => cluster.close());
  return cluster;
}

test.each(["0.6", "0.7"])(
  "replicas with different options of Node agree under the rules %s",
  async (rules) => {
    const cluster = await makeCluster(rules);
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const [id, options] of NODE_OPTIONS.entries()) {
      vi.stubEnv("NODE_OPTIONS", options);
      await cluster.local.startReplica(id);
    }
    await using db = await connect(cluster.local.description);
    const commands = { look: (_state: object, _key: string): boolean[] => [] };
    const service = defineService({ name: "s", initial: () => ({}), commands })(db);

    for (let call = 0; call < 8; call += 1)
      expect(await service.look("__proto__")).toEqual([false, true, true]);
    await cluster.converged(8);
    expect(cluster.local.processes.size).toBe(3);
  },
);

test("a replica does not start with an option of V8 that adds a global for good", async () => {
  const cluster = await makeCluster("0.7", ["--expose-gc-as=collect"]);
  await expect(cluster.local.startReplica(0)).rejects.toThrow("an option of Node adds the global collect");
});
