import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { fetchVersion } from "@destiny/operator/changes/fetch-version";
import { readExportFile } from "@destiny/operator/export/export-file";
import { encodeVersions, readExportedVersions } from "@destiny/operator/export/exported-versions";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect, defineService } from "destiny";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-carried-"));
const at = (...names: string[]): string => join(folder, ...names);
const program = at("team/registry.mjs");
const history = at("history");
const backup = at("backup");
const trusted = ["--connect", at("client.json")];
const totals: number[] = [];
let strangerGot: unknown;
let mirrored: unknown;

function save(name: string, text: string): void {
  mkdirSync(dirname(at(name)), { recursive: true });
  writeFileSync(at(name), text);
}

async function succeeds(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, `${args[0]}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Calls the service as a client of version 1. */
async function transfer(directory: string): Promise<number> {
  const registry = defineService({ name: "registry", initial: () => ({}), commands: { transfer: () => 0 } });
  const db = await connect(directory, { timeoutMillis: 120_000, connectTimeoutMillis: 120_000 });
  return registry(db)
    .transfer()
    .finally(() => db.close());
}

/** Version 2 changes a constant. Version 3 updates a package, and counts cents. */
function edit(version: number): void {
  save("team/constants.mjs", `export const FEE = ${version === 1 ? 35 : 40};`);
  save("team/node_modules/tax/package.json", '{ "name": "tax", "main": "index.js" }');
  save("team/node_modules/tax/index.js", `exports.withTax = (fee) => fee + ${version === 3 ? 2 : 1};`);
  save(
    "team/registry.mjs",
    `import { collection, defineService } from "destiny";
import { withTax } from "tax";
import { FEE } from "./constants.mjs";
export default defineService({
  name: "registry", version: ${version}, collections: { fees: collection() },
  ${version > 1 ? `convertsFrom: ${version - 1}, fromPrevious: "unchanged",` : ""}
  ${version === 3 ? "convertEach: { fees: (euros) => euros * 100 }," : ""}
  commands: {
    transfer({ fees }) {
      fees.set("total", (fees.get("total") ?? 0) + withTax(FEE) * ${version === 3 ? 100 : 1});
      return fees.get("total");
    },
  },
});`,
  );
}

/** Saves a program whose versions have the same names, and other code. */
function saveOtherProgram(): void {
  save(
    "other/registry.mjs",
    `import { collection, defineService } from "destiny";
const next = (previous, version) => defineService({
  name: "registry", version, previous, collections: { fees: collection() }, commands: { transfer: () => 0 },
});
export default [1, 2, 3].reduce(next, undefined);`,
  );
  symlinkSync(join(CURRENT, "node_modules"), at("other/node_modules"));
}

beforeAll(async () => {
  saveOtherProgram();
  edit(1);
  symlinkSync(join(CURRENT, "packages/destiny"), at("team/node_modules/destiny"));
  const installed = at("team/installed.json");
  const cluster = await TestCluster.make({
    replicas: 3,
    module: installed,
    service: { name: "registry", version: "1" },
    history: { readers: "auditors", auditors: [createClientKey(at("auditor.key"))] },
  });
  const { local } = cluster;
  const dir = ["--dir", local.directory];
  try {
    for (const version of [1, 2, 3]) {
      edit(version);
      await succeeds("build", program);
    }
    cpSync(at("team/versions/registry-1.json"), installed);
    await local.start();
    totals.push(await transfer(local.directory));
    await Promise.all([...local.processes.keys()].map((id) => local.stopReplica(id)));
    cpSync(at("team/versions/registry-3.json"), installed);
    await local.start();
    for (const version of [2, 3]) {
      await succeeds("upgrade", "--program", at(`team/versions/registry-${version}.json`), ...dir);
      totals.push(await transfer(local.directory));
    }
    cpSync(join(local.directory, "client.json"), at("client.json"));
    await succeeds("export", ...trusted, "--key", at("auditor.key"), "--out", backup);
    await succeeds("follow", ...trusted, "--key", at("auditor.key"), "--out", history, "--once");
    const mirror = ["mirror", "--allow-code", "approved", "--to", at("mirror.db"), "--once"];
    mirrored = await destiny(...mirror, ...trusted, "--key", at("auditor.key"));
    const stranger = new CertifiedReader({ cluster: local.description });
    strangerGot = await fetchVersion(stranger, local.genesis, new AbortController().signal);
    await stranger.close();
  } finally {
    await cluster.close();
  }
  rmSync(at("team"), { recursive: true });
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("an auditor who has only the history checks three versions, after consenting to their code", async () => {
  expect(totals).toEqual([36, 77, 11_900]);
  const { code, stderr } = await destiny("audit", history, ...trusted);
  expect(stderr).toMatch(
    /consent: version 1 [^)]*, NOT approved\), version 2 [^)]*, approved\), version 3 [^)]*, approved\)/,
  );
  expect(code).toBe(2);
  const digests = /--allow-code (\S+)/.exec(stderr)?.[1] ?? "";
  expect(
    JSON.parse(await succeeds("audit", history, ...trusted, "--allow-code", digests, "--json")),
  ).toMatchObject({
    holds: true,
    versions: [{ version: "1" }, { version: "2" }, { version: "3" }],
    changes: [{ isExecuted: true }, { isExecuted: true }],
  });
  expect((await destiny("audit", history, "--allow-code", "approved")).stderr).toContain(
    "cluster that you trust",
  );
});

test("a mirror runs a founding version that an approved version contains", () => {
  expect(mirrored).toMatchObject({ code: 0, stderr: expect.stringContaining("from slot 1 on") });
});

test("a client gets no code of a closed history", () => {
  expect(strangerGot).toBeNull();
});

test("other code in the place of an epoch's own is named, and no certified result is called wrong", async () => {
  expect(await destiny("audit", history, ...trusted, "--program", at("other/registry.mjs"))).toMatchObject({
    code: 2,
    stdout: "",
    stderr: expect.stringMatching(/cannot be checked: in epoch 0 .* other code has run in its place/),
  });
});

test("without carried code, a mirror compares its program with the approved digest before it writes", async () => {
  const texts = readExportedVersions(backup);
  const state = readFileSync(backup).subarray(0, -encodeVersions(texts).length);
  writeFileSync(at("bare.export"), Buffer.concat([state, encodeVersions(new Map())]));
  save("given.json", [...texts.values()][0] ?? "");
  const mirror = (file: string) =>
    destiny("mirror", at("bare.export"), "--program", at(file), "--to", at("bare.db"));
  expect(await mirror("other/registry.mjs")).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/version 3.* with other code than .* the digest [0-9a-f]{64}/),
  });
  expect(existsSync(at("bare.db"))).toBe(false);
  expect(await mirror("given.json")).toMatchObject({ code: 0 });
});

test("changed code is refused in a history and in an export, also if its checksums match", async () => {
  const texts = readExportedVersions(backup);
  const [[name, text], [, earlier]] = [...texts] as [[string, string], [string, string]];
  const forged = earlier.replace('"version": "2"', '"version": "3"');
  cpSync(history, at("changed"), { recursive: true });
  save(`changed/version-files/${name}.json`, forged);
  expect(await destiny("audit", at("changed"), ...trusted, "--allow-code", "approved")).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('not the approved code of the service "registry", version 3'),
  });

  const state = readFileSync(backup).subarray(0, -encodeVersions(texts).length);
  const read = (end: Uint8Array) => {
    writeFileSync(at("changed.export"), Buffer.concat([state, end]));
    return readExportFile(at("changed.export"));
  };
  for (const changed of [forged, text.replace("FEE = 40", "FEE = 41")])
    await expect(read(encodeVersions(new Map([[name, changed]])))).rejects.toThrow("not the approved code");
  await expect(read(encodeVersions(texts).fill(0, 100, 101))).rejects.toThrow("do not match their digest");
  await expect(read(new Uint8Array(0))).rejects.toThrow("cut short");
});

test("a restore names the export's code, and takes it once the operator has unpacked it", async () => {
  const init = [
    "init",
    "--from",
    backup,
    "--cluster",
    at("client.json"),
    "--keep-keys",
    "--dir",
    at("restored"),
  ];
  expect((await destiny(...init)).stderr).toContain("--program code/registry-3.json");
  await succeeds("versions", backup, ...trusted, "--out", at("code"));
  expect(readFileSync(at("code/registry-1/constants.mjs"), "utf8")).toContain("FEE = 35");
  await succeeds(...init, "--program", at("code/registry-3.json"));
  const restored = new LocalCluster(at("restored"), { service: at("code/registry-3.json") });
  onTestFinished(() => restored.stop());
  await restored.start();
  expect(await transfer(at("restored"))).toBe(16_100);
});
