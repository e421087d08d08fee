import type { FunctionParts } from "../calling/checked-function.ts";
import { checkRoles } from "../calling/roles.ts";

/** Returns a definition's `roles`. Throws a TypeError if a function requires a role that is not among them. */
export function declaredRoles(
  { name, roles }: { readonly name: string; readonly roles?: unknown },
  functions: Iterable<readonly [string, FunctionParts]>,
): readonly string[] | undefined {
  const declared = roles === undefined ? undefined : checkRoles(roles, `the member roles of ${name}`);
  for (const [called, parts] of functions) {
    const unknown = parts.roles?.find((role) => !declared?.includes(role));
    if (unknown === undefined) continue;
    const known = declared
      ? `only ${declared.join(", ")}`
      : `none: add roles: ["${unknown}"] to its definition`;
    throw new TypeError(`${called} requires the role "${unknown}", but ${name} declares ${known}`);
  }
  return declared;
}
