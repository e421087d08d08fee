// The external signer's one file: how it is built, and the program as real processes.
import { hash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { Counter } from "@destiny/core/wire/statement";
import { readSignerCard } from "@destiny/node/configuration/signer-card";
import { decodeCertified, decodeHello, encodeCertify } from "@destiny/signer/connection/protocol";
import { drawTlsIdentity } from "@destiny/signer/connection/tls-identity";
import { expect, onTestFinished, test } from "vitest";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const FILE = "packages/signer/dist/destiny-signer.mjs";
const HOST = drawTlsIdentity();

function scratch(): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-signer-file-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A copy of the sources, with nothing built. */
function checkout(folder: string = scratch()): string {
  const sources = ["core", "system", "signer"].map((name) => `packages/${name}/src`);
  for (const path of ["tools/bundle-signer.mjs", ...sources])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  return folder;
}

const build = (folder: string, cwd = folder) =>
  run(cwd, process.execPath, join(folder, "tools/bundle-signer.mjs"), "--print");

test("builds in different folders give the digest of the checkout's file, which imports only Node's modules", async () => {
  const text = readFileSync(join(ROOT, FILE), "utf8");
  const printed = `${hash("sha256", text)}  ${FILE}\n${text.split("\n").length - 1} lines\n`;
  expect(await build(checkout())).toBe(printed);
  expect(await build(checkout(join(scratch(), "another name/deeper")), scratch())).toBe(printed);
  expect(text.match(/^import .*/gm)?.filter((line) => !line.includes('"node:'))).toEqual([]);
  expect(text).toContain("class {\n");
});

test.each([
  ["signer/src/service.ts", 'import "@destiny/node/store/store";', "@destiny/node/store/store"],
  [
    "signer/src/service.ts",
    'import "../../node/src/transport/mesh/mesh.ts";',
    "@destiny/node/transport/mesh/mesh",
  ],
  [
    "signer/src/service.ts",
    'import "@destiny/core/service/interface/service";',
    "@destiny/core/service/interface/service",
  ],
  [
    "core/src/wire/reader.ts",
    'import "../service/interface/service.ts";',
    "@destiny/core/service/interface/service",
  ],
  ["signer/src/service.ts", 'import "@destiny/system/files/read-json";', "@destiny/system/files/read-json"],
  ["system/src/files/writing.ts", 'import "csv-parse";', "csv-parse"],
  ["signer/src/main.ts", 'import "../../../node_modules/zod/index.js";', "node_modules/zod/index.js"],
  ["signer/src/main.ts", "await import(process.argv[3]);", "must not load code"],
])("the build fails if %s has %s", async (path, line, named) => {
  const folder = checkout();
  appendFileSync(join(folder, "packages", path), `${line}\n`);
  await expect(build(folder)).rejects.toThrow(named);
});

async function start(folder: string, command: string[]): Promise<{ program: Program; port: number }> {
  const program = new Program(folder, [...command, "--listen", "127.0.0.1:0"]);
  onTestFinished(() => void program.child.kill("SIGKILL"));
  await until("the signer listens", () => /listening on .*\n/.test(program.output));
  return { program, port: Number(/:(\d+)\./.exec(program.output)?.[1]) };
}

/** Connects as the host, and asks for a certificate at the first counter value. */
async function certify(port: number, message: number): Promise<{ hasServed: boolean; isCertified: boolean }> {
  const socket = connect({ host: "127.0.0.1", port, ...HOST, rejectUnauthorized: false });
  const next = async (): Promise<Uint8Array> => (await once(socket, "data"))[0].subarray(4);
  const { hasServed } = decodeHello(await next());
  const at = { instance: 0, counter: Counter.Order, value: { view: 0, seq: 1 } };
  socket.write(encodeFrame(encodeCertify([{ ...at, kind: "independent", message: Uint8Array.of(message) }])));
  const [outcome] = decodeCertified(await next(), 1);
  socket.destroy();
  return { hasServed, isCertified: outcome?.ok === true };
}

test.each([
  ["list", "signer"],
  ["multisig", "a folder whose path is longer than that of a socket may be".repeat(2)],
])("a %s signer runs once in its folder, and certifies no value twice after a kill", async (scheme, name) => {
  const folder = scratch();
  cpSync(join(ROOT, FILE), join(folder, "alone.mjs"));
  const path = scheme === "list" ? "alone.mjs" : join(ROOT, "packages/crypto/dist/trusted/external-main.js");
  const command = (verb: string, ...args: string[]) => [process.execPath, path, verb, "--dir", name, ...args];
  await run(folder, ...command("new", "--address", "localhost", "--certificates", scheme));
  expect(readSignerCard(join(folder, name, "signer-card.json"))).toMatchObject({ tier: "T2", scheme });
  const host = new X509Certificate(HOST.cert).fingerprint256;
  const binding = ["--cluster", "ab".repeat(32), "--host-certificate", host];
  await run(folder, ...command("bind", ...binding, "--replica", "0", "--instances", "4"));

  const first = await start(folder, command("start"));
  const second = run(folder, ...command("start", "--listen", "127.0.0.1:0"));
  await expect(second).rejects.toThrow(/ended with 2:\n.*already running/s);
  expect(await certify(first.port, 1)).toEqual({ hasServed: false, isCertified: true });
  first.program.child.kill("SIGKILL");
  await expect(first.program.end()).rejects.toThrow("SIGKILL");

  const { program, port } = await start(folder, command("start"));
  program.child.kill("SIGHUP");
  expect(await certify(port, 2)).toEqual({ hasServed: true, isCertified: false });
  expect(await certify(port, 1)).toEqual({ hasServed: true, isCertified: true });
  program.child.kill("SIGTERM");
  await program.end();
});

/** After SIGUSR2, every sync hangs. */
const HANGING_DISK = `import fs from "node:fs"; import { syncBuiltinESMExports } from "node:module";
  process.on("SIGUSR2", () => {
    fs.fdatasyncSync = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    syncBuiltinESMExports();
    console.log("the disk hangs");
  });`;

test("a signer whose disk hangs at SIGTERM names the disk and ends, and an idle signer goes on", {
  timeout: 120_000,
}, async () => {
  const startNew = async (): ReturnType<typeof start> => {
    const folder = scratch();
    const preload = `--import=data:text/javascript,${encodeURIComponent(HANGING_DISK)}`;
    const command = (verb: string) => [process.execPath, preload, join(ROOT, FILE), verb, "--dir", "signer"];
    await run(folder, ...command("new"), "--address", "localhost");
    const binding = [
      "--cluster",
      "ab".repeat(32),
      "--host-certificate",
      new X509Certificate(HOST.cert).fingerprint256,
    ];
    await run(folder, ...command("bind"), ...binding, "--replica", "0", "--instances", "4");
    return start(folder, command("start"));
  };
  const idle = await startNew();
  const { program } = await startNew();
  program.child.kill("SIGUSR2");
  await until("the disk hangs", () => program.output.includes("the disk hangs"));
  program.child.kill("SIGTERM");
  await expect(program.end()).rejects.toThrow(/the disk of .*signer has not answered for 15 s/);
  expect(await certify(idle.port, 1)).toMatchObject({ isCertified: true });
});

test("the one file refuses keys that need BLS, and says what to use", async () => {
  const args = ["new", "--dir", "signer", "--address", "localhost", "--certificates", "multisig"];
  await expect(run(scratch(), process.execPath, join(ROOT, FILE), ...args)).rejects.toThrow(/has no BLS/);
});
