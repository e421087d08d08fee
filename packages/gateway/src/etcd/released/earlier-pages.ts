import { findCuts } from "@destiny/core/key-value/etcd/range-cuts";
import type { EtcdRange } from "@destiny/core/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/key-value/etcd/results";
import type { EtcdStore } from "../etcd-store.ts";
import type { ReadAhead } from "../read-ahead.ts";

/** A first page with more keys has small entries, for which a page of sizes saves no round trip. */
const FIRST_KEYS_MAX = 512;

type ReadPage = (step: EtcdRange) => Promise<KeysResult>;

/**
 * Below feature level 7 the store names no cuts, so they come from a page of sizes that is read beside the
 * page. Level 4 reads each page by a transaction, which fails once its revision is compacted.
 */
export function earlierPages(
  { store, ahead }: { readonly store: EtcdStore; readonly ahead: ReadAhead },
  first: KeysResult,
  read: ReadPage,
): ReadPage {
  if (!store.rules.keptHistory)
    return (step) => store.runAlone({ ...step, withValues: step.withValues !== false, withCuts: false });
  return async ({ withCuts, ...step }) => {
    if (!withCuts || step.withValues !== true || first.entries.length > FIRST_KEYS_MAX) return read(step);
    const pages: KeysResult[] = [];
    for await (const page of ahead.inOrder([() => read(step), () => read({ ...step, withValues: "sizes" })]))
      if (pages.push(page) === 1 && page.next === null) return page;
    const [page, sizes] = pages as [KeysResult, KeysResult];
    const rest = sizes.entries.slice(page.count);
    return { ...page, cuts: findCuts(rest, step.take - page.count, ({ value }) => value.length) };
  };
}
