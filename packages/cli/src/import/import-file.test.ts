import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { versionOf } from "@destiny/core/service/interface/version-tag";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Target } from "@destiny/node/process/gateway/import-target";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ImportOptions, importFile, previewFile } from "./import-file.ts";
import { SILENT } from "./reading/check-file.ts";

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

  readonly notes = new Map<string, string>();
  readonly lines: string[] = [];
  note: Target["note"] = async (name, _, text) => {
    if (!this.notes.get(name)) this.notes.set(name, text);
    return { ok: true, result: Buffer.from(this.notes.get(name) ?? "") };
  };

  /** Imports these rows from a file, by default on another machine. */
  load(rows: unknown[], options: ImportOptions = {}, path = new Scene().path) {
    writeFileSync(path, rows.map((row) => JSON.stringify(row)).join("\n"));
    return this.run(options, path);
  }

  constructor() {
    writeFileSync(this.path, NUMBERS.join("\n"));
    onTestFinished(() => rmSync(this.folder, { recursive: true }));
  }

  run(options: ImportOptions = {}, path = this.path) {
    const reporter = { line: (text: string) => this.lines.push(text), update: () => undefined };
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
    const { first } = record.outcome;
    if (first)
      this.records.set(key, {
        ...record,
        outcome: { ...record.outcome, first: { seq: first.seq, entry: 0 } },
      });
    if (this.sent === this.killAt) throw new Error("killed");
    if (this.losesReply()) return "no reply";
    return record.body === body ? record.outcome : failed(OutcomeCode.KeyReused);
  }

  passSevenDays(): void {
    for (const [key, { keepSeconds }] of this.records)
      if (keepSeconds <= 7 * 86_400) this.records.delete(key);
  }

  #execute(body: string): Outcome {
    const first = { seq: this.sent, entry: 0, isNew: true as const };
    const rows = JSON.parse(body)[1];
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
  expect(counts).toMatchObject({ imported: 1_498, refused: 2 });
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
  expect(await scene.run()).toEqual({ ...result, importedNow: 0 });
  appendFileSync(scene.path, "\n1501");
  await expect(scene.run()).rejects.toThrow("1500 of 1501 rows were imported before");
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
  expect(await scene.run({ serviceVersion: "1" })).toEqual({ ...result, importedNow: 0 });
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

const SKIP = { skipImported: true };

test.for(["cluster", "folder"])(
  "the %s alone knows the rows of a corrected, sorted and longer file",
  async (place) => {
    const scene = Object.assign(new Scene(), { refuses: [300, 1_400] });
    if (place === "folder")
      scene.note = async (_name, _roles, text) => ({ ok: true, result: Buffer.from(text) });
    await scene.killAfter(20);
    await scene.run();
    Object.assign(scene, { caller: "bob", refuses: [] });
    const rows = [...NUMBERS, 1_501].reverse();
    const path = place === "folder" ? scene.path : undefined;
    await expect(scene.load(rows, {}, path)).rejects.toThrow("1498 of 1501 rows were imported before");
    expect(await scene.load(rows, SKIP, path)).toMatchObject({ importedNow: 3, skipped: 1_498, refused: 0 });
    expect(scene.stored.slice(1_498)).toEqual([1_501, 1_400, 300]);
    expect(readdirSync(scene.folder).includes("rows.refused.1.jsonl")).toBe(place === "folder");
  },
);

test("equal rows all run, a further one is new, and a repetition runs once", async () => {
  const scene = new Scene();
  await scene.load([5, 5], {}, scene.path);
  expect(await scene.load([5, 5])).toMatchObject({ imported: 2, importedNow: 0 });
  expect(await scene.load([5, 5, 5], SKIP, scene.path)).toMatchObject({ importedNow: 1, skipped: 2 });
  for (const importedNow of [3, 0])
    expect(await scene.run({ repeatImported: true })).toMatchObject({ importedNow, repeated: 3 });
  await expect(scene.load([6], {}, scene.path)).rejects.toThrow(/of other values.* is complete/);
  expect(scene.stored).toHaveLength(6);
});

