// A collection's layout has the members that its schema declares and that its values have used. The names never come
// from a caller. And an edit that adds a member to the schema changes no byte when earlier commands are replayed.
import type { Json } from "../../values/checked-data.ts";
import { holdsContainers, LAYOUT_LIMITS, type RowLayout } from "./row-layout.ts";

type Members = NonNullable<RowLayout["members"]>;

/** The layout of a place that has had no object and no list. */
export const SCALAR: RowLayout = {};

/** Adds the declared members and lists that a value uses. Returns `layout` itself if it has them all. */
export function widened(layout: RowLayout, declared: RowLayout, value: Json): RowLayout {
  if (typeof value !== "object" || value === null) return layout;
  const { members, item } = layout;
  if (!Array.isArray(value)) {
    const next =
      declared.members && widenedMembers(members ?? [], declared.members, value as Record<string, Json>);
    return next === undefined || next === members ? layout : layoutOf(next, item);
  }
  if (declared.item === undefined) return layout;
  let next = item ?? SCALAR;
  for (const each of value) next = widened(next, declared.item, each);
  return next === item ? layout : layoutOf(members, next);
}

function widenedMembers(members: Members, declared: Members, object: Record<string, Json>): Members {
  let all = members;
  for (const [name, inner] of declared) {
    if (!Object.hasOwn(object, name)) continue;
    const known = memberOf(all, name);
    const next = widened(known ?? SCALAR, inner, object[name] as Json);
    if (next !== known)
      all = [...all.filter(([other]) => other !== name), [name, next] as const].sort(([a], [b]) =>
        a < b ? -1 : 1,
      );
  }
  return all;
}

/** A layout as the catalog stores it, without what an earlier version has declared. Null if it is useless or too long. */
export function layoutTextOf(layout: RowLayout, declared: RowLayout): string | null {
  const kept = narrowed(layout, declared);
  const text = JSON.stringify(kept);
  return holdsContainers(kept) && text.length <= LAYOUT_LIMITS.textLengthMax ? text : null;
}

function narrowed({ members, item }: RowLayout, declared: RowLayout): RowLayout {
  const kept = members?.flatMap(([name, layout]) => {
    const inner = memberOf(declared.members ?? [], name);
    return inner === undefined ? [] : [[name, narrowed(layout, inner)] as const];
  });
  return layoutOf(declared.members && kept, item && declared.item && narrowed(item, declared.item));
}

function memberOf(members: Members, name: string): RowLayout | undefined {
  return members.find(([other]) => other === name)?.[1];
}

function layoutOf(members: Members | undefined, item: RowLayout | undefined): RowLayout {
  return { ...(members && { members }), ...(item && { item }) };
}
