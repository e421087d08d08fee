import { accessSync, constants } from "node:fs";
import { dirname, join } from "node:path";
import { CLUSTER_FILES } from "./cluster-files.ts";

/** The path of a key in the folder of a `client.json`, if this process can read one there. */
export function keyBeside(description: string, key: "clientKey" | "adminKey"): string | undefined {
  const path = join(dirname(description), CLUSTER_FILES[key]);
  try {
    accessSync(path, constants.R_OK);
    return path;
  } catch {
    return undefined;
  }
}
