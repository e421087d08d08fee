import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { readSignInSettings } from "@destiny/gateway/sign-in/settings";
import { createClientKey, readExposedClientId } from "@destiny/node/configuration/key-files";
import { addKeyToFile } from "@destiny/node/configuration/sealing-file";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { DirectoryLock } from "@destiny/node/store/file/directory-lock";
import { createOrganisation } from "@destiny/operator/founding/create-organisation";
import { createMachine } from "@destiny/operator/init/create-machine";
import { encodeVersion } from "@destiny/runtime/program/version-file/version-file";
import { FoundingBed, filesIn } from "@destiny/testkit/node/founding-bed";
import { afterAll, describe, expect, test } from "vitest";
import { installPart } from "./install-part.ts";
import { installReplica } from "./install-replica.ts";
import { PLACES } from "./system.ts";
import { writeBelow } from "./units.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());
const others = await bed.founders(3);

async function newPlan(project = bed.fresh()) {
  const root = bed.fresh();
  const config = join(project, "replica");
  writeBelow(project, "node_modules/.bin/destiny", "first");
  chmodSync(join(project, "node_modules/.bin/destiny"), 0o777);
  await createOrganisation({ directory: config, host: "a.example.org" }, "Acme", join(project, "keys"));
  await bed.assemble([config, ...others], { directory: join(project, "cluster") });
  return { project, root, config, genesis: join(project, "cluster/genesis.json") };
}

test("a mistake is named before anything changes", async () => {
  const plan = await newPlan();
  const { project, root, config } = plan;
  const refuses = (more: object, text: string) =>
    expect(installReplica({ ...plan, ...more })).rejects.toThrow(text);
  await refuses({ project: config }, "run npm ci");
  await refuses({ config: undefined }, "with --config");
  await refuses({ genesis: undefined }, "destiny accept");
  await refuses({ genesis: (await newPlan()).genesis }, "does not have the card");
  await refuses({ auditorKey: join(project, "keys/admin.key") }, "must not stay on a server");
  await refuses({ auditorKey: join(project, "keys/client.key") }, "no auditor's key");
  mkdirSync(join(config, "data"));
  const lock = DirectoryLock.take(join(config, "data"));
  await refuses({}, "in use by another process");
  lock.release();
  symlinkSync("../keys", join(project, "node_modules/destiny"));
  await refuses({}, `is a link to ${join(project, "keys")}`);
  expect([root, join(config, "genesis.json")].filter(existsSync)).toEqual([]);
  writeBelow(root, "opt/destiny/ledger.ts", "");
  await refuses({}, "was not made by this command");
});

test("the warnings of accept come before anything changes, and cards are compared", async () => {
  const plan = await newPlan();
  const warnings: string[] = [];
  const cards = [plan.config, ...others];
  const auditorKey = join(plan.project, "keys/client.key");
  const warn = (warning: string): void => void warnings.push(warning);
  const directory = bed.fresh();
  await bed.assemble(cards, { directory, history: { readers: "clients", auditors: [] } });
  const genesis = join(directory, "genesis.json");
  await expect(installReplica({ ...plan, genesis, cards, auditorKey, warn })).rejects.toThrow(
    "no auditor's key",
  );
  expect(warnings.join()).toMatch(/One administrator can replace.*The history is open/);
  await expect(installReplica({ ...plan, cards: others })).rejects.toThrow("has none of the 3 cards");
});

test("a folder that the installation would break is refused", async () => {
  const plan = await newPlan();
  const { project, root, config } = plan;
  mkdirSync(join(project, "disk"));
  symlinkSync("../disk", join(config, "data"));
  await expect(installReplica(plan)).rejects.toThrow("is a link to ../disk");
  rmSync(join(config, "data"));
  mkdirSync(join(root, PLACES.replica, "lost+found"), { recursive: true });
  await expect(installReplica(plan)).rejects.toThrow("mount the volume at");
  expect(existsSync(join(config, "genesis.json"))).toBe(false);
});

