import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { defineService } from "@destiny/core/service/defining/define-service";
import { RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import { expect, onTestFinished, test } from "vitest";
import { flawOfPlace } from "../execution/placed-service.ts";
import { noteModules } from "../placement/module-sources.ts";
import { lineInRealm } from "../placement/placement.ts";
import { STORE_PROGRAM } from "../program/program.ts";
import { digestOfModules } from "../program/version-file/modules-digest.ts";
import { outlineOf } from "../program/version-file/outline.ts";
import { versionDigestOf } from "../program/version-file/version-digest.ts";
import { decodeVersion, encodeVersion } from "../program/version-file/version-file.ts";
import { loadCopy, saveCopy } from "../upgrades/approval/program-copy.ts";
import { inspectProgram, modulesOf } from "../upgrades/approval/program-files.ts";
import { importVersion } from "./load-service.ts";
import { digestOfProgram } from "./program-digest.ts";
import { traceProgram } from "./program-trace.ts";

const ES = "export default FEE;\n";
const COMMON = "exports.fee = FEE;\n";
/** A program that gets a fee through each form of import. */
const MODULES = {
  "shop.mts": `import { createRequire } from "node:module";
    import a from /* a comment */ "./a%20a.mjs?query";
    import b from "#b";
    import c from "./c.json" with { type: "json" };
    import { fee as d } from "common";
    import e from "modern";
    const name: string = "f";
    const f = await import(new URL(name + ".mjs", import.meta.url).href);
    const load = createRequire(import.meta.url);
    const h = createRequire(new URL("lib/", import.meta.url))("./h.cjs");
    export const fees = [a, b, c, d, e, f.default, load("./g.mjs").default, h.fee, (await h.later).default];`,
  "a a.mjs": ES,
  "b.ts": ES,
  "c.json": "FEE",
  "f.mjs": ES,
  "g.mjs": 'export { default } from "./below-g.mjs";',
  "below-g.mjs": ES,
  "lib/h.cjs": `${COMMON}exports.later = import("./i.mjs");`,
  "lib/i.mjs": ES,
  "node_modules/common/index.js": 'exports.fee = require("dee" + "per").fee;',
  "node_modules/deeper/index.js": COMMON,
  "node_modules/modern/used.mjs": ES,
};
const FILES = {
  ...MODULES,
  "package.json": '{ "imports": { "#b": { "import": "./b.ts" } } }',
  "node_modules/modern/package.json": '{ "exports": { "require": "./unused.js", "import": "./used.mjs" } }',
  "node_modules/modern/unused.js": COMMON,
};

function write(
  files: Record<string, string>,
  fee = 1,
  folder = realpathSync(mkdtempSync(join(tmpdir(), "program-"))),
): string {
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text.replace("FEE", String(fee)));
  }
  return folder;
}

test("a replica reads the same modules by itself as a child process does", () => {
  const entry = join(write(FILES), "shop.mts");
  const script = `import { readProgram } from "${import.meta.resolve("../upgrades/approval/read-program.ts")}";
    console.log(JSON.stringify(readProgram(process.argv[1])));`;
  const args = [...RUNTIME_OPTIONS, "--input-type=module", "--eval", script, entry];
  const read = JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" }));
  expect(read).toHaveLength(6);
  expect(read).toEqual(traceProgram(entry, { mode: "read" }));
});

test("the digest covers the modules of all forms of import and of packages, in any folder", () => {
  const folder = write(FILES);
  const modules = traceProgram(join(folder, "shop.mts"));
  expect(modules.map(({ path }) => relative(folder, path)).sort()).toEqual(Object.keys(MODULES).sort());
  const digest = versionDigestOf(modules);
  for (const [at, module] of modules.entries()) {
    const digestWith = (content: string) => versionDigestOf(modules.with(at, { ...module, content }));
    expect(digestWith(`${module.content} `)).not.toBe(digest);
    expect(digestWith(module.content.replaceAll("\n", "\r\n"))).toBe(digest);
  }
  expect(digestOfProgram(join(write(FILES), "shop.mts"))).toBe(digest);
});

test("a copy gives the recorded fees beside the edited program at the same paths", () => {
  const folder = write(FILES);
  const entry = join(folder, "shop.mts");
  const script = `import { importCopy } from "${import.meta.resolve("./import-copy.ts")}";
    import { importModule } from "${import.meta.resolve("./load-service.ts")}";
    const edited = await importModule(process.argv[2]);
    const copy = await importCopy(${JSON.stringify(traceProgram(entry))}, process.argv[2], new Promise(() => {}));
    console.log(copy.fees.join(""), edited.fees.join(""));`;
  write({ ...FILES, "both.mjs": script }, 2, folder);
  expect(String(execFileSync(process.execPath, [join(folder, "both.mjs"), entry]))).toBe(
    "111111111 222222222\n",
  );
});

test("all forms of import work from a version file", () => {
  const traced = traceProgram(join(write(FILES), "shop.mts"));
  const { modules } = decodeVersion(encodeVersion({ name: "shop", version: "1" }, traced), "shop.json");
  const script = `import { importCopy } from "${import.meta.resolve("./import-copy.ts")}";
    console.log((await importCopy(${JSON.stringify(modules)}, "/", new Promise(() => {}))).fees.join(""));`;
  expect(String(execFileSync(process.execPath, [join(write({ "run.mjs": script }), "run.mjs")]))).toBe(
    "111111111\n",
  );
});

