import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import { expect, test } from "vitest";
import { openingError } from "./opening-errors.ts";

const MODULE = new URL("../store.ts", import.meta.url).href;

test.each([
  ["EACCES", /cannot be used: why. Start the replica as the user who owns the file/],
  ["EROFS", /mounted read-only/],
  ["ENOSPC", /The disk is full/],
  [12, /no more memory/], // LMDB gives ENOMEM so.
  [5, /The disk does not read or write/],
  ["ELOOP", /may well be sound: leave it where it is/],
  [-30_790, /may well be sound/], // MDB_READERS_FULL
])("%s on opening is not called damage", (code, advice) => {
  const error = openingError("/store", Object.assign(new Error("why"), { code }));
  expect(error).toBeInstanceOf(ConfigurationError);
  expect(error.message).toMatch(advice);
  expect(error.message).not.toMatch(/damaged|[Mm]ove/);
});

test.each([
  Object.assign(new Error("MDB_INVALID: File is not an LMDB file"), { code: -30_793 }),
  new DamagedRecordError("its checksum does not match", null),
  Object.assign(new RangeError("out of range"), { code: "ERR_OUT_OF_RANGE" }),
])("an error that the file's content causes counts as damage: %s", (error) => {
  expect(openingError("/store", error).message).toMatch(/is damaged: .*Move the directory aside/);
});

const OPEN = `
  import { Store } from ${JSON.stringify(MODULE)};
  const options = { dir: process.argv[1], cluster: "c".repeat(32), replica: 0, historyBytesMax: 1e5, failed() {} };
  await Store.open(options).catch((error) => console.log(error.message));
`;
/** Runs a command with a full file system of its own at `$1`. */
const FULL =
  'mount -t tmpfs -o size=64k none "$1" && { cat /dev/zero > "$1/rest" 2>/dev/null; shift; exec "$@"; }';
const UNSHARE = ["--user", "--map-root-user", "--mount", "bash", "-c"];
const canMount = spawnSync("unshare", [...UNSHARE, "mount -t tmpfs none /mnt"]).status === 0;

test.runIf(canMount)("a new store on a full disk is refused with the reason", () => {
  const dir = mkdtempSync(join(tmpdir(), "store-full-"));
  const program = [process.execPath, "--input-type=module", "-e", OPEN, dir];
  const output = execFileSync("unshare", [...UNSHARE, FULL, "bash", dir, ...program], { encoding: "utf8" });
  rmSync(dir, { recursive: true });
  expect(output).toMatch(/ENOSPC.*The disk is full: free some space/);
});
