import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, defineService } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { profilesService } from "../support/services/profiles-service.ts";

test("no path from a client's or a founder's keys changes a built-in of a replica or of the client", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-service-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "service.mjs");
  writeFileSync(module, profilesService(CURRENT));
  const founding = { path: ["__proto__", "isAdmin"] };
  const cluster = await TestCluster.start({ module, founding, checkpointPeriod: 4 });
  onTestFinished(() => cluster.close());
  await using db = await connect(cluster.local.description);
  const run = (_state: object, value: unknown): unknown => value;
  const setters = {
    inCollection: run,
    inNewObject: run,
    inArgument: run,
    inEvent: run,
    asResult: run,
    asEvent: run,
  };
  const commands = { ...setters, enter: () => false };
  const profiles = defineService({ name: "profiles", initial: () => ({}), commands })(db);

  expect(await profiles.enter()).toBe(false);
  for (const name of Object.keys(setters) as (keyof typeof setters)[]) {
    await profiles[name](["look", "dark"]);
    for (const owner of [["__proto__"], ["constructor", "prototype"]]) {
      // An object that inherits nothing takes the keys as its own, so the call need not fail.
      await profiles[name]([...owner, "isAdmin"]).catch(({ code }) => expect(code).toBe("SERVICE_FAILED"));
      expect(await profiles.enter(), `${name} ${owner}`).toBe(false);
    }
  }

  const nested = { constructor: { prototype: { isAdmin: true } } };
  expect(JSON.stringify(await profiles.asResult(["constructor", "prototype", "isAdmin"]))).toBe(
    JSON.stringify(nested),
  );
  for await (const { data } of db.events(null)) if (JSON.stringify(data) === JSON.stringify(nested)) break;
  expect("isAdmin" in {}).toBe(false);
  await cluster.converged();
});
