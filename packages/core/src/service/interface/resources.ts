const RESOURCES = ["files", "environment", "processes", "network"] as const;

/** A part of a replica's machine that a service may use only if its definition lists the part in `allow`. */
export type Resource = (typeof RESOURCES)[number];

/** Returns a copy of a definition's `allow`. Throws a TypeError unless the value is a list of resources. */
export function checkResources(allow: readonly Resource[] = []): readonly Resource[] {
  if (Array.isArray(allow) && allow.every((each) => RESOURCES.includes(each))) return [...allow];
  throw new TypeError(
    `defineService: allow must be a list with some of ${RESOURCES.join(", ")}, not ${JSON.stringify(allow)}`,
  );
}
