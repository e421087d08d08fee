import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { Random } from "@destiny/core/kernel/random";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { describeFirstProgram } from "@destiny/operator/local/describe-program";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";
import {
  cachingService,
  FUNCTION_COUNT,
  rememberingService,
} from "../support/services/remembering-service.ts";

const PERIOD = 8;
const FIRST_SEED = Number(process.env["DESTINY_TEST_SEED"] ?? 1);
const VARIANTS = [1, 2, 3, 4, 5, 6];

function writeProgram(files: Record<string, string>): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-variables-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(
    fileURLToPath(new URL("../../packages/destiny", import.meta.url)),
    join(folder, "node_modules/destiny"),
  );
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return join(folder, "service.mjs");
}

test.each(VARIANTS)(
  "replicas agree whatever modules keep, with unordered reads, a restart and a state transfer: variant %i",
  async (variant) => {
    const random = new Random(FIRST_SEED + variant - 1);
    const module = writeProgram(rememberingService(random, variant % 2 === 1));
    const service = { name: "remembering", version: "1" };
    // A replica that has missed more than the window fetches the state.
    const parameters = { checkpointPeriod: PERIOD, orderWindow: 2 * PERIOD };
    const cluster = await TestCluster.start({ replicas: 3, parameters, module, service });
    onTestFinished(() => cluster.close());
    const client = await cluster.client({ coordinator: 0 });
    const draw = (verb: string): [string, string] => [
      verb + random.below(FUNCTION_COUNT),
      `k${random.below(4)}`,
    ];
    const gatewayOf = (id: number): string =>
      `http://127.0.0.1:${cluster.local.genesis.replicas[id]?.http?.port}`;
    const load = async (calls: number, readers: readonly number[]): Promise<void> => {
      for (let call = 0; call < calls; call += 1) {
        const [kind, verb] = random.chance(0.8)
          ? [OperationKind.Command, "write"]
          : [OperationKind.Query, "read"];
        const { outcomes } = await client.submit(encodeOperation(kind, encodeJson(draw(verb))));
        expect(outcomes).toMatchObject([{ ok: true }]);
        const [name, key] = draw("read");
        const url = `${gatewayOf(readers[random.below(readers.length)] ?? 0)}/call/${name}?consistency=local`;
        expect((await fetch(url, { method: "POST", body: JSON.stringify(key) })).status).toBe(200);
      }
    };

    await load(PERIOD + random.below(PERIOD), [0, 1, 2]);
    await cluster.local.kill(2);
    await load(4 * PERIOD + random.below(PERIOD), [0, 1]);
    await cluster.local.kill(1);
    await Promise.all([1, 2].map((id) => cluster.local.startReplica(id)));
    await load(2 * PERIOD, [0, 1, 2]);

    await cluster.converged(6 * PERIOD);
    expect(await (await fetch(`${gatewayOf(2)}/metrics`)).text()).toMatch(/state_transfers_total\S* [1-9]/);
    expect(cluster.log(0)).not.toContain("outside its realm");
  },
);

test.each(VARIANTS)(
  "replicas agree on a program outside the realm that caches reads, in a raised or a new cluster: variant %i",
  async (variant) => {
    const random = new Random(FIRST_SEED + variant - 1);
    const module = writeProgram(cachingService(variant));
    const described = await describeFirstProgram(module, undefined, []);
    expect(described.isOutsideRealm).toBe(true);
    const isRaised = variant % 2 === 1;
    // As if the program had got its port after the founding.
    const isEdited = variant === 6;
    const parameters = { checkpointPeriod: PERIOD, ...(isRaised && { featureLevel: OLDEST_FEATURE_LEVEL }) };
    const cluster = await TestCluster.start({
      replicas: 3,
      parameters,
      module,
      ...described,
      isOutsideRealm: !isEdited,
    });
    onTestFinished(() => cluster.close());
    const { local } = cluster;
    if (isRaised || isEdited)
      expect(
        await destiny("upgrade", ...KEEP_OPEN, "--dir", dirname(local.replicaDirectory(0))),
      ).toMatchObject({
        code: 0,
      });
    const client = await cluster.client({ coordinator: 0 });
    for (let zone = 0; zone < 2 * PERIOD; zone += 1) {
      const url = `http://127.0.0.1:${local.genesis.replicas[random.below(3)]?.http?.port}/call/price?consistency=local`;
      expect((await fetch(url, { method: "POST", body: String(zone) })).status).toBe(200);
      for (const ordered of [zone, random.below(zone + 1)]) {
        const { outcomes } = await client.submit(
          encodeOperation(OperationKind.Command, encodeJson(["order", ordered])),
        );
        expect(outcomes).toMatchObject([{ ok: true }]);
      }
      if (zone !== PERIOD) continue;
      await local.kill(2);
      await local.startReplica(2);
    }
    await cluster.converged(4 * PERIOD);
    expect(cluster.log(0)).toContain("outside its realm, so a result");
  },
);

test("administrators learn of a single replica outside the realm, and can allow its caches", async () => {
  const module = writeProgram({
    "service.mjs": `import { defineService } from "destiny";
      const allow = /replica-1/.test(process.argv) ? ["environment", "files"] : ["environment"];
      export default defineService({ name: "any", allow, initial: () => ({}), commands: {} });`,
  });
  const described = await describeFirstProgram(module, undefined, []);
  const cluster = await TestCluster.start({ replicas: 3, module, ...described });
  onTestFinished(() => cluster.close());
  const run = (...words: string[]) => destiny(...words, "--dir", dirname(cluster.local.replicaDirectory(0)));
  const warning = /replica 1 may run the service outside.*--uncounted-collections/;
  const [status, upgrade] = await Promise.all([run("status"), run("upgrade")]);
  expect(status.stdout).toMatch(warning);
  expect(upgrade.stderr).toMatch(warning);
  expect((await run("upgrade", "--uncounted-collections")).stdout).toMatch(/WARNING.*weakens the limits/);
  expect((await run("status")).stdout).toContain("accesses to collections count as no work");
});