test("the imports that a version file lists are found in another folder without a run", () => {
  // An outline does not record the place of a `require` that was made for another folder.
  const files = {
    ...FILES,
    "shop.mts": FILES["shop.mts"].replace(/createRequire\(new.*/, 'load("./lib/h.cjs");'),
  };
  const traced = traceProgram(join(write(files), "shop.mts"));
  const guide = { modules: outlineOf(traced)[0] ?? [] };
  expect(digestOfProgram(join(write(files), "shop.mts"), { mode: "follow", guide })).toBe(
    versionDigestOf(traced),
  );
});

test("beside a version file, a saved copy with other modules than the approved ones does not run", async () => {
  const common = { name: "shop", initial: () => ({}), commands: {} };
  const program = defineService({ ...common, version: 2, previous: defineService(common) });
  const directory = write({});
  const modules = [{ path: "/a.mjs", content: "throw 1;", exports: null, imports: {} }];
  saveCopy(directory, { approved: "a".repeat(64), service: { name: "shop", version: "1" }, modules });
  const given = { file: "shop-2.json", program, has: () => false, checkRunsAgain: () => undefined };
  expect(await loadCopy(directory, { ...given, served: () => new Promise(() => undefined) })).toEqual({
    failure: expect.stringContaining("do not have the approved digest"),
  });
});

test("reading a program with declared imports gives the fixed digest, and runs no code", () => {
  const folder = write({
    "shop.mjs": 'import "common";',
    "node_modules/common/index.js": 'require("./fee"); require("fs").writeFileSync(__dirname + "/ran", "");',
    "node_modules/common/fee.js": COMMON,
  });
  const digest = digestOfModules(traceProgram(join(folder, "shop.mjs"), { mode: "guess" }));
  expect(existsSync(join(folder, "node_modules/common/ran"))).toBe(false);
  expect(digestOfModules(traceProgram(join(folder, "shop.mjs")))).toBe(digest);
  expect(digest).toMatchInlineSnapshot(`"0aefbfd39ece8128086233bffa94ca71d406f8c139478e4f7d557706b327347c"`);
});

test("a program whose file has changed since the process started has no digest", async () => {
  const directory = write({ "shop.mjs": ES });
  const given = { file: join(directory, "shop.mjs"), program: STORE_PROGRAM, directory, mayDiffer: false };
  const code = await inspectProgram({ ...given, served: () => new Promise(() => undefined) });
  expect(String(code.loadedDigest())).toContain("shop.mjs has changed since the process started");
});

test("the refusal of a changed file advises a new start", async () => {
  const shop = defineService({ name: "shop", version: 1, rules: "0.7", initial: () => ({}), commands: {} });
  noteModules(shop, modulesOf(join(write({ "shop.mjs": ES }), "shop.mjs")));
  expect(flawOfPlace(shop)).toMatch(
    /shop\.mjs has changed since the process started.*: start the process again/,
  );
});

test("a program that asks for taken ports of TCP and UDP is traced to its last import", () => {
  const folder = write({
    "shop.mjs": `import { createSocket } from "node:dgram";
      import { createServer } from "node:net";
      const tcp = (port, done) => createServer().listen(port, "127.0.0.1", done);
      const udp = (port, done) => createSocket("udp4").bind(port, "127.0.0.1", done);
      for (const open of [tcp, udp]) {
        const take = (port) => new Promise((done) => open(port, function () { done(this.address().port); }));
        await take(await take(0));
      }
      await import("./fee.mjs");
      process.exit(0);`,
    "fee.mjs": ES,
  });
  expect(traceProgram(join(folder, "shop.mjs"))).toHaveLength(2);
});

test("a program that holds a lock has the digest of its first run", () => {
  const folder = write({
    "shop.mjs":
      'import { mkdirSync } from "node:fs"; import "./fee.mjs"; mkdirSync(new URL("lock", import.meta.url));',
    "fee.mjs": ES,
    "inspect.mjs": `import { inspectProgram } from "${import.meta.resolve("../upgrades/approval/program-files.ts")}";
      import { STORE_PROGRAM as program } from "${import.meta.resolve("../program/program.ts")}";
      console.log(String((await inspectProgram({ file: "shop.mjs", program, directory: "." })).loadedDigest()));`,
  });
  const digest = digestOfProgram(join(folder, "shop.mjs"));
  expect(String(execFileSync(process.execPath, ["inspect.mjs"], { cwd: folder }))).toBe(`${digest}\n`);
});

test.each([
  ["shop.mjs", null, 'import { defineService } from "@destiny/core/service/define-service"; export default'],
  [
    "shop.cjs",
    [],
    'const { defineService } = require("@destiny/core/service/define-service"); module.exports =',
  ],
])(
  "a stored %s that imports a removed path of Destiny loads, also in the realm",
  async (name, exports, top) => {
    const content = `${top} defineService({ name: "shop", initial: () => ({}), commands: {} });`;
    const modules = [{ path: `/stored/${name}`, content, exports, imports: {} }];
    expect((await importVersion(modules)).name).toBe("shop");
    expect(lineInRealm(() => modules)?.[0]?.name).toBe("shop");
  },
);
