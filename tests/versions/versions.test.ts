// A team edits one service in place through three versions. The tests share one cluster, and run in this order.
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readExportedVersions } from "@destiny/operator/export/exported-versions";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { loadVersion } from "destiny/testing";
import { afterAll, describe, expect, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { shopService } from "../support/services/shop-service.ts";
import { run } from "../support/shell.ts";
import { until } from "../support/until.ts";

const ROWS = 3_000;
const folder = mkdtempSync(join(tmpdir(), "destiny-versions-"));
const at = (path: string): string => join(folder, path);
const fileOf = (version: number): string => at(`app/versions/shop-${version}.json`);
const SOURCE = at("app/shop.mjs");
const INSTALLED = at("server/version.json");
const CHANGE = at("change.json");
const HISTORY = at("history");
const BACKUP = at("backup");
const WHERE = ["--dir", at("cluster")];
const EFFECTS = /converts each entry.*: rows, sums\n.*builds before the switch: unique index rows.byN\n/;
const DUPLICATES = 'the entries "row7" and "twin" of rows have the same key in the unique index byN';

const commands: Command[] = [];
let cluster: LocalCluster;
let db: Awaited<ReturnType<typeof connect>>;
let first: Awaited<ReturnType<typeof loadVersion<"put" | "fill" | "find" | "stock">>>;

afterAll(async () => {
  await Promise.all(commands.map((each) => each.interrupt()));
  await db?.close();
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Saves as many editors do, by renaming. */
function save(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at("saving"), text);
  renameSync(at("saving"), at(path));
}

function inBackground(...args: string[]): Command {
  const command = new Command(args);
  commands.push(command);
  return command;
}

/** Waits until a command writes this text to standard error, from now on. */
function untilSaid(command: Command, text: string): Promise<void> {
  const before = command.stderr.length;
  return until(text, () => expect(command.stderr.slice(before)).toContain(text) !== null);
}

const sell = async (version: number): Promise<number> =>
  Number(await succeeds("call", "sell", "10", "--service-version", String(version), ...WHERE));

describe("building", () => {
  test("a built version is not replaced by other code, and the next one lists what differs", async () => {
    save("app/node_modules/money/index.js", 'exports.tax = require("./t" + "ax.js");');
    save("app/node_modules/money/tax.js", "module.exports = 2;");
    symlinkSync(join(import.meta.dirname, "../../packages/destiny"), at("app/node_modules/destiny"));
    save("app/unused.cjs", "");
    save("app/fee.mjs", "export const FEE = (globalThis.fee ??= 1);");
    save("app/shop.mjs", shopService(1));
    await succeeds("build", SOURCE);

    // The second version must not find the global of the first.
    save("app/fee.mjs", "export const FEE = (globalThis.fee ??= 30);");
    save("app/node_modules/money/tax.js", "module.exports = 40;");
    expect(await destiny("build", SOURCE)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("raise the"),
    });
    save("app/shop.mjs", shopService(2).replace("convertsFrom: 1,", ""));
    expect(await destiny("build", SOURCE)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("write convertsFrom: 1"),
    });
    save("app/shop.mjs", shopService(2));
    const built = await succeeds("build", SOURCE);
    expect(built).toMatch(
      /changed {2}fee.mjs\n.*service's module\n.*node_modules\/money\/tax.js\n\nThe upgrade/,
    );
    expect(built).toMatch(EFFECTS);
    expect(built).toMatch(/clients of version 1 get OTHER_VERSION for these calls.*fill/);
  });

  test("a build says that an unchanged file without the mark for separate globals shares its globals", async () => {
    const file = JSON.parse(readFileSync(fileOf(2), "utf8"));
    save("earlier.json", JSON.stringify({ ...file, sources: { ...file.sources, globals: undefined } }));
    expect((await destiny("build", SOURCE, "--out", at("earlier.json"))).stderr).toContain(
      "an earlier Destiny has built",
    );
  });

  test("testService upgrades from the built version to the edited one", async () => {
    save(
      "app/try.mjs",
      `import { loadVersion, testService } from "destiny/testing";
      import shop from "./shop.mjs";
      const before = testService(await loadVersion("versions/shop-1.json"));
      const sell = (tested) => tested.client("a").sell(10);
      console.log(await sell(before), await sell(before.upgrade(shop, { steps: 0 })), await sell(before), await sell(testService(shop)));`,
    );
    expect(await run(at("app"), process.execPath, "try.mjs")).toContain("13 210 38 80");
  });
});

