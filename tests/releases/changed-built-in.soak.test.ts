import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, onTestFinished, test } from "vitest";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";
import { profilesService } from "../support/services/profiles-service.ts";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 1_800_000;
const START_MILLIS = 120_000;
const REPLICAS = [0, 1, 2];

test("a cluster of 0.3.0 that a client's key __proto__ has ended comes back", {
  timeout: HANG_MILLIS,
}, async () => {
  const released = await releasedBuild("b55b126");
  const folder = mkdtempSync(join(tmpdir(), "destiny-built-in-"));
  const programs: Program[] = [];
  onTestFinished(() => {
    for (const { child } of programs) child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const destiny = (checkout: string, line: string): string[] => [
    ...[process.execPath, join(checkout, "packages/cli/dist/main.js")],
    ...line.split(" "),
  ];
  const call = (checkout: string, line: string) => destiny(checkout, `call ${line} --dir cluster`);
  writeFileSync(join(folder, "service.mjs"), profilesService(released));
  await run(folder, ...destiny(released, "init --replicas 3 --dir cluster --program service.mjs"));
  const cluster = new LocalCluster(join(folder, "cluster"));
  const start = async (checkout: string): Promise<Program[]> => {
    writeFileSync(join(folder, "service.mjs"), profilesService(checkout));
    const replicas = REPLICAS.map(
      (id) => new Program(folder, destiny(checkout, `start --config cluster/replica-${id}`)),
    );
    programs.push(...replicas);
    const answer = async () => (await Promise.all(REPLICAS.map((id) => cluster.status(id)))).length > 0;
    await until("all replicas answer", answer, START_MILLIS);
    return replicas;
  };

  const old = await start(released);
  programs.push(new Program(folder, call(released, 'inCollection ["__proto__","isAdmin"]')));
  await until(
    "all replicas have ended",
    async () => {
      // A replica of 0.3.0 ends when its own code meets the changed prototype, as it does for a status report.
      await Promise.allSettled(REPLICAS.map((id) => cluster.status(id)));
      return old.every(({ child }) => child.exitCode !== null);
    },
    START_MILLIS,
  );

  const replicas = await start(CURRENT);
  expect((await run(folder, ...call(CURRENT, "enter"))).trim()).toBe("false");
  // Two replicas answer the call, and the third may execute the earlier one later.
  const warn = () => replicas.every(({ output }) => output.includes("a changed result is accepted"));
  await until("all replicas accept the changed result", warn, START_MILLIS);
  for (const { child } of replicas) expect(child.exitCode).toBeNull();
});
