import type { CheckedData } from "./checked-data.ts";

/**
 * Freezes the plain objects and lists in values that a command has held, because a later change would not be
 * saved. Leaves out the objects in `skipped`. A failed command may have left cycles and anything else.
 */
export function freezeData(values: Iterable<unknown>, skipped?: ReadonlyMap<object, unknown>): void {
  const found = new Set(values);
  for (const each of found) {
    try {
      if (!isData(each) || skipped?.has(each) === true) continue;
      for (const member of Object.values(Object.freeze(each)))
        if (typeof member === "object") found.add(member);
    } catch {
      // A service's getter or proxy must not change the outcome of a command that has ended.
    }
  }
}

/** As {@link freezeData}, for a value that has not changed since it was checked. */
export function freezeSources(data: CheckedData): void {
  if (typeof data !== "object" || data === null) return;
  try {
    if (!isData(data.source)) return;
    // A list may have named members, such as the groups of a match, which the check has not read.
    if (data.keys === null && Object.values(data.source).length !== data.members.length)
      return freezeData([data.source]);
    Object.freeze(data.source);
    for (const member of data.members) if (typeof member === "object") freezeSources(member);
  } catch {
    // As above.
  }
}

function isData(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value) || (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
}
