import type { KeyRange } from "destiny";
import { UsageError } from "../output/failure.ts";

/** The options by which `get` and `del` name a range of keys. */
export interface RangeFlags {
  readonly prefix?: true;
  readonly from?: string;
  readonly to?: string;
}

/** The range that the argument and the options name. With `--prefix`, the argument is the prefix. */
export function keyRangeOf(key: string | undefined, { prefix, from, to }: RangeFlags): KeyRange {
  if (prefix && key === undefined) throw new UsageError('--prefix needs a prefix: give "" for all keys');
  if (!prefix && key !== undefined)
    throw new UsageError("a range takes a key only with --prefix: use --from and --to");
  if ((key ?? from ?? to) === undefined)
    throw new UsageError("give a key, or a range by --prefix, --from or --to");
  return { prefix: key, from, to };
}
