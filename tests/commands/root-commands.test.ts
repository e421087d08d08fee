import { spawnSync } from "node:child_process";
import {
  chownSync,
  existsSync,
  lchownSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readProtocolMemory, writeProtocolMemory } from "@destiny/node/configuration/protocol-memory";
import { rememberedProgram, writeServiceMemory } from "@destiny/node/configuration/service-memory";
import { type GivenProgram, loadCopy } from "@destiny/runtime/upgrades/approval/program-copy";
import { editsFileOf, readEdits } from "@destiny/runtime/upgrades/edits/edits-file";
import { defineService } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const USER = 4_242;
const REFUSAL = `belongs to user ${USER}`;
const IS_ROOT = process.getuid?.() === 0;

/** Root can act as another user only if that user can read Node and this checkout. */
const CAN_BECOME_USER =
  IS_ROOT &&
  spawnSync(process.execPath, ["--check", join(import.meta.dirname, "../../bin/destiny.mjs")], {
    uid: USER,
    gid: USER,
    cwd: "/",
  }).status === 0;

/** A folder of this user, in a folder that everybody may enter. */
function folderOf(uid: number): string {
  const folder = mkdtempSync(join(tmpdir(), "destiny-owner-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  chownSync(folder, uid, uid);
  return folder;
}

function ownersIn(folder: string): Set<string> {
  const entries = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) =>
    lstatSync(join(folder, name)),
  );
  return new Set(entries.map(({ uid, gid }) => `${uid}:${gid}`));
}

test.runIf(CAN_BECOME_USER)("root leaves in another user's folder only files of that user", async () => {
  const home = folderOf(USER);
  const replica = join(home, "cluster/replica-0");
  await succeeds("init", "--replicas", "3", "--protocol", "destiny", "--dir", join(home, "cluster"));
  await succeeds("key", "new", join(home, "own.key"));
  const start = new Command(["start", "--config", replica]);
  onTestFinished(() => void start.child.kill("SIGKILL"));
  await until("the replica runs", () => start.stderr.includes('"threads"'));
  const status = readFileSync(`/proc/${start.child.pid}/status`, "utf8");
  start.child.kill("SIGTERM");
  await start.end();
  await succeeds("compact", replica);

  for (const ids of ["Uid", "Gid", "Groups"])
    expect(status).toMatch(new RegExp(`^${ids}:(\\s+${USER})+\\s*$`, "m"));
  expect(start.stderr).toContain(`${REFUSAL}, so this command runs as that user`);
  expect(ownersIn(home)).toEqual(new Set([`${USER}:${USER}`]));

  const backup = join(folderOf(USER + 1), "backup");
  const refused = { code: 2, stderr: expect.stringContaining("name the folders of one user only") };
  expect(await destiny("export", "--config", replica, "--out", backup)).toMatchObject(refused);
  expect(await destiny("lock", "name", "--dir", join(home, "cluster"), "--", "true")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`sudo -u '#${USER}'`),
  });
});

test.runIf(CAN_BECOME_USER)(
  "a file that only root can read is named, with the user who needs it",
  async () => {
    const list = join(folderOf(0), "clients.txt");
    writeFileSync(list, "");
    expect(await destiny("init", "--clients", list, "--dir", join(folderOf(USER), "cluster"))).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(`runs as that user, who cannot read ${list}`),
    });
  },
);

test.runIf(IS_ROOT)("another user's link does not lead root's rights into root's folder", async () => {
  const target = folderOf(0);
  const link = join(folderOf(USER), "keys");
  symlinkSync(target, link);
  lchownSync(link, USER, USER);
  expect(await destiny("key", "new", join(link, "own.key"))).toMatchObject({ code: 2 });
  expect(readdirSync(target)).toEqual([]);
});

test.runIf(IS_ROOT)("root runs no code that another user's file holds or names", async () => {
  const cluster = await TestCluster.make({ replicas: 3 });
  onTestFinished(() => cluster.close());
  const folder = cluster.local.replicaDirectory(0);
  const at = (name: string): string => join(folder, name);
  const program = at("other.mjs");
  writeFileSync(program, `import fs from "node:fs"; fs.writeFileSync(${JSON.stringify(at("ran"))}, "");`);
  writeServiceMemory(folder, { service: null, program });
  writeProtocolMemory(folder, program);
  expect(rememberedProgram(folder)).toBe(program);

  const copies = [at("approved-program.json"), editsFileOf(folder)];
  for (const path of copies) writeFileSync(path, "{}");
  for (const path of [at("service.json"), at("protocol.json"), ...copies]) chownSync(path, USER, USER);
  for (const command of [["start"], ["export", "--out", at("rescue")]]) {
    const refused = { code: 2, stderr: expect.stringContaining(REFUSAL) };
    expect(await destiny(...command, "--config", folder)).toMatchObject(refused);
  }
  expect(existsSync(at("ran"))).toBe(false);
  expect(() => readProtocolMemory(folder)).toThrow(REFUSAL);
  expect(() => readEdits(editsFileOf(folder))).toThrow(REFUSAL);
  const parts = { name: "empty", initial: () => ({}), commands: { run: () => null } };
  const later = defineService({ ...parts, version: 2, previous: defineService({ ...parts, version: 1 }) });
  await expect(loadCopy(folder, { program: later } as unknown as GivenProgram)).rejects.toThrow(REFUSAL);

  renameSync(at("service.json"), at("linked.json"));
  chownSync(at("linked.json"), 0, 0);
  symlinkSync("linked.json", at("service.json"));
  lchownSync(at("service.json"), USER, USER);
  expect(() => rememberedProgram(folder)).toThrow(REFUSAL);
});
