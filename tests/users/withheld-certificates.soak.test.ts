import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROCESS_READS } from "@destiny/client/reads/process-reads";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { connect, openIssuer } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { FROM_SOURCES } from "../support/from-sources.ts";
import diary from "../support/services/diary-service.ts";
import { until } from "../support/until.ts";

const REGISTRAR = new URL("../../packages/node/src/host/registrar.ts", import.meta.url).href;
/** Replica 0 welcomes every certified key, and submits no certificate. */
const LIAR = `if (process.argv.some((each) => each.includes("replica-0"))) {
  const { Registrar } = await import(${JSON.stringify(REGISTRAR)});
  Registrar.prototype.register = () => (console.error("withheld"), null);
}`;
const PATIENT = { connectTimeoutMillis: 60_000, timeoutMillis: 60_000 };

test("a coordinator that withholds certificates changes no result", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-withheld-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const directory = join(folder, "cluster");
  const liar = join(folder, "liar.mjs");
  const issuer = join(folder, "acme");
  writeFileSync(liar, LIAR);
  const cluster = await TestCluster.start({
    directory,
    issuers: { acme: createIssuerFile(issuer, "acme") },
    module: join(import.meta.dirname, "../support/services/diary-service.ts"),
    runtimeOptions: [...FROM_SOURCES, "--import", liar],
  });
  onTestFinished(() => cluster.close());
  const acme = await openIssuer(issuer, directory);
  const signIn = async (key: Uint8Array, roles: string[], coordinator: number) => {
    const certificate = await acme.certify({
      key: publicKeyOf(key),
      subject: "ann",
      roles,
      validMillis: 3_600_000,
    });
    const db = await connect(directory, { key, certificate, coordinator, ...PATIENT });
    onTestFinished(() => db.close());
    return db;
  };
  const laptop = randomBytes(32);
  const clerk = diary(await signIn(laptop, ["clerk"], 1));
  const stranger = await connect(directory, { key: new Uint8Array(32), coordinator: 0, ...PATIENT });
  onTestFinished(() => stranger.close());
  const isVouched = async ({ count }: typeof clerk): Promise<boolean> => {
    const before = PROCESS_READS.of("present");
    await count();
    return PROCESS_READS.of("present") > before;
  };
  await clerk.write();
  await until("a stranger reads without a slot", () => isVouched(diary(stranger)));
  await until("a user does so too", () => isVouched(clerk));

  const newDevice = () => signIn(randomBytes(32), ["clerk"], 0);
  const firstReads = await Promise.all([
    newDevice().then((db) => diary(db).count()),
    newDevice().then(async (db) => (await db.live(diary).count().values().next()).value),
    newDevice().then(async (db) => (await db.events(diary, { after: null }).next()).value?.data.count),
  ]);
  expect(firstReads).toEqual([1, 1, 1]);
  await expect(diary(await signIn(laptop, [], 0)).write()).rejects.toMatchObject({ code: "FORBIDDEN" });
  expect(cluster.log(0)).toContain("withheld");
});
