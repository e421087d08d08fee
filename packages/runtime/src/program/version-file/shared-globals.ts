import { isVersionFile, readVersion } from "./version-file.ts";

/** Whether a program is a version file that contains earlier versions, and lacks the mark for separate globals. */
export function sharesGlobals(program: string): boolean {
  return isVersionFile(program) && readVersion(program).modules[0]?.sharesGlobals === true;
}
