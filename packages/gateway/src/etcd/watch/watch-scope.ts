import type { Interval } from "@destiny/core/key-value/bytes";
import { passes } from "@destiny/core/replica/state/events/event-questions";
import type { EventFilter } from "@destiny/core/service/interface/invocation";

/** What a feed reads: the changes of one key or one prefix, with or without previous values. */
export interface Scope extends EventFilter {
  readonly withValues: boolean;
}

/**
 * The narrowest filter that passes all keys of an interval. Access rules that cover the interval therefore
 * cover the filter.
 */
export function filterOf({ start, end }: Interval): EventFilter {
  const common = commonLength(start, end);
  const endsAfterOneByte = end.length === common + 1;
  if (endsAfterOneByte && common === start.length && end[common] === 0)
    return { key: start, isPrefix: false };
  const sharesNextByte = endsAfterOneByte && start[common] === (end[common] ?? 0) - 1;
  return { key: start.subarray(0, common + Number(sharesNextByte)), isPrefix: true };
}

export function covers(outer: Scope, inner: Scope): boolean {
  return (
    passes(outer, inner.key) && (outer.isPrefix || !inner.isPrefix) && (outer.withValues || !inner.withValues)
  );
}

/** The narrowest scope that covers two scopes. */
export function unionOf(a: Scope, b: Scope): Scope {
  const common = commonLength(a.key, b.key);
  return {
    key: a.key.subarray(0, common),
    isPrefix: a.isPrefix || b.isPrefix || common < Math.max(a.key.length, b.key.length),
    withValues: a.withValues || b.withValues,
  };
}

function commonLength(a: Uint8Array, b: Uint8Array): number {
  let common = 0;
  while (common < a.length && a[common] === b[common]) common += 1;
  return common;
}
