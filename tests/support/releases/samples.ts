// What released versions wrote: tests/samples/README.md.
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { expect, onTestFinished } from "vitest";
import { Command, destiny } from "../command.ts";
import { run } from "../shell.ts";
import { until } from "../until.ts";
import { CURRENT } from "./released-builds.ts";

/** Only a hang takes this long. */
export const PATIENCE_MILLIS = 600_000;
/** A test that runs the samples of version 0.N listens on this port plus N, because their ports are fixed. */
const FIRST_LOCK_PORT = 21_150;

/** The unpacked samples of one version, and functions that take names in their folder. */
export type Samples = Awaited<ReturnType<typeof openSamples>>;

/**
 * Unpacks the samples of a version for the running test, into a folder in which `destiny` and `zod` can be imported.
 * The migrated clusters are in `migrated/`, unless `withMigrated` is false.
 */
export async function openSamples(version: string, { withMigrated = true } = {}) {
  await reservePorts(version);
  const folder = mkdtempSync(join(tmpdir(), "destiny-samples-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  const at = (name: string): string => join(folder, name);
  for (const name of ["node_modules", "migrated"]) mkdirSync(at(name));
  symlinkSync(join(CURRENT, "packages/destiny"), at("node_modules/destiny"));
  // The digests of the samples' programs cover this version of Zod.
  symlinkSync(join(CURRENT, "node_modules/zod-4.6"), at("node_modules/zod"));
  for (const part of withMigrated ? ["", "migrated"] : [""])
    await run(at(part), "tar", "-xf", join(CURRENT, "tests/samples", part, `${version}.tar.xz`));
  const read = (name: string) => JSON.parse(readFileSync(at(name), "utf8"));
  const load = (name: string) => import(pathToFileURL(at(name)).href);
  const contents = existsSync(at("contents.json")) ? read("contents.json") : {};
  return { version, folder, at, read, load, contents };
}

async function reservePorts(version: string): Promise<void> {
  const port = FIRST_LOCK_PORT + Number(version.split(".")[1]);
  const reserve = async (): Promise<boolean> => {
    const server = createServer().listen(port, "127.0.0.1");
    await once(server, "listening");
    onTestFinished(() => void server.close());
    return true;
  };
  await until(`no other test runs the samples of ${version}`, reserve, PATIENCE_MILLIS);
}

/** Runs `destiny`, expects success, and returns its output. */
export async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

/** The options that name the service of a sample. */
export const programOf = (service?: string): string[] =>
  service === undefined ? [] : ["--program", service];

/** Starts all replicas of a sample, and stops them after `use`. No replica may end by itself. */
export async function withCluster(
  directory: string,
  service: string | undefined,
  use: () => Promise<void>,
): Promise<void> {
  const lost: string[] = [];
  const cluster = new LocalCluster(directory, { service, onLost: (_, { reason }) => lost.push(reason) });
  try {
    await cluster.start();
    await use();
  } finally {
    await cluster.stop();
    expect.soft(lost).toEqual([]);
  }
}

/** Runs the external signer of this folder during `use`, if there is a folder. */
export async function withSigner(folder: string | undefined, use: () => Promise<void>): Promise<void> {
  if (folder === undefined) return use();
  const signer = new Command(["signer", "start", "--dir", folder]);
  try {
    await use();
  } finally {
    await signer.interrupt();
  }
}
