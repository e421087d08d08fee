import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** A system's lists of groups and users, as in `/etc/group` and `/etc/passwd`. */
export interface Accounts {
  readonly groups: string;
  readonly users: string;
}

/** Whether this process belongs to group `gid` and no other user does. False if that cannot be determined. */
export function isGroupOurs(
  gid: number,
  accounts: Accounts = { groups: read("/etc/group"), users: read("/etc/passwd") },
  uid: number | undefined = process.getuid?.(),
  ours: readonly number[] = process.getgroups?.() ?? [],
): boolean {
  if (uid === undefined || !ours.includes(gid)) return false;
  const users = rowsOf(accounts.users).map(([name, , id, group]) => {
    return { name, id: Number(id), group: Number(group) };
  });
  if (users.some((user) => user.group === gid && user.id !== uid)) return false;
  const group = rowsOf(accounts.groups).find(([, , id]) => Number(id) === gid);
  // The group is not in the local file, but a directory service may define it with other members.
  if (group === undefined) return !isKnownElsewhere(gid);
  const names = users.filter(({ id }) => id === uid).map(({ name }) => name);
  const members = (group[3] ?? "").split(",").filter((name) => name !== "");
  return members.every((member) => names.includes(member));
}

function isKnownElsewhere(gid: number): boolean {
  const { status } = spawnSync("getent", ["group", String(gid)], { stdio: "ignore" });
  return status === 0;
}

function rowsOf(text: string): string[][] {
  return text.split("\n").map((line) => line.split(":"));
}

/** Returns "" if the file cannot be read. Minimal containers have no such files. */
function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