test("a new name repeats rows if the user accepts that, and a corrected file under the same name needs a choice", async () => {
  const scene = new Scene();
  await scene.load([2, 3], { name: "may" });
  await expect(scene.load([2, 3], { name: "june" })).rejects.toThrow("--accept repeats");
  const june: ImportOptions = { name: "june", accept: ["repeats"] };
  await scene.load([2, 3], june, scene.path);
  expect(await scene.load([2, 3], june)).toMatchObject({ importedNow: 0 });
  for (const path of [undefined, scene.path])
    await expect(scene.load([2, 3, 4], june, path)).rejects.toThrow("2 of 3 rows were imported before");
  await scene.run({ ...june, ...SKIP });
  expect(scene.stored).toEqual([2, 3, 2, 3, 4]);
});

/** Leaves only what version 0.7.0 wrote. */
function dropNotes({ notes, folder, path }: Scene): void {
  notes.clear();
  for (const name of readdirSync(folder)) if (name.endsWith(".imported")) rmSync(join(folder, name));
  const { choice: _, ...saved } = JSON.parse(readFileSync(`${path}.import.json`, "utf8"));
  writeFileSync(`${path}.import.json`, JSON.stringify(saved));
}

test.for(["beside it", "run again", "continued"])("a sheet of version 0.7.0 is known if %s", async (way) => {
  const scene = Object.assign(new Scene(), { refuses: [300] });
  await (way === "continued" ? scene.killAfter(268) : scene.run());
  dropNotes(scene);
  if (way !== "beside it") await scene.run();
  scene.refuses = [];
  const path = way === "beside it" ? join(scene.folder, "corrected.jsonl") : scene.path;
  expect(await scene.load([1_501, ...NUMBERS], SKIP, path)).toMatchObject({ skipped: 1_499 });
  expect(scene.stored.slice(1_499)).toEqual([1_501, 300]);
});

test("rows of version 0.7.0 are uncertain without the refused ones, and unknown without the sheet", async () => {
  const scene = Object.assign(new Scene(), { refuses: [3] });
  await scene.load([2, 3], {}, scene.path);
  dropNotes(scene);
  rmSync(join(scene.folder, "rows.refused.jsonl"));
  await expect(scene.load([2, 4], { out: scene.folder }, `${scene.path}.jsonl`)).rejects.toThrow("may have");
  await expect(scene.load([2, 4], {}, scene.path)).rejects.toThrow("of other values");
  for (const choice of [SKIP, {}])
    await expect(scene.run({ ...choice, name: "again" })).rejects.toThrow("--accept earlier-imports");
  expect(scene.lines.at(-1)).toContain("put that sheet back");
  expect(scene.stored).toEqual([2]);
});

test("a row that was saved in another way is the same row", async () => {
  const scene = new Scene();
  await scene.load([{ a: "é\nx", b: 1 }]);
  await expect(scene.load([{ b: 1, c: null, a: "e\u0301\r\nx " }])).rejects.toThrow("1 of 1 row was");
});

test("an identity finds a changed row, also for a colleague who does not name it", async () => {
  const scene = new Scene();
  const byId = { identity: ["id"] };
  await expect(scene.load([{ id: 1 }, { id: 1, sum: 2 }], byId)).rejects.toThrow(
    'rows 1 and 2 have the same "id"',
  );
  await expect(scene.load([{ sum: 2 }], byId)).rejects.toThrow('row 1 has no "id"');
  await scene.load([{ id: 1, sum: 1 }], byId);
  expect(await scene.load([{ id: 2 }, { id: 1, sum: 2 }], SKIP)).toMatchObject({ imported: 1, skipped: 1 });
  expect(scene.lines).toContain("1 row imported before with other values: row 2");
  await expect(scene.load([{ id: 2 }], byId)).rejects.toThrow("imported before");
  for (const options of [byId, { ...byId, ...SKIP }])
    await expect(scene.load([{ id: 2, sum: 3 }], options)).rejects.toThrow("--accept earlier-imports");
  expect(scene.lines.join()).toContain("imported without this --identity");
  const accepted = await scene.load([{ id: 3 }], { ...byId, accept: ["earlier-imports"] });
  expect(accepted.imported).toBe(1);
});

