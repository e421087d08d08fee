import { readFileSync } from "node:fs";
import { sep } from "node:path";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { type BuiltVersion, buildVersion } from "@destiny/operator/local/build-version";
import { programsIn, splitProgram } from "@destiny/runtime/program/version-file/succession";
import { hasDigest } from "@destiny/runtime/program/version-file/version-digest";
import { isVersionFile } from "@destiny/runtime/program/version-file/version-file";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { type Code, PACKAGES } from "./code.ts";
import { mayLoadLater } from "./late-loading.ts";
import { ownPackagesIn } from "./own-packages.ts";
import { projectCopyOf } from "./project-copy.ts";

const VERSION_FILE = "version.json";

/** What a replica of this epoch needs: Destiny, and the program as a version file. Throws `UsageError`. */
export async function chooseCode(
  {
    project,
    program,
    warn,
  }: { project: string; program?: string | undefined; warn?: (warning: string) => void },
  epoch: Genesis,
): Promise<Code> {
  const packages = ownPackagesIn(project);
  if (program === undefined) return { packages, files: new Map() };
  const withFile = (bytes: Buffer): Code => ({
    packages,
    program: VERSION_FILE,
    files: new Map([[VERSION_FILE, bytes]]),
  });
  if (isVersionFile(program)) return withFile(readFileSync(program));
  const built = await buildVersion(program).catch((error: Error) => error);
  const cause = built instanceof Error ? built.message : obstacleOf(built, program, epoch);
  if (!(built instanceof Error) && cause === undefined) return withFile(Buffer.from(built.text));
  warn?.(`the program's sources and all packages are installed, and no version file, because ${cause}`);
  return projectCopyOf(project, program);
}

/** Why a replica that runs these sources might fail with their version file. */
function obstacleOf(built: BuiltVersion, program: string, { programDigest }: Genesis): string | undefined {
  if (built.isOutsideRealm) return "the service runs outside its realm";
  // An epoch may name the digest of the source files, under which only those can run.
  if (programDigest && !programsIn(built.modules).some((each) => hasDigest(each, programDigest)))
    return "that file would not contain the approved version";
  const late = splitProgram(modulesOf(program)()).own.find(
    ({ path, content }) => !path.split(sep).includes(PACKAGES) && mayLoadLater({ path, content }),
  );
  return late && `${late.path} may load further modules later`;
}
