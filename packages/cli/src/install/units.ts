import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { FILES } from "@destiny/node/configuration/replica-files";
import { replaceFile } from "@destiny/system/files/replace-file";
import { Failure } from "../output/failure.ts";
import { PLACES, runTool, USERS } from "./system.ts";

/** The units that an installation enables. */
export const UNITS = {
  replica: "destiny@replica.service",
  backup: "destiny-export.timer",
  follower: "destiny-follow.service",
} as const;

const SHIPPED = new URL("../../../../deploy/", import.meta.url);
const HEADER = "# destiny install replaces this file. Make your changes with systemctl edit.\n";
const START_MILLIS_MAX = 60_000;
const POLL_MILLIS = 250;

/** Runs `systemctl` on a running system, and returns its output. */
export type Systemctl = (...args: readonly string[]) => string;

/** Writes a file below `root`, with its folders. */
export function writeBelow(root: string, place: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(root, place)), { recursive: true });
  replaceFile(join(root, place), text, mode);
}

/** Creates those users of the units that do not exist. */
export function createUsers(root: string): void {
  writeBelow(
    root,
    PLACES.users,
    `u ${USERS.replica} - "Destiny replica"\nu ${USERS.backup} - "Destiny backup"\nu ${USERS.gateway} - "Destiny gateway"\n`,
  );
  runTool("systemd-sysusers", ...(root === "/" ? [] : [`--root=${root}`]), "destiny.conf");
}

/** Writes a unit of `deploy/systemd`. */
export function writeUnit(
  root: string,
  name: string,
  shipped: string,
  edit = (text: string): string => text,
): void {
  const text = readFileSync(new URL(`systemd/${shipped}`, SHIPPED), "utf8").replace(/^(#.*\n)*/, HEADER);
  writeBelow(root, join(PLACES.units, name), edit(text));
}

/** Writes the alert rules of this version. */
export function writeAlerts(root: string): void {
  writeBelow(
    root,
    join(PLACES.monitoring, "alerts.yml"),
    readFileSync(new URL("prometheus/alerts.yml", SHIPPED), "utf8"),
  );
}

/** Restarts the running gateways, follower and mirror, which must not load modules of two versions. */
export function restartParts(systemctl: Systemctl | undefined): void {
  // A pattern, unlike a name, may match no unit.
  systemctl?.(
    "try-restart",
    "--no-block",
    "destiny-gateway@*.service",
    "destiny-follow.*",
    "destiny-mirror.*",
  );
}

/**
 * Writes and enables the units, and returns the enabled ones. The unit names the program, because the service
 * could change the path that its own folder records.
 */
export function writeUnits(root: string, program: string | undefined, hasFollower: boolean): string[] {
  const option = program === undefined ? "" : ` --program ${unitWord(join(PLACES.code, program))}`;
  writeUnit(root, UNITS.replica, "destiny@.service", (text) =>
    text.replace(/^ExecStart=.*/m, (line) => line + option),
  );
  const others = hasFollower ? [UNITS.backup, UNITS.follower] : [UNITS.backup];
  for (const unit of ["destiny-export.service", ...others]) writeUnit(root, unit, unit);
  const units = [UNITS.replica, ...others];
  runTool("systemctl", `--root=${root}`, "enable", ...units);
  return units;
}

/**
 * Starts the units. Returns true once the replica has started, and false if it still waits, as a machine does
 * that is no member yet. Throws {@link Failure} if the replica ends.
 */
export async function startUnits(
  root: string,
  units: readonly string[],
  systemctl: Systemctl,
): Promise<boolean> {
  // A replica writes this file at the end of its start.
  const sign = join(root, PLACES.replica, FILES.dataAccess);
  rmSync(sign, { force: true });
  systemctl("start", ...units);
  for (let waited = 0; waited < START_MILLIS_MAX; waited += POLL_MILLIS) {
    if (systemctl("show", "--property=SubState", "--value", UNITS.replica) !== "running")
      throw new Failure(
        `the replica is installed, and has ended: read why with journalctl -u ${UNITS.replica}, mend that, and repeat this command`,
      );
    if (existsSync(sign)) return true;
    await setTimeout(POLL_MILLIS);
  }
  return false;
}

/** Quotes a path so that systemd takes it literally, as one argument. */
function unitWord(path: string): string {
  return JSON.stringify(path).replaceAll(/[%$]/g, "$&$&");
}
