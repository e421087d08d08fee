import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { afterAll, expect, onTestFailed, onTestFinished, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { until } from "../support/until.ts";

const BOXES = 3_000;
const VERSIONS = `
import { collection, defineService } from "destiny";
const set = ({ kilos }, [key, value], { emit }) => (kilos.set(key, value), emit("weighed", key));
const fill = ({ kilos }) => { for (let box = 0; box < ${BOXES}; box++) kilos.set("box-" + box, "5"); };
const common = { name: "weights", collections: { kilos: collection() }, commands: { set, fill } };
const v1 = defineService(common);
`;
const SECOND =
  "defineService({ ...common, version: 2, previous: v1, convertsFrom: 1, convertEach: { kilos: (text) => JSON.parse(text) } })";

const folder = mkdtempSync(join(tmpdir(), "destiny-mirror-"));
const pathOf = (name: string): string => join(folder, name);
const program = pathOf("weights.mjs");
const key = pathOf("auditor.key");
const dir = pathOf("cluster");
mkdirSync(pathOf("node_modules"));
symlinkSync(join(CURRENT, "packages/destiny"), pathOf("node_modules/destiny"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stderr;
}

async function started(directory: string, ...flags: string[]): Promise<LocalCluster> {
  await run(
    "init",
    "--dir",
    directory,
    "--replicas",
    "3",
    "--protocol",
    "destiny",
    "--program",
    program,
    "--pin-program",
    ...flags,
  );
  const local = new LocalCluster(directory, { service: program });
  onTestFinished(() => local.stop());
  await local.start();
  return local;
}

const select = (file: string, sql: string) =>
  new DatabaseSync(pathOf(file)).prepare(sql).all().flatMap(Object.values);
const into = (file: string) => ["mirror", "--allow-code", "approved", "--to", pathOf(file)];
const set = (name: string, value: unknown) => run("call", "set", JSON.stringify([name, value]), "--dir", dir);
const shows = (sql: string) => until(sql, () => select("live", `select 1 from ${sql}`).length > 0);

test("a mirror follows versions and members, and begins from exports", { timeout: 600_000 }, async () => {
  writeFileSync(program, `${VERSIONS}export default v1;`);
  const local = await started(dir, "--auditor", createClientKey(key));
  copyFileSync(join(dir, "client.json"), pathOf("client.json"));
  const asAuditor = ["--connect", pathOf("client.json"), "--key", key];
  await run("call", "fill", "--dir", dir);
  await set("crate", "5");
  expect((await destiny(...into("live"), "--dir", dir, "--key", join(dir, "client.key"))).stderr).toContain(
    "may not read the history",
  );
  expect((await destiny("mirror", "--to", pathOf("live"), ...asAuditor)).stderr).toContain("--allow-code");
  await run("versions", pathOf("live-state/followed"));
  await run(...into("paused"), ...asAuditor, "--once");
  const mirror = new Command([...into("live"), ...asAuditor, "--keep-history"]);
  onTestFailed(() => void process.stderr.write(mirror.stderr));
  onTestFinished(() => void mirror.child.kill());
  await shows("kilos where _key = 'crate'");

  writeFileSync(program, `${VERSIONS}export default ${SECOND};`);
  for (const id of [0, 1, 2]) await local.stopReplica(id).then(() => local.startReplica(id));
  await run("upgrade", "--dir", dir, "--program", program);
  await shows("destiny_mirror where version = '2'");
  expect(select("live", "select value, count(*) from kilos group by 1")).toEqual(["5", BOXES + 1]);

  await local.replace(2);
  await set("crate", 12);
  await shows("kilos where value = '12'");
  expect(await mirror.interrupt()).toMatchObject({ code: 0 });
  await set("sack", 1);
  expect(await run(...into("live"), ...asAuditor, "--once")).not.toContain("all rows");
  expect(select("live", "select 1 from destiny_unreadable union select 2 from destiny_gaps")).toEqual([]);
  expect(select("live", "select command from destiny_events")).toEqual(["set", "set", "set"]);
  const history = `select value, command from destiny_history natural join destiny_calls where key = '"box-7"' order by call`;
  expect(select("live", history)).toEqual(['"5"', "fill", "5", null]);

  await Promise.all([0, 1, 2].map((id) => local.stopReplica(id)));
  for (const name of readdirSync(dir, { recursive: true, encoding: "utf8" }))
    if (/audit-\d+\.log$/.test(name)) rmSync(join(dir, name));
  await Promise.all([0, 1, 2].map((id) => local.startReplica(id)));
  expect(await run(...into("paused"), ...asAuditor, "--once")).toContain("continues from a new export");
  expect(select("paused", "select count(*) from destiny_gaps")).toEqual([1]);
  await run("export", "--dir", dir, "--out", pathOf("backup"));
  await local.stop();
  await run(...into("offline"), pathOf("backup"), "--dir", dir);
  await started(pathOf("restored"), "--from", pathOf("backup"), "--cluster", dir, "--keep-keys");
  const ofRestored = ["--dir", pathOf("restored"), "--key", key, "--once"];
  expect((await destiny(...into("live"), ...ofRestored)).stderr).toContain(
    "restored from an export is another one",
  );
  await run(...into("anew"), ...ofRestored);
  for (const file of ["paused", "offline", "anew"])
    for (const sql of [
      "select * from kilos order by 1",
      "select type, data from destiny_events order by number",
    ])
      expect(select(file, sql), file).toEqual(select("live", sql));
});