describe("upgrading", () => {
  let upgrade: Command;

  test("replicas that have only the second file run the first version, with its constant and its package", async () => {
    await succeeds(
      "init",
      "-n",
      "3",
      "--protocol",
      "destiny",
      "--pin-program",
      "--program",
      fileOf(1),
      ...WHERE,
    );
    cpSync(fileOf(2), INSTALLED);
    cluster = new LocalCluster(at("cluster"), { service: INSTALLED });
    await cluster.start();
    expect(await sell(1)).toBe(13);
    expect(existsSync(at("cluster/replica-0/program.cache"))).toBe(false);
  });

  test("approving runs nothing, shows the changed modules, and refuses other code", async () => {
    const drafted = await succeeds("upgrade", "--program", INSTALLED, "--out", CHANGE, ...WHERE);
    for (const shown of [drafted, await succeeds("approve", CHANGE, "--program", SOURCE, ...WHERE)])
      expect(shown).toContain("differ from the version in force:\n    changed  fee.mjs");
    save("app/node_modules/money/tax.js", `require("fs").writeFileSync(${JSON.stringify(at("ran"))}, "");`);
    expect(await destiny("approve", CHANGE, "--program", SOURCE, ...WHERE)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("changed node_modules/money/tax.js"),
    });
    expect(existsSync(at("ran"))).toBe(false);
    save("app/node_modules/money/tax.js", "module.exports = 40;");

    save("edited.json", readFileSync(CHANGE, "utf8").replace("./fee.mjs", "./other.mjs"));
    expect((await destiny("approve", at("edited.json"), ...WHERE)).stderr).toContain("lists other modules");
  });

  test("duplicates hold the approved upgrade back, and only the administrator is told which", async () => {
    db = await connect(at("cluster"), { timeoutMillis: 120_000, connectTimeoutMillis: 120_000 });
    first = await loadVersion(fileOf(1));
    for (let from = 0; from < ROWS; from += 500) await first(db).fill(from);
    await first(db).put(["twin", 7]);

    await untilSaid(inBackground("change", CHANGE, ...WHERE), DUPLICATES);
    const { stdout } = await destiny("status", "--json", ...WHERE);
    expect(stdout).toContain("duplicates in a unique index");
    expect(stdout).not.toContain("twin");
  });

  test("the history of a cancelled preparation can be audited and mirrored", async () => {
    await succeeds("change", "--cancel", ...WHERE);
    expect(await first(db).find(7)).toEqual(["row7", "twin", 14]);
    await succeeds("follow", "--once", "--out", HISTORY, ...WHERE);
    await succeeds("audit", HISTORY, "--allow-code", "approved", ...WHERE);
    await succeeds("mirror", "--once", "--allow-code", "approved", "--to", at("mirror.db"), ...WHERE);
  });

  test("an entry that does not fit the next version's schema holds the upgrade back until it is mended", async () => {
    await first(db).stock(-1);
    upgrade = inBackground("upgrade", "--program", INSTALLED, ...WHERE);
    await untilSaid(upgrade, "of stock does not fit its schema");
    expect((await destiny("status", "--json", ...WHERE)).stdout).not.toContain("nails");
    await Promise.all([untilSaid(upgrade, DUPLICATES), first(db).stock(1)]);
    expect(upgrade.stdout).toMatch(EFFECTS);
  });

  test("no call of the first version fails, from before a restart in the preparation until after the switch", async () => {
    await cluster.stopReplica(2);
    const refused = inBackground("start", "--config", at("cluster/replica-2"), "--program", fileOf(1));
    await untilSaid(refused, "first run destiny change --cancel");
    await refused.end();
    await first(db).put(["row8", -8]);
    await cluster.startReplica(2);
    await first(db).put(["twin", -7]);
    for (let n = ROWS; upgrade.child.exitCode === null; n += 1) {
      await first(db).put([`new${n}`, n]);
      expect([await first(db).find(n), await first(db).find(999)]).toEqual([
        [`new${n}`, n],
        ["row999", 999],
      ]);
    }
    expect(await upgrade.end()).toMatchObject({ code: 0, stdout: expect.stringContaining("is in force") });
    await expect(first(db).put(["twin", -8])).rejects.toMatchObject({ refusal: { code: "DUPLICATE_KEY" } });
    await expect(first(db).stock(-1)).rejects.toThrow("of stock does not fit its schema");
  });

  test("the upgrade converts old calls, old events, and in the background all entries", async () => {
    expect([await sell(2), await sell(1)]).toEqual([210, 38]);
    const sold: unknown[] = [];
    for await (const { version, data } of db.events(await loadVersion(fileOf(2))))
      if (sold.push([version, data]) === 3) break;
    expect(sold).toEqual([
      ["1", 100],
      ["2", 10],
      ["2", 100],
    ]);
    await until("the steps have ended", async () => !(await cluster.status(0)).conversions?.length);
    expect(await succeeds("data", "state", "rows", "row2999", ...WHERE)).toContain('"n": 29990');
  });
});

