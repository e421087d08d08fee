import type { ServiceVersion } from "@destiny/core/service/versions/versions";

/** Why a version's conversions may be left over from an earlier version; null if they name the version before it. */
export function flawOfConversions(own: ServiceVersion): string | null {
  const { from, members = [] } = own.transition ?? {};
  const before = (own.previous ?? own.inPlace?.follows)?.version;
  const subject = `version ${own.version} of ${own.name}`;
  // An edit of the first version may need `oldSealed`, and `defineService` refuses the other members there.
  if (before === undefined)
    return from === undefined
      ? null
      : `${subject} has convertsFrom, and follows no version: delete that line`;
  if (from === before || (from === undefined && members.length === 0)) return null;

  const follows = `${subject} follows version ${before}`;
  if (members.length === 0) return `${follows}, and has convertsFrom: ${literalOf(from)}: delete that line`;
  const line = `convertsFrom: ${literalOf(before)}`;
  const named = members.join(", ");
  if (from === undefined)
    return (
      `${follows}, and does not say for which version it has ${named}: ` +
      `delete what is left over from an earlier version, and write ${line} beside what is meant for version ${before}`
    );
  return (
    `${follows}, but has ${named} for version ${from}, which would run a second time: delete that and convertsFrom. ` +
    `Write ${line} only beside conversions that are meant for version ${before}`
  );
}

function literalOf(version = ""): string {
  return /^[1-9]\d*$/.test(version) ? version : JSON.stringify(version);
}
