import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { FILES } from "./replica-files.ts";

/**
 * The folders of machines that lie directly in a cluster's folder, without those that are still being
 * written.
 */
export function machineFolders(directory: string): string[] {
  const names = readdirSync(directory).filter((name) => !name.startsWith("."));
  const folders = names.sort().map((name) => join(directory, name));
  return folders.filter((folder) => existsSync(join(folder, FILES.settings)));
}
