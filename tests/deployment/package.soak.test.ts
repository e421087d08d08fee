import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { mendBugWhileWatched } from "../support/manual/daily-loop.ts";
import { installedNode } from "../support/other-node.ts";
import { LAST_RELEASE, releasedBuild } from "../support/releases/released-builds.ts";
import { Program, run } from "../support/shell.ts";
import { until } from "../support/until.ts";

// What a newcomer does: the package is made from a clean clone and installed in an empty folder, and the program of its manual runs
// there. Each step is printed with its time.

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const MANUAL = "docs/quick-start.md";
const HANG_MILLIS = 1_200_000;
/** The version that the package has itself, so that npm installs one copy. */
const ZOD = `zod@${JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).dependencies.zod}`;
const TYPESCRIPT = ["--import", "destiny/typescript"];
const DESTINY = "node_modules/.bin/destiny";

const folder = mkdtempSync(join(tmpdir(), "destiny-package-"));
const clone = join(folder, "clone");
const installed = join(folder, "installed");

async function timed<T>(what: string, step: () => Promise<T>): Promise<T> {
  const started = performance.now();
  const result = await step();
  const seconds = ((performance.now() - started) / 1000).toFixed(1);
  process.stdout.write(`${seconds.padStart(7)} s  ${what}\n`);
  return result;
}

/** The file that a page shows under this name. */
function shown(page: string, name: string): string {
  const text = readFileSync(join(ROOT, page), "utf8");
  const [, file] = new RegExp(`\`\`\`ts\\n// ${name}.*\\n([^]*?)\`\`\``).exec(text) ?? [];
  if (file === undefined) throw new Error(`${page} shows no ${name}`);
  return file;
}

/** The program of the quick start, and the same as a CommonJS module, in a folder that has nothing else. */
function writeProgram(path: string): void {
  mkdirSync(path);
  writeFileSync(join(path, "package.json"), '{ "type": "module" }\n');
  for (const name of ["ledger.ts", "client.ts"]) writeFileSync(join(path, name), shown(MANUAL, name));
  const common = shown(MANUAL, "client.ts")
    .replace('import { connect } from "destiny";', 'const { connect } = require("destiny");')
    .replace('import ledger from "./ledger.ts";', 'const { default: ledger } = await import("./ledger.ts");');
  writeFileSync(join(path, "client.cjs"), `(async () => {\n${common}})();\n`);
}

/** Runs `steps` while `destiny up` serves with these options, and then stops the cluster. */
async function whileUp(path: string, options: string[], steps: () => Promise<void>): Promise<void> {
  const { version } = process;
  rmSync(join(path, "cluster"), { recursive: true, force: true });
  const up = new Program(path, [process.execPath, join(path, DESTINY), "up", "--dir", "cluster", ...options]);
  const isReady = (): boolean => {
    if (up.child.exitCode !== null) throw new Error(up.output);
    return up.output.includes("Ctrl-C stops");
  };
  try {
    await timed(`destiny up on Node ${version}`, () => until("the cluster answers", isReady, HANG_MILLIS));
    await steps();
  } finally {
    up.child.kill("SIGINT");
    await up.end();
  }
}

function runReadmeExample(path: string): Promise<void> {
  for (const name of ["invoices.ts", "bank.ts"]) writeFileSync(join(path, name), shown("README.md", name));
  const bank = (): Promise<string> => run(path, process.execPath, ...TYPESCRIPT, "bank.ts");
  return whileUp(path, ["--program", "invoices.ts"], async () => {
    expect(await bank()).toBe("financed\n");
    expect(await bank()).toBe("INV-17 is already financed\n");
  });
}

/** Starts three replicas of the ledger, runs the client as both kinds of module, and stops them. */
async function runProgram(path: string): Promise<void> {
  const destiny = join(path, DESTINY);
  for (const key of ["alice.key", "bob.key"]) rmSync(join(path, key), { force: true });
  const alice = (await run(path, process.execPath, destiny, "key", "new", "alice.key")).trim();
  await run(path, process.execPath, destiny, "key", "new", "bob.key");
  writeFileSync(join(path, "balances.json"), JSON.stringify({ [alice]: 100 }));
  const options = [
    "--watch",
    "--clients",
    "alice.key",
    "bob.key",
    "--program",
    "ledger.ts",
    "--with",
    "balances.json",
  ];
  await whileUp(path, options, async () => {
    const told = await timed("client.ts", () => run(path, process.execPath, ...TYPESCRIPT, "client.ts"));
    expect(told).toBe("alice has 70 left\n");
    // Native code makes a client faster; it needs none.
    expect(await run(path, process.execPath, "--no-addons", ...TYPESCRIPT, "client.cjs")).toContain(
      "alice has 40 left\n",
    );
  });
}

function packedFile(): string {
  return join(clone, readdirSync(clone).find((name) => name.endsWith(".tgz")) ?? "no tarball");
}

