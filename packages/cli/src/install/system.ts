import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, realpathSync } from "node:fs";
import { dirname, isAbsolute, join, resolve, sep } from "node:path";
import { Failure, UsageError } from "../output/failure.ts";

/** Where an installation has its files. The units of `deploy/systemd` name the same places. */
export const PLACES = {
  code: "/opt/destiny",
  replica: "/var/lib/destiny/replica",
  backups: "/var/lib/destiny-exports",
  history: "/var/lib/destiny-history",
  backupKey: "/etc/destiny/auditor.key",
  sealingKey: "/etc/destiny/sealing.key",
  description: "/etc/destiny/client.json",
  trusted: "/etc/destiny/trusted",
  settings: "/etc/destiny",
  monitoring: "/etc/destiny/prometheus",
  gateways: "/var/lib/destiny-gateway",
  units: "/etc/systemd/system",
  users: "/etc/sysusers.d/destiny.conf",
} as const;

/** The users of the units. */
export const USERS = { replica: "destiny", backup: "destiny-export", gateway: "destiny-gateway" } as const;

/** The PATH that systemd gives to a service. */
const SERVICE_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];

/** Runs a program of the system, and returns its output. Throws {@link Failure}. */
export function runTool(tool: string, ...args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(tool, args, { encoding: "utf8" });
  if (status === 0) return stdout.trim();
  throw new Failure(
    `${[tool, ...args].join(" ")} failed (${error?.message ?? stderr.trim()}): mend that, and repeat this command`,
  );
}

/** Throws {@link UsageError} unless this process can install units that this machine can run. */
export function checkSystem(): void {
  if (!existsSync("/run/systemd/system"))
    throw new UsageError(
      "systemd does not run on this machine: let another service manager run destiny start, or write the files for an image with --root FOLDER",
    );
  if (process.getuid?.() !== 0) throw new UsageError("only root can install services: use sudo");
  const node = SERVICE_PATH.map((folder) => join(folder, "node")).find(existsSync);
  const own = realpathSync(process.execPath);
  if (node === undefined || ["/home", "/root"].some((home) => isInside(home, realpathSync(node))))
    throw new UsageError(
      "a service cannot use a Node in a home folder or outside its PATH: install Node in /usr/bin or /usr/local/bin",
    );
  if (runTool(node, "--version") !== process.version)
    throw new UsageError(`the service will use ${node}, and ${own} is another version: install with ${node}`);
}

/** Gives a file or folder below `root` to a user of that root. Only root can do so. */
export function giveTo(user: string, root: string, place: string): void {
  if (process.getuid?.() !== 0) return;
  const users =
    root === "/" ? runTool("getent", "passwd", user) : readFileSync(join(root, "etc/passwd"), "utf8");
  const [, owner = user] = new RegExp(`^${user}:[^:]*:(\\d+:\\d+):`, "m").exec(users) ?? [];
  runTool("chown", "-RhP", owner, join(root, place));
}

/** Where the next content of `target` is prepared. It is deleted unasked, so its name is none that people choose. */
export function draftOf(target: string): string {
  return `${target}.install-draft`;
}

/** Throws {@link UsageError} if a link in the folder is absolute or leaves the folder. */
export function checkLinks(folder: string, remedy: string): void {
  const [link] = linksOutOf(folder);
  if (link !== undefined)
    throw new UsageError(
      `${link} is a link to ${readlinkSync(link)}, which the service could not use: ${remedy}`,
    );
}

/** The links in a folder that are absolute or leave the folder. */
export function linksOutOf(folder: string): string[] {
  const links = runTool("find", folder, "-type", "l", "-print0").split("\0").slice(0, -1);
  return links.filter((link) => {
    const to = readlinkSync(link);
    return isAbsolute(to) || !isInside(folder, resolve(dirname(link), to));
  });
}

/** Whether an absolute path lies below a folder. */
export function isInside(folder: string, path: string): boolean {
  return path.startsWith(join(folder, sep));
}