test("keys in the folder of the installed code are never deleted with that code", async () => {
  const root = bed.fresh();
  const plan = { ...(await newPlan(join(root, PLACES.code))), root };
  writeBelow(plan.project, ".installed", "");
  await expect(installReplica(plan)).rejects.toThrow("which this command replaces");
  const { project } = await newPlan();
  await expect(installReplica({ ...plan, project })).rejects.toThrow("which this command replaces");
});

describe.runIf(spawnSync("systemd-sysusers", ["--version"]).status === 0)("with systemd's tools", () => {
  test("only Destiny, its dependencies and the version file are installed, and that file is not run", async () => {
    const plan = await newPlan();
    const { root, project } = plan;
    const needed = {
      "node_modules/destiny/package.json": {
        dependencies: { "@a/b": "1" },
        optionalDependencies: { absent: "1" },
      },
      "node_modules/@a/b/package.json": { dependencies: { nested: "1" } },
      "node_modules/@a/b/node_modules/nested/package.json": { dependencies: { deep: "1" } },
      "node_modules/deep/package.json": {},
    };
    for (const [path, manifest] of Object.entries({ ...needed, "node_modules/nested/package.json": {} }))
      writeBelow(project, path, JSON.stringify(manifest));
    symlinkSync("../keys", join(project, "node_modules/workspace"));
    const text = encodeVersion(KEY_VALUE, [
      { path: "/a.js", content: "throw 1;", exports: null, imports: {} },
    ]);
    writeBelow(project, "built.json", text);
    await installReplica({ ...plan, program: join(project, "built.json") });
    expect([...filesIn(join(root, PLACES.code)).keys()].sort()).toEqual(
      [".installed", "node_modules/.bin/destiny", "version.json", ...Object.keys(needed)].sort(),
    );
    const read = (...path: string[]): string => readFileSync(join(root, ...path), "utf8");
    expect(read(PLACES.code, "version.json")).toBe(text);
    expect(read(PLACES.units, "destiny@replica.service")).toContain('--program "/opt/destiny/version.json"');
  });

  test("a new machine gets its future auditor's key, with a warning while that key cannot export", async () => {
    const { project, root, genesis } = await newPlan();
    const plan = { project, root, config: bed.fresh() };
    const cluster = { genesis: readGenesis(genesis), handovers: [] };
    await createMachine({ directory: plan.config, host: "d.example.org", cluster });
    const withKey = (path: string) => installReplica({ ...plan, auditorKey: join(project, path) });
    await expect(withKey("keys/client.key")).rejects.toThrow("no auditor's key");
    const warnings = [expect.stringContaining(createClientKey(join(plan.config, "auditor.key")))];
    expect(await installReplica(plan)).toMatchObject({ warnings, units: { length: 3 } });
    expect(await installReplica(plan)).toMatchObject({ warnings });
    expect(await withKey("replica/auditor.key")).toMatchObject({ warnings: [] });
  });

  test("a replica without an auditor's key gets one for its backup and its follower", async () => {
    const plan = await newPlan();
    rmSync(join(plan.config, "auditor.key"));
    const { units, warnings } = await installReplica(plan);
    const read = (...path: string[]): string => readFileSync(join(plan.root, ...path), "utf8");
    expect(warnings.at(-1)).toContain(readExposedClientId(join(plan.root, PLACES.backupKey)));
    expect(units).toContain("destiny-follow.service");
    for (const unit of ["destiny-export.service", "destiny-follow.service"])
      expect(read(PLACES.units, unit)).toContain(`--key ${PLACES.backupKey}`);
    expect(read(PLACES.monitoring, "follower.json")).toContain("7105");
    expect((await installReplica({ ...plan, follower: false })).warnings).toEqual(warnings);
  });

  test("a mirror beside a replica keeps its settings, and leaves the replica running", async () => {
    const plan = await newPlan();
    const { root, project } = plan;
    const mirror = { root, project, part: "mirror" } as const;
    const refuses = (more: object, text: string) =>
      expect(installPart({ ...mirror, ...more })).rejects.toThrow(text);
    await refuses({}, "with --connect");
    await installReplica(plan);
    const key = join(project, "keys/admin.key");
    const passwordFile = join(project, "password");
    writeBelow(project, "password", 'a"$b\r\n', 0o600);
    writeBelow(project, "token", "t".repeat(32), 0o600);
    await refuses({ auditorKey: key }, "must not stay on a server");
    await refuses({ part: "gateway", key, tokenFile: join(project, "token") }, "must not stay on a server");
    await refuses({ to: "/home/a.db" }, "only in /var/lib/destiny-mirror");
    const settings = "/etc/destiny/mirror.env";
    writeBelow(root, settings, 'FLAGS="a \\\n b"\nOWN=1');
    await installPart({
      ...mirror,
      to: "postgres://db/a",
      passwordFile,
      flags: ["--keep-history"],
      metrics: { host: "::1", port: 9 },
    });
    const verbs: unknown[] = [];
    await refuses({ systemctl: (verb: string) => String(verbs.push(verb)) }, "journalctl -u destiny-mirror");
    expect(verbs).toEqual(["daemon-reload", "restart", "show"]);
    expect(readFileSync(join(root, settings), "utf8")).toBe(
      'OWN=1\nDESTINY_MIRROR_TO="postgres://db/a"\nPGPASSWORD="a\\"\\$b"\nMETRICS="--metrics [::1]:9"\nFLAGS="--keep-history"\n',
    );
    expect(statSync(join(root, settings)).mode & 0o777).toBe(0o600);
    writeBelow(project, "node_modules/destiny/package.json", '{"version":"9.0.0"}');
    await refuses({}, "first repeat destiny install");
  });

  test("a gateway on a machine of its own gets its user and secrets, and no link in its folder is followed", async () => {
    const { root, project } = await newPlan();
    const signIn = join(project, "sign-in.json");
    const connect = join(project, "cluster/client.json");
    const files = { issuerFile: "keys/issuer.key", clientSecretFile: "secret", usersFile: "../staff" };
    writeBelow(project, "secret", "s", 0o600);
    writeBelow(
      project,
      "sign-in.json",
      JSON.stringify({
        ...files,
        provider: "http://127.0.0.1",
        clientId: "a",
        audience: "b",
        roles: { a: ["b"] },
      }),
    );
    const plan = { root, project, signIn, connect, part: "gateway" } as const;
    const folder = join(root, (await installPart(plan)).folder);
    expect(readFileSync(join(root, "etc/passwd"), "utf8")).toContain("destiny-gateway:");
    rmSync(join(folder, "issuer.key"));
    symlinkSync(join(project, "secret"), join(folder, "issuer.key"));
    await installPart(plan);
    expect(readFileSync(join(project, "secret"), "utf8")).toBe("s");
    expect(readSignInSettings(join(folder, "sign-in.json"))).toMatchObject({
      issuerFile: join(folder, "issuer.key"),
      clientSecret: "s",
      usersFile: join(folder, "issuer.key.users"),
    });
    await expect(installPart({ ...plan, part: "follower" })).rejects.toThrow("--auditor-key");
    const other = join((await newPlan()).project, "cluster/client.json");
    await expect(installPart({ ...plan, connect: other })).rejects.toThrow("another cluster");
    expect(readFileSync(join(folder, "sealing.key"))).toEqual(
      readFileSync(join(project, "keys/sealing.key")),
    );
    await addKeyToFile(join(folder, "sealing.key"));
    await expect(installPart(plan)).rejects.toThrow("that the new file lacks");
  });

  test("a gateway with a key gets its receivers in a secret file, and keeps them at a repetition", async () => {
    const { root, project } = await newPlan();
    const [key, tokenFile, deliver] = ["org.key", "token", "deliver.json"].map((name) => join(project, name));
    const erp = { url: "http://127.0.0.1:9/", secret: `whsec_${Buffer.alloc(32).toString("base64")}` };
    createClientKey(join(project, "org.key"));
    writeBelow(project, "token", `${"t".repeat(32)}\n`, 0o600);
    writeBelow(project, "deliver.json", JSON.stringify({ erp: { ...erp, secret: "short" } }), 0o600);
    const connect = join(project, "cluster/client.json");
    const plan = { root, project, key, tokenFile, connect, part: "gateway" } as const;
    await expect(installPart({ ...plan, deliver })).rejects.toThrow('"erp.secret"');
    writeBelow(project, "deliver.json", JSON.stringify({ erp }), 0o600);
    await installPart({ ...plan, deliver });
    const { folder, settings } = await installPart(plan);
    expect(readFileSync(join(root, settings), "utf8")).toContain('DESTINY_GATEWAY_DELIVER="deliver.json"');
    expect(JSON.parse(readFileSync(join(root, folder, "deliver.json"), "utf8"))).toEqual({ erp });
    expect(statSync(join(root, folder, "deliver.json")).mode & 0o777).toBe(0o600);
  });

  test("a repetition replaces the code while the replica is stopped, and keeps its folder", async () => {
    const plan = await newPlan();
    const { root, project } = plan;
    const command = join(root, PLACES.code, "node_modules/.bin/destiny");
    writeBelow(root, "opt/destiny.new/notes", "");
    await expect(installReplica({ ...plan, systemctl: () => "failed" })).rejects.toThrow("journalctl");
    expect(existsSync(join(root, "opt/destiny.new/notes"))).toBe(true);
    expect(statSync(command).mode & 0o777).toBe(0o755);
    const before = filesIn(join(root, PLACES.replica));
    expect([...before.keys()]).not.toContain("auditor.key");

    writeBelow(project, "node_modules/.bin/destiny", "second");
    const calls: string[] = [];
    const systemctl = (...[verb]: readonly string[]): string => {
      calls.push(`${verb} ${readFileSync(command, "utf8")}`);
      if (verb === "start") writeBelow(root, join(PLACES.replica, "data.access"), "");
      return "running";
    };
    expect(await installReplica({ ...plan, systemctl })).toMatchObject({
      isNew: false,
      state: "running",
      units: ["destiny@replica.service", "destiny-export.timer", "destiny-follow.service"],
    });
    expect(calls).toEqual([
      "daemon-reload first",
      "stop first",
      "try-restart second",
      "start second",
      "show second",
    ]);
    expect(filesIn(join(root, PLACES.replica))).toEqual(before.set("data.access", ""));
    expect([...filesIn(join(root, PLACES.code)).keys()]).toEqual([".installed", "node_modules/.bin/destiny"]);

    const other = await newPlan();
    await expect(installReplica({ ...other, root })).rejects.toThrow("has a replica already");
    await expect(installReplica({ ...plan, genesis: other.genesis })).rejects.toThrow("another cluster");

    const read = (place: string): string => readFileSync(join(root, place), "utf8");
    const description = read(PLACES.description);
    const writable = join(PLACES.replica, "genesis.json");
    writeBelow(root, writable, read(writable).replaceAll("a.example.org", "b.example.org"));
    await installReplica({ project, root });
    writeBelow(root, writable, readFileSync(other.genesis, "utf8"));
    await expect(installReplica({ project, root })).rejects.toThrow("another cluster");
    expect(read(PLACES.description)).toBe(description);

    const edited = readFileSync(plan.genesis, "utf8").replaceAll("a.example.org", "c.example.org");
    for (const place of [writable, "edited.json"]) writeBelow(root, place, edited);
    await installReplica({ project, root, genesis: join(root, "edited.json") });
    expect(read(PLACES.description)).toContain("c.example.org");
  });
});
