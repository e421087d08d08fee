import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClientKey, readClientKey } from "@destiny/node/configuration/key-files";
import type { SlotReport } from "@destiny/node/live/live-report";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { NOTES_FILE } from "../support/services/notes-service.ts";
import { until } from "../support/until.ts";

// Clusters with embedded signers that are founded by `destiny keys --founding`, `assemble` and `accept`, with real processes.

const MINUTES = 600_000;
const folder = mkdtempSync(join(tmpdir(), "destiny-cards-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const at = (...names: string[]): string => join(folder, ...names);
const ids = ["ada", "bob"].map((name) => createClientKey(at(`${name}.key`)));
const APPROVED = ["--key", at("ada.key"), "--key", at("bob.key")];
const PATIENT = ["--deadline", "120"];

/** Runs a command that must succeed, and returns what it prints. */
async function done(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

interface Founding {
  readonly n: number;
  readonly keys: readonly string[];
  readonly assemble?: readonly string[];
  /** Options of both `assemble` and `accept`. */
  readonly both?: readonly string[];
}

/** Founds a cluster and starts it. The replicas' folders are moved beside the genesis, where `LocalCluster` finds them. */
async function found(name: string, { n, keys, assemble = [], both = [] }: Founding): Promise<LocalCluster> {
  const own = Array.from({ length: n }, (_, i) => at(`${name}-${i}`));
  const fingerprints: string[] = [];
  for (const [i, dir] of own.entries()) {
    const options = ["--host", "127.0.0.1", "--founding", "--admin", ids[i % 2] ?? "", ...keys, "--json"];
    fingerprints.push(
      JSON.parse(await done("keys", "--dir", dir, "--no-relay-only", ...options)).fingerprint,
    );
  }
  const cards = own.map((dir) => join(dir, "member.json"));
  const { identity } = JSON.parse(
    await done("assemble", ...cards, "--dir", at(name), ...assemble, ...both, "--json"),
  );
  expect(readdirSync(at(name)).sort()).toEqual(["client.json", "genesis.json"]);
  const accept = ["accept", at(name, "genesis.json"), ...both, "--cards", ...cards];
  const shown = await done(...accept, "--key", at("ada.key"));
  for (const text of [identity, ...fingerprints, ...ids]) expect(shown).toContain(text);
  for (const [i, dir] of own.entries())
    expect(await done(...accept, "--config", dir)).toContain(`is now replica ${i}`);
  for (const [i, dir] of own.entries()) renameSync(dir, at(name, `own-${i}`));
  const cluster = new LocalCluster(at(name));
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return cluster;
}

function expectWorking({ directory, genesis }: LocalCluster): Promise<void> {
  const sentence = `All ${genesis.replicas.length} replicas work`;
  return until(sentence, async () => (await done("status", "--dir", directory)).includes(sentence));
}

/** Every gateway serves, and has its own replica propose its commands, whichever replica the gateway's key selects. */
async function expectOwnGateways({ genesis: { replicas } }: LocalCluster): Promise<void> {
  for (const { id, http } of replicas) {
    const url = `http://${http?.host}:${http?.port}`;
    await until(`replica ${id} proposes for its gateway`, async () => {
      const { headers } = await fetch(`${url}/kv/gateway-${id}`, { method: "PUT", body: "here" });
      const slot = (await (await fetch(`${url}/batches/${headers.get("Destiny-Seq")}`)).json()) as SlotReport;
      const batch = slot.replicas[0]?.batches.find(
        ({ entry }) => `${entry}` === headers.get("Destiny-Entry"),
      );
      return batch?.coordinator === id;
    });
  }
}

test(
  "dqpbft serves clients and gateways, changes its members, and is founded again from an export",
  async () => {
    const first = await found("first", { n: 4, keys: [], assemble: ["--anyone"] });
    const dir = ["--dir", first.directory];
    await done("put", "greeting", "hello", ...dir, ...PATIENT);
    await expectWorking(first);
    await expectOwnGateways(first);

    await done("keys", "--dir", first.replicaDirectory(1));
    await done("rotate", "1", first.replicaDirectory(1), ...dir, ...APPROVED);
    const seeds = ["ada", "bob"].map((name) => readClientKey(at(`${name}.key`)));
    await first.replace(2, { seeds });
    await first.add({ seeds });
    expect(first.genesis).toMatchObject({ epoch: 3, replicas: { length: 5 } });
    await done("export", "--out", at("backup"), ...dir, "--key", at("ada.key"));
    await first.stop();

    const from = ["--from", at("backup"), "--cluster", join(first.directory, "client.json")];
    await done("init", "--dir", at("dealt"), ...from);
    const second = await found("second", { n: 4, keys: ["--certificates", "multisig"], both: from });
    expect(second.genesis.schemes).toMatchObject({
      commits: { kind: "multisig" },
      replies: { kind: "multisig" },
    });
    expect(await done("get", "greeting", "--dir", second.directory, ...PATIENT)).toContain("hello");
    await done("put", "greeting", "again", "--dir", second.directory, ...PATIENT);
    await expectOwnGateways(second);
  },
  MINUTES,
);

test(
  "dqsbft runs a user's service for the listed clients only",
  async () => {
    writeFileSync(at("clients.txt"), `${ids[0]}\n`);
    const cluster = await found("notes", {
      n: 4,
      keys: ["--protocol", "dqsbft"],
      assemble: ["--clients", at("clients.txt")],
      both: ["--program", NOTES_FILE],
    });
    const call = ["call", "add", '{"text":"one","stars":1}', "--dir", cluster.directory];
    expect(await done(...call, "--key", at("ada.key"), ...PATIENT)).toContain(ids[0]);
    expect((await destiny(...call, "--deadline", "5")).code).toBe(1);
    await expectWorking(cluster);
    // Ada is an administrator and a listed client, so her key also submits. The client.key beside client.json is not listed.
    createClientKey(join(cluster.directory, "client.key"));
    const dir = ["--dir", cluster.directory];
    await done("export", "--out", at("notes.backup"), ...dir, "--key", at("ada.key"));
    expect(await done("admins", "--threshold", "1", ...dir, ...APPROVED)).toContain("epoch 1 is in force");
  },
  MINUTES,
);

test("the error for a folder that has accepted no genesis names that cause", async () => {
  await done("keys", "--dir", at("early"), "--host", "127.0.0.1", "--founding");
  expect(await destiny("start", "--config", at("early"))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("has not accepted a genesis yet"),
  });
});
