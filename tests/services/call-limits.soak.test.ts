import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Client } from "@destiny/client/calls/client";
import { Random } from "@destiny/core/kernel/random";
import { defineService } from "@destiny/core/service/defining/define-service";
import { entryPath } from "@destiny/node/process/launch";
import { expect, onTestFinished, test } from "vitest";
import { callCommand } from "../support/clients/call-command.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { EARLY_NODE, installedNode } from "../support/other-node.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { costlyService } from "../support/services/costly-service.ts";
import { Program } from "../support/shell.ts";
import { until } from "../support/until.ts";
import { WITHOUT_ADDON } from "../support/without-native-code.ts";

const ID = { name: "costly", version: "1" };
const commands: Record<string, (state: object, given: unknown) => unknown> = {};
const INTERFACE = defineService({ ...ID, initial: () => ({}), commands });
const FIRST_SEED = Number(process.env["DESTINY_TEST_SEED"] ?? 1);
const DEPTH = /limit of \d+ nested/;
const ARGUMENTS = /limit of \d+ arguments/;
const WORK = /limit of \d+ units/;
const DEPTH_MAX = 1_000;
const ARGUMENTS_MAX = 50_000;
/**
 * Zod compiles a schema at its first use after each checkpoint, and that counts as work. If a call did it, the
 * loop's limit would depend on the place of the last checkpoint.
 */
const FIRST_PARSE = 'line.safeParse({ options: ["0"] });';

type Range = readonly [low: number, high: number];

/** The smallest size that fails. */
async function bisect(fails: (size: number) => Promise<boolean>, range: Range): Promise<number> {
  let [low, high] = range;
  while (high - low > 1) {
    const size = (low + high) >> 1;
    [low, high] = (await fails(size)) ? [low, size] : [size, high];
  }
  return high;
}

function writeModule(source: string): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-costly-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "service.mjs");
  symlinkSync(join(CURRENT, "node_modules"), join(folder, "node_modules"));
  writeFileSync(module, source);
  return module;
}

/** Replica 0 stays warm, 1 is restarted, 2 has no optimiser, and 3 has another version of Node and no addon. */
async function startUnequal(module: string): Promise<TestCluster> {
  const other = await installedNode(EARLY_NODE);
  const cluster = await TestCluster.make({ replicas: 4, protocol: "dqpbft", module, service: ID });
  onTestFinished(() => cluster.close());
  const nodes = [
    [process.execPath, "--no-opt", "--no-maglev"],
    [other, WITHOUT_ADDON],
  ];
  for (const [index, node] of nodes.entries()) {
    const args = [entryPath(), "--config", cluster.local.replicaDirectory(2 + index), "--program", module];
    const { child } = new Program(dirname(module), [...node, ...args]);
    onTestFinished(() => void child.kill("SIGKILL"));
  }
  await Promise.all([0, 1].map((id) => cluster.local.startReplica(id)));
  await untilAgreed(cluster);
  return cluster;
}

async function untilAgreed({ local }: TestCluster): Promise<void> {
  const agree = async (): Promise<boolean> => {
    const all = await Promise.all([0, 1, 2, 3].map((id) => local.status(id)));
    const states = all.map(({ executed, checkpoint, disagreement }) => ({
      executed,
      checkpoint,
      disagreement,
    }));
    expect(states).toEqual(Array(4).fill({ ...states[0], disagreement: undefined }));
    return true;
  };
  await until("all four replicas have the same state", agree, 90_000);
}

/** Calls commands, and counts those that succeed. */
class Caller {
  successes = 0;
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** The result, or the error's message. */
  async call(name: string, given: unknown = 0): Promise<unknown> {
    try {
      const value = await callCommand(this.#client, INTERFACE, name, given as never);
      this.successes += 1;
      return value;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Bisects to the smallest size that fails, where any difference between replicas would show. */
  findLimit(name: string, message: RegExp, range: Range): Promise<number> {
    const fails = async (size: number): Promise<boolean> => {
      const outcome = await this.call(name, size);
      if (typeof outcome === "string") expect(outcome).toMatch(message);
      return typeof outcome === "string";
    };
    return bisect(fails, range);
  }
}

test.each([FIRST_SEED, FIRST_SEED + 1])(
  "unequal replicas agree around each limit, with the seed %i",
  async (seed) => {
    const module = writeModule(costlyService(new Random(seed)) + FIRST_PARSE);
    const cluster = await startUnequal(module);
    const caller = new Caller(await cluster.client({ deadlineMillis: 90_000 }));
    const searches: Parameters<Caller["findLimit"]>[] = [
      ["recurse", DEPTH, [0, DEPTH_MAX]],
      ["validate", DEPTH, [0, DEPTH_MAX / 2]],
      ["nest", DEPTH, [DEPTH_MAX / 2 - 16, DEPTH_MAX / 2]],
      ["spread", ARGUMENTS, [ARGUMENTS_MAX - 2, ARGUMENTS_MAX + 2]],
      ["loop", WORK, [0, 262_144]],
    ];
    const limits: number[] = [];
    for (const search of searches) limits.push(await caller.findLimit(...search));
    await untilAgreed(cluster);
    await cluster.local.kill(1);
    await cluster.local.startReplica(1);
    for (const [index, [name, message]] of searches.entries()) {
      expect(await caller.call(name, limits[index])).toMatch(message);
      expect(await caller.call(name, (limits[index] as number) - 1), name).not.toBeTypeOf("string");
    }
    const order = (count: number) => caller.call("order", [{ options: Array(count).fill(0) }]);
    expect(await order(1_000)).toMatch(/expected string/);
    expect(await order(140_000)).toMatch(/exceeded its limit/);
    await expectServiceBesideLoops(cluster, caller);
    // Failed calls have left no count. These calls also lead to a checkpoint, which covers the counted work.
    for (let slot = 0; slot < 17; slot += 1) expect(await caller.call("count")).toBe(caller.successes);
    await untilAgreed(cluster);
  },
);

/**
 * Fewer than 4 of a client's 8 endless loops may run before another client's call. The service tells the
 * order of execution. Both clients have one coordinator, so that the replicas' speeds do not decide it.
 */
async function expectServiceBesideLoops(cluster: TestCluster, caller: Caller): Promise<void> {
  const connect = async (number: number) =>
    new Caller(await cluster.client({ deadlineMillis: 90_000, seed: cluster.seedAt(0, number) }));
  const looper = await connect(1);
  const other = await connect(2);
  const count = async (by: Caller) => expect(await by.call("count")).toBe(++caller.successes);
  for (const each of [looper, other]) await count(each);
  let ran: unknown[] = [];
  // A call that is ordered before the first loop shows nothing.
  while (ran.length === 0) {
    const loops = Array.from({ length: 8 }, () => looper.call("spin", caller.successes + 1));
    await count(other);
    ran = (await Promise.all(loops)).filter((outcome) => !/overtaken/.test(String(outcome)));
  }
  expect(ran.length).toBeLessThan(4);
  for (const outcome of ran) expect(outcome).toMatch(WORK);
}
