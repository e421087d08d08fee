import { existsSync, mkdirSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { bridgesFrom, packedNameOf } from "@destiny/operator/bridge/releases";
import { packBridge } from "../../bridge/pack-bridge.ts";

/** The file that `npm run bridge` packs of the newest bridge. It is packed once, into ~/.cache/destiny. */
export async function packedBridge(): Promise<string> {
  const release = present(bridgesFrom(0).at(-1), "a bridge");
  const file = join(homedir(), ".cache/destiny/packed", release.commit, packedNameOf(release));
  if (existsSync(file)) return file;
  mkdirSync(dirname(file), { recursive: true });
  const draft = `${file}.${process.pid}`;
  await packBridge(release, draft);
  renameSync(draft, file);
  return file;
}
