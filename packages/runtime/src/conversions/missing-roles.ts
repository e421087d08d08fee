import type { FunctionParts } from "@destiny/core/service/calling/checked-function";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";

/** Names the functions of a version with roles that do not say who may call them. */
export function missingRoles({ name, roles, contract }: ServiceVersion): string[] {
  if (roles === undefined || contract === undefined) return [];
  const commands = openIn(contract.commands);
  const open = [...commands, ...openIn(contract.queries)];
  if (open.length === 0) return [];
  const maker = commands.length > 0 ? "command" : "query";
  return [
    `${name} has roles, but does not say who may call ${open.join(", ")}: write ` +
      `${open[0]}: ${maker}({ role: ${JSON.stringify(roles[0])}, argument: SCHEMA }, FUNCTION), ` +
      "or anyone: true in place of role if every client may call. Each emit also needs readers or anyone: true, or it fails",
  ];
}

function openIn(functions: ReadonlyMap<string, FunctionParts>): string[] {
  return [...functions]
    .filter(([, { roles, isForAnyone, isInternal }]) => roles === undefined && !isForAnyone && !isInternal)
    .map(([name]) => name);
}
