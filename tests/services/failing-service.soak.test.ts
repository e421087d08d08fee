import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { defineService } from "@destiny/core/service/defining/define-service";
import { connect } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ledger } from "../../examples/ledger/service.ts";
import { callCommand } from "../support/clients/call-command.ts";
import { FOUNDER } from "../support/clusters/founder.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

let cluster: TestCluster;

beforeAll(async () => {
  const program = fileURLToPath(new URL("../../examples/dist/ledger/replica.js", import.meta.url));
  cluster = await TestCluster.start({
    replicas: 3,
    program,
    founding: { issuer: FOUNDER.id },
    checkpointPeriod: 4,
  });
});
afterAll(() => cluster.close());

test("a command that throws fails alike at all replicas, and changes nothing", async () => {
  await using db = await connect(cluster.local.description, { key: FOUNDER.key });
  const accounts = ledger(db);
  await accounts.issue({ to: db.id, amount: 10 });
  for (let i = 0; i < 8; i += 1) {
    // The service adds to its total first and throws then: what it did must be taken back.
    const tooMuch = accounts.issue({ to: db.id, amount: Number.MAX_SAFE_INTEGER });
    await expect(tooMuch).rejects.toMatchObject({ code: "SERVICE_FAILED" });
    await accounts.issue({ to: db.id, amount: 1 });
  }
  expect(await accounts.balance({ of: db.id })).toBe(18);
  expect(await accounts.total()).toBe(18);
  const { checkpoint } = await cluster.converged();
  expect(checkpoint.digest).not.toBeNull();
});

test("a service that is not deterministic is named in the log of every replica, at error level, once", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
  const library = new URL("../../packages/destiny/dist/index.js", import.meta.url);
  const program = join(folder, "replica.mjs");
  writeFileSync(
    program,
    `import { defineService, serve } from "${library}";
    const commands = { note: (state) => void (state.who = process.pid) };
    await serve(defineService({ name: "unsteady", initial: () => ({}), commands }).create());`,
  );
  const unsteady = await TestCluster.start({ replicas: 3, program, checkpointPeriod: 4 });
  try {
    const client = await unsteady.client();
    const service = defineService({ name: "unsteady", initial: () => ({}), commands: { note: () => null } });
    // One by one, so that they fill slots up to a checkpoint.
    const writer = setInterval(() => void callCommand(client, service, "note").catch(() => undefined), 100);
    const said = (id: number): number =>
      unsteady.log(id).split("states differ after the same commands").length - 1;
    await until("all say so", () => [0, 1, 2].every((id) => said(id) > 0), 60_000).finally(() =>
      clearInterval(writer),
    );
    expect([0, 1, 2].map(said)).toEqual([1, 1, 1]);
    expect(unsteady.log(0)).toMatch(/"level":"error".*states differ/);
  } finally {
    await unsteady.close();
    rmSync(folder, { recursive: true });
  }
});
