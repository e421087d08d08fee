import { markObject } from "@destiny/core/service/inherited-members";

let heldValue: unknown;

/** The functions that code with marks calls (mark-members.ts). */
export const MEMBER_MARKS: object = Object.freeze({
  mark: markObject,
  /** Keeps the operand of a `?.` for the call of `held` that follows at once. */
  hold(value: unknown): object | undefined {
    if (value === undefined || value === null) return undefined;
    heldValue = value;
    return MEMBER_MARKS;
  },
  held(): unknown {
    const value = heldValue;
    heldValue = undefined;
    return value;
  },
});
for (const each of Object.values(MEMBER_MARKS)) Object.freeze(each);