test("a doubt stops a new and a continued import, and not the answer that an import is complete", async () => {
  const scene = new Scene();
  const row = { type: "object", properties: { account: { type: "string" } } };
  Object.assign(scene.service.functions[0] ?? {}, { arguments: { type: "array", items: row } });
  const path = join(scene.folder, "rows.csv");
  writeFileSync(path, "account\nann\nTotal\n");
  await expect(scene.run({}, path)).rejects.toThrow("--accept totals");
  expect([scene.sent, scene.notes.size]).toEqual([0, 0]);
  scene.killAt = 2;
  await expect(scene.run({ accept: ["totals"] }, path)).rejects.toThrow("killed");
  scene.killAt = Number.POSITIVE_INFINITY;
  await expect(scene.run({}, path)).rejects.toThrow("--accept totals");
  expect(scene.sent).toBe(2);
  await scene.run({ accept: ["totals"] }, path);
  expect(await scene.run({}, path)).toMatchObject({ imported: 2, importedNow: 0 });
});

test("a file keeps its identity for rows that are appended later", async () => {
  const scene = new Scene();
  await scene.load([{ id: 1 }], { identity: ["id"] }, scene.path);
  for (const sum of [1, 2]) await scene.load([{ id: 1 }, { id: 2, sum }], SKIP, scene.path);
  expect(scene.stored).toEqual([{ id: 1 }, { id: 2, sum: 1 }]);
});

test("a dry run names a missing folder of notes", async () => {
  const target = new Scene();
  const options = { ...SKIP, command: "add", out: join(target.folder, "none") };
  const around = { target, reporter: SILENT, wait: async () => undefined };
  await expect(previewFile(target.path, options, around)).rejects.toThrow("none is missing");
});

test.for([2, 5])(
  "an import that is killed at call %i and overtaken by a colleague repeats no row",
  async (calls) => {
    const scene = new Scene();
    const rows = NUMBERS.toReversed();
    const { path } = new Scene();
    await scene.killAfter(calls);
    expect(await scene.load(rows, SKIP, path)).toMatchObject({
      imported: 500,
      uncertain: calls === 2 ? 1_000 : 750,
    });
    await expect(scene.run()).rejects.toThrow("were imported before");
    await scene.run(SKIP);
    expect(await scene.run(SKIP, path)).toMatchObject({ skipped: 1_500, uncertain: 0 });
    expect(scene.stored.sort((a, b) => a - b)).toEqual(NUMBERS);
  },
);

test("a killed import that skips rows continues with the same rows", async () => {
  const scene = new Scene();
  await scene.load([2, 700]);
  scene.killAt = scene.sent + 5;
  await expect(scene.run(SKIP)).rejects.toThrow("killed");
  scene.killAt = Number.POSITIVE_INFINITY;
  expect(await scene.run()).toMatchObject({ imported: 1_498, importedNow: 966, skipped: 2 });
  expect(scene.stored.sort((a, b) => a - b)).toEqual(NUMBERS);
});

test("of two simultaneous imports with a common row, one stops", async () => {
  const scene = new Scene();
  const send = scene.send.bind(scene);
  vi.spyOn(scene, "send").mockImplementationOnce((...marker) =>
    scene.load([3, 4]).then(() => send(...marker)),
  );
  await expect(scene.load([2, 3])).rejects.toThrow("another import is sending row 2 too");
  expect(scene.stored).toEqual([3, 4]);
});

test("the cluster's notes are read for 30 days, past a note of nonsense", async () => {
  const scene = new Scene();
  const now = vi.spyOn(Date, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  scene.notes.set("0 0 add", '{"run":1}');
  await scene.load([2]);
  scene.records.clear();
  now.mockReturnValue(30 * 86_400_000);
  await expect(scene.load([2])).rejects.toThrow("imported before");
});