describe("the code that a cluster carries", () => {
  test("an auditor who has only the history checks both versions, after consenting to their code", async () => {
    await succeeds("follow", "--once", "--out", HISTORY, ...WHERE);
    const { code, stderr } = await destiny("audit", HISTORY, ...WHERE);
    expect(stderr).toMatch(/consent: version 1 [^)]*, approved\), version 2 [^)]*, approved\)/);
    expect(code).toBe(2);
    const digests = /--allow-code (\S+)/.exec(stderr)?.[1] ?? "";
    const report = await succeeds("audit", HISTORY, "--allow-code", digests, "--json", ...WHERE);
    expect(JSON.parse(report)).toMatchObject({ holds: true, versions: [{ version: "1" }, { version: "2" }] });
    await succeeds("mirror", "--once", "--allow-code", "approved", "--to", at("mirror.db"), ...WHERE);
  });

  test("a restore names the export's code, and takes it once the operator has unpacked it", async () => {
    await succeeds("export", "--out", BACKUP, ...WHERE);
    const init = ["init", "--from", BACKUP, "--cluster", at("cluster"), "--dir", at("restored")];
    expect((await destiny(...init)).stderr).toContain("--program code/shop-2.json");
    await succeeds("versions", BACKUP, "--out", at("code"), ...WHERE);
    expect(readFileSync(at("code/shop-1/fee.mjs"), "utf8")).toContain("fee ??= 1");
    await succeeds(...init, "--program", at("code/shop-2.json"));
  });

  test("an audit refuses changed code in a history", async () => {
    const [name] = readExportedVersions(BACKUP).keys();
    const forged = readFileSync(fileOf(1), "utf8").replace('"version": "1"', '"version": "2"');
    save(`history/version-files/${name}.json`, forged);
    expect(await destiny("audit", HISTORY, "--allow-code", "approved", ...WHERE)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('not the approved code of the service "shop", version 2'),
    });
  });

  test("a new member needs only the newest file, and the sources have the same digest", async () => {
    await db.close();
    await cluster.replace(2);
    await cluster.stop();
    cluster = new LocalCluster(at("cluster"), { service: SOURCE });
    await Promise.all([cluster.startReplica(1), cluster.startReplica(2)]);
    expect(await sell(2)).toBe(460);
  });
});

describe("destiny up --watch", () => {
  let up: Command;

  async function edit(path: string, text: string, expected: string): Promise<void> {
    const said = untilSaid(up, expected);
    save(path, text);
    await said;
  }

  test("raising the version saves the one before, and the first version's calls go on", async () => {
    await cluster.stop();
    rmSync(fileOf(2));
    up = inBackground("up", "--watch", "--program", SOURCE, ...WHERE);
    await untilSaid(up, "watching the files");
    const leftOver = shopService(2).replace("version: 2", "version: 3");
    await edit("app/shop.mjs", leftOver, "for version 1, which would run a second time");
    await edit("app/shop.mjs", shopService(3), "shop 3");
    expect(readFileSync(fileOf(2), "utf8")).toBe(readFileSync(INSTALLED, "utf8"));
    expect(await sell(1)).toBe(56.7);
  });

  test("a syntax error in an import is shown with its line, and the old code goes on", async () => {
    await edit("app/fee.mjs", "\nexport const = 1;", "fee.mjs:2");
    expect(await sell(3)).toBe(5_750);
  });

  test("a saved edit comes into force, and keeps the data", async () => {
    await edit("app/fee.mjs", "export const FEE = 200;", "the edit is in force");
    expect(await sell(3)).toBe(6_000);
  });

  test("a command's output and error are shown once", async () => {
    const { stderr } = await destiny("call", "complain", "--service-version", "3", ...WHERE);
    expect(stderr).toContain("the service threw a TypeError");
    await until("the error is shown", () => up.stderr.includes("the original text"));
    await up.interrupt();
    expect(up.stderr.match(/(?<=command complain by \w+ )(printed|failed):\n.*/g)).toEqual([
      "printed:\n  a complaint",
      "failed:\n  TypeError: the original text",
    ]);
  });
});
