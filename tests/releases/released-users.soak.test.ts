import { randomBytes } from "node:crypto";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { createIssuerFile } from "@destiny/node/configuration/issuer-file";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { openIssuer } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";

/** The first run builds the release. */
const HANG_MILLIS = 900_000;
const SERVICE = `import { command, defineService, event } from "destiny";
export default defineService({
  name: "diary", rules: "0.7", roles: ["clerk"], initial: () => ({ counts: {} }), events: { written: event() },
  commands: {
    write: command({ role: "clerk" }, ({ counts }, _, { caller, emit }) => {
      counts[caller] = (counts[caller] ?? 0) + 1;
      emit("written", counts[caller], { readers: [caller] });
      return counts[caller];
    }),
  },
  queries: { count: ({ counts }, _, { caller }) => counts[caller] ?? 0 },
});`;

/** Writes the service into a folder that imports a checkout, and loads both. */
async function install(folder: string, checkout: string) {
  const program = join(folder, "service.mjs");
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(join(checkout, "packages/destiny"), join(folder, "node_modules/destiny"));
  writeFileSync(program, SERVICE);
  const library = await import(pathToFileURL(join(checkout, "packages/destiny/dist/index.js")).href);
  return { checkout, program, library, diary: (await import(pathToFileURL(program).href)).default };
}

type Build = Awaited<ReturnType<typeof install>>;

/** Connects a new user. Returns a function that writes once, and checks every kind of read and its proof. */
async function signIn(folder: string, { library, diary }: Build, verifiers: readonly Build[]) {
  const directory = join(folder, "cluster");
  const key = randomBytes(32);
  const acme = await openIssuer(join(folder, "acme"), directory);
  const terms = { key: publicKeyOf(key), subject: publicKeyOf(key), roles: ["clerk"], validMillis: 30_000 };
  const patient = { connectTimeoutMillis: STEP_MILLIS, timeoutMillis: STEP_MILLIS };
  const db = await library.connect(directory, { key, certificate: () => acme.certify(terms), ...patient });
  onTestFinished(() => db.close());
  const events = db.events(diary, { after: null });
  const live = db.live(diary).count();
  live.subscribe(() => undefined);
  let count = 0;
  return async (): Promise<void> => {
    count += 1;
    const write = diary(db).write();
    expect(await write).toBe(count);
    const read = diary(db).count();
    expect([await read, (await events.next()).value.data]).toEqual([count, count]);
    await until("the live query has the count", () => live.getSnapshot().value === count);
    const proven = [await write.withProof(), await read.withProof()];
    const receipt = await diary(db).count().withReceipt();
    for (const { library: verifier } of verifiers) {
      for (const { proof } of proven) expect(await verifier.verifyProof(proof, directory)).toBe(true);
      expect(await verifier.verifyReceipt(receipt, directory)).toMatchObject({ roles: ["clerk"] });
    }
  };
}

test(
  "users of both libraries stay connected while a cluster of 0.7.0 is upgraded and raised",
  async () => {
    const cluster = new MixedCluster();
    onTestFinished(() => cluster.close());
    const { folder } = cluster;
    const old = await install(join(folder, "old"), await releasedBuild("5094fa0"));
    const current = await install(join(folder, "current"), CURRENT);
    createIssuerFile(join(folder, "acme"), "acme");
    const terms = ["-n", "3", "--dir", "cluster", "--program", old.program, "--issuer", "acme"];
    await run(folder, process.execPath, join(old.checkout, "packages/cli/dist/main.js"), "init", ...terms);
    const { replicas } = new LocalCluster(join(folder, "cluster")).genesis;
    const start = async (id: number, { checkout, program }: Build): Promise<void> => {
      await cluster.stopReplica(id);
      cluster.startReplica(id, checkout, "--program", program);
      const url = `http://127.0.0.1:${replicas[id]?.http?.port}/readyz`;
      await cluster.waitUntil("it is ready", async () => (await fetch(url)).ok);
    };
    const users: (() => Promise<void>)[] = [];
    const addUsersAndCheck = async (): Promise<void> => {
      for (const build of [old, current]) users.push(await signIn(folder, build, [old, current]));
      await Promise.all(users.map((check) => check()));
    };

    await Promise.all(replicas.map((_, id) => start(id, old)));
    await addUsersAndCheck();
    for (const id of replicas.keys()) {
      await start(id, current);
      await addUsersAndCheck();
    }
    await succeeds("upgrade", "--dir", join(folder, "cluster"));
    await addUsersAndCheck();
    await start(0, current);
    await addUsersAndCheck();
  },
  HANG_MILLIS,
);
