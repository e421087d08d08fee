import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { startCluster, testService } from "destiny/testing";
import { expect, onTestFinished, test } from "vitest";

const PACKAGES = {
  "hex.cjs": `const hasHex = typeof Uint8Array.from([]).toHex === "function";
    exports.hex = (bytes) => (hasHex ? bytes.toHex() : Buffer.from(bytes).toString("hex"));
    exports.findsHex = () => typeof Uint8Array.from([]).toHex;`,
  // Node puts spaces in place of TypeScript's `as any` and `!`.
  "spellings.cjs": `let has = false;
    if ((Uint8Array.prototype       ).toHex) has = true;
    const slow = (bytes) => Buffer.from(bytes).toString("hex");
    exports.spellings = [
      (bytes) => (has ? bytes.toHex () : slow(bytes)),
      (bytes) => (has ? bytes.toHex?.() : slow(bytes)),
      (bytes) => (has ? Uint8Array.prototype.toHex.call(bytes) : slow(bytes)),
    ];
    exports.testsInCall = () => Math.sumPrecise?.([1]) ?? "absent";`,
  "polyfill.cjs": `if (!RegExp.escape) RegExp.escape = (text) => text; exports.dot = RegExp.escape(".");`,
  "durations.cjs": "if (Intl.DurationFormat?.prototype) Intl.DurationFormat.prototype.added = true;",
  "keeps.cjs": "exports.fromHex = Uint8Array.fromHex;",
};

const programOf = (
  top: string,
  rules: string | undefined,
): string => `import { defineService } from "destiny";
  import { findsHex, hex } from "./node_modules/hex.cjs";
  import { spellings, testsInCall } from "./node_modules/spellings.cjs";
  import { dot } from "./node_modules/polyfill.cjs";
  import { fromHex } from "./node_modules/keeps.cjs";
  ${top}
  const STAR = RegExp.escape("*");
  export default defineService({ name: "newer", rules: ${JSON.stringify(rules)}, initial: () => ({}), commands: {
    use: () => [hex(fromHex("01ff")), dot, STAR],
    spell: () => [...spellings.map((spelled) => spelled(Uint8Array.of(1))), testsInCall()],
    find: () => [findsHex(), typeof RegExp.escape, typeof Uint8Array.fromHex, typeof Temporal],
    callUntested: () => Uint8Array.of(1).toHex(),
  } });`;

/** A replica traces its program in a child process, which has this option. */
const UNTRACEABLE = `setTimeout(() => {}, 1);
  if (process.execArgv.includes("--experimental-vm-modules")) throw new Error("runs only once");`;

test.each([
  ["in the earlier realm", 'import "./node_modules/durations.cjs";', "0.6"],
  ["outside the realm", "setTimeout(() => {}, 1);", undefined],
  ["in a program that cannot be traced", UNTRACEABLE, undefined],
])("%s, a package works that tests for a newer built-in while it loads", async (_, top, rules) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-newer-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const modules = join(folder, "node_modules");
  mkdirSync(modules);
  symlinkSync(fileURLToPath(new URL("../../packages/destiny", import.meta.url)), join(modules, "destiny"));
  for (const [name, text] of Object.entries(PACKAGES)) writeFileSync(join(modules, name), text);
  const program = pathToFileURL(join(folder, "service.mjs"));
  writeFileSync(program, programOf(top, rules));
  const { default: service } = await import(program.href);
  const cluster = await startCluster({ program, replicas: 3 });
  onTestFinished(() => cluster.stop());
  // A deployment may replace files while the replicas run.
  if (rules === undefined) writeFileSync(join(modules, "hex.cjs"), `// Version 2\n${PACKAGES["hex.cjs"]}`);

  for (const calls of [service(cluster.db), testService(service).as("alice")]) {
    expect(await calls.use()).toEqual(["01ff", "\\.", "\\*"]);
    expect(await calls.spell()).toEqual(["01", "01", "01", "absent"]);
    expect(await calls.find()).toEqual(Array(4).fill("undefined"));
    await expect(calls.callUntested()).rejects.toThrow("TypeError");
  }
});
