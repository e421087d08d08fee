import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/reply";
import type { Target } from "@destiny/node/process/import-target";
import { expect, onTestFinished, test } from "vitest";
import { type ImportOptions, importFile } from "./import-file.ts";

const NUMBERS = Array.from({ length: 1_500 }, (_, at) => at + 1);
const failed = (code: OutcomeCode, text?: string): Outcome => ({ ok: false, code, text });

/** A cluster with idempotency keys whose command appends a list of up to 400 numbers, and a file for it. */
class Scene implements Target {
  cluster = "first";
  caller = "ann";
  readonly roles = [];
  readonly service = {
    name: "numbers",
    version: "1",
    functions: [{ name: "add", kind: "command" as const }],
  };
  readonly folder = mkdtempSync(join(tmpdir(), "destiny-import-"));
  readonly path = join(this.folder, "rows.jsonl");
  readonly stored: number[] = [];
  readonly records = new Map<string, { body: string; outcome: Outcome; keepSeconds: number }>();
  refuses: number[] = [];
  sent = 0;
  /** The importer dies when this call has executed. */
  killAt = Number.POSITIVE_INFINITY;
  losesReply = (): boolean => false;
  hindrance = (): Outcome | false => false;

  constructor() {
    writeFileSync(this.path, NUMBERS.join("\n"));
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
  }

  run(options: ImportOptions = {}, path = this.path) {
    const reporter = { line: () => undefined, update: () => undefined };
    return importFile(
      path,
      { command: "add", list: true, ...options },
      { target: this, reporter, wait: async () => undefined },
    );
  }

  async killAfter(calls: number): Promise<void> {
    this.killAt = this.sent + calls;
    await expect(this.run()).rejects.toThrow("killed");
    this.killAt = Number.POSITIVE_INFINITY;
  }

  async send(key: string, body: string, keepSeconds: number): Promise<Outcome | string> {
    if (++this.sent > this.killAt) throw new Error("killed");
    const record = this.records.get(key) ?? {
      body,
      keepSeconds,
      outcome: this.hindrance() || this.#execute(body),
    };
    if (record.outcome.first) this.records.set(key, record);
    if (this.sent === this.killAt) throw new Error("killed");
    if (this.losesReply()) return "no reply";
    return record.body === body ? record.outcome : failed(OutcomeCode.KeyReused);
  }

  passSevenDays(): void {
    for (const [key, { keepSeconds }] of this.records)
      if (keepSeconds <= 7 * 86_400) this.records.delete(key);
  }

  #execute(body: string): Outcome {
    const [first, rows] = [{ seq: this.sent, entry: 0 }, JSON.parse(body)[1]];
    if (!Array.isArray(rows)) return { ...failed(OutcomeCode.Malformed), first };
    if (versionOf(Buffer.from(body)) !== this.service.version)
      return failed(OutcomeCode.ServiceFailed, `\n{"versions":{"service":"${this.service.version}"}}`);
    if (rows.length > 400 || rows.some((row) => this.refuses.includes(row)))
      return { ...failed(OutcomeCode.ServiceFailed, "no"), first };
    this.stored.push(...rows);
    return rows.includes(1)
      ? { ...failed(OutcomeCode.ResultTooLarge), first }
      : { ok: true, result: new Uint8Array(), first };
  }
}

test("rows execute once and in order across kills, an older progress file and a torn file of refused rows", async () => {
  const scene = Object.assign(new Scene(), { refuses: [300, 1_400] });
  for (const calls of [1, 2, 4, 3, 100]) await scene.killAfter(calls);
  const older = readFileSync(`${scene.path}.import.json`);
  await scene.killAfter(262);
  writeFileSync(`${scene.path}.import.json`, older);
  await scene.killAfter(260);
  appendFileSync(join(scene.folder, "rows.refused.jsonl.part"), "torn".repeat(100));
  const { refusedFile, ...counts } = await scene.run();
  expect(counts).toEqual({ imported: 1_498, refused: 2 });
  scene.refuses = [];
  await scene.run({}, String(refusedFile));
  expect(scene.stored).toEqual([...NUMBERS.filter((row) => row !== 300 && row !== 1_400), 300, 1_400]);
});

test("rows that were all refused are tried anew from each file of refused rows", async () => {
  const scene = Object.assign(new Scene(), { refuses: [7] });
  writeFileSync(scene.path, "7");
  const { refusedFile } = await scene.run({}, String((await scene.run()).refusedFile));
  scene.refuses = [];
  await scene.run({}, String(refusedFile));
  expect(scene.stored).toEqual([7]);
});

