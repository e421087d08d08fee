import { rulesIn } from "@destiny/core/service/versions/conversion";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";

/** A warning if a version that is edited in place seems to have kept a conversion of the version before it. */
export function warningOfRepeatedConversion(version: ServiceVersion): string | undefined {
  if (version.previous === undefined) return undefined;
  const before = conversionsOf(version.previous);
  const repeated = [...conversionsOf(version)].filter(([name, text]) => before.get(name) === text);
  if (repeated.length === 0) return undefined;
  return (
    `version ${version.version} has the same ${repeated.map(([name]) => name).join(", ")} as version ${version.previous.version}, ` +
    "and so converts a second time: delete what is left over from that version"
  );
}

/** The text of each converting function, by its place in the definition. */
function conversionsOf({ version, succession, contract }: ServiceVersion): Map<string, string> {
  const texts = new Map<string, string>();
  const note = (name: string, convert: unknown): void => {
    if (convert !== undefined) texts.set(name, String(convert).replaceAll(/\s/g, ""));
  };
  note("convert", succession?.convert);
  for (const [name, { conversions }] of succession ? rulesIn(succession.form) : [])
    note(`convertEach.${name}`, conversions.get(version)?.convert);
  for (const kind of ["calls", "events"] as const)
    for (const [name, { forward, back }] of contract?.fromPrevious?.[kind] ?? [])
      note(`fromPrevious.${kind}.${name}`, forward ?? back);
  return texts;
}
