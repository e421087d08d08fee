import type { Proposal } from "@destiny/operator/changes/proposal";
import type { Survey } from "@destiny/operator/changes/survey";
import { describeModuleDifference } from "@destiny/runtime/program/version-file/module-difference";
import { digestOfOutline, type Outline, outlineOf } from "@destiny/runtime/program/version-file/outline";
import type { ProgramModule } from "@destiny/runtime/program/version-file/program-module";
import { programsIn } from "@destiny/runtime/program/version-file/succession";
import { hasDigest } from "@destiny/runtime/program/version-file/version-digest";
import type { ChangeOptions } from "./change-options.ts";
import { versionInForce } from "./version-in-force.ts";

const UNLISTED =
  "  WARNING: this change does not list its modules, so the changed code is not shown: name the program that you have reviewed with --program FILE";

/**
 * The lines that say which modules a change brings into force. `checked` are those modules, if the administrator has
 * them. Each list of modules has been compared with its digest.
 */
export async function describeChangedModules(
  { survey, options }: { readonly survey: Survey; readonly options: ChangeOptions },
  { next, modules }: Proposal,
  checked?: readonly ProgramModule[],
): Promise<string[]> {
  const inForce = survey.current.programDigest;
  const outline = checked ? outlineOf(checked) : modules;
  if (next?.programDigest === undefined || next.programDigest === inForce) return [];
  // A named program gives no list if its digest is not that of a version file.
  if (outline === undefined) return "program" in options ? [] : [UNLISTED];
  const contained = checked && programsIn(checked).find((each) => hasDigest(each, inForce));
  const before =
    endWith(outline, inForce) ?? (contained ? outlineOf(contained) : await versionInForce(survey, options));
  if (before === undefined)
    return [
      "  modules: cannot be compared, because this version does not contain the one in force, and no replica has given that one",
    ];
  // All versions that are not in force yet are new code, also those that the upgrade skips.
  const common = endWith(outline, digestOfOutline(before));
  const added = outline.slice(0, outline.length - (common?.length ?? 0));
  return added.flatMap((own, at) => {
    const subject =
      at === 0 ? "modules" : `modules of the contained version ${Number(next?.service?.version) - at}`;
    const lines = describeModuleDifference(before[0] ?? [], own).map((line) => `    ${line}`);
    return lines.length === 0 ? [] : [`  ${subject} that differ from the version in force:`, ...lines];
  });
}

/** The earlier version with this digest, if the outline contains it. */
function endWith(outline: Outline, digest: string | undefined): Outline | undefined {
  return outline.map((_, at) => outline.slice(at)).find((each) => digestOfOutline(each) === digest);
}