test("importers in two folders make the same calls despite lost replies and overload, and a folder takes one", async () => {
  const scene = new Scene();
  scene.losesReply = () => scene.sent % 5 === 0;
  scene.hindrance = () => scene.sent % 3 === 0 && failed(OutcomeCode.Overloaded);
  const both = Promise.all([scene.run(), scene.run({ out: new Scene().folder })]);
  await expect(scene.run()).rejects.toThrow("another destiny import is using");
  const locks = () => readdirSync(scene.folder).filter((name) => name.endsWith(".lock"));
  expect(locks()).toHaveLength(1);
  await both;
  expect(locks()).toEqual([]);
  expect(scene.stored).toEqual(NUMBERS);
});

test("a complete import sends nothing again, even after its keys have expired, unless it gets a name", async () => {
  const scene = new Scene();
  const result = await scene.run();
  scene.records.clear();
  expect(await scene.run()).toEqual(result);
  appendFileSync(scene.path, "\n1501");
  await expect(scene.run()).rejects.toThrow(/of other values.* is complete/);
  await scene.run({ name: "more", fromRow: 1_501 });
  expect(scene.stored).toEqual([...NUMBERS, 1_501]);
});

test.for<[string, (scene: Scene) => unknown]>([
  ["of other values", ({ path }) => appendFileSync(path, "0")],
  ["by the caller ann", (scene) => Object.assign(scene, { caller: "bob" })],
  ["into another cluster", (scene) => Object.assign(scene, { cluster: "second" })],
  ["no longer has", (scene) => scene.passSevenDays()],
])("an import does not continue, and names the rows in doubt: %s", async ([words, change]) => {
  const scene = new Scene();
  await scene.killAfter(5);
  change(scene);
  for (const _ of ["once", "again"])
    await expect(scene.run()).rejects.toThrow(new RegExp(`${words}.* rows 251 to 532 may have executed`));
  expect(scene.stored).toEqual(NUMBERS.slice(0, 532));
});

test("a running import repeats no call after its keys were deleted", async () => {
  const scene = new Scene();
  scene.losesReply = () => {
    if (scene.sent === 4) scene.records.clear();
    return scene.sent === 4;
  };
  await expect(scene.run()).rejects.toThrow("no longer has");
  expect(scene.stored).toEqual(NUMBERS.slice(0, 250));
});

test.for([OutcomeCode.KeysFull, OutcomeCode.QuotaExceeded, OutcomeCode.Forbidden])(
  "the outcome %i stops an import, and refuses no row",
  async (code) => {
    const scene = new Scene();
    scene.hindrance = () => scene.sent === 5 && failed(code);
    await expect(scene.run()).rejects.toThrow(/(no room|a role).* 250 rows done/);
    await scene.run();
    expect(scene.stored).toEqual(NUMBERS);
  },
);

test("after an upgrade that refuses older calls, an import continues only with the new version's name", async () => {
  const scene = new Scene();
  await scene.killAfter(5);
  const older = readFileSync(`${scene.path}.import.json`);
  scene.service.version = "2";
  await expect(scene.run()).rejects.toThrow("add --service-version 2");
  await expect(scene.run({ out: new Scene().folder })).rejects.toThrow("sent to another version");
  writeFileSync(`${scene.path}.import.json`, older);
  await scene.run({ serviceVersion: "2" });
  expect(scene.stored).toEqual(NUMBERS);
});

test("a version that does not run is named before the file's mistakes, unless the import is complete", async () => {
  const scene = new Scene();
  const result = await scene.run({ serviceVersion: "1" });
  scene.service.version = "2";
  expect(await scene.run({ serviceVersion: "1" })).toEqual(result);
  appendFileSync(scene.path, "\n{");
  await expect(scene.run({ serviceVersion: "1", name: "next" })).rejects.toThrow("runs version 2");
});

test("a mistake in the last row keeps all rows from being sent", async () => {
  const scene = new Scene();
  appendFileSync(scene.path, "\n{");
  await expect(scene.run()).rejects.toThrow("has 1 mistake");
  expect(scene.sent).toBe(0);
});

test("a mistyped folder is reported as a missing file", async () => {
  const scene = new Scene();
  await expect(scene.run({}, join(scene.folder, "other/rows.csv"))).rejects.toThrow("rows.csv is missing");
});