beforeAll(async () => {
  await timed("git clone", () => run(folder, "git", "clone", "--quiet", ROOT, clone));
  await timed("npm pack", () => run(clone, "npm", "pack"));
  writeProgram(installed);
  await timed("npm install of the tarball", () => run(installed, "npm", "install", packedFile(), ZOD));
}, HANG_MILLIS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("the README's example runs with the installed package", () => runReadmeExample(installed), HANG_MILLIS);

test("from a clean clone to three replicas of one's own service", () => runProgram(installed), HANG_MILLIS);

test(
  "the terminal names the line of a bug, a save mends it, and the open page shows the entry",
  () => mendBugWhileWatched(installed),
  HANG_MILLIS,
);

test("an older Node is refused with the version to install", { timeout: HANG_MILLIS }, async () => {
  const refused = run(installed, await installedNode("24"), join(installed, DESTINY), "status");
  await expect(refused).rejects.toThrow(/Node 24\.[\d.]+ lacks what is needed: install Node 26 or newer/);
});

test("the manual's unit test of a service runs with the installed package", async () => {
  writeFileSync(join(installed, "offer.ts"), shown("docs/services.md", "offer.ts"));
  writeFileSync(join(installed, "offer.test.ts"), shown("docs/development.md", "offer.test.ts"));
  expect(await run(installed, process.execPath, ...TYPESCRIPT, "offer.test.ts")).toContain("pass 1");
});

test(
  "the manual's test on a real cluster runs with the installed package",
  async () => {
    writeFileSync(join(installed, "offer.ts"), shown("docs/services.md", "offer.ts"));
    writeFileSync(join(installed, "cluster-test.ts"), shown("docs/development.md", "cluster-test.ts"));
    expect(await run(installed, process.execPath, ...TYPESCRIPT, "cluster-test.ts")).toBe("open at 5\n");
  },
  HANG_MILLIS,
);

test(
  "a project that the last release has created passes its tests and its type check, and builds its page",
  async () => {
    const released = join(await releasedBuild(LAST_RELEASE.commit), "bin/destiny.mjs");
    await run(folder, process.execPath, released, "create", "earlier");
    const project = join(folder, "earlier");
    await run(project, "npm", "install", packedFile());
    expect(await run(project, "node_modules/.bin/destiny", "--version")).toBe(
      await run(installed, "node_modules/.bin/destiny", "--version"),
    );
    // The changelog's step for a service with roles.
    const bidding = join(project, "service/bidding.ts");
    const withAccess = readFileSync(bidding, "utf8").replace(
      /newest: (.+\n.+),\n/,
      "newest: query({ anyone: true }, $1),\n",
    );
    writeFileSync(bidding, withAccess);
    expect(await run(project, "npm", "test")).toMatch(/pass [1-9]/);
    await run(project, "npm", "run", "build");
  },
  HANG_MILLIS,
);

test("npm pack without scripts fails, names the option to use, and makes no package", async () => {
  const destination = mkdtempSync(join(folder, "without-scripts-"));
  const packing = run(clone, "npm", "pack", "--ignore-scripts", "--pack-destination", destination);
  await expect(packing).rejects.toThrow("run-npm-pack-with--ignore-scripts=false");
  expect(readdirSync(destination)).toEqual([]);
});

const PAGE = `import { connect, verifyProof } from "destiny/browser";
import ledger from "./ledger.ts";

const db = await connect("/client.json", { gateways: "http://localhost:7102" });
const { value, proof } = await ledger(db).transfer({ to: db.id, amount: 30 }).withProof();
document.title = \`\${value.toFixed(2)}, \${await verifyProof(proof, "/client.json")}\`;
`;

/** The same program as a CommonJS module, which cannot wait at its top level. */
function toCommon(program: string): string {
  const end = program.lastIndexOf("import ");
  const body = program.indexOf("\n", end) + 1;
  return `${program.slice(0, body)}(async () => {${program.slice(body)}})();\n`;
}

test.each([
  ["a module for Node", "nodenext", "client.ts", ["es2022"], ["node"]],
  ["a module for a bundler", "preserve", "client.ts", ["es2022"], ["node"]],
  ["a CommonJS module for Node", "nodenext", "client.cts", ["es2022"], ["node"]],
  ["a CommonJS module for a bundler", "preserve", "client.cts", ["es2022"], ["node"]],
  ["a page", "preserve", "page.ts", ["es2022", "dom"], []],
])(
  "strict TypeScript takes the package in %s (%s)",
  async (_, module, file, lib, types) => {
    writeFileSync(join(installed, "page.ts"), PAGE);
    writeFileSync(join(installed, "client.cts"), toCommon(shown(MANUAL, "client.ts")));
    const project = join(installed, `tsconfig.${module}.${file}.json`);
    const compilerOptions = {
      module,
      moduleResolution: module === "nodenext" ? module : "bundler",
      target: "es2022",
      lib,
      types,
      strict: true,
      skipLibCheck: false,
      noEmit: true,
      allowImportingTsExtensions: true,
      typeRoots: [join(ROOT, "node_modules/@types")],
    };
    writeFileSync(project, JSON.stringify({ compilerOptions, files: [file] }));
    await run(installed, process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), "-p", project);
  },
  HANG_MILLIS,
);

test(
  "the repository's git address gives the same package",
  async () => {
    const path = join(folder, "from-git");
    writeProgram(path);
    const address = `git+${pathToFileURL(clone).href}`;
    await timed("npm install of the git address", () => run(path, "npm", "install", address, ZOD));
    const filesOf = (home: string): readonly string[] =>
      readdirSync(join(home, "node_modules/destiny"), { recursive: true }).map(String).sort();
    expect(filesOf(path)).toEqual(filesOf(installed));
    await runReadmeExample(path);
    await runProgram(path);
  },
  HANG_MILLIS,
);

// Last, because compiling adds files to the installed package.
test(
  "destiny build-native replaces native code that was packed on another platform",
  async () => {
    const addon = "node_modules/destiny/lib/crypto/native/build/Release/destiny_bls.node";
    writeFileSync(join(installed, addon), "code of another processor");
    const build = (): Promise<string> => run(installed, "npx", "destiny", "build-native");
    expect(await timed("destiny build-native", build)).toContain("the native code is built");
    expect(await build()).toContain("works on this machine already");
  },
  HANG_MILLIS,
);
