import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openBridge } from "@destiny/operator/bridge/bridge";
import { bridgesFrom, packedNameOf } from "@destiny/operator/bridge/releases";
import { expect, test } from "vitest";
import { releasedBuild } from "../support/releases/released-builds.ts";
import { runNpm } from "../support/shell.ts";
import type { LockedPackage } from "./locked-dependencies.ts";
import { packBridge } from "./pack-bridge.ts";

/** Each package of a project's lock file, as NAME@VERSION. */
function lockedIn(project: string): string[] {
  const { packages } = JSON.parse(readFileSync(join(project, "package-lock.json"), "utf8"));
  return Object.entries<LockedPackage>(packages)
    .filter(([folder]) => folder !== "")
    .map(([folder, { version }]) => `${folder.split("node_modules/").at(-1)}@${version}`);
}

test.each(bridgesFrom(0))(
  "an installation of the bridge $version runs with its locked dependencies",
  { timeout: 1_800_000 },
  async (release) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "destiny-packed-"));
    const file = join(folder.path, packedNameOf(release));
    await packBridge(release, file);
    writeFileSync(join(folder.path, "package.json"), "{}");
    await runNpm(folder.path, "install", file);

    const locked = new Set(lockedIn(await releasedBuild(release.commit)));
    expect(lockedIn(folder.path).filter((each) => !locked.has(each))).toEqual([`destiny@${release.version}`]);
    expect((await openBridge({ bridge: folder.path, log: () => undefined })).release).toEqual(release);
  },
);
